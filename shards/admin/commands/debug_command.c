/* The DEBUG subcommands about the server: SLEEP, SPIN, SET-ACTIVE-EXPIRE, LOG, RELOAD. Those about
 * keys are in modules/keys/debug_keys.c. */
#include <stdio.h>

#include "core/assert.h"
#include "core/core.h"
#include "core/log.h"
#include "modules/command/command.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/dispatch/fanout_command.h"
#include "shards/execution/dispatch/session.h"
#include "shards/server.h"
#include "shards/storage/memory/background.h"
#include "shards/worker.h"

#define NS_PER_S 1e9
#define SLEEP_MAX_S 1e9 /* more is as good as for ever */

static void spin(struct gf_driver *driver, uint64_t duration_ns)
{
    uint64_t end_ns = driver->ops->now_ns(driver) + duration_ns;

    while (driver->ops->now_ns(driver) < end_ns)
        continue;
}

/* The core really stops, as Redis does: tests count on it. The other cores go on. */
static void core_hold(struct gf_exec *x, bool spins)
{
    struct gf_driver *driver = gf_session_of(x)->worker->core->driver;
    double seconds;

    x->args->index = 2;
    seconds = gf_args_next_double(x->args);
    if (!gf_args_finish(x->args, x->reply))
        return;
    if (seconds > SLEEP_MAX_S)
        seconds = SLEEP_MAX_S;
    if (seconds > 0 && driver->ops->sleep)
        (spins ? spin : driver->ops->sleep)(driver, (uint64_t)(seconds * NS_PER_S));
    gf_reply_ok(x->reply);
}

static void debug_sleep(struct gf_exec *x)
{
    core_hold(x, false);
}

static void debug_spin(struct gf_exec *x)
{
    core_hold(x, true);
}

static void expire_on_core(struct gf_worker *worker, struct gf_fanout_command *fanout)
{
    worker->background->expire_paused = fanout->argument == 0;
}

static void debug_set_active_expire(struct gf_exec *x)
{
    static const struct gf_fanout_command_kind kind = {.on_core = expire_on_core};
    int64_t active;

    x->args->index = 2;
    active = gf_args_next_i64(x->args);
    if (gf_args_finish(x->args, x->reply))
        gf_fanout_command_run(x, &kind, (uint64_t)active);
}

static void debug_log(struct gf_exec *x)
{
    struct gf_bytes message = x->args->words[2];

    gf_log_line(GF_LOG_WARNING, "DEBUG LOG: %.*s", (int)(message.size < 256 ? message.size : 256),
                message.data);
    gf_reply_ok(x->reply);
}

static void debug_reload(struct gf_exec *x)
{
    bool log = gf_session_of(x)->worker->durable.journal != NULL;

    gf_reply_error(x->reply, log ? GF_MSG_DEBUG_RELOAD : GF_MSG_NOTHING_ON_DISK);
}

#define DEBUG_FLAGS (GF_HOME | GF_ADMIN | GF_NOSCRIPT | GF_LOADING_OK | GF_STALE_OK)

/* clang-format off */
static const struct gf_command subcommands[] = {
    {
        .name = "SLEEP", .run = debug_sleep, .flags = DEBUG_FLAGS, .arity = 3,
        .since = "1.0.0", .group = "server", .complexity = "O(1)",
        .summary = "Stops the connection's core for some seconds; 0.1 is allowed.",
        GF_ARGS({.name = "seconds", .type = GF_ARG_DOUBLE}),
    },
    {
        .name = "SPIN", .run = debug_spin, .flags = DEBUG_FLAGS, .arity = 3,
        .since = "1.0.0", .group = "server", .complexity = "O(1)",
        .summary = "Like DEBUG SLEEP, but the core uses its CPU, as in a long command.",
        GF_ARGS({.name = "seconds", .type = GF_ARG_DOUBLE}),
    },
    {
        .name = "SET-ACTIVE-EXPIRE", .run = debug_set_active_expire, .flags = DEBUG_FLAGS,
        .arity = 3,
        .since = "1.0.0", .group = "server", .complexity = "O(1)",
        .summary = "0: keys that have expired are no longer removed in the background. 1: they are.",
        GF_ARGS({.name = "active", .type = GF_ARG_INTEGER}),
    },
    {
        .name = "LOG", .run = debug_log, .flags = DEBUG_FLAGS, .arity = 3,
        .since = "1.0.0", .group = "server", .complexity = "O(1)",
        .summary = "Writes a line to the server's log.",
        GF_ARGS({.name = "message", .type = GF_ARG_STRING}),
    },
    {
        .name = "RELOAD", .run = debug_reload, .flags = DEBUG_FLAGS, .arity = -2,
        .since = "1.0.0", .group = "server", .complexity = "O(1)",
        .summary = "An error: the log is only read when the server starts.",
    },
    {
        .name = "HELP", .run = gf_command_help_run, .flags = DEBUG_FLAGS & ~(uint32_t)GF_HOME,
        .arity = 2,
        .since = "1.0.0", .group = "server", .complexity = "O(1)",
        .summary = "Prints what DEBUG can do.",
    },
};

static const struct gf_command commands[] = {
    {
        .name = "DEBUG", .arity = -2, .categories = "@admin|@dangerous",
        .since = "1.0.0", .group = "server", .complexity = "As the subcommand's.",
        .summary = "For tests: off unless enable-debug-command says so.",
        .subcommands = subcommands, .subcommands_count = GF_COUNT(subcommands),
    },
};
/* clang-format on */

const struct gf_module gf_debug_module = {
    .abi = GF_MODULE_ABI,
    .name = "debug",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
