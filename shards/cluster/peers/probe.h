/* Finds out whether a new connection to a node makes progress.
 *
 * A handshake has only small packets, and passes a path that loses large ones. So a probe opens a
 * relay and sends more pings at once than the largest packet holds. The pongs are as large.
 *
 * It fails if the handshake does, or if no byte comes for two election timeouts. The time in which
 * either node is busy does not count, and a connection that is slow but moves passes.
 */
#pragma once

#include "shards/cluster/peers/call.h"

#define GF_PROBE_PING 6       /* the first byte of a relay's ping (transport/state.h) ... */
#define GF_PROBE_PING_SIZE 8u /* ... and its size; the rest is zero */

struct gf_probe;

struct gf_probe_result {
    const char *why; /* it has failed; or NULL */
    uint64_t id;     /* of the node that has answered, be it with a refusal; or 0 */
    bool is_refused; /* as in gf_peer_call_result */
};

struct gf_probe_order {
    struct gf_callee callee; /* of a relay; or of something that will be refused */
    /* Several connections in a row must pass: one may get through a lossy path by luck. */
    bool is_strict;
    void (*done)(void *owner, const struct gf_probe_result *result);
    void *owner;
};

/* gf_probe_start - `done` runs once, never inside this call. The probe is gone then. */
struct gf_probe *gf_probe_start(struct gf_peers *peers, const struct gf_probe_order *order);

/* gf_probe_cancel - `done` will not run. Accepts NULL. */
void gf_probe_cancel(struct gf_probe *probe);
