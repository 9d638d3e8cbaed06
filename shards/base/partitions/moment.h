/* A *moment* says where in the node's order something takes effect. It is no time of a clock.
 *
 * A row has the number of its set (core/multicast.h), and a step that rises within that set. Riders
 * follow the rows. All else comes behind the last set that its core has run, in the order of a
 * counter that the cores share.
 *
 * A command that waits in a queue is *late*. It keeps the moment at which it has joined the queue.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/list.h"

struct gf_worker;

#define GF_MOMENT_STRIDE 2u /* between two steps, there is one for the clients that a job serves */

/* Zeroed: none. */
struct gf_moment {
    uint64_t number;
    uint64_t step;
};

struct gf_late_moment {
    struct gf_link link;
    struct gf_moment moment;
};

/* Of one core. */
struct gf_moments {
    bool are_used;         /* keyspace events are on, and subscribers get them in this order */
    uint32_t step;         /* of the row or rider that its batch has reached; 0: no batch runs */
    struct gf_moment kept; /* of the late command that runs; or none */
    struct gf_list late;   /* gf_late_moment.link of rows that have yet to end, earliest first */
};

static inline bool gf_moment_is_before(struct gf_moment a, struct gf_moment b)
{
    return a.number != b.number ? a.number < b.number : a.step < b.step;
}

/* gf_moment_next - behind all that this core has run or queued.
 * gf_moment_now - of what runs now: the kept one, or else the next. */
struct gf_moment gf_moment_next(struct gf_worker *worker);
struct gf_moment gf_moment_now(struct gf_worker *worker);

/* gf_moment_keep - what runs from now on has this one. Returns the one to restore afterwards. */
struct gf_moment gf_moment_keep(struct gf_worker *worker, struct gf_moment moment);
