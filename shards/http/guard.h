/* What keeps web pages and strangers away from the port. docs/http.md has the rules. */
#pragma once

#include "shards/http/routes.h"

struct gf_conn;

/* gf_http_guard_check - fails call->response unless the request may use its route.
 * lacks_tls: it is plain, and the server takes no plain clients. */
void gf_http_guard_check(struct gf_http_call *call, const struct gf_conn *conn, bool lacks_tls);

/* gf_http_guard_add_login - adds the AUTH that the request's token stands for. */
void gf_http_guard_add_login(struct gf_http_call *call);

void gf_http_guard_answer_preflight(struct gf_http_call *call, struct gf_bytes replies);
