/* Shares a core's time between queued tasks and its other work. See ration.h. */
#include "core/ration.h"

#include "core/core.h"

static void turn_done(struct gf_op *op, int result)
{
    struct gf_ration *ration = gf_container(op, struct gf_ration, turn);
    struct gf_core *core = gf_core_here();
    uint64_t begin_ns = gf_core_clock_ns(core);
    uint64_t end_ns = begin_ns + (begin_ns - ration->since_ns);

    (void)result;                           /* always GF_OK */
    gf_core_defer(core, GF_PHASE_WORK, op); /* first, because a `done` may push */
    do {
        struct gf_task_op *task =
            gf_container(gf_list_pop_front(&ration->tasks), struct gf_task_op, op.link);

        task->run(task);
        task->op.done(&task->op, GF_OK);
        ration->since_ns = gf_core_clock_ns(core);
    } while (!gf_list_empty(&ration->tasks) && ration->since_ns < end_ns);
    if (gf_list_empty(&ration->tasks))
        gf_core_defer_cancel(core, op);
}

void gf_ration_init(struct gf_ration *ration)
{
    *ration = (struct gf_ration){.turn.done = turn_done};
    gf_list_init(&ration->tasks);
}

void gf_ration_push(struct gf_ration *ration, struct gf_task_op *task)
{
    struct gf_core *core = gf_core_here();

    gf_list_push_back(&ration->tasks, &task->op.link);
    if (gf_op_is_deferred(&ration->turn))
        return;
    ration->since_ns = core->now_ns;
    gf_core_defer(core, GF_PHASE_WORK, &ration->turn);
}
