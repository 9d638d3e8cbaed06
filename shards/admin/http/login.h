/* Who an HTTP client's connection is, from one request to the next.
 *
 * A proxy may send the requests of several users over one connection, so each logs in anew. That
 * takes no command: AUTH and RESET may be renamed, and would show in INFO and MONITOR.
 */
#pragma once

#include "core/bytes.h"

struct gf_conn;
struct gf_driver;

/* Zeroed: of a new client. */
struct gf_http_login {
    bool needs_reset;         /* an earlier request may have left something in the session */
    bool ignores_certificate; /* it has named no user, which is logged only once */
};

/* gf_http_login_renew - comes first for each request. false: too early. After the last reply, the
 * leader may still have to report on the session, and that would bring the old user back. */
bool gf_http_login_renew(struct gf_http_login *login, struct gf_conn *conn);

/* gf_http_login_as_user - by the rules of docs/http.md; `tls` may be NULL. false: it is refused. */
bool gf_http_login_as_user(struct gf_http_login *login, struct gf_conn *conn, struct gf_driver *tls,
                           struct gf_bytes token);

/* gf_http_login_as_server - for fixed commands, which pass ACL and renaming.
 * gf_http_login_end_as_server - ends that, if it holds. */
void gf_http_login_as_server(struct gf_conn *conn);
void gf_http_login_end_as_server(struct gf_conn *conn);
