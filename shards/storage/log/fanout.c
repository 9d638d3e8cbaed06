/* Runs a function on every core. See fanout.h. */
#include "shards/storage/log/fanout.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "shards/storage/log/epoch.h"
#include "shards/worker.h"

#define EPOCH_LOOK_NS 1000000u /* between two looks at whether an epoch is safe */

static void fanout_finish(struct gf_fanout *fanout)
{
    if (!gf_epochs_are_safe(fanout->home, fanout->epoch)) {
        gf_epochs_close(fanout->home);
        gf_timer_start(fanout->home->core, &fanout->timer, EPOCH_LOOK_NS);
        return;
    }
    gf_free(GF_MEMORY_OTHER, fanout->legs);
    fanout->legs = NULL;
    fanout->done(fanout->home, fanout);
}

static void fanout_look(struct gf_timer *timer)
{
    fanout_finish(gf_container(timer, struct gf_fanout, timer));
}

static void fanout_answered(struct gf_fanout *fanout)
{
    GF_ASSERT(fanout->waiting > 0);
    fanout->waiting--;
    if (fanout->waiting > 0)
        return;
    /* Only now: a change that was answered may still have been on its way to another core's log. */
    fanout->epoch = fanout->settled && !fanout->ends_epoch ? gf_epochs_last(fanout->home) : 0;
    fanout_finish(fanout);
}

static void leg_settled(struct gf_worker *worker, struct gf_settle *settle)
{
    struct gf_fanout_leg *leg = gf_container(settle, struct gf_fanout_leg, settle);

    if (worker == leg->fanout->home)
        fanout_answered(leg->fanout);
    else
        gf_message_return(worker, &leg->message);
}

static void leg_arrive(struct gf_worker *worker, struct gf_message *message)
{
    struct gf_fanout_leg *leg = gf_container(message, struct gf_fanout_leg, message);
    struct gf_fanout *fanout = leg->fanout;

    fanout->on_core(worker, fanout);
    /* An epoch is not safe before every log says which earlier ones its start has given up. */
    if (fanout->settled)
        leg->settle.position =
            fanout->ends_epoch ? gf_durable_written(worker) : gf_durable_changes(worker);
    else if (fanout->confirms && worker->record.on)
        leg->settle.position = gf_durable_seen(worker);
    if (!gf_durable_wait(worker, &leg->settle))
        leg_settled(worker, &leg->settle);
}

static void fanout_here_done(struct gf_op *op, int result)
{
    struct gf_fanout *fanout = gf_container(op, struct gf_fanout, op);

    (void)result; /* always GF_OK */
    leg_arrive(fanout->home, &fanout->legs[fanout->home->core->id].message);
}

static void leg_home(struct gf_worker *worker, struct gf_message *message)
{
    struct gf_fanout_leg *leg = gf_container(message, struct gf_fanout_leg, message);

    GF_ASSERT(worker == leg->fanout->home);
    fanout_answered(leg->fanout);
}

static const struct gf_message_kind leg_kind = {.arrive = leg_arrive, .home = leg_home};

void gf_fanout_start(struct gf_worker *worker, struct gf_fanout *fanout)
{
    uint16_t count = worker->core->count;

    fanout->home = worker;
    fanout->waiting = count;
    fanout->timer = (struct gf_timer){.fired = fanout_look};
    fanout->op = (struct gf_op){.done = fanout_here_done};
    gf_core_defer(worker->core, GF_PHASE_WORK, &fanout->op);
    fanout->legs = gf_alloc(GF_MEMORY_OTHER, count * sizeof(*fanout->legs));
    for (uint16_t core = 0; core < count; core++) {
        struct gf_fanout_leg *leg = &fanout->legs[core];

        *leg = (struct gf_fanout_leg){.fanout = fanout, .settle.done = leg_settled};
        if (core == worker->core->id)
            continue;
        leg->message = gf_message_of(worker, &leg_kind, core);
        leg->message.may_visit = fanout->may_visit;
        gf_message_send(worker, &leg->message);
    }
}
