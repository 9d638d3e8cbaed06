/* The ledger: each byte of a node's memory is in one class, which says how room is made from it.
 *
 *   class       is                                            room is made by
 *   fixed       code, stacks, pools, the allocator's holes    nothing
 *   kept        keys that the policy may not take             nothing: writes get OOM
 *   evictable   all other keys, and their values in memory    spilling or evicting
 *   queued      hints, and the streams of feeds               delivering or trimming
 *   passing     requests, replies, the log's buffers, loans   waiting
 *
 * The accounts of the cores give all but the border between kept and evictable. Prefixes and
 * policies move that border at any time, so each core finds it by a *census* of random keys.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_object;
struct gf_worker;

/* Of memory that evicts only as far as writes have come since it grew. */
struct gf_debt {
    int64_t paid_size, unpaid_size;
};

/* One core's part. Sizes are bytes. */
struct gf_ledger {
    _Atomic uint64_t written_size; /* of the words of all writes that add data, ever */
    _Atomic int64_t kept_size;
    _Atomic uint64_t file_live_size; /* of its cold values */
    _Atomic uint64_t file_full_size; /* ... with which its file counts as full */
    int64_t staying_size;            /* of evictable values that cannot go to disk */
    uint64_t census_changes;         /* gf_key_counts.changes at the last census */
    uint32_t census_left;            /* ticks until the figures have followed those */
    uint32_t next_probed;            /* index into gf_worker.owned */
    uint64_t seen_written_size;      /* of the node, at the last gf_ledger_excused_size */
    struct gf_debt passing, queued;  /* the same */
    int64_t excused_size;            /* the same, without the budget of passing.h */
    int64_t used_size;               /* of that: by which the node was over its limit */
    uint64_t written_ns;             /* of the last write or long request that it saw */
};

/* Of the node. */
struct gf_ledger_classes {
    int64_t fixed, kept, evictable, queued, passing;
};

struct gf_ledger_classes gf_ledger_classes(const struct gf_worker *worker);

/* gf_ledger_may_evict - the one predicate: this key can go, once no command uses it. */
bool gf_ledger_may_evict(const struct gf_worker *worker, uint32_t db,
                         const struct gf_object *object);

/* gf_ledger_keeps_database_0 - some hundred of its keys on this core all fail the predicate, for
 * the sake of a feed or link. So none counts as evictable. */
bool gf_ledger_keeps_database_0(struct gf_worker *worker);

void gf_ledger_tick(struct gf_worker *worker);

/* gf_ledger_written_size - gf_ledger.written_size of all cores. */
uint64_t gf_ledger_written_size(const struct gf_worker *worker);

/* gf_ledger_excused_size - bytes by which the node may pass its limit without evicting. Reads evict
 * nothing, and nor do the entries that evictions leave in feeds: passing and queued memory count
 * only as far as writes have come since they grew. A written byte pays for one byte of either.
 *
 * room       gf_usage_room
 * is_paid    all that is held now is to count
 */
int64_t gf_ledger_excused_size(struct gf_worker *worker, int64_t room, bool is_paid);

/* gf_ledger_is_quiet - by the last look, no write has come for a moment. */
bool gf_ledger_is_quiet(const struct gf_worker *worker);

/* gf_ledger_is_overdrawn - at the last look, so much was passing that little more is excused. */
bool gf_ledger_is_overdrawn(const struct gf_worker *worker);

/* gf_ledger_may_queue_copy - the value of an evicted key may go into a feed, where it takes as much
 * as it has freed: that will be excused. */
bool gf_ledger_may_queue_copy(struct gf_worker *worker, uint64_t size);

/* gf_ledger_capacity - how much more data fits into the node, in memory and on disk, before it
 * evicts or refuses. There must be a limit. */
uint64_t gf_ledger_capacity(struct gf_worker *worker);
