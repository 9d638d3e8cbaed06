/* Puts the output of a tunnel into envelopes. See tunnel.h. */
#include "shards/execution/clients/tunnel.h"

#include "shards/execution/clients/conn.h"
#include "shards/execution/clients/envelope.h"
#include "shards/execution/clients/session_record.h"

uint8_t gf_client_state(const struct gf_conn *conn)
{
    uint8_t state = conn->upstream_state;

    if ((conn->blocked && conn->requests_count == 1) || conn->in_waitaof)
        state |= GF_STATE_BLOCKED;
    if (!gf_list_empty(&conn->watches))
        state |= GF_STATE_WATCHES;
    if (conn->subscriber)
        state |= GF_STATE_SUBSCRIBED;
    if (conn->tracking)
        state |= GF_STATE_TRACKS;
    if (conn->session.monitor)
        state |= GF_STATE_MONITORS;
    if (conn->redirect_target)
        state |= GF_STATE_TARGET;
    return state;
}

/* The other end only needs to know when all are answered, so the count may lag until then. */
static uint64_t answered(const struct gf_conn *conn)
{
    bool is_busy =
        conn->held || conn->requests_count > 0 || conn->order.waves || !gf_conn_is_open(conn);

    return is_busy ? conn->session.tunnel.answered : conn->session.commands;
}

/* A closing connection has lost its state, but its client must not go on without it. */
static uint8_t state(const struct gf_conn *conn)
{
    const struct gf_tunnel *tunnel = &conn->session.tunnel;
    uint8_t bits = gf_conn_is_open(conn) ? gf_client_state(conn) : tunnel->state;

    return tunnel->is_killed ? bits | GF_STATE_KILLED : bits;
}

bool gf_tunnel_has_news(const struct gf_conn *conn)
{
    const struct gf_tunnel *tunnel = &conn->session.tunnel;

    return answered(conn) != tunnel->answered || state(conn) != tunnel->state;
}

static void add_head(struct gf_conn *conn, enum gf_envelope_kind kind, size_t size)
{
    struct gf_envelope envelope = {
        .kind = (uint8_t)kind,
        .state = conn->session.tunnel.state,
        .answered = conn->session.tunnel.answered,
        .size = size,
    };

    gf_envelope_write_head(&envelope, gf_chain_reserve(&conn->out, GF_ENVELOPE_HEAD_SIZE));
    gf_chain_commit(&conn->out, GF_ENVELOPE_HEAD_SIZE);
}

static void add_session(struct gf_conn *conn)
{
    struct gf_buf record = {0};

    gf_session_record_write(&conn->session, &record);
    add_head(conn, GF_ENVELOPE_SESSION, record.size);
    gf_chain_append(&conn->out, (struct gf_bytes){.data = record.data, .size = record.size});
    gf_buf_deinit(&record);
}

void gf_tunnel_wrap(struct gf_conn *conn)
{
    struct gf_tunnel *tunnel = &conn->session.tunnel;
    struct gf_chain replies = conn->out;

    conn->out = (struct gf_chain){0};
    if (tunnel->owes_session)
        add_session(conn);
    tunnel->owes_session = false;
    tunnel->answered = answered(conn);
    tunnel->state = state(conn);
    add_head(conn, GF_ENVELOPE_REPLIES, gf_chain_size(&replies));
    gf_chain_splice(&conn->out, &replies);
}
