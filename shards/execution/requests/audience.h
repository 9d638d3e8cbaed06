/* Who listens to messages on one core. pubsub/ keeps the figures.
 *
 * They are a part of the worker itself, because other cores read the atomics also while this core
 * is being built or taken down.
 */
#pragma once

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#define GF_AUDIENCE_WRITERS 61u /* a prime, because the ids of one core may go in steps */

struct gf_audience {
    _Atomic uint32_t subscriptions[2]; /* to channels and patterns; to shard channels */
    _Atomic uint32_t trackers;         /* connections with CLIENT TRACKING */
    _Atomic uint32_t bcast_trackers;   /* ... in BCAST mode, or about to enter it */
    _Atomic uint32_t monitors;         /* connections with MONITOR, or about to get it */
    /* These three are read only by this core. */
    bool wants_command_events; /* keyspace notifications are on for what commands do */
    bool sends_events_away;    /* any are on, and other nodes get them */
    uint32_t events_count;     /* that it has sent there; wraps */
    /* This core's invalidations that are not delivered yet, by CLIENT ID of their writer. */
    _Atomic uint32_t undelivered[GF_AUDIENCE_WRITERS];
};
