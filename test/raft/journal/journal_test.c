/* The journal over a log in memory: what is told when, and what is there again after a restart. */
#include "raft/journal.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "core/core.h"
#include "core/error.h"
#include "raft/group.h"
#include "raft/journal/wal_memory.h"
#include "support/random.h"

#define GROUPS_COUNT 16
#define INTERVAL_MS 3600000 /* it is over when the test says so */

static const struct gf_driver_options driver_options = {
    .recv_buffer_size = 4096, .recv_buffer_count = 16, .queue_size = 64, .backlog = 16};

static struct gf_core core;
static struct gf_core *peers[1] = {&core};
static uint16_t ids[GROUPS_COUNT];
static struct gf_journal *journal;
static bool only_read; /* how it is opened */

/* What the owner was told. */
static struct {
    char applied[4096]; /* "3:entry 9:entry …" */
    uint32_t opened;
    uint32_t settled;
    uint32_t failed;
    int error;
    char reason[512];
} told;

static void told_apply(struct gf_journal_owner *owner, uint16_t group, struct gf_bytes entry,
                       bool cut)
{
    size_t size = strlen(told.applied);

    (void)owner;
    cr_assert_eq(told.opened, 0, "applied after it was opened");
    snprintf(told.applied + size, sizeof(told.applied) - size, "%s%u:%.*s ", cut ? "..." : "",
             group, (int)entry.size, entry.data);
}

static void told_error(int error, const char *reason)
{
    told.error = error;
    snprintf(told.reason, sizeof(told.reason), "%s", reason ? reason : "");
}

static void told_opened(struct gf_journal_owner *owner, int error, const char *reason)
{
    (void)owner;
    told.opened++;
    told_error(error, reason);
}

static void told_settled(struct gf_journal_owner *owner)
{
    (void)owner;
    told.settled++;
}

static void told_failed(struct gf_journal_owner *owner, int error, const char *reason)
{
    (void)owner;
    told.failed++;
    told_error(error, reason);
}

static struct gf_journal_owner owner = {
    .apply = told_apply, .opened = told_opened, .settled = told_settled, .failed = told_failed};

/* Opens it with the first `count` groups and reads the log; its groups' terms are in flight
 * then. */
static void journal_begin_open(uint32_t count, uint32_t interval_ms)
{
    struct gf_journal_options options = {
        .dir = "the-data",
        .node = 7,
        .groups = ids,
        .groups_count = count,
        .interval_ms = interval_ms,
        .segment_size = 1u << 20,
        .only_read = only_read,
    };

    memset(&told, 0, sizeof(told));
    journal = gf_journal_open(&core, &options, &owner);
    cr_assert_eq(told.opened, 0);
    wal_memory_read();
}

static void journal_open(uint32_t interval_ms)
{
    journal_begin_open(GROUPS_COUNT, interval_ms);
    cr_assert_eq(told.opened, 0, "its groups lead before their terms are durable");
    cr_assert(wal_memory_sync());
    cr_assert_eq(told.opened, 1);
    cr_assert_eq(told.error, GF_OK, "%s", told.reason);
}

static void turn(void)
{
    gf_core_turn(&core, false);
}

static void add(uint16_t group, const char *text)
{
    gf_buf_add_text(gf_journal_begin(journal, group), text);
}

/* Writes and syncs until nothing waits, then closes. */
static void journal_finish(void)
{
    do
        turn();
    while (wal_memory_sync() || gf_journal_settled(journal) < gf_journal_position(journal));
    gf_journal_close(journal);
}

static void journal_start(void)
{
    gf_core_init(&core, 0, 1, peers);
    gf_core_enter(&core);
    cr_assert_eq(gf_driver_epoll_create(&driver_options, &core.driver), GF_OK);
    core.now_ns = core.driver->ops->now_ns(core.driver); /* or the first turn is a leap in time */
    for (uint16_t i = 0; i < GROUPS_COUNT; i++)
        ids[i] = 3 * i + 1;
    wal_memory_format(true);
}

static void journal_stop(void)
{
    wal_memory_format(false);
    gf_core_deinit(&core);
    gf_core_enter(NULL);
}

TestSuite(journal, .init = journal_start, .fini = journal_stop, .timeout = 60);

Test(journal, applies_again_in_order_what_was_settled)
{
    journal_open(0);
    add(4, "a");
    add(1, "b");
    turn();
    add(4, "c");
    journal_finish();

    journal_open(0);
    cr_assert_str_eq(told.applied, "4:a 1:b 4:c ");
    add(1, "d");
    journal_finish();

    journal_open(0);
    cr_assert_str_eq(told.applied, "4:a 1:b 4:c 1:d ");
    journal_finish();
}

/* Its owner may find that it has nothing to log. All later writes would wait behind that batch. */
Test(journal, entry_that_stays_empty_settles_alone_and_beside_others)
{
    journal_open(0);
    (void)gf_journal_begin(journal, 1);
    turn();
    cr_assert_eq(gf_journal_settled(journal), gf_journal_position(journal));
    (void)gf_journal_begin(journal, 1);
    add(4, "a");
    turn();
    cr_assert_lt(gf_journal_settled(journal), gf_journal_position(journal));
    wal_memory_sync();
    cr_assert_eq(gf_journal_settled(journal), gf_journal_position(journal));
    journal_finish();
}

/* A group that begins anew does without what came before; its owner is told that it is gone. */
Test(journal, a_group_begins_where_its_owner_says)
{
    uint64_t mark = 0;

    journal_open(0);
    for (uint32_t i = 0; i < GROUPS_COUNT; i++)
        add(ids[i], "old");
    turn();
    wal_memory_sync();
    for (uint32_t i = 0; i < GROUPS_COUNT; i++) {
        mark = gf_journal_begin_anew(journal, ids[i]);
        add(ids[i], "new");
        turn();
        wal_memory_sync();
        if (i + 1 < GROUPS_COUNT)
            gf_journal_release(journal, ids[i], mark); /* the others still need the beginning */
        gf_journal_trim(journal);
    }
    journal_finish();

    journal_open(0);
    cr_assert(strstr(told.applied, " 1:old ") || strncmp(told.applied, "1:old ", 6) == 0);
    for (uint32_t i = 0; i < GROUPS_COUNT; i++) {
        mark = gf_journal_begin_anew(journal, ids[i]);
        add(ids[i], "newer");
        turn();
        wal_memory_sync();
        gf_journal_release(journal, ids[i], mark);
    }
    gf_journal_trim(journal);
    add(1, "last");
    journal_finish();

    journal_open(0);
    cr_assert_eq(strncmp(told.applied, "...1:newer ...4:newer ", 22), 0, "%s", told.applied);
    cr_assert_null(strstr(told.applied, "old"));
    cr_assert(strstr(told.applied, " 1:last "));
    journal_finish();
}

Test(journal, settles_nothing_before_it_is_durable)
{
    uint64_t first;
    uint64_t second;

    journal_open(0);
    cr_assert_eq(gf_journal_position(journal), gf_journal_settled(journal));
    add(1, "first");
    first = gf_journal_position(journal);
    cr_assert_gt(first, gf_journal_settled(journal));
    turn();
    turn();
    cr_assert_gt(first, gf_journal_settled(journal));
    add(1, "second");
    second = gf_journal_position(journal);
    cr_assert_gt(second, first);
    turn();
    cr_assert_eq(told.settled, 0);

    wal_memory_sync();
    cr_assert_eq(told.settled, 1);
    cr_assert_leq(first, gf_journal_settled(journal));
    cr_assert_gt(second, gf_journal_settled(journal), "it is not even written");
    turn();
    wal_memory_sync();
    cr_assert_eq(told.settled, 2);
    cr_assert_eq(second, gf_journal_settled(journal));
    journal_finish();
}

Test(journal, writes_the_groups_of_a_turn_as_one_batch)
{
    uint32_t writes;
    uint32_t entries;

    journal_open(0);
    writes = wal_memory_writes();
    entries = wal_memory_count(GF_RECORD_ENTRY);
    for (uint32_t round = 0; round < 3; round++)
        for (uint32_t i = 0; i < GROUPS_COUNT; i++)
            add(ids[i], "x");
    turn();
    cr_assert_eq(wal_memory_writes(), writes + 1);
    wal_memory_sync();
    cr_assert_eq(told.settled, 1);
    cr_assert_eq(wal_memory_count(GF_RECORD_ENTRY), entries + GROUPS_COUNT);
    journal_finish();
}

Test(journal, collects_while_the_disk_is_busy)
{
    uint32_t writes;

    journal_open(0);
    writes = wal_memory_writes();
    for (uint32_t i = 0; i < 5; i++) {
        add(ids[i], "x");
        turn();
    }
    cr_assert_eq(wal_memory_writes(), writes + 1);
    wal_memory_sync();
    turn();
    cr_assert_eq(wal_memory_writes(), writes + 2);
    journal_finish();
    cr_assert_eq(told.settled, 2);
}

/* A write of three entries that took 10 ms, and one of those who waited for it is back. */
static uint32_t write_three_and_add_one(void)
{
    uint32_t writes = wal_memory_writes();

    for (uint32_t i = 0; i < 3; i++)
        add(ids[i], "x");
    turn();
    cr_assert_eq(wal_memory_writes(), writes + 1);
    core.now_ns += 10 * 1000000;
    wal_memory_sync();
    cr_assert_gt(core.coalesce_until_ns, core.now_ns, "they may come in one turn");
    add(ids[0], "y");
    turn();
    cr_assert_eq(wal_memory_writes(), writes + 1, "the others may come back, too");
    return writes + 1;
}

Test(journal, waits_for_those_who_were_just_answered)
{
    uint32_t writes;

    journal_open(0);
    writes = write_three_and_add_one();
    add(ids[0], "y");
    add(ids[5], "y");
    turn();
    cr_assert_eq(wal_memory_writes(), writes + 1, "there are as many as before");
    cr_assert_eq(core.coalesce_until_ns, 0, "nobody waits for more");
    wal_memory_sync();

    writes = write_three_and_add_one();
    core.now_ns = gf_timers_deadline(core.timers);
    gf_timers_fire(&core);
    turn();
    cr_assert_eq(wal_memory_writes(), writes + 1, "they do not come");
    wal_memory_sync();
    add(ids[0], "z");
    turn();
    cr_assert_eq(wal_memory_writes(), writes + 2, "one comes alone, as before");
    wal_memory_sync();

    for (uint32_t i = 0; i < 3; i++)
        add(ids[i], "x");
    turn();
    core.now_ns += 10 * 1000000;
    wal_memory_sync();
    core.now_ns += 10 * 1000000;
    add(ids[0], "y");
    turn();
    cr_assert_eq(wal_memory_writes(), writes + 4, "nobody was answered just now");
    wal_memory_sync();
    gf_journal_close(journal);
}

Test(journal, keeps_open_entries_for_the_interval)
{
    uint32_t writes;

    journal_open(INTERVAL_MS);
    writes = wal_memory_writes();
    add(1, "a");
    turn();
    add(4, "b");
    turn();
    cr_assert_eq(wal_memory_writes(), writes);

    core.now_ns = gf_timers_deadline(core.timers);
    gf_timers_fire(&core);
    turn();
    cr_assert_eq(wal_memory_writes(), writes + 1);
    cr_assert_eq(gf_timers_deadline(core.timers), UINT64_MAX, "nothing is open");
    wal_memory_sync();
    gf_journal_close(journal);
}

Test(journal, counts_the_interval_while_the_disk_is_busy)
{
    uint32_t writes;

    journal_open(INTERVAL_MS);
    add(1, "a");
    gf_journal_flush(journal);
    turn();
    writes = wal_memory_writes();
    add(1, "b");
    cr_assert_neq(gf_timers_deadline(core.timers), UINT64_MAX);
    core.now_ns = gf_timers_deadline(core.timers);
    gf_timers_fire(&core);
    turn();
    cr_assert_eq(wal_memory_writes(), writes, "one is in flight");
    wal_memory_sync();
    turn();
    cr_assert_eq(wal_memory_writes(), writes + 1);
    wal_memory_sync();
    gf_journal_close(journal);
}

Test(journal, flushes_before_the_interval_is_over)
{
    uint32_t writes;

    journal_open(INTERVAL_MS);
    writes = wal_memory_writes();
    gf_journal_flush(journal);
    add(1, "a");
    turn();
    cr_assert_eq(wal_memory_writes(), writes, "there was nothing to flush");
    gf_journal_flush(journal);
    turn();
    cr_assert_eq(wal_memory_writes(), writes + 1);

    /* While the disk is busy it is remembered. */
    add(1, "b");
    gf_journal_flush(journal);
    turn();
    wal_memory_sync();
    turn();
    cr_assert_eq(wal_memory_writes(), writes + 2);
    wal_memory_sync();
    gf_journal_close(journal);
}

Test(journal, does_not_keep_large_entries_for_the_interval)
{
    static const char block[64 * 1024];
    uint32_t writes;

    journal_open(INTERVAL_MS);
    writes = wal_memory_writes();
    for (uint32_t i = 0; i < 16; i++)
        gf_buf_add(gf_journal_begin(journal, ids[i]), (struct gf_bytes){block, sizeof(block)});
    turn();
    cr_assert_eq(wal_memory_writes(), writes);
    add(1, "one more");
    turn();
    cr_assert_eq(wal_memory_writes(), writes + 1);
    wal_memory_sync();
    gf_journal_close(journal);
}

/* A group keeps the memory of a large entry until the log is quiet; of a huge one's, nothing. */
Test(journal, keeps_the_memory_of_large_entries)
{
    static const char block[64 * 1024];
    struct gf_buf *entry;
    size_t capacity;

    journal_open(0);
    for (uint32_t i = 0; i < 6; i++)
        gf_buf_add(gf_journal_begin(journal, 1), (struct gf_bytes){block, sizeof(block)});
    entry = gf_journal_begin(journal, 1);
    gf_buf_add_text(entry, "x");
    capacity = entry->capacity;
    turn();
    wal_memory_sync();
    gf_journal_trim_memory(journal);
    cr_assert_eq(entry->capacity, capacity);
    cr_assert_eq(entry->size, 0);
    gf_journal_trim_memory(journal);
    cr_assert_eq(entry->capacity, 0, "hundreds of groups do not keep it");
    entry = gf_journal_begin(journal, 1);
    for (uint32_t i = 0; i < 40; i++)
        gf_buf_add(entry, (struct gf_bytes){block, sizeof(block)});
    turn();
    wal_memory_sync();
    entry = gf_journal_begin(journal, 1);
    cr_assert_eq(entry->capacity, 0);
    gf_buf_add_text(entry, "y");
    journal_finish();
}

Test(journal, may_be_canceled_while_it_reads)
{
    struct gf_journal_options options = {
        .dir = "the-data", .node = 7, .groups = ids, .groups_count = GROUPS_COUNT};

    journal_open(0);
    add(1, "a");
    journal_finish();
    memset(&told, 0, sizeof(told));
    journal = gf_journal_open(&core, &options, &owner);
    gf_journal_cancel(journal);
    cr_assert_eq(told.opened, 0, "never inside the call");
    wal_memory_read();
    cr_assert_eq(told.opened, 1);
    cr_assert_eq(told.error, GF_ECANCELED);
    gf_journal_close(journal);
    journal_open(0);
    cr_assert_str_eq(told.applied, "1:a ");
    journal_finish();
}

Test(journal, loses_only_what_was_in_flight_when_a_write_fails)
{
    journal_open(0);
    add(1, "a");
    turn();
    wal_memory_sync();
    add(1, "b");
    turn();
    add(1, "c");
    wal_memory_refuse();
    cr_assert_eq(told.failed, 1);
    cr_assert_eq(told.error, GF_EIO);
    wal_memory_refuse();
    turn();
    cr_assert_eq(told.failed, 1, "told once");
    cr_assert_eq(told.settled, 1);
    gf_journal_close(journal);

    journal_open(0);
    cr_assert_str_eq(told.applied, "1:a ");
    journal_finish();
}

Test(journal, is_not_opened_when_its_first_write_fails)
{
    journal_begin_open(GROUPS_COUNT, 0);
    wal_memory_refuse();
    cr_assert_eq(told.opened, 1);
    cr_assert_eq(told.failed, 0);
    cr_assert_eq(told.error, GF_EIO);
    gf_journal_close(journal);
}

Test(journal, refuses_the_log_of_another_core)
{
    journal_open(0);
    journal_finish();

    journal_begin_open(GROUPS_COUNT - 1, 0);
    cr_assert_eq(told.error, GF_EINVAL);
    cr_assert_not_null(strstr(told.reason, "the-data"), "%s", told.reason);
    cr_assert_not_null(strstr(told.reason, "another core: it has partition 46"), "%s", told.reason);
    gf_journal_close(journal);

    wal_memory_format(true);
    journal_begin_open(GROUPS_COUNT - 1, 0);
    wal_memory_sync();
    journal_finish();
    journal_begin_open(GROUPS_COUNT, 0);
    cr_assert_eq(told.error, GF_EINVAL);
    cr_assert_not_null(strstr(told.reason, "another core: it lacks partition 46"), "%s",
                       told.reason);
    gf_journal_close(journal);
}

Test(journal, can_be_only_read)
{
    uint32_t writes;

    journal_open(0);
    add(4, "one");
    journal_finish();
    writes = wal_memory_writes();

    only_read = true;
    journal_begin_open(GROUPS_COUNT, 0);
    cr_assert_eq(told.opened, 1);
    cr_assert_eq(told.error, GF_OK);
    cr_assert_str_eq(told.applied, "4:one ");
    gf_journal_close(journal);
    cr_assert_eq(wal_memory_writes(), writes);
}

Test(journal, refuses_a_damaged_log)
{
    journal_open(0);
    journal_finish();
    wal_memory_put(&(struct gf_record){
        .type = GF_RECORD_ENTRY, .kind = GF_ENTRY_COMMAND, .group = 1, .index = 3, .term = 2});
    journal_begin_open(GROUPS_COUNT, 0);
    cr_assert_eq(told.error, GF_ECORRUPT);
    cr_assert_not_null(strstr(told.reason, "partition 1 has an entry missing"), "%s", told.reason);
    gf_journal_close(journal);
}

Test(journal, knows_how_much_waits)
{
    uint64_t waiting;

    journal_open(0);
    cr_assert_eq(gf_journal_waiting(journal), 0);
    add(1, "1234");
    add(4, "12");
    add(1, "5");
    cr_assert_eq(gf_journal_waiting(journal), 7);
    turn();
    waiting = gf_journal_waiting(journal);
    cr_assert_geq(waiting, 7);
    add(4, "123");
    cr_assert_eq(gf_journal_waiting(journal), waiting + 3);
    wal_memory_sync();
    cr_assert_eq(gf_journal_waiting(journal), 3);
    journal_finish();
}

#define INSET_SIZE_MIN 256u /* with the segments of these tests */

/* Adds "<", an inset that reads as `text`, and ">". The inset's memory changes afterwards. */
static void add_with_inset(uint16_t group, const char *text)
{
    char inset[INSET_SIZE_MIN + 1];
    struct gf_buf *entry = gf_journal_begin(journal, group);

    snprintf(inset, sizeof(inset), "%-*s", (int)INSET_SIZE_MIN, text);
    cr_assert(gf_journal_takes_inset(journal, INSET_SIZE_MIN, 2));
    gf_buf_add_text(entry, "<>");
    gf_journal_end_with_inset(journal, entry->size - 1, (struct gf_bytes){inset, INSET_SIZE_MIN});
    memset(inset, '?', sizeof(inset));
}

static void expect_applied_without_spaces(const char *expected)
{
    char text[sizeof(told.applied)] = "";
    size_t size = 0;

    for (const char *at = told.applied; *at; at++) {
        if (*at != ' ')
            text[size++] = *at;
    }
    cr_assert_str_eq(text, expected);
}

Test(journal, puts_an_inset_in_its_place)
{
    uint64_t appended;

    journal_open(0);
    appended = gf_journal_appended(journal);
    add(4, "a");
    add(1, "b");
    add_with_inset(4, "c");
    add_with_inset(7, "d");
    add_with_inset(7, "e");
    add(4, "f");
    cr_assert_eq(gf_journal_appended(journal) - appended, 3 + 3 * (2 + INSET_SIZE_MIN));
    cr_assert_geq(gf_journal_waiting(journal), 3 + 3 * (2 + INSET_SIZE_MIN));
    turn();
    cr_assert_eq(gf_journal_appended(journal) - appended, 3 + 3 * (2 + INSET_SIZE_MIN));
    journal_finish();
    cr_assert_eq(told.settled, 1);

    journal_open(0);
    expect_applied_without_spaces("4:a<c>7:<d>7:<e>4:f1:b");
    journal_finish();
}

Test(journal, settles_an_ended_entry_with_its_own_batch)
{
    uint64_t position;

    journal_open(0);
    add_with_inset(4, "a");
    turn();
    add_with_inset(4, "b");
    position = gf_journal_position(journal);
    wal_memory_sync();
    cr_assert_eq(gf_journal_settled(journal), position - 1);
    turn();
    wal_memory_refuse();
    gf_journal_close(journal);

    journal_open(0);
    expect_applied_without_spaces("4:<a>");
    journal_finish();
}

/* The entry would be durable without the rest of its batch. */
Test(journal, ends_no_entry_while_the_batch_before_has_not_started)
{
    journal_open(0);
    wal_memory_occupy(1);
    add(4, "a");
    turn();
    add(4, "b");
    cr_assert_not(gf_journal_takes_inset(journal, INSET_SIZE_MIN, 0));
    wal_memory_sync();
    add_with_inset(4, "c");
    journal_finish();

    journal_open(0);
    expect_applied_without_spaces("4:a4:b<c>");
    journal_finish();
}

Test(journal, takes_no_small_inset_and_none_in_a_huge_entry)
{
    journal_open(0);
    add(4, "a");
    cr_assert_not(gf_journal_takes_inset(journal, INSET_SIZE_MIN - 1, 0));
    cr_assert(gf_journal_takes_inset(journal, 3u << 20, 0));
    cr_assert_not(gf_journal_takes_inset(journal, 3u << 20, 1u << 20));
    journal_finish();
}

Test(journal, does_not_keep_ended_entries_for_the_interval)
{
    static const char block[64 * 1024];
    uint32_t writes;

    journal_open(INTERVAL_MS);
    writes = wal_memory_writes();
    add(1, "short");
    gf_journal_end_if_long(journal, 1);
    cr_assert_eq(gf_journal_waiting(journal), 5);
    for (uint32_t i = 0; i < 16; i++) {
        struct gf_buf *entry = gf_journal_begin(journal, 4);

        gf_buf_add(entry, (struct gf_bytes){block, sizeof(block)});
        cr_assert_eq(wal_memory_writes(), writes);
        gf_journal_end_if_long(journal, 4);
        cr_assert_eq(entry->capacity, 0);
        turn();
    }
    cr_assert_eq(wal_memory_writes(), writes + 1);
    wal_memory_sync();
    gf_journal_close(journal);
}

Test(journal, opens_where_no_group_lives)
{
    journal_begin_open(0, 0);
    cr_assert_eq(told.opened, 1);
    cr_assert_eq(told.error, GF_OK);
    gf_journal_flush(journal);
    turn();
    cr_assert_eq(wal_memory_writes(), 0);
    gf_journal_close(journal);
}

/* What is on its way, as the test knows it: texts as told.applied has them. */
struct model {
    char settled[4096];
    char flying[1024];
    struct {
        uint16_t group;
        char text[32];
    } open[GROUPS_COUNT]; /* in the order in which they were begun */
    uint32_t open_count;
};

static void model_add(struct model *model, uint16_t group, char letter)
{
    uint32_t i = 0;

    while (i < model->open_count && model->open[i].group != group)
        i++;
    if (i == model->open_count) {
        model->open[i].group = group;
        model->open[i].text[0] = '\0';
        model->open_count++;
    }
    strncat(model->open[i].text, &letter, 1);
}

static void model_write(struct model *model)
{
    size_t size = 0;

    for (uint32_t i = 0; i < model->open_count; i++)
        size += (size_t)snprintf(model->flying + size, sizeof(model->flying) - size, "%u:%s ",
                                 model->open[i].group, model->open[i].text);
    model->open_count = 0;
}

static void model_sync(struct model *model)
{
    memmove(model->settled + strlen(model->settled), model->flying, strlen(model->flying) + 1);
    model->flying[0] = '\0';
}

/* A run of the server: opens, writes this and that, and ends in the middle of it. */
static void live(struct model *model, struct test_random *random)
{
    journal_open(0);
    cr_assert_str_eq(told.applied, model->settled);
    for (uint32_t step = 0; step < 30; step++) {
        uint16_t group = ids[test_random_below(random, GROUPS_COUNT)];
        char letter[2] = {(char)('a' + test_random_below(random, 26)), '\0'};
        uint32_t writes = wal_memory_writes();

        add(group, letter);
        model_add(model, group, letter[0]);
        if (test_random_below(random, 3) == 0)
            turn();
        if (wal_memory_writes() > writes)
            model_write(model);
        if (test_random_below(random, 4) == 0 && wal_memory_sync())
            model_sync(model);
    }
    do
        turn();
    while (gf_journal_settled(journal) < gf_journal_position(journal) && !gf_journal_busy(journal));
    if (gf_journal_busy(journal))
        wal_memory_refuse();
    gf_journal_close(journal);
    model->open_count = 0;
    model->flying[0] = '\0';
}

Test(journal, has_after_any_end_what_was_settled_and_nothing_else)
{
    for (uint64_t seed = 1; seed <= 100; seed++) {
        struct test_random random = {seed};
        struct model model = {0};

        wal_memory_format(true);
        for (uint32_t run = 0; run < 6; run++)
            live(&model, &random);
        cr_assert_gt(strlen(model.settled), 0);
    }
}
