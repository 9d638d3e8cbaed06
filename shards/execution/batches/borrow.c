/* Takes sleeping cores for a moment, and gives them back. See borrow.h. */
#include "shards/execution/batches/borrow.h"

#include <string.h>

#include "core/core.h"
#include "modules/registry.h"
#include "shards/execution/batches/loan.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/requests/plan.h"
#include "shards/server.h"
#include "shards/worker.h"

#define KEYS_MAX 256u /* more would keep all those cores for too long */

struct gf_worker *gf_borrow_take(struct gf_worker *worker, uint16_t id)
{
    struct gf_borrowing *borrowing = &worker->borrowing;

    if (borrowing->at_hand[id])
        return borrowing->at_hand[id];
    if (!gf_core_take(worker->core, worker->core->peers[id]))
        return NULL;
    borrowing->at_hand[id] = &worker->server->workers[id];
    borrowing->taken[borrowing->taken_count++] = id;
    return borrowing->at_hand[id];
}

void gf_borrow_give_back(struct gf_worker *worker)
{
    struct gf_borrowing *borrowing = &worker->borrowing;

    while (borrowing->taken_count > 0) {
        uint16_t id = borrowing->taken[--borrowing->taken_count];

        borrowing->at_hand[id] = NULL;
        gf_core_give_back(worker->core, worker->core->peers[id]);
    }
}

bool gf_borrow_is_on(const struct gf_worker *worker)
{
    return gf_balance_is_gathered(&worker->balance) && !worker->durable.sync &&
           !worker->audience.sends_events_away;
}

/* Its answer and its changes wait for nothing, and it will not ask for slices. */
static bool may_borrow(const struct gf_conn *conn, const struct gf_plan *plan, uint32_t flags)
{
    const struct gf_worker *worker = conn->worker;

    if (worker->balance.round == 0 || plan->keys_count == 0 || plan->keys_count > KEYS_MAX ||
        plan->cores_count > GF_BORROW_CORES_MAX || (flags & (GF_POSTPONES | GF_BLOCKING)))
        return false;
    if (conn->requests_count > 0 || conn->jobs_count > 0 || conn->session.no_touch ||
        worker->durable.sync)
        return false;
    if (worker->audience.sends_events_away) /* it would overtake the owner's */
        return false;
    return !(flags & GF_WRITE) || !worker->record.on || gf_epochs_are_on(worker);
}

/* One of the two may be starting or stopping, or have yet to hear of a CONFIG SET. The owner's log
 * states the owner's options. */
static bool logs_alike(const struct gf_worker *a, const struct gf_worker *b)
{
    return a->record.on == b->record.on && memcmp(&a->limits, &b->limits, sizeof(a->limits)) == 0;
}

static bool cores_take(struct gf_borrow *borrow, bool writes)
{
    struct gf_worker *worker = borrow->worker;

    for (uint16_t id = 0; id < worker->core->count; id++) {
        struct gf_worker *owner = &worker->server->workers[id];

        if (!borrow->plan->cores[id] || owner == worker)
            continue;
        if (!gf_borrow_take(worker, id))
            return false;
        borrow->owners[borrow->owners_count++] = owner;
        if (writes && !logs_alike(worker, owner))
            return false;
    }
    return true;
}

static bool keys_are_free(const struct gf_borrow *borrow)
{
    const struct gf_server *server = borrow->worker->server;
    const struct gf_plan *plan = borrow->plan;
    bool are_idle = gf_locks_idle(&borrow->worker->locks);

    for (uint32_t i = 0; i < borrow->owners_count; i++)
        are_idle &= gf_locks_idle(&borrow->owners[i]->locks);
    if (are_idle)
        return true;
    for (uint32_t i = 0; i < plan->keys_count; i++) {
        uint16_t partition = plan->partitions[i];
        const struct gf_locks *locks = &server->workers[server->router.owners[partition]].locks;

        if (!gf_locks_free(locks, partition))
            return false;
    }
    return true;
}

/* The command's partitions on one core, one for each key. Returns how many. */
static uint32_t partitions_of(const struct gf_worker *owner, const struct gf_plan *plan,
                              uint16_t ret_partitions[KEYS_MAX])
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < plan->keys_count; i++) {
        ret_partitions[count] = plan->partitions[i];
        count += owner->server->router.owners[plan->partitions[i]] == owner->core->id;
    }
    return count;
}

static int64_t data_size(const struct gf_worker *worker)
{
    return atomic_load_explicit(&worker->core->memory.bytes[GF_MEMORY_DATA], memory_order_relaxed);
}

/* Returns false: no epoch is open now. */
static bool loans_begin(struct gf_borrow *borrow)
{
    struct gf_worker *worker = borrow->worker;
    uint64_t epoch = borrow->is_logged ? gf_epoch_try_enter(worker) : 0;
    const struct gf_plan *plan = borrow->plan;

    if (borrow->is_logged && epoch == 0)
        return false;
    gf_epoch_join(worker, epoch);
    borrow->data_size = data_size(worker);
    for (uint32_t i = 0; i < plan->keys_count; i++)
        worker->partitions[plan->partitions[i]]->owner = worker->core->id;
    for (uint32_t i = 0; i < borrow->owners_count; i++) {
        struct gf_worker *owner = borrow->owners[i];

        gf_epoch_join(owner, epoch);
        owner->core->wall_us = worker->core->wall_us; /* a later take may have raised it */
        gf_waiters_lend(owner);
        borrow->lends_events |= (owner->events.events.wanted & GF_EVENT_CHANGED) != 0;
    }
    if (borrow->lends_events)
        gf_events_lend(&worker->events);
    return true;
}

/* A core's log is sized by the data in its account. So each owner books its keys' share of `grown`,
 * the bytes by which the command has changed the data. */
static void loan_end(const struct gf_borrow *borrow, struct gf_worker *owner, int64_t grown)
{
    uint16_t partitions[KEYS_MAX];
    uint32_t count = partitions_of(owner, borrow->plan, partitions);
    int64_t share = grown * count / borrow->plan->keys_count;

    gf_memory_add(GF_MEMORY_DATA, -share);
    gf_core_enter(owner->core);
    gf_memory_add(GF_MEMORY_DATA, share);
    if (borrow->lends_events || borrow->is_tracked)
        gf_loan_end(owner, partitions, count);
    if (borrow->is_logged)
        gf_durable_watch(owner);
    gf_waiters_after(owner);
    gf_core_enter(borrow->worker->core);
}

bool gf_borrow_begin(struct gf_borrow *borrow, struct gf_conn *conn, const struct gf_plan *plan)
{
    struct gf_worker *worker = conn->worker;
    uint32_t flags = plan->command->flags;

    borrow->worker = worker;
    borrow->plan = plan;
    borrow->is_logged = (flags & GF_WRITE) && worker->record.on;
    borrow->lends_events = false;
    borrow->is_tracked = conn->tracking != NULL;
    borrow->owners_count = 0;
    if (!may_borrow(conn, plan, flags))
        return false;
    if (cores_take(borrow, flags & GF_WRITE) && keys_are_free(borrow) && loans_begin(borrow))
        return true;
    gf_borrow_give_back(worker);
    return false;
}

void gf_borrow_end(struct gf_borrow *borrow)
{
    struct gf_worker *worker = borrow->worker;
    const struct gf_plan *plan = borrow->plan;
    int64_t grown = data_size(worker) - borrow->data_size;

    for (uint32_t i = 0; i < plan->keys_count; i++)
        worker->partitions[plan->partitions[i]]->owner = worker->homes[plan->partitions[i]];
    if (!borrow->is_logged && !borrow->lends_events && !borrow->is_tracked && grown == 0)
        return;
    if (borrow->lends_events)
        gf_events_return(&worker->events);
    for (uint32_t i = 0; i < borrow->owners_count; i++)
        loan_end(borrow, borrow->owners[i], grown);
    if (borrow->is_logged)
        gf_epoch_leave(worker);
}
