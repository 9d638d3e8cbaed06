/* One client of http-port: its requests, one after the other.
 *
 *     HEAD --> LOGIN --> BEGIN --> BODY --> ASK --> RUN --> HEAD, STREAM or LAST
 *
 * Happy path: the head is judged, and its user logs in. Only then is the body read. The route's
 * commands run, and their replies become the response. Nothing goes on while that is being sent.
 *
 * Failure: each of the states up to RUN may respond with an error. If the request is not whole
 * then, its rest is dropped for a while: a close with unread input could destroy the response.
 *
 * On close: every close is that of the connection (clients/conn.h), and the client ends with it.
 */
#pragma once

#include <stddef.h>

struct gf_conn;
struct gf_session;
struct gf_worker;

/* gf_http_client_open - as gf_conn_open. */
struct gf_conn *gf_http_client_open(struct gf_worker *worker, int handle,
                                    const struct gf_session *session);

/* gf_http_client_held_size - bytes in the buffers under a connection that is open or drains;
 * 0 for one of another port. */
size_t gf_http_client_held_size(const struct gf_conn *conn);
