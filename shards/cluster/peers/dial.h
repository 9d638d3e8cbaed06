/* Opens an authenticated client connection to another node, from any core.
 *
 * Over there it is an ordinary connection whose session is `from_peer` and `authenticated`.
 * Neither protected-mode nor maxclients applies to it.
 */
#pragma once

#include <stdint.h>

#include "shards/cluster/peers/socket.h"

struct gf_call;
struct gf_worker;

struct gf_dial {
    /* Set by the owner. It runs once, never inside gf_dial_start, and within about two election
     * timeouts unless one of the nodes is busy or the dial is moving up. `socket` is the owner's,
     * with nothing in flight; or its handle is a negative error. */
    void (*done)(struct gf_dial *dial, struct gf_socket socket);
    struct gf_call *call; /* NULL: idle */
};

void gf_dial_start(struct gf_worker *worker, struct gf_dial *dial, uint32_t seat);

/* gf_dial_is_moving_up - it waits only for the handshakes of earlier dials. */
bool gf_dial_is_moving_up(const struct gf_dial *dial);

/* gf_dial_cancel - `done` will not run, and `dial` may be freed at once. An idle one is fine. */
void gf_dial_cancel(struct gf_dial *dial);
