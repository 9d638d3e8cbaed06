/* Reads one group's entries, and appends them again. See carry.h. */
#include "raft/carry.h"

#include "core/alloc.h"
#include "core/log.h"
#include "raft/scan.h"
#include "raft/wal.h"

/* For which a group must have stood still. A leader may only be busy with other rewrites. */
#define LEADERLESS_TICKS (4 * GF_ELECTION_TICKS)
#define LED_TICKS (120 * GF_ELECTION_TICKS)
#define TURN_SIZE (256u << 10) /* bytes that the scan looks at in one turn */

struct gf_carry {
    struct gf_replica *replica;
    struct gf_op op;
    struct gf_scan *scan; /* owned */
    uint64_t base_index;
    uint64_t last_index;
    uint64_t last_term;
    uint64_t count;            /* of the entries that have been read */
    uint64_t size;             /* their bytes */
    uint64_t room_size;        /* ... at most */
    struct gf_kept *entries[]; /* owned */
};

/* With nothing left to play or to write, nobody else waits for one of its records. */
static bool is_at_rest(const struct gf_replica *replica)
{
    const struct gf_group_history *history = &replica->history;

    return !replica->serves && !replica->is_wiped && replica->played == history->commit_index &&
           history->persisted_index == history->last_index;
}

static bool is_unchanged(const struct gf_carry *carry)
{
    const struct gf_group_history *history = &carry->replica->history;

    return is_at_rest(carry->replica) && history->base.index == carry->base_index &&
           history->last_index == carry->last_index &&
           gf_history_term_of(history, history->last_index) == carry->last_term;
}

void gf_carry_stop(struct gf_replicas *set)
{
    struct gf_carry *carry = set->carry;

    if (!carry)
        return;
    carry->replica->still_tick = set->tick;
    gf_scan_close(carry->scan);
    gf_core_defer_cancel(set->core, &carry->op);
    for (uint64_t i = 0; i < carry->count; i++)
        gf_kept_release(carry->entries[i]);
    gf_free(GF_MEMORY_LOG, carry);
    set->carry = NULL;
}

/* The old records stay until the new ones are durable, so the term and the entries count as
 * persisted. Their size stands for the last rewrite's, or a log of such copies would count as too
 * large for ever. */
static void entries_append(const struct gf_carry *carry)
{
    struct gf_group_history *history = &carry->replica->history;
    struct gf_base base = history->base;
    uint64_t commit_index = history->commit_index;
    uint64_t state_batch = history->state_batch;

    gf_log_line(
        GF_LOG_NOTICE,
        "core %u: nobody rewrites partition %u, so its %.1f MiB are copied to the end of the log",
        carry->replica->set->core->id, history->group, (double)carry->size / (1 << 20));
    gf_quiet_wake(carry->replica);
    gf_history_reset(history, &base);
    for (uint64_t i = 0; i < carry->count; i++) {
        gf_history_append(history, carry->entries[i]);
        carry->entries[i]->batch = 0;
    }
    history->copy_batch = gf_wal_collecting(history->wal);
    history->state_batch = state_batch;
    history->persisted_index = history->last_index;
    gf_history_commit(history, commit_index);
    gf_history_note_commit(history);
    history->rewrite_size = carry->size + carry->count * GF_RPC_HEADER_MAX;
    gf_replicas_release_files(carry->replica->set);
}

/* false: the entry finds no room. */
static bool record_take(struct gf_carry *carry, const struct gf_record *record)
{
    const struct gf_group_history *history = &carry->replica->history;
    size_t size = record->payload.size;
    struct gf_kept *entry;
    char *block;

    if (record->group != history->group ||
        !gf_history_is_entry(history, record, carry->base_index + 1 + carry->count))
        return true;
    block = gf_scan_take(carry->scan);
    entry = block ? gf_kept_own(record->kind, record->term, block, size)
                  : gf_kept_create(record->kind, record->term, size);
    if (!entry)
        return false;
    if (!block && size > 0)
        memcpy(entry->data, record->payload.data, size);
    carry->entries[carry->count++] = entry;
    carry->size += size;
    return carry->size <= carry->room_size;
}

static void carry_go_on(struct gf_op *op, int result)
{
    struct gf_carry *carry = gf_container(op, struct gf_carry, op);
    struct gf_replicas *set = carry->replica->set;
    bool goes_on = is_unchanged(carry) && !set->is_stale;
    struct gf_record record;

    (void)result; /* always GF_OK */
    for (size_t size = 0; goes_on; size += GF_RPC_HEADER_MAX + record.payload.size) {
        enum gf_scan_result found;

        if (carry->base_index + carry->count == carry->last_index) {
            entries_append(carry);
            break;
        }
        if (size >= TURN_SIZE) {
            gf_replicas_defer(set, op);
            return;
        }
        found = gf_scan_next(carry->scan, &record);
        if (found == GF_SCAN_WAIT)
            return;
        if (found != GF_SCAN_RECORD)
            break;
        goes_on = record_take(carry, &record);
    }
    gf_carry_stop(set);
}

static void carry_start(struct gf_replica *replica, uint64_t room_size)
{
    const struct gf_group_history *history = &replica->history;
    uint64_t count = history->last_index - history->base.index;
    struct gf_carry *carry =
        gf_alloc_try(GF_MEMORY_LOG, sizeof(*carry) + count * sizeof(struct gf_kept *));

    if (!carry)
        return;
    *carry = (struct gf_carry){
        .replica = replica,
        .op.done = carry_go_on,
        .base_index = history->base.index,
        .last_index = history->last_index,
        .last_term = gf_history_term_of(history, history->last_index),
        .room_size = room_size,
    };
    carry->scan = gf_scan_open_groups(replica->set->wal, gf_group_filter_of(history->group),
                                      history->base.mark, &carry->op);
    replica->set->carry = carry;
    gf_replicas_defer(replica->set, &carry->op);
}

void gf_carry_look(struct gf_replicas *set, uint64_t room_size)
{
    for (uint32_t i = 0; i < set->groups_count; i++) {
        struct gf_replica *replica = &set->groups[i];
        const struct gf_group_history *history = &replica->history;
        bool is_led = replica->leader != GF_NO_SEAT && !replica->lacks_quorum;

        if (replica->still_index != history->last_index) {
            replica->still_index = history->last_index;
            replica->still_tick = set->tick;
        }
        if (!set->carry && history->last_index > 1 && is_at_rest(replica) &&
            set->tick >= replica->still_tick + (is_led ? LED_TICKS : LEADERLESS_TICKS) &&
            gf_wal_before(set->wal, history->base.mark) == 0)
            carry_start(replica, room_size);
    }
}
