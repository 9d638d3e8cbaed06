/* One client's stream to the leader. Over there it is a tunnel (clients/tunnel.h).
 *
 * Happy path: requests leave once a turn. Replies stream into the client's
 * output. While any request is unanswered, a placeholder is first in conn->requests. So whatever
 * waits for a connection's earlier requests also waits for these.
 *
 * Back-pressure: while the client does not read, the leader's replies are not read. While the
 * leader does not read, gf_upstream_is_ready is false.
 *
 * Failure: nothing is ever sent twice. If the client loses a reply or its state on the leader, it
 * is disconnected after the replies that did arrive. Otherwise it notices nothing.
 *
 * On close: the upstream leaves its client at once, and is freed at the end of the turn.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "shards/cluster/transport/circuit.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/clients/envelope.h"

struct gf_upstream {
    struct gf_link link;
    struct gf_worker *worker;
    struct gf_conn *conn; /* NULL: it is closing */
    uint32_t seat;
    struct gf_circuit *stream; /* NULL between two attempts to connect; owned */
    bool has_connected;
    uint64_t alive_ns; /* when it was opened; once connected, when it last looked healthy */
    struct gf_op closed;

    /* To the leader. */
    uint64_t sent;                  /* requests, those that have not left included */
    struct gf_request *placeholder; /* or NULL; owned */

    /* From the leader. */
    bool stalled; /* the client has too much output */
    struct gf_envelope_reader reader;
    struct gf_chain arriving; /* of an envelope that cannot go to the client yet */
    struct gf_buf record;     /* of a GF_ENVELOPE_SESSION */

    /* The session over there. */
    bool has_session; /* the client's current one */
    enum gf_reply_mode reply_mode;
};

/* gf_upstream_open - creates conn->upstream. gf_upstream_dial - tries to connect, unless it is
 * trying already. gf_conn_wake follows a success. */
void gf_upstream_open(struct gf_conn *conn, uint32_t seat);
void gf_upstream_dial(struct gf_upstream *upstream);

/* gf_upstream_is_ready - it takes another request. gf_conn_wake follows when it does again. */
bool gf_upstream_is_ready(const struct gf_upstream *upstream);

/* gf_upstream_send - conn->requests must hold nothing but the placeholder. */
void gf_upstream_send(struct gf_upstream *upstream, const struct gf_bytes *words, uint32_t count);

/* gf_upstream_end - closes it, and the client too if that loses something. */
void gf_upstream_end(struct gf_upstream *upstream);

/* gf_upstream_look - ends it if it is of no more use: the leader has changed, or the client has
 * gone. Replies that are still to come from an earlier leader are waited for. */
void gf_upstream_look(struct gf_upstream *upstream);

/* gf_upstream_local_requests - the connection's requests, without the placeholder. */
static inline uint32_t gf_upstream_local_requests(const struct gf_conn *conn)
{
    return conn->requests_count - (conn->upstream && conn->upstream->placeholder);
}
