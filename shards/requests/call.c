/* Calls to all cores. */
#include "shards/requests/call.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "shards/log/epoch.h"
#include "shards/requests/request.h"
#include "shards/worker.h"

#define EPOCH_LOOK_NS 1000000u /* between two looks at whether an epoch is safe */

static void call_finish(struct gf_call *call)
{
    if (!gf_epochs_are_safe(call->home, call->epoch)) {
        gf_timer_start(call->home->core, &call->timer, EPOCH_LOOK_NS);
        return;
    }
    gf_free(GF_MEMORY_OTHER, call->legs);
    call->legs = NULL;
    call->done(call->home, call);
}

static void call_look(struct gf_timer *timer)
{
    call_finish(gf_container(timer, struct gf_call, timer));
}

static void call_answered(struct gf_call *call)
{
    GF_ASSERT(call->waiting > 0);
    call->waiting--;
    if (call->waiting > 0)
        return;
    /* Only now: a change that was answered may still have been on its way to another core's log. */
    call->epoch = call->settled && !call->ends_epoch ? gf_epochs_last(call->home) : 0;
    call_finish(call);
}

/* Whether the answer of this core comes later, by `done`. */
static bool call_waits(struct gf_worker *worker, const struct gf_call *call,
                       struct gf_settle *settle,
                       void (*done)(struct gf_worker *worker, struct gf_settle *settle))
{
    if (!call->settled)
        return false;
    *settle = (struct gf_settle){.done = done};
    /* An epoch is not safe before every log says which earlier ones its start has given up. */
    settle->position = call->ends_epoch ? gf_durable_written(worker) : gf_durable_changes(worker);
    return gf_durable_wait(worker, settle);
}

static void call_here_settled(struct gf_worker *worker, struct gf_settle *settle)
{
    (void)worker;
    call_answered(gf_container(settle, struct gf_call, settle));
}

static void call_here_done(struct gf_op *op, int result)
{
    struct gf_call *call = gf_container(op, struct gf_call, op);

    (void)result; /* always GF_OK */
    call->on_core(call->home, call);
    if (!call_waits(call->home, call, &call->settle, call_here_settled))
        call_answered(call);
}

void gf_call_start(struct gf_worker *worker, struct gf_call *call)
{
    uint16_t count = worker->core->count;
    uint32_t leg = 0;

    call->home = worker;
    call->waiting = count;
    call->timer = (struct gf_timer){.fired = call_look};
    call->op = (struct gf_op){.done = call_here_done};
    gf_core_defer(worker->core, GF_PHASE_WORK, &call->op);
    call->legs = gf_alloc_zero(GF_MEMORY_OTHER, count * sizeof(*call->legs));
    for (uint16_t core = 0; core < count; core++) {
        struct gf_call_leg *to = &call->legs[leg];

        if (core == worker->core->id)
            continue;
        leg++;
        to->call = call;
        to->parcel.message = (struct gf_message){.home = worker->core->id, .kind = GF_MESSAGE_CALL};
        to->parcel.to = core;
        gf_parcel_post(worker, &to->parcel);
    }
}

static void leg_settled(struct gf_worker *worker, struct gf_settle *settle)
{
    gf_mesh_return(worker->core, &gf_container(settle, struct gf_call_leg, settle)->parcel.message);
}

void gf_call_arrive(struct gf_worker *worker, struct gf_call_leg *leg)
{
    leg->call->on_core(worker, leg->call);
    if (!call_waits(worker, leg->call, &leg->settle, leg_settled))
        gf_mesh_return(worker->core, &leg->parcel.message);
}

void gf_call_home(struct gf_call_leg *leg)
{
    call_answered(leg->call);
}
