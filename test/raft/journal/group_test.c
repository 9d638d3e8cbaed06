/* One group: what it writes, what it takes back from a log, and what it refuses there. */
#include "raft/group.h"

#include <criterion/criterion.h>
#include <raft.h>
#include <string.h>

#include "core/error.h"
#include "raft/journal/wal_memory.h"
#include "raft/members.h"

#define NODE 7
#define ID 5

static struct gf_group group;
static struct gf_wal *wal;
static const char *wrong; /* what the last restored record was refused with */

static int owner_record(struct gf_wal_owner *owner, const struct gf_record *record)
{
    (void)owner;
    wrong = gf_group_restore(&group, record);
    return wrong ? GF_ECORRUPT : GF_OK;
}

static void owner_opened(struct gf_wal_owner *owner, int error, const char *reason)
{
    (void)owner;
    (void)reason;
    cr_assert_eq(error == GF_OK, wrong == NULL);
}

static void owner_durable(struct gf_wal_owner *owner)
{
    (void)owner;
}

static struct gf_wal_owner owner = {
    .record = owner_record, .opened = owner_opened, .durable = owner_durable};

/* Reads the disk into a new group. */
static void group_read(void)
{
    wrong = NULL;
    gf_group_init(&group, ID, NODE);
    wal = gf_wal_open(NULL, &(struct gf_wal_options){.node = NODE}, &owner);
    wal_memory_read();
    gf_group_check(&group);
}

static void group_close(void)
{
    gf_group_deinit(&group);
    gf_wal_close(wal);
}

static void group_lead(void)
{
    group_read();
    cr_assert_null(wrong, "%s", wrong);
    gf_group_campaign(&group, wal);
    gf_wal_write(wal);
    wal_memory_sync();
    gf_group_lead(&group, 1);
    gf_group_check(&group);
}

static void group_submit(const char *text)
{
    gf_buf_add_text(&group.open, text);
    gf_group_submit(&group, NULL, 1);
    gf_group_check(&group);
}

static void group_sync(void)
{
    gf_wal_write(wal);
    wal_memory_sync();
    gf_group_persisted(&group, group.last_index, 1);
    gf_group_check(&group);
}

static void group_start(void)
{
    wal_memory_format(true);
}

static void group_stop(void)
{
    wal_memory_format(false);
}

TestSuite(group, .init = group_start, .fini = group_stop, .timeout = 60);

Test(group, begins_with_its_members_and_leads_at_once)
{
    struct gf_members parsed;

    group_lead();
    cr_assert_eq(group.state, GF_GROUP_LEADING);
    cr_assert_eq(group.members_index, 1);
    cr_assert_eq(group.commit_index, 1);
    cr_assert_eq(group.vote, NODE);
    cr_assert_eq(
        gf_members_parse((struct gf_bytes){group.members.data, group.members.size}, NODE, &parsed),
        GF_OK);
    cr_assert_eq(parsed.count, 1);
    cr_assert(parsed.has_vote);
    group_close();
}

Test(group, commits_what_is_durable_and_nothing_else)
{
    group_lead();
    group_submit("a");
    cr_assert_eq(group.last_index, 2);
    cr_assert_eq(group.commit_index, 1);
    cr_assert_eq(group.open.size, 0);
    group_submit("b");
    cr_assert_eq(group.commit_index, 1);
    group_sync();
    cr_assert_eq(group.commit_index, 3);
    group_close();
}

/* Under steady load the next batch always has an entry already when a batch becomes durable. */
Test(group, commits_and_takes_snapshots_behind_its_last_entry)
{
    wal_memory_format(false);
    group_lead();
    group_submit("x");
    for (uint32_t i = 0; i < 70000; i++) {
        uint64_t flying_index = group.last_index;

        gf_wal_write(wal);
        group_submit("x");
        wal_memory_sync();
        gf_group_persisted(&group, flying_index, 1);
        if (group.commit_index != flying_index)
            cr_assert_fail("an entry that is not durable was committed");
    }
    cr_assert_gt(group.snapshot_index, 65536);
    group_sync();
    cr_assert_eq(group.commit_index, 70002);
    group_close();
}

Test(group, has_a_new_term_in_each_run)
{
    uint64_t last_term = 0;

    for (uint64_t run = 1; run <= 5; run++) {
        group_lead();
        cr_assert_gt(group.term, last_term);
        last_term = group.term;
        cr_assert_eq(group.last_index, run);
        group_submit("x");
        cr_assert_eq(group.last_term, group.term);
        group_sync();
        group_close();
    }
    cr_assert_eq(wal_memory_count(GF_RECORD_HARDSTATE), 5);
}

/* The log can be cut off anywhere, also between a beginning and the term in front of it. */
Test(group, begins_at_the_first_beginning_that_is_whole)
{
    struct gf_record begin = {.type = GF_RECORD_BEGIN, .group = ID, .index = 8, .term = 3};
    struct gf_record entry = {
        .type = GF_RECORD_ENTRY, .kind = GF_ENTRY_COMMAND, .group = ID, .index = 9, .term = 3};
    struct gf_record vote = {.type = GF_RECORD_HARDSTATE, .group = ID, .index = NODE, .term = 3};
    struct gf_record first = {
        .type = GF_RECORD_ENTRY, .kind = GF_ENTRY_MEMBERS, .group = ID, .index = 1, .term = 1};
    struct gf_buf members = {0};

    group_lead(); /* for its members */
    gf_buf_add(&members, (struct gf_bytes){group.members.data, group.members.size});
    group_close();
    begin.payload = (struct gf_bytes){members.data, members.size};
    first.payload = begin.payload;
    wal_memory_format(true);
    wal_memory_put(&first); /* the term in front of it went with its segment */
    wal_memory_put(&begin);
    wal_memory_put(&entry);
    group_read();
    cr_assert_null(wrong, "%s", wrong);
    cr_assert_eq(group.last_index, 0);
    group_close();

    begin.index = 9;
    wal_memory_put(&vote);
    wal_memory_put(&begin);
    entry.index = 10;
    wal_memory_put(&entry);
    group_read();
    cr_assert_null(wrong, "%s", wrong);
    cr_assert_eq(group.last_index, 10);
    cr_assert(group.is_cut);
    group_close();
    gf_buf_deinit(&members);
}

/* The library counts entries in 32 bits, and one busy partition has more within weeks. */
Test(group, goes_on_after_four_billion_entries)
{
    const uint64_t count = 70000;
    const uint64_t start = (UINT64_C(1) << 32) - count;

    group_lead();
    wal_memory_format(true);
    group.last_index = start;
    gf_group_begin(&group);
    gf_wal_write(wal);
    wal_memory_sync();
    group_close();
    for (uint64_t run = 1; run <= 2; run++) {
        group_lead();
        for (uint64_t i = 0; i < 2 * count; i++) {
            group_submit("x");
            if (run == 1 && i == 0) /* as if it had led since the first entry */
                group.raft->trail.offset = group.raft->trail.snapshot.index = 1;
            group_sync();
        }
        cr_assert_eq(group.commit_index, start + run * 2 * count);
        group_close();
    }
}

/* Whatever a damaged log says, it is told and not believed. */
static void assert_refused(struct gf_record record, const char *reason)
{
    record.group = ID;
    wal_memory_format(true);
    group_lead();
    group_close();
    group_lead();
    group_submit("x"); /* index 2, term 2 */
    group_sync();
    group_close();
    wal_memory_put(&record);
    group_read();
    cr_assert_str_eq(wrong ? wrong : "it was taken", reason);
    group_close();
}

Test(group, refuses_records_that_cannot_follow)
{
    struct gf_record entry = {
        .type = GF_RECORD_ENTRY, .kind = GF_ENTRY_COMMAND, .index = 3, .term = 2};
    struct gf_record vote = {.type = GF_RECORD_HARDSTATE, .index = NODE, .term = 2};
    struct gf_record other;

    assert_refused(entry, "it was taken");
    other = entry;
    other.index = 4;
    assert_refused(other, "has an entry missing");
    other.index = 2;
    assert_refused(other, "has an entry missing");
    other = entry;
    other.term = 1;
    assert_refused(other, "has an entry of a term that cannot be");
    other.term = 3;
    assert_refused(other, "has an entry of a term that cannot be");
    other = entry;
    other.kind = 9;
    assert_refused(other, "has an entry of a kind that this version does not know");
    other.kind = GF_ENTRY_MEMBERS;
    assert_refused(other, "has a list of members that does not read");

    assert_refused(vote, "it was taken");
    other = vote;
    other.index = NODE + 1;
    assert_refused(other, "has voted twice in one term");
    other.term = 1;
    assert_refused(other, "has a term that is lower than one before");

    other = (struct gf_record){.type = GF_RECORD_TRUNCATE, .index = 3};
    assert_refused(other, "it was taken");
    other.index = 2;
    assert_refused(other, "takes back what was agreed on");
}
