/* See applier.h. */
#include "shards/services/from_redis/applier.h"

#include "core/log.h"
#include "core/text.h"
#include "shards/services/from_redis/group.h"
#include "shards/services/from_redis/translate.h"
#include "shards/services/from_redis/writer.h"
#include "shards/worker.h"

#define PIECE_SIZE (500u << 10) /* a little less than a writer's batch */
#define NAME_SHOWN_MAX 40u

/* ---- the snapshot ---------------------------------------------------------------------------- */

static bool snapshot_fetch(struct gf_source_snapshot *snapshot, uint64_t position, size_t size,
                           struct gf_buf *to)
{
    return gf_spool_read(&gf_container(snapshot, struct gf_source_applier, snapshot)->link.snapshot,
                         position, size, to);
}

static bool snapshot_read(struct gf_source_applier *applier, struct gf_sink *sink)
{
    struct gf_source_link *link = &applier->link;

    return gf_source_snapshot_read(&applier->snapshot, sink) ||
           gf_attempt_end(link->attempt, GF_ATTEMPT_STOP, "the snapshot of %s:%u is refused: %s",
                          link->address.host, link->address.port, applier->snapshot.why);
}

bool gf_source_applier_check(struct gf_source_applier *applier)
{
    struct gf_attempt *attempt = applier->link.attempt;

    applier->snapshot = (struct gf_source_snapshot){
        .size = applier->link.snapshot.end,
        .read = snapshot_fetch,
        .piece_size = PIECE_SIZE,
        .databases = attempt->worker->settings.databases,
        .bulk_size_max = attempt->worker->parser_limits.bulk_size_max,
        .pace = &attempt->routines->pace,
    };
    if (snapshot_read(applier, NULL) && applier->snapshot.has_module_state)
        gf_log_line(GF_LOG_WARNING, "replicaof: what the source's modules keep besides keys and "
                                    "indexes, such as dictionaries, is left out");
    return gf_attempt_is_open(attempt);
}

/* ---- the stream ------------------------------------------------------------------------------ */

struct stream {
    struct gf_source_link *link;
    struct gf_source_sentinels *sentinels;
    struct gf_source_writer *writer;
    struct gf_translator translator;
    struct gf_parser parser;
    struct gf_words words;
    struct gf_buf in;
    uint64_t offset;       /* of `in` */
    uint64_t whole_offset; /* the last one outside of a transaction or group */
    uint64_t group_end;    /* the offset behind the last group */
};

static bool stream_refuse(struct stream *stream, struct gf_bytes what, const char *why)
{
    struct gf_source_link *link = stream->link;

    return gf_attempt_end(link->attempt,
                          stream->translator.wants_new_copy ? GF_ATTEMPT_RETRY : GF_ATTEMPT_STOP,
                          "%s:%u has sent '%.*s', which %s", link->address.host, link->address.port,
                          (int)gf_text_head(what, NAME_SHOWN_MAX).size, what.data, why);
}

static struct gf_translator *translator_of(struct stream *stream)
{
    /* A module may come or go during any wait. */
    stream->translator.registry = stream->link->attempt->worker->plugins->registry;
    return &stream->translator;
}

/* The commands of a batch run side by side on all cores and nodes. So it has only one command,
 * transaction or group. After a failure, the writer drops the rest. */
static void batch_begin(struct stream *stream, struct gf_bytes rest)
{
    const struct gf_worker *worker = stream->link->attempt->worker;
    struct gf_source_group_limits limits = {
        .parser = &worker->parser_limits,
        .reply_size_max = worker->output_limits[GF_OUTPUT_NORMAL].hard_size,
        .maxmemory = worker->settings.maxmemory,
    };
    size_t size;

    if (!gf_source_writer_flush(stream->writer))
        return;
    size = gf_source_group_size(translator_of(stream), &limits, rest);
    if (size == 0)
        return;
    GF_SINK_COMMAND(&stream->writer->sink, GF_BYTES("MULTI"));
    stream->translator.is_in_group = true;
    stream->group_end = stream->offset + size;
}

static void group_end(struct stream *stream)
{
    GF_ASSERT(stream->translator.is_in_group);
    GF_ASSERT(!stream->translator.is_in_transaction);
    GF_SINK_COMMAND(&stream->writer->sink, GF_BYTES("EXEC"));
    stream->translator.is_in_group = false;
}

/* Returns whether it has taken a command off `rest`. */
static bool command_take(struct stream *stream, struct gf_bytes *rest)
{
    enum gf_parse_result result = GF_PARSE_ERROR;
    struct gf_parsed parsed = {0};
    const char *why = NULL;

    stream->words.count = 0;
    if (rest->data[0] == '*' || rest->data[0] == '\n')
        result = gf_parser_next(&stream->parser, rest->data, rest->size, &stream->words, &parsed);
    if (result == GF_PARSE_ERROR)
        return stream_refuse(stream, *rest, "is no command, or exceeds proto-max-bulk-len");
    if (result == GF_PARSE_MORE)
        return false;
    if (!stream->translator.is_in_group && !stream->translator.is_in_transaction)
        batch_begin(stream, *rest);
    if (parsed.words_count > 0)
        why = gf_translate(translator_of(stream), stream->words.items, parsed.words_count);
    if (why)
        return stream_refuse(stream, stream->words.items[0], why);
    gf_source_sentinels_hear(stream->sentinels, stream->words.items, parsed.words_count,
                             stream->link->id);
    *rest = gf_text_skip(*rest, parsed.size);
    stream->offset += parsed.size;
    if (stream->translator.is_in_group && stream->offset == stream->group_end)
        group_end(stream);
    if (!stream->translator.is_in_transaction && !stream->translator.is_in_group)
        stream->whole_offset = stream->offset;
    return true;
}

/* A large word gets its memory at once, so that it is not copied as it grows. */
static void input_keep(struct stream *stream, struct gf_bytes rest)
{
    const struct gf_parser_resume *resume = &stream->parser.resume;
    struct gf_buf kept = {0};
    size_t word_end = resume->offset + (size_t)resume->bulk_size;

    if (rest.size < stream->in.size) {
        gf_buf_add(&kept, rest);
        gf_buf_deinit(&stream->in);
        stream->in = kept;
    }
    if (resume->bulk_size > PIECE_SIZE && word_end > stream->in.size)
        (void)gf_buf_try_reserve(&stream->in, word_end - stream->in.size + PIECE_SIZE);
}

static bool piece_run(struct stream *stream)
{
    struct gf_attempt *attempt = stream->link->attempt;
    struct gf_spool *spool = &stream->link->stream;
    uint64_t size = spool->end - spool->released;
    struct gf_bytes rest;

    size = size < PIECE_SIZE ? size : PIECE_SIZE;
    if (!gf_spool_read(spool, spool->released, size, &stream->in))
        return false;
    spool->released += size;
    stream->translator.now_ms = gf_core_now_ms(attempt->worker->core);
    rest = gf_buf_bytes(&stream->in);
    while (rest.size > 0 && gf_attempt_is_open(attempt) && command_take(stream, &rest))
        gf_pace_step(&attempt->routines->pace, 1);
    if (stream->offset - stream->whole_offset + rest.size >
        attempt->worker->settings.client_query_buffer_limit)
        return stream_refuse(stream, rest, "exceeds client-query-buffer-limit");
    input_keep(stream, rest);
    gf_pace_step(&attempt->routines->pace, (uint32_t)(size / GF_PACE_STEP_SIZE));
    return true;
}

static void stream_run(struct gf_source_applier *applier, struct gf_source_writer *writer)
{
    struct gf_source_link *link = &applier->link;
    struct stream stream = {
        .link = link,
        .sentinels = &applier->sentinels,
        .writer = writer,
        .translator = {.sink = &writer->sink,
                       .indexes = applier->snapshot.indexes,
                       .database = applier->snapshot.stream_database,
                       .pace = &link->attempt->routines->pace,
                       .is_one_of_several = applier->primaries->count > 1,
                       .bloom_defaults = applier->primaries->bloom_defaults,
                       .keeps_empty_documents = applier->primaries->keeps_empty_documents},
        .offset = link->first_offset,
        .whole_offset = link->first_offset,
    };

    gf_parser_init(&stream.parser, &link->attempt->worker->parser_limits);
    stream.parser.authenticated = true;
    applier->loaded_ns = gf_attempt_now_ns(link->attempt);
    gf_sink_select(&writer->sink, applier->snapshot.stream_database);
    while (gf_source_writer_flush(writer)) {
        GF_ASSERT(!stream.translator.is_in_group);
        applier->is_loaded = true;
        applier->handled_offset = link->first_offset + link->stream.released;
        link->applied_offset = stream.whole_offset;
        link->owes_ack |= stream.translator.wants_ack;
        stream.translator.wants_ack = false;
        gf_routines_wake(link->attempt->routines);
        while (link->stream.released == link->stream.end && gf_attempt_wait(link->attempt))
            continue;
        if (!piece_run(&stream))
            break;
    }
    gf_parser_deinit(&stream.parser);
    gf_words_deinit(&stream.words);
    gf_buf_deinit(&stream.in);
}

static void applier_run(struct gf_routine *routine)
{
    struct gf_source_applier *applier = gf_container(routine, struct gf_source_applier, routine);
    bool is_first =
        gf_source_address_equal(&applier->link.address, &applier->primaries->addresses[0]);
    struct gf_source_writer writer;
    struct gf_catalog_feed feed = gf_catalog_feed_of(applier->catalog, &writer, is_first);

    applier->snapshot.indexes = &feed.visitor;
    gf_source_writer_open(&writer, applier->link.attempt);
    if (snapshot_read(applier, &writer.sink)) {
        gf_spool_deinit(&applier->link.snapshot);
        stream_run(applier, &writer);
    }
    gf_source_writer_close(&writer);
    applier->snapshot.indexes = NULL;
}

void gf_source_applier_start(struct gf_source_applier *applier,
                             const struct gf_primaries *primaries,
                             struct gf_source_catalog *catalog)
{
    applier->catalog = catalog;
    applier->primaries = primaries;
    gf_routines_start(applier->link.attempt->routines, &applier->routine, applier_run);
}
