/* CLIENT KILL: every core closes its connections that match the filters. */
#include "core/assert.h"
#include "core/core.h"
#include "shards/admin/commands/client_command.h"
#include "shards/admin/commands/client_filter.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/clients/conn_log.h"
#include "shards/execution/dispatch/fanout_command.h"
#include "shards/execution/dispatch/session.h"
#include "shards/worker.h"

struct kill_fanout {
    struct gf_fanout_command fanout; /* first */
    struct gf_client_filter *filter; /* owned */
    bool old_form;                   /* CLIENT KILL address: answers OK or an error, not a number */
    bool kills_self; /* set by the home core: the connection that asked hears the answer first */
};

/* The other end would replace an idle tunnel without a word to its client, so it is told why. */
static void kill_other(struct gf_conn *conn)
{
    bool is_idle = conn->requests_count == 0 && conn->pins == 0 && !conn->held &&
                   gf_conn_output_size(conn) == 0;

    gf_conn_log(conn, GF_INCIDENT_CLOSED, "closed: CLIENT KILL");
    gf_conn_close(conn, gf_conn_is_tunnel(conn) && is_idle);
}

static void kill_on_core(struct gf_worker *worker, struct gf_fanout_command *fanout)
{
    struct kill_fanout *kill = gf_container(fanout, struct kill_fanout, fanout);
    struct gf_link *link = gf_list_peek_front(&worker->conns);

    while (link) {
        struct gf_conn *conn = gf_container(link, struct gf_conn, link);

        link = gf_list_next(&worker->conns, link);
        if (!gf_client_filter_matches(kill->filter, conn))
            continue;
        fanout->total++;
        conn->session.tunnel.is_killed = true;
        if (conn == fanout->conn)
            kill->kills_self = true;
        else
            kill_other(conn);
    }
}

static void kill_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    const struct kill_fanout *kill = gf_container(fanout, struct kill_fanout, fanout);

    fanout->close = kill->kills_self;
    if (!kill->old_form)
        gf_reply_int(reply, (int64_t)fanout->total);
    else if (fanout->total > 0)
        gf_reply_ok(reply);
    else
        gf_reply_error(reply, GF_MSG_CLIENT_NOT_FOUND);
}

static void kill_deinit(struct gf_fanout_command *fanout)
{
    gf_client_filter_destroy(gf_container(fanout, struct kill_fanout, fanout)->filter);
}

static const struct gf_fanout_command_kind kill_kind = {
    .size = sizeof(struct kill_fanout),
    .whole = true,
    .on_core = kill_on_core,
    .answer = kill_answer,
    .deinit = kill_deinit,
};

static void client_kill(struct gf_exec *x)
{
    struct gf_client_filter *filter = gf_client_filter_create(x, GF_FILTER_KILL);
    struct kill_fanout *kill;

    if (!filter)
        return;
    kill = gf_container(gf_fanout_command_create(x, &kill_kind), struct kill_fanout, fanout);
    kill->filter = filter;
    kill->old_form = x->args->count == 3;
    gf_fanout_command_start(&kill->fanout);
}

static const struct gf_history kill_history[] = {
    {.since = "2.8.12", .what = "Takes filters."},
    {.since = "2.8.12", .what = "Takes ID."},
    {.since = "3.2.0", .what = "Takes the type master."},
    {.since = "5.0.0", .what = "The type slave is called replica; both are understood."},
    {.since = "6.2.0", .what = "Takes LADDR."},
};

/* clang-format off */
static const struct gf_command client_kill_subcommands[] = {
    {
        .name = "KILL", .run = client_kill, .arity = -3,
        .flags = GF_HOME | GF_ADMIN | GF_NOSCRIPT | GF_LOADING_OK | GF_STALE_OK,
        .since = "2.4.0", .group = "connection", .complexity = "O(N) in the number of clients",
        .summary = "Closes connections: one, or all that fit the filters.",
        .history = kill_history, .history_count = GF_COUNT(kill_history),
        GF_ARGS({.name = "filter", .type = GF_ARG_ONEOF,
                 GF_ARGS({.name = "ip:port", .type = GF_ARG_STRING},
                         {.name = "new-format", .type = GF_ARG_ONEOF, .flags = GF_ARG_MULTIPLE,
                          GF_ARGS({.name = "client-id", .type = GF_ARG_INTEGER, .token = "ID",
                                   .flags = GF_ARG_OPTIONAL | GF_ARG_MULTIPLE, .since = "2.8.12"},
                                  {.name = "normal_master_slave_pubsub", .type = GF_ARG_ONEOF,
                                   .token = "TYPE", .flags = GF_ARG_OPTIONAL, .since = "2.8.12",
                                   GF_ARGS({.name = "normal", .type = GF_ARG_TOKEN,
                                            .token = "NORMAL"},
                                           {.name = "master", .type = GF_ARG_TOKEN,
                                            .token = "MASTER", .since = "3.2.0"},
                                           {.name = "slave", .type = GF_ARG_TOKEN,
                                            .token = "SLAVE"},
                                           {.name = "replica", .type = GF_ARG_TOKEN,
                                            .token = "REPLICA", .since = "5.0.0"},
                                           {.name = "pubsub", .type = GF_ARG_TOKEN,
                                            .token = "PUBSUB"})},
                                  {.name = "username", .type = GF_ARG_STRING, .token = "USER",
                                   .flags = GF_ARG_OPTIONAL},
                                  {.name = "ip:port", .type = GF_ARG_STRING, .token = "ADDR",
                                   .flags = GF_ARG_OPTIONAL},
                                  {.name = "ip:port", .type = GF_ARG_STRING, .token = "LADDR",
                                   .flags = GF_ARG_OPTIONAL, .since = "6.2.0"},
                                  {.name = "yes/no", .type = GF_ARG_STRING, .token = "SKIPME",
                                   .flags = GF_ARG_OPTIONAL},
                                  {.name = "maxage", .type = GF_ARG_INTEGER, .token = "MAXAGE",
                                   .flags = GF_ARG_OPTIONAL, .since = "7.4.0"},
                                  GF_FILTER_ARGS)})}),
    },
};

static const struct gf_command commands[] = {
    GF_CLIENT_ROW(client_kill_subcommands),
};
/* clang-format on */

const struct gf_module gf_client_kill_module = {
    .abi = GF_MODULE_ABI,
    .name = "client_kill",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
