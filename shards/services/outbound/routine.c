/* See routine.h. */
#include "shards/services/outbound/routine.h"

#include "shards/worker.h"

#define PACE_STEPS 256u /* between two looks at the clock */

static void routine_main(void *context)
{
    struct gf_routine *routine = context;

    routine->run(routine);
}

/* Returns whether it has ended. Without memory for a stack, it begins at a later wake-up. */
static bool routine_enter(struct gf_routines *routines, struct gf_routine *routine)
{
    routines->current = routine;
    routines->slice_end_ns = gf_core_clock_ns(routines->worker->core) + GF_SLICE_NS;
    if (routine->fiber)
        return gf_fiber_enter(&routines->fibers, routine->fiber);
    return gf_fiber_start(&routines->fibers, routine_main, routine, &routine->fiber) &&
           !routine->fiber;
}

static void wake_done(struct gf_op *op, int result)
{
    struct gf_routines *routines = gf_container(op, struct gf_routines, wake);

    (void)result; /* always GF_OK */
    for (struct gf_link *link = gf_list_peek_front(&routines->all); link;) {
        struct gf_routine *routine = gf_container(link, struct gf_routine, link);
        bool has_ended = routine_enter(routines, routine);

        link = gf_list_next(&routines->all, link);
        if (has_ended) {
            gf_list_remove(&routine->link);
            gf_routines_wake(routines);
        }
    }
    routines->current = NULL;
}

static void pace_pause(struct gf_pace *pace)
{
    struct gf_routines *routines = gf_container(pace, struct gf_routines, pace);

    pace->left = PACE_STEPS;
    if (gf_core_clock_ns(routines->worker->core) < routines->slice_end_ns)
        return;
    gf_routines_wake(routines);
    gf_routines_wait(routines);
}

void gf_routines_init(struct gf_routines *routines, struct gf_worker *worker)
{
    *routines =
        (struct gf_routines){.worker = worker, .wake.done = wake_done, .pace.pause = pace_pause};
    gf_list_init(&routines->all);
    gf_fibers_init(&routines->fibers);
}

void gf_routines_deinit(struct gf_routines *routines)
{
    GF_ASSERT(gf_list_empty(&routines->all));
    gf_core_defer_cancel(routines->worker->core, &routines->wake);
    gf_fibers_deinit(&routines->fibers);
}

void gf_routines_start(struct gf_routines *routines, struct gf_routine *routine,
                       void (*run)(struct gf_routine *routine))
{
    GF_ASSERT(!gf_routine_runs(routine));
    *routine = (struct gf_routine){.run = run};
    gf_list_push_back(&routines->all, &routine->link);
    gf_routines_wake(routines);
}

void gf_routines_wake(struct gf_routines *routines)
{
    gf_core_defer_once(routines->worker->core, GF_PHASE_WORK, &routines->wake);
}

void gf_routines_wait(struct gf_routines *routines)
{
    gf_fiber_leave(routines->current->fiber);
}

void gf_routines_join(struct gf_routines *routines, const struct gf_routine *routine)
{
    while (gf_routine_runs(routine))
        gf_routines_wait(routines);
}
