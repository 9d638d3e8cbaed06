/* What a command of a pipeline waits for: see `pipeline-order`.
 *
 * On one node, commands take effect in order by themselves (batching.h). That leaves two things.
 *
 * A crash must not keep a *push* (GF_HANDS_OVER, or a script) without the earlier writes. Rows get
 * that from the epoch of their set. Otherwise the push waits until those are answered. That would
 * cost a wait for the disk for each push, so the next commands form a *chain*: they run as jobs,
 * which share their commits.
 *
 * Between nodes there is no order, so a push waits for earlier writes there, too. To save the round
 * trips, the pipeline runs in two *waves*:
 *
 *     as sent        SET j1   LPUSH q   SET j2   LPUSH q   LTRIM q   SET j3
 *     first wave     SET j1             SET j2                       SET j3
 *     second wave             LPUSH q            LPUSH q   LTRIM q
 *
 * The first wave *defers* the pushes, and what follows them on their keys. It keeps the replies
 * behind the first deferred command. It ends with the dispatch, or at a command that does not have
 * one key. When it is answered, the deferred bytes return to the front of the input. Each of those
 * commands then runs as usual, and the kept replies behind it follow its own.
 *
 * On close: deferred commands do not run, and no reply behind the first of them is sent.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "shards/execution/clients/conn_order.h"

struct gf_ahead;
struct gf_command;
struct gf_conn;
struct gf_request;
struct gf_worker;

enum gf_order_verdict {
    GF_ORDER_GO,
    GF_ORDER_DEFERRED,
    GF_ORDER_LATER, /* the dispatch ends before it */
};

/* gf_order_is_strict - all commands take effect in the order of the pipeline. A macro, because this
 * header cannot see the worker. */
#define gf_order_is_strict(conn) ((conn)->worker->settings.pipeline_order == GF_PIPELINE_STRICT)

/* gf_order_admit - the next command of a connection that has requests under way, or waves.
 *
 * data       what gf_ahead.offset counts from
 */
enum gf_order_verdict gf_order_admit(struct gf_conn *conn, struct gf_ahead *ahead,
                                     const char *data);

/* gf_order_started - the command has run or is under way, and there are requests or waves. */
void gf_order_started(struct gf_conn *conn, const struct gf_ahead *ahead);

/* gf_order_join - whether a write, or with `strict` any command, may become a row; if so, it is
 * noted. gf_order_note - an EXEC has. */
bool gf_order_join(struct gf_conn *conn, const struct gf_ahead *ahead);
void gf_order_note(struct gf_conn *conn, const struct gf_command *exec);

/* gf_order_chains - the connection's next command on keys is to be a job. */
bool gf_order_chains(struct gf_conn *conn, const struct gf_command *command);

/* gf_order_events_are_heard - somebody may get an event of a command. Those of several cores would
 * not keep their order. */
bool gf_order_events_are_heard(const struct gf_worker *worker);

/* gf_order_forget - nothing is under way. */
static inline void gf_order_forget(struct gf_conn_order *order)
{
    order->is_awaited = order->is_away = order->is_loose = order->has_spans = false;
    order->fed_hash = 0;
}

/* The rest is for a connection that has waves. */

/* gf_waves_close - the dispatch ends, and with it a first wave. */
void gf_waves_close(struct gf_conn *conn);

/* gf_waves_turn - before a dispatch of `in`. It begins the second wave, or holds the connection. */
void gf_waves_turn(struct gf_conn *conn);

/* gf_waves_keep - `request` leaves the pipeline. Returns whether its reply was taken. */
bool gf_waves_keep(struct gf_conn *conn, struct gf_request *request);

/* gf_waves_size - bytes of deferred commands and kept replies; 0 without waves. */
size_t gf_waves_size(const struct gf_conn *conn);

void gf_waves_destroy(struct gf_conn *conn);
