/* The order in which a pipeline takes effect: see `pipeline-order`.
 *
 * Commands on one key keep their order by themselves. Others run on their cores and nodes at the
 * same time, unless one waits here until the earlier ones are answered.
 *
 * A *push* (GF_HANDS_OVER, or a script) waits for earlier writes. That would cost a round trip for
 * each job, so the pipeline runs in two *waves*:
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

struct gf_ahead;
struct gf_conn;
struct gf_request;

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

/* gf_order_join - whether a write on one key may join the connection's batches; if so, it is noted.
 * A set takes effect at one moment, but an earlier write may leave it to wait for a lock. */
bool gf_order_join(struct gf_conn *conn, const struct gf_ahead *ahead);

/* gf_order_note - a split write has joined them. */
void gf_order_note(struct gf_conn *conn, const struct gf_ahead *ahead);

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
