/* The node's latch keeps locks out of the way of rows in batches (batching.h).
 *
 * The rows of an MSET or EXEC take effect at one moment, each on its core. If one of them met a
 * lock, the others could not be taken back. So either sets share the latch, or cores with locks do:
 *
 *   a set     counts itself in, and then looks for a core with locks. If there is one, it does
 *             without the latch. Otherwise it counts itself out when it has its number.
 *   a core    says that it has locks, and then looks for sets. If some are counted, or have yet to
 *             run here, its locks are suspended until they have (partitions/lock_suspend.h).
 *
 * Each side writes first and then reads, so one of them sees the other. A core does not wait for
 * more than the sets that had the latch before. Nobody waits while only one side is in use.
 * The keys of queued rows (row_queue.h) do not count as locks here.
 *
 * Without the latch, such commands take locks, and so would keep it from each other for as long as
 * the load lasts. Therefore they wait first: while earlier ones are ending, and a moment longer. If
 * that is in vain, or if locks have to be suspended often, the latch *rests*: for a while, nobody
 * asks for it. Beside a long command, they take locks at once.
 */
#pragma once

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "core/core.h"

struct gf_worker;

/* Of the node. */
struct gf_latch {
    _Atomic uint32_t sets_count;  /* that have it, and have no number yet */
    _Atomic uint64_t last_number; /* of those that have had it */
    char apart[GF_CACHE_LINE];
    _Atomic uint64_t rest_until_ns;
    _Atomic uint32_t splits_count; /* split transactions that have begun in a rest */
    struct {
        char apart[GF_CACHE_LINE - sizeof(_Atomic bool)];
        _Atomic bool has_locks; /* or is about to */
    } cores[GF_CORES_MAX];
};

/* Of one core. */
struct gf_latch_core {
    uint64_t suspended_ns;  /* when its locks last were */
    struct gf_op look;      /* at the end of a turn in which locks were used */
    uint64_t wait_since_ns; /* of its split writes ... */
    uint64_t wait_end_turn; /* ... unless none has come again before this turn */
    uint32_t splits_count;  /* of the node, when one last came */
};

void gf_latch_init(struct gf_worker *worker);
void gf_latch_deinit(struct gf_worker *worker);

/* gf_latch_try_enter - for the set that is being filled. With true, its commands will meet no held
 * keys but those of rows, and gf_latch_leave must follow with the number of its multicast. */
bool gf_latch_try_enter(struct gf_worker *worker);
void gf_latch_leave(struct gf_worker *worker, uint64_t number);

/* gf_latch_lets_rows_queue - this core has no locks but those of rows, or they are suspended. */
bool gf_latch_lets_rows_queue(const struct gf_worker *worker);

bool gf_latch_is_resting(const struct gf_worker *worker);

/* gf_latch_split_begin - a split command or an EXEC takes locks. With true, gf_latch_split_end must
 * follow. */
bool gf_latch_split_begin(struct gf_worker *worker);
void gf_latch_split_end(struct gf_worker *worker);

/* gf_latch_may_wait - a split write or an EXEC has not joined a set. Returns whether it is to try
 * again in the next turn. */
bool gf_latch_may_wait(struct gf_worker *worker);
