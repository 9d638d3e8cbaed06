/* Suspends the locks of a core for a moment: claims that would hold wait, even for free keys.
 *
 * Rows may wait behind other rows, but behind no other claim (requests/latch.h). So the locks tell
 * of all other claims through hooks. Queued rows take their keys regardless.
 */
#pragma once

#include "shards/base/partitions/lock.h"

struct gf_lock_hooks {
    /* Before a claim that is no row's holds or waits. It may suspend the locks, if only rows use
     * them. */
    void (*used)(struct gf_locks *locks);
    /* Only rows use them, after a release. */
    void (*left)(struct gf_locks *locks);
};

static inline bool gf_locks_have_only_rows(const struct gf_locks *locks)
{
    return locks->busy == locks->rows_busy;
}

/* gf_locks_may_hold - ask before a look at the locks that gf_locks_take may follow, unless no batch
 * can name the keys. true holds until the end of the turn's work. */
static inline bool gf_locks_may_hold(struct gf_locks *locks)
{
    if (locks->hooks)
        locks->hooks->used(locks);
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
