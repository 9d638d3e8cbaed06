/* Suspends the locks of a core for a moment: claims that would hold wait, though nothing is held.
 *
 * The `used` hook of gf_locks is called before anything is locked, and may suspend them if they are
 * idle. It is also called when they have become idle again. requests/latch.h has the reason.
 */
#pragma once

#include "shards/base/partitions/lock.h"

/* gf_locks_may_hold - ask before a look at the locks that gf_locks_take may follow. true holds
 * until the end of the turn's work. */
static inline bool gf_locks_may_hold(struct gf_locks *locks)
{
    if (locks->used)
        locks->used(locks);
    return !locks->is_suspended;
}

/* gf_locks_suspend_claim - it has to wait for gf_locks_resume. Whoever waits for whole partitions
 * may take them when they are free. */
static inline bool gf_locks_suspend_claim(const struct gf_locks *locks,
                                          const struct gf_claim *claim)
{
    return locks->is_suspended && (claim->holds || (!claim->hashes && !claim->names));
}

void gf_locks_suspend(struct gf_locks *locks);
void gf_locks_resume(struct gf_locks *locks);

typedef bool gf_claim_filter(const struct gf_claim *claim, uint64_t tag);

/* gf_locks_first_waiting - the oldest claim in the queue of a key that is meant; or NULL. */
struct gf_claim *gf_locks_first_waiting(const struct gf_locks *locks, uint64_t hash,
                                        gf_claim_filter *is_meant, uint64_t tag);

/* gf_locks_hurry - withdraws a waiting claim, and calls `run` before those behind it are granted.
 * The locks are suspended, so `run` may use the claim's keys for one step. */
void gf_locks_hurry(struct gf_locks *locks, struct gf_claim *claim,
                    void (*run)(struct gf_claim *claim));
