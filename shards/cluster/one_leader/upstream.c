/* Sends a client's requests to the leader, and receives the replies. See upstream.h. */
#include "shards/cluster/one_leader/upstream.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "shards/cluster/one_leader/state.h"
#include "shards/cluster/one_leader/tunnel_request.h"
#include "shards/cluster/peers/peers.h"
#include "shards/cluster/transport/relay.h"
#include "shards/execution/clients/conn_log.h"
#include "shards/execution/requests/pipeline.h"
#include "shards/worker.h"

#define WINDOW_SIZE (256 * 1024) /* bytes that may wait behind a send, in each direction */

/* ---- the placeholder ----------------------------------------------------------------------- */

static void placeholder_begin(struct gf_upstream *upstream)
{
    struct gf_conn *conn = upstream->conn;

    GF_ASSERT(conn->requests_count == 0);
    upstream->placeholder = gf_request_acquire(conn, NULL);
    upstream->worker->gate->placeholders_count++;
    gf_request_line_up(upstream->placeholder);
}

static void placeholder_end(struct gf_upstream *upstream)
{
    struct gf_request *request = upstream->placeholder;

    upstream->placeholder = NULL;
    upstream->worker->gate->placeholders_count--;
    request->state = GF_REQUEST_DONE;
    request->answered = true;
    gf_conn_complete(upstream->conn, request);
}

/* The client would take the replies that are parked behind it for the lost ones. */
static void placeholder_abandon(struct gf_upstream *upstream)
{
    const struct gf_list *requests = &upstream->conn->requests;

    for (struct gf_link *link = gf_list_peek_front(requests); link;
         link = gf_list_next(requests, link))
        gf_request_drop_reply(gf_container(link, struct gf_request, link));
    placeholder_end(upstream);
}

/* ---- a client that reads slowly ------------------------------------------------------------- */

static void stall_end(struct gf_upstream *upstream)
{
    upstream->stalled = false;
    upstream->conn->send.op.done = upstream->worker->conn_hooks->sent;
    gf_circuit_hold(upstream->stream, false);
}

/* Completes the client's sends while its upstream is stalled. */
static void client_sent(struct gf_op *op, int result)
{
    struct gf_conn *conn = gf_container(op, struct gf_conn, send.op);

    if (gf_conn_output_size(conn) < WINDOW_SIZE)
        stall_end(conn->upstream);
    conn->worker->conn_hooks->sent(op, result);
}

static void stall_begin(struct gf_upstream *upstream)
{
    upstream->stalled = true;
    upstream->conn->send.op.done = client_sent;
    gf_circuit_hold(upstream->stream, true);
}

/* ---- the end ------------------------------------------------------------------------------- */

static void close_done(struct gf_op *op, int result)
{
    struct gf_upstream *upstream = gf_container(op, struct gf_upstream, closed);

    (void)result; /* always GF_OK */
    upstream->worker->gate->closing_count--;
    gf_chain_clear(&upstream->arriving);
    gf_buf_deinit(&upstream->record);
    gf_free(GF_MEMORY_OTHER, upstream);
}

static void close_start(struct gf_upstream *upstream)
{
    upstream->conn = NULL;
    upstream->worker->gate->closing_count++;
    gf_list_remove(&upstream->link);
    gf_circuit_close(upstream->stream);
    gf_core_defer(upstream->worker->core, GF_PHASE_LAST, &upstream->closed);
}

void gf_upstream_end(struct gf_upstream *upstream)
{
    struct gf_conn *conn = upstream->conn;
    bool is_loss = upstream->placeholder || conn->upstream_state != 0;

    if (upstream->placeholder)
        placeholder_abandon(upstream);
    close_start(upstream);
    conn->upstream = NULL;
    conn->upstream_state = 0;
    conn->attention &= ~(uint32_t)GF_ATTENTION_GATE;
    conn->send.op.done = conn->worker->conn_hooks->sent;
    if (is_loss && gf_conn_is_open(conn)) {
        gf_conn_log(conn, GF_INCIDENT_CLOSED, "closed: its connection to the leader has ended");
        gf_conn_close(conn, true);
    }
    gf_conn_wake(conn);
}

static bool is_deserted(const struct gf_conn *conn)
{
    if (conn->state == GF_CONN_CLOSING)
        return true;
    if (conn->upstream_state & GF_STATE_BLOCKED)
        return conn->ended || !gf_conn_is_open(conn);
    return !gf_conn_is_open(conn) && !conn->upstream->placeholder;
}

/* While nobody leads, the last leader may still come back. */
static bool is_outdated(const struct gf_upstream *upstream)
{
    const struct gf_view *view = &upstream->worker->view;

    if (view->leader == upstream->seat)
        return false;
    if (!upstream->has_connected || !view->seats[upstream->seat].connected)
        return true;
    return view->leader != GF_NO_SEAT &&
           (!upstream->placeholder || gf_gate_is_overdue(upstream->worker, upstream->alive_ns));
}

static bool is_alive(const struct gf_upstream *upstream)
{
    const struct gf_worker *worker = upstream->worker;
    uint32_t leader = worker->view.leader;

    if (upstream->has_connected)
        return leader == upstream->seat || leader == GF_NO_SEAT || upstream->stalled;
    return gf_peers_is_busy(worker, upstream->seat) || gf_peers_is_busy(worker, worker->view.self);
}

void gf_upstream_look(struct gf_upstream *upstream)
{
    if (is_alive(upstream))
        upstream->alive_ns = upstream->worker->core->now_ns;
    if (upstream->stalled && upstream->conn->broken) /* its output is discarded */
        stall_end(upstream);
    if (is_deserted(upstream->conn) || is_outdated(upstream))
        gf_upstream_end(upstream);
}

/* ---- requests ------------------------------------------------------------------------------ */

bool gf_upstream_is_ready(const struct gf_upstream *upstream)
{
    return upstream->has_connected && gf_circuit_unsent(upstream->stream) < WINDOW_SIZE;
}

void gf_upstream_send(struct gf_upstream *upstream, const struct gf_bytes *words, uint32_t count)
{
    struct gf_reply request; /* it has the same format */

    GF_ASSERT(upstream->has_connected);
    if (!upstream->placeholder)
        placeholder_begin(upstream);
    gf_reply_init(&request, gf_circuit_out(upstream->stream), 2);
    gf_reply_array(&request, count);
    for (uint32_t i = 0; i < count; i++)
        gf_reply_bulk(&request, words[i]);
    gf_reply_end(&request);
    upstream->sent++;
}

/* ---- replies ------------------------------------------------------------------------------- */

static bool take_session(struct gf_upstream *upstream, struct gf_bytes piece, bool is_last)
{
    struct gf_buf *record = &upstream->record;
    bool is_good;

    gf_buf_add(record, piece);
    if (!is_last)
        return true;
    is_good = upstream->placeholder &&
              gf_tunnel_take_report(upstream->conn,
                                    (struct gf_bytes){.data = record->data, .size = record->size});
    gf_buf_deinit(record);
    return is_good;
}

/* Without the placeholder, a local reply could land in the middle of an unfinished envelope. */
static void take_replies(struct gf_upstream *upstream, struct gf_bytes piece, bool is_last)
{
    const struct gf_envelope *envelope = &upstream->reader.envelope;
    struct gf_conn *conn = upstream->conn;

    if (!upstream->placeholder && !is_last) {
        gf_chain_append(&upstream->arriving, piece);
        return;
    }
    gf_chain_splice(&conn->out, &upstream->arriving);
    gf_chain_append(&conn->out, piece);
    conn->uncorked = true; /* the leader has waited for later replies already */
    gf_conn_flush_later(conn);
    conn->upstream_state &= (uint8_t)~GF_STATE_BLOCKED;
    if (!is_last)
        return;
    conn->upstream_state = envelope->state;
    if (upstream->placeholder && envelope->answered == upstream->sent)
        placeholder_end(upstream);
}

static bool take_envelopes(struct gf_upstream *upstream, struct gf_bytes input)
{
    while (input.size > 0) {
        struct gf_bytes piece;
        enum gf_envelope_result result =
            gf_envelope_read(&upstream->reader, &input, upstream->sent, &piece);

        if (result == GF_ENVELOPE_BAD)
            return false;
        if (upstream->reader.envelope.kind != GF_ENVELOPE_SESSION)
            take_replies(upstream, piece, result == GF_ENVELOPE_END);
        else if (!take_session(upstream, piece, result == GF_ENVELOPE_END))
            return false;
    }
    return true;
}

static void stream_received(void *owner, struct gf_bytes bytes)
{
    struct gf_upstream *upstream = owner;

    if (!take_envelopes(upstream, bytes)) {
        gf_upstream_end(upstream);
        return;
    }
    upstream->alive_ns = upstream->worker->core->now_ns;
    if (gf_chain_size(&upstream->conn->out) > WINDOW_SIZE)
        stall_begin(upstream);
    gf_upstream_look(upstream);
}

/* ---- the start ----------------------------------------------------------------------------- */

static void stream_writable(void *owner)
{
    struct gf_upstream *upstream = owner;

    if (!upstream->has_connected)
        upstream->alive_ns = upstream->worker->core->now_ns;
    upstream->has_connected = true;
    gf_conn_wake(upstream->conn);
}

/* If it has never opened, the waiting request dials again at the next look. */
static void stream_ended(void *owner, bool may_have_run)
{
    struct gf_upstream *upstream = owner;

    (void)may_have_run; /* whatever was sent may have */
    upstream->stream = NULL;
    if (upstream->has_connected)
        gf_upstream_end(upstream);
}

static const struct gf_circuit_hooks stream_hooks = {stream_received, stream_ended};

void gf_upstream_dial(struct gf_upstream *upstream)
{
    GF_ASSERT(!upstream->has_connected);
    if (!upstream->stream)
        upstream->stream =
            gf_circuit_open_stream(gf_relay_to_seat(upstream->worker, upstream->seat),
                                   &stream_hooks, stream_writable, upstream);
}

void gf_upstream_open(struct gf_conn *conn, uint32_t seat)
{
    struct gf_upstream *upstream = gf_alloc(GF_MEMORY_OTHER, sizeof(*upstream));

    GF_ASSERT(!conn->upstream);
    *upstream = (struct gf_upstream){
        .worker = conn->worker,
        .conn = conn,
        .seat = seat,
        .alive_ns = conn->worker->core->now_ns,
        .closed.done = close_done,
    };
    gf_list_push_back(&conn->worker->gate->upstreams, &upstream->link);
    conn->upstream = upstream;
    conn->attention |= GF_ATTENTION_GATE;
}
