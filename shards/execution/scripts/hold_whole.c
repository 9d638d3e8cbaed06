/* A hold of whole partitions: for KEYS, FLUSHALL, SORT with BY, or an EXEC with one of them.
 *
 * It locks the partitions of all cores, in the same order as any command locks its keys. So it is
 * never stuck, and needs no token. Its list of partitions is fixed until the commit.
 */
#include <string.h>

#include "core/assert.h"
#include "core/core.h"
#include "shards/execution/jobs/job_fiber.h"
#include "shards/execution/scripts/hold_parts.h"
#include "shards/server.h"
#include "shards/worker.h"

/* A listing that had its place would stop all cores for as long as one has a long change. */
static enum gf_txn_verdict names_await(struct gf_hold *hold)
{
    if (!hold->txn.terms.names || !gf_slices_anywhere(hold->worker))
        return GF_TXN_GO;
    for (uint32_t i = 0; i < hold->txn.count; i++)
        hold->txn.participants[i].next = GF_STEP_AWAIT;
    return gf_hold_call(hold, gf_txn_round);
}

enum gf_txn_verdict gf_hold_lock_whole(struct gf_hold *hold)
{
    struct gf_server *server = hold->worker->server;
    enum gf_txn_verdict verdict;

    GF_ASSERT(hold->txn.terms.is_whole);
    GF_ASSERT(hold->all_since_ms == 0);
    for (uint32_t i = 0; i < hold->txn.count; i++) {
        const struct gf_worker *owner = &server->workers[i];
        struct gf_participant *p = &hold->txn.participants[i];

        GF_ASSERT(p->partitions_count == 0);
        memcpy(p->partitions, owner->owned, owner->owned_count * sizeof(*p->partitions));
        p->partitions_count = owner->owned_count;
        p->uses = NULL;
    }
    verdict = names_await(hold);
    if (verdict == GF_TXN_GO)
        verdict = gf_hold_lock(hold, NULL, 0);
    if (verdict != GF_TXN_GO)
        return verdict;
    atomic_fetch_add(&server->holds.all_wanted, 1);
    hold->all_since_ms = gf_hold_now_us(hold) / 1000;
    return GF_TXN_GO;
}

void gf_hold_forget_whole(struct gf_hold *hold)
{
    for (uint32_t i = 0; i < hold->txn.count; i++) {
        struct gf_participant *p = &hold->txn.participants[i];

        GF_ASSERT(!gf_participant_holds(p));
        p->partitions_count = 0;
        p->uses = hold->uses;
    }
    hold->txn.terms.is_whole = false;
}
