/* Pushes: messages and invalidations, which a client gets without a request.
 *
 * A push goes behind the connection's outstanding answers. That includes the answer to its own
 * PUBLISH, as in Redis 7.2. A blocked client (BLPOP) gets pushes at once.
 */
#pragma once

struct gf_conn;
struct gf_reply;
struct gf_request;

/* gf_push_begin, gf_push_end - write one push to `ret_reply` between the two, on the connection's
 * core. Pass the result of the first, which may be NULL, to the second. */
struct gf_request *gf_push_begin(struct gf_conn *conn, struct gf_reply *ret_reply);
void gf_push_end(struct gf_conn *conn, struct gf_request *request, struct gf_reply *reply);
