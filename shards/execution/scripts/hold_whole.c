/* A hold of whole partitions: for KEYS, FLUSHALL, SORT with BY, or an EXEC with one of them.
 *
 * It locks the partitions of all cores, in the same order as any command locks its keys. So it is
 * never stuck, and needs no token. Its list of partitions is fixed until the commit.
 */
#include <string.h>

#include "core/assert.h"
#include "core/core.h"
#include "shards/execution/scripts/hold_parts.h"
#include "shards/server.h"
#include "shards/worker.h"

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
    verdict = gf_hold_lock(hold, NULL, 0);
    if (verdict != GF_TXN_GO)
        return verdict;
    atomic_fetch_add(&server->holds.all_wanted, 1);
    hold->all_since_ms = gf_core_now_ms(hold->worker->core);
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
