/* FEED.CREATE, FEED.DROP and FEED.LIST. */
#include "shards/admin/commands/destination_edit.h"
#include "shards/admin/commands/reply_field.h"
#include "shards/base/settings/notify_flags.h"
#include "shards/execution/clients/permit.h"
#include "shards/execution/dispatch/session.h"
#include "shards/storage/hints/hints.h"
#include "shards/worker.h"

static const char *feed_add(struct gf_destination_edit *edit)
{
    const struct gf_bytes *words = edit->shared.fanout.words + 1;
    uint32_t vacant = ~edit->old->defined & GF_ALL_FEEDS;

    if (gf_destinations_find_feed(edit->old, words[0]))
        return "ERR this stream has a feed already";
    if (gf_destination_has_prefix_of(&edit->old->all[GF_SITE_INDEX], words[0]))
        return "ERR a feed's stream cannot have a prefix that is linked to the other site";
    if (vacant == 0)
        return "ERR there can be at most 8 feeds. Give one several prefixes or consumer groups";
    gf_destination_edit_put(edit, gf_destinations_pop(&vacant), gf_worker_seed(edit->keeper) | 1,
                            words, edit->shared.fanout.words_count - 1);
    return NULL;
}

static void feed_create(struct gf_exec *x)
{
    struct gf_destination feed;
    const char *error = gf_destination_parse_feed(x->args->words + 1, x->args->count - 1, &feed)
                            ?: gf_destination_check_new(&feed);

    if (error)
        gf_reply_error_text(x->reply, error);
    else if (x->args->count > GF_DESTINATION_WORDS_MAX)
        gf_reply_error(x->reply, GF_MSG_SYNTAX);
    else if (gf_destination_edit_permits(x, &feed))
        gf_destination_edit_start(x, feed_add);
}

static const char *feed_remove(struct gf_destination_edit *edit)
{
    const struct gf_destination *feed =
        gf_destinations_find_feed(edit->old, edit->shared.fanout.words[1]);

    if (!feed)
        return "ERR no such feed";
    gf_destination_edit_put(edit, (uint32_t)(feed - edit->old->all), 0, NULL, 0);
    return NULL;
}

/* The stream stays, and is then open to all who may read its name. So a user must not drop a
 * feed whose keys it may not read. */
static void feed_drop(struct gf_exec *x)
{
    const struct gf_destinations *all = gf_session_of(x)->worker->destinations;
    const struct gf_destination *feed =
        all ? gf_destinations_find_feed(all, x->args->words[1]) : NULL;

    if (!feed || !gf_session_of(x)->conn->limits || gf_destination_edit_permits(x, feed))
        gf_destination_edit_start(x, feed_remove);
}

static void feed_describe(const struct gf_destination *feed, struct gf_reply *reply)
{
    char events[GF_NOTIFY_TEXT_MAX];

    gf_notify_format(feed->classes, events);
    gf_reply_map(reply, 5 + (feed->size_max > 0));
    gf_reply_bulk_text(reply, "stream");
    gf_reply_bulk(reply, feed->stream);
    gf_reply_bulk_text(reply, "prefixes");
    gf_reply_array(reply, feed->prefixes_count);
    for (uint32_t i = 0; i < feed->prefixes_count; i++)
        gf_reply_bulk(reply, feed->prefixes[i]);
    gf_reply_field_text(reply, "events", events);
    gf_reply_bulk_text(reply, "values");
    gf_reply_bool(reply, feed->has_values);
    gf_reply_field_int(reply, "maxlen", (int64_t)feed->length_max);
    if (feed->size_max > 0)
        gf_reply_field_int(reply, "maxsize", (int64_t)feed->size_max);
}

static void feed_list(struct gf_exec *x)
{
    const struct gf_worker *worker = gf_session_of(x)->worker;
    uint32_t feeds = gf_hints_defined(worker) & GF_ALL_FEEDS;

    gf_reply_array(x->reply, (uint64_t)__builtin_popcount(feeds));
    while (feeds != 0)
        feed_describe(gf_hints_destination(worker, gf_destinations_pop(&feeds)), x->reply);
}

/* clang-format off */
static const struct gf_command commands[] = {
    {
        .name = "FEED.CREATE", .run = feed_create, .flags = GF_DESTINATION_EDIT_FLAGS, .arity = -2,
        .since = "8.0.0", .group = "server", .complexity = "O(1)",
        .summary = "From now on, adds an entry to a stream for each change of a key.",
        GF_ARGS({.name = "stream", .type = GF_ARG_STRING},
                {.name = "prefix", .type = GF_ARG_STRING, .token = "PREFIX",
                 .flags = GF_ARG_OPTIONAL | GF_ARG_MULTIPLE | GF_ARG_MULTIPLE_TOKEN},
                {.name = "classes", .type = GF_ARG_STRING, .token = "EVENTS", .flags = GF_ARG_OPTIONAL},
                {.name = "values", .type = GF_ARG_TOKEN, .token = "VALUES", .flags = GF_ARG_OPTIONAL},
                {.name = "count", .type = GF_ARG_INTEGER, .token = "MAXLEN", .flags = GF_ARG_OPTIONAL},
                {.name = "size", .type = GF_ARG_STRING, .token = "MAXSIZE", .flags = GF_ARG_OPTIONAL}),
    },
    {
        .name = "FEED.DROP", .run = feed_drop, .flags = GF_DESTINATION_EDIT_FLAGS, .arity = 2,
        .since = "8.0.0", .group = "server", .complexity = "O(1)",
        .summary = "Ends a feed. Its stream stays.",
        GF_ARGS({.name = "stream", .type = GF_ARG_STRING}),
    },
    {
        .name = "FEED.LIST", .run = feed_list, .flags = GF_HOME | GF_ADMIN | GF_NOSCRIPT, .arity = 1,
        .since = "8.0.0", .group = "server", .complexity = "O(N), N = prefixes",
        .summary = "The definitions of all feeds.",
    },
};
/* clang-format on */

const struct gf_module gf_feed_module = {
    .abi = GF_MODULE_ABI,
    .name = "feeds",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
