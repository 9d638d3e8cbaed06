/* A queue of short tasks that run on a core, a few in each turn.
 *
 * A turn runs the oldest task, and then more for as long as the core has spent on other work since
 * the last ones. So a burst delays that work by its own length and one task at most, and a busy
 * core still gives the tasks half of its time.
 *
 * Its users bound the number of tasks. It may be freed when none waits, but not from a `done`.
 */
#pragma once

#include "core/driver.h"
#include "core/list.h"

struct gf_ration {
    struct gf_list tasks; /* gf_task_op.op.link, oldest first; borrowed */
    struct gf_op turn;    /* deferred while tasks wait */
    uint64_t since_ns;    /* when the other work began */
};

void gf_ration_init(struct gf_ration *ration);

/* gf_ration_push - `run` and then `done` follow on this core, never inside this call. */
void gf_ration_push(struct gf_ration *ration, struct gf_task_op *task);
