/* See outbound.h. */
#include "shards/services/outbound/outbound.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "core/tls_stream.h"
#include "shards/base/settings/replicaof.h"
#include "shards/cluster/peers/host.h"
#include "shards/cluster/peers/identity.h"
#include "shards/execution/clients/encryption.h"
#include "shards/server.h"
#include "shards/worker.h"

#define LOOK_UP_FIRST_NS 1000000u
#define LOOK_UP_LAST_NS 250000000u

static struct gf_driver *driver_of(const struct gf_outbound *outbound)
{
    return outbound->stream ? outbound->stream : outbound->worker->core->driver;
}

static void owner_wake(struct gf_outbound *outbound)
{
    gf_core_defer_once(outbound->worker->core, GF_PHASE_WORK, outbound->wake);
}

static void state_enter(struct gf_outbound *outbound, enum gf_outbound_state state)
{
    outbound->state = state;
    owner_wake(outbound);
}

static void failure_note(struct gf_outbound *outbound, const char *why)
{
    if (outbound->state != GF_OUTBOUND_CLOSING)
        snprintf(outbound->failure, sizeof(outbound->failure), "%s", why);
}

static void outbound_fail(struct gf_outbound *outbound, const char *why)
{
    failure_note(outbound, why);
    gf_outbound_close(outbound);
}

/* ---- opening --------------------------------------------------------------------------------- */

static void connect_start(struct gf_outbound *outbound, const char *ip)
{
    struct gf_driver *driver = driver_of(outbound);

    outbound->state = GF_OUTBOUND_CONNECTING;
    driver->ops->connect(driver, ip, outbound->port, &outbound->connect);
}

static void connect_done(struct gf_op *op, int result)
{
    struct gf_outbound *outbound = gf_container(op, struct gf_outbound, connect);
    struct gf_driver *driver = driver_of(outbound);

    if (result < 0) {
        failure_note(outbound, result == GF_EMFILE ? gf_error_text(result) : "cannot connect");
        state_enter(outbound, GF_OUTBOUND_CLOSED);
    } else if (outbound->state == GF_OUTBOUND_CLOSING) {
        driver->ops->close(driver, result, false, &outbound->close);
    } else {
        outbound->handle = result;
        outbound->was_open = true;
        if (outbound->tls)
            outbound->stream = gf_tls_stream_create_client(outbound->tls, result);
        state_enter(outbound, GF_OUTBOUND_OPEN);
        gf_outbound_advance(outbound);
    }
}

static void look_up_fired(struct gf_timer *timer)
{
    struct gf_outbound *outbound = gf_container(timer, struct gf_outbound, look_up);
    struct gf_driver *driver = driver_of(outbound);
    char ip[GF_ADDRESS_TEXT_MAX];

    if (gf_host_is_numeric(outbound->host)) {
        connect_start(outbound, outbound->host);
    } else if (driver->ops->look_up && driver->ops->look_up(driver, outbound->host, ip)) {
        connect_start(outbound, ip);
    } else {
        gf_timer_start(outbound->worker->core, timer, outbound->look_up_ns);
        if (outbound->look_up_ns < LOOK_UP_LAST_NS)
            outbound->look_up_ns *= 2;
    }
}

void gf_outbound_open(struct gf_outbound *outbound, struct gf_bytes host, uint16_t port)
{
    bool has_tls = outbound->needs_tls || outbound->worker->settings.tls_replication;

    GF_ASSERT(outbound->state == GF_OUTBOUND_CLOSED && !outbound->host[0]);
    outbound->state = GF_OUTBOUND_LOOKING_UP;
    if (host.size == 0 || host.size >= sizeof(outbound->host) || !gf_host_is_valid(host)) {
        outbound_fail(outbound, "that is no host name");
    } else if (has_tls && !driver_of(outbound)->ops->task_start) {
        outbound_fail(outbound, "this I/O driver has no thread for handshakes");
    } else {
        memcpy(outbound->host, host.data, host.size);
        outbound->port = port;
        if (has_tls)
            outbound->tls = gf_encryption_create_client(outbound->worker, outbound->host);
        look_up_fired(&outbound->look_up);
    }
}

void gf_outbound_open_stored(struct gf_outbound *outbound, const struct gf_source_address *address)
{
    const struct gf_identity *identity = outbound->worker->server->identity;

    GF_ASSERT(outbound->state == GF_OUTBOUND_CLOSED);
    if (identity && identity->membership.copy_of != 0)
        snprintf(
            outbound->failure, sizeof(outbound->failure),
            "a copied cluster calls nobody; if it was moved, use --cluster-moved-from %" PRIu64,
            identity->membership.copy_of);
    else
        gf_outbound_open(outbound, gf_bytes_of(address->host), address->port);
}

/* ---- bytes ----------------------------------------------------------------------------------- */

static void recv_balance(struct gf_outbound *outbound, struct gf_driver *driver)
{
    bool wants_input = outbound->in.size < GF_OUTBOUND_IN_HIGH;

    if (wants_input && !outbound->is_receiving) {
        outbound->is_receiving = true;
        driver->ops->recv_start(driver, outbound->handle, &outbound->recv);
    } else if (!wants_input && outbound->is_receiving && !outbound->is_stopping) {
        outbound->is_stopping = true;
        driver->ops->recv_stop(driver, &outbound->recv);
    }
}

static void recv_done(struct gf_op *op, int result)
{
    struct gf_outbound *outbound = gf_container(op, struct gf_outbound, recv.op);
    struct gf_bytes bytes = {.data = outbound->recv.data, .size = result > 0 ? (size_t)result : 0};

    outbound->moved_size += bytes.size;
    if (result <= 0) {
        outbound->is_receiving = outbound->is_stopping = false;
        if (result != GF_ECANCELED)
            outbound_fail(outbound, result == 0 ? "the other server has closed the connection"
                                                : "the connection is broken");
    } else if (outbound->state == GF_OUTBOUND_OPEN &&
               gf_buf_append(&outbound->in, bytes) != GF_OK) {
        outbound_fail(outbound, gf_error_text(GF_ENOMEM));
    }
    gf_outbound_advance(outbound);
    owner_wake(outbound);
}

static void send_start(struct gf_outbound *outbound, struct gf_driver *driver)
{
    uint32_t count = 0;

    gf_chain_splice(&outbound->leaving, &outbound->out);
    if (gf_chain_empty(&outbound->leaving))
        return;
    gf_chain_seal(&outbound->leaving);
    for (const struct gf_chunk *chunk = outbound->leaving.first;
         chunk && count < GF_COUNT(outbound->parts); chunk = chunk->next) {
        outbound->parts[count] = gf_chunk_bytes(chunk);
        count += outbound->parts[count].size > 0;
    }
    outbound->send.parts = outbound->parts;
    outbound->send.parts_count = count;
    outbound->is_sending = true;
    driver->ops->send(driver, outbound->handle, &outbound->send);
}

/* After a failure nothing more is sent. The receive ends by itself, with the last words of the
 * other server. */
static void send_done(struct gf_op *op, int result)
{
    struct gf_outbound *outbound = gf_container(op, struct gf_outbound, send.op);

    if (result < 0)
        return;
    gf_chain_consume(&outbound->leaving, outbound->send.sent);
    outbound->moved_size += outbound->send.sent;
    outbound->send.sent = 0;
    outbound->is_sending = false;
    gf_outbound_advance(outbound);
    owner_wake(outbound);
}

void gf_outbound_advance(struct gf_outbound *outbound)
{
    if (outbound->state != GF_OUTBOUND_OPEN)
        return;
    recv_balance(outbound, driver_of(outbound));
    if (!outbound->is_sending)
        send_start(outbound, driver_of(outbound));
}

uint64_t gf_outbound_progress(const struct gf_outbound *outbound)
{
    return outbound->was_open + outbound->moved_size + outbound->send.sent;
}

/* ---- closing --------------------------------------------------------------------------------- */

void gf_outbound_close(struct gf_outbound *outbound)
{
    struct gf_driver *driver;

    if (outbound->state == GF_OUTBOUND_CLOSED || outbound->state == GF_OUTBOUND_CLOSING)
        return;
    if (outbound->state == GF_OUTBOUND_LOOKING_UP) {
        gf_timer_stop(outbound->worker->core, &outbound->look_up);
        state_enter(outbound, GF_OUTBOUND_CLOSED);
        return;
    }
    driver = driver_of(outbound);
    outbound->state = GF_OUTBOUND_CLOSING;
    if (outbound->was_open)
        driver->ops->close(driver, outbound->handle, true, &outbound->close);
    else if (driver->ops->connect_stop)
        driver->ops->connect_stop(driver, &outbound->connect);
}

static void close_done(struct gf_op *op, int result)
{
    struct gf_outbound *outbound = gf_container(op, struct gf_outbound, close);
    const char *failure = outbound->stream ? gf_tls_stream_failure(outbound->stream) : NULL;

    (void)result; /* the handle is gone either way */
    if (failure && outbound->failure[0])
        snprintf(outbound->failure, sizeof(outbound->failure), "TLS: %.380s",
                 gf_tls_client_failure(outbound->tls, failure));
    state_enter(outbound, GF_OUTBOUND_CLOSED);
}

void gf_outbound_init(struct gf_outbound *outbound, struct gf_worker *worker, struct gf_op *wake)
{
    *outbound = (struct gf_outbound){
        .worker = worker,
        .wake = wake,
        .look_up_ns = LOOK_UP_FIRST_NS,
        .look_up.fired = look_up_fired,
        .connect.done = connect_done,
        .close.done = close_done,
        .recv.op.done = recv_done,
        .send.op.done = send_done,
    };
}

void gf_outbound_deinit(struct gf_outbound *outbound)
{
    GF_ASSERT(outbound->state == GF_OUTBOUND_CLOSED);
    if (outbound->stream)
        outbound->stream->ops->destroy(outbound->stream);
    gf_tls_destroy(outbound->tls);
    gf_buf_deinit(&outbound->in);
    gf_chain_clear(&outbound->out);
    gf_chain_clear(&outbound->leaving);
    *outbound = (struct gf_outbound){0};
}
