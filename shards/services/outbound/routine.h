/* Straight code that waits: fibers that talk to this server, or to another.
 *
 * They share one wake-up. So a routine waits in a loop around its condition, and whoever changes a
 * condition calls gf_routines_wake. So does each tick, which serves all time limits.
 */
#pragma once

#include "core/driver_op.h"
#include "core/fiber.h"
#include "core/pace.h"

#define GF_SECOND_NS UINT64_C(1000000000)

struct gf_routine {
    void (*run)(struct gf_routine *routine);
    struct gf_link link;
    struct gf_fiber *fiber; /* NULL until it has begun */
};

struct gf_routines {
    struct gf_worker *worker;
    struct gf_op wake;
    struct gf_pace pace; /* for their long work */
    struct gf_list all;  /* gf_routine.link; borrowed */
    struct gf_fibers fibers;
    struct gf_routine *current;
    uint64_t slice_end_ns;
};

void gf_routines_init(struct gf_routines *routines, struct gf_worker *worker);
void gf_routines_deinit(struct gf_routines *routines);

void gf_routines_start(struct gf_routines *routines, struct gf_routine *routine,
                       void (*run)(struct gf_routine *routine));
void gf_routines_wake(struct gf_routines *routines);

/* Called by a routine: until the next wake-up; until another routine has ended. */
void gf_routines_wait(struct gf_routines *routines);
void gf_routines_join(struct gf_routines *routines, const struct gf_routine *routine);

static inline bool gf_routine_runs(const struct gf_routine *routine)
{
    return !gf_link_is_free(&routine->link);
}
