/* XNACK: pending entries are released, so that any consumer can claim them at once. */
#include "modules/streams/streams.h"

struct nack_options {
    struct gf_args ids;
    int64_t deliveries; /* from now on; -1 = as before */
    bool silent;        /* the last delivery does not count */
    bool force;         /* also entries that are not pending */
};

static void read_mode(struct gf_args *args, struct nack_options *options)
{
    if (gf_args_skip_if(args, "SILENT"))
        options->silent = true;
    else if (gf_args_skip_if(args, "FATAL"))
        options->deliveries = INT64_MAX;
    else if (!gf_args_skip_if(args, "FAIL"))
        gf_args_fail(args, GF_MSG_STREAM_XNACK_MODE);
}

/* False when the error is answered. */
static bool read_options(struct gf_exec *x, struct nack_options *options)
{
    struct gf_args *args = x->args;

    read_mode(args, options);
    while (args->error == GF_MSG_NONE && gf_args_left(args) > 0) {
        bool more = gf_args_left(args) >= 2;

        if (more && gf_args_skip_if(args, "IDS")) {
            options->ids = gf_streams_next_ids(args, GF_MSG_STREAM_XNACK_IDS_COUNT,
                                               GF_MSG_STREAM_XNACK_IDS_FEW);
        } else if (more && gf_args_skip_if(args, "RETRYCOUNT")) {
            options->deliveries =
                gf_args_next_range(args, 0, INT64_MAX, GF_MSG_STREAM_XNACK_RETRYCOUNT);
        } else if (gf_args_skip_if(args, "FORCE")) {
            options->force = true;
        } else {
            gf_reply_error_format(x->reply, GF_MSG_STREAM_XNACK_OPTION, gf_args_next(args),
                                  GF_BYTES(""));
            return false;
        }
    }
    if (options->ids.count == 0)
        gf_args_fail(args, GF_MSG_STREAM_XNACK_IDS_MISSING);
    return gf_args_ok(args, x->reply);
}

static bool release(const struct gf_stream *stream, struct gf_stream_group *group,
                    const struct nack_options *options, struct gf_id id)
{
    const struct gf_stream_pending *pending = gf_stream_pending_find(group, id);
    uint64_t deliveries = pending ? pending->deliveries : 0;
    struct gf_stream_entry entry;

    if (!pending && !(options->force && gf_stream_find(stream, id, &entry)))
        return false;
    if (options->deliveries >= 0)
        deliveries = (uint64_t)options->deliveries;
    else if (options->silent && deliveries > 0)
        deliveries--;
    gf_stream_pending_release(group, id, deliveries);
    return true;
}

static void xnack(struct gf_exec *x)
{
    struct nack_options options = {.deliveries = -1};
    struct gf_place place = gf_place_next(x);
    struct gf_stream_group *group;
    struct gf_stream *stream;
    int64_t released = 0;

    if (!gf_streams_find(x, &place, &stream))
        return;
    group = gf_streams_find_group(x, place.key, stream, gf_args_next(x->args));
    if (!group || !read_options(x, &options) || gf_exec_is_long(x, options.ids.count) ||
        !gf_streams_check_ids(x, options.ids))
        return;

    while (gf_args_left(&options.ids) > 0) {
        released += release(stream, group, &options, gf_streams_next_id(&options.ids));
        gf_exec_pause(x, GF_STREAMS_ENTRY_STEPS);
    }
    if (released > 0)
        gf_streams_changed(x, &place, NULL);
    gf_reply_int(x->reply, released);
}

/* clang-format off */

static const struct gf_command commands[] = {
    {
        .name = "XNACK", .run = xnack, .flags = GF_WRITE | GF_FAST | GF_SLICED, .arity = -7,
        .more_flags = GF_REPLACEABLE,
        .key_first = 1, .key_last = 1, .key_step = 1, .key_flags = GF_KEY_RW | GF_KEY_UPDATE,
        .since = "8.8.0", .group = "stream",
        .complexity = "O(log N) for each id, N = what is pending",
        .summary = "Gives pending entries back, so that any consumer can claim them at once.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY},
                {.name = "group", .type = GF_ARG_STRING},
                {.name = "mode", .type = GF_ARG_ONEOF,
                 GF_ARGS({.name = "silent", .type = GF_ARG_TOKEN, .token = "SILENT"},
                         {.name = "fail", .type = GF_ARG_TOKEN, .token = "FAIL"},
                         {.name = "fatal", .type = GF_ARG_TOKEN, .token = "FATAL"})},
                GF_STREAMS_IDS,
                {.name = "count", .type = GF_ARG_INTEGER, .token = "RETRYCOUNT",
                 .flags = GF_ARG_OPTIONAL},
                {.name = "force", .type = GF_ARG_TOKEN, .token = "FORCE",
                 .flags = GF_ARG_OPTIONAL}),
    },
};

/* clang-format on */

const struct gf_module gf_streams_nack_module = {
    .abi = GF_MODULE_ABI,
    .name = "streams-nack",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
