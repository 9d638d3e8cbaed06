/* A tunnel is a connection over which another node passes on the requests of one client. It has
 * that client's session. Its output leaves in envelopes (envelope.h). one_leader/upstream.h is the
 * other end.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_conn;

#define GF_TUNNEL_HOPS_MAX 8u

/* Part of the session. */
struct gf_tunnel {
    uint8_t hops;      /* nodes that the requests have passed; 0: it is no tunnel */
    uint8_t origin;    /* seat of the first of them, which has the client */
    uint8_t via;       /* seat of the last */
    bool is_local;     /* the client is on the origin's machine */
    bool owes_session; /* the other end has asked for it */
    bool is_killed;    /* GF_STATE_KILLED */
    uint8_t state;     /* of the last envelope */
    uint64_t answered; /* the same */
};

/* gf_client_state - enum gf_client_state of any connection, here and upstream. */
uint8_t gf_client_state(const struct gf_conn *conn);

/* gf_tunnel_has_news - an envelope is due even if there is no output. */
bool gf_tunnel_has_news(const struct gf_conn *conn);

/* gf_tunnel_wrap - puts conn->out into envelopes, right before it leaves. */
void gf_tunnel_wrap(struct gf_conn *conn);
