/* The way of a waiter's next step to the core that does it. See waiter.h.
 *
 * Any core may send a step to any other. The message returns to its sender at once: what has to
 * wait for a lock or for the disk is a stand-in request (wait_run.c).
 */
#include "core/alloc.h"
#include "core/core.h"
#include "shards/base/partitions/message.h"
#include "shards/execution/blocking/wait_confirm.h"
#include "shards/execution/blocking/wait_line.h"
#include "shards/worker.h"

struct step_message {
    struct gf_message message;
    struct gf_waiter *waiter; /* a reference */
    enum gf_wait_step step;
    uint32_t index;
};

static void each_place_here(struct gf_worker *worker, struct gf_waiter *waiter,
                            void (*visit)(struct gf_worker *worker, struct gf_wait_place *place))
{
    for (uint32_t i = 0; i < waiter->places_count; i++) {
        if (waiter->places[i].core == worker->core->id)
            visit(worker, &waiter->places[i]);
    }
}

static void step_do(struct gf_worker *worker, struct gf_waiter *waiter, enum gf_wait_step step,
                    uint32_t index)
{
    switch (step) {
    case GF_WAIT_NOTHING:
        break;
    case GF_WAIT_LOOK:
    case GF_WAIT_TURN:
        gf_waiter_look(worker, &waiter->places[index], step);
        break;
    case GF_WAIT_CONFIRMED:
        gf_wait_confirm_end(worker, &waiter->places[index]);
        break;
    case GF_WAIT_MARK:
        gf_waiter_mark(worker, &waiter->places[index]);
        break;
    case GF_WAIT_AWAIT:
        gf_waiter_await(worker, &waiter->places[index]);
        break;
    case GF_WAIT_RUN:
        gf_waiter_run_all(worker, &waiter->places[index]);
        break;
    case GF_WAIT_HURRY:
        each_place_here(worker, waiter, gf_waiter_hurry);
        break;
    case GF_WAIT_YIELD:
        each_place_here(worker, waiter, gf_wait_line_yield);
        break;
    case GF_WAIT_LEAVE:
        each_place_here(worker, waiter, gf_wait_line_leave_soon);
        break;
    case GF_WAIT_BLOCKED:
        gf_waiter_blocked(waiter);
        break;
    case GF_WAIT_WOKEN:
        gf_waiter_woken(waiter);
        break;
    case GF_WAIT_CONFIRM:
        gf_wait_confirm_read(&waiter->places[index]);
        break;
    case GF_WAIT_ANSWERED:
        gf_waiter_answered(waiter);
        break;
    case GF_WAIT_RELEASED:
        gf_waiter_released(waiter);
        break;
    }
}

static void step_arrive(struct gf_worker *worker, struct gf_message *message)
{
    const struct step_message *it = gf_container(message, struct step_message, message);

    step_do(worker, it->waiter, it->step, it->index);
    gf_waiters_after(worker);
    gf_message_return(worker, message);
}

static void step_home(struct gf_worker *worker, struct gf_message *message)
{
    struct step_message *it = gf_container(message, struct step_message, message);

    (void)worker;
    gf_waiter_release(it->waiter);
    gf_free(GF_MEMORY_OTHER, it);
}

static const struct gf_message_kind step_kind = {
    .arrive = step_arrive, .home = step_home, .may_visit = true};

void gf_wait_step(struct gf_worker *worker, struct gf_waiter *waiter, enum gf_wait_step step,
                  uint32_t index)
{
    uint16_t core = step >= GF_WAIT_BLOCKED ? waiter->caller.core : waiter->places[index].core;
    struct step_message *message;

    if (core == worker->core->id || step == GF_WAIT_NOTHING) {
        step_do(worker, waiter, step, index);
        return;
    }
    message = gf_alloc(GF_MEMORY_OTHER, sizeof(*message));
    *message = (struct step_message){
        .message = gf_message_of(worker, &step_kind, core),
        .waiter = gf_waiter_acquire(waiter),
        .step = step,
        .index = index,
    };
    gf_message_send(worker, &message->message);
}

void gf_wait_step_everywhere(struct gf_worker *worker, struct gf_waiter *waiter,
                             enum gf_wait_step step, uint32_t count)
{
    bool told[GF_CORES_MAX] = {0};

    (void)gf_waiter_acquire(waiter);
    for (uint32_t i = 0; i < count; i++) {
        const struct gf_wait_place *place = &waiter->places[i];

        if (told[place->core] || !place->source)
            continue;
        told[place->core] = true;
        gf_wait_step(worker, waiter, step, i);
    }
    gf_waiter_release(waiter);
}
