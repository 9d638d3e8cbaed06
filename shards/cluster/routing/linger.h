/* When the next round of a core leaves.
 *
 * A round costs a send, a receive and a wake-up at both ends for each node, whatever it carries. So
 * it waits for as many connections as have lately had commands at the same time, but at most for
 * half as long as a round takes. One or two clients never wait.
 */
#pragma once

#include "core/core.h"

struct gf_worker;

#define GF_LINGER_COUNT_MAX 32u /* as a rule, more would save little, and leave other nodes idle */

/* Zeroed at first, but for the first two. */
struct gf_linger {
    struct gf_worker *worker;
    struct gf_op leave;    /* runs in the phase "work" */
    uint32_t active_count; /* connections with unanswered commands; the owner counts them */
    uint32_t usual_count;  /* its peak, which falls with each wait in vain */
    uint32_t ready_count;  /* of those that wait for the next round */
    uint64_t round_ns;     /* a moving average */
    struct gf_timer timer;
};

/* gf_linger_join - one more connection has commands for the next round, which waits for at most
 * `count_max` of them. */
void gf_linger_join(struct gf_linger *linger, uint32_t count_max);

/* gf_linger_end - the next round waits no longer. */
void gf_linger_end(struct gf_linger *linger);

/* gf_linger_reset - `leave` runs, or the core stops. */
void gf_linger_reset(struct gf_linger *linger);

/* gf_linger_measure - commands that left at that time are back. */
void gf_linger_measure(struct gf_linger *linger, uint64_t left_ns);
