/* SLOWLOG and COMMANDLOG: the slow or large commands of all cores, newest first. */
#include "core/assert.h"
#include "modules/command/command.h"
#include "shards/execution/clients/slow_event.h"
#include "shards/execution/dispatch/fanout_command.h"
#include "shards/execution/dispatch/session.h"
#include "shards/worker.h"

#define COUNT_DEFAULT 10

struct log_fanout {
    struct gf_fanout_command fanout; /* first */
    enum gf_slowlog_kind kind;
    uint64_t count; /* entries to show at most, of all cores together */
};

static struct gf_slowlog *log_of(struct gf_worker *worker, struct gf_fanout_command *fanout)
{
    return &worker->slowlogs[gf_container(fanout, struct log_fanout, fanout)->kind];
}

/* COMMANDLOG names the log in its last word; SLOWLOG has none left. */
static enum gf_slowlog_kind kind_read(struct gf_args *args)
{
    if (gf_args_skip_if(args, "LARGE-REQUEST"))
        return GF_SLOWLOG_LARGE_REQUEST;
    if (gf_args_skip_if(args, "LARGE-REPLY"))
        return GF_SLOWLOG_LARGE_REPLY;
    if (gf_args_left(args) > 0 && !gf_args_skip_if(args, "SLOW"))
        gf_args_fail(args, GF_MSG_COMMANDLOG_TYPE);
    return GF_SLOWLOG_SLOW;
}

static void cores_ask(struct gf_exec *x, const struct gf_fanout_command_kind *what, uint64_t count)
{
    enum gf_slowlog_kind kind = kind_read(x->args);
    uint64_t kept = gf_slow_event_max_len(&gf_session_of(x)->worker->settings, kind);
    struct log_fanout *it;

    if (!gf_args_finish(x->args, x->reply))
        return;
    it = gf_container(gf_fanout_command_create(x, what), struct log_fanout, fanout);
    it->kind = kind;
    it->count = count < kept ? count : kept;
    gf_fanout_command_start(&it->fanout);
}

/* ---- GET ------------------------------------------------------------------------------------ */

/* Ids rise with time, whatever core gave them out. So the newest entry gets the lowest rank. */
static void get_on_core(struct gf_worker *worker, struct gf_fanout_command *fanout)
{
    const struct gf_list *entries = &log_of(worker, fanout)->entries;
    uint64_t left = gf_container(fanout, struct log_fanout, fanout)->count;

    for (struct gf_link *link = gf_list_peek_front(entries); link && left > 0;
         link = gf_list_next(entries, link), left--) {
        const struct gf_slowlog_entry *entry = gf_container(link, struct gf_slowlog_entry, link);

        gf_fanout_command_add_row(fanout, worker, UINT64_MAX - entry->id,
                                  (struct gf_bytes){(const char *)entry, entry->size});
    }
}

static void reply_entry(struct gf_reply *reply, const struct gf_slowlog_entry *entry)
{
    uint32_t offset = entry->name_size;

    gf_reply_array(reply, 6);
    gf_reply_int(reply, (int64_t)entry->id);
    gf_reply_int(reply, (int64_t)entry->time_s);
    gf_reply_int(reply, (int64_t)entry->amount);
    gf_reply_array(reply, entry->args_count);
    for (uint32_t i = 0; i < entry->args_count; i++)
        gf_reply_bulk(reply, gf_slowlog_arg(entry, &offset));
    gf_reply_bulk_text(reply, entry->peer.text);
    gf_reply_bulk(reply, gf_slowlog_name(entry));
}

static void get_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    const struct log_fanout *get = gf_container(fanout, struct log_fanout, fanout);
    size_t count;
    const struct gf_fanout_row *rows = gf_fanout_command_rows(fanout, &count);

    if (count > get->count)
        count = get->count;
    gf_reply_array(reply, count);
    for (size_t i = 0; i < count; i++)
        reply_entry(reply, (const void *)rows[i].bytes.data);
}

static const struct gf_fanout_command_kind get_kind = {
    .size = sizeof(struct log_fanout),
    .has_rows = true,
    .on_core = get_on_core,
    .answer = get_answer,
};

static void log_get(struct gf_exec *x)
{
    int64_t count = COUNT_DEFAULT;

    x->args->index = 2;
    if (gf_args_left(x->args) > 0 &&
        (!gf_bytes_parse_i64(gf_args_next(x->args), &count) || count < -1))
        gf_args_fail(x->args, GF_MSG_SLOWLOG_COUNT);
    cores_ask(x, &get_kind, (uint64_t)count);
}

static void slowlog_get(struct gf_exec *x)
{
    if (x->args->count > 3)
        gf_reply_error_format(x->reply, GF_MSG_SUBCOMMAND_WORDS, x->args->words[1],
                              GF_BYTES("SLOWLOG"));
    else
        log_get(x);
}

/* ---- LEN, RESET ----------------------------------------------------------------------------- */

static void len_on_core(struct gf_worker *worker, struct gf_fanout_command *fanout)
{
    fanout->total += log_of(worker, fanout)->count;
}

static void len_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    uint64_t kept = gf_container(fanout, struct log_fanout, fanout)->count;
    uint64_t sum = fanout->total;

    gf_reply_int(reply, (int64_t)(sum < kept ? sum : kept));
}

static const struct gf_fanout_command_kind len_kind = {
    .size = sizeof(struct log_fanout),
    .on_core = len_on_core,
    .answer = len_answer,
};

static void log_len(struct gf_exec *x)
{
    x->args->index = 2;
    cores_ask(x, &len_kind, UINT64_MAX);
}

static void reset_on_core(struct gf_worker *worker, struct gf_fanout_command *fanout)
{
    gf_slowlog_clear(log_of(worker, fanout));
}

static const struct gf_fanout_command_kind reset_kind = {
    .size = sizeof(struct log_fanout),
    .on_core = reset_on_core,
};

static void log_reset(struct gf_exec *x)
{
    x->args->index = 2;
    cores_ask(x, &reset_kind, UINT64_MAX);
}

/* ---- rows ---------------------------------------------------------------------------------- */

#define SLOWLOG_FLAGS (GF_HOME | GF_ADMIN | GF_LOADING_OK | GF_STALE_OK)

static const struct gf_history get_history[] = {
    {.since = "4.0.0", .what = "Client address and name in each entry."},
};

/* clang-format off */
static const struct gf_command subcommands[] = {
    {
        .name = "GET", .run = slowlog_get, .flags = SLOWLOG_FLAGS, .arity = -2,
        .since = "2.2.12", .group = "server", .complexity = "O(N), N entries",
        .summary = "The newest slow commands of all cores; ten, or count, or all with -1.",
        .tips = "request_policy:all_nodes|nondeterministic_output",
        .history = get_history, .history_count = GF_COUNT(get_history),
        GF_ARGS({.name = "count", .type = GF_ARG_INTEGER, .flags = GF_ARG_OPTIONAL}),
    },
    {
        .name = "LEN", .run = log_len, .flags = SLOWLOG_FLAGS, .arity = 2,
        .since = "2.2.12", .group = "server", .complexity = "O(1)",
        .summary = "How many entries the slow log has.",
        .tips = "request_policy:all_nodes|response_policy:agg_sum|nondeterministic_output",
    },
    {
        .name = "RESET", .run = log_reset, .flags = SLOWLOG_FLAGS, .arity = 2,
        .since = "2.2.12", .group = "server", .complexity = "O(N), N entries",
        .summary = "Forgets all entries.",
        .tips = "request_policy:all_nodes|response_policy:all_succeeded",
    },
    GF_HELP_ROW("6.2.0", "server"),
};

#define TYPE_ARG \
    {.name = "type", .type = GF_ARG_ONEOF, \
     GF_ARGS({.name = "slow", .type = GF_ARG_TOKEN, .token = "SLOW"}, \
             {.name = "large-request", .type = GF_ARG_TOKEN, .token = "LARGE-REQUEST"}, \
             {.name = "large-reply", .type = GF_ARG_TOKEN, .token = "LARGE-REPLY"})}

static const struct gf_command commandlog_subcommands[] = {
    {
        .name = "GET", .run = log_get, .flags = SLOWLOG_FLAGS, .arity = 4,
        .since = "8.1.0", .group = "server", .complexity = "O(N), N entries",
        .summary = "The newest entries of one log; count of them, or all with -1.",
        .tips = "request_policy:all_nodes|nondeterministic_output",
        GF_ARGS({.name = "count", .type = GF_ARG_INTEGER}, TYPE_ARG),
    },
    {
        .name = "LEN", .run = log_len, .flags = SLOWLOG_FLAGS, .arity = 3,
        .since = "8.1.0", .group = "server", .complexity = "O(1)",
        .summary = "How many entries one log has.",
        .tips = "request_policy:all_nodes|response_policy:agg_sum|nondeterministic_output",
        GF_ARGS(TYPE_ARG),
    },
    {
        .name = "RESET", .run = log_reset, .flags = SLOWLOG_FLAGS, .arity = 3,
        .since = "8.1.0", .group = "server", .complexity = "O(N), N entries",
        .summary = "Forgets the entries of one log.",
        .tips = "request_policy:all_nodes|response_policy:all_succeeded",
        GF_ARGS(TYPE_ARG),
    },
    GF_HELP_ROW("8.1.0", "server"),
};

static const struct gf_command commands[] = {
    {
        .name = "COMMANDLOG", .arity = -2,
        .more_flags = GF_REPLACEABLE,
        .since = "8.1.0", .group = "server", .complexity = "As the subcommand's.",
        .summary = "The logs of slow commands, large requests and large replies.",
        .subcommands = commandlog_subcommands,
        .subcommands_count = GF_COUNT(commandlog_subcommands),
    },
    {
        .name = "SLOWLOG", .arity = -2,
        .since = "2.2.12", .group = "server", .complexity = "As the subcommand's.",
        .summary = "The log of commands that took longer than slowlog-log-slower-than.",
        .subcommands = subcommands, .subcommands_count = GF_COUNT(subcommands),
    },
};
/* clang-format on */

const struct gf_module gf_slowlog_module = {
    .abi = GF_MODULE_ABI,
    .name = "slowlog",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
