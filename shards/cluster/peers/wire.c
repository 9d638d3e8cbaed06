/* A socket to a peer. See wire.h. */
#include "shards/cluster/peers/wire.h"

#include "core/tls_stream.h"
#include "shards/cluster/peers/state.h"

#define EARLY_SIZE_MAX 4096u /* of TLS, before this end has answered: a hello */

static struct gf_driver *driver_of(const struct gf_wire *wire)
{
    return gf_socket_driver(wire->socket, wire->peers->core);
}

static void wire_begin(struct gf_wire *wire)
{
    struct gf_driver *driver = driver_of(wire);

    if (wire->socket.tls) {
        gf_tls_stream_set_wide(wire->socket.tls, true);
        gf_tls_stream_watch(wire->socket.tls, &wire->progress);
    }
    wire->state = GF_WIRE_OPEN;
    wire->receiving = true;
    driver->ops->recv_start(driver, wire->socket.handle, &wire->recv);
}

static void wire_free(struct gf_wire *wire)
{
    gf_core_defer_cancel(wire->peers->core, &wire->flush);
    wire->peers->busy_count--;
    gf_buf_deinit(&wire->in);
    gf_chain_clear(&wire->output.out);
    gf_chain_clear(&wire->leaving);
    gf_free(GF_MEMORY_OTHER, wire);
}

static void wire_close_done(struct gf_op *op, int result)
{
    struct gf_wire *wire = gf_container(op, struct gf_wire, closed);

    (void)result; /* the handle is gone either way */
    gf_socket_deinit(wire->socket, wire->peers->worker);
    wire_free(wire);
}

void gf_wire_close(struct gf_wire *wire)
{
    struct gf_driver *driver;

    if (!wire || wire->state == GF_WIRE_CLOSING)
        return;
    driver = driver_of(wire);
    driver->ops->close(driver, wire->socket.handle, wire->state == GF_WIRE_FINISHING,
                       &wire->closed);
    wire->state = GF_WIRE_CLOSING;
    wire->hooks = NULL;
}

static void wire_break(struct gf_wire *wire, const char *why)
{
    const struct gf_wire_hooks *hooks = wire->hooks;

    gf_wire_close(wire);
    if (hooks)
        hooks->broken(wire->owner, why);
}

/* Completes a switch, a finish or a release, if nothing is in flight any more. */
static void wire_settle(struct gf_wire *wire)
{
    if (wire->state == GF_WIRE_SWITCHING && !wire->receiving && gf_chain_empty(&wire->leaving)) {
        wire->socket.tls = gf_tls_stream_create_psk(&wire->psk, &wire->peers->handshakes,
                                                    wire->socket.handle, &wire->in);
        wire_begin(wire);
        wire->output.wake(&wire->output);
    }
    if (!gf_chain_empty(&wire->leaving) || !gf_chain_empty(&wire->output.out))
        return;
    if (wire->state == GF_WIRE_FINISHING) {
        gf_wire_close(wire);
    } else if (wire->state == GF_WIRE_RELEASING && !wire->receiving) {
        if (wire->socket.tls) {
            gf_tls_stream_set_wide(wire->socket.tls, false);
            gf_tls_stream_watch(wire->socket.tls, NULL);
        }
        wire->hooks->released(wire->owner, wire->socket);
        wire_free(wire);
    }
}

void gf_wire_finish(struct gf_wire *wire)
{
    GF_ASSERT(wire->state == GF_WIRE_OPEN);
    wire->state = GF_WIRE_FINISHING;
    wire->hooks = NULL;
    wire_settle(wire);
}

void gf_wire_release(struct gf_wire *wire)
{
    struct gf_driver *driver = driver_of(wire);

    GF_ASSERT(wire->state == GF_WIRE_OPEN);
    wire->state = GF_WIRE_RELEASING;
    driver->ops->recv_stop(driver, &wire->recv);
}

/* ---- sending ------------------------------------------------------------------------------- */

static void wire_wake(struct gf_lane_owner *output)
{
    struct gf_wire *wire = gf_container(output, struct gf_wire, output);

    gf_core_defer_once(wire->peers->core, GF_PHASE_LAST, &wire->flush);
}

struct gf_chain *gf_wire_out(struct gf_wire *wire)
{
    wire_wake(&wire->output);
    return &wire->output.out;
}

static void wire_send(struct gf_wire *wire)
{
    struct gf_driver *driver = driver_of(wire);
    uint32_t count = 0;

    for (struct gf_chunk *chunk = wire->leaving.first;
         chunk && chunk->used > 0 && count < GF_SEND_PARTS_MAX; chunk = chunk->next)
        wire->parts[count++] = (struct gf_bytes){.data = chunk->data, .size = chunk->used};
    wire->send.parts = wire->parts;
    wire->send.parts_count = count;
    wire->send.sent = 0;
    wire->stuck_ns = 0;
    driver->ops->send(driver, wire->socket.handle, &wire->send);
}

static void wire_send_done(struct gf_op *op, int result)
{
    struct gf_wire *wire = gf_container(op, struct gf_wire, send.op);

    if (result <= 0 || wire->state == GF_WIRE_CLOSING) {
        wire_break(wire, GF_WIRE_HUNG_UP);
        return;
    }
    gf_chain_consume(&wire->leaving, wire->send.sent);
    if (gf_chain_empty(&wire->leaving) && wire->hooks && wire->hooks->sent)
        wire->hooks->sent(wire->owner);
    if (!gf_chain_empty(&wire->leaving))
        wire_send(wire);
    else if (!gf_chain_empty(&wire->output.out) && wire->state != GF_WIRE_SWITCHING)
        wire_wake(&wire->output);
    else
        wire_settle(wire);
}

static void wire_flush(struct gf_op *op, int result)
{
    struct gf_wire *wire = gf_container(op, struct gf_wire, flush);

    (void)result; /* always GF_OK */
    if (wire->state == GF_WIRE_CLOSING || wire->state == GF_WIRE_SWITCHING ||
        !gf_chain_empty(&wire->leaving) || gf_chain_empty(&wire->output.out))
        return;
    wire->leaving = wire->output.out;
    wire->output.out = (struct gf_chain){0};
    gf_chain_seal(&wire->leaving);
    wire_send(wire);
}

void gf_wire_encrypt(struct gf_wire *wire, const struct gf_tls_psk *psk)
{
    struct gf_driver *driver = driver_of(wire);
    bool is_sending = !gf_chain_empty(&wire->leaving);

    GF_ASSERT(wire->state == GF_WIRE_OPEN && !wire->socket.tls);
    wire->state = GF_WIRE_SWITCHING;
    wire->psk = *psk;
    gf_chain_splice(&wire->leaving, &wire->output.out);
    gf_chain_seal(&wire->leaving);
    if (!is_sending && !gf_chain_empty(&wire->leaving))
        wire_send(wire);
    driver->ops->recv_stop(driver, &wire->recv);
}

/* ---- receiving ----------------------------------------------------------------------------- */

/* Takes what it delivers off `rest`. After any frame the wire may have another owner, or none. */
static const char *wire_deliver(struct gf_wire *wire, struct gf_bytes *rest)
{
    const char *fault = NULL;

    while (!fault && rest->size > 0 && wire->hooks) {
        struct gf_frame frame;
        int size = (int)rest->size;

        if (wire->state == GF_WIRE_SWITCHING && rest->size <= EARLY_SIZE_MAX)
            return NULL;
        if (wire->state != GF_WIRE_OPEN)
            return "it speaks out of turn";
        if (wire->hooks->bytes) {
            fault = wire->hooks->bytes(wire->owner, *rest);
        } else {
            size = gf_frame_parse(*rest, &frame);
            if (size <= 0)
                return size == 0 ? NULL : "it does not speak like a node of a cluster";
            fault = wire->hooks->frame(wire->owner, &frame);
        }
        *rest = (struct gf_bytes){.data = rest->data + size, .size = rest->size - (size_t)size};
    }
    return fault;
}

static void wire_take(struct gf_wire *wire, struct gf_bytes bytes)
{
    struct gf_buf joined = wire->in;
    const char *fault;

    wire->silent_ns = 0;
    wire->in = (struct gf_buf){0};
    if (joined.size > 0) {
        gf_buf_add(&joined, bytes);
        bytes = (struct gf_bytes){.data = joined.data, .size = joined.size};
    }
    fault = wire_deliver(wire, &bytes);
    if (fault)
        wire_break(wire, fault);
    else if (bytes.size > 0 && wire->hooks)
        gf_buf_add(&wire->in, bytes);
    gf_buf_deinit(&joined);
}

static void wire_recv_done(struct gf_op *op, int result)
{
    struct gf_wire *wire = gf_container(op, struct gf_wire, recv.op);

    if (result > 0) {
        wire_take(wire, (struct gf_bytes){.data = wire->recv.data, .size = (size_t)result});
        return;
    }
    wire->receiving = false;
    if ((wire->state == GF_WIRE_RELEASING || wire->state == GF_WIRE_SWITCHING) &&
        result == GF_ECANCELED)
        wire_settle(wire);
    else
        wire_break(wire, GF_WIRE_HUNG_UP);
}

static void wire_progress_done(struct gf_op *op, int result)
{
    struct gf_wire *wire = gf_container(op, struct gf_wire, progress);
    const char *fault = NULL;

    (void)result; /* always GF_OK */
    wire->silent_ns = 0;
    if (wire->hooks && wire->hooks->bytes)
        fault = wire->hooks->bytes(wire->owner, GF_BYTES(""));
    if (fault)
        wire_break(wire, fault);
}

struct gf_wire *gf_wire_open(struct gf_peers *peers, struct gf_socket socket)
{
    struct gf_wire *wire = gf_alloc(GF_MEMORY_OTHER, sizeof(*wire));

    *wire = (struct gf_wire){
        .peers = peers,
        .socket = socket,
        .output.wake = wire_wake,
        .recv.op.done = wire_recv_done,
        .progress.done = wire_progress_done,
        .send.op.done = wire_send_done,
        .flush.done = wire_flush,
        .closed.done = wire_close_done,
    };
    peers->busy_count++;
    wire_begin(wire);
    return wire;
}

void gf_wire_tick(struct gf_wire *wire, uint64_t limit_ns, bool is_excused)
{
    size_t sent =
        wire->send.sent + (wire->socket.tls ? gf_tls_stream_piece_sent(wire->socket.tls) : 0);
    bool is_stuck = !gf_chain_empty(&wire->leaving) && sent == wire->stuck_at;

    wire->stuck_at = sent;
    wire->stuck_ns = is_stuck && !is_excused ? wire->stuck_ns + wire->peers->tick_ns : 0;
    wire->silent_ns = is_excused ? 0 : wire->silent_ns + wire->peers->tick_ns;
    if (wire->silent_ns > limit_ns)
        wire_break(wire, "it is silent");
    else if (wire->stuck_ns > limit_ns)
        wire_break(wire, "it does not read");
}
