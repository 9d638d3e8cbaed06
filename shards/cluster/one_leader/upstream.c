/* Sends a client's requests to the leader, and receives the replies. See upstream.h. */
#include "shards/cluster/one_leader/upstream.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "core/tls_stream.h"
#include "shards/cluster/one_leader/state.h"
#include "shards/cluster/one_leader/tunnel_request.h"
#include "shards/cluster/peers/peers.h"
#include "shards/execution/clients/conn_log.h"
#include "shards/execution/requests/pipeline.h"
#include "shards/worker.h"

#define WINDOW_SIZE (256 * 1024) /* bytes that may wait behind a send, in each direction */

static struct gf_driver *driver_of(const struct gf_upstream *upstream)
{
    return gf_socket_driver(upstream->socket, upstream->worker->core);
}

/* ---- the placeholder ----------------------------------------------------------------------- */

static void placeholder_begin(struct gf_upstream *upstream)
{
    struct gf_conn *conn = upstream->conn;

    GF_ASSERT(conn->requests_count == 0);
    upstream->placeholder = gf_request_acquire(conn->worker, conn);
    upstream->placeholder->command = NULL;
    upstream->worker->gate->placeholders_count++;
    gf_list_push_back(&conn->requests, &upstream->placeholder->link);
    conn->requests_count++;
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

static void receive_if_wanted(struct gf_upstream *upstream)
{
    struct gf_driver *driver = driver_of(upstream);

    if (upstream->receiving || upstream->stalled)
        return;
    upstream->receiving = true;
    driver->ops->recv_start(driver, upstream->socket.handle, &upstream->recv);
}

static void stall_end(struct gf_upstream *upstream)
{
    upstream->stalled = false;
    upstream->conn->send.op.done = upstream->worker->conn_hooks->sent;
    receive_if_wanted(upstream);
}

/* The client's output is discarded, or the leader has closed: at its output limit, say. */
static bool stall_is_pointless(const struct gf_upstream *upstream)
{
    struct gf_driver *driver = driver_of(upstream);

    return upstream->conn->broken || driver->ops->hung_up(driver, upstream->socket.handle);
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
    struct gf_driver *driver = driver_of(upstream);

    upstream->stalled = true;
    upstream->conn->send.op.done = client_sent;
    if (!upstream->stopping)
        driver->ops->recv_stop(driver, &upstream->recv);
    upstream->stopping = true;
}

/* ---- the end ------------------------------------------------------------------------------- */

static void close_done(struct gf_op *op, int result)
{
    struct gf_upstream *upstream = gf_container(op, struct gf_upstream, closed);

    (void)result; /* the handle is gone either way */
    upstream->worker->gate->closing_count--;
    gf_socket_deinit(upstream->socket, upstream->worker);
    gf_chain_clear(&upstream->out);
    gf_chain_clear(&upstream->leaving);
    gf_chain_clear(&upstream->arriving);
    gf_buf_deinit(&upstream->record);
    gf_free(GF_MEMORY_OTHER, upstream);
}

/* By a reset: many short-lived clients would otherwise use up the ports in TIME_WAIT. */
static void close_start(struct gf_upstream *upstream)
{
    struct gf_driver *driver = driver_of(upstream);

    upstream->conn = NULL;
    upstream->worker->gate->closing_count++;
    gf_list_remove(&upstream->link);
    gf_dial_cancel(&upstream->dial);
    gf_core_defer_cancel(upstream->worker->core, &upstream->flush);
    if (upstream->socket.handle >= 0)
        driver->ops->close(driver, upstream->socket.handle, false, &upstream->closed);
    else
        close_done(&upstream->closed, GF_OK);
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
    gf_gate_wake(conn);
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
    if (upstream->socket.handle < 0 || !view->seats[upstream->seat].connected)
        return true;
    return view->leader != GF_NO_SEAT &&
           (!upstream->placeholder || gf_gate_is_overdue(upstream->worker, upstream->alive_ns));
}

static bool is_alive(const struct gf_upstream *upstream)
{
    const struct gf_worker *worker = upstream->worker;
    uint32_t leader = worker->view.leader;

    if (upstream->socket.handle >= 0)
        return leader == upstream->seat || leader == GF_NO_SEAT || upstream->stalled;
    return gf_dial_is_moving_up(&upstream->dial) || gf_peers_is_busy(worker, upstream->seat) ||
           gf_peers_is_busy(worker, worker->view.self);
}

void gf_upstream_look(struct gf_upstream *upstream)
{
    if (is_alive(upstream))
        upstream->alive_ns = upstream->worker->core->now_ns;
    if (upstream->stalled && stall_is_pointless(upstream))
        stall_end(upstream);
    if (is_deserted(upstream->conn) || is_outdated(upstream))
        gf_upstream_end(upstream);
}

/* ---- requests ------------------------------------------------------------------------------ */

static void send_next(struct gf_upstream *upstream)
{
    struct gf_driver *driver = driver_of(upstream);
    uint32_t count = 0;

    if (gf_chain_empty(&upstream->leaving)) {
        if (gf_chain_empty(&upstream->out))
            return;
        upstream->leaving = upstream->out;
        upstream->out = (struct gf_chain){0};
        gf_chain_seal(&upstream->leaving);
        gf_gate_wake(upstream->conn);
    }
    for (struct gf_chunk *c = upstream->leaving.first; c && count < GF_CONN_SEND_PARTS; c = c->next)
        upstream->parts[count++] = (struct gf_bytes){.data = c->data, .size = c->used};
    upstream->send.parts = upstream->parts;
    upstream->send.parts_count = count;
    upstream->send.sent = 0;
    driver->ops->send(driver, upstream->socket.handle, &upstream->send);
}

/* After a failure nothing more is sent. The receive ends too, behind the replies that did
 * arrive. */
static void send_done(struct gf_op *op, int result)
{
    struct gf_upstream *upstream = gf_container(op, struct gf_upstream, send.op);

    if (!upstream->conn || result <= 0)
        return;
    gf_chain_consume(&upstream->leaving, upstream->send.sent);
    send_next(upstream);
}

static void flush_done(struct gf_op *op, int result)
{
    struct gf_upstream *upstream = gf_container(op, struct gf_upstream, flush);

    (void)result; /* always GF_OK */
    if (gf_chain_empty(&upstream->leaving))
        send_next(upstream);
}

bool gf_upstream_is_ready(const struct gf_upstream *upstream)
{
    return upstream->socket.handle >= 0 && gf_chain_size(&upstream->out) < WINDOW_SIZE;
}

void gf_upstream_send(struct gf_upstream *upstream, const struct gf_bytes *words, uint32_t count)
{
    struct gf_reply request; /* it has the same format */

    GF_ASSERT(upstream->socket.handle >= 0);
    if (!upstream->placeholder)
        placeholder_begin(upstream);
    gf_reply_init(&request, &upstream->out, 2);
    gf_reply_array(&request, count);
    for (uint32_t i = 0; i < count; i++)
        gf_reply_bulk(&request, words[i]);
    gf_reply_end(&request);
    upstream->sent++;
    if (!gf_op_is_deferred(&upstream->flush))
        gf_core_defer(upstream->worker->core, GF_PHASE_SEND, &upstream->flush);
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

static void recv_done(struct gf_op *op, int result)
{
    struct gf_upstream *upstream = gf_container(op, struct gf_upstream, recv.op);
    struct gf_bytes input = {.data = upstream->recv.data, .size = (size_t)result};

    if (!upstream->conn)
        return;
    if (result == GF_ECANCELED) {
        upstream->receiving = false;
        upstream->stopping = false;
        receive_if_wanted(upstream);
        return;
    }
    if (result <= 0 || !take_envelopes(upstream, input)) {
        gf_upstream_end(upstream);
        return;
    }
    upstream->alive_ns = upstream->worker->core->now_ns;
    if (gf_chain_size(&upstream->conn->out) > WINDOW_SIZE)
        stall_begin(upstream);
    gf_upstream_look(upstream);
}

static void progress_done(struct gf_op *op, int result)
{
    struct gf_upstream *upstream = gf_container(op, struct gf_upstream, progress);

    (void)result; /* always GF_OK */
    upstream->alive_ns = upstream->worker->core->now_ns;
}

/* ---- the start ----------------------------------------------------------------------------- */

/* After a failure, the waiting request dials again at the next look. */
static void dial_done(struct gf_dial *dial, struct gf_socket socket)
{
    struct gf_upstream *upstream = gf_container(dial, struct gf_upstream, dial);

    if (socket.handle < 0)
        return;
    if (socket.tls)
        gf_tls_stream_watch(socket.tls, &upstream->progress);
    upstream->socket = socket;
    upstream->alive_ns = upstream->worker->core->now_ns;
    receive_if_wanted(upstream);
    gf_gate_wake(upstream->conn);
}

void gf_upstream_dial(struct gf_upstream *upstream)
{
    GF_ASSERT(upstream->socket.handle < 0);
    if (!upstream->dial.call)
        gf_dial_start(upstream->worker, &upstream->dial, upstream->seat);
}

void gf_upstream_open(struct gf_conn *conn, uint32_t seat)
{
    struct gf_upstream *upstream = gf_alloc(GF_MEMORY_OTHER, sizeof(*upstream));

    GF_ASSERT(!conn->upstream);
    *upstream = (struct gf_upstream){
        .worker = conn->worker,
        .conn = conn,
        .seat = seat,
        .socket.handle = -1,
        .alive_ns = conn->worker->core->now_ns,
        .dial.done = dial_done,
        .closed.done = close_done,
        .send.op.done = send_done,
        .flush.done = flush_done,
        .recv.op.done = recv_done,
        .progress.done = progress_done,
    };
    gf_list_push_back(&conn->worker->gate->upstreams, &upstream->link);
    conn->upstream = upstream;
    conn->attention |= GF_ATTENTION_GATE;
}
