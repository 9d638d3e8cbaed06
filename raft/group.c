/* The life of a group: read, campaign, lead; and the events of each. */
#include "raft/group.h"

#include <raft.h>

#include "core/assert.h"
#include "core/error.h"
#include "raft/members.h"
#include "raft/step.h"
#include "raft/wal.h"

/* The library counts the entries since its last snapshot in 32 bits. A group that is alone sends
 * none of them again, so they are released by their number, whether the log is rewritten or not. */
#define SNAPSHOT_ENTRIES 65536u

void gf_group_init(struct gf_group *group, uint16_t id, uint64_t node)
{
    GF_ASSERT(node != 0);
    *group = (struct gf_group){.id = id, .state = GF_GROUP_RESTORING, .node = node};
}

void gf_group_deinit(struct gf_group *group)
{
    gf_step_destroy(group->raft);
    group->raft = NULL;
    gf_buf_deinit(&group->open);
    gf_buf_deinit(&group->members);
}

void gf_group_check(const struct gf_group *group)
{
    GF_ASSERT(group->commit_index <= group->persisted_index);
    GF_ASSERT(group->persisted_index <= group->last_index);
    GF_ASSERT(group->last_term <= group->term);
}

/* -- reading ----------------------------------------------------------------------------------- */

bool gf_record_is_command(const struct gf_record *record)
{
    return record->type == GF_RECORD_ENTRY && (record->kind & GF_KIND_MASK) == GF_ENTRY_COMMAND;
}

static void group_set_members(struct gf_group *group, uint64_t index, struct gf_bytes payload)
{
    group->members_index = index;
    group->members.size = 0;
    gf_buf_add(&group->members, payload);
}

static const char *group_restore_members(struct gf_group *group, const struct gf_record *record)
{
    struct gf_members members;

    if (gf_members_parse(record->payload, group->node, &members) != GF_OK)
        return "has a list of members that does not read";
    if (members.voters_count != 1 || !members.has_vote)
        return "has copies on other nodes, which this version cannot reach";
    group_set_members(group, record->index, record->payload);
    return NULL;
}

/* The group begins here, if it has nothing from before. A beginning lies behind the term that it
 * needs; where that was released and only the beginning is left, there is a later one. */
static const char *group_restore_begin(struct gf_group *group, const struct gf_record *record)
{
    const char *wrong;

    if (group->last_index > 0) {
        return record->index == group->last_index && record->term == group->last_term
                   ? NULL
                   : "begins again somewhere else";
    }
    if (group->term == 0)
        return NULL;
    if (record->index == 0 || record->term == 0 || record->term > group->term)
        return "begins nowhere";
    wrong = group_restore_members(group, record);
    if (wrong)
        return wrong;
    group->is_cut = true;
    group->last_index = record->index;
    group->last_term = record->term;
    group->persisted_index = record->index;
    group->commit_index = record->index;
    return NULL;
}

static const char *group_restore_entry(struct gf_group *group, const struct gf_record *record)
{
    if (group->last_index == 0 && (record->index > 1 || group->term == 0))
        return NULL; /* what came before was released, and GF_RECORD_BEGIN is still to come */
    if (record->index != group->last_index + 1)
        return "has an entry missing";
    if (record->term < group->last_term || record->term == 0 || record->term > group->term)
        return "has an entry of a term that cannot be";
    if (record->index == 1 && record->kind != GF_ENTRY_MEMBERS)
        return "does not begin with its members";
    if (record->kind < GF_ENTRY_COMMAND || record->kind > GF_ENTRY_MEMBERS)
        return "has an entry of a kind that this version does not know";
    if (record->kind == GF_ENTRY_MEMBERS) {
        const char *wrong = group_restore_members(group, record);
        if (wrong)
            return wrong;
    }
    group->last_index = record->index;
    group->last_term = record->term;
    /* One voter, and it has the entry: everybody agrees. */
    group->persisted_index = record->index;
    group->commit_index = record->index;
    return NULL;
}

static const char *group_restore_hard_state(struct gf_group *group, const struct gf_record *record)
{
    if (record->term < group->term || record->term == 0)
        return "has a term that is lower than one before";
    if (record->term == group->term && group->vote && record->index != group->vote)
        return "has voted twice in one term";
    group->term = record->term;
    group->vote = record->index;
    return NULL;
}

const char *gf_group_restore(struct gf_group *group, const struct gf_record *record)
{
    GF_ASSERT(group->state == GF_GROUP_RESTORING);
    GF_ASSERT(record->group == group->id);

    switch (record->type) {
    case GF_RECORD_ENTRY:
        return group_restore_entry(group, record);
    case GF_RECORD_HARDSTATE:
        return group_restore_hard_state(group, record);
    case GF_RECORD_BEGIN:
        return group_restore_begin(group, record);
    case GF_RECORD_TRUNCATE:
        /* Only what was not agreed on can be taken back. */
        return record->index > group->commit_index ? NULL : "takes back what was agreed on";
    case GF_RECORD_COMMIT:
    case GF_RECORD_RESET:
        return "belongs to a cluster";
    case GF_RECORD_TYPES_END:
        break;
    }
    return "has a record of a kind that this version does not know";
}

void gf_group_note_mark(struct gf_group *group, const struct gf_record *record,
                        const struct gf_wal *wal)
{
    if (record->type == GF_RECORD_HARDSTATE)
        group->state_mark = gf_wal_position(wal);
    if (record->type == GF_RECORD_BEGIN)
        group->begun_mark = group->state_mark;
}

/* -- campaign, lead ---------------------------------------------------------------------------- */

void gf_group_write_hard_state(struct gf_group *group)
{
    gf_wal_append(group->wal, &(struct gf_record){
                                  .type = GF_RECORD_HARDSTATE,
                                  .group = group->id,
                                  .index = group->vote,
                                  .term = group->term,
                              });
}

/* The first entry of every log: this node is the only member. It is of term 1 on whichever node it
 * is written, and committed because it is the first. */
static void group_write_first(struct gf_group *group)
{
    struct raft_configuration alone;
    struct raft_buffer payload;
    char address[GF_STEP_ADDRESS_SIZE];
    int error;

    gf_step_address(group->node, address);
    raft_configuration_init(&alone);
    error = raft_configuration_add(&alone, group->node, address, RAFT_VOTER);
    GF_ASSERT(error == 0);
    error = raft_configuration_encode(&alone, &payload);
    GF_ASSERT(error == 0);
    raft_configuration_close(&alone);

    group->last_index = 1;
    group->last_term = 1;
    group_set_members(group, 1, (struct gf_bytes){payload.base, payload.len});
    gf_wal_append(group->wal, &(struct gf_record){
                                  .type = GF_RECORD_ENTRY,
                                  .kind = GF_ENTRY_MEMBERS,
                                  .group = group->id,
                                  .index = 1,
                                  .term = 1,
                                  .payload = {payload.base, payload.len},
                              });
    raft_free(payload.base);
}

void gf_group_campaign(struct gf_group *group, struct gf_wal *wal)
{
    GF_ASSERT(group->state == GF_GROUP_RESTORING);

    group->state = GF_GROUP_CAMPAIGNING;
    group->wal = wal;
    /* The library lets who is alone lead on in the term he had. A term of its own for each run
     * tells the entries of one from those of another, whatever becomes of the end of the log. */
    group->term++;
    group->vote = group->node;
    gf_group_write_hard_state(group);
    if (group->last_index == 0)
        group_write_first(group);
}

/* The entries up to `index`, which is of the last term, are applied. To the library it is as if
 * there were a snapshot of them: it takes the place of their list. The library takes the
 * configuration. */
static struct raft_snapshot_metadata group_snapshot(struct gf_group *group, uint64_t index)
{
    struct raft_buffer payload = {group->members.data, group->members.size};
    struct raft_snapshot_metadata snapshot = {
        .index = index,
        .term = group->last_term,
        .configuration_index = group->members_index,
    };
    int error = raft_configuration_decode(&payload, &snapshot.configuration);

    GF_ASSERT(error == 0);
    group->snapshot_index = index;
    return snapshot;
}

void gf_group_lead(struct gf_group *group, uint64_t now_ms)
{
    struct raft_snapshot_metadata log = group_snapshot(group, group->last_index);
    struct raft_event event = {
        .time = now_ms,
        .type = RAFT_START,
        .start = {.term = group->term,
                  .voted_for = group->vote,
                  .metadata = &log,
                  .start_index = group->last_index + 1},
    };

    GF_ASSERT(group->state == GF_GROUP_CAMPAIGNING);
    GF_ASSERT(group->last_index > 0);

    group->persisted_index = group->last_index;
    group->raft = gf_step_create(group->node);
    gf_step(group, &event);
    GF_ASSERT(raft_state(group->raft) == RAFT_LEADER);
    GF_ASSERT(group->commit_index == group->last_index);
    group->state = GF_GROUP_LEADING;
}

void gf_group_begin(struct gf_group *group)
{
    GF_ASSERT(group->state == GF_GROUP_LEADING);

    gf_group_write_hard_state(group);
    gf_wal_append(group->wal, &(struct gf_record){
                                  .type = GF_RECORD_BEGIN,
                                  .group = group->id,
                                  .index = group->last_index,
                                  .term = group->last_term,
                                  .payload = {group->members.data, group->members.size},
                              });
}

/* -- writing ----------------------------------------------------------------------------------- */

void gf_group_submit(struct gf_group *group, const struct gf_inset *inset, uint64_t now_ms)
{
    struct raft_entry entry = {
        .term = group->term,
        .type = RAFT_COMMAND,
        .buf = {group->open.data, group->open.size},
    };
    struct raft_event event;

    GF_ASSERT(group->state == GF_GROUP_LEADING);
    GF_ASSERT(group->open.size > 0);

    event.time = now_ms;
    event.type = RAFT_SUBMIT;
    event.capacity = 0;
    event.submit.entries = &entry;
    event.submit.n = 1;
    group->inset = inset;
    gf_step(group, &event);
    /* The wal has a copy, and nobody else will ask for it. */
    group->inset = NULL;
    group->open.size = 0;
}

void gf_group_persisted(struct gf_group *group, uint64_t index, uint64_t now_ms)
{
    struct raft_event event;

    GF_ASSERT(group->state == GF_GROUP_LEADING);

    event.time = now_ms;
    event.type = RAFT_PERSISTED_ENTRIES;
    event.capacity = 0;
    event.persisted_entries.index = index;
    gf_step(group, &event);
    group->persisted_index = index;
    GF_ASSERT(group->commit_index == index);
    if (index - group->snapshot_index < SNAPSHOT_ENTRIES)
        return;
    event.type = RAFT_SNAPSHOT;
    event.snapshot.metadata = group_snapshot(group, index);
    event.snapshot.trailing = 0;
    gf_step(group, &event);
}
