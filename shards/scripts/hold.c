/* The fiber of a hold, and the rounds of its legs. See hold.h. */
#include "shards/scripts/hold.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "shards/map/message.h"
#include "shards/scripts/hold_leg.h"
#include "shards/scripts/scripts.h"
#include "shards/server.h"
#include "shards/worker.h"

/* ---- the fiber ----------------------------------------------------------------------------- */

/* end_ns: of the slice that goes on; 0: a new one begins. */
static void fiber_enter(struct gf_hold *hold, uint64_t end_ns)
{
    struct gf_worker *worker = hold->worker;
    bool borrows = hold->borrows;

    if (borrows)
        gf_events_lend(&worker->events);
    gf_slice_begin(&hold->slice);
    if (end_ns != 0)
        hold->slice.end_ns = end_ns;
    if (gf_fiber_enter(&worker->scripts->fibers, hold->fiber))
        hold->fiber = NULL;
    gf_slice_end(&hold->slice);
    if (borrows)
        gf_events_return(&worker->events);
}

/* The fiber has left or ended. It is entered again as long as its actions are done at once. */
static void fiber_left(struct gf_hold *hold)
{
    while (hold->fiber) {
        hold->pending++;
        if (hold->action)
            hold->action(hold);
        if (--hold->pending > 0)
            return;
        fiber_enter(hold, hold->slice.end_ns);
    }
    hold->ended(hold);
}

bool gf_hold_start(struct gf_hold *hold, void (*main)(void *hold),
                   void (*ended)(struct gf_hold *hold))
{
    bool started;

    hold->ended = ended;
    hold->slice.duration_ns = 0;
    gf_slice_begin(&hold->slice);
    started = gf_fiber_start(&hold->worker->scripts->fibers, main, hold, &hold->fiber);
    gf_slice_end(&hold->slice);
    if (started)
        fiber_left(hold);
    return started;
}

void gf_hold_await(struct gf_hold *hold, void (*action)(struct gf_hold *hold))
{
    GF_ASSERT(hold->worker->slicing.running == &hold->slice);
    hold->action = action;
    gf_fiber_leave(hold->fiber);
}

void gf_hold_wake(struct gf_hold *hold)
{
    GF_ASSERT(hold->pending > 0);
    if (--hold->pending > 0)
        return;
    fiber_enter(hold, hold->in_session ? hold->slice.end_ns : 0);
    fiber_left(hold);
}

static void turn_done(struct gf_op *op, int result)
{
    (void)result; /* always GF_OK */
    gf_hold_wake(gf_container(op, struct gf_hold, turn));
}

static void sleep_fired(struct gf_timer *timer)
{
    gf_hold_wake(gf_container(timer, struct gf_hold, timer));
}

void gf_hold_sleep(struct gf_hold *hold, uint64_t delay_ns)
{
    hold->timer.fired = sleep_fired;
    if (delay_ns > 0)
        gf_timer_start(hold->worker->core, &hold->timer, delay_ns);
    else
        gf_core_defer(hold->worker->core, GF_PHASE_WORK, &hold->turn);
    hold->pending++;
    gf_hold_await(hold, NULL);
}

void gf_hold_set_long(struct gf_hold *hold, bool is_long)
{
    if (hold->is_long != is_long)
        atomic_fetch_add(&hold->worker->server->slices_count, is_long ? 1u : -1u);
    hold->is_long = is_long;
}

/* ---- rounds -------------------------------------------------------------------------------- */

static void leg_send(struct gf_worker *worker, struct gf_hold_leg *leg)
{
    GF_ASSERT(!leg->out);
    leg->out = true;
    leg->hold->pending++;
    leg->step = leg->next;
    leg->next = GF_LEG_REST;
    if (leg->outgoing.to == worker->core->id) {
        gf_hold_leg_arrive(worker, leg);
        return;
    }
    leg->hold->borrows = true;
    leg->outgoing.locks = leg->step >= GF_LEG_LOCK && leg->step <= GF_LEG_TAKE;
    leg->outgoing.takes = leg->step == GF_LEG_TAKE;
    gf_outbox_post(worker, &leg->outgoing);
}

void gf_hold_send(struct gf_hold *hold)
{
    struct gf_core *core = hold->worker->core;

    /* The leg of this core is the last, because its step may run other requests. */
    for (uint32_t i = 0; i < core->count; i++) {
        if (hold->legs[i].next != GF_LEG_REST && i != core->id)
            leg_send(hold->worker, &hold->legs[i]);
    }
    if (hold->legs[core->id].next != GF_LEG_REST)
        leg_send(hold->worker, &hold->legs[core->id]);
}

void gf_hold_leg_home(struct gf_worker *worker, struct gf_hold_leg *leg)
{
    /* This turn may have begun before the owner's: what has expired there has expired here. */
    if (leg->taken && leg->taken_us > worker->core->wall_us)
        worker->core->wall_us = leg->taken_us;
    leg->out = false;
    gf_hold_wake(leg->hold);
}

enum gf_hold_verdict gf_hold_step(struct gf_hold_leg *leg, enum gf_leg_step step)
{
    leg->next = step;
    gf_hold_await(leg->hold, gf_hold_send);
    return leg->verdict;
}

void gf_hold_step_all(struct gf_hold *hold, enum gf_leg_step step)
{
    bool any = false;

    for (uint32_t i = 0; i < hold->worker->core->count; i++) {
        if (hold->legs[i].partitions_count == 0)
            continue;
        hold->legs[i].next = step;
        any = true;
    }
    if (any)
        gf_hold_await(hold, gf_hold_send);
}

/* ---- memory -------------------------------------------------------------------------------- */

void gf_hold_init(struct gf_hold *hold, struct gf_worker *worker)
{
    uint32_t partitions = worker->server->router.partitions_count;
    uint16_t cores = worker->core->count;
    uint32_t share = (partitions + cores - 1) / cores; /* no core owns more */

    hold->worker = worker;
    hold->slice.worker = worker;
    hold->turn.done = turn_done;
    hold->partitions = gf_alloc_zero(GF_MEMORY_OTHER, partitions * sizeof(*hold->partitions));
    hold->legs = gf_alloc(GF_MEMORY_OTHER, cores * sizeof(*hold->legs));
    for (uint16_t i = 0; i < cores; i++) {
        hold->legs[i] = (struct gf_hold_leg){
            .outgoing.message = {.home = worker->core->id, .kind = GF_MESSAGE_HOLD_LEG},
            .outgoing.to = i,
            .hold = hold,
            .partitions = gf_alloc(GF_MEMORY_OTHER, share * sizeof(uint16_t)),
        };
    }
}

void gf_hold_deinit(struct gf_hold *hold)
{
    GF_ASSERT(!hold->fiber);
    for (uint32_t i = 0; i < hold->worker->core->count; i++) {
        gf_free(GF_MEMORY_OTHER, hold->legs[i].hashes);
        gf_free(GF_MEMORY_OTHER, hold->legs[i].key_partitions);
        gf_free(GF_MEMORY_OTHER, hold->legs[i].partitions);
    }
    gf_free(GF_MEMORY_OTHER, hold->legs);
    gf_free(GF_MEMORY_OTHER, hold->partitions);
    gf_touched_deinit(&hold->touched);
}
