/* A hold: a fiber, and the keys that it may use, which become more while it runs.
 *
 * It is a transaction (txn/README.md). An ordinary command names all its keys before it starts; a
 * script finds out about keys as it goes. Its hold is in one of two states:
 *
 *   running   It has taken the partitions of its keys, and borrowed those of other cores. It asks
 *             for more only in a way that never waits.
 *   paused    It has given the partitions back, and locked every key that it has touched. Only in
 *             this state does it wait for another command, for the disk, or for its next slice.
 *
 * A paused hold that waits for one more key is *stuck*: it waits out of order, so whoever has that
 * key may be waiting for the hold. README.md says how each such cycle is broken.
 *
 * All changes are staged, and reach the logs as one unit when the hold commits.
 */
#pragma once

#include <stdatomic.h>

#include "core/buf.h"
#include "core/timer.h"
#include "shards/execution/jobs/job_fiber.h"
#include "shards/execution/run/slice.h"
#include "shards/execution/scripts/touched.h"
#include "shards/execution/txn/txn.h"

#define GF_HOLD_RESTARTS_PATIENT 63u /* after so many, a stuck hold's patience grows faster */

#define GF_HOLD_LEARNT_MAX 32u
#define GF_HOLD_KEYS_MAX 65536u /* a hold that touches more takes all */

struct gf_hold_key {
    uint64_t hash;
    uint16_t partition;
};

struct gf_hold_key gf_hold_key_of(const struct gf_worker *worker, struct gf_bytes key);

/* What a job does with the keys that it locks first; as in struct gf_txn_terms. */
struct gf_hold_use {
    bool is_whole;
    bool names;
    bool reads;
    bool changes;
};

/* Belongs to the core that runs the fiber. */
struct gf_hold {
    struct gf_slice slice;
    struct gf_worker *worker;
    struct gf_txn txn; /* it has a participant for each core; commands stage in terms.joint */

    /* Set by the code on the fiber. */
    bool may_restart; /* the running script has had no effect so far              */
    bool killed;
    bool keeps_token;      /* beyond the commit */
    bool wide;             /* other cores lend all their free partitions when asked    */
    uint32_t restarts;     /* of the running script */
    uint32_t token_losses; /* ... that ended a wait for the token */
    uint64_t stuck_ns_max; /* then it takes itself to be in a deadlock; 0: never */

    /* Its calls (hold.c). */
    void (*action)(struct gf_hold *hold);
    void (*call)(struct gf_txn *txn, gf_txn_done *done);
    bool borrows;  /* in this slice ... */
    int64_t grown; /* ... and the bytes of data that it has made in those */

    /* The keys (hold_keys.c, hold_wait.c). */
    struct gf_partition_use *uses; /* by id; owned */
    struct gf_touched touched;
    struct gf_buf backdated; /* keys that are hidden from the running command (late_keys.c) */
    uint64_t last_key_ms;    /* when it last got a key */
    uint64_t all_since_ms;   /* it has all keys of the node; 0: it has not    */
    uint32_t round_trips;    /* that it has made for more keys                */
    bool has_token;
    bool acts_for_token; /* it is a participant of the transaction with a spread cluster's token */
    struct gf_participant *stuck_at;
    uint64_t stuck_since_ns;
    uint64_t first_stuck_ns; /* the same, in its first attempt that got stuck; or 0 */
    uint64_t waited_ns;      /* by the running script, in all, while it could have begun again */
    uint64_t refused_ns;     /* when it last made another back off, or else got stuck */
    /* The keys that it had and wanted when it last got stuck; none if they were too many. */
    struct gf_hold_key learnt[GF_HOLD_LEARNT_MAX];
    uint32_t learnt_count;
};

/* ---- on the core's stack --------------------------------------------------------------------- */

/* gf_hold_init - `hold` is zeroed. It can be started again after each end. */
void gf_hold_init(struct gf_hold *hold, struct gf_worker *worker);
void gf_hold_deinit(struct gf_hold *hold);

/* gf_hold_wake - ends a gf_hold_wait. */
static inline void gf_hold_wake(struct gf_hold *hold)
{
    gf_slice_wake(&hold->slice);
}

/* ---- on the fiber ---------------------------------------------------------------------------- */

/* gf_hold_await - as gf_slice_await. */
void gf_hold_await(struct gf_hold *hold, void (*action)(struct gf_hold *hold));

/* gf_hold_lock - get the first keys, waiting in order. Returns GO, or BUSY and has nothing. */
enum gf_txn_verdict gf_hold_lock(struct gf_hold *hold, const struct gf_hold_key *keys,
                                 uint32_t count);

/* gf_hold_now_us - the time for its next job. A closed hold keeps that of its place in the queues,
 * because the rows behind it keep theirs. */
uint64_t gf_hold_now_us(const struct gf_hold *hold);

/* gf_hold_lock_whole - the same for all partitions of the node, with terms.is_whole. */
enum gf_txn_verdict gf_hold_lock_whole(struct gf_hold *hold);

/* gf_hold_keep_first - a closed hold pauses, and gives up all but the first `count` of the keys
 * that it has locked. It has not used the others. */
void gf_hold_keep_first(struct gf_hold *hold, const struct gf_hold_key *keys, uint32_t count);

/* gf_hold_staged - where its commands write down what they change; NULL: there is no log. */
struct gf_staged_entry **gf_hold_staged(struct gf_hold *hold);

/* gf_hold_try - get more keys if they are free. gf_hold_try_each - get those of them that are. */
bool gf_hold_try(struct gf_hold *hold, const struct gf_hold_key *keys, uint32_t count);
void gf_hold_try_each(struct gf_hold *hold, const struct gf_hold_key *keys, uint32_t count);

/* gf_hold_want, gf_hold_want_all - get more keys, or all keys of the node, stuck if need be. A hold
 * with all keys keeps its partitions when it pauses. */
enum gf_txn_verdict gf_hold_want(struct gf_hold *hold, const struct gf_hold_key *keys,
                                 uint32_t count);
enum gf_txn_verdict gf_hold_want_all(struct gf_hold *hold);

/* gf_hold_want_exactly - gf_hold_want for a caller with its own limit: it never takes all. */
enum gf_txn_verdict gf_hold_want_exactly(struct gf_hold *hold, const struct gf_hold_key *keys,
                                         uint32_t count);

/* gf_hold_want_token - get the node's one token, while `may_restart`. Its holder may be stuck after
 * it has written, and never fails for that. */
enum gf_txn_verdict gf_hold_want_token(struct gf_hold *hold);

/* gf_hold_yield - the slice is over: pause, let the core have a turn or `delay_ns`, and go on. */
void gf_hold_yield(struct gf_hold *hold, uint64_t delay_ns);

/* gf_hold_wait - pause until gf_hold_wake. It may return early, so the caller has a loop. */
void gf_hold_wait(struct gf_hold *hold);

/* gf_hold_offer - pause, and let the values of its keys go to disk (gf_txn_offer). */
void gf_hold_offer(struct gf_hold *hold);

/* gf_hold_pause - the `pause` of a pace (modules/pace.h): yields if the running hold's slice is
 * over. gf_hold_pace_init - returns such a pace. */
void gf_hold_pause(struct gf_pace *pace);
struct gf_pace *gf_hold_pace_init(struct gf_pace *pace, struct gf_hold *hold);

/* gf_hold_prepare - gf_txn_prepare; it may use its keys again afterwards.
 * gf_hold_discard - the same for gf_txn_discard. */
void gf_hold_prepare(struct gf_hold *hold);
void gf_hold_discard(struct gf_hold *hold);

/* gf_hold_commit - log the staged changes as one unit, and give everything back.
 *
 * Returns    the position of this core's log that answers wait for; 0: none
 */
uint64_t gf_hold_commit(struct gf_hold *hold);
