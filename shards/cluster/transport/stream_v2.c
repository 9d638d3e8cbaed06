/* A stream that is a socket of its own, for a node of cluster version 2 or below. See stream.h. */
#include "core/alloc.h"
#include "core/tls_stream.h"
#include "shards/cluster/peers/call.h"
#include "shards/cluster/peers/state.h"
#include "shards/cluster/transport/stream.h"
#include "shards/worker.h"

struct dialled {
    struct gf_stream stream;   /* hooks NULL: it is closing */
    struct gf_peer_call *call; /* until it is open; owned */
    struct gf_socket socket;
    struct gf_op closed;

    struct gf_chain out;
    struct gf_chain leaving;
    struct gf_bytes parts[GF_CONN_SEND_PARTS];
    struct gf_send_op send;
    struct gf_op flush;

    struct gf_recv_op recv;
    struct gf_op progress; /* a part of a TLS record has arrived */
    bool is_receiving;
    bool is_stopping; /* the receive was asked to stop */
    bool is_held;
};

static struct dialled *dialled_of(const struct gf_stream *stream)
{
    return gf_container(stream, struct dialled, stream);
}

static struct gf_driver *driver_of(const struct dialled *it)
{
    return gf_socket_driver(it->socket, it->stream.worker->core);
}

/* ---- the end --------------------------------------------------------------------------------- */

static void close_done(struct gf_op *op, int result)
{
    struct dialled *it = gf_container(op, struct dialled, closed);

    (void)result; /* the handle is gone either way */
    it->stream.worker->peers->busy_count--;
    gf_socket_deinit(it->socket, it->stream.worker);
    gf_chain_clear(&it->out);
    gf_chain_clear(&it->leaving);
    gf_free(GF_MEMORY_OTHER, it);
}

/* By a reset: many short-lived clients would otherwise use up the ports in TIME_WAIT. */
static void dialled_close(struct gf_stream *stream)
{
    struct dialled *it = dialled_of(stream);
    struct gf_driver *driver = driver_of(it);

    stream->hooks = NULL;
    gf_peer_call_cancel(it->call);
    gf_core_defer_cancel(stream->worker->core, &it->flush);
    if (stream->is_open)
        driver->ops->close(driver, it->socket.handle, false, &it->closed);
    else
        close_done(&it->closed, GF_OK);
}

static void dialled_end(struct dialled *it)
{
    struct gf_stream stream = it->stream;

    dialled_close(&it->stream);
    stream.hooks->ended(stream.owner);
}

/* ---- sending --------------------------------------------------------------------------------- */

static void send_next(struct dialled *it)
{
    struct gf_driver *driver = driver_of(it);
    bool has_taken = gf_chain_empty(&it->leaving);
    uint32_t count = 0;

    if (has_taken) {
        if (gf_chain_empty(&it->out))
            return;
        it->leaving = it->out;
        it->out = (struct gf_chain){0};
        gf_chain_seal(&it->leaving);
    }
    for (struct gf_chunk *c = it->leaving.first; c && count < GF_CONN_SEND_PARTS; c = c->next)
        it->parts[count++] = gf_chunk_bytes(c);
    it->send.parts = it->parts;
    it->send.parts_count = count;
    it->send.sent = 0;
    driver->ops->send(driver, it->socket.handle, &it->send);
    if (has_taken)
        it->stream.hooks->writable(it->stream.owner);
}

/* After a failure nothing more is sent. The receive ends too, behind the bytes that did arrive. */
static void send_done(struct gf_op *op, int result)
{
    struct dialled *it = gf_container(op, struct dialled, send.op);

    if (!it->stream.hooks || result <= 0)
        return;
    gf_chain_consume(&it->leaving, it->send.sent);
    send_next(it);
}

static void flush_done(struct gf_op *op, int result)
{
    struct dialled *it = gf_container(op, struct dialled, flush);

    (void)result; /* always GF_OK */
    if (gf_chain_empty(&it->leaving))
        send_next(it);
}

static struct gf_chain *dialled_out(struct gf_stream *stream)
{
    struct dialled *it = dialled_of(stream);

    if (!gf_op_is_deferred(&it->flush))
        gf_core_defer(stream->worker->core, GF_PHASE_SEND, &it->flush);
    return &it->out;
}

static size_t dialled_unsent(const struct gf_stream *stream)
{
    return gf_chain_size(&dialled_of(stream)->out);
}

/* ---- receiving ------------------------------------------------------------------------------- */

static void dialled_hold(struct gf_stream *stream, bool holds)
{
    struct dialled *it = dialled_of(stream);
    struct gf_driver *driver = driver_of(it);

    it->is_held = holds;
    if (holds && it->is_receiving && !it->is_stopping) {
        it->is_stopping = true;
        driver->ops->recv_stop(driver, &it->recv);
    } else if (!holds && !it->is_receiving) {
        it->is_receiving = true;
        driver->ops->recv_start(driver, it->socket.handle, &it->recv);
    }
}

static void recv_done(struct gf_op *op, int result)
{
    struct dialled *it = gf_container(op, struct dialled, recv.op);

    if (!it->stream.hooks)
        return;
    if (result > 0) {
        it->stream.hooks->received(it->stream.owner,
                                   (struct gf_bytes){it->recv.data, (size_t)result});
    } else if (result == GF_ECANCELED) {
        it->is_receiving = it->is_stopping = false;
        dialled_hold(&it->stream, it->is_held);
    } else {
        dialled_end(it);
    }
}

static void progress_done(struct gf_op *op, int result)
{
    struct dialled *it = gf_container(op, struct dialled, progress);

    (void)result; /* always GF_OK */
    if (it->stream.hooks)
        it->stream.hooks->received(it->stream.owner, GF_BYTES(""));
}

static bool dialled_has_hung_up(const struct gf_stream *stream)
{
    const struct dialled *it = dialled_of(stream);

    return driver_of(it)->ops->hung_up(driver_of(it), it->socket.handle);
}

/* ---- the start ------------------------------------------------------------------------------- */

static bool dialled_is_moving_up(const struct gf_stream *stream)
{
    return dialled_of(stream)->call && gf_peer_call_is_moving_up(dialled_of(stream)->call);
}

static const struct gf_stream_ops dialled_ops = {
    .out = dialled_out,
    .unsent = dialled_unsent,
    .hold = dialled_hold,
    .close = dialled_close,
    .is_moving_up = dialled_is_moving_up,
    .has_hung_up = dialled_has_hung_up,
};

static void call_done(void *owner, const struct gf_peer_call_result *result)
{
    struct dialled *it = owner;

    it->call = NULL;
    if (result->why) {
        dialled_end(it);
        return;
    }
    it->socket = result->socket;
    if (it->socket.tls)
        gf_tls_stream_watch(it->socket.tls, &it->progress);
    it->stream.is_open = true;
    dialled_hold(&it->stream, false);
    it->stream.hooks->writable(it->stream.owner);
}

struct gf_stream *gf_stream_open_v2(struct gf_worker *worker, uint32_t seat,
                                    const struct gf_stream_hooks *hooks, void *owner)
{
    struct gf_callee callee = {.purpose = GF_PURPOSE_CLIENT, .seat = seat};
    struct dialled *it = gf_alloc(GF_MEMORY_OTHER, sizeof(*it));

    *it = (struct dialled){
        .stream = {.ops = &dialled_ops, .worker = worker, .hooks = hooks, .owner = owner},
        .socket.handle = -1,
        .closed.done = close_done,
        .send.op.done = send_done,
        .flush.done = flush_done,
        .recv.op.done = recv_done,
        .progress.done = progress_done,
    };
    worker->peers->busy_count++;
    it->call = gf_peer_call_start(worker->peers, &callee, call_done, it);
    return &it->stream;
}
