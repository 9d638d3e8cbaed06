/* Answers that are ready while earlier requests of the connection are still outstanding.
 *
 * Such an answer is parked: it is written into a request of its own, at the end of conn->requests.
 */
#pragma once

#include "protocol/messages.h"

struct gf_command;
struct gf_conn;
struct gf_reply;
struct gf_request;

/* gf_answer_park - begin a parked answer. Write it to `ret_reply`, then pass the returned request
 * to gf_answer_parked, or drop it with gf_request_release. */
struct gf_request *gf_answer_park(struct gf_conn *conn, struct gf_reply *ret_reply);
void gf_answer_parked(struct gf_conn *conn, struct gf_request *request);

/* gf_answer_error - answer with an error and count it. It is parked if necessary.
 * `detail` fills the gap in its text, or is NULL. */
void gf_answer_error(struct gf_conn *conn, enum gf_message_id message, const char *detail);

/* gf_answer_confirm - the next answer speaks of data, though no command on keys has made it. In a
 * cluster with `sync`, it waits until a majority has confirmed that this node still leads. */
void gf_answer_confirm(struct gf_conn *conn);

/* gf_answer_limit_parked - call when `request` of conn->requests has its answer. Long answers that
 * wait for their turn count towards the output limit: beyond it, the connection's output is cut. */
void gf_answer_limit_parked(struct gf_conn *conn, struct gf_request *request);

/* gf_answer_end - the answer of a GF_HOME command is complete: count it if it is an
 * error. */
void gf_answer_end(struct gf_conn *conn, const struct gf_command *command);
