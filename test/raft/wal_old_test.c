/* Segments that nobody needs any more: their files go, or become new ones. */
#include <criterion/criterion.h>

#include "raft/segments.h"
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

TestSuite(wal_old, .init = log_start, .fini = log_end, .timeout = 300);

Test(wal_old, forgets_segments_that_were_released)
{
    uint64_t size;

    cr_assert_eq(wal_fixture_open(&fixture), GF_OK);
    for (int i = 0; i < 100; i++) {
        wal_fixture_append(&fixture, 20);
        wal_fixture_flush(&fixture);
        if (i % 10 == 0)
            wal_fixture_release(&fixture);
        wal_fixture_rest(&fixture);
        cr_assert_lt(wal_fixture_files(&fixture).count, 20);
    }
    cr_assert_null(sim_disk_bytes(&fixture.machine.disk, wal_fixture_path(1), &size));
    wal_fixture_close(&fixture);
    cr_assert_eq(wal_fixture_open(&fixture), GF_OK);
    cr_assert_eq(fixture.appended, 2000);
    cr_assert_gt(fixture.first, 1000);
    wal_fixture_close(&fixture);
}

/* Their blocks were written, which is half of the work of a sync; and what is left in them is no
 * part of the log. */
Test(wal_old, writes_into_the_files_of_segments_that_were_released)
{
    uint32_t used = 0;

    for (int run = 0; run < 10; run++) {
        cr_assert_eq(wal_fixture_open(&fixture), GF_OK, "%s", fixture.reason);
        for (int i = 0; i < 40; i++) {
            struct wal_fixture_files before;
            struct wal_fixture_files after;

            wal_fixture_rest(&fixture);
            before = wal_fixture_files(&fixture);
            wal_fixture_append(&fixture, 20);
            wal_fixture_flush(&fixture);
            after = wal_fixture_files(&fixture);
            used += after.last > before.last && after.count == before.count;
            if (i % 7 == 6)
                wal_fixture_release(&fixture);
        }
        if (run % 2 == 0)
            wal_fixture_crash(&fixture, run % 4 == 0);
        else
            wal_fixture_close(&fixture);
    }
    cr_assert_gt(used, 10);
}

static void batches_write(uint32_t count)
{
    while (count-- > 0) {
        wal_fixture_append(&fixture, 20);
        wal_fixture_flush(&fixture);
    }
}

/* A spare file holds records that later ones have made void, such as the epochs of a former run.
 * The last segment may have nothing but the front of a batch, which does not say what is needed. */
Test(wal_old, reads_no_released_segment_when_the_last_one_is_torn)
{
    for (uint32_t turns = 1; turns < 60; turns++) {
        uint64_t first;

        log_end();
        log_start();
        cr_assert_eq(wal_fixture_open(&fixture), GF_OK);
        batches_write(40);
        wal_fixture_release(&fixture);
        batches_write(1);
        wal_fixture_release(&fixture);
        batches_write(1);
        wal_fixture_close(&fixture);
        cr_assert_eq(wal_fixture_open(&fixture), GF_OK);
        first = fixture.first;
        cr_assert_gt(first, 1);
        wal_fixture_append(&fixture, 1000);
        gf_wal_write(fixture.wal);
        for (uint32_t i = 0; i < turns; i++)
            wal_fixture_turn(&fixture);
        wal_fixture_crash(&fixture, false);
        cr_assert_eq(wal_fixture_open(&fixture), GF_OK);
        cr_assert_eq(fixture.first, first, "after %u turns", turns);
        wal_fixture_close(&fixture);
    }
}

/* Somebody tidies up. */
Test(wal_old, does_without_a_spare_file_that_is_gone)
{
    uint64_t first;

    cr_assert_eq(wal_fixture_open(&fixture), GF_OK);
    batches_write(40);
    wal_fixture_release(&fixture);
    wal_fixture_append(&fixture, 20);
    wal_fixture_release(&fixture);
    wal_fixture_flush(&fixture);
    wal_fixture_rest(&fixture);
    first = wal_fixture_files(&fixture).last + 1 - wal_fixture_files(&fixture).count;
    cr_assert_eq(gf_wal_size(fixture.wal) + GF_SEGMENTS_SPARES_MAX * fixture.options.segment_size,
                 wal_fixture_files(&fixture).count * fixture.options.segment_size);
    cr_assert_eq(sim_disk_remove(&fixture.machine.disk, wal_fixture_path(first)), GF_OK);
    batches_write(40);
    wal_fixture_close(&fixture);
    cr_assert_eq(wal_fixture_open(&fixture), GF_OK);
    wal_fixture_close(&fixture);
}

/* Many segments, of which most have just become superfluous. */
static void log_release_many(void)
{
    cr_assert_eq(wal_fixture_open(&fixture), GF_OK);
    wal_fixture_append(&fixture, 5000);
    wal_fixture_flush(&fixture);
    wal_fixture_release(&fixture);
    wal_fixture_append(&fixture, 1);
    wal_fixture_release(&fixture);
    wal_fixture_flush(&fixture);
    cr_assert_gt(wal_fixture_files(&fixture).count, 10);
}

/* Who stops it does not wait for that. */
Test(wal_old, removes_nothing_when_it_will_be_closed)
{
    log_release_many();
    gf_wal_leave(fixture.wal);
    wal_fixture_flush(&fixture);
    for (int i = 0; i < 1000; i++) {
        cr_assert_not(gf_wal_busy(fixture.wal));
        wal_fixture_turn(&fixture);
    }
    cr_assert_gt(wal_fixture_files(&fixture).count, 10);
    wal_fixture_close(&fixture);
}

/* Many of them are left when it ends: they are not read again. */
Test(wal_old, does_not_read_what_nobody_needs)
{
    uint64_t given;
    uint64_t total;

    log_release_many();
    wal_fixture_crash(&fixture, false);
    cr_assert_eq(wal_fixture_open(&fixture), GF_OK, "%s", fixture.reason);
    cr_assert_eq(fixture.appended, 5001);
    cr_assert_gt(fixture.first, 4000);
    gf_wal_progress(fixture.wal, &given, &total);
    cr_assert_leq(given, 2 * fixture.options.segment_size);
    wal_fixture_rest(&fixture);
    cr_assert_leq(wal_fixture_files(&fixture).count, 2 + GF_SEGMENTS_SPARES_MAX);
    wal_fixture_close(&fixture);
}
