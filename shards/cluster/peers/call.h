/* The caller's side of the handshake (frame.h), on any core. */
#pragma once

#include "shards/cluster/peers/wire.h"

struct gf_call;

/* All of it is borrowed for the callback, except that the owner takes the wire or the socket. */
struct gf_call_result {
    const char *why;            /* it has failed; or NULL */
    bool lasts;                 /* ... and will fail again until an operator acts */
    const struct gf_card *card; /* with a wire, or of a refusal */
    struct gf_wire *wire;       /* of a link, a lane or a relay */
    struct gf_socket socket;    /* of a client connection or a line */
};

/* gf_call_start - `done` runs once, never inside this call. The call is gone then. */
struct gf_call *gf_call_start(struct gf_peers *peers, const struct gf_intent *intent,
                              void (*done)(void *owner, const struct gf_call_result *result),
                              void *owner);

/* gf_call_cancel - `done` will not run. Accepts NULL. */
void gf_call_cancel(struct gf_call *call);

/* gf_call_awaits_answer - the peer may have accepted it already. */
bool gf_call_awaits_answer(const struct gf_call *call);

/* gf_call_is_moving_up - it waits behind other calls to its seat, and those get through. No
 * timeout should run out then: after a failover, thousands of calls take seconds. */
bool gf_call_is_moving_up(const struct gf_call *call);

/* gf_calls_leave - all calls fail in the next turn. */
void gf_calls_leave(struct gf_peers *peers);

/* gf_call_obstacle - why this address cannot be called; or NULL. */
const char *gf_call_obstacle(const struct gf_peers *peers, const char *ip);
