/* Suspends the locks of a core for a moment: claims that would hold wait, even for free keys.
 * Only gf_locks_take locks anything meanwhile.
 *
 * The `used` hook of gf_locks is called before anything is locked, and may suspend them if they are
 * idle. It is also called when they have become idle again. requests/latch.h has the reason.
 */
#pragma once

#include "shards/base/partitions/lock.h"

/* gf_locks_may_hold - ask before a look at the locks that gf_locks_take may follow, unless no batch
 * can name the keys. true holds until the end of the turn's work. */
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
