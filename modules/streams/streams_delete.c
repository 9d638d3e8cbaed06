/* Deleting entries with regard to the groups that read them: XDELEX, XACKDEL. */
#include "modules/streams/stream_refs.h"
#include "modules/streams/streams.h"

/* The answer for one id. */
enum outcome { MISSING = -1, DELETED = 1, STILL_NEEDED = 2 };

struct deletion {
    struct gf_place place;
    struct gf_stream *stream;
    struct gf_stream_group *group; /* that acknowledges; NULL: XDELEX */
    enum gf_stream_refs refs;
    struct gf_args ids;
};

/* False when the error is answered. */
static bool read_options(struct gf_exec *x, struct deletion *d)
{
    struct gf_args *args = x->args;

    while (args->error == GF_MSG_NONE && gf_args_left(args) > 0) {
        if (gf_args_left(args) >= 2 && gf_args_skip_if(args, "IDS"))
            d->ids = gf_streams_next_ids(args, GF_MSG_STREAM_IDS_COUNT, GF_MSG_STREAM_IDS_FEW);
        else if (!gf_streams_next_refs(args, &d->refs))
            gf_args_fail(args, GF_MSG_SYNTAX);
    }
    if (d->ids.count == 0)
        gf_args_fail(args, GF_MSG_STREAM_IDS_MISSING);
    return gf_args_ok(args, x->reply);
}

static enum outcome delete_one(const struct deletion *d, struct gf_id id)
{
    if (d->group && !gf_stream_pending_remove(d->group, id))
        return MISSING;
    if (!gf_stream_refs_settle(d->stream, id, d->refs))
        return STILL_NEEDED;
    return gf_stream_delete(d->stream, id) || d->group ? DELETED : MISSING;
}

static uint64_t pending_count(const struct gf_stream *stream)
{
    uint64_t count = 0;

    for (uint32_t i = 0; i < stream->groups_count; i++)
        count += stream->groups[i]->pending.count;
    return count;
}

static void delete_all(struct gf_exec *x, struct deletion *d)
{
    uint32_t steps = 2 + d->stream->groups_count;
    uint64_t length = d->stream->length;
    uint64_t pending = pending_count(d->stream);

    if (gf_exec_is_long(x, (uint64_t)d->ids.count * steps) || !gf_streams_check_ids(x, d->ids))
        return;
    gf_reply_array(x->reply, d->ids.count);
    while (gf_args_left(&d->ids) > 0) {
        gf_reply_int(x->reply, delete_one(d, gf_streams_next_id(&d->ids)));
        gf_exec_pause(x, steps);
    }
    if (d->stream->length < length)
        gf_streams_changed(x, &d->place, "xdel");
    else if (pending_count(d->stream) < pending)
        gf_streams_changed(x, &d->place, NULL);
}

static void reply_all_missing(struct gf_exec *x, uint32_t count)
{
    gf_reply_array(x->reply, count);
    for (uint32_t i = 0; i < count; i++)
        gf_reply_int(x->reply, MISSING);
}

static void xdelex(struct gf_exec *x)
{
    struct deletion d = {.place = gf_place_next(x)};

    if (!gf_streams_find(x, &d.place, &d.stream) || !read_options(x, &d))
        return;
    if (d.stream)
        delete_all(x, &d);
    else
        reply_all_missing(x, d.ids.count);
}

static void xackdel(struct gf_exec *x)
{
    struct deletion d = {.place = gf_place_next(x)};
    struct gf_bytes name = gf_args_next(x->args);

    if (!gf_streams_find(x, &d.place, &d.stream) || !read_options(x, &d))
        return;
    d.group = d.stream ? gf_stream_group_find(d.stream, name) : NULL;
    if (d.group)
        delete_all(x, &d);
    else
        reply_all_missing(x, d.ids.count);
}

/* clang-format off */

static const struct gf_command commands[] = {
    {
        .name = "XDELEX", .run = xdelex, .flags = GF_WRITE | GF_FAST | GF_SLICED, .arity = -5,
        .more_flags = GF_REPLACEABLE,
        .key_first = 1, .key_last = 1, .key_step = 1, .key_flags = GF_KEY_RW | GF_KEY_DELETE,
        .since = "8.2.0", .group = "stream", .complexity = "O(log N) for each id and group",
        .summary = "Removes entries, with a choice about those that groups still need.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY}, GF_STREAMS_REFS, GF_STREAMS_IDS),
    },
    {
        .name = "XACKDEL", .run = xackdel,
        .more_flags = GF_REPLACEABLE,
        .flags = GF_WRITE | GF_LOOKS_UP | GF_FAST | GF_SLICED, .arity = -6,
        .key_first = 1, .key_last = 1, .key_step = 1,
        .key_flags = GF_KEY_RW | GF_KEY_UPDATE | GF_KEY_DELETE,
        .since = "8.2.0", .group = "stream", .complexity = "O(log N) for each id and group",
        .summary = "Says that pending entries are done, and removes them from the stream.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY}, {.name = "group", .type = GF_ARG_STRING},
                GF_STREAMS_REFS, GF_STREAMS_IDS),
    },
};

/* clang-format on */

const struct gf_module gf_streams_delete_module = {
    .abi = GF_MODULE_ABI,
    .name = "streams-delete",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
