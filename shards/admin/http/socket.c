/* See socket.h. */
#include "shards/admin/http/socket.h"

#include "core/text.h"
#include "core/tls_stream.h"
#include "shards/server.h"
#include "shards/worker.h"

static struct gf_driver *driver_of(const struct gf_http_socket *socket)
{
    return socket->tls ? socket->tls : socket->worker->core->driver;
}

static void owner_wake(struct gf_http_socket *socket)
{
    gf_core_defer_once(socket->worker->core, GF_PHASE_WORK, socket->wake);
}

/* ---- receiving ------------------------------------------------------------------------------- */

void gf_http_socket_balance(struct gf_http_socket *socket)
{
    bool wants_input;

    if (socket->is_stopping || socket->has_ended || socket->is_closing)
        return;
    if (socket->is_in_hello && !socket->is_receiving) {
        socket->tls =
            gf_tls_stream_create(socket->worker->server->tls, socket->handle, &socket->in);
        socket->is_in_hello = false;
    }
    wants_input = !socket->is_in_hello && socket->in.size < GF_CONN_IN_HIGH;
    if (wants_input && !socket->is_receiving) {
        socket->is_receiving = true;
        driver_of(socket)->ops->recv_start(driver_of(socket), socket->handle, &socket->recv);
    } else if (!wants_input && socket->is_receiving) {
        socket->is_stopping = true;
        driver_of(socket)->ops->recv_stop(driver_of(socket), &socket->recv);
    }
}

static void recv_done(struct gf_op *op, int result)
{
    struct gf_http_socket *socket = gf_container(op, struct gf_http_socket, recv.op);
    const char *data = socket->recv.data;

    owner_wake(socket);
    if (result <= 0) {
        socket->is_receiving = socket->is_stopping = false;
        socket->has_ended = result != GF_ECANCELED;
        socket->is_broken |= socket->has_ended && result < 0;
        return;
    }
    if (!socket->has_spoken && !socket->is_sending)
        socket->is_in_hello =
            data[0] == GF_TLS_FIRST_BYTE && socket->worker->settings.tls_port != 0;
    socket->has_spoken = true;
    if (gf_buf_append(&socket->in, (struct gf_bytes){data, (size_t)result}) != GF_OK)
        socket->is_broken = true;
}

struct gf_bytes gf_http_socket_input(const struct gf_http_socket *socket)
{
    return socket->is_in_hello ? GF_BYTES("") : gf_buf_bytes(&socket->in);
}

void gf_http_socket_consume(struct gf_http_socket *socket, size_t size)
{
    if (size == socket->in.size)
        gf_buf_deinit(&socket->in);
    else if (size > 0)
        gf_buf_consume(&socket->in, size);
}

/* ---- sending --------------------------------------------------------------------------------- */

static void stall_start(struct gf_http_socket *socket)
{
    uint64_t timeout_s = socket->worker->settings.client_request_timeout;

    socket->sent_size = socket->send.sent;
    if (timeout_s > 0)
        gf_timer_start(socket->worker->core, &socket->stall, timeout_s * 1000000000u);
}

static void stall_fired(struct gf_timer *timer)
{
    struct gf_http_socket *socket = gf_container(timer, struct gf_http_socket, stall);

    socket->is_broken |= socket->send.sent == socket->sent_size;
    stall_start(socket);
    owner_wake(socket);
}

void gf_http_socket_send(struct gf_http_socket *socket, struct gf_buf *head, struct gf_buf *body)
{
    GF_ASSERT(!socket->is_sending && !socket->is_closing && !socket->is_broken);
    socket->leaving[0] = *head;
    socket->leaving[1] = *body;
    *head = *body = (struct gf_buf){0};
    if (socket->is_in_hello || (socket->tls && gf_tls_stream_is_in_handshake(socket->tls))) {
        socket->is_broken = true;
        owner_wake(socket);
        return;
    }
    socket->send.parts = socket->parts;
    socket->send.parts_count = 0;
    socket->send.sent = 0;
    for (size_t i = 0; i < GF_COUNT(socket->leaving); i++) {
        if (socket->leaving[i].size > 0)
            socket->parts[socket->send.parts_count++] = gf_buf_bytes(&socket->leaving[i]);
    }
    socket->is_sending = true;
    stall_start(socket);
    driver_of(socket)->ops->send(driver_of(socket), socket->handle, &socket->send);
}

static void leaving_free(struct gf_http_socket *socket)
{
    for (size_t i = 0; i < GF_COUNT(socket->leaving); i++)
        gf_buf_deinit(&socket->leaving[i]);
}

static void send_done(struct gf_op *op, int result)
{
    struct gf_http_socket *socket = gf_container(op, struct gf_http_socket, send.op);

    socket->is_sending = false;
    socket->is_broken |= result < 0;
    gf_timer_stop(socket->worker->core, &socket->stall);
    leaving_free(socket);
    owner_wake(socket);
}

/* ---- its life -------------------------------------------------------------------------------- */

void gf_http_socket_close(struct gf_http_socket *socket, bool linger)
{
    GF_ASSERT(!socket->is_closing);
    socket->is_closing = true;
    driver_of(socket)->ops->close(driver_of(socket), socket->handle, linger, &socket->close);
}

static void close_done(struct gf_op *op, int result)
{
    struct gf_http_socket *socket = gf_container(op, struct gf_http_socket, close);
    const char *failure = socket->tls ? gf_tls_stream_failure(socket->tls) : NULL;

    (void)result; /* the handle is gone either way */
    if (failure) {
        socket->worker->counters.tls_failures++;
        gf_incident_log(socket->worker, GF_INCIDENT_TLS,
                        "a client of http-port has failed in TLS: %s", failure);
    }
    socket->is_closed = true;
    owner_wake(socket);
}

void gf_http_socket_init(struct gf_http_socket *socket, struct gf_worker *worker, int handle,
                         struct gf_op *wake)
{
    *socket = (struct gf_http_socket){
        .worker = worker,
        .wake = wake,
        .handle = handle,
        .stall.fired = stall_fired,
        .recv.op.done = recv_done,
        .send.op.done = send_done,
        .close.done = close_done,
    };
}

void gf_http_socket_deinit(struct gf_http_socket *socket)
{
    GF_ASSERT(socket->is_closed && !socket->is_sending);
    if (socket->tls)
        socket->tls->ops->destroy(socket->tls);
    gf_buf_deinit(&socket->in);
    leaving_free(socket);
}
