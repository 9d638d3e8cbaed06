/* CLIENT TRACKING, CACHING, TRACKINGINFO, GETREDIR. */
#include <stdlib.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "shards/admin/commands/client_command.h"
#include "shards/admin/commands/reply_field.h"
#include "shards/cluster/routing/listeners.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/dispatch/fanout_command.h"
#include "shards/execution/dispatch/session.h"
#include "shards/execution/pubsub/tracking.h"
#include "shards/execution/requests/words.h"
#include "shards/worker.h"

/* What CLIENT TRACKING ON asks for. */
struct wish {
    struct gf_tracking options;
    struct gf_bytes *prefixes; /* views of the words; in a fanout, owned copies */
    uint32_t prefixes_count;
};

struct tracking_fanout {
    struct gf_fanout_command fanout; /* first */
    struct wish wish;
};

struct tracking_slot {
    bool found; /* the connection to redirect to is here */
};

/* ---- the words ----------------------------------------------------------------------------- */

/* A number that may be negative or 0, as Redis reads it. false: the error is answered. */
static bool redirect_read(struct gf_exec *x, struct gf_tracking *options)
{
    int64_t id;

    if (options->redirect != 0) {
        gf_reply_error(x->reply, GF_MSG_TRACKING_ONE_REDIRECT);
        return false;
    }
    if (!gf_bytes_parse_i64(gf_args_next(x->args), &id)) {
        gf_reply_error(x->reply, GF_MSG_NOT_INTEGER);
        return false;
    }
    if (id <= 0) {
        gf_reply_error(x->reply, GF_MSG_TRACKING_NO_CLIENT);
        return false;
    }
    options->redirect = (uint64_t)id;
    return true;
}

/* The options from word 3 on; false: the error is answered. wish->prefixes has room for all. */
static bool options_read(struct gf_exec *x, struct wish *wish)
{
    struct gf_tracking *options = &wish->options;
    struct gf_args *args = x->args;

    args->index = 3;
    while (gf_args_left(args) > 0) {
        bool more = gf_args_left(args) >= 2;

        if (more && gf_args_skip_if(args, "REDIRECT")) {
            if (!redirect_read(x, options))
                return false;
        } else if (more && gf_args_skip_if(args, "PREFIX")) {
            wish->prefixes[wish->prefixes_count++] = gf_args_next(args);
        } else if (gf_args_skip_if(args, "BCAST")) {
            options->bcast = true;
        } else if (gf_args_skip_if(args, "OPTIN")) {
            options->optin = true;
        } else if (gf_args_skip_if(args, "OPTOUT")) {
            options->optout = true;
        } else if (gf_args_skip_if(args, "NOLOOP")) {
            options->noloop = true;
        } else {
            gf_reply_error(x->reply, GF_MSG_SYNTAX);
            return false;
        }
    }
    return true;
}

/* What is wrong with the options, by themselves or after what the connection has; or NONE. */
static enum gf_message_id options_complaint(const struct wish *wish, const struct gf_tracking *now)
{
    const struct gf_tracking *options = &wish->options;

    if (!options->bcast && wish->prefixes_count > 0)
        return GF_MSG_TRACKING_PREFIX;
    if (now && now->bcast != options->bcast)
        return GF_MSG_TRACKING_SWITCH_BCAST;
    if (options->bcast && (options->optin || options->optout))
        return GF_MSG_TRACKING_OPT_BCAST;
    if (options->optin && options->optout)
        return GF_MSG_TRACKING_OPT_BOTH;
    if (now && ((options->optin && now->optout) || (options->optout && now->optin)))
        return GF_MSG_TRACKING_SWITCH_OPT;
    return GF_MSG_NONE;
}

static int prefix_compare(const void *a, const void *b)
{
    const struct gf_bytes *const *left = a;
    const struct gf_bytes *const *right = b;

    return gf_bytes_compare(**left, **right);
}

/* The first of the wish's prefixes that overlaps another of them; or the end of them. When they are
 * sorted, a prefix is followed by all that begin with it. */
static const struct gf_bytes *first_overlapping(const struct wish *wish)
{
    uint32_t count = wish->prefixes_count;
    const struct gf_bytes **sorted = gf_alloc(GF_MEMORY_OTHER, count * sizeof(struct gf_bytes *));
    const struct gf_bytes *first = wish->prefixes + count;

    for (uint32_t i = 0; i < count; i++)
        sorted[i] = &wish->prefixes[i];
    qsort(sorted, count, sizeof(struct gf_bytes *), prefix_compare);
    for (uint32_t shortest = 0, i = 1; i < count; i++) {
        if (!gf_prefixes_overlap(*sorted[shortest], *sorted[i])) {
            shortest = i;
            continue;
        }
        first = sorted[shortest] < first ? sorted[shortest] : first;
        first = sorted[i] < first ? sorted[i] : first;
    }
    gf_free(GF_MEMORY_OTHER, sorted);
    return first;
}

/* No key may match two prefixes of one connection. Answers the error, for the first such pair. */
static bool prefixes_are_good(struct gf_exec *x, const struct wish *wish,
                              const struct gf_tracking *now)
{
    const struct gf_bytes *overlapping = first_overlapping(wish);
    const struct gf_bytes empty = GF_BYTES("");

    for (uint32_t i = 0; i < wish->prefixes_count; i++) {
        const struct gf_bytes *prefix = &wish->prefixes[i];
        const struct gf_bytes *other = NULL;

        if (now)
            other = now->takes_all ? &empty : gf_prefix_set_overlap(&now->prefixes, *prefix);
        if (other) {
            gf_reply_error_format(x->reply, GF_MSG_TRACKING_OVERLAP_OLD, *prefix, *other);
            return false;
        }
        if (prefix != overlapping)
            continue;
        other = prefix + 1;
        while (!gf_prefixes_overlap(*prefix, *other))
            other++;
        gf_reply_error_format(x->reply, GF_MSG_TRACKING_OVERLAP, *prefix, *other);
        return false;
    }
    return true;
}

/* ---- CLIENT TRACKING ----------------------------------------------------------------------- */

static void tracking_on_core(struct gf_worker *worker, struct gf_fanout_command *fanout)
{
    const struct gf_tracking *options =
        &gf_container(fanout, struct tracking_fanout, fanout)->wish.options;
    struct tracking_slot *slot = gf_fanout_command_slot(fanout, worker->core->id);
    struct gf_link *link = gf_list_peek_front(&worker->conns);

    if (options->bcast)
        gf_events_want(&worker->events, &worker->tracking->sink, GF_EVENT_CHANGED);
    for (; options->redirect != 0 && link; link = gf_list_next(&worker->conns, link)) {
        struct gf_conn *conn = gf_container(link, struct gf_conn, link);

        if (conn->session.id != options->redirect || !gf_conn_is_open(conn) ||
            conn->session.is_circuit)
            continue;
        gf_tracking_target(conn);
        slot->found = true;
    }
}

/* The other cores tell of every change from now on, so that nothing is missed behind the OK. */
static void tracking_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    struct wish *wish = &gf_container(fanout, struct tracking_fanout, fanout)->wish;
    struct gf_tracking *options = &wish->options;
    bool found = options->redirect == 0;

    for (uint32_t core = 0; core < fanout->cores_count; core++) {
        if (((const struct tracking_slot *)gf_fanout_command_slot(fanout, core))->found) {
            options->redirect_core = (uint16_t)core;
            found = true;
        }
    }
    if (!found && !fanout->conn->session.is_circuit &&
        gf_listeners_node_of(fanout->worker, options->redirect) != GF_NO_NODE) {
        options->redirect_core = GF_REDIRECT_TO_NODE;
    } else if (!found) {
        gf_reply_error(reply, GF_MSG_TRACKING_NO_CLIENT);
        return;
    }
    if (gf_conn_is_open(fanout->conn))
        gf_tracking_on(fanout->conn, options, wish->prefixes, wish->prefixes_count);
    gf_reply_ok(reply);
}

static void tracking_deinit(struct gf_fanout_command *fanout)
{
    struct tracking_fanout *tracking = gf_container(fanout, struct tracking_fanout, fanout);

    gf_tracking_expect(fanout->worker, -(int)tracking->wish.options.bcast);
    gf_free(GF_MEMORY_BUFFERS, tracking->wish.prefixes);
}

static const struct gf_fanout_command_kind tracking_kind = {
    .size = sizeof(struct tracking_fanout),
    .slot_size = sizeof(struct tracking_slot),
    .whole = true,
    .on_core = tracking_on_core,
    .answer = tracking_answer,
    .deinit = tracking_deinit,
};

static void tracking_fanout_start(struct gf_exec *x, const struct wish *wish)
{
    struct tracking_fanout *fanout =
        gf_container(gf_fanout_command_create(x, &tracking_kind), struct tracking_fanout, fanout);

    fanout->wish = *wish;
    fanout->wish.prefixes = gf_words_copy(wish->prefixes, wish->prefixes_count);
    gf_tracking_expect(gf_session_of(x)->worker, wish->options.bcast);
    gf_fanout_command_start(&fanout->fanout);
}

/* wish->prefixes has room for one when there is none. */
static void turn_on(struct gf_exec *x, struct wish *wish)
{
    struct gf_conn *conn = gf_session_of(x)->conn;
    enum gf_message_id complaint = options_complaint(wish, conn->tracking);
    bool takes_all = conn->tracking && conn->tracking->takes_all;

    if (complaint != GF_MSG_NONE) {
        gf_reply_error(x->reply, complaint);
        return;
    }
    if (!prefixes_are_good(x, wish, conn->tracking))
        return;
    if (wish->options.bcast && wish->prefixes_count == 0 && !takes_all)
        wish->prefixes[wish->prefixes_count++] = GF_BYTES("");
    if (wish->options.bcast || wish->options.redirect != 0) {
        tracking_fanout_start(x, wish);
        return;
    }
    gf_tracking_on(conn, &wish->options, NULL, 0);
    gf_reply_ok(x->reply);
}

static void client_tracking(struct gf_exec *x)
{
    struct gf_bytes word = x->args->words[2];
    struct wish wish = {0};

    wish.prefixes = gf_alloc(GF_MEMORY_OTHER, x->args->count * sizeof(*wish.prefixes));
    if (!options_read(x, &wish)) {
        /* answered */
    } else if (gf_bytes_is(word, "ON")) {
        turn_on(x, &wish);
    } else if (gf_bytes_is(word, "OFF")) {
        gf_tracking_off(gf_session_of(x)->conn);
        gf_reply_ok(x->reply);
    } else {
        gf_reply_error(x->reply, GF_MSG_SYNTAX);
    }
    gf_free(GF_MEMORY_OTHER, wish.prefixes);
}

/* ---- the others ---------------------------------------------------------------------------- */

static void client_caching(struct gf_exec *x)
{
    struct gf_tracking *tracking = gf_session_of(x)->conn->tracking;
    struct gf_bytes word = x->args->words[2];
    bool yes = gf_bytes_is(word, "YES");

    if (!tracking) {
        gf_reply_error(x->reply, GF_MSG_CLIENT_CACHING);
    } else if (!yes && !gf_bytes_is(word, "NO")) {
        gf_reply_error(x->reply, GF_MSG_SYNTAX);
    } else if (yes && !tracking->optin) {
        gf_reply_error(x->reply, GF_MSG_CACHING_YES);
    } else if (!yes && !tracking->optout) {
        gf_reply_error(x->reply, GF_MSG_CACHING_NO);
    } else {
        tracking->caching = true;
        gf_reply_ok(x->reply);
    }
}

static void reply_flags(struct gf_reply *reply, const struct gf_tracking *tracking)
{
    struct gf_reply_open open = gf_reply_set_open(reply);
    const struct {
        const char *name;
        bool shown;
    } flags[] = {
        {"off", !tracking},
        {"on", tracking != NULL},
        {"bcast", tracking && tracking->bcast},
        {"optin", tracking && tracking->optin},
        {"caching-yes", tracking && tracking->optin && tracking->caching},
        {"optout", tracking && tracking->optout},
        {"caching-no", tracking && tracking->optout && tracking->caching},
        {"noloop", tracking && tracking->noloop},
        {"broken_redirect", tracking && tracking->broken},
    };
    uint64_t count = 0;

    for (size_t i = 0; i < GF_COUNT(flags); i++) {
        if (flags[i].shown) {
            gf_reply_bulk_text(reply, flags[i].name);
            count++;
        }
    }
    gf_reply_close(reply, open, count);
}

static void reply_prefixes(struct gf_reply *reply, const struct gf_tracking *tracking)
{
    const struct gf_bytes *prefix = NULL;

    gf_reply_array(reply, tracking ? tracking->prefixes.count + tracking->takes_all : 0);
    if (tracking && tracking->takes_all)
        gf_reply_bulk_text(reply, "");
    while (tracking && (prefix = gf_prefix_set_after(&tracking->prefixes, prefix)))
        gf_reply_bulk(reply, *prefix);
}

static void client_trackinginfo(struct gf_exec *x)
{
    const struct gf_tracking *tracking = gf_session_of(x)->conn->tracking;

    gf_reply_map(x->reply, 3);
    gf_reply_bulk_text(x->reply, "flags");
    reply_flags(x->reply, tracking);
    gf_reply_field_int(x->reply, "redirect", tracking ? (int64_t)tracking->redirect : -1);
    gf_reply_bulk_text(x->reply, "prefixes");
    reply_prefixes(x->reply, tracking);
}

static void client_getredir(struct gf_exec *x)
{
    const struct gf_tracking *tracking = gf_session_of(x)->conn->tracking;

    gf_reply_int(x->reply, tracking ? (int64_t)tracking->redirect : -1);
}

/* clang-format off */
#define CLIENT_FLAGS (GF_HOME | GF_NOSCRIPT | GF_LOADING_OK | GF_STALE_OK)

static const struct gf_command tracking_subcommands[] = {
    {
        .name = "TRACKING", .run = client_tracking, .flags = CLIENT_FLAGS, .arity = -3,
        .since = "6.0.0", .group = "connection", .complexity = "O(1)",
        .summary = "Client-side caching: be told when what was read has changed.",
        GF_ARGS({.name = "status", .type = GF_ARG_ONEOF,
                 GF_ARGS({.name = "on", .type = GF_ARG_TOKEN, .token = "ON"},
                         {.name = "off", .type = GF_ARG_TOKEN, .token = "OFF"})},
                {.name = "client-id", .type = GF_ARG_INTEGER, .token = "REDIRECT",
                 .flags = GF_ARG_OPTIONAL},
                {.name = "prefix", .type = GF_ARG_STRING, .token = "PREFIX",
                 .flags = GF_ARG_OPTIONAL | GF_ARG_MULTIPLE | GF_ARG_MULTIPLE_TOKEN},
                {.name = "bcast", .type = GF_ARG_TOKEN, .token = "BCAST",
                 .flags = GF_ARG_OPTIONAL},
                {.name = "optin", .type = GF_ARG_TOKEN, .token = "OPTIN",
                 .flags = GF_ARG_OPTIONAL},
                {.name = "optout", .type = GF_ARG_TOKEN, .token = "OPTOUT",
                 .flags = GF_ARG_OPTIONAL},
                {.name = "noloop", .type = GF_ARG_TOKEN, .token = "NOLOOP",
                 .flags = GF_ARG_OPTIONAL}),
    },
    {
        .name = "TRACKINGINFO", .run = client_trackinginfo, .flags = CLIENT_FLAGS, .arity = 2,
        .since = "6.2.0", .group = "connection", .complexity = "O(1)",
        .summary = "How client side caching is set up for the connection.",
    },
    {
        .name = "CACHING", .run = client_caching, .flags = CLIENT_FLAGS, .arity = 3,
        .since = "6.0.0", .group = "connection", .complexity = "O(1)",
        .summary = "Whether the keys of the next command are tracked.",
        GF_ARGS({.name = "mode", .type = GF_ARG_ONEOF,
                 GF_ARGS({.name = "yes", .type = GF_ARG_TOKEN, .token = "YES"},
                         {.name = "no", .type = GF_ARG_TOKEN, .token = "NO"})}),
    },
    {
        .name = "GETREDIR", .run = client_getredir, .flags = CLIENT_FLAGS, .arity = 2,
        .since = "6.0.0", .group = "connection", .complexity = "O(1)",
        .summary = "Which connection is told about changed keys instead of this one.",
    },
};

static const struct gf_command commands[] = {
    GF_CLIENT_ROW(tracking_subcommands),
};
/* clang-format on */

const struct gf_module gf_tracking_module = {
    .abi = GF_MODULE_ABI,
    .name = "tracking",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
