/* Takes sleeping cores for one command, and gives them back. See borrow.h. */
#include "shards/requests/borrow.h"

#include <string.h>

#include "core/core.h"
#include "shards/clients/conn.h"
#include "shards/requests/loan.h"
#include "shards/requests/plan.h"
#include "shards/requests/slice.h"
#include "shards/server.h"
#include "shards/worker.h"

#define KEYS_MAX 256u      /* more would keep all those cores for too long */
#define AWAKE_NS 1000000u  /* a core that stays awake for longer has work of its own ... */
#define REST_NS 30000000u  /* ... and then no command waits for so long */
#define DRAIN_NS 20000000u /* for commands with locks to end, which may take some long turns */

/* Its answer and its changes wait for nothing, and it will not ask for slices. An earlier request
 * of the connection may not have reached its core yet. */
static bool may_borrow(const struct gf_conn *conn, const struct gf_plan *plan, uint32_t flags)
{
    const struct gf_worker *worker = conn->worker;

    if (worker->core->visit_kinds == 0 || plan->keys_count == 0 || plan->keys_count > KEYS_MAX ||
        plan->cores_count > GF_BORROW_CORES_MAX || (flags & (GF_POSTPONES | GF_BLOCKING)))
        return false;
    if (conn->requests_count > 0 || conn->session.no_touch || worker->durable.sync)
        return false;
    if (worker->audience.wants_events) /* it would overtake the owner's events on their way here */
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
        if (!gf_core_take(worker->core, worker->core->peers[id]))
            return false;
        borrow->owners[borrow->owners_count++] = owner;
        if (writes && !logs_alike(worker, owner))
            return false;
    }
    worker->borrowing.awake_since_ns = 0;
    return true;
}

static void cores_give_back(const struct gf_borrow *borrow)
{
    for (uint32_t i = 0; i < borrow->owners_count; i++)
        gf_core_give_back(borrow->worker->core, borrow->owners[i]->core);
}

static bool keys_are_free(const struct gf_worker *worker, const struct gf_plan *plan)
{
    const struct gf_server *server = worker->server;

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
    uint16_t partitions[KEYS_MAX];

    if (borrow->is_logged && epoch == 0)
        return false;
    gf_epoch_join(worker, epoch);
    borrow->data_size = data_size(worker);
    for (uint32_t i = 0; i < borrow->owners_count; i++) {
        struct gf_worker *owner = borrow->owners[i];

        gf_epoch_join(owner, epoch);
        gf_core_enter(owner->core);
        gf_loan_begin(owner, partitions, partitions_of(owner, borrow->plan, partitions),
                      worker->core->id);
        gf_core_enter(worker->core);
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
    gf_loan_end(owner, partitions, count);
    if (borrow->is_logged)
        gf_durable_watch(owner);
    gf_waiters_after(owner);
    gf_core_enter(borrow->worker->core);
}

/* This core's own commands with locks keep the other cores awake, and end by themselves. */
static bool may_wait(struct gf_conn *conn)
{
    struct gf_worker *worker = conn->worker;
    struct gf_borrowing *borrowing = &worker->borrowing;
    uint64_t now_ns = gf_core_clock_ns(worker->core);

    if (!gf_balance_is_gathered(&worker->balance) || worker->core->id != 0 ||
        now_ns < borrowing->rest_until_ns || gf_slices_anywhere(worker))
        return false;
    if (conn->borrow_since_ns == 0)
        conn->borrow_since_ns = now_ns;
    if (worker->multis_live > 0 || borrowing->awake_since_ns == 0)
        borrowing->awake_since_ns = now_ns;
    if (now_ns - borrowing->awake_since_ns < AWAKE_NS && now_ns - conn->borrow_since_ns < DRAIN_NS)
        return true;
    *borrowing = (struct gf_borrowing){.rest_until_ns = now_ns + REST_NS};
    return false;
}

enum gf_borrow_result gf_borrow_begin(struct gf_borrow *borrow, struct gf_conn *conn,
                                      const struct gf_plan *plan, uint32_t flags)
{
    struct gf_worker *worker = conn->worker;
    enum gf_borrow_result result = GF_BORROW_NEVER;

    borrow->worker = worker;
    borrow->plan = plan;
    borrow->is_logged = (flags & GF_WRITE) && worker->record.on;
    borrow->lends_events = false;
    borrow->owners_count = 0;
    if (may_borrow(conn, plan, flags)) {
        if (cores_take(borrow, flags & GF_WRITE) && keys_are_free(worker, plan) &&
            loans_begin(borrow)) {
            result = GF_BORROW_DONE;
        } else {
            cores_give_back(borrow);
            if (may_wait(conn))
                return GF_BORROW_LATER;
        }
    }
    conn->borrow_since_ns = 0;
    return result;
}

void gf_borrow_end(struct gf_borrow *borrow)
{
    int64_t grown = data_size(borrow->worker) - borrow->data_size;

    if (borrow->lends_events)
        gf_events_return(&borrow->worker->events);
    for (uint32_t i = 0; i < borrow->owners_count; i++)
        loan_end(borrow, borrow->owners[i], grown);
    if (borrow->is_logged)
        gf_epoch_leave(borrow->worker);
    cores_give_back(borrow);
}
