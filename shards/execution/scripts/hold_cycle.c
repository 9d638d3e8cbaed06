/* A search of the graph of who waits for whose keys. See hold_cycle.h. */
#include "shards/execution/scripts/hold_cycle.h"

#include "core/core.h"
#include "shards/execution/jobs/job_fiber.h"
#include "shards/server.h"
#include "shards/worker.h"

/* Only the fiber waits for the lock. Its core goes on. */
static struct gf_holds_shared *list_lock(struct gf_hold *hold)
{
    struct gf_holds_shared *shared = &hold->worker->server->holds;

    while (atomic_exchange(&shared->waiters_locked, true))
        gf_slice_sleep(&hold->slice, 0);
    return shared;
}

static void list_unlock(struct gf_holds_shared *shared)
{
    atomic_store(&shared->waiters_locked, false);
}

static bool waits_for(const struct gf_hold_waiter *waiter, const struct gf_hold_waiter *holder)
{
    const struct gf_participant *p = &holder->hold->txn.participants[waiter->core];
    bool same_core = holder->core == waiter->core;

    if (!same_core && p->has_all)
        return true;
    if (!waiter->wanted)
        return same_core ? holder->has_keys_there : p->keys_had > 0;
    for (uint32_t i = 0; i < waiter->wanted_count; i++) {
        if (gf_touched_find(&holder->hold->touched, waiter->wanted[i]) ||
            gf_touched_find(&holder->recent, waiter->wanted[i]))
            return true;
    }
    return false;
}

/* Whoever has not written gives way first, and of those the youngest. A rank that rose with each
 * restart would let the losers overtake a script that needs several keys, again and again. */
static uint64_t rank_of(const struct gf_hold *hold)
{
    uint64_t token = hold->acts_for_token ? 2 : hold->has_token;

    return (uint64_t)!hold->may_restart << 63 | token << 61 | ~hold->first_stuck_ns >> 3;
}

/* Returns the last hold of a cycle, from which `from` leads back to the newcomer; or NULL. Holds
 * that are giving up already are in no cycle. */
static struct gf_hold_waiter *cycle_find(struct gf_hold_waiter *newcomer,
                                         struct gf_hold_waiter *others)
{
    for (struct gf_hold_waiter *other = others; other; other = other->next)
        other->reached = atomic_load(&other->hold->txn.terms.give_up) != GF_TXN_GO;
    newcomer->next_to_visit = NULL;
    for (struct gf_hold_waiter *at = newcomer; at; at = at->next_to_visit) {
        for (struct gf_hold_waiter *other = others; other; other = other->next) {
            if (other->reached || !waits_for(at, other))
                continue;
            other->reached = true;
            other->from = at;
            if (waits_for(other, newcomer))
                return other;
            other->next_to_visit = at->next_to_visit;
            at->next_to_visit = other;
        }
    }
    return NULL;
}

/* The newcomer is in every cycle, so it gives up unless another has a lower rank. */
static void cycles_break(struct gf_hold_waiter *newcomer, struct gf_hold_waiter *others)
{
    struct gf_hold_waiter *at;
    struct gf_hold *loser = NULL;

    while (loser != newcomer->hold && (at = cycle_find(newcomer, others))) {
        for (loser = newcomer->hold; at != newcomer; at = at->from) {
            if (rank_of(at->hold) < rank_of(loser))
                loser = at->hold;
        }
        atomic_store(&loser->txn.terms.give_up,
                     loser->may_restart ? GF_TXN_RESTART : GF_TXN_DEADLOCK);
    }
}

static void recent_collect(struct gf_hold_waiter *waiter)
{
    const struct gf_core *core = waiter->hold->worker->core;

    for (uint32_t i = 0; i < core->count; i++) {
        const struct gf_participant *p = &waiter->hold->txn.participants[i];

        for (uint32_t k = p->keys_known; k < p->keys_had; k++)
            gf_touched_add(&waiter->recent, p->hashes[k], gf_core_now_ms(core));
    }
}

void gf_hold_waiter_add(struct gf_hold_waiter *waiter, struct gf_hold *hold,
                        const struct gf_participant *p, enum gf_txn_step step)
{
    struct gf_holds_shared *shared;

    *waiter = (struct gf_hold_waiter){
        .hold = hold,
        .core = p->message.to,
        .has_keys_there = p->keys_had > 0,
        .wanted = step == GF_STEP_GRAB ? p->hashes + p->keys_had : NULL,
        .wanted_count = p->keys_count - p->keys_had,
    };
    if (hold->restarts == 0 || hold->first_stuck_ns == 0)
        hold->first_stuck_ns = hold->worker->core->now_ns;
    recent_collect(waiter);
    shared = list_lock(waiter->hold);
    cycles_break(waiter, shared->waiters);
    waiter->next = shared->waiters;
    shared->waiters = waiter;
    list_unlock(shared);
}

void gf_hold_waiter_remove(struct gf_hold_waiter *waiter)
{
    struct gf_holds_shared *shared = list_lock(waiter->hold);
    struct gf_hold_waiter **link = &shared->waiters;

    while (*link != waiter)
        link = &(*link)->next;
    *link = waiter->next;
    list_unlock(shared);
    gf_touched_deinit(&waiter->recent);
}
