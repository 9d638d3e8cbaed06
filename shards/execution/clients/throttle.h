/* The connections of one core whose next write waits for the log: for a slow disk, or for followers
 * that lag.
 *
 * Any core's log can be the reason, and nobody tells when it has passed. So they all try again
 * after a rest, in the order in which they came. The rest grows while this core's log stands still.
 */
#pragma once

#include <stdint.h>

#include "core/list.h"
#include "core/timer.h"

struct gf_conn;

struct gf_throttle {
    struct gf_list conns; /* gf_conn.wait_link, oldest first */
    struct gf_timer rest; /* runs at least while there are any */
    uint64_t settled;     /* position of the log at the last rest */
    uint64_t since_ns;    /* when writes began to wait at that position */
    uint64_t ended_ns;    /* of the last rest */
};

void gf_throttle_init(struct gf_throttle *throttle);

/* gf_throttle_hold - hold the connection until the rest is over. */
void gf_throttle_hold(struct gf_conn *conn);
