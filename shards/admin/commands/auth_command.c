/* AUTH and HELLO. */
#include "core/assert.h"
#include "modules/trait.h"
#include "protocol/version.h"
#include "shards/admin/commands/client_command.h"
#include "shards/admin/commands/module_command.h"
#include "shards/admin/commands/reply_field.h"
#include "shards/admin/commands/role_command.h"
#include "shards/cluster/routing/listeners.h"
#include "shards/execution/clients/auth.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/dispatch/session.h"
#include "shards/server.h"
#include "shards/worker.h"

/* In a spread cluster, other nodes choose the broadcasts of a tracking client by its user. */
static bool log_in(struct gf_conn *conn, struct gf_bytes name, struct gf_bytes password)
{
    uint64_t before = conn->session.user;

    if (!gf_auth_log_in(conn, name, password))
        return false;
    if (conn->session.user != before && conn->tracking && conn->worker->layout.splits_keys)
        gf_listeners_change(conn);
    return true;
}

static void auth(struct gf_exec *x)
{
    struct gf_session_exec *session = gf_session_of(x);
    struct gf_bytes user = GF_BYTES("default");
    struct gf_bytes password;

    if (x->args->count > 3) {
        gf_reply_error(x->reply, GF_MSG_SYNTAX);
        return;
    }
    if (x->args->count == 2 && !gf_auth_has_password(session->conn)) {
        gf_reply_error(x->reply, GF_MSG_NO_PASSWORD);
        return;
    }
    if (x->args->count == 3)
        user = gf_args_next(x->args);
    password = gf_args_next(x->args);
    if (!log_in(session->conn, user, password)) {
        gf_reply_error(x->reply, GF_MSG_WRONGPASS);
        return;
    }
    gf_reply_ok(x->reply);
}

/* The version that HELLO asks for, 0 = stay. Answers the error and returns false. */
static bool hello_version(struct gf_exec *x, int64_t *ret_version)
{
    int64_t version = 0;

    if (gf_args_left(x->args) > 0) {
        if (!gf_bytes_parse_i64(gf_args_next(x->args), &version)) {
            gf_reply_error(x->reply, GF_MSG_HELLO_VERSION);
            return false;
        }
        if (version < 2 || version > 3) {
            gf_reply_error(x->reply, GF_MSG_NOPROTO);
            return false;
        }
    }
    *ret_version = version;
    return true;
}

static bool hello_auth(struct gf_exec *x)
{
    struct gf_session_exec *session = gf_session_of(x);
    struct gf_bytes user = gf_args_next(x->args);
    struct gf_bytes password = gf_args_next(x->args);

    if (!log_in(session->conn, user, password)) {
        gf_reply_error(x->reply, GF_MSG_WRONGPASS);
        return false;
    }
    return true;
}

static bool hello_name(struct gf_exec *x)
{
    struct gf_bytes name = gf_args_next(x->args);

    if (!gf_client_text_ok(name)) {
        gf_reply_error(x->reply, GF_MSG_CLIENT_NAME);
        return false;
    }
    if (!gf_client_set_text(&gf_session_of(x)->conn->session.name, name)) {
        gf_reply_error(x->reply, GF_MSG_OOM);
        return false;
    }
    return true;
}

/* Each option takes effect where it stands, also in front of a wrong one. Answers the first error
 * and returns false. */
static bool hello_options(struct gf_exec *x)
{
    struct gf_args *args = x->args;
    bool good = true;

    while (good && gf_args_left(args) > 0) {
        struct gf_bytes option = gf_args_next(args);

        if (gf_bytes_is(option, "AUTH") && gf_args_left(args) >= 2) {
            good = hello_auth(x);
        } else if (gf_bytes_is(option, "SETNAME") && gf_args_left(args) >= 1) {
            good = hello_name(x);
        } else {
            gf_reply_error_format(x->reply, GF_MSG_HELLO_OPTION, option, GF_BYTES(""));
            good = false;
        }
    }
    return good;
}

/* A follower passes HELLO on while its client gets pushes. The answer is about that follower. */
static bool is_on_master(const struct gf_conn *conn)
{
    if (gf_conn_is_tunnel(conn) && conn->session.tunnel.origin != conn->worker->view.self)
        return conn->session.on_balancer_port;
    return gf_role_says_master(conn);
}

/* Keys and texts are bulk strings: redis-cli insists on that. */
static void hello_answer(struct gf_exec *x, const struct gf_session *session)
{
    struct gf_reply *reply = x->reply;

    gf_reply_map(reply, session->on_sentinel_port ? 6 : 7);
    gf_reply_field_text(reply, "server", "redis");
    gf_reply_field_text(reply, "version", GF_REDIS_VERSION);
    gf_reply_field_int(reply, "proto", session->resp);
    gf_reply_field_int(reply, "id", (int64_t)session->id);
    gf_reply_field_text(reply, "mode", session->on_sentinel_port ? "sentinel" : "standalone");
    if (session->on_sentinel_port) {
        gf_reply_bulk_text(reply, "modules");
        gf_reply_array(reply, 0);
        return;
    }
    gf_reply_field_text(reply, "role", is_on_master(gf_session_of(x)->conn) ? "master" : "replica");
    gf_reply_bulk_text(reply, "modules");
    gf_modules_reply(x);
}

static void hello(struct gf_exec *x)
{
    struct gf_conn *conn = gf_session_of(x)->conn;
    int64_t version = 0;

    if (!hello_version(x, &version) || !hello_options(x))
        return;
    if (!conn->session.authenticated) {
        gf_reply_error(x->reply, GF_MSG_HELLO_NOAUTH);
        return;
    }
    if (version)
        gf_conn_set_resp(conn, (uint8_t)version);
    hello_answer(x, &conn->session);
}

static const struct gf_history auth_history[] = {
    {.since = "6.0.0", .what = "Takes a user name, too."},
};

static const struct gf_history hello_history[] = {
    {.since = "6.2.0", .what = "Without a version it tells about the connection as it is."},
};

/* clang-format off */
#define AUTH_FLAGS \
    (GF_HOME | GF_NOSCRIPT | GF_LOADING_OK | GF_STALE_OK | GF_FAST | GF_NO_AUTH | GF_ALLOW_BUSY)

static const struct gf_command commands[] = {
    {
        .name = "AUTH", .run = auth, .flags = AUTH_FLAGS, .arity = -2,
        .since = "1.0.0", .group = "connection", .complexity = "O(1)",
        .summary = "Tells the server who the client is.",
        .history = auth_history, .history_count = GF_COUNT(auth_history),
        GF_ARGS({.name = "username", .type = GF_ARG_STRING, .flags = GF_ARG_OPTIONAL,
                 .since = "6.0.0"},
                {.name = "password", .type = GF_ARG_STRING}),
    },
    {
        .name = "HELLO", .run = hello, .flags = AUTH_FLAGS, .arity = -1,
        .traits = GF_SETS_PROTOCOL,
        .since = "6.0.0", .group = "connection", .complexity = "O(1)",
        .summary = "Chooses the protocol version and tells who the server is.",
        .history = hello_history, .history_count = GF_COUNT(hello_history),
        GF_ARGS({.name = "arguments", .type = GF_ARG_BLOCK, .flags = GF_ARG_OPTIONAL,
                 GF_ARGS({.name = "protover", .type = GF_ARG_INTEGER},
                         {.name = "username_password", .type = GF_ARG_BLOCK, .token = "AUTH",
                          .flags = GF_ARG_OPTIONAL,
                          GF_ARGS({.name = "username", .type = GF_ARG_STRING},
                                  {.name = "password", .type = GF_ARG_STRING})},
                         {.name = "clientname", .type = GF_ARG_STRING, .token = "SETNAME",
                          .flags = GF_ARG_OPTIONAL})}),
    },
};
/* clang-format on */

const struct gf_module gf_auth_module = {
    .abi = GF_MODULE_ABI,
    .name = "auth",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
