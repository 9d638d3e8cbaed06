/* Adding and deleting entries: XADD, XTRIM, XDEL, XSETID. */
#include "core/alloc.h"
#include "core/text.h"
#include "modules/streams/stream_idmp.h"
#include "modules/streams/streams.h"

#define ENTRY_TEXT_MAX (1u << 30) /* bytes of all fields and values; Redis's limit */

/* What XADD was told. */
struct add_options {
    struct gf_streams_trim_options trimming;
    bool only_existing; /* NOMKSTREAM */
    bool id_given;
    bool seq_given; /* with id_given; false: "ms-*" */
    struct gf_id id;
    struct gf_stream_words words;
    bool idempotent;
    struct gf_stream_receipt receipt; /* its producer and iid */
    char iid_text[GF_STREAM_IID_SIZE];
};

/* read_idmp - IDMP or IDMPAUTO, if that is next. The iid of IDMPAUTO stays empty for now. */
static bool read_idmp(struct gf_args *args, struct add_options *options)
{
    bool has_iid = gf_args_left(args) >= 3 && gf_args_skip_if(args, "IDMP");

    if (!has_iid && !(gf_args_left(args) >= 2 && gf_args_skip_if(args, "IDMPAUTO")))
        return false;
    if (options->idempotent)
        gf_args_fail(args, GF_MSG_STREAM_IDMP_TWICE);
    options->idempotent = true;
    options->receipt.producer = gf_args_next(args);
    options->receipt.iid = has_iid ? gf_args_next(args) : GF_BYTES("");
    args->error_name = has_iid ? "IDMP" : "IDMPAUTO";
    if (options->receipt.producer.size == 0)
        gf_args_fail(args, GF_MSG_STREAM_IDMP_NO_PRODUCER);
    if (has_iid && options->receipt.iid.size == 0)
        gf_args_fail(args, GF_MSG_STREAM_IDMP_NO_IID);
    return true;
}

/* read_add_id - "*", "ms-*" or an id. An idempotent XADD that a followed server has run has "=" and
 * the id that it got there. */
static void read_add_id(struct gf_args *args, struct add_options *options)
{
    struct gf_bytes word = gf_args_next(args);

    if (word.size == 1 && word.data[0] == '*')
        return;

    bool is_copy = options->idempotent && gf_text_take(&word, "=");

    options->id_given = true;
    options->seq_given = true;
    if (word.size > 2 && word.data[word.size - 1] == '*' && word.data[word.size - 2] == '-') {
        options->seq_given = false;
        word.size -= 2;
        if (memchr(word.data, '-', word.size))
            gf_args_fail(args, GF_MSG_STREAM_ID);
    }
    if (!gf_streams_parse_id(word, 0, &options->id))
        gf_args_fail(args, GF_MSG_STREAM_ID);
    if (options->idempotent && !is_copy)
        gf_args_fail(args, GF_MSG_STREAM_IDMP_ID_GIVEN);
}

/* read_add - everything up to the fields; false when the error is answered. */
static bool read_add(struct gf_exec *x, struct add_options *options)
{
    struct gf_args *args = x->args;

    while (args->error == GF_MSG_NONE) {
        if (gf_streams_next_trim(args, &options->trimming) || read_idmp(args, options))
            continue;
        if (args->error != GF_MSG_NONE || gf_args_left(args) == 0)
            break;
        if (!gf_args_skip_if(args, "NOMKSTREAM")) {
            read_add_id(args, options);
            break;
        }
        options->only_existing = true;
    }
    gf_streams_finish_trim(args, x->limits, &options->trimming);
    if (!gf_args_ok(args, x->reply))
        return false;
    if (gf_args_left(args) < 2 || gf_args_left(args) % 2 == 1) {
        gf_reply_error_explain(x->reply, GF_MSG_WRONG_ARITY, "xadd", "");
        return false;
    }
    if (options->seq_given && gf_id_is_zero(options->id)) {
        gf_reply_error(x->reply, GF_MSG_STREAM_ID_ZERO);
        return false;
    }
    options->words =
        (struct gf_stream_words){.words = args->words + args->index, .count = gf_args_left(args)};
    if (options->idempotent && options->receipt.iid.size == 0)
        options->receipt.iid = gf_stream_iid_make(options->iid_text, &options->words);
    return true;
}

/* add_id - the id of the new entry; false when it would not be above the last one. */
static bool add_id(const struct gf_exec *x, struct gf_id last, const struct add_options *options,
                   struct gf_id *ret_id)
{
    struct gf_id id = options->id;

    if (!options->id_given) {
        id = (struct gf_id){.ms = x->now_ms};
        if (id.ms <= last.ms) {
            id = last;
            (void)gf_id_next(&id);
        }
    } else if (!options->seq_given && id.ms == last.ms) {
        if (last.seq == UINT64_MAX)
            return false;
        id.seq = last.seq + 1;
    }
    *ret_id = id;
    return gf_id_compare(id, last) > 0;
}

/* add_prepare - what is to be added to `stream`, which may not exist yet; false when the error is
 * answered. */
static bool add_prepare(struct gf_exec *x, const struct gf_stream *stream,
                        const struct add_options *options, struct gf_id *ret_id)
{
    struct gf_id last = stream ? stream->last_id : GF_ID_MIN;
    uint64_t size = 0;

    if (gf_id_compare(last, GF_ID_MAX) == 0) {
        gf_reply_error(x->reply, GF_MSG_STREAM_EXHAUSTED);
        return false;
    }
    if (!add_id(x, last, options, ret_id)) {
        gf_reply_error(x->reply, GF_MSG_STREAM_ID_SMALL);
        return false;
    }
    for (uint32_t i = x->args->index; i < x->args->count; i++)
        size += x->args->words[i].size;
    if (size > ENTRY_TEXT_MAX)
        gf_reply_error(x->reply, GF_MSG_STREAM_TOO_LARGE);
    return size <= ENTRY_TEXT_MAX;
}

/* trim_is_long - see gf_exec_is_long. */
static bool trim_is_long(struct gf_exec *x, const struct gf_stream *stream,
                         const struct gf_stream_trim *trim)
{
    return stream && trim->kind != GF_STREAM_TRIM_NONE &&
           gf_exec_is_long(x, gf_stream_trim_steps(stream, trim, x->at_once));
}

/* reply_if_repeated - a message that was added before gets the id that it got then. */
static bool reply_if_repeated(struct gf_exec *x, const struct gf_place *place,
                              struct gf_stream *stream, const struct add_options *options)
{
    const struct gf_stream_receipt *receipt =
        gf_stream_receipt_find(stream, &options->receipt, x->now_ms);

    if (!receipt)
        return false;
    stream->idmp->head.duplicates++;
    gf_streams_changed(x, place, NULL);
    gf_streams_reply_id(x->reply, receipt->entry);
    return true;
}

/* append - the entry and its receipt, or neither: false when there is no memory. */
static bool append(const struct gf_exec *x, struct gf_stream *stream,
                   const struct add_options *options, struct gf_id id)
{
    struct gf_stream_receipt *receipt =
        options->idempotent ? gf_stream_receipt_copy(&options->receipt) : NULL;

    if ((options->idempotent && !receipt) ||
        !gf_stream_append(stream, id, &options->words, x->limits)) {
        gf_free(GF_MEMORY_DATA, receipt);
        return false;
    }
    if (stream->idmp)
        gf_stream_idmp_purge(stream, x->now_ms);
    if (receipt) {
        receipt->entry = id;
        gf_stream_receipt_issue(stream, receipt);
    }
    return true;
}

static void xadd(struct gf_exec *x)
{
    struct add_options options = {.only_existing = false};
    struct gf_place place = gf_place_next(x);
    struct gf_stream *stream;
    struct gf_id id;

    if (!read_add(x, &options) || !gf_streams_find(x, &place, &stream))
        return;
    if (!stream && options.only_existing) {
        gf_reply_null(x->reply);
        return;
    }
    if (stream && options.idempotent && !options.id_given &&
        reply_if_repeated(x, &place, stream, &options))
        return;
    if (!add_prepare(x, stream, &options, &id) || trim_is_long(x, stream, &options.trimming.trim))
        return;

    bool created = stream == NULL;

    if (created)
        stream = gf_streams_add(x, &place);
    if (!stream)
        return;
    if (!append(x, stream, &options, id)) {
        if (created)
            gf_keyspace_remove(place.keyspace, place.hash, gf_place_peek(x, &place));
        gf_reply_error(x->reply, GF_MSG_OOM);
        return;
    }
    gf_streams_grew(x, &place, "xadd");
    if (options.trimming.trim.kind != GF_STREAM_TRIM_NONE &&
        gf_stream_trim(stream, &options.trimming.trim, &x->pace) > 0)
        gf_exec_event(x, x->db, place.key, GF_EVENT_STREAM, "xtrim");
    gf_streams_reply_id(x->reply, id);
}

/* GAP field value ...: how the server trims the stream of a feed. */
static struct gf_stream_words next_gap(struct gf_args *args, const struct gf_stream_trim *trim)
{
    struct gf_stream_words words = {0};

    if (trim->kind != GF_STREAM_TRIM_MAXLEN || !trim->approximate || gf_args_left(args) < 3 ||
        gf_args_left(args) % 2 == 0 || !gf_args_skip_if(args, "GAP"))
        return words;
    words = (struct gf_stream_words){&args->words[args->index], gf_args_left(args)};
    args->index = args->count;
    return words;
}

static void xtrim(struct gf_exec *x)
{
    struct gf_streams_trim_options options = {.limited = false};
    struct gf_place place = gf_place_next(x);
    struct gf_stream *stream;
    struct gf_stream_words gap;
    int64_t trimmed = 0;

    while (gf_streams_next_trim(x->args, &options))
        continue;
    gap = next_gap(x->args, &options.trim);
    if (gf_args_left(x->args) > 0)
        gf_args_fail(x->args, GF_MSG_SYNTAX);
    if (options.trim.kind == GF_STREAM_TRIM_NONE && options.trim.limit == 0)
        gf_args_fail(x->args, GF_MSG_STREAM_TRIM_NONE);
    gf_streams_finish_trim(x->args, x->limits, &options);
    if (!gf_args_finish(x->args, x->reply) || !gf_streams_find(x, &place, &stream) ||
        trim_is_long(x, stream, &options.trim))
        return;

    if (stream && gap.count > 0)
        trimmed = gf_stream_trim_to_gap(stream, options.trim.maxlen, &gap, &x->pace);
    else if (stream)
        trimmed = (int64_t)gf_stream_trim(stream, &options.trim, &x->pace);
    if (trimmed > 0)
        gf_streams_changed(x, &place, "xtrim");
    if (trimmed < 0)
        gf_reply_error(x->reply, GF_MSG_OOM);
    else
        gf_reply_int(x->reply, trimmed);
}

static void xdel(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    int64_t removed = 0;
    struct gf_stream *stream;

    if (!gf_streams_find(x, &place, &stream))
        return;
    if (stream && (gf_exec_is_long(x, gf_args_left(x->args)) || !gf_streams_check_ids(x, *x->args)))
        return;
    while (stream && gf_args_left(x->args) > 0) {
        gf_exec_pause(x, 2);
        removed += gf_stream_delete(stream, gf_streams_next_id(x->args));
    }
    if (removed > 0)
        gf_streams_changed(x, &place, "xdel");
    gf_reply_int(x->reply, removed);
}

/* What XSETID was told. */
struct setid_options {
    struct gf_id id;
    int64_t entries_added;    /* -1 = not given */
    struct gf_id max_deleted; /* 0-0 = not given */
};

static struct setid_options read_setid(struct gf_args *args)
{
    struct setid_options options = {.id = gf_streams_next_id(args), .entries_added = -1};

    while (args->error == GF_MSG_NONE && gf_args_left(args) >= 2) {
        if (gf_args_skip_if(args, "ENTRIESADDED")) {
            options.entries_added =
                gf_args_next_range(args, 0, INT64_MAX, GF_MSG_STREAM_ADDED_NEGATIVE);
        } else if (gf_args_skip_if(args, "MAXDELETEDID")) {
            options.max_deleted = gf_streams_next_id(args);
            if (gf_id_compare(options.id, options.max_deleted) < 0)
                gf_args_fail(args, GF_MSG_STREAM_SETID_GIVEN_DELETED);
        } else {
            break;
        }
    }
    return options;
}

/* setid_error - why the stream cannot have this last id, or GF_MSG_NONE. */
static enum gf_message_id setid_error(const struct gf_stream *stream,
                                      const struct setid_options *options)
{
    if (gf_id_compare(options->id, stream->max_deleted) < 0)
        return GF_MSG_STREAM_SETID_DELETED;
    if (stream->length == 0)
        return GF_MSG_NONE;
    if (gf_id_compare(options->id, gf_stream_edge_id(stream)) < 0)
        return GF_MSG_STREAM_SETID_SMALL;
    if (options->entries_added != -1 && stream->length > (uint64_t)options->entries_added)
        return GF_MSG_STREAM_SETID_ADDED;
    return GF_MSG_NONE;
}

static void xsetid(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    struct setid_options options = read_setid(x->args);
    struct gf_stream *stream;
    enum gf_message_id error;

    if (!gf_args_finish(x->args, x->reply) || !gf_streams_find(x, &place, &stream))
        return;
    error = stream ? setid_error(stream, &options) : GF_MSG_NO_KEY;
    if (error != GF_MSG_NONE) {
        gf_reply_error(x->reply, error);
        return;
    }
    stream->last_id = options.id;
    if (options.entries_added != -1)
        stream->entries_added = (uint64_t)options.entries_added;
    if (!gf_id_is_zero(options.max_deleted))
        stream->max_deleted = options.max_deleted;
    gf_streams_changed(x, &place, "xsetid");
    gf_reply_ok(x->reply);
}

static const struct gf_history xadd_history[] = {
    {.since = "6.2.0", .what = "NOMKSTREAM, MINID and LIMIT."},
    {.since = "7.0.0", .what = "Ids of the form ms-*."},
    {.since = "8.2.0", .what = "KEEPREF, DELREF and ACKED."},
};

static const struct gf_history xtrim_history[] = {
    {.since = "6.2.0", .what = "MINID and LIMIT."},
    {.since = "8.2.0", .what = "KEEPREF, DELREF and ACKED."},
};

static const struct gf_history xsetid_history[] = {
    {.since = "7.0.0", .what = "ENTRIESADDED and MAXDELETEDID."},
};

/* clang-format off */

/* The options that XADD and XTRIM share. */
#define TRIM(flags_, ...)                                                                         \
    {.name = "trim", .type = GF_ARG_BLOCK, .flags = (flags_),                                     \
     GF_ARGS({.name = "strategy", .type = GF_ARG_ONEOF,                                           \
              GF_ARGS({.name = "maxlen", .type = GF_ARG_TOKEN, .token = "MAXLEN"},                \
                      {.name = "minid", .type = GF_ARG_TOKEN, .token = "MINID",                   \
                       .since = "6.2.0"})},                                                       \
             {.name = "operator", .type = GF_ARG_ONEOF, .flags = GF_ARG_OPTIONAL,                 \
              GF_ARGS({.name = "equal", .type = GF_ARG_TOKEN, .token = "="},                      \
                      {.name = "approximately", .type = GF_ARG_TOKEN, .token = "~"})},            \
             {.name = "threshold", .type = GF_ARG_STRING},                                        \
             {.name = "count", .type = GF_ARG_INTEGER, .token = "LIMIT", .since = "6.2.0",        \
              .flags = GF_ARG_OPTIONAL}, __VA_ARGS__)}

static const struct gf_command commands[] = {
    {
        .name = "XADD", .run = xadd,
        .flags = GF_WRITE | GF_GROWS | GF_FAST | GF_SLICED, .arity = -5,
        .more_flags = GF_HANDS_OVER,
        .key_first = 1, .key_last = 1, .key_step = 1, .key_flags = GF_KEY_RW | GF_KEY_UPDATE,
        .tips = "nondeterministic_output",
        .history = xadd_history, .history_count = GF_COUNT(xadd_history),
        .since = "5.0.0", .group = "stream",
        .complexity = "O(1), with trimming O(N) in the entries that go",
        .summary = "Adds an entry to a stream, which may be trimmed at the same time.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY},
                {.name = "nomkstream", .type = GF_ARG_TOKEN, .token = "NOMKSTREAM",
                 .since = "6.2.0", .flags = GF_ARG_OPTIONAL},
                GF_STREAMS_REFS,
                {.name = "idmp", .type = GF_ARG_ONEOF, .since = "8.6.0", .flags = GF_ARG_OPTIONAL,
                 GF_ARGS({.name = "pid", .type = GF_ARG_STRING, .token = "IDMPAUTO"},
                         {.name = "idmp", .type = GF_ARG_BLOCK, .token = "IDMP",
                          GF_ARGS({.name = "pid", .type = GF_ARG_STRING},
                                  {.name = "iid", .type = GF_ARG_STRING})})},
                TRIM(GF_ARG_OPTIONAL, ),
                {.name = "id_or_auto", .type = GF_ARG_ONEOF,
                 GF_ARGS({.name = "auto_id", .type = GF_ARG_TOKEN, .token = "*"},
                         {.name = "id", .type = GF_ARG_STRING})},
                {.name = "field_value", .type = GF_ARG_BLOCK, .flags = GF_ARG_MULTIPLE,
                 GF_ARGS({.name = "field", .type = GF_ARG_STRING},
                         {.name = "value", .type = GF_ARG_STRING})}),
    },
    {
        .name = "XTRIM", .run = xtrim, .flags = GF_WRITE | GF_SLICED, .arity = -4,
        .key_first = 1, .key_last = 1, .key_step = 1, .key_flags = GF_KEY_RW | GF_KEY_DELETE,
        .tips = "nondeterministic_output",
        .history = xtrim_history, .history_count = GF_COUNT(xtrim_history),
        .since = "5.0.0", .group = "stream",
        .complexity = "O(N) in the entries that go, whole blocks at a time",
        .summary = "Removes entries from the front of a stream.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY}, TRIM(0, GF_STREAMS_REFS)),
    },
    {
        .name = "XDEL", .run = xdel,
        .flags = GF_WRITE | GF_FAST | GF_SLICED, .arity = -3,
        .key_first = 1, .key_last = 1, .key_step = 1, .key_flags = GF_KEY_RW | GF_KEY_DELETE,
        .since = "5.0.0", .group = "stream",
        .complexity = "O(log N) for each id, N = blocks of the stream",
        .summary = "Removes entries from a stream.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY},
                {.name = "id", .type = GF_ARG_STRING, .flags = GF_ARG_MULTIPLE}),
    },
    {
        .name = "XSETID", .run = xsetid, .flags = GF_WRITE | GF_GROWS | GF_FAST, .arity = -3,
        .key_first = 1, .key_last = 1, .key_step = 1, .key_flags = GF_KEY_RW | GF_KEY_UPDATE,
        .history = xsetid_history, .history_count = GF_COUNT(xsetid_history),
        .since = "5.0.0", .group = "stream", .complexity = "O(1)",
        .summary = "Sets the last id of a stream.",
        GF_ARGS({.name = "key", .type = GF_ARG_KEY},
                {.name = "last-id", .type = GF_ARG_STRING},
                {.name = "entries_added", .type = GF_ARG_INTEGER, .token = "ENTRIESADDED",
                 .since = "7.0.0", .flags = GF_ARG_OPTIONAL},
                {.name = "max_deleted_entry_id", .type = GF_ARG_STRING, .token = "MAXDELETEDID",
                 .since = "7.0.0", .flags = GF_ARG_OPTIONAL}),
    },
};

/* clang-format on */

const struct gf_module gf_streams_write_module = {
    .abi = GF_MODULE_ABI,
    .name = "streams-write",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
