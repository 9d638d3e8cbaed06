/* Commands about persistence: LASTSAVE, SAVE, BGSAVE, BGREWRITEAOF, WAIT, WAITAOF.
 *
 * They all act on the log. SAVE answers when every acknowledged change is on the disk. BGSAVE and
 * BGREWRITEAOF compact the log (compact.h).
 */
#include "core/assert.h"
#include "core/core.h"
#include "modules/trait.h"
#include "shards/admin/commands/wait_nodes.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/dispatch/fanout_command.h"
#include "shards/execution/dispatch/session.h"
#include "shards/server.h"
#include "shards/worker.h"

/* Whether there is a log; if not, that is answered. */
static bool has_log(struct gf_exec *x)
{
    if (gf_session_of(x)->worker->durable.journal)
        return true;
    gf_reply_error(x->reply, GF_MSG_NOTHING_ON_DISK);
    return false;
}

static void last_save(struct gf_exec *x)
{
    const struct gf_server *server = gf_session_of(x)->worker->server;

    gf_reply_int(x->reply, (int64_t)(atomic_load(&server->saved_ms) / 1000));
}

/* ---- SAVE ---------------------------------------------------------------------------------- */

static void save_on_core(struct gf_worker *worker, struct gf_fanout_command *fanout)
{
    (void)fanout;
    gf_stats_saved(worker);
}

static void save_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    gf_durable_saved(fanout->worker);
    gf_reply_ok(reply);
}

static const struct gf_fanout_command_kind save_kind = {
    .settled = true, .on_core = save_on_core, .answer = save_answer};

static void save(struct gf_exec *x)
{
    if (has_log(x))
        gf_fanout_command_start(gf_fanout_command_create(x, &save_kind));
}

/* ---- BGSAVE, BGREWRITEAOF ------------------------------------------------------------------ */

static void cancel_on_core(struct gf_worker *worker, struct gf_fanout_command *fanout)
{
    fanout->total += gf_compact_cancel(worker);
}

static void cancel_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    if (fanout->total > 0)
        gf_reply_status(reply, (struct gf_bytes)GF_BYTES("Background saving cancelled"));
    else
        gf_reply_error(reply, GF_MSG_NOT_SAVING);
}

static const struct gf_fanout_command_kind cancel_kind = {.on_core = cancel_on_core,
                                                          .answer = cancel_answer};

/* One that runs already is enough, for SCHEDULE as well. */
static void background_save(struct gf_exec *x)
{
    if (x->args->count == 2 && gf_args_skip_if(x->args, "CANCEL")) {
        gf_fanout_command_start(gf_fanout_command_create(x, &cancel_kind));
        return;
    }
    gf_args_skip_if(x->args, "SCHEDULE");
    if (gf_args_finish(x->args, x->reply) && has_log(x))
        gf_fanout_command_call(x, gf_compact_now, "Background saving started");
}

static void background_rewrite(struct gf_exec *x)
{
    if (has_log(x))
        gf_fanout_command_call(x, gf_compact_now, "Background append only file rewriting started");
}

/* ---- WAIT, WAITAOF ------------------------------------------------------------------------- */

/* The next word as milliseconds; 0 = for ever. */
static int64_t read_timeout(struct gf_args *args)
{
    int64_t timeout_ms = 0;

    if (!gf_bytes_parse_i64(gf_args_next(args), &timeout_ms))
        gf_args_fail(args, GF_MSG_TIMEOUT_INTEGER);
    else if (timeout_ms < 0)
        gf_args_fail(args, GF_MSG_TIMEOUT_NEGATIVE);
    return timeout_ms;
}

static void wait_in_cluster(struct gf_exec *x, struct gf_copies_wanted wanted)
{
    if (gf_session_of(x)->worker->layout.mixes_leaders)
        gf_wait_nodes(x, wanted);
    else
        gf_wait_copies(x, wanted);
}

/* On a single node there is nothing to wait for. A script's connection has no socket, and does not
 * know whether the client has lost writes in a failover, so it confirms nothing. */
static void wait_replicas(struct gf_exec *x)
{
    struct gf_copies_wanted wanted = {.followers = gf_args_next_i64(x->args)};

    wanted.timeout_ms = read_timeout(x->args);
    if (!gf_args_finish(x->args, x->reply))
        return;
    if (gf_session_of(x)->worker->layout.has_copies && gf_session_of(x)->conn->handle >= 0)
        wait_in_cluster(x, wanted);
    else
        gf_reply_int(x->reply, 0);
}

static void disks_reply(struct gf_reply *reply, int64_t local)
{
    gf_reply_array(reply, 2);
    gf_reply_int(reply, local);
    gf_reply_int(reply, 0);
}

struct wait_fanout {
    struct gf_fanout_command fanout; /* first */
    struct gf_timer timer;
};

static void wait_over(struct gf_timer *timer)
{
    gf_fanout_command_answer(&gf_container(timer, struct wait_fanout, timer)->fanout);
}

static void wait_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    disks_reply(reply, !fanout->answered);
}

static void wait_deinit(struct gf_fanout_command *fanout)
{
    gf_timer_stop(fanout->worker->core, &gf_container(fanout, struct wait_fanout, fanout)->timer);
}

static const struct gf_fanout_command_kind wait_kind = {.size = sizeof(struct wait_fanout),
                                                        .settled = true,

                                                        .answer = wait_answer,
                                                        .deinit = wait_deinit};

/* Who waits for no disk is told in a moment whether it has everything already. */
static void wait_start(struct gf_exec *x, bool needs_disk, int64_t timeout_ms)
{
    struct gf_fanout_command *fanout = gf_fanout_command_create(x, &wait_kind);
    struct wait_fanout *wait = gf_container(fanout, struct wait_fanout, fanout);

    if (!needs_disk)
        timeout_ms = 1;
    gf_fanout_command_mark_waiting(fanout);
    wait->timer.fired = wait_over;
    if (timeout_ms > 0 && timeout_ms < GF_TIMER_MAX_MS)
        gf_timer_start(fanout->worker->core, &wait->timer, (uint64_t)timeout_ms * 1000000u);
    gf_fanout_command_start(fanout);
}

static void wait_disks(struct gf_exec *x)
{
    bool log = gf_session_of(x)->worker->durable.journal != NULL;
    int64_t local = gf_args_next_range(x->args, 0, 1, GF_MSG_OUT_OF_RANGE);
    int64_t followers = gf_args_next_range(x->args, 0, INT64_MAX, GF_MSG_MUST_BE_POSITIVE);
    int64_t timeout_ms = read_timeout(x->args);

    if (!gf_args_finish(x->args, x->reply))
        return;
    if (gf_session_of(x)->worker->layout.has_copies &&
        gf_session_of(x)->conn->driver) /* not in a script, as above */
        wait_in_cluster(x, (struct gf_copies_wanted){.followers = followers,
                                                     .own_disk = local > 0,
                                                     .is_waitaof = true,
                                                     .timeout_ms = timeout_ms});
    else if (local > 0 && !log)
        gf_reply_error(x->reply, GF_MSG_NO_APPEND_ONLY_FILE);
    else if (log && !gf_session_of(x)->queued)
        wait_start(x, local > 0, timeout_ms);
    else
        disks_reply(x->reply, 0);
}

static const struct gf_history background_save_history[] = {
    {.since = "3.2.2", .what = "SCHEDULE."},
    {.since = "8.1.0", .what = "CANCEL."},
};

/* clang-format off */
#define SAVE_FLAGS (GF_HOME | GF_ADMIN | GF_NOSCRIPT | GF_NO_ASYNC_LOADING)

static const struct gf_command commands[] = {
    {
        .name = "LASTSAVE", .run = last_save, .arity = 1,
        .flags = GF_HOME | GF_LOADING_OK | GF_STALE_OK | GF_FAST | GF_DANGEROUS,
        .since = "1.0.0", .group = "server", .complexity = "O(1)", .categories = "@admin",
        .summary = "When SAVE or BGSAVE was done last, in Unix time; the start, if never.",
        .tips = "nondeterministic_output",
    },
    {
        .name = "SAVE", .run = save, .arity = 1, .flags = SAVE_FLAGS | GF_NO_MULTI,
        .since = "1.0.0", .group = "server", .complexity = "O(1)",
        .summary = "Answers when everything written until then is on the disk.",
    },
    {
        .name = "BGSAVE", .run = background_save, .arity = -1, .flags = SAVE_FLAGS,
        .since = "1.0.0", .group = "server", .complexity = "O(1); O(N) in the background",
        .summary = "Writes the log anew, without what is out of date.",
        .history = background_save_history, .history_count = GF_COUNT(background_save_history),
        GF_ARGS({.name = "operation", .type = GF_ARG_ONEOF, .flags = GF_ARG_OPTIONAL,
                 GF_ARGS({.name = "schedule", .type = GF_ARG_TOKEN, .token = "SCHEDULE",
                          .since = "3.2.2"},
                         {.name = "cancel", .type = GF_ARG_TOKEN, .token = "CANCEL",
                          .since = "8.1.0"})}),
    },
    {
        .name = "BGREWRITEAOF", .run = background_rewrite, .arity = 1, .flags = SAVE_FLAGS,
        .since = "1.0.0", .group = "server", .complexity = "O(1); O(N) in the background",
        .summary = "Writes the log anew, without what is out of date.",
    },
    {
        .name = "WAIT", .run = wait_replicas, .arity = 3, .flags = GF_HOME | GF_NOSCRIPT,
        .traits = GF_CONFIRMS_WRITES | GF_SCRIPT_OK,
        .since = "3.0.0", .group = "generic", .complexity = "O(1)",
        .categories = "@blocking|@connection|-@keyspace",
        .summary = "Waits until followers have the connection's writes. A single node answers 0.",
        .tips = "request_policy:all_shards|response_policy:agg_min",
        GF_ARGS({.name = "numreplicas", .type = GF_ARG_INTEGER},
                {.name = "timeout", .type = GF_ARG_INTEGER}),
    },
    {
        .name = "WAITAOF", .run = wait_disks, .arity = 4, .flags = GF_HOME | GF_NOSCRIPT,
        .traits = GF_CONFIRMS_WRITES | GF_SCRIPT_OK,
        .since = "7.2.0", .group = "generic", .complexity = "O(1)",
        .categories = "@blocking|@connection|-@keyspace",
        .summary = "Waits until this disk, and those of followers, have the connection's writes.",
        .tips = "request_policy:all_shards|response_policy:agg_min",
        GF_ARGS({.name = "numlocal", .type = GF_ARG_INTEGER},
                {.name = "numreplicas", .type = GF_ARG_INTEGER},
                {.name = "timeout", .type = GF_ARG_INTEGER}),
    },
};
/* clang-format on */

const struct gf_module gf_disk_module = {
    .abi = GF_MODULE_ABI,
    .name = "disk",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
