/* Enters and leaves the fiber of a job. See job_fiber.h. */
#include "shards/execution/jobs/job_fiber.h"

#include "core/assert.h"
#include "core/core.h"
#include "shards/execution/jobs/draft_send.h"
#include "shards/server.h"
#include "shards/worker.h"

/* ---- on the core's stack --------------------------------------------------------------------- */

/* end_ns: of the slice that goes on; 0: a new one begins. */
static void fiber_enter(struct gf_slice *slice, uint64_t end_ns)
{
    if (slice->around)
        slice->around(slice, true);
    gf_slice_begin(slice);
    if (end_ns != 0)
        slice->end_ns = end_ns;
    if (gf_fiber_enter(slice->stacks, slice->fiber))
        slice->fiber = NULL;
    gf_slice_end(slice);
    if (slice->around)
        slice->around(slice, false);
}

/* The fiber has left or ended. It is entered again as long as its actions are done at once. */
static void fiber_left(struct gf_slice *slice)
{
    while (slice->fiber) {
        slice->pending++;
        if (slice->action)
            slice->action(slice);
        if (--slice->pending > 0)
            return;
        fiber_enter(slice, slice->end_ns);
    }
    gf_passing_release(slice->worker, &slice->page_ins.reservation);
    slice->ended(slice);
}

void gf_slice_go_on(struct gf_slice *slice)
{
    GF_ASSERT(slice->pending > 0);
    if (--slice->pending > 0)
        return;
    fiber_enter(slice, slice->in_session ? slice->end_ns : 0);
    fiber_left(slice);
}

static void turn_done(struct gf_op *op, int result)
{
    (void)result; /* always GF_OK */
    gf_slice_go_on(gf_container(op, struct gf_slice, turn));
}

bool gf_slice_start(struct gf_slice *slice, void (*main)(void *context), void *context)
{
    bool started;

    slice->turn.done = turn_done;
    slice->duration_ns = 0;
    gf_slice_begin(slice);
    started = gf_fiber_start(slice->stacks, main, context, &slice->fiber);
    gf_slice_end(slice);
    if (started)
        fiber_left(slice);
    return started;
}

void gf_slice_wake(struct gf_slice *slice)
{
    if (slice->is_waiting)
        gf_core_defer(slice->worker->core, GF_PHASE_WORK, &slice->turn);
    slice->is_waiting = false;
    slice->is_woken = true;
}

static void page_in_fetched(struct gf_fetch *fetch)
{
    gf_slice_wake(gf_container(fetch, struct gf_page_in, fetch)->slice);
}

struct gf_page_in gf_slice_page_in(struct gf_worker *worker, struct gf_slice *slice)
{
    return (struct gf_page_in){.worker = worker,
                               .slice = slice,
                               .share = slice ? &slice->page_ins : NULL,
                               .fetch.done = page_in_fetched};
}

/* ---- long jobs ------------------------------------------------------------------------------- */

static void long_queue(struct gf_slice *slice)
{
    struct gf_slicing *slicing = &slice->worker->slicing;

    gf_list_push_back(&slicing->waiting, &slice->link);
    gf_core_defer_once(slice->worker->core, GF_PHASE_WORK, &slicing->op);
}

/* In each turn, the one that has waited longest gets a slice. */
static void long_turn_done(struct gf_op *op, int result)
{
    struct gf_slicing *slicing = gf_container(op, struct gf_slicing, op);
    struct gf_slice *slice =
        gf_container(gf_list_pop_front(&slicing->waiting), struct gf_slice, link);

    (void)result; /* always GF_OK */
    if (!gf_list_empty(&slicing->waiting))
        gf_core_defer(slice->worker->core, GF_PHASE_WORK, op);
    gf_slice_go_on(slice);
}

void gf_slice_set_long(struct gf_slice *slice, bool is_long)
{
    if (slice->is_long != is_long)
        atomic_fetch_add(&slice->worker->server->slices_count, is_long ? 1u : -1u);
    slice->is_long = is_long;
}

bool gf_slices_anywhere(const struct gf_worker *worker)
{
    return atomic_load(&worker->server->slices_count) > 0;
}

/* ---- on the fiber ---------------------------------------------------------------------------- */

void gf_slice_await(struct gf_slice *slice, void (*action)(struct gf_slice *slice))
{
    GF_ASSERT(slice->worker->slicing.running == slice);
    slice->action = action;
    gf_fiber_leave(slice->fiber);
}

static void sleep_fired(struct gf_timer *timer)
{
    struct gf_slice *slice = gf_container(timer, struct gf_slice, timer);

    slice->worker->slicing.resting_count -= slice->is_long;
    if (slice->is_long)
        long_queue(slice);
    else
        gf_slice_go_on(slice);
}

void gf_slice_sleep(struct gf_slice *slice, uint64_t delay_ns)
{
    bool is_wait = delay_ns == GF_SLICE_UNTIL_WOKEN;

    slice->timer.fired = sleep_fired;
    slice->worker->slicing.resting_count += slice->is_long && delay_ns > 0 && !is_wait;
    if (is_wait)
        slice->is_waiting = !slice->is_woken;
    else if (delay_ns > 0)
        gf_timer_start(slice->worker->core, &slice->timer, delay_ns);
    else if (slice->is_long)
        long_queue(slice);
    else
        gf_core_defer(slice->worker->core, GF_PHASE_WORK, &slice->turn);
    if (!is_wait || slice->is_waiting) {
        slice->pending++;
        gf_slice_await(slice, NULL);
    }
    slice->is_woken &= !is_wait;
}

/* ---- a core's -------------------------------------------------------------------------------- */

void gf_slicing_init(struct gf_worker *worker)
{
    gf_fibers_init(&worker->slicing.stacks);
    gf_list_init(&worker->slicing.waiting);
    gf_list_init(&worker->slicing.readers_queue);
    worker->slicing.op.done = long_turn_done;
    worker->events.store.may_store = gf_draft_send;
    gf_events_answer_stores(&worker->events);
}

void gf_slicing_deinit(struct gf_worker *worker)
{
    GF_ASSERT(gf_list_empty(&worker->slicing.waiting));
    GF_ASSERT(worker->slicing.readers_count == 0);
    gf_fibers_deinit(&worker->slicing.stacks);
}
