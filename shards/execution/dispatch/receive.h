/* The bytes of a connection on their way to gf_dispatch, with back-pressure.
 *
 * These functions complete the operations of a connection (gf_conn_hooks). The event loop calls
 * them directly, so the fast path pays nothing for the border between the rooms.
 */
#pragma once

struct gf_conn;
struct gf_op;

/* gf_receive_done - bytes have arrived, or receiving has ended. */
void gf_receive_done(struct gf_op *op, int result);

/* gf_receive_resume - a connection that was stopped goes on with its buffered input. */
void gf_receive_resume(struct gf_op *op, int result);

/* gf_receive_sent - a send has completed. A connection without output may move to another core. */
void gf_receive_sent(struct gf_op *op, int result);
