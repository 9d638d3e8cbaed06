/* The commands around idempotent XADD: XCFGSET, XIDMPRECORD. */
#include "modules/streams/stream_idmp.h"
#include "modules/streams/streams.h"

/* NULL: the error is answered. */
static struct gf_stream *find_stream(struct gf_exec *x, const struct gf_place *place)
{
    struct gf_stream *stream;

    if (!gf_streams_find(x, place, &stream))
        return NULL;
    if (!stream)
        gf_reply_error(x->reply, GF_MSG_NO_KEY);
    return stream;
}

/* Takes the next word if it is this option, which may be given once. */
static bool skip_option(struct gf_args *args, const char *name, bool *given)
{
    if (!gf_args_skip_if(args, name))
        return false;
    args->error_name = name;
    if (*given)
        gf_args_fail(args, GF_MSG_STREAM_XCFGSET_TWICE);
    *given = true;
    return true;
}

static void read_settings(struct gf_args *args, struct gf_stream_idmp_head *head)
{
    bool has_duration = false;
    bool has_maxsize = false;

    if (gf_args_left(args) == 0)
        gf_args_fail(args, GF_MSG_STREAM_XCFGSET_NOTHING);
    while (args->error == GF_MSG_NONE && gf_args_left(args) >= 2) {
        if (skip_option(args, "IDMP-DURATION", &has_duration))
            head->duration_s = (uint64_t)gf_args_next_range(args, 1, GF_STREAM_IDMP_DURATION_MAX,
                                                            GF_MSG_STREAM_XCFGSET_DURATION);
        else if (skip_option(args, "IDMP-MAXSIZE", &has_maxsize))
            head->maxsize = (uint64_t)gf_args_next_range(args, 1, GF_STREAM_IDMP_MAXSIZE_MAX,
                                                         GF_MSG_STREAM_XCFGSET_MAXSIZE);
        else
            break;
    }
}

static void xcfgset(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    struct gf_stream *stream = find_stream(x, &place);
    const struct gf_stream_idmp *idmp;
    struct gf_stream_idmp_head head;

    if (!stream)
        return;
    idmp = gf_stream_idmp_of(stream);
    head = idmp->head;
    read_settings(x->args, &head);
    if (!gf_args_finish(x->args, x->reply) || gf_exec_is_long(x, idmp->by_age.count))
        return;

    if (head.duration_s != idmp->head.duration_s || head.maxsize != idmp->head.maxsize) {
        gf_stream_idmp_clear(stream, &x->pace);
        (void)gf_stream_idmp_set_head(stream, head); /* the ranges are checked */
        gf_streams_changed(x, &place, NULL);
    }
    gf_reply_ok(x->reply);
}

static enum gf_message_id record(struct gf_exec *x, const struct gf_place *place,
                                 struct gf_stream *stream, const struct gf_stream_receipt *wanted)
{
    const struct gf_stream_receipt *known = gf_stream_receipt_find(stream, wanted, x->now_ms);
    struct gf_stream_receipt *receipt;
    struct gf_stream_entry entry;

    if (!gf_stream_find(stream, wanted->entry, &entry))
        return GF_MSG_STREAM_RECORD_NO_ENTRY;
    if (known)
        return gf_id_compare(known->entry, entry.id) == 0 ? GF_MSG_NONE
                                                          : GF_MSG_STREAM_RECORD_EXISTS;
    receipt = gf_stream_receipt_copy(wanted);
    if (!receipt)
        return GF_MSG_OOM;
    gf_stream_idmp_purge(stream, x->now_ms);
    gf_stream_receipt_issue(stream, receipt);
    gf_streams_changed(x, place, NULL);
    return GF_MSG_NONE;
}

static void xidmprecord(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    struct gf_stream_receipt wanted = {.producer = gf_args_next(x->args)};
    struct gf_stream *stream;
    enum gf_message_id error;

    wanted.iid = gf_args_next(x->args);
    wanted.entry = gf_streams_next_id(x->args);
    if (wanted.producer.size == 0)
        gf_args_fail(x->args, GF_MSG_STREAM_RECORD_NO_PRODUCER);
    if (wanted.iid.size == 0)
        gf_args_fail(x->args, GF_MSG_STREAM_RECORD_NO_IID);
    stream = gf_args_finish(x->args, x->reply) ? find_stream(x, &place) : NULL;
    if (!stream)
        return;

    error = record(x, &place, stream, &wanted);
    if (error == GF_MSG_NONE)
        gf_reply_ok(x->reply);
    else
        gf_reply_error(x->reply, error);
}

/* clang-format off */

static const struct gf_command commands[] = {
    {
        .name = "XCFGSET", .run = xcfgset, .flags = GF_WRITE | GF_FAST | GF_SLICED, .arity = -2,
        .more_flags = GF_REPLACEABLE,
        .key_first = 1, .key_last = 1, .key_step = 1, .key_flags = GF_KEY_RW | GF_KEY_UPDATE,
        .since = "8.6.0", .group = "stream", .complexity = "O(N) in the ids that are forgotten",
        .summary = "Sets how many idempotent ids a stream keeps, and for how long.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY},
                {.name = "idmp-duration", .type = GF_ARG_INTEGER, .token = "IDMP-DURATION",
                 .flags = GF_ARG_OPTIONAL},
                {.name = "idmp-maxsize", .type = GF_ARG_INTEGER, .token = "IDMP-MAXSIZE",
                 .flags = GF_ARG_OPTIONAL}),
    },
    {
        .name = "XIDMPRECORD", .run = xidmprecord,
        .more_flags = GF_REPLACEABLE,
        .flags = GF_WRITE | GF_GROWS | GF_FAST, .arity = 5,
        .key_first = 1, .key_last = 1, .key_step = 1, .key_flags = GF_KEY_RW | GF_KEY_UPDATE,
        .since = "8.6.2", .group = "stream", .complexity = "O(log N) in the idempotent ids",
        .summary = "Gives an existing entry a producer's idempotent id.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY},
                {.name = "pid", .type = GF_ARG_STRING},
                {.name = "iid", .type = GF_ARG_STRING},
                {.name = "stream-id", .type = GF_ARG_STRING}),
    },
};

/* clang-format on */

const struct gf_module gf_streams_idmp_module = {
    .abi = GF_MODULE_ABI,
    .name = "streams-idmp",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
