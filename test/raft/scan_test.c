/* Reading a log while it is open. */
#include <criterion/criterion.h>
#include <string.h>

#include "raft/reader.h"
#include "raft/scan.h"
#include "raft/segments.h"
#include "support/wal_fixture.h"

/* A scan, and the indexes of the records that it owes. */
struct reading {
    struct gf_scan *scan;
    struct gf_op ready;
    bool is_waiting;
    uint64_t wanted; /* the first one */
    uint64_t end;    /* the last one */
    uint64_t given;  /* the last one so far; 0: none */
};

static struct wal_fixture fixture;
static struct sim_disk *const disk = &fixture.machine.disk;
static uint64_t positions[WAL_FIXTURE_RECORDS_MAX]; /* by index */

static void log_start(void)
{
    wal_fixture_init(&fixture, 1);
}

static void log_end(void)
{
    wal_fixture_deinit(&fixture);
}

TestSuite(scan, .init = log_start, .fini = log_end, .timeout = 300);

static void log_open(void)
{
    cr_assert_eq(wal_fixture_open(&fixture), GF_OK, "%s", fixture.reason);
}

static void append(uint64_t count)
{
    while (count-- > 0) {
        positions[fixture.appended + 1] = gf_wal_position(fixture.wal);
        wal_fixture_append(&fixture, 1);
    }
}

static void write_batches(int count)
{
    while (count-- > 0) {
        append(10);
        wal_fixture_flush(&fixture);
    }
}

static void reading_ready(struct gf_op *op, int result)
{
    (void)result;
    gf_container(op, struct reading, ready)->is_waiting = false;
}

static void reading_open(struct reading *reading, uint64_t index)
{
    *reading = (struct reading){.ready.done = reading_ready, .wanted = index, .end = fixture.safe};
    reading->scan = gf_scan_open(fixture.wal, positions[index], &reading->ready);
}

static void reading_close(struct reading *reading)
{
    gf_scan_close(reading->scan);
    gf_core_defer_cancel(&fixture.core, &reading->ready);
    reading->scan = NULL;
}

static enum gf_scan_result reading_step(struct reading *reading)
{
    struct gf_record record;
    enum gf_scan_result result =
        reading->is_waiting ? GF_SCAN_WAIT : gf_scan_next(reading->scan, &record);

    reading->is_waiting = result == GF_SCAN_WAIT;
    if (result == GF_SCAN_END)
        cr_assert_eq(reading->given, reading->end);
    if (result != GF_SCAN_RECORD)
        return result;
    cr_assert(reading->given ? record.index == reading->given + 1
                             : record.index <= reading->wanted);
    wal_fixture_compare(&fixture, &record);
    reading->given = record.index;
    return result;
}

static enum gf_scan_result reading_finish(struct reading *reading)
{
    enum gf_scan_result result;

    while ((result = reading_step(reading)) == GF_SCAN_RECORD || result == GF_SCAN_WAIT) {
        if (result == GF_SCAN_WAIT)
            wal_fixture_turn(&fixture);
    }
    reading_close(reading);
    return result;
}

static enum gf_scan_result read_from(uint64_t index)
{
    struct reading reading;

    reading_open(&reading, index);
    return reading_finish(&reading);
}

static void damage_second_frame(void)
{
    uint64_t size;

    sim_disk_bytes(disk, wal_fixture_path(1), &size)[2 * GF_FILE_BLOCK + 100] ^= 1;
}

Test(scan, of_an_empty_log_ends_at_once)
{
    log_open();
    cr_assert_eq(read_from(0), GF_SCAN_END);
    wal_fixture_close(&fixture);
}

static int open_nothing(struct gf_driver *driver, const char *path, uint32_t flags)
{
    (void)driver;
    (void)path;
    (void)flags;
    return GF_EMFILE;
}

/* An operator who is told of damage may throw a good log away. */
Test(scan, tells_a_lack_of_files_from_damage)
{
    const struct gf_driver_ops *real;
    struct gf_driver_ops short_of_files;
    struct reading reading;

    log_open();
    write_batches(1);
    real = fixture.core.driver->ops;
    short_of_files = *real;
    short_of_files.file_open = open_nothing;
    fixture.core.driver->ops = &short_of_files;
    reading_open(&reading, 1);
    fixture.core.driver->ops = real;
    cr_assert_eq(gf_scan_error(reading.scan), GF_EMFILE);
    cr_assert_eq(reading_finish(&reading), GF_SCAN_FAILED);
    wal_fixture_close(&fixture);
}

/* The damage shows which part of the segment is read. */
Test(scan, begins_near_its_position)
{
    fixture.options.segment_size = 4 << 20;
    fixture.payload_max = 100;
    log_open();
    write_batches(300);
    for (int run = 0; run < 2; run++) {
        damage_second_frame();
        cr_assert_eq(read_from(1), GF_SCAN_FAILED);
        cr_assert_eq(read_from(2600), GF_SCAN_END);
        damage_second_frame();
        wal_fixture_close(&fixture);
        fixture.options.only_read = true;
        log_open();
    }
    wal_fixture_close(&fixture);
}

Test(scan, keeps_released_segments_until_it_has_read_them)
{
    struct reading reading;

    log_open();
    write_batches(200);
    reading_open(&reading, 1);
    wal_fixture_release(&fixture);
    wal_fixture_release(&fixture);
    write_batches(30);
    wal_fixture_rest(&fixture);
    cr_assert_eq(wal_fixture_files(&fixture).count, wal_fixture_files(&fixture).last);
    cr_assert_eq(reading_finish(&reading), GF_SCAN_END);
    wal_fixture_rest(&fixture);
    cr_assert_leq(wal_fixture_files(&fixture).count, GF_SEGMENTS_SPARES_MAX + 6);
    wal_fixture_close(&fixture);
}

Test(scan, keeps_the_log_busy_until_its_reads_have_ended)
{
    struct reading reading;

    log_open();
    write_batches(1);
    reading_open(&reading, 1);
    cr_assert_eq(reading_step(&reading), GF_SCAN_WAIT);
    reading_close(&reading);
    cr_assert(gf_wal_busy(fixture.wal));
    wal_fixture_close(&fixture);
    cr_assert(reading.is_waiting);
}

/* Mending replaces the file under the scan, with another salt. */
Test(scan, reads_a_blocked_log_while_it_is_mended)
{
    struct reading reading;

    fixture.options.segment_size = 1 << 20;
    fixture.options.read_ahead_size = 1;
    fixture.options.version--;
    log_open();
    write_batches(100);
    wal_fixture_close(&fixture);
    fixture.options.version++;
    disk->size_max = disk->size / 2;
    log_open();
    cr_assert(gf_wal_is_blocked(fixture.wal));
    reading_open(&reading, 1);
    disk->size_max = UINT64_MAX;
    write_batches(5);
    cr_assert_eq(reading_finish(&reading), GF_SCAN_END);
    cr_assert_eq(read_from(1), GF_SCAN_END);
    wal_fixture_close(&fixture);
}

/* Opens, advances or closes a scan. Returns whether it has reached its end. */
static bool reading_go_on(struct reading *reading)
{
    struct sim_world *world = &fixture.world;
    enum gf_scan_result result = GF_SCAN_RECORD;

    if (!reading->scan && fixture.safe <= fixture.released)
        return false;
    if (!reading->scan)
        reading_open(reading, fixture.released + sim_size(world, fixture.safe - fixture.released));
    for (uint64_t steps = sim_size(world, 30); steps > 0 && result == GF_SCAN_RECORD; steps--)
        result = reading_step(reading);
    cr_assert_neq(result, GF_SCAN_FAILED);
    if (result == GF_SCAN_END || sim_one_in(world, 100))
        reading_close(reading);
    return result == GF_SCAN_END;
}

/* Returns how many scans have reached their end. */
static uint32_t run_until_crash(void)
{
    struct sim_world *world = &fixture.world;
    struct reading readings[2] = {0};
    uint32_t ended = 0;

    log_open();
    for (uint64_t turns = sim_size(world, 600); turns > 0; turns--) {
        if (sim_one_in(world, 4))
            append(sim_size(world, 10));
        if (sim_one_in(world, 4))
            gf_wal_write(fixture.wal);
        if (sim_one_in(world, 50))
            wal_fixture_release(&fixture);
        if (sim_one_in(world, 50))
            gf_wal_roll(fixture.wal);
        ended += reading_go_on(&readings[turns % 2]);
        wal_fixture_turn(&fixture);
    }
    reading_close(&readings[0]);
    reading_close(&readings[1]);
    wal_fixture_crash(&fixture, sim_one_in(world, 2));
    return ended;
}

/* With torn ends, reused files, and records that are larger than a segment. */
Test(scan, gives_what_was_durable_while_the_log_goes_on)
{
    uint32_t ended = 0;

    for (uint64_t seed = 1; seed <= 60; seed++) {
        wal_fixture_deinit(&fixture);
        wal_fixture_init(&fixture, seed);
        fixture.options.segment_size = (uint32_t)(2 + seed) * GF_FILE_BLOCK;
        fixture.options.read_ahead_size = 1;
        fixture.payload_max = 60000;
        for (int run = 0; run < 6; run++)
            ended += run_until_crash();
    }
    cr_assert_gt(ended, 200);
}

/* ---- some groups ----------------------------------------------------------------------------- */

#define GROUP_STEP 13 /* the fixture's, from one record to the next */
#define GROUPS_PERIOD (UINT64_C(64) * GF_GROUP_FILTER_WORDS) /* a filter takes them for one */

static void (*real_read_at)(struct gf_driver *driver, int handle, struct gf_file_op *op);
static uint64_t read_size;

static void read_at_counted(struct gf_driver *driver, int handle, struct gf_file_op *op)
{
    read_size += op->size;
    real_read_at(driver, handle, op);
}

/* Checks that the scan gives all records of the group of the first one. Returns the bytes that it
 * has read. */
static uint64_t group_read(uint64_t first)
{
    const struct gf_driver_ops *real = fixture.core.driver->ops;
    struct gf_driver_ops counting = *real;
    struct reading reading = {.ready.done = reading_ready};
    enum gf_scan_result result;
    struct gf_record record;
    uint64_t next = first;

    real_read_at = real->file_read_at;
    counting.file_read_at = read_at_counted;
    fixture.core.driver->ops = &counting;
    read_size = 0;
    reading.scan = gf_scan_open_groups(
        fixture.wal, gf_group_filter_of((uint16_t)(first * GROUP_STEP)), 0, &reading.ready);
    while ((result = gf_scan_next(reading.scan, &record)) != GF_SCAN_END) {
        cr_assert_neq(result, GF_SCAN_FAILED);
        if (result == GF_SCAN_WAIT) {
            wal_fixture_turn(&fixture);
            continue;
        }
        wal_fixture_compare(&fixture, &record);
        if (record.index % GROUPS_PERIOD != first)
            continue;
        cr_assert_eq(record.index, next);
        next += GROUPS_PERIOD;
    }
    cr_assert_gt(next, fixture.safe);
    reading_close(&reading);
    fixture.core.driver->ops = real;
    return read_size;
}

/* With records that are larger than a stretch or a segment, and also after a start. */
Test(scan, of_one_group_gives_its_records_and_reads_little_else)
{
    for (uint64_t seed = 1; seed <= 4; seed++) {
        wal_fixture_deinit(&fixture);
        wal_fixture_init(&fixture, seed);
        fixture.options.segment_size = (uint32_t)(seed * seed * 8) * GF_FILE_BLOCK;
        fixture.options.read_ahead_size = 1;
        fixture.payload_max = 200000;
        log_open();
        write_batches(70);
        for (int run = 0; run < 2; run++) {
            uint64_t size = 0;

            for (uint64_t first = 1; first <= 100; first++)
                size += group_read(first);
            cr_assert_lt(size / 100, disk->size / 5);
            wal_fixture_close(&fixture);
            log_open();
        }
        wal_fixture_close(&fixture);
    }
}

Test(scan, many_of_some_groups_have_few_reads_in_flight)
{
    struct reading readings[6];
    struct gf_group_filter all;

    memset(&all, 0xff, sizeof(all));
    fixture.options.read_ahead_size = 1;
    fixture.payload_max = 60000;
    log_open();
    write_batches(50);
    for (size_t i = 0; i < GF_COUNT(readings); i++) {
        readings[i] =
            (struct reading){.ready.done = reading_ready, .wanted = 1, .end = fixture.safe};
        readings[i].scan = gf_scan_open_groups(fixture.wal, all, 0, &readings[i].ready);
        cr_assert_eq(gf_wal_segments(fixture.wal)->reads_count, GF_READER_PIECES + i);
    }
    for (size_t i = 0; i < GF_COUNT(readings); i++)
        cr_assert_eq(reading_finish(&readings[i]), GF_SCAN_END);
    wal_fixture_close(&fixture);
}
