/* The requests that a connection has in flight. They may finish in any order; their answers leave
 * in the order of the requests.
 */
#pragma once

struct gf_conn;
struct gf_request;

/* gf_conn_complete - a request of this connection is done: its answer and those behind it that
 * waited for it move to `out`. */
void gf_conn_complete(struct gf_conn *conn, struct gf_request *request);

/* gf_pipeline_leave - a closing connection gives up its requests; a draining one keeps them. */
void gf_pipeline_leave(struct gf_conn *conn);

/* gf_pipeline_check - asserts the invariants of conn->requests. */
void gf_pipeline_check(const struct gf_conn *conn);
