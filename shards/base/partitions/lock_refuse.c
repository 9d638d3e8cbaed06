/* Withdrawing and refusing claims that wait. See lock.h.
 *
 * Callbacks may claim, release and cancel. So all refused claims are withdrawn before the first
 * callback runs, and a claim that comes back from its callback is not refused twice.
 */
#include "core/assert.h"
#include "shards/base/partitions/lock.h"
#include "shards/base/partitions/lock_key.h"
#include "shards/base/partitions/lock_wait.h"
#include "shards/base/partitions/router.h"

void gf_locks_cancel(struct gf_locks *locks, struct gf_claim *claim)
{
    GF_ASSERT(!gf_link_is_free(&claim->link));
    if (!claim->wait) {
        gf_list_remove(&claim->link); /* it is refused, and has not been told yet */
        return;
    }
    gf_lock_wait_withdraw(locks, claim->wait);
    gf_lock_grant_ready(locks);
}

static bool refuse_marked(struct gf_locks *locks, enum gf_claim_refusal why)
{
    struct gf_link *link, *next;
    struct gf_list refused;
    bool any = false;

    gf_list_init(&refused);
    for (link = gf_list_peek_front(&locks->waiting); link; link = next) {
        struct gf_claim *claim = gf_container(link, struct gf_claim, link);

        next = gf_list_next(&locks->waiting, link);
        if (!claim->refused || !claim->wait->in_conflict)
            continue;
        gf_lock_wait_withdraw(locks, claim->wait);
        gf_list_push_back(&refused, link);
        any = true;
    }
    gf_lock_grant_ready(locks);
    while ((link = gf_list_pop_front(&refused))) {
        struct gf_claim *claim = gf_container(link, struct gf_claim, link);

        claim->refused(claim, why);
    }
    return any;
}

bool gf_locks_back_off(struct gf_locks *locks, uint64_t wanted)
{
    for (struct gf_link *link = gf_list_peek_front(&locks->waiting); link;
         link = gf_list_next(&locks->waiting, link)) {
        const struct gf_claim *claim = gf_container(link, struct gf_claim, link);

        claim->wait->in_conflict = (claim->held_elsewhere & wanted) != 0;
    }
    return refuse_marked(locks, GF_CLAIM_BACK_OFF);
}

/* Whether `held` blocks a claim in the same partition, whichever keys the two name. */
static bool blocks_in_partition(const struct gf_claim *held, const struct gf_claim *claim)
{
    if (!held->hashes && !held->reads)
        return !(held->names && claim->takes);
    if (claim->names)
        return held->changes;
    if (claim->hashes)
        return !held->hashes && !claim->reads;
    return !claim->takes;
}

static void mark_at_partitions(struct gf_locks *locks, const struct gf_claim *held,
                               const bool *is_held)
{
    for (struct gf_link *link = gf_list_peek_front(&locks->waiting); link;
         link = gf_list_next(&locks->waiting, link)) {
        const struct gf_claim *claim = gf_container(link, struct gf_claim, link);

        if (!blocks_in_partition(held, claim))
            continue;
        for (uint32_t i = 0; i < claim->count; i++)
            claim->wait->in_conflict |= is_held[claim->partitions[i]];
    }
}

static void mark_at_key(const struct gf_lock_key *key)
{
    for (struct gf_link *link = key ? gf_list_peek_front(&key->queue) : NULL; link;
         link = gf_list_next(&key->queue, link))
        gf_container(link, struct gf_lock_place, link)->wait->in_conflict = true;
}

void gf_locks_refuse(struct gf_locks *locks, const struct gf_claim *held, enum gf_claim_refusal why)
{
    bool is_held[GF_PARTITIONS_MAX] = {0};

    if (gf_list_empty(&locks->waiting))
        return;
    for (uint32_t i = 0; i < held->count; i++) {
        is_held[held->partitions[i]] = true;
        if (held->hashes && locks->partitions[held->partitions[i]].wanted > 0)
            mark_at_key(gf_lock_key_find(locks, held->hashes[i]));
    }
    mark_at_partitions(locks, held, is_held);
    (void)refuse_marked(locks, why);
}

enum gf_message_id gf_claim_refusal_message(enum gf_claim_refusal why)
{
    GF_ASSERT(why != GF_CLAIM_BACK_OFF);
    if (why == GF_CLAIM_DOWN)
        return GF_MSG_CLUSTER_DOWN;
    return why == GF_CLAIM_BUSY_SCRIPT ? GF_MSG_BUSY_SCRIPT : GF_MSG_BUSY_FUNCTION;
}
