/* PUBSUB: the channels and subscribers of all cores. A core's own port shows only that core's. */
#include <stdlib.h>

#include "core/alloc.h"
#include "core/core.h"
#include "modules/command/command.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/dispatch/fanout_command.h"
#include "shards/execution/dispatch/session.h"
#include "shards/execution/pubsub/pubsub.h"
#include "shards/worker.h"

/* Of both kinds of question. */
struct pubsub_fanout {
    struct gf_fanout_command fanout; /* first; it keeps the words */
    enum gf_subscription_kind kind;
    bool shows_one_core;      /* the home core */
    bool count_only;          /* NUMPAT: how many different names */
    _Atomic uint64_t *counts; /* NUMSUB: the subscribers, by word; owned */
};

static struct pubsub_fanout *pubsub_of(struct gf_fanout_command *fanout)
{
    return gf_container(fanout, struct pubsub_fanout, fanout);
}

static struct pubsub_fanout *pubsub_create(struct gf_exec *x,
                                           const struct gf_fanout_command_kind *question,
                                           enum gf_subscription_kind kind)
{
    struct pubsub_fanout *asked = pubsub_of(gf_fanout_command_create(x, question));

    asked->kind = kind;
    asked->shows_one_core = gf_conn_sees_one_core(asked->fanout.conn);
    gf_fanout_command_keep_words(&asked->fanout, x);
    return asked;
}

/* Whether the subscribers of a core belong in the answer. */
static bool core_is_shown(const struct pubsub_fanout *asked, const struct gf_worker *worker)
{
    return !asked->shows_one_core || worker == asked->fanout.worker;
}

/* ---- which channels there are -------------------------------------------------------------- */

static void names_on_core(struct gf_worker *worker, struct gf_fanout_command *fanout)
{
    const struct gf_list *list = &worker->pubsub->channels[pubsub_of(fanout)->kind];

    if (!core_is_shown(pubsub_of(fanout), worker))
        return;
    for (struct gf_link *link = gf_list_peek_front(list); link; link = gf_list_next(list, link)) {
        struct gf_bytes name = gf_container(link, struct gf_channel, link)->name;

        if (fanout->words_count == 2 || gf_bytes_match(fanout->words[2], name, false))
            gf_fanout_command_add_row(fanout, worker, 0, name);
    }
}

static int name_compare(const void *a, const void *b)
{
    const struct gf_fanout_row *left = a, *right = b;

    return gf_bytes_compare(left->bytes, right->bytes);
}

/* The names of all cores in order, each once. */
static void names_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    size_t count, kept = 0;
    struct gf_fanout_row *names = gf_fanout_command_rows(fanout, &count);

    if (count > 1)
        qsort(names, count, sizeof(*names), name_compare);
    for (size_t i = 0; i < count; i++) {
        if (kept == 0 || !gf_bytes_equal(names[kept - 1].bytes, names[i].bytes))
            names[kept++] = names[i];
    }
    if (pubsub_of(fanout)->count_only) {
        gf_reply_int(reply, (int64_t)kept);
        return;
    }
    gf_reply_array(reply, kept);
    for (size_t i = 0; i < kept; i++)
        gf_reply_bulk(reply, names[i].bytes);
}

static const struct gf_fanout_command_kind names_kind = {
    .size = sizeof(struct pubsub_fanout),
    .has_rows = true,
    .on_core = names_on_core,
    .answer = names_answer,
};

static void gather_names(struct gf_exec *x, enum gf_subscription_kind kind, bool count_only)
{
    struct pubsub_fanout *names;

    if (x->args->count > 3) {
        gf_reply_error_format(x->reply, GF_MSG_SUBCOMMAND_WORDS, x->args->words[1],
                              GF_BYTES("PUBSUB"));
        return;
    }
    names = pubsub_create(x, &names_kind, kind);
    names->count_only = count_only;
    gf_fanout_command_start(&names->fanout);
}

static void pubsub_channels(struct gf_exec *x)
{
    gather_names(x, GF_SUBSCRIPTION_CHANNEL, false);
}

static void pubsub_shardchannels(struct gf_exec *x)
{
    gather_names(x, GF_SUBSCRIPTION_SHARD, false);
}

/* Another node gets the names, so that it can count each once. */
static void pubsub_numpat(struct gf_exec *x)
{
    gather_names(x, GF_SUBSCRIPTION_PATTERN, !gf_session_of(x)->conn->session.is_circuit);
}

/* ---- how many listen ----------------------------------------------------------------------- */

static void counts_on_core(struct gf_worker *worker, struct gf_fanout_command *fanout)
{
    const struct pubsub_fanout *asked = pubsub_of(fanout);

    if (!core_is_shown(asked, worker))
        return;
    for (uint32_t i = 2; i < fanout->words_count; i++) {
        const struct gf_channel *channel = gf_pubsub_find(worker, asked->kind, fanout->words[i]);

        if (channel)
            asked->counts[i] += channel->count;
    }
}

static void counts_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    gf_reply_array(reply, 2 * (uint64_t)(fanout->words_count - 2));
    for (uint32_t i = 2; i < fanout->words_count; i++) {
        gf_reply_bulk(reply, fanout->words[i]);
        gf_reply_int(reply, (int64_t)pubsub_of(fanout)->counts[i]);
    }
}

static void counts_deinit(struct gf_fanout_command *fanout)
{
    gf_free(GF_MEMORY_OTHER, (void *)pubsub_of(fanout)->counts);
}

static const struct gf_fanout_command_kind counts_kind = {
    .size = sizeof(struct pubsub_fanout),
    .on_core = counts_on_core,
    .answer = counts_answer,
    .deinit = counts_deinit,
};

static void gather_counts(struct gf_exec *x, enum gf_subscription_kind kind)
{
    struct pubsub_fanout *asked = pubsub_create(x, &counts_kind, kind);

    asked->counts = gf_alloc_zero(GF_MEMORY_OTHER, x->args->count * sizeof(*asked->counts));
    gf_fanout_command_start(&asked->fanout);
}

static void pubsub_numsub(struct gf_exec *x)
{
    gather_counts(x, GF_SUBSCRIPTION_CHANNEL);
}

static void pubsub_shardnumsub(struct gf_exec *x)
{
    gather_counts(x, GF_SUBSCRIPTION_SHARD);
}

/* ---- rows ---------------------------------------------------------------------------------- */

/* clang-format off */
#define PUBSUB_FLAGS (GF_HOME | GF_PUBSUB | GF_LOADING_OK | GF_STALE_OK)

static const struct gf_command pubsub_subcommands[] = {
    {
        .name = "CHANNELS", .run = pubsub_channels, .flags = PUBSUB_FLAGS, .arity = -2,
        .since = "2.8.0", .group = "pubsub", .complexity = "O(N) in the channels of all cores",
        .summary = "The channels that somebody is subscribed to.",
        GF_ARGS({.name = "pattern", .type = GF_ARG_PATTERN, .flags = GF_ARG_OPTIONAL}),
    },
    {
        .name = "NUMPAT", .run = pubsub_numpat, .flags = PUBSUB_FLAGS, .arity = 2,
        .since = "2.8.0", .group = "pubsub", .complexity = "O(N) in the patterns of all cores",
        .summary = "How many different patterns somebody is subscribed to.",
    },
    {
        .name = "NUMSUB", .run = pubsub_numsub, .flags = PUBSUB_FLAGS, .arity = -2,
        .since = "2.8.0", .group = "pubsub", .complexity = "O(N) in the channels asked about",
        .summary = "How many clients are subscribed to each of some channels.",
        GF_ARGS({.name = "channel", .type = GF_ARG_STRING,
                 .flags = GF_ARG_OPTIONAL | GF_ARG_MULTIPLE}),
    },
    {
        .name = "SHARDCHANNELS", .run = pubsub_shardchannels, .flags = PUBSUB_FLAGS, .arity = -2,
        .since = "7.0.0", .group = "pubsub", .complexity = "O(N) in the channels of all cores",
        .summary = "The shard channels that somebody is subscribed to.",
        GF_ARGS({.name = "pattern", .type = GF_ARG_PATTERN, .flags = GF_ARG_OPTIONAL}),
    },
    {
        .name = "SHARDNUMSUB", .run = pubsub_shardnumsub, .flags = PUBSUB_FLAGS, .arity = -2,
        .since = "7.0.0", .group = "pubsub", .complexity = "O(N) in the channels asked about",
        .summary = "How many clients are subscribed to each of some shard channels.",
        GF_ARGS({.name = "shardchannel", .type = GF_ARG_STRING,
                 .flags = GF_ARG_OPTIONAL | GF_ARG_MULTIPLE}),
    },
    GF_HELP_ROW("6.2.0", "pubsub"),
};

static const struct gf_command commands[] = {
    {
        .name = "PUBSUB", .arity = -2, .since = "2.8.0", .group = "pubsub",
        .complexity = "As the subcommand's.",
        .summary = "Who is subscribed to what.", .subcommands = pubsub_subcommands,
        .subcommands_count = GF_COUNT(pubsub_subcommands),
    },
};
/* clang-format on */

const struct gf_module gf_pubsub_info_module = {
    .abi = GF_MODULE_ABI,
    .name = "pubsub_info",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
