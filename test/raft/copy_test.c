/* Copying a log. The fixture checks the records when it opens the copy. */
#include <criterion/criterion.h>

#include "raft/copy.h"
#include "support/wal_fixture.h"

#define TARGET_DIR "/data/copy"
#define RECORDS 600u
#define NEVER UINT32_MAX

static struct wal_fixture fixture;
static struct sim_disk *const disk = &fixture.machine.disk;
static struct run {
    uint32_t sources; /* opened so far */
    uint32_t seen;    /* records of the last one */
    bool is_done;
    int error;
} run;

/* The same log is read twice, and each time one half of it is wanted. */
static const char *next_source(struct gf_copy_owner *owner)
{
    (void)owner;
    run.seen = 0;
    return ++run.sources <= 2 ? WAL_FIXTURE_DIR : NULL;
}

static bool wants(struct gf_copy_owner *owner, uint16_t group)
{
    (void)owner;
    (void)group;
    return (run.seen++ < RECORDS / 2) == (run.sources == 1);
}

static void done(struct gf_copy_owner *owner, int error, const char *reason)
{
    (void)owner;
    (void)reason;
    run.is_done = true;
    run.error = error;
}

static void source_write(uint64_t seed, uint32_t payload_max)
{
    wal_fixture_init(&fixture, seed);
    fixture.payload_max = payload_max;
    cr_assert_eq(wal_fixture_open(&fixture), GF_OK);
    while (fixture.appended < RECORDS) {
        wal_fixture_append(&fixture, 10);
        wal_fixture_flush(&fixture);
    }
}

/* Copies, cuts the power, and opens the log that counts then. */
static int copy_and_check(uint32_t cancel_turn)
{
    struct gf_copy_owner owner = {.next_source = next_source, .wants = wants, .done = done};
    struct gf_copy_options options = {.dir = TARGET_DIR,
                                      .node = fixture.options.node,
                                      .segment_size = fixture.options.segment_size};
    struct gf_copy *copy;

    run = (struct run){0};
    copy = gf_copy_start(&fixture.core, &options, &owner);
    for (uint32_t turn = 0; !run.is_done; turn++) {
        if (turn == cancel_turn)
            gf_copy_cancel(copy);
        wal_fixture_turn(&fixture);
    }
    wal_fixture_crash(&fixture, true);
    if (run.error == GF_OK)
        fixture.options.dir = TARGET_DIR;
    cr_assert_eq(wal_fixture_open(&fixture), GF_OK, "%s", fixture.reason);
    cr_assert_eq(fixture.appended, RECORDS);
    wal_fixture_close(&fixture);
    wal_fixture_deinit(&fixture);
    return run.error;
}

TestSuite(copy, .timeout = 300);

Test(copy, keeps_the_wanted_records_in_order)
{
    source_write(1, 1 << 20);
    cr_assert_eq(copy_and_check(NEVER), GF_OK);
}

Test(copy, can_be_canceled_at_any_time)
{
    uint32_t turn = 0;

    do {
        source_write(turn + 1, 5000);
    } while (copy_and_check(turn++) == GF_ECANCELED);
    cr_assert_eq(run.error, GF_OK);
    cr_assert_gt(turn, 20);
}

Test(copy, ends_when_the_disk_is_full)
{
    for (uint64_t segments = 0; segments < 4; segments++) {
        source_write(1, 50000);
        disk->size_max = disk->size + segments * fixture.options.segment_size;
        cr_assert_eq(copy_and_check(NEVER), GF_ENOSPACE);
    }
}
