/* The connections that get no place as clients: above maxclients, or kept out by protected-mode.
 *
 * Such a connection may come from a peer, a probe or an operator, so it may speak first.
 *
 *     WAITING --- its first request is HEALTH ---> PROBE
 *        |                                           |
 *        | any other request, silence,               | too many newer probes
 *        v or too many newer connections             |
 *     REFUSED <--------------------------------------'
 *
 * On http-port, every request that needs no token counts as a probe.
 * A peer's hello never arrives here: peers/door.c takes the connection away.
 */
#pragma once

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "core/driver.h"
#include "core/timer.h"

struct gf_conn;
struct gf_worker;

/* On one core, and half as many probes. A low limit of open files allows fewer (file_budget.h). */
#define GF_LOBBY_WAITING_MAX 256u

enum gf_lobby_state {
    GF_LOBBY_NONE,    /* an ordinary client */
    GF_LOBBY_WAITING, /* it has not spoken yet */
    GF_LOBBY_PROBE,   /* it is served like a client, and stays on its core */
    GF_LOBBY_REFUSED, /* it is told why, and closed */
    GF_LOBBY_STATES_COUNT
};

struct gf_lobby {
    struct gf_lobby_queue {
        struct gf_list conns; /* gf_conn.lobby_link, oldest first; borrowed */
        uint32_t count;
    } queues[GF_LOBBY_STATES_COUNT];
    _Atomic uint32_t count; /* in all states; read by every core's listener */
    struct gf_timer timer;  /* runs while a connection waits, on a single node */
};

void gf_lobby_init(struct gf_lobby *lobby);

/* gf_lobby_add - takes a new connection. In a cluster, the door calls gf_lobby_expire.
 * speaks_first: it may be a peer or use TLS, so not even protected-mode refuses it unheard. */
void gf_lobby_add(struct gf_conn *conn, bool speaks_first);

/* gf_lobby_remove - the connection is gone. An ordinary client is fine. */
void gf_lobby_remove(struct gf_conn *conn);

/* gf_lobby_expire - refuses the connections that have been silent for this long. */
void gf_lobby_expire(struct gf_worker *worker, uint64_t patience_ns);

/* gf_lobby_decide - a waiting connection has made its first request. */
void gf_lobby_decide(struct gf_conn *conn, bool is_probe);

/* gf_lobby_recv_done - gets the first bytes of a connection, and passes them on. */
void gf_lobby_recv_done(struct gf_op *op, int result);
