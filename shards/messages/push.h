/* What a client is told without having asked: messages, and keys that its cache is to forget.
 *
 * It comes behind the answers that are outstanding, also behind that of its own PUBLISH, as in
 * Redis 7.2. Who waits for keys (BLPOP) is told at once.
 */
#pragma once

struct gf_conn;
struct gf_reply;
struct gf_request;

/* gf_push_begin, gf_push_end - around what is written to ret_reply. On the
 * connection's core. Returns what gf_push_end wants to have. */
struct gf_request *gf_push_begin(struct gf_conn *conn, struct gf_reply *ret_reply);
void gf_push_end(struct gf_conn *conn, struct gf_request *request, struct gf_reply *reply);
