/* Closes a connection, at once or after its last answers.
 *
 *     OPEN --> DRAINING --> CLOSING --> CLOSED
 *       '--------------------^
 */
#include "core/assert.h"
#include "core/core.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/clients/conn_log.h"
#include "shards/execution/clients/encryption.h"
#include "shards/worker.h"

static void tell_leaving(struct gf_conn *conn)
{
    const struct gf_conn_hooks *hooks = conn->worker->conn_hooks;

    for (size_t i = 0; i < hooks->leave_count; i++)
        hooks->leave[i](conn);
}

static void conn_closed_done(struct gf_op *op, int result)
{
    struct gf_conn *conn = gf_container(op, struct gf_conn, closed);

    (void)result; /* closing cannot fail in a way that matters here: the handle is gone */
    GF_ASSERT(conn->state == GF_CONN_CLOSING);
    GF_ASSERT(!conn->receiving);
    GF_ASSERT(!conn->sending);
    if (conn->session.tls)
        gf_encryption_end(conn);
    gf_conn_forget(conn);
}

static void conn_close_now(struct gf_conn *conn, bool linger)
{
    struct gf_core *core = conn->worker->core;

    GF_ASSERT(conn->state == GF_CONN_OPEN || conn->state == GF_CONN_DRAINING);
    gf_conn_log(conn, GF_INCIDENT_CONNECTION, "disconnected");
    conn->state = GF_CONN_CLOSING;
    tell_leaving(conn);
    gf_conn_uncork(conn);
    gf_core_defer_cancel(core, &conn->flush);
    gf_core_defer_cancel(core, &conn->resume);
    gf_chain_clear(&conn->out);
    if (!gf_link_is_free(&conn->settle.link)) {
        gf_durable_cancel(&conn->settle);
        gf_chain_clear(&conn->leaving);
        conn->sending = false;
    }
    conn->closed.done = conn_closed_done;
    conn->driver->ops->close(conn->driver, conn->handle, linger, &conn->closed);
}

/* Whether the client is owed something when the connection ends now. A blocked command does not
 * count, since its keys may never come. */
static bool loses_answers(const struct gf_conn *conn)
{
    uint32_t waiting = conn->blocked ? 1 : 0;

    return gf_conn_output_size(conn) > 0 || conn->requests_count > waiting || conn->pins > 0 ||
           conn->in.size > 0 || conn->order.waves;
}

void gf_conn_close(struct gf_conn *conn, bool after_reply)
{
    struct gf_driver *driver = conn->driver;

    if (conn->state == GF_CONN_CLOSING || conn->state == GF_CONN_CLOSED)
        return;
    if (!after_reply) {
        conn_close_now(conn, !loses_answers(conn));
        return;
    }
    if (conn->state == GF_CONN_DRAINING)
        return;
    conn->state = GF_CONN_DRAINING;
    tell_leaving(conn);
    conn->in_since_ns = conn->worker->core->now_ns;
    if (conn->receiving && !conn->stopping_recv) {
        conn->stopping_recv = true;
        driver->ops->recv_stop(driver, &conn->recv);
    }
    gf_conn_flush_later(conn);
}

void gf_conn_close_if_drained(struct gf_conn *conn)
{
    if (conn->state == GF_CONN_DRAINING && conn->requests_count == 0 && conn->pins == 0 &&
        !conn->sending && gf_chain_empty(&conn->out))
        conn_close_now(conn, true);
}
