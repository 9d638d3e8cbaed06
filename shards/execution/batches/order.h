/* What a command of a pipeline waits for: see `pipeline-order`.
 *
 * On one node, commands take effect in order by themselves (batching.h). That leaves three things.
 *
 * KEYS and the like pass a long write, which then takes effect later than its place. So they wait
 * for one that is *followed* by more commands. After a *lone* one, what its client sends waits.
 *
 * A crash must not keep a *push* (GF_HANDS_OVER, or a script) without the earlier writes. Rows get
 * that from the epoch of their set. Without one, all that the client has in the set shares a
 * commit. A push waits only for the writes of earlier sets.
 *
 * Between nodes there is no order, so a push waits for earlier writes there, too (waves.h).
 */
#pragma once

#include <stdbool.h>

#include "shards/execution/clients/conn_order.h"

struct gf_ahead;
struct gf_command;
struct gf_conn;
struct gf_worker;

enum gf_order_verdict {
    GF_ORDER_GO,
    GF_ORDER_DEFERRED,
    GF_ORDER_LATER, /* the dispatch ends before it */
};

/* gf_order_is_strict - all that the commands do keeps the order of the pipeline. A macro, because
 * this header cannot see the worker. */
#define gf_order_is_strict(conn) ((conn)->worker->settings.pipeline_order == GF_PIPELINE_STRICT)

/* gf_order_stays_home - its jobs must run on its own core: only from there do monitors and
 * other nodes hear of its commands in order. */
bool gf_order_stays_home(const struct gf_conn *conn);

/* gf_order_admit - the next command of a connection that has requests under way, or waves.
 *
 * data       what gf_ahead.offset counts from
 */
enum gf_order_verdict gf_order_admit(struct gf_conn *conn, struct gf_ahead *ahead,
                                     const char *data);

/* gf_order_expect - before the commands that were parsed together. has_more: there are several, or
 * more bytes have come. */
void gf_order_expect(struct gf_conn *conn, bool has_more);

/* gf_order_started - the command has run or is under way, and there are requests or waves. */
void gf_order_started(struct gf_conn *conn, const struct gf_ahead *ahead);

/* gf_order_join - whether a write, or with `strict` any command, may become a row; if so, it is
 * noted. gf_order_note - later commands may have to wait for this one. */
bool gf_order_join(struct gf_conn *conn, const struct gf_ahead *ahead);
void gf_order_note(struct gf_conn_order *order, const struct gf_command *command, uint64_t hash);
