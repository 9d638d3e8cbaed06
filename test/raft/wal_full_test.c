/* A log on a disk that is full when it is opened, or that needs room to overwrite a block. */
#include <criterion/criterion.h>
#include <string.h>

#include "raft/segment.h"
#include "support/wal_fixture.h"

static struct wal_fixture fixture;
static struct sim_disk *const disk = &fixture.machine.disk;

static void log_start(void)
{
    wal_fixture_init(&fixture, 1);
}

static void log_end(void)
{
    wal_fixture_deinit(&fixture);
}

TestSuite(wal_full, .init = log_start, .fini = log_end, .timeout = 300);

static void open_with(uint64_t records)
{
    cr_assert_eq(wal_fixture_open(&fixture), GF_OK, "%s", fixture.reason);
    cr_assert_eq(fixture.appended, records);
}

static void write_batch(uint32_t records)
{
    wal_fixture_append(&fixture, records);
    wal_fixture_flush(&fixture);
}

/* Another record waits until the disk has room, and is kept then. Closes the log. */
static void assert_blocked_until_there_is_room(void)
{
    uint64_t safe = fixture.safe;

    wal_fixture_append(&fixture, 1);
    gf_wal_write(fixture.wal);
    wal_fixture_rest(&fixture);
    cr_assert_eq(fixture.failed, GF_OK);
    cr_assert(gf_wal_is_blocked(fixture.wal) && gf_wal_is_full(fixture.wal));
    cr_assert_eq(gf_wal_room(fixture.wal), 0);
    cr_assert_eq(fixture.safe, safe);
    disk->size_max = UINT64_MAX;
    wal_fixture_flush(&fixture);
    cr_assert_not(gf_wal_is_full(fixture.wal));
    wal_fixture_crash(&fixture, true);
    open_with(safe + 1);
    wal_fixture_close(&fixture);
}

/* What is left of its last segment is for those who delete keys. */
Test(wal_full, goes_on_behind_a_clean_end)
{
    for (uint64_t run = 0; run < 4; run++) {
        open_with(run);
        cr_assert_eq(gf_wal_is_full(fixture.wal), run > 0);
        write_batch(1);
        wal_fixture_close(&fixture);
        disk->size_max = disk->size;
    }
}

Test(wal_full, writes_nothing_behind_a_torn_end)
{
    uint64_t size;

    fixture.payload_max = 100;
    open_with(0);
    write_batch(5);
    write_batch(5);
    wal_fixture_close(&fixture);
    sim_disk_bytes(disk, wal_fixture_path(1), &size)[2 * GF_FILE_BLOCK + 100] ^= 1;
    fixture.safe = 5;
    disk->size_max = disk->size;
    open_with(5);
    assert_blocked_until_there_is_room();
}

/* An older program must not find newer entries in a segment that it can read. */
Test(wal_full, writes_nothing_into_a_segment_of_another_version)
{
    fixture.options.version--;
    open_with(0);
    write_batch(5);
    wal_fixture_close(&fixture);
    fixture.options.version++;
    disk->size_max = disk->size;
    open_with(5);
    assert_blocked_until_there_is_room();
}

Test(wal_full, repeats_a_write_that_found_no_room)
{
    open_with(0);
    write_batch(5);
    disk->copies = true;
    disk->size_max = disk->size;
    assert_blocked_until_there_is_room();
}

Test(wal_full, gives_up_spare_files_for_a_write)
{
    open_with(0);
    write_batch(1000);
    wal_fixture_release(&fixture);
    wal_fixture_append(&fixture, 1);
    wal_fixture_release(&fixture);
    wal_fixture_flush(&fixture);
    wal_fixture_rest(&fixture);
    disk->copies = true;
    disk->size_max = disk->size;
    write_batch(1);
    cr_assert_eq(fixture.safe, 1002);
    wal_fixture_close(&fixture);
}

Test(wal_full, says_how_much_a_new_log_needs)
{
    fixture.options.segment_size = 2 << 20;
    disk->size_max = 1 << 20;
    cr_assert_eq(wal_fixture_open(&fixture), GF_ENOSPACE);
    cr_assert(strstr(fixture.reason, "1.0 MiB are free, each core needs 2.0 MiB"));
    wal_fixture_close(&fixture);
}

/* One process, while room comes and goes. Returns whether its log was blocked in the end. */
static bool run_until_crash(void)
{
    struct sim_world *world = &fixture.world;
    bool is_blocked;

    disk->size_max = sim_one_in(world, 4) ? UINT64_MAX : disk->size / 2;
    cr_assert_eq(wal_fixture_open(&fixture), GF_OK, "%s", fixture.reason);
    for (uint64_t turns = sim_size(world, 400); turns > 0; turns--) {
        if (sim_one_in(world, 30))
            disk->size_max = disk->size + sim_size(world, 4 * fixture.options.segment_size);
        if (sim_one_in(world, 4))
            wal_fixture_append(&fixture, (uint32_t)sim_size(world, 10));
        if (sim_one_in(world, 4))
            gf_wal_write(fixture.wal);
        if (sim_one_in(world, 50))
            wal_fixture_release(&fixture);
        if (sim_one_in(world, 50))
            gf_wal_roll(fixture.wal);
        if (sim_one_in(world, 20))
            gf_wal_look_for_room(fixture.wal);
        wal_fixture_turn(&fixture);
    }
    cr_assert_eq(fixture.failed, GF_OK);
    is_blocked = gf_wal_is_blocked(fixture.wal);
    wal_fixture_crash(&fixture, sim_one_in(world, 2));
    return is_blocked;
}

/* The fixture checks that whatever was durable, or was read once, is there at every later start. */
Test(wal_full, survives_random_crashes)
{
    uint32_t blocked = 0;

    for (uint64_t seed = 1; seed <= 200; seed++) {
        wal_fixture_deinit(&fixture);
        wal_fixture_init(&fixture, seed);
        fixture.options.segment_size = (uint32_t)(2 + sim_size(&fixture.world, 30)) * GF_FILE_BLOCK;
        disk->copies = seed % 2;
        open_with(0);
        wal_fixture_close(&fixture);
        for (int run = 0; run < 10; run++)
            blocked += run_until_crash();
    }
    cr_assert_gt(blocked, 100);
}
