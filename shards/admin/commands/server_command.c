/* Commands for the whole server: TIME, LOLWUT and SHUTDOWN. */
#include <stdio.h>

#include "core/assert.h"
#include "core/core.h"
#include "core/log.h"
#include "modules/command/command.h"
#include "shards/base/partitions/lifecycle.h"
#include "shards/base/placement/directory.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/dispatch/session.h"
#include "shards/execution/scripts/scripts.h"
#include "shards/server.h"
#include "shards/worker.h"

#define US_PER_S 1000000u

static void time_of_day(struct gf_exec *x)
{
    uint64_t wall_us = gf_scripts_caller(gf_session_of(x)->conn).now_us;

    gf_reply_array(x->reply, 2);
    gf_reply_bulk_int(x->reply, (int64_t)(wall_us / US_PER_S));
    gf_reply_bulk_int(x->reply, (int64_t)(wall_us % US_PER_S));
}

/* VERSION number [size...]: the sizes of Redis's pictures 5 and 6 must be numbers; the fish has one
 * size. What is behind them is not looked at. */
static void lolwut_words(struct gf_args *args)
{
    int64_t version;
    uint32_t sizes;

    if (gf_args_left(args) < 2 || !gf_args_skip_if(args, "VERSION"))
        return;
    version = gf_args_next_i64(args);
    sizes = version == 5 ? 3 : version == 6 ? 2 : 0;
    for (uint32_t i = 0; i < sizes && gf_args_left(args) > 0; i++)
        (void)gf_args_next_i64(args);
}

static void lolwut(struct gf_exec *x)
{
    static const char fish[] = "            o   o\n"
                               "    |\\      o\n"
                               "    | \\  ,-'''''-.   o\n"
                               "    |  >(      (o )\n"
                               "    | /  `-.___.-' >\n"
                               "    |/\n"
                               "\n"
                               "go-fish " GOFISH_VERSION "\n";

    lolwut_words(x->args);
    if (gf_args_ok(x->args, x->reply))
        gf_reply_verbatim(x->reply, "txt", gf_bytes_of(fish));
}

/* ---- SHUTDOWN ------------------------------------------------------------------------------ */

enum shutdown_word {
    SHUTDOWN_NOSAVE = 1u << 0,
    SHUTDOWN_SAVE = 1u << 1,
    SHUTDOWN_NOW = 1u << 2,
    SHUTDOWN_FORCE = 1u << 3,
    SHUTDOWN_ABORT = 1u << 4,
    SHUTDOWN_SAFE = 1u << 5,
    SHUTDOWN_FAILOVER = 1u << 6,
};

static uint32_t shutdown_words(struct gf_args *args)
{
    uint32_t words = 0;

    while (gf_args_left(args) > 0) {
        if (gf_args_skip_if(args, "NOSAVE"))
            words |= SHUTDOWN_NOSAVE;
        else if (gf_args_skip_if(args, "SAVE"))
            words |= SHUTDOWN_SAVE;
        else if (gf_args_skip_if(args, "NOW"))
            words |= SHUTDOWN_NOW;
        else if (gf_args_skip_if(args, "FORCE"))
            words |= SHUTDOWN_FORCE;
        else if (gf_args_skip_if(args, "ABORT"))
            words |= SHUTDOWN_ABORT;
        else if (gf_args_skip_if(args, "SAFE"))
            words |= SHUTDOWN_SAFE;
        else if (gf_args_skip_if(args, "FAILOVER"))
            words |= SHUTDOWN_FAILOVER;
        else
            break;
    }
    if ((words & SHUTDOWN_ABORT) != 0 && words != SHUTDOWN_ABORT)
        gf_args_fail(args, GF_MSG_SYNTAX);
    if ((words & SHUTDOWN_SAVE) != 0 && (words & SHUTDOWN_NOSAVE) != 0)
        gf_args_fail(args, GF_MSG_SYNTAX);
    return words;
}

/* Why the cluster cannot do without this node; or NULL. */
static const char *shutdown_risk(const struct gf_worker *worker)
{
    const struct gf_directory *directory = worker->directory;

    if (!directory)
        return atomic_load(&worker->server->is_needed) ? "the majority needs this node" : NULL;
    if (directory->self != GF_NO_NODE && gf_cluster_map_held(&directory->map, directory->self) > 0)
        return "this node has partitions; drain it first";
    return atomic_load(&worker->server->is_needed_by_map) ? "the map needs this founder" : NULL;
}

/* FAILOVER asks for nothing more: a node that stops always hands over what it leads. */
static enum gf_message_id shutdown_check(const struct gf_worker *worker, uint32_t words)
{
    const char *risk = words & SHUTDOWN_SAFE ? shutdown_risk(worker) : NULL;

    if (words & SHUTDOWN_ABORT)
        return atomic_load(&worker->server->stopping) ? GF_MSG_SHUTDOWN_GOES_ON
                                                      : GF_MSG_NO_SHUTDOWN;
    if ((words & SHUTDOWN_FAILOVER) && !worker->layout.has_peers)
        return GF_MSG_SHUTDOWN_NO_CLUSTER;
    if (words & SHUTDOWN_FORCE)
        return GF_MSG_NONE;
    if ((words & SHUTDOWN_SAVE) && !worker->durable.journal)
        return GF_MSG_NOTHING_ON_DISK;
    if (!risk)
        return GF_MSG_NONE;
    gf_log_line(GF_LOG_WARNING, "SHUTDOWN SAFE is refused: %s", risk);
    return GF_MSG_SHUTDOWN_REFUSED;
}

static void shutdown_server(struct gf_exec *x)
{
    struct gf_session_exec *session = gf_session_of(x);
    struct gf_server *server = session->worker->server;
    uint32_t words = shutdown_words(x->args);
    enum gf_message_id error;

    if (!gf_args_finish(x->args, x->reply))
        return;
    error = shutdown_check(session->worker, words);
    if (error != GF_MSG_NONE) {
        gf_reply_error(x->reply, error);
        return;
    }
    gf_log_line(GF_LOG_NOTICE, "a client asked for SHUTDOWN");
    gf_shutdown_begin(server);
    /* Its answer is that the connection is closed. */
    gf_conn_hold(session->conn);
}

/* ---- rows ---------------------------------------------------------------------------------- */

static const struct gf_history shutdown_history[] = {
    {.since = "7.0.0", .what = "NOW, FORCE and ABORT."},
    {.since = "9.0.0", .what = "SAFE and FAILOVER."},
};

/* clang-format off */
static const struct gf_command commands[] = {
    {
        .name = "TIME", .run = time_of_day, .arity = 1,
        .flags = GF_HOME | GF_LOADING_OK | GF_STALE_OK | GF_FAST,
        .since = "2.6.0", .group = "server", .complexity = "O(1)",
        .summary = "The server's clock: Unix time in seconds, and microseconds.",
        .tips = "nondeterministic_output",
    },
    {
        .name = "LOLWUT", .run = lolwut, .arity = -1, .flags = GF_READ | GF_FAST,
        .since = "5.0.0", .group = "server", .complexity = "O(1)",
        .summary = "A fish, and the version.",
        GF_ARGS({.name = "version", .type = GF_ARG_INTEGER, .token = "VERSION",
                 .flags = GF_ARG_OPTIONAL}),
    },
    {
        .name = "SHUTDOWN", .run = shutdown_server, .arity = -1,
        .flags = GF_HOME | GF_ADMIN | GF_NOSCRIPT | GF_LOADING_OK | GF_STALE_OK | GF_NO_MULTI |
                 GF_ALLOW_BUSY,
        .since = "1.0.0", .group = "server", .complexity = "O(1)",
        .summary = "Finishes what clients asked, closes their connections, and ends the server.",
        .history = shutdown_history, .history_count = GF_COUNT(shutdown_history),
        GF_ARGS({.name = "nosave_save", .type = GF_ARG_ONEOF, .flags = GF_ARG_OPTIONAL,
                 GF_ARGS({.name = "nosave", .type = GF_ARG_TOKEN, .token = "NOSAVE"},
                         {.name = "save", .type = GF_ARG_TOKEN, .token = "SAVE"})},
                {.name = "now", .type = GF_ARG_TOKEN, .token = "NOW", .since = "7.0.0",
                 .flags = GF_ARG_OPTIONAL},
                {.name = "force", .type = GF_ARG_TOKEN, .token = "FORCE", .since = "7.0.0",
                 .flags = GF_ARG_OPTIONAL},
                {.name = "safe", .type = GF_ARG_TOKEN, .token = "SAFE", .since = "9.0.0",
                 .flags = GF_ARG_OPTIONAL},
                {.name = "failover", .type = GF_ARG_TOKEN, .token = "FAILOVER", .since = "9.0.0",
                 .flags = GF_ARG_OPTIONAL},
                {.name = "abort", .type = GF_ARG_TOKEN, .token = "ABORT", .since = "7.0.0",
                 .flags = GF_ARG_OPTIONAL}),
    },
};
/* clang-format on */

const struct gf_module gf_server_module = {
    .abi = GF_MODULE_ABI,
    .name = "server",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
