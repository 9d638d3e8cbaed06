/* The SCRIPT subcommands about the cache of scripts. */
#include "core/assert.h"
#include "modules/command/command.h"
#include "shards/admin/commands/shared_state.h"
#include "shards/execution/dispatch/fanout_command.h"
#include "shards/execution/dispatch/session.h"
#include "shards/execution/requests/answer.h"
#include "shards/execution/script_store/catalog.h"
#include "shards/execution/script_store/script_change.h"
#include "shards/worker.h"

struct load_fanout {
    struct gf_fanout_command fanout; /* first */
    char sha[GF_SHA_TEXT_SIZE];
};

static void load_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    const struct load_fanout *load = gf_container(fanout, struct load_fanout, fanout);

    gf_answer_confirm(fanout->conn); /* nothing is logged for a script that was pinned already */
    gf_reply_bulk(reply, (struct gf_bytes){.data = load->sha, .size = sizeof(load->sha)});
}

static const struct gf_fanout_command_kind load_kind = {
    .size = sizeof(struct load_fanout),
    .answer = load_answer,
};

static void script_load(struct gf_exec *x)
{
    struct gf_script_text *script =
        gf_script_change_check(gf_session_of(x)->worker, x->args->words[2], x->reply);
    struct gf_fanout_command *fanout;

    if (!script)
        return;
    fanout = gf_fanout_command_create(x, &load_kind);
    memcpy(gf_container(fanout, struct load_fanout, fanout)->sha, script->sha, GF_SHA_TEXT_SIZE);
    gf_shared_propose_scripts(fanout, x->args->words, x->args->count);
    gf_script_change_pin(fanout, script);
    gf_script_text_release(script);
}

static const struct gf_fanout_command_kind flush_kind = {.size = sizeof(struct gf_fanout_command)};

static void script_flush(struct gf_exec *x)
{
    struct gf_fanout_command *fanout;

    x->args->index = 2;
    if (!gf_args_skip_if(x->args, "ASYNC"))
        (void)gf_args_skip_if(x->args, "SYNC"); /* both free the memory in slices */
    if (gf_args_left(x->args) > 0) {
        gf_reply_error(x->reply, GF_MSG_SCRIPT_FLUSH_MODE);
        return;
    }
    fanout = gf_fanout_command_create(x, &flush_kind);
    gf_shared_propose_scripts(fanout, x->args->words, x->args->count);
    gf_script_change_flush(fanout);
}

/* In a cluster, a script does not count before a majority has it. */
static const struct gf_cached_script *find_word(struct gf_exec *x, uint32_t index)
{
    const struct gf_worker *worker = gf_session_of(x)->worker;
    const struct gf_cached_script *cached =
        gf_script_cache_find_sha(&worker->catalog->scripts, x->args->words[index]);

    gf_answer_confirm(gf_session_of(x)->conn);
    if (cached && gf_shared_awaits_log(worker))
        return atomic_load(&cached->script->program.everywhere) ? cached : NULL;
    return cached;
}

static void script_exists(struct gf_exec *x)
{
    gf_reply_array(x->reply, x->args->count - 2);
    for (uint32_t i = 2; i < x->args->count; i++)
        gf_reply_int(x->reply, find_word(x, i) != NULL);
}

static void script_show(struct gf_exec *x)
{
    const struct gf_cached_script *cached = find_word(x, 2);

    if (cached)
        gf_reply_bulk(x->reply, cached->script->text);
    else
        gf_reply_error(x->reply, GF_MSG_NO_SCRIPT_TO_SHOW);
}

static void script_debug(struct gf_exec *x)
{
    struct gf_bytes mode = x->args->words[2];

    if (gf_bytes_is(mode, "NO"))
        gf_reply_ok(x->reply);
    else if (gf_bytes_is(mode, "YES") || gf_bytes_is(mode, "SYNC"))
        gf_reply_error(x->reply, GF_MSG_NO_DEBUGGER);
    else
        gf_reply_error(x->reply, GF_MSG_SCRIPT_DEBUG_MODE);
}

#define SCRIPT_FLAGS (GF_HOME | GF_NOSCRIPT)

static const struct gf_history flush_history[] = {
    {.since = "6.2.0", .what = "ASYNC and SYNC."},
};

/* clang-format off */
static const struct gf_command subcommands[] = {
    {
        .name = "DEBUG", .run = script_debug, .flags = SCRIPT_FLAGS, .arity = 3,
        .since = "3.2.0", .group = "scripting", .complexity = "O(1)",
        .summary = "Accepts only NO, because there is no Lua debugger.",
        GF_ARGS({.name = "mode", .type = GF_ARG_ONEOF,
                 GF_ARGS({.name = "yes", .type = GF_ARG_TOKEN, .token = "YES"},
                         {.name = "sync", .type = GF_ARG_TOKEN, .token = "SYNC"},
                         {.name = "no", .type = GF_ARG_TOKEN, .token = "NO"})}),
    },
    {
        .name = "EXISTS", .run = script_exists, .flags = SCRIPT_FLAGS, .arity = -3,
        .since = "2.6.0", .group = "scripting", .complexity = "O(N), N = SHAs given",
        .summary = "For each SHA, whether its script is cached.",
        .tips = "request_policy:all_shards|response_policy:agg_logical_and",
        GF_ARGS({.name = "sha1", .type = GF_ARG_STRING, .flags = GF_ARG_MULTIPLE}),
    },
    {
        .name = "FLUSH", .run = script_flush, .flags = SCRIPT_FLAGS, .arity = -2,
        .since = "2.6.0", .group = "scripting", .complexity = "O(1); O(N) in the background",
        .summary = "Forgets all scripts.",
        .tips = "request_policy:all_nodes|response_policy:all_succeeded",
        .history = flush_history, .history_count = GF_COUNT(flush_history),
        GF_ARGS({.name = "flush-type", .type = GF_ARG_ONEOF, .flags = GF_ARG_OPTIONAL,
                 .since = "6.2.0",
                 GF_ARGS({.name = "async", .type = GF_ARG_TOKEN, .token = "ASYNC"},
                         {.name = "sync", .type = GF_ARG_TOKEN, .token = "SYNC"})}),
    },
    {
        .name = "LOAD", .run = script_load, .flags = SCRIPT_FLAGS | GF_STALE_OK, .arity = 3,
        .since = "2.6.0", .group = "scripting", .complexity = "O(N), N = bytes of the script",
        .summary = "Caches a script until SCRIPT FLUSH or the restart of a single node, and answers its SHA.",
        .tips = "request_policy:all_nodes|response_policy:all_succeeded",
        GF_ARGS({.name = "script", .type = GF_ARG_STRING}),
    },
    {
        .name = "SHOW", .run = script_show, .flags = SCRIPT_FLAGS, .arity = 3,
        .since = "8.0.0", .group = "scripting", .complexity = "O(N), N = bytes of the script",
        .summary = "The text of a cached script.",
        GF_ARGS({.name = "sha1", .type = GF_ARG_STRING}),
    },
    GF_HELP_ROW("5.0.0", "scripting"),
};

static const struct gf_command commands[] = {
    {
        .name = "SCRIPT", .arity = -2,
        .since = "2.6.0", .group = "scripting", .complexity = "As the subcommand's.",
        .summary = "The Lua scripts that EVALSHA can run.",
        .subcommands = subcommands, .subcommands_count = GF_COUNT(subcommands),
    },
};
/* clang-format on */

const struct gf_module gf_script_cache_module = {
    .abi = GF_MODULE_ABI,
    .name = "script-cache",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
