/* Keeping the node under maxmemory.
 *
 * The limit applies to resident memory: the accounts of all cores, free space in pools and pages,
 * and the rest of the process. Each core gets a share of the remaining room
 * (gf_worker.memory_ceiling). Only a write that exhausts this share takes the slow path. Background
 * work makes room ahead of writes, and a write itself evicts for a bounded time. Writes wait while
 * the node is far over the limit. Garbage is freed first (reclaim.h): while any core has some, no
 * key is evicted and no write is refused.
 *
 * No write waits for room that does not come: after 1.5 s in which the data has not shrunk, the
 * node has *stalled*, and refuses writes until it has room again.
 *
 * Buffers pass, and an evicted key does not come back. So under a policy that evicts, buffers count
 * for at most a quarter of the limit. An outsize one, of more than a 32nd, does not count at all:
 * it is a copy of one large value on its way to or from a client, the disk or a follower.
 *
 * A command over nodes may run on copies of values. Those evict nothing either, up to half of the
 * limit.
 *
 * A limit that is set below what the node holds leaves an excess. The background evicts it, and
 * writes are held to the limit plus the excess, which only falls. So a write makes room for itself,
 * and does not wait for the rest.
 *
 * A follower never evicts. While it is over its limit, its leader evicts further ahead of the
 * writes, by up to an eighth of the leader's own limit. In a spread cluster with copies, all
 * eviction goes through shortage.h.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/alloc.h"
#include "core/core.h"
#include "modules/keyspace/evict.h"
#include "shards/base/settings/settings.h"
#include "shards/storage/memory/ledger.h"
#include "shards/storage/memory/overflow.h"
#include "shards/storage/memory/passing.h"

struct gf_server;
struct gf_worker;

struct gf_maxmemory {
    struct gf_evictor evictor;
    struct gf_database_set spared;
    struct gf_ledger ledger;
    struct gf_passing passing;
    _Atomic int64_t keys;     /* that may be evicted; at the last tick, less those that were     */
    _Atomic uint32_t retired; /* big values that this core has yet to free */
    _Atomic bool may_spill;   /* values could go to disk, at the last try */
    _Atomic bool is_spilling; /* some have gone there in the last ticks (cold/stall.c) */
    bool awaits_disk;         /* the last step found the buffers for the disk full */
    uint32_t upkeep_ticks;    /* says whose turn it is for gf_merit_upkeep */
    uint32_t flushed_index;   /* into gf_worker.owned: where flushed keyspaces were last found */
    int64_t outside;          /* bytes resident that neither accounts nor pages know of: code,
                                stacks, what the allocator keeps; at the last look               */
    int64_t outside_before;   /* ... at the last look that found no garbage */
    int64_t outside_low;      /* ... at least, since the allocator was last purged */
    int64_t visited_peak;     /* bytes of data outside of slabs, since gf_reclaim_visited purged */
    uint64_t measured_ns;     /* when `outside` was measured; 0: it is due */
    uint64_t search_ns;       /* no search for victims begins before */
    uint64_t limit;           /* the maxmemory that was last applied */
    int64_t excess;           /* bytes over the limit that writes need not make room for */
    int64_t relief;           /* bytes that a leader keeps free because a follower is too full */
    int64_t expected;         /* bytes of the large requests that keep arriving                  */
    int64_t arrived;          /* bytes of the largest one that arrived lately                    */
    _Atomic int64_t arriving; /* bytes so far of the largest one that is not complete            */
    _Atomic int64_t copied;   /* bytes of data that are passing copies of values */
    _Atomic int64_t storing;  /* bytes of the words of writes that run in slices */
    _Atomic int64_t counted;  /* bytes of data, less `storing`, when `keys` was counted */
    int64_t waited_size;      /* the node's least data while writes have waited ... */
    uint32_t waited_ticks;    /* ... and the ticks since then */
    uint64_t waits;           /* a bit for each tick: gf_maxmemory_wait_percent */
    uint64_t clients_limit;   /* maxmemory-clients: bytes for the node; 0: there is none */
    bool is_stuck;            /* the last step of eviction found none of the keys */
    bool lacks_values;        /* some step since the last tick found none in memory */
    bool keeps_db_0;          /* gf_ledger_keeps_database_0, at the last count */
    bool is_new;              /* the limit or the policy is, and `excess` is yet to be set */
    bool has_garbage;         /* some core had, at the last look */
    bool is_sparse;           /* garbage has left the allocator with nearly empty pages */
    bool is_waiting;          /* far over the limit: writes wait */
    bool is_overfull;         /* as far over, with what is excused */
    bool blind;               /* there is no telling what is resident (the simulator)            */
    bool has_reclaimed;       /* the last step found nothing to free without evicting */

    struct gf_overflow overflow;

    /* In a spread cluster with copies (shortage.h); at the last look. */
    struct gf_shortage *shortage;    /* or NULL; owned */
    _Atomic uint64_t held_keys;      /* of served and followed partitions */
    _Atomic uint64_t held_evictable; /* those that a leader may evict */
    _Atomic uint32_t followers_lack; /* enum gf_shortage_flag */
};

/* gf_server_memory - bytes of all cores, all kinds; remembers the peak. Any core. */
int64_t gf_server_memory(struct gf_server *server);

/* gf_server_memory_of - bytes of one kind on all cores. Any core. */
int64_t gf_server_memory_of(const struct gf_server *server, enum gf_memory_kind kind);

/* gf_core_data_size - bytes of GF_MEMORY_DATA in one core's account. Any core. */
static inline int64_t gf_core_data_size(const struct gf_core *core)
{
    return atomic_load_explicit(&core->memory.bytes[GF_MEMORY_DATA], memory_order_relaxed);
}

void gf_maxmemory_init(struct gf_worker *worker);

/* gf_maxmemory_apply - the limit, the policy or its samples changed. */
void gf_maxmemory_apply(struct gf_worker *worker);

/* gf_maxmemory_tick - look again at what is resident, and at what this core may take of it. */
void gf_maxmemory_tick(struct gf_worker *worker);

/* gf_maxmemory_make_room - memory would be over the limit with `size` bytes more: evict now, for a
 * bounded time. What is left then is evicted in the background; when it is much, the next writes
 * wait for it (GF_ATTENTION_MEMORY). false: there is no room, and nothing may go. */
bool gf_maxmemory_make_room(struct gf_worker *worker, size_t size);

/* gf_maxmemory_admits - the same for a write that runs now. With an allkeys policy, buffers alone
 * do not refuse it. */
bool gf_maxmemory_admits(struct gf_worker *worker, size_t size);

/* gf_maxmemory_may_queue - gf_maxmemory_make_room for words that are kept for EXEC. */
bool gf_maxmemory_may_queue(struct gf_worker *worker, size_t size);

/* gf_maxmemory_delays - under GF_ATTENTION_MEMORY: a write must be tried again later.
 *
 * has_requests   its client has requests under way. It then also waits while buffers hold much of
 *                the memory: keys are not to be evicted for a queue in front of a busy core
 */
bool gf_maxmemory_delays(struct gf_worker *worker, bool has_requests);

/* gf_maxmemory_make_room_ahead - room for the writes to come; background work of one turn.
 *
 * end_ns     monotonic time at which to stop
 * Returns    true when there is more to do
 */
bool gf_maxmemory_make_room_ahead(struct gf_worker *worker, uint64_t end_ns);

/* gf_maxmemory_check - memory other than data has grown, which no write would notice. */
void gf_maxmemory_check(struct gf_worker *worker);

/* gf_maxmemory_is_far_over - gf_maxmemory_check; and whether it is so far that writes wait. */
bool gf_maxmemory_is_far_over(struct gf_worker *worker);

/* gf_maxmemory_expect - requests of `size` bytes keep arriving: evict ahead. */
void gf_maxmemory_expect(struct gf_worker *worker, size_t size);

/* gf_maxmemory_arriving - a large request has `size` bytes so far: make room for its value.
 * gf_maxmemory_arrived - `size` bytes of one connection's requests have been dispatched. */
void gf_maxmemory_arriving(struct gf_worker *worker, size_t size);
void gf_maxmemory_arrived(struct gf_worker *worker, size_t size);

/* gf_maxmemory_may_reply - the node has memory for one client's output to grow to `size` bytes. */
bool gf_maxmemory_may_reply(struct gf_worker *worker, size_t size);

/* gf_maxmemory_may_receive - the same for one client's unfinished request. */
bool gf_maxmemory_may_receive(struct gf_worker *worker, size_t size);

/* gf_maxmemory_value_mib_max - for gf_space. */
uint32_t gf_maxmemory_value_mib_max(const struct gf_worker *worker);

/* gf_maxmemory_free_size - bytes that the node can take without evicting or refusing anything.
 * There must be a limit. */
uint64_t gf_maxmemory_free_size(struct gf_worker *worker);

/* gf_maxmemory_full_percent - how near the node is to refusing writes, from 0 to 100. It is 0
 * without a limit, and while keys can be evicted. */
uint32_t gf_maxmemory_full_percent(const struct gf_worker *worker);

/* gf_maxmemory_wait_percent - of the last 64 ticks, those at which commands waited for memory. */
uint32_t gf_maxmemory_wait_percent(const struct gf_worker *worker);

/* gf_maxmemory_is_binding - there is a limit, and no eviction will make room under it. */
bool gf_maxmemory_is_binding(const struct gf_worker *worker);

/* For shortage.c. gf_maxmemory_missing_size - bytes that only eviction can free, and that should be
 * free. gf_maxmemory_evict - as gf_eviction_step. gf_maxmemory_heed - what the followers lack may
 * have changed. */
uint64_t gf_maxmemory_missing_size(struct gf_worker *worker);
bool gf_maxmemory_evict(struct gf_worker *worker, int64_t size);
void gf_maxmemory_heed(struct gf_worker *worker);

/* gf_maxmemory_is_exceeded - the node was over its limit at the last tick, with no garbage left. */
bool gf_maxmemory_is_exceeded(const struct gf_worker *worker);
