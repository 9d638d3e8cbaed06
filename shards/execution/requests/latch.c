/* The two sides of the latch. See latch.h. */
#include "shards/execution/requests/latch.h"

#include "core/multicast.h"
#include "shards/base/partitions/lock_suspend.h"
#include "shards/server.h"
#include "shards/worker.h"

#define WAIT_NS 2000000u       /* for other locks to end */
#define DRAIN_NS 20000000u     /* for the next split transaction to end: some long turns */
#define REST_NS 100000000u     /* after a wait in vain */
#define SHORT_REST_NS 4000000u /* after frequent suspensions, or beside a long command */
#define OFTEN_NS 1000000u      /* from one suspension to the next */

static struct gf_latch *latch_of(const struct gf_worker *worker)
{
    return &worker->server->latch;
}

static void rest(const struct gf_worker *worker, uint64_t until_ns)
{
    atomic_store_explicit(&latch_of(worker)->rest_until_ns, until_ns, memory_order_relaxed);
}

bool gf_latch_is_resting(const struct gf_worker *worker)
{
    return worker->core->now_ns <
           atomic_load_explicit(&latch_of(worker)->rest_until_ns, memory_order_relaxed);
}

/* ---- sets ------------------------------------------------------------------------------------ */

static bool any_core_has_locks(const struct gf_worker *worker)
{
    for (uint16_t core = 0; core < worker->core->count; core++) {
        if (atomic_load(&latch_of(worker)->cores[core].has_locks))
            return true;
    }
    return false;
}

/* The first look spares the cores a suspension for a set that has no chance. */
bool gf_latch_try_enter(struct gf_worker *worker)
{
    if (gf_latch_is_resting(worker) || any_core_has_locks(worker))
        return false;
    atomic_fetch_add(&latch_of(worker)->sets_count, 1);
    if (any_core_has_locks(worker)) {
        atomic_fetch_sub(&latch_of(worker)->sets_count, 1);
        return false;
    }
    return true;
}

void gf_latch_leave(struct gf_worker *worker, uint64_t number)
{
    struct gf_latch *latch = latch_of(worker);
    uint64_t last = atomic_load(&latch->last_number);

    while (last < number && !atomic_compare_exchange_weak(&latch->last_number, &last, number))
        continue;
    atomic_fetch_sub(&latch->sets_count, 1);
}

bool gf_latch_split_begin(struct gf_worker *worker)
{
    if (!gf_latch_is_resting(worker))
        return false;
    atomic_fetch_add(&latch_of(worker)->splits_count, 1);
    return true;
}

void gf_latch_split_end(struct gf_worker *worker)
{
    atomic_fetch_sub(&latch_of(worker)->splits_count, 1);
}

/* Outside a rest the count only falls, so the wait ends. */
bool gf_latch_may_wait(struct gf_worker *worker)
{
    uint64_t turn = atomic_load_explicit(&worker->core->turns, memory_order_relaxed);
    uint32_t splits_count = atomic_load(&latch_of(worker)->splits_count);
    uint64_t now_ns = gf_core_clock_ns(worker->core);
    struct gf_latch_core *here = &worker->latch;

    if (gf_latch_is_resting(worker))
        return false;
    if (gf_slices_anywhere(worker)) {
        rest(worker, now_ns + SHORT_REST_NS);
        return false;
    }
    if (turn >= here->wait_end_turn || splits_count != here->splits_count)
        here->wait_since_ns = now_ns;
    here->wait_end_turn = turn + 2;
    here->splits_count = splits_count;
    if (now_ns - here->wait_since_ns < (splits_count > 0 ? DRAIN_NS : WAIT_NS))
        return true;
    rest(worker, now_ns + REST_NS);
    return false;
}

/* ---- locks ----------------------------------------------------------------------------------- */

static bool sets_have_run(const struct gf_worker *worker)
{
    const struct gf_latch *latch = latch_of(worker);

    return atomic_load(&latch->sets_count) == 0 &&
           gf_multicast_has_reached(worker->core, atomic_load(&latch->last_number));
}

static bool has_locks(const struct gf_worker *worker)
{
    return atomic_load_explicit(&latch_of(worker)->cores[worker->core->id].has_locks,
                                memory_order_relaxed);
}

bool gf_latch_lets_rows_queue(const struct gf_worker *worker)
{
    return worker->locks.hooks && (!has_locks(worker) || worker->locks.is_suspended);
}

static void look_soon(struct gf_worker *worker)
{
    if (!gf_op_is_deferred(&worker->latch.look))
        gf_core_defer(worker->core, GF_PHASE_POST, &worker->latch.look);
}

static void locks_left(struct gf_locks *locks)
{
    struct gf_worker *worker = gf_container(locks, struct gf_worker, locks);

    if (has_locks(worker))
        look_soon(worker);
}

static void locks_used(struct gf_locks *locks)
{
    struct gf_worker *worker = gf_container(locks, struct gf_worker, locks);

    look_soon(worker);
    if (has_locks(worker))
        return;
    atomic_store(&latch_of(worker)->cores[worker->core->id].has_locks, true);
    if (sets_have_run(worker))
        return;
    gf_locks_suspend(locks);
    if (worker->core->now_ns < worker->latch.suspended_ns + OFTEN_NS)
        rest(worker, worker->core->now_ns + SHORT_REST_NS);
    worker->latch.suspended_ns = worker->core->now_ns;
}

static void locks_resume_when_possible(struct gf_worker *worker)
{
    (void)gf_multicast_catch_up(worker->core);
    if (!sets_have_run(worker)) {
        locks_used(&worker->locks);
        return;
    }
    gf_timing_turn(worker);
    gf_locks_resume(&worker->locks);
    (void)gf_timing_batch(worker);
}

/* After a suspension, the core keeps the latch for one more turn. So whoever has asked without a
 * claim finds it at the next attempt. */
static void look_done(struct gf_op *op, int result)
{
    struct gf_worker *worker = gf_container(op, struct gf_worker, latch.look);

    (void)result; /* always GF_OK */
    if (worker->locks.is_suspended)
        locks_resume_when_possible(worker);
    else if (gf_locks_have_only_rows(&worker->locks))
        atomic_store(&latch_of(worker)->cores[worker->core->id].has_locks, false);
}

void gf_latch_init(struct gf_worker *worker)
{
    static const struct gf_lock_hooks hooks = {.used = locks_used, .left = locks_left};

    worker->latch.look.done = look_done;
    worker->locks.hooks = &hooks;
}

void gf_latch_deinit(struct gf_worker *worker)
{
    gf_core_defer_cancel(worker->core, &worker->latch.look);
    worker->locks.hooks = NULL;
}
