/* What keeps web pages and strangers away from the port. docs/http.md has the rules. */
#pragma once

#include "shards/admin/http/routes.h"

struct gf_conn;

/* gf_http_guard_check - fails call->response unless the request may use its route.
 * lacks_tls: it is plain, and the server takes no plain clients. */
void gf_http_guard_check(struct gf_http_call *call, const struct gf_conn *conn, bool lacks_tls);

/* gf_http_guard_token - empty if there is none. */
struct gf_bytes gf_http_guard_token(const struct gf_http_request *request);

void gf_http_guard_answer_preflight(struct gf_http_call *call, struct gf_bytes replies);
