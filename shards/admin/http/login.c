/* See login.h. */
#include "shards/admin/http/login.h"

#include "core/text.h"
#include "core/tls_stream.h"
#include "shards/admin/commands/connection_command.h"
#include "shards/cluster/one_leader/upstream.h"
#include "shards/execution/clients/auth.h"
#include "shards/execution/clients/permit.h"
#include "shards/worker.h"

bool gf_http_login_renew(struct gf_http_login *login, struct gf_conn *conn)
{
    GF_ASSERT(!conn->session.runs_own_commands);
    if (conn->held || conn->requests_count > 0)
        return false;
    if (login->needs_reset)
        gf_connection_reset(conn);
    login->needs_reset = false;
    if (conn->upstream)
        conn->upstream->has_session = false;
    return true;
}

static bool certificate_logs_in(struct gf_http_login *login, struct gf_conn *conn,
                                struct gf_driver *tls)
{
    int field = conn->worker->settings.tls_auth_clients_user;
    struct gf_buf names = {0};

    if (!tls || field == GF_CERTIFICATE_USER_OFF || login->ignores_certificate)
        return false;
    conn->session.has_certificate = false;
    if (gf_tls_stream_names(tls, field == GF_CERTIFICATE_USER_URI, &names))
        gf_auth_by_certificate(conn, gf_buf_bytes(&names));
    gf_buf_deinit(&names);
    login->ignores_certificate = !conn->session.has_certificate;
    return conn->session.has_certificate;
}

bool gf_http_login_as_user(struct gf_http_login *login, struct gf_conn *conn, struct gf_driver *tls,
                           struct gf_bytes token)
{
    struct gf_bytes name =
        gf_text_has_any(token, GF_BYTES(":")) ? gf_text_cut(&token, ':') : GF_BYTES("");

    /* What names no user may be the start of a password, which ACL LOG must not show. */
    if (name.size > 0 && !gf_users_find(&conn->worker->users, name))
        name = GF_BYTES("(unknown user)");
    if (name.size > 0)
        return gf_auth_log_in(conn, name, token);
    if (certificate_logs_in(login, conn, tls))
        return true;
    if (token.size == 0 && !gf_user_is_open(conn->worker->users.default_user))
        return false; /* no password was tried, so there is no failure to log */
    return gf_auth_log_in(conn, GF_BYTES("default"), token);
}

void gf_http_login_as_server(struct gf_conn *conn)
{
    gf_permit_bind(conn, GF_USER_UNCHECKED);
    conn->attention &= ~(uint32_t)GF_ATTENTION_AUTH;
    conn->session.authenticated = true;
    conn->session.is_provisional = false;
    conn->session.runs_own_commands = true;
}

void gf_http_login_end_as_server(struct gf_conn *conn)
{
    if (conn->session.runs_own_commands)
        gf_auth_reset(conn);
    conn->session.runs_own_commands = false;
}
