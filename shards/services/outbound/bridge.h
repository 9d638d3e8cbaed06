/* The driver under a connection whose client is inside the server. To the other rooms, that is an
 * ordinary connection: it receives the commands that are put in here, and sends its replies here.
 *
 * Whatever the connection starts defers `wake`. Its operations end only in the calls below.
 * So on each wake the owner calls gf_bridge_deinit if `close` is set; otherwise gf_bridge_collect,
 * gf_bridge_confirm and gf_bridge_deliver. It ends the connection with gf_conn_close.
 */
#pragma once

#include "core/driver.h"
#include "shards/cluster/transport/resp.h"

struct gf_conn;
struct gf_core;
struct gf_worker;

struct gf_bridge {
    struct gf_driver driver;
    struct gf_core *core;
    struct gf_op *wake;   /* the owner's */
    struct gf_conn *conn; /* set by the owner */

    /* The connection's operations in flight; or NULL. */
    struct gf_recv_op *recv;
    struct gf_send_op *send;
    struct gf_op *close;
    bool recv_stops;
    bool lingers;

    struct gf_buf commands;
    size_t delivered_size;
    uint32_t owed_count; /* replies that are still to come */

    struct gf_buf replies;
    size_t whole_size;   /* of those among them that have ended */
    bool has_overflowed; /* they were dropped, for their size or for lack of memory */
    struct gf_resp_scanner scanner;
};

void gf_bridge_init(struct gf_bridge *bridge, struct gf_core *core, struct gf_op *wake);

/* gf_bridge_open - gf_bridge_init with a connection that has no socket. It speaks RESP2, has all
 * rights, and uses the commands' own names. Neither CLIENT KILL nor `timeout` ends it, but a
 * shutdown and the limits of its buffers do. */
void gf_bridge_open(struct gf_bridge *bridge, struct gf_worker *worker, struct gf_op *wake);

/* gf_bridge_deinit - ends the connection's close. The connection may be gone afterwards. */
void gf_bridge_deinit(struct gf_bridge *bridge);

/* gf_bridge_submit - takes `count` commands, once bridge->commands is empty. */
void gf_bridge_submit(struct gf_bridge *bridge, struct gf_buf *commands, uint32_t count);

/* gf_bridge_deliver - gives the connection the next piece of the commands.
 * is_last: after them, it hears that its client has left. */
void gf_bridge_deliver(struct gf_bridge *bridge, bool is_last);

/* gf_bridge_collect - adds what the connection is sending to `replies`, up to `size_max`. */
void gf_bridge_collect(struct gf_bridge *bridge, size_t size_max);

/* gf_bridge_confirm - ends a send that is collected. Until then, the connection does not close
 * of itself, and further output counts against its limits. */
void gf_bridge_confirm(struct gf_bridge *bridge);

/* gf_bridge_replies - the whole ones. gf_bridge_consume - drops them. */
struct gf_bytes gf_bridge_replies(const struct gf_bridge *bridge);
void gf_bridge_consume(struct gf_bridge *bridge);

/* gf_bridge_take_replies - gives all that has come, when no more will. */
struct gf_buf gf_bridge_take_replies(struct gf_bridge *bridge);
