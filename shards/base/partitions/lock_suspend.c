/* Suspending the locks, and resuming them. See lock_suspend.h. */
#include "shards/base/partitions/lock_suspend.h"

#include "core/assert.h"
#include "shards/base/partitions/lock_wait.h"

void gf_locks_suspend(struct gf_locks *locks)
{
    GF_ASSERT(gf_locks_have_only_rows(locks));
    locks->is_suspended = true;
    locks->busy++;
}

/* For those who wait, it is as if every partition had come back. */
void gf_locks_resume(struct gf_locks *locks)
{
    const struct gf_claim whole = {.holds = true, .takes = true};

    GF_ASSERT(locks->is_suspended);
    locks->is_suspended = false;
    locks->busy--;
    for (uint32_t id = 0; id < locks->partitions_count; id++)
        gf_lock_left(locks, &locks->partitions[id], &whole);
    gf_lock_grant_ready(locks);
}
