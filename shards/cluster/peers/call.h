/* The caller's side of every handshake between nodes, on any core.
 *
 * A node is called by its seat, and then the two exchange cards (frame.h). Most nodes of a spread
 * cluster have no seat. They are called by their address, with a greeting (greeting.h).
 */
#pragma once

#include "shards/cluster/peers/wire.h"

struct gf_peer_call;

/* Whom a call is to reach, and what for. */
struct gf_callee {
    enum gf_purpose purpose; /* by address: a lane, a line or a relay */
    uint16_t core;           /* over there, for a lane; for a relay, modulo its cores */

    /* By seat: */
    uint32_t seat;
    uint64_t token; /* as in gf_intent */

    /* By address: */
    const char *ip; /* NULL: by seat; borrowed until gf_peer_call_start returns */
    uint16_t port;
    uint64_t life;      /* 0: whichever node has that address */
    bool is_invitation; /* see seats.h; it is never accepted */
};

/* All of it is borrowed for the callback, except that the owner takes the wire. */
struct gf_peer_call_result {
    const char *why;      /* it has failed; or NULL */
    bool lasts;           /* ... and will fail again until an operator acts */
    bool is_refused;      /* ... as nobody listens there, or the greeting was turned down */
    struct gf_wire *wire; /* NULL after a failure */

    /* What the answerer has said with its proof, also in a refusal; or NULL. */
    const struct gf_card *card;             /* by seat */
    const struct gf_membership *membership; /* by address */
};

/* gf_peer_call_start - `done` runs once, never inside this call. The call is gone then. */
struct gf_peer_call *gf_peer_call_start(struct gf_peers *peers, const struct gf_callee *callee,
                                        void (*done)(void *owner,
                                                     const struct gf_peer_call_result *result),
                                        void *owner);

/* gf_peer_call_cancel - `done` will not run. Accepts NULL. */
void gf_peer_call_cancel(struct gf_peer_call *call);

/* gf_peer_call_awaits_answer - the peer may have accepted it already. */
bool gf_peer_call_awaits_answer(const struct gf_peer_call *call);

/* gf_peer_calls_leave - all calls to seats fail in the next turn. The owners cancel the others. */
void gf_peer_calls_leave(struct gf_peers *peers);
