/* The log of a core on a simulated disk: what was durable is there, whatever happened. */
#include <criterion/criterion.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/hash.h"
#include "raft/segment.h"
#include "support/wal_fixture.h"

static struct wal_fixture fixture;

static void log_start(void)
{
    wal_fixture_init(&fixture, 1);
}

static void log_end(void)
{
    wal_fixture_deinit(&fixture);
}

TestSuite(wal, .init = log_start, .fini = log_end, .timeout = 300);

static uint32_t files_count(void)
{
    return wal_fixture_files(&fixture).count;
}

Test(wal, is_empty_at_first)
{
    for (int i = 0; i < 3; i++) {
        cr_assert_eq(wal_fixture_open(&fixture), GF_OK);
        cr_assert_eq(fixture.appended, 0);
        cr_assert_eq(files_count(), 1);
        cr_assert_eq(gf_wal_size(fixture.wal), fixture.options.segment_size);
        wal_fixture_close(&fixture);
    }
}

Test(wal, gives_back_what_was_appended)
{
    for (uint32_t count = 1; count < 6; count++) {
        cr_assert_eq(wal_fixture_open(&fixture), GF_OK);
        cr_assert_eq(fixture.appended, count * (count - 1) / 2);
        wal_fixture_append(&fixture, count);
        wal_fixture_close(&fixture);
    }
}

Test(wal, collects_while_a_batch_is_in_flight)
{
    cr_assert_eq(wal_fixture_open(&fixture), GF_OK);
    gf_wal_write(fixture.wal);
    cr_assert_not(gf_wal_busy(fixture.wal)); /* an empty one is not written */
    cr_assert_eq(gf_wal_collecting(fixture.wal), 1);
    wal_fixture_append(&fixture, 1);
    gf_wal_write(fixture.wal);
    cr_assert(gf_wal_busy(fixture.wal));
    cr_assert_eq(gf_wal_collecting(fixture.wal), 2);
    wal_fixture_append(&fixture, 1);
    gf_wal_write(fixture.wal);
    wal_fixture_append(&fixture, 1); /* joins it */
    cr_assert_eq(gf_wal_collecting(fixture.wal), 2);
    cr_assert_eq(gf_wal_durable(fixture.wal), 0);
    cr_assert_gt(gf_wal_waiting(fixture.wal), GF_FILE_BLOCK);
    while (gf_wal_busy(fixture.wal))
        wal_fixture_turn(&fixture);
    cr_assert_eq(gf_wal_durable(fixture.wal), 2);
    cr_assert_eq(gf_wal_waiting(fixture.wal), 0);
    cr_assert_eq(fixture.safe, 3);
    wal_fixture_close(&fixture);
}

Test(wal, goes_on_in_new_segments)
{
    cr_assert_eq(wal_fixture_open(&fixture), GF_OK);
    for (int i = 0; i < 300; i++) {
        wal_fixture_append(&fixture, 5);
        wal_fixture_flush(&fixture);
    }
    cr_assert_gt(files_count(), 10);
    cr_assert_eq(gf_wal_size(fixture.wal), files_count() * fixture.options.segment_size);
    wal_fixture_close(&fixture);
    cr_assert_eq(wal_fixture_open(&fixture), GF_OK);
    cr_assert_eq(fixture.appended, 1500);
    wal_fixture_close(&fixture);
}

/* A little is appended and becomes durable. */
static void append_and_flush(void)
{
    wal_fixture_append(&fixture, 3);
    wal_fixture_flush(&fixture);
}

Test(wal, begins_a_segment_when_it_is_told_to)
{
    uint32_t size = fixture.options.segment_size;

    cr_assert_eq(wal_fixture_open(&fixture), GF_OK);
    append_and_flush();
    wal_fixture_release(&fixture); /* from here on, everything is needed */
    gf_wal_roll(fixture.wal);
    append_and_flush();
    cr_assert_eq(gf_wal_past(fixture.wal), size);
    wal_fixture_release(&fixture);
    append_and_flush();
    cr_assert_eq(gf_wal_past(fixture.wal), 0);
    wal_fixture_close(&fixture);
    cr_assert_eq(wal_fixture_open(&fixture), GF_OK);
    wal_fixture_close(&fixture);
}

Test(wal, goes_on_in_its_segment_where_there_is_no_room_for_another_one)
{
    cr_assert_eq(wal_fixture_open(&fixture), GF_OK);
    append_and_flush();
    fixture.machine.disk.size_max = fixture.options.segment_size;
    gf_wal_roll(fixture.wal);
    append_and_flush();
    cr_assert_eq(gf_wal_past(fixture.wal), 0);
    wal_fixture_close(&fixture);
}

/* What takes the place of the released records may still be collecting, while the end of a batch
 * from before them is written. */
Test(wal, forgets_nothing_before_its_successor_is_safe)
{
    uint64_t waiting;

    cr_assert_eq(wal_fixture_open(&fixture), GF_OK);
    wal_fixture_append(&fixture, 500);
    wal_fixture_flush(&fixture);
    wal_fixture_append(&fixture, 500);
    gf_wal_write(fixture.wal);
    waiting = gf_wal_waiting(fixture.wal);
    while (gf_wal_waiting(fixture.wal) == waiting)
        wal_fixture_turn(&fixture);
    cr_assert(gf_wal_busy(fixture.wal)); /* the rest goes to other segments */
    wal_fixture_release(&fixture);
    wal_fixture_append(&fixture, 10);
    wal_fixture_release(&fixture);
    while (gf_wal_busy(fixture.wal))
        wal_fixture_turn(&fixture);
    cr_assert_eq(fixture.safe, 1000);
    wal_fixture_crash(&fixture, false);
    cr_assert_eq(wal_fixture_open(&fixture), GF_OK);
    cr_assert_eq(fixture.first, 1);
    wal_fixture_close(&fixture);
}

/* A server that is stopped while it starts does not read its log to the end. */
Test(wal, stops_opening_at_any_turn)
{
    uint32_t canceled = 0;
    uint32_t part = 0;

    cr_assert_eq(wal_fixture_open(&fixture), GF_OK);
    wal_fixture_append(&fixture, 5000);
    wal_fixture_close(&fixture);
    for (uint32_t turns = 0; canceled == turns; turns++) {
        wal_fixture_begin(&fixture);
        for (uint32_t i = 0; i < turns && !fixture.is_told; i++)
            wal_fixture_turn(&fixture);
        gf_wal_cancel(fixture.wal);
        while (!fixture.is_told)
            wal_fixture_turn(&fixture);
        canceled += fixture.opened == GF_ECANCELED;
        part += fixture.opened == GF_ECANCELED && fixture.appended > 0;
        wal_fixture_close(&fixture);
    }
    cr_assert_eq(fixture.opened, GF_OK); /* all was read, and its end was being mended */
    cr_assert_eq(fixture.appended, 5000);
    cr_assert_gt(part, 0);
}

/* Larger than several segments, so it lies in many frames and files. */
static void log_keeps_large(uint32_t segment_size, size_t size)
{
    char *data = gf_alloc(GF_MEMORY_OTHER, size);
    uint64_t hash;

    memset(data, 0x5a, size);
    for (size_t at = 0; at < size; at += 1000)
        data[at] = (char)(at / 1000);
    hash = gf_hash64(data, size, 0);
    fixture.options.segment_size = segment_size;
    cr_assert_eq(wal_fixture_open(&fixture), GF_OK);
    wal_fixture_append(&fixture, 3);
    wal_fixture_append_large(&fixture, (struct gf_bytes){.data = data, .size = size});
    gf_free(GF_MEMORY_OTHER, data);
    wal_fixture_append(&fixture, 3);
    wal_fixture_flush(&fixture);
    /* Its memory is not kept for long. */
    gf_wal_trim_memory(fixture.wal);
    gf_wal_trim_memory(fixture.wal);
    cr_assert_lt(atomic_load(&fixture.core.memory.bytes[GF_MEMORY_LOG]), 2 << 20);
    wal_fixture_close(&fixture);
    cr_assert_eq(wal_fixture_open(&fixture), GF_OK);
    cr_assert_eq(fixture.appended, 7);
    cr_assert_eq(fixture.large_hash, hash);
    wal_fixture_close(&fixture);
}

Test(wal, keeps_records_larger_than_a_segment)
{
    log_keeps_large(3 * GF_FILE_BLOCK, 300000);
}

Test(wal, keeps_a_record_of_200_megabytes)
{
    log_keeps_large(64 << 20, 200 << 20);
}

Test(wal, waits_while_the_disk_is_full)
{
    struct sim_disk *disk = &fixture.machine.disk;
    uint64_t durable;

    cr_assert_eq(wal_fixture_open(&fixture), GF_OK);
    disk->size_max = 4 * fixture.options.segment_size + 1000;
    while (!gf_wal_is_full(fixture.wal)) {
        wal_fixture_append(&fixture, 20);
        wal_fixture_flush(&fixture); /* it says so before a batch has to wait */
    }
    cr_assert_gt(gf_wal_room(fixture.wal), fixture.options.segment_size / 4);
    cr_assert_lt(gf_wal_room(fixture.wal), fixture.options.segment_size);
    cr_assert_eq(gf_wal_left(fixture.wal), gf_wal_room(fixture.wal));
    cr_assert_eq(gf_wal_past(fixture.wal), 3 * fixture.options.segment_size);
    durable = gf_wal_durable(fixture.wal);
    wal_fixture_append(&fixture, 1000);
    gf_wal_write(fixture.wal);
    for (int i = 0; i < 1000; i++)
        wal_fixture_turn(&fixture);
    cr_assert(gf_wal_busy(fixture.wal));
    cr_assert_eq(gf_wal_durable(fixture.wal), durable);
    disk->size_max = UINT64_MAX;
    wal_fixture_flush(&fixture);
    cr_assert_eq(gf_wal_durable(fixture.wal), durable + 1);
    cr_assert_not(gf_wal_is_full(fixture.wal));
    wal_fixture_close(&fixture);
    cr_assert_eq(wal_fixture_open(&fixture), GF_OK);
    wal_fixture_close(&fixture);
}

Test(wal, finds_room_without_a_write)
{
    struct sim_disk *disk = &fixture.machine.disk;

    cr_assert_eq(wal_fixture_open(&fixture), GF_OK);
    disk->size_max = 4 * fixture.options.segment_size + 1000;
    while (!gf_wal_is_full(fixture.wal)) {
        wal_fixture_append(&fixture, 20);
        wal_fixture_flush(&fixture);
    }
    for (int i = 0; i < 1000; i++) {
        gf_wal_look_for_room(fixture.wal);
        wal_fixture_turn(&fixture);
    }
    cr_assert(gf_wal_is_full(fixture.wal));
    disk->size_max = UINT64_MAX;
    for (int i = 0; i < 100000 && gf_wal_is_full(fixture.wal); i++) {
        gf_wal_look_for_room(fixture.wal);
        wal_fixture_turn(&fixture);
    }
    cr_assert_not(gf_wal_is_full(fixture.wal));
    wal_fixture_append(&fixture, 1000);
    wal_fixture_flush(&fixture);
    wal_fixture_close(&fixture);
    cr_assert_eq(wal_fixture_open(&fixture), GF_OK);
    wal_fixture_close(&fixture);
}

Test(wal, writes_nothing_after_a_failure)
{
    struct sim_disk *disk = &fixture.machine.disk;
    uint64_t safe;

    cr_assert_eq(wal_fixture_open(&fixture), GF_OK);
    wal_fixture_append(&fixture, 10);
    wal_fixture_flush(&fixture);
    disk->error_at = disk->steps + 1;
    safe = fixture.safe;
    wal_fixture_append(&fixture, 10);
    wal_fixture_flush(&fixture);
    cr_assert_eq(fixture.failed, GF_EIO);
    cr_assert_not_null(strstr(fixture.reason, WAL_FIXTURE_DIR));
    wal_fixture_append(&fixture, 10);
    gf_wal_write(fixture.wal);
    cr_assert_not(gf_wal_busy(fixture.wal));
    cr_assert_eq(fixture.safe, safe);
    wal_fixture_crash(&fixture, false);
    cr_assert_eq(wal_fixture_open(&fixture), GF_OK);
    cr_assert_geq(fixture.appended, safe);
    wal_fixture_close(&fixture);
}

Test(wal, survives_random_crashes)
{
    uint64_t lost = 0;
    uint64_t records = 0;

    wal_fixture_deinit(&fixture);
    for (uint64_t seed = 1; seed <= 1000; seed++) {
        struct sim_world *world = &fixture.world;
        struct sim_disk *disk = &fixture.machine.disk;

        wal_fixture_init(&fixture, seed);
        fixture.options.segment_size = (uint32_t)(2 + sim_size(world, 30)) * GF_FILE_BLOCK;
        fixture.payload_max = (uint32_t)sim_size(world, 100000);
        for (uint64_t crashes = 2 + sim_below(world, 8); crashes > 0; crashes--) {
            disk->crash_at = disk->steps + sim_size(world, 200);
            disk->crash_is_power = sim_one_in(world, 2);
            wal_fixture_begin(&fixture);
            while (!disk->dead) {
                bool is_open = fixture.is_told && fixture.opened == GF_OK;

                cr_assert(!fixture.is_told || fixture.opened == GF_OK, "seed %lu: %s", seed,
                          fixture.reason);
                if (is_open && sim_one_in(world, 3))
                    wal_fixture_append(&fixture, (uint32_t)sim_size(world, 20));
                if (is_open && sim_one_in(world, 4))
                    gf_wal_write(fixture.wal);
                if (is_open && sim_one_in(world, 50))
                    wal_fixture_release(&fixture);
                if (is_open && sim_one_in(world, 50))
                    gf_wal_roll(fixture.wal);
                wal_fixture_turn(&fixture);
            }
            lost += fixture.is_told && fixture.appended > fixture.safe;
            wal_fixture_crash(&fixture, true);
        }
        cr_assert_eq(wal_fixture_open(&fixture), GF_OK, "seed %lu: %s", seed, fixture.reason);
        records += fixture.appended;
        wal_fixture_close(&fixture);
        wal_fixture_deinit(&fixture);
    }
    cr_assert_gt(lost, 1000);     /* there was something to lose, */
    cr_assert_gt(records, 10000); /* and to keep */
    wal_fixture_init(&fixture, 1);
}

/* One batch of many frames over several segments, and a crash at a step of its write. Returns how
 * many of its records are there afterwards. */
static uint64_t batch_is_cut(uint64_t step, bool power, bool *ret_crashed)
{
    struct sim_disk *disk = &fixture.machine.disk;
    uint64_t left;

    fixture.options.segment_size = 8 * GF_FILE_BLOCK;
    cr_assert_eq(wal_fixture_open(&fixture), GF_OK);
    wal_fixture_append(&fixture, 10);
    wal_fixture_flush(&fixture);
    disk->crash_at = disk->steps + step;
    disk->crash_is_power = power;
    wal_fixture_append(&fixture, 300);
    wal_fixture_flush(&fixture);
    *ret_crashed = disk->dead;
    wal_fixture_crash(&fixture, power);
    disk->crash_at = 0;
    cr_assert_eq(wal_fixture_open(&fixture), GF_OK, "step %lu: %s", step, fixture.reason);
    left = fixture.appended - 10;
    wal_fixture_append(&fixture, 1); /* and it goes on from there */
    wal_fixture_close(&fixture);
    cr_assert_eq(wal_fixture_open(&fixture), GF_OK);
    cr_assert_eq(fixture.appended, left + 11);
    wal_fixture_close(&fixture);
    return left;
}

Test(wal, keeps_a_batch_as_a_whole_or_not_at_all)
{
    bool crashed = true;

    wal_fixture_deinit(&fixture);
    for (uint64_t step = 1; crashed; step++) {
        for (int power = 0; power < 2; power++) {
            uint64_t left;

            wal_fixture_init(&fixture, step);
            left = batch_is_cut(step, power, &crashed);
            cr_assert(left == 300 || (crashed && left == 0), "step %lu: %lu records", step, left);
            wal_fixture_deinit(&fixture);
        }
        cr_assert(crashed || step > 20); /* there were so many segments */
    }
    wal_fixture_init(&fixture, 1);
}

/* ---- Damage ---- */

static char *bytes_of(uint64_t number, uint64_t *ret_size)
{
    char *data = sim_disk_bytes(&fixture.machine.disk, wal_fixture_path(number), ret_size);

    cr_assert_not_null(data);
    return data;
}

/* The offset of a frame in a segment, by its place there; where it ends is that of the next one. */
static uint64_t frame_offset(uint64_t number, uint32_t place)
{
    uint64_t size;
    const char *data = bytes_of(number, &size);
    uint64_t offset = GF_SEGMENT_HEADER_SIZE;

    while (place-- > 0)
        offset += gf_frame_room(gf_frame_peek(data + offset).size);
    return offset;
}

/* A log of several batches, each written alone. */
static void log_write(uint32_t batches, uint32_t records)
{
    cr_assert_eq(wal_fixture_open(&fixture), GF_OK);
    while (batches-- > 0) {
        wal_fixture_append(&fixture, records);
        wal_fixture_flush(&fixture);
    }
    wal_fixture_close(&fixture);
}

/* The operator hears of what was cut off the first segment, and of nothing else. */
static void assert_told_of_end(uint64_t size, uint64_t offset)
{
    char text[256] = "";

    if (size > 0)
        (void)snprintf(text, sizeof(text), "%s ends at offset %" PRIu64 ": the %" PRIu64 " bytes ",
                       wal_fixture_path(1), offset, size);
    cr_assert_eq(strncmp(fixture.reason, text, size > 0 ? strlen(text) : 1), 0, "%s",
                 fixture.reason);
}

Test(wal, cuts_a_torn_end_at_any_sector)
{
    struct sim_disk *disk = &fixture.machine.disk;
    struct gf_bytes image;
    uint64_t last, end, size;

    fixture.options.segment_size = 1 << 20;
    log_write(2, 100);
    log_write(1, 150); /* several blocks */
    last = frame_offset(1, 2);
    end = frame_offset(1, 3);
    cr_assert_geq(end - last, 3 * GF_FILE_BLOCK);
    image.data = bytes_of(1, &size);
    image.size = size;
    image.data = memcpy(gf_alloc(GF_MEMORY_OTHER, size), image.data, size);
    for (uint64_t at = last; at < end; at += SIM_DISK_SECTOR) {
        uint32_t frame_size = gf_frame_peek(image.data + last).size;
        bool is_whole = at >= last + frame_size; /* nothing but zeros is lost */

        cr_assert_eq(sim_disk_replace(disk, wal_fixture_path(1), image), GF_OK);
        memset(bytes_of(1, &size) + at, at / SIM_DISK_SECTOR % 2 ? 0 : 0xee, SIM_DISK_SECTOR);
        fixture.safe = 200;
        cr_assert_eq(wal_fixture_open(&fixture), GF_OK);
        cr_assert_eq(fixture.appended, is_whole ? 350 : 200);
        if (at > last) /* its front is there */
            assert_told_of_end(is_whole ? 0 : end - last, last);
        wal_fixture_append(&fixture, 10);
        wal_fixture_close(&fixture);
        cr_assert_eq(wal_fixture_open(&fixture), GF_OK);
        cr_assert_eq(fixture.appended, is_whole ? 360 : 210);
        assert_told_of_end(0, 0);
        wal_fixture_close(&fixture);
        for (uint64_t i = 201; i <= 350; i++)
            fixture.boots[i] = 2; /* as the image has them */
    }
    gf_free(GF_MEMORY_OTHER, (char *)image.data);
}

/* With a torn end, and with a file that was being made. */
Test(wal, can_be_only_read)
{
    struct sim_disk *disk = &fixture.machine.disk;
    uint64_t steps;

    log_write(3, 100);
    cr_assert_eq(wal_fixture_open(&fixture), GF_OK);
    wal_fixture_append(&fixture, 1000);
    gf_wal_write(fixture.wal);
    wal_fixture_turn(&fixture);
    wal_fixture_crash(&fixture, true);

    fixture.options.only_read = true;
    for (int i = 0; i < 2; i++) {
        steps = disk->steps;
        cr_assert_eq(wal_fixture_open(&fixture), GF_OK);
        cr_assert_geq(fixture.appended, 300);
        wal_fixture_close(&fixture);
        cr_assert_eq(disk->steps, steps);
    }
    fixture.options.only_read = false;
    cr_assert_eq(wal_fixture_open(&fixture), GF_OK);
    wal_fixture_append(&fixture, 10);
    wal_fixture_close(&fixture);
}

static uint32_t version_of(uint64_t number)
{
    struct gf_bytes header = {.size = GF_SEGMENT_HEADER_SIZE};
    struct gf_segment segment;
    uint64_t size;

    header.data = bytes_of(number, &size);
    cr_assert_eq(gf_segment_read(header, &segment), GF_OK);
    return segment.version;
}

/* Whoever goes back to an older program writes for it first: what a newer one has written gets no
 * more, and goes when nobody needs it. */
Test(wal, leaves_what_older_programs_do_not_read)
{
    log_write(1, 5);
    fixture.options.version = 1;
    for (int i = 0; i < 2; i++) { /* the second time, it goes on in the segment that it has made */
        cr_assert_eq(wal_fixture_open(&fixture), GF_OK);
        wal_fixture_append(&fixture, 5);
        wal_fixture_flush(&fixture);
        cr_assert_eq(files_count(), 2);
        cr_assert_eq(version_of(1), GF_SEGMENT_VERSION);
        cr_assert_eq(version_of(2), 1);
        if (i == 0)
            wal_fixture_close(&fixture);
    }
    wal_fixture_release(&fixture);
    for (int i = 0; i < 2; i++) {
        wal_fixture_append(&fixture, 5);
        wal_fixture_release(&fixture);
        wal_fixture_flush(&fixture);
    }
    cr_assert_eq(files_count(), 1);
    wal_fixture_close(&fixture);
    fixture.options.version = GF_SEGMENT_VERSION;
    cr_assert_eq(wal_fixture_open(&fixture), GF_OK);
    cr_assert_eq(version_of(2), GF_SEGMENT_VERSION);
    wal_fixture_close(&fixture);
}

Test(wal, gives_every_file_a_salt_of_its_own)
{
    uint64_t salts[10];
    uint64_t size;

    for (uint32_t i = 0; i < GF_COUNT(salts); i++) {
        struct gf_segment segment;
        struct gf_bytes header = {.size = GF_SEGMENT_HEADER_SIZE};

        log_write(1, 1);
        header.data = bytes_of(1, &size);
        cr_assert_eq(gf_segment_read(header, &segment), GF_OK);
        salts[i] = segment.salt;
        for (uint32_t other = 0; other < i; other++)
            cr_assert_neq(salts[i], salts[other]);
    }
}

/* Two large frames are written at once, and only the second one arrives. It stays behind the end of
 * the log, and on the disk: the file that takes the place of this one may get its blocks. */
static void log_meets_a_stale_frame(struct gf_bytes payload)
{
    struct sim_disk *disk = &fixture.machine.disk;
    uint64_t size;

    fixture.options.segment_size = 4 << 20;
    cr_assert_eq(wal_fixture_open(&fixture), GF_OK);
    wal_fixture_append_large(&fixture, payload);
    wal_fixture_append_large(&fixture, payload);
    wal_fixture_flush(&fixture);
    cr_assert_eq(fixture.failed, GF_OK);
    sim_disk_crash(disk, false);
    memset(bytes_of(1, &size) + GF_SEGMENT_HEADER_SIZE, 0, GF_FILE_BLOCK);
    wal_fixture_crash(&fixture, false);
    fixture.safe = 0;
    for (int i = 0; i < 2; i++) {
        cr_assert_eq(wal_fixture_open(&fixture), GF_OK);
        cr_assert_eq(fixture.appended, 0);
        if (i == 1)
            wal_fixture_append_large(&fixture, payload);
        wal_fixture_close(&fixture);
    }
    cr_assert_eq(wal_fixture_open(&fixture), GF_OK);
    cr_assert_eq(fixture.appended, 1);
    wal_fixture_close(&fixture);
}

Test(wal, never_brings_back_what_was_behind_its_end)
{
    static const char payload[600000];

    wal_fixture_deinit(&fixture);
    for (uint64_t seed = 1; seed <= 10; seed++) {
        wal_fixture_init(&fixture, seed);
        log_meets_a_stale_frame((struct gf_bytes){.data = payload, .size = sizeof(payload)});
        wal_fixture_deinit(&fixture);
    }
    wal_fixture_init(&fixture, 1);
}

/* Refused, with a reason that has these words in it; and it stays as it is. */
static void log_is_refused(const char *what, const char *where)
{
    uint32_t files = files_count();

    for (int i = 0; i < 2; i++) {
        cr_assert_eq(wal_fixture_open(&fixture), GF_ECORRUPT);
        cr_assert_not_null(strstr(fixture.reason, what), "%s", fixture.reason);
        cr_assert_not_null(strstr(fixture.reason, where), "%s", fixture.reason);
        cr_assert_eq(files_count(), files);
        wal_fixture_close(&fixture);
    }
}

Test(wal, refuses_damage_before_its_end)
{
    char where[64];
    uint64_t size;

    log_write(5, 10);
    for (uint32_t place = 0; place < 4; place++) {
        uint64_t offset = frame_offset(1, place);

        bytes_of(1, &size)[offset + 100] ^= 1;
        (void)snprintf(where, sizeof(where), "offset %lu:", offset);
        log_is_refused(wal_fixture_path(1), where);
        bytes_of(1, &size)[offset + 100] ^= 1;
    }
    cr_assert_eq(wal_fixture_open(&fixture), GF_OK);
    cr_assert_eq(fixture.appended, 50);
    wal_fixture_close(&fixture);
}

/* Until the log is opened again, frames that were written at once may be torn. */
Test(wal, refuses_damage_in_a_batch_that_was_read_once)
{
    static const char payload[600000];
    struct gf_bytes large = {.data = payload, .size = sizeof(payload)};
    uint64_t size;

    fixture.options.segment_size = 4 << 20;
    cr_assert_eq(wal_fixture_open(&fixture), GF_OK);
    wal_fixture_append_large(&fixture, large);
    wal_fixture_append_large(&fixture, large);
    wal_fixture_close(&fixture);
    cr_assert_eq(wal_fixture_open(&fixture), GF_OK);
    wal_fixture_close(&fixture);
    bytes_of(1, &size)[GF_SEGMENT_HEADER_SIZE + 1000] ^= 1;
    log_is_refused(wal_fixture_path(1), "offset 4096:");
}

Test(wal, refuses_damage_in_any_segment_but_the_last)
{
    char where[64];
    uint64_t size;
    uint32_t segments;

    log_write(60, 50);
    segments = files_count();
    cr_assert_gt(segments, 4);
    for (uint64_t number = 1; number < segments - 1; number++) {
        uint64_t offset = GF_SEGMENT_HEADER_SIZE;
        uint64_t next = offset;

        bytes_of(number, &size);
        while (next < size && gf_frame_peek(bytes_of(number, &size) + next).position != 0) {
            offset = next;
            next += gf_frame_room(gf_frame_peek(bytes_of(number, &size) + offset).size);
        }
        bytes_of(number, &size)[offset + 9] ^= 0x40; /* its last frame */
        (void)snprintf(where, sizeof(where), "offset %lu:", offset);
        log_is_refused(wal_fixture_path(number), where);
        bytes_of(number, &size)[offset + 9] ^= 0x40;
        bytes_of(number, &size)[20] ^= 1; /* its header */
        log_is_refused(wal_fixture_path(number), "offset 0:");
        bytes_of(number, &size)[20] ^= 1;
    }
}

Test(wal, refuses_a_missing_segment)
{
    struct sim_disk *disk = &fixture.machine.disk;
    uint32_t segments;

    log_write(60, 50);
    segments = files_count();
    cr_assert_eq(sim_disk_rename(disk, wal_fixture_path(3), "/data/aside"), GF_OK);
    log_is_refused(wal_fixture_path(3), "missing");
    cr_assert_eq(sim_disk_rename(disk, "/data/aside", wal_fixture_path(3)), GF_OK);
    cr_assert_eq(sim_disk_rename(disk, wal_fixture_path(1), "/data/aside"), GF_OK);
    fixture.released = UINT64_MAX;
    log_is_refused(wal_fixture_path(1), "missing");
    fixture.released = 0;
    cr_assert_eq(sim_disk_rename(disk, "/data/aside", wal_fixture_path(1)), GF_OK);
    log_write(1, 1);
    cr_assert_geq(files_count(), segments - 1);
}

/* Nothing is behind them that could miss them. */
Test(wal, refuses_a_log_whose_last_segments_are_missing)
{
    struct sim_disk *disk = &fixture.machine.disk;
    uint64_t last;

    log_write(60, 50);
    log_write(60, 5); /* the last one that has frames, from two runs */
    last = wal_fixture_files(&fixture).last;
    if (gf_frame_peek(bytes_of(last, &(uint64_t){0}) + GF_SEGMENT_HEADER_SIZE).position == 0)
        cr_assert_eq(sim_disk_remove(disk, wal_fixture_path(last--)), GF_OK);
    log_write(0, 0);
    last = wal_fixture_files(&fixture).last;
    cr_assert_gt(last, 4);
    for (; last > 1; last--) {
        cr_assert_eq(sim_disk_remove(disk, wal_fixture_path(last)), GF_OK);
        log_is_refused(wal_fixture_path(last), "missing");
    }
}

/* A copy that was not finished, say; what it lacks had been acknowledged. */
Test(wal, refuses_a_file_that_is_shorter_than_it_was_made)
{
    struct sim_disk *disk = &fixture.machine.disk;
    struct gf_bytes half;

    log_write(5, 10);
    half.data = bytes_of(1, &half.size);
    half.size = half.size / 2 / GF_FILE_BLOCK * GF_FILE_BLOCK;
    half.data = memcpy(malloc(half.size), half.data, half.size);
    cr_assert_eq(sim_disk_replace(disk, wal_fixture_path(1), half), GF_OK);
    free((void *)half.data);
    log_is_refused(wal_fixture_path(1), "bytes of the");
}

Test(wal, refuses_the_log_of_another_node)
{
    log_write(1, 1);
    fixture.options.node = 8;
    log_is_refused(wal_fixture_path(1), "node 7");
    fixture.options.node = 7;
    log_write(1, 1);
}
