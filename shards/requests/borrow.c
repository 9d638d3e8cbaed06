/* Takes sleeping cores for one command, and gives them back. See borrow.h. */
#include "shards/requests/borrow.h"

#include <string.h>

#include "core/core.h"
#include "modules/registry.h"
#include "shards/clients/conn.h"
#include "shards/requests/execute.h"
#include "shards/requests/loan.h"
#include "shards/requests/plan.h"
#include "shards/requests/slice.h"
#include "shards/server.h"
#include "shards/worker.h"

#define CORES_MAX 16u      /* with more, some core is awake as a rule */
#define KEYS_MAX 256u      /* more would keep all those cores for too long */
#define AWAKE_NS 1000000u  /* a core that stays awake for longer has work of its own ... */
#define REST_NS 30000000u  /* ... and then no command waits for so long */
#define DRAIN_NS 20000000u /* for commands with locks to end, which may take some long turns */

/* The cores that a command has taken. */
struct taken {
    struct gf_worker *workers[CORES_MAX];
    uint32_t count;
};

/* Its answer and its changes wait for nothing, and it will not ask for slices. An earlier request
 * of the connection may not have reached its core yet. */
static bool may_borrow(const struct gf_conn *conn, const struct gf_plan *plan)
{
    const struct gf_worker *worker = conn->worker;
    uint32_t flags = plan->command->flags;

    if (worker->core->visit_kinds == 0 || plan->keys_count == 0 || plan->keys_count > KEYS_MAX ||
        plan->cores_count > CORES_MAX || (flags & (GF_POSTPONES | GF_BLOCKING)))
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

static bool cores_take(struct gf_worker *worker, const struct gf_plan *plan, struct taken *taken)
{
    for (uint16_t id = 0; id < worker->core->count; id++) {
        struct gf_worker *owner = &worker->server->workers[id];

        if (!plan->cores[id] || owner == worker)
            continue;
        if (!gf_core_take(worker->core, worker->core->peers[id]))
            return false;
        taken->workers[taken->count++] = owner;
        if ((plan->command->flags & GF_WRITE) && !logs_alike(worker, owner))
            return false;
    }
    return true;
}

static bool keys_are_free(const struct gf_worker *worker, struct gf_plan *plan)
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

static void loan_begin(struct gf_worker *worker, struct gf_worker *owner,
                       const struct gf_plan *plan)
{
    uint16_t partitions[KEYS_MAX];
    uint32_t count = partitions_of(owner, plan, partitions);

    gf_core_enter(owner->core);
    gf_loan_begin(owner, partitions, count, worker->core->id);
    gf_core_enter(worker->core);
}

/* A core's log is sized by the data in its account. So each owner books its keys' share of `grown`,
 * the bytes by which the command has changed the data. */
static void loan_end(struct gf_worker *worker, struct gf_worker *owner, const struct gf_plan *plan,
                     int64_t grown)
{
    uint16_t partitions[KEYS_MAX];
    uint32_t count = partitions_of(owner, plan, partitions);
    int64_t share = grown * count / plan->keys_count;

    gf_memory_add(GF_MEMORY_DATA, -share);
    gf_core_enter(owner->core);
    gf_memory_add(GF_MEMORY_DATA, share);
    gf_loan_end(owner, partitions, count);
    if (owner->record.on && (plan->command->flags & GF_WRITE))
        gf_durable_watch(owner);
    gf_waiters_after(owner);
    gf_core_enter(worker->core);
}

static int64_t data_size(const struct gf_worker *worker)
{
    return atomic_load_explicit(&worker->core->memory.bytes[GF_MEMORY_DATA], memory_order_relaxed);
}

static void run_borrowed(struct gf_conn *conn, const struct gf_ahead *ahead,
                         const struct gf_bytes *words, const struct taken *taken)
{
    struct gf_worker *worker = conn->worker;
    uint32_t wanted = 0;

    for (uint32_t i = 0; i < taken->count; i++)
        wanted |= taken->workers[i]->events.events.wanted;
    if (wanted & GF_EVENT_CHANGED) /* a key there is watched, cached, or waited for */
        gf_events_lend(&worker->events);
    gf_execute_here(conn, ahead, words);
    if (wanted & GF_EVENT_CHANGED)
        gf_events_return(&worker->events);
    worker->counters.commands_local--;
    worker->counters.commands_multi++;
}

/* Returns false: its values are large enough for slices. */
static bool run_taken(struct gf_conn *conn, const struct gf_ahead *ahead,
                      const struct gf_bytes *words, struct gf_plan *plan, const struct taken *taken)
{
    struct gf_worker *worker = conn->worker;
    struct gf_ahead located = *ahead;
    int64_t grown = -data_size(worker);
    bool is_short;

    located.partition = plan->first_partition;
    located.key_hash = plan->first_hash;
    located.located = true;
    for (uint32_t i = 0; i < taken->count; i++)
        loan_begin(worker, taken->workers[i], plan);
    is_short = !(plan->command->flags & GF_SLICED) ||
               !gf_slice_plan_is_worth(worker, plan, conn->session.db);
    if (is_short)
        run_borrowed(conn, &located, words, taken);
    grown += data_size(worker);
    for (uint32_t i = 0; i < taken->count; i++)
        loan_end(worker, taken->workers[i], plan, grown);
    return is_short;
}

/* All logs get its changes in one epoch. */
static enum gf_borrow_result run_in_epoch(struct gf_conn *conn, const struct gf_ahead *ahead,
                                          const struct gf_bytes *words, struct gf_plan *plan,
                                          const struct taken *taken)
{
    struct gf_worker *worker = conn->worker;
    bool is_logged = (plan->command->flags & GF_WRITE) && worker->record.on;
    uint64_t epoch = is_logged ? gf_epoch_try_enter(worker) : 0;
    bool has_run;

    if (is_logged && epoch == 0)
        return GF_BORROW_LATER;
    gf_epoch_join(worker, epoch);
    for (uint32_t i = 0; i < taken->count; i++)
        gf_epoch_join(taken->workers[i], epoch);
    has_run = run_taken(conn, ahead, words, plan, taken);
    if (is_logged)
        gf_epoch_leave(worker);
    return has_run ? GF_BORROW_RAN : GF_BORROW_NEVER;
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

enum gf_borrow_result gf_borrow_run(struct gf_conn *conn, const struct gf_ahead *ahead,
                                    const struct gf_bytes *words, struct gf_plan *plan)
{
    struct gf_worker *worker = conn->worker;
    enum gf_borrow_result result = GF_BORROW_LATER;
    struct taken taken;
    bool has_cores;

    if (!may_borrow(conn, plan)) {
        conn->borrow_since_ns = 0;
        return GF_BORROW_NEVER;
    }
    taken.count = 0;
    has_cores = cores_take(worker, plan, &taken);
    if (has_cores)
        worker->borrowing.awake_since_ns = 0;
    if (has_cores && keys_are_free(worker, plan))
        result = run_in_epoch(conn, ahead, words, plan, &taken);
    for (uint32_t i = 0; i < taken.count; i++)
        gf_core_give_back(worker->core, taken.workers[i]->core);
    if (result == GF_BORROW_LATER && may_wait(conn))
        return GF_BORROW_LATER;
    conn->borrow_since_ns = 0;
    return result == GF_BORROW_RAN ? GF_BORROW_RAN : GF_BORROW_NEVER;
}
