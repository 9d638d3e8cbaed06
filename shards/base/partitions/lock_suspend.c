/* Suspending the locks, and resuming them. See lock_suspend.h. */
#include "shards/base/partitions/lock_suspend.h"

#include "core/assert.h"
#include "shards/base/partitions/lock_key.h"
#include "shards/base/partitions/lock_wait.h"

void gf_locks_suspend(struct gf_locks *locks)
{
    GF_ASSERT(gf_locks_idle(locks));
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

struct gf_claim *gf_locks_first_waiting(const struct gf_locks *locks, uint64_t hash,
                                        gf_claim_filter *is_meant, uint64_t tag)
{
    const struct gf_lock_key *key = gf_lock_key_find(locks, hash);

    for (struct gf_link *link = key ? gf_list_peek_front(&key->queue) : NULL; link;
         link = gf_list_next(&key->queue, link)) {
        struct gf_claim *claim = gf_container(link, struct gf_lock_place, link)->wait->claim;

        if (is_meant(claim, tag))
            return claim;
    }
    return NULL;
}

void gf_locks_hurry(struct gf_locks *locks, struct gf_claim *claim,
                    void (*run)(struct gf_claim *claim))
{
    GF_ASSERT(locks->is_suspended);
    GF_ASSERT(!locks->granting);
    gf_lock_wait_withdraw(locks, claim->wait);
    run(claim);
    gf_lock_grant_ready(locks);
}
