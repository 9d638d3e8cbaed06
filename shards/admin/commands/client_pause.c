/* CLIENT PAUSE, UNPAUSE and UNBLOCK. Each takes effect on every core. */
#include <string.h>

#include "core/assert.h"
#include "core/core.h"
#include "modules/trait.h"
#include "shards/admin/commands/client_command.h"
#include "shards/admin/commands/shared_state.h"
#include "shards/base/partitions/keys.h"
#include "shards/cluster/routing/blocked.h"
#include "shards/cluster/routing/pause_call.h"
#include "shards/cluster/routing/quiescence.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/dispatch/fanout_command.h"
#include "shards/execution/dispatch/session.h"
#include "shards/worker.h"

#define PAUSE_MAX_MS UINT64_C(3153600000000) /* a hundred years: as good as for ever */

struct pause_fanout {
    struct gf_fanout_command fanout; /* first */
    bool ends;
    bool writes_only;
    uint64_t timeout_ms; /* from when a core hears of it: its clock may differ from this one's */
    bool is_shared;      /* by GF_PAUSE_OPTION */
    char end_status[GF_PAUSE_STATUS_MAX];
    bool begun;
    bool has_proposed;
    struct gf_quiescence wave;
    int64_t last_result; /* of the wave before */
};

static void pause_change(struct gf_worker *worker, const struct pause_fanout *pause)
{
    char status[GF_PAUSE_STATUS_MAX];

    if (pause->ends)
        gf_pause_end(worker);
    else
        gf_pause_start(worker, gf_core_now_ms(worker->core) + pause->timeout_ms,
                       pause->writes_only);
    if (!pause->is_shared)
        return;
    gf_pause_format(worker, status);
    if (gf_shared_note_status(worker, GF_PAUSE_OPTION, pause->ends ? pause->end_status : status))
        gf_pause_apply_settings(worker);
}

/* Sharing the same pause again could undo another client's UNPAUSE. */
static void pause_propose(struct pause_fanout *pause)
{
    const struct gf_worker *worker = pause->fanout.worker;
    char status[GF_PAUSE_STATUS_MAX];

    if (pause->ends)
        gf_pause_format_end(worker, status);
    else
        gf_pause_format(worker, status);
    if (pause->ends ||
        (worker->pause.until_ms != 0 && strcmp(status, worker->settings.client_pause_status) != 0))
        gf_shared_propose_settings(&pause->fanout,
                                   GF_WORDS(GF_BYTES("CONFIG"), GF_BYTES("SET"),
                                            GF_BYTES(GF_PAUSE_OPTION), gf_bytes_of(status)));
    pause->has_proposed = true;
}

static void pause_on_core(struct gf_worker *worker, struct gf_fanout_command *fanout)
{
    struct pause_fanout *pause = gf_container(fanout, struct pause_fanout, fanout);

    if (!pause->begun)
        pause_change(worker, pause);
    gf_quiescence_look(&pause->wave, worker);
}

static bool awaits_writes(struct pause_fanout *pause)
{
    struct gf_fanout_command *fanout = &pause->fanout;
    int64_t result = gf_quiescence_result(&pause->wave);
    bool is_quiet = pause->begun && result != GF_QUIESCENCE_BUSY && result == pause->last_result;

    pause->begun = true;
    pause->last_result = result;
    fanout->rest_ns = result == GF_QUIESCENCE_BUSY ? GF_QUIESCENCE_REST_NS : 0;
    if (is_quiet || pause->ends || fanout->worker->pause.until_ms == 0)
        return false;
    if (fanout->queued)
        gf_pause_call_delay_exec(fanout->conn);
    return !fanout->queued;
}

static bool pause_again(struct gf_fanout_command *fanout)
{
    struct pause_fanout *pause = gf_container(fanout, struct pause_fanout, fanout);

    if (awaits_writes(pause))
        return true;
    if (pause->is_shared)
        pause_propose(pause);
    return false;
}

/* `again` is skipped if the client has gone, but the pause has reached this node's cores. */
static void pause_deinit(struct gf_fanout_command *fanout)
{
    struct pause_fanout *pause = gf_container(fanout, struct pause_fanout, fanout);

    if (pause->is_shared && !pause->has_proposed)
        pause_propose(pause);
}

static const struct gf_fanout_command_kind pause_kind = {
    .size = sizeof(struct pause_fanout),
    .on_core = pause_on_core,
    .again = pause_again,
    .deinit = pause_deinit,
};

static const struct gf_fanout_command_kind logged_pause_kind = {
    .size = sizeof(struct pause_fanout),
    .settled = true,
    .on_core = pause_on_core,
    .again = pause_again,
};

static struct pause_fanout *pause_create(struct gf_exec *x)
{
    const struct gf_worker *worker = gf_session_of(x)->worker;
    bool is_shared = worker->layout.has_peers;
    struct gf_fanout_command *fanout = gf_fanout_command_create(
        x, is_shared && gf_shared_awaits_log(worker) ? &logged_pause_kind : &pause_kind);
    struct pause_fanout *pause = gf_container(fanout, struct pause_fanout, fanout);

    pause->is_shared = is_shared;
    return pause;
}

static void client_pause(struct gf_exec *x)
{
    const struct gf_bytes *words = x->args->words;
    bool writes_only = false;
    struct pause_fanout *pause;
    int64_t timeout_ms;

    if (x->args->count > 4) {
        gf_reply_error_format(x->reply, GF_MSG_SUBCOMMAND_WORDS, words[1], GF_BYTES("CLIENT"));
        return;
    }
    if (x->args->count == 4) {
        writes_only = gf_bytes_is(words[3], "WRITE");
        if (!writes_only && !gf_bytes_is(words[3], "ALL")) {
            gf_reply_error(x->reply, GF_MSG_CLIENT_PAUSE_MODE);
            return;
        }
    }
    if (!gf_bytes_parse_i64(words[2], &timeout_ms)) {
        gf_reply_error(x->reply, GF_MSG_TIMEOUT_INTEGER);
        return;
    }
    if (timeout_ms < 0) {
        gf_reply_error(x->reply, GF_MSG_TIMEOUT_NEGATIVE);
        return;
    }
    if ((uint64_t)timeout_ms > PAUSE_MAX_MS)
        timeout_ms = (int64_t)PAUSE_MAX_MS;
    pause = pause_create(x);
    pause->timeout_ms = (uint64_t)timeout_ms;
    pause->writes_only = writes_only;
    gf_fanout_command_start(&pause->fanout);
}

static void client_unpause(struct gf_exec *x)
{
    struct pause_fanout *pause = pause_create(x);

    pause->ends = true;
    gf_pause_format_end(pause->fanout.worker, pause->end_status);
    gf_fanout_command_start(&pause->fanout);
}

struct unblock_fanout {
    struct gf_fanout_command fanout; /* first */
    uint64_t id;
    enum gf_wait_end end;
};

static void unblock_on_core(struct gf_worker *worker, struct gf_fanout_command *fanout)
{
    const struct unblock_fanout *unblock = gf_container(fanout, struct unblock_fanout, fanout);
    struct gf_link *link = gf_list_peek_front(&worker->conns);

    for (; link; link = gf_list_next(&worker->conns, link)) {
        struct gf_conn *conn = gf_container(link, struct gf_conn, link);

        if (conn->session.id != unblock->id)
            continue;
        fanout->total += conn->blocked ? gf_waiters_unblock(conn, unblock->end)
                                       : gf_blocked_end(conn, unblock->end);
    }
}

static const struct gf_fanout_command_kind unblock_kind = {
    .size = sizeof(struct unblock_fanout),
    .on_core = unblock_on_core,
    .answer = gf_fanout_command_answer_total,
};

static void unblock_start(struct gf_exec *x, uint64_t id, enum gf_wait_end end)
{
    struct unblock_fanout *unblock =
        gf_container(gf_fanout_command_create(x, &unblock_kind), struct unblock_fanout, fanout);

    unblock->id = id;
    unblock->end = end;
    gf_fanout_command_start(&unblock->fanout);
}

/* A client that waits is on one core and stays there: no hand-over can hide it. */
static void client_unblock(struct gf_exec *x)
{
    const struct gf_bytes *words = x->args->words;
    bool error = x->args->count == 4 && gf_bytes_is(words[3], "ERROR");
    int64_t id;

    if (x->args->count > 4)
        gf_reply_error_format(x->reply, GF_MSG_SUBCOMMAND_WORDS, words[1], GF_BYTES("CLIENT"));
    else if (x->args->count == 4 && !gf_bytes_is(words[3], "TIMEOUT") &&
             !gf_bytes_is(words[3], "ERROR"))
        gf_reply_error(x->reply, GF_MSG_CLIENT_UNBLOCK_REASON);
    else if (!gf_bytes_parse_i64(words[2], &id))
        gf_reply_error(x->reply, GF_MSG_NOT_INTEGER);
    else
        unblock_start(x, (uint64_t)id, error ? GF_WAIT_UNBLOCKED : GF_WAIT_OVER);
}

static const struct gf_history pause_history[] = {
    {.since = "6.2.0", .what = "Takes a mode: WRITE stops writes only."},
};

/* clang-format off */
#define PAUSE_FLAGS (GF_HOME | GF_ADMIN | GF_NOSCRIPT | GF_LOADING_OK | GF_STALE_OK)

static const struct gf_command client_pause_subcommands[] = {
    {
        .name = "PAUSE", .run = client_pause, .flags = PAUSE_FLAGS, .arity = -3,
        .since = "2.9.50", .group = "connection", .complexity = "O(1)",
        .summary = "Lets all commands of all clients, or their writes, wait for a while.",
        .history = pause_history, .history_count = GF_COUNT(pause_history),
        GF_ARGS({.name = "timeout", .type = GF_ARG_INTEGER},
                {.name = "mode", .type = GF_ARG_ONEOF, .flags = GF_ARG_OPTIONAL, .since = "6.2.0",
                 GF_ARGS({.name = "write", .type = GF_ARG_TOKEN, .token = "WRITE"},
                         {.name = "all", .type = GF_ARG_TOKEN, .token = "ALL"})}),
    },
    {
        .name = "UNPAUSE", .run = client_unpause, .flags = PAUSE_FLAGS, .arity = 2,
        .traits = GF_PAUSE_OK,
        .since = "6.2.0", .group = "connection", .complexity = "O(N) in the number of clients",
        .summary = "Lets everybody who waits for the end of a pause go on.",
    },
    {
        .name = "UNBLOCK", .run = client_unblock, .flags = PAUSE_FLAGS, .arity = -3,
        .since = "5.0.0", .group = "connection", .complexity = "O(1)",
        .summary = "Ends the wait of a client in a blocking command.",
        GF_ARGS({.name = "client-id", .type = GF_ARG_INTEGER},
                {.name = "timeout_error", .type = GF_ARG_ONEOF, .flags = GF_ARG_OPTIONAL,
                 GF_ARGS({.name = "timeout", .type = GF_ARG_TOKEN, .token = "TIMEOUT"},
                         {.name = "error", .type = GF_ARG_TOKEN, .token = "ERROR"})}),
    },
};

static const struct gf_command commands[] = {
    GF_CLIENT_ROW(client_pause_subcommands),
};
/* clang-format on */

const struct gf_module gf_client_pause_module = {
    .abi = GF_MODULE_ABI,
    .name = "client_pause",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
