/* See bridge.h. */
#include "shards/services/outbound/bridge.h"

#include <string.h>

#include "core/text.h"
#include "shards/worker.h"

#define PIECE_SIZE (64u << 10) /* of commands, in one turn */

static void owner_wake(struct gf_bridge *bridge)
{
    gf_core_defer_once(bridge->core, GF_PHASE_WORK, bridge->wake);
}

static void recv_end(struct gf_bridge *bridge, int result)
{
    struct gf_recv_op *recv = bridge->recv;

    bridge->recv = NULL;
    recv->op.done(&recv->op, result);
}

static void send_end(struct gf_bridge *bridge, int result)
{
    struct gf_send_op *send = bridge->send;

    bridge->send = NULL;
    send->op.done(&send->op, result);
}

/* ---- commands -------------------------------------------------------------------------------- */

void gf_bridge_submit(struct gf_bridge *bridge, struct gf_buf *commands, uint32_t count)
{
    GF_ASSERT(bridge->commands.size == 0 || bridge->owed_count == 0);
    gf_buf_deinit(&bridge->commands);
    bridge->commands = *commands;
    bridge->delivered_size = 0;
    bridge->owed_count += count;
    *commands = (struct gf_buf){0};
}

static void piece_deliver(struct gf_bridge *bridge)
{
    struct gf_bytes rest = gf_text_skip(gf_buf_bytes(&bridge->commands), bridge->delivered_size);
    struct gf_bytes piece = gf_text_head(rest, PIECE_SIZE);

    bridge->delivered_size += piece.size;
    bridge->recv->data = piece.data;
    bridge->recv->op.done(&bridge->recv->op, (int)piece.size);
    if (piece.size == rest.size)
        gf_buf_deinit(&bridge->commands);
    owner_wake(bridge);
}

void gf_bridge_deliver(struct gf_bridge *bridge, bool is_last)
{
    if (!bridge->recv)
        return;
    if (bridge->recv_stops)
        recv_end(bridge, GF_ECANCELED);
    else if (bridge->commands.size > 0)
        piece_deliver(bridge);
    else if (is_last)
        recv_end(bridge, 0);
}

/* ---- replies --------------------------------------------------------------------------------- */

/* Replies that are dropped are still counted, so that all commands run. */
static void part_collect(struct gf_bridge *bridge, struct gf_bytes part, size_t size_max)
{
    size_t size = bridge->replies.size + part.size;

    if (bridge->has_overflowed || size > size_max ||
        !gf_maxmemory_may_reply(bridge->conn->worker, size) ||
        gf_buf_append(&bridge->replies, part) != GF_OK) {
        gf_buf_deinit(&bridge->replies);
        bridge->whole_size = 0;
        bridge->has_overflowed = true;
    }
    while ((size = gf_resp_scan(&bridge->scanner, part)) > 0) {
        part = gf_text_skip(part, size);
        bridge->owed_count -= bridge->owed_count > 0;
        if (!bridge->has_overflowed)
            bridge->whole_size = bridge->replies.size - part.size;
    }
}

void gf_bridge_collect(struct gf_bridge *bridge, size_t size_max)
{
    for (struct gf_send_op *send = bridge->send; send && send->parts_count > 0; send->parts++) {
        if (send->parts->size > 0)
            part_collect(bridge, *send->parts, size_max);
        send->sent += send->parts->size;
        send->parts_count--;
    }
}

void gf_bridge_confirm(struct gf_bridge *bridge)
{
    if (bridge->send && bridge->send->parts_count == 0)
        send_end(bridge, bridge->send->sent < INT32_MAX ? (int)bridge->send->sent : INT32_MAX);
}

struct gf_bytes gf_bridge_replies(const struct gf_bridge *bridge)
{
    return gf_text_head(gf_buf_bytes(&bridge->replies), bridge->whole_size);
}

void gf_bridge_consume(struct gf_bridge *bridge)
{
    if (bridge->whole_size == bridge->replies.size)
        gf_buf_deinit(&bridge->replies);
    else if (bridge->whole_size > 0)
        gf_buf_consume(&bridge->replies, bridge->whole_size);
    bridge->whole_size = 0;
    bridge->has_overflowed = false;
}

struct gf_buf gf_bridge_take_replies(struct gf_bridge *bridge)
{
    struct gf_buf replies = bridge->replies;

    bridge->replies = (struct gf_buf){0};
    bridge->whole_size = 0;
    return replies;
}

/* ---- the driver ------------------------------------------------------------------------------ */

static struct gf_bridge *bridge_woken(struct gf_driver *driver)
{
    struct gf_bridge *bridge = gf_container(driver, struct gf_bridge, driver);

    owner_wake(bridge);
    return bridge;
}

static void driver_recv_start(struct gf_driver *driver, int handle, struct gf_recv_op *op)
{
    struct gf_bridge *bridge = bridge_woken(driver);

    (void)handle; /* it is the socket's */
    bridge->recv = op;
    bridge->recv_stops = false;
}

static void driver_recv_stop(struct gf_driver *driver, struct gf_recv_op *op)
{
    (void)op; /* there is only one */
    bridge_woken(driver)->recv_stops = true;
}

static void driver_send(struct gf_driver *driver, int handle, struct gf_send_op *op)
{
    (void)handle; /* it is the socket's */
    bridge_woken(driver)->send = op;
}

static void driver_close(struct gf_driver *driver, int handle, bool linger, struct gf_op *op)
{
    struct gf_bridge *bridge = bridge_woken(driver);

    (void)handle; /* it is the socket's */
    bridge->close = op;
    bridge->lingers = linger;
}

static bool driver_hung_up(struct gf_driver *driver, int handle)
{
    driver = gf_core_here()->driver;
    return handle >= 0 && driver->ops->hung_up(driver, handle);
}

static const struct gf_driver_ops driver_ops = {
    .name = "bridge",
    .recv_start = driver_recv_start,
    .recv_stop = driver_recv_stop,
    .send = driver_send,
    .close = driver_close,
    .hung_up = driver_hung_up,
};

void gf_bridge_init(struct gf_bridge *bridge, struct gf_core *core, struct gf_op *wake)
{
    *bridge = (struct gf_bridge){.driver.ops = &driver_ops, .core = core, .wake = wake};
}

void gf_bridge_open(struct gf_bridge *bridge, struct gf_worker *worker, struct gf_op *wake)
{
    struct gf_session session = gf_session_begin(worker);

    session.user = GF_USER_UNCHECKED;
    session.authenticated = session.is_internal = session.runs_own_commands = true;
    session.no_evict = true;
    session.peer = gf_text_copy("internal:0");
    session.local = gf_text_copy("internal:0");
    gf_bridge_init(bridge, worker->core, wake);
    bridge->conn = gf_conn_open_on(worker, &bridge->driver, -1, &session);
}

void gf_bridge_deinit(struct gf_bridge *bridge)
{
    if (bridge->send)
        send_end(bridge, GF_ECANCELED);
    if (bridge->recv)
        recv_end(bridge, GF_ECANCELED);
    bridge->conn->driver = bridge->core->driver;
    bridge->close->done(bridge->close, GF_OK);
    gf_buf_deinit(&bridge->commands);
    gf_buf_deinit(&bridge->replies);
}
