/* See feed_stream.h. */
#include "shards/storage/hints/feed_stream.h"

#include "core/text.h"
#include "modules/keyspace/stub.h"
#include "modules/streams/stream.h"
#include "shards/base/partitions/release.h"
#include "shards/base/placement/local_map.h"
#include "shards/base/stats/bounds.h"
#include "shards/server.h"
#include "shards/storage/hints/hints.h"
#include "shards/storage/memory/usage.h"
#include "shards/worker.h"

#define FLUSH_FIELD GF_BYTES("flush") /* the receipt of partitions that have none of their own */
#define XADD_WORDS_MAX 18
#define MAXMEMORY_PART 8u /* for the streams without a limit of their own */
#define FULL_PART 16u     /* of its size: a stream so near it grows no more */
#define OVER_PART 32  /* of maxmemory: on a node that is further over it, the share shrinks ... */
#define OVER_FACTOR 4 /* ... by so many times the rest */
#define TRIM_BLOCKS_MAX 256u /* of one trim: about 0.1 ms */
#define TRIM_ENTRIES_MAX 25600u

static const char *const detail_names[GF_FEED_DETAILS_COUNT] = {
    [GF_FEED_VALUE] = "value", [GF_FEED_JSON] = "json",   [GF_FEED_COMMAND] = "command",
    [GF_FEED_DUMP] = "dump",   [GF_FEED_SLOTS] = "slots", [GF_FEED_LARGE] = "large",
};

static uint32_t state_db(const struct gf_key_edit *stream)
{
    return gf_hints_db(stream->cause.worker, GF_HIDDEN_STATE);
}

struct gf_bytes gf_feed_stream_receipt(struct gf_key_edit *stream, struct gf_bytes partition)
{
    static const char first[GF_FEED_TOKEN_SIZE];
    const struct gf_bytes fields[] = {partition, FLUSH_FIELD};

    for (size_t i = 0; i < GF_COUNT(fields); i++) {
        struct gf_bytes receipt = gf_key_edit_read(
            stream, state_db(stream), GF_WORDS(GF_BYTES("HGET"), stream->key, fields[i]));

        if (receipt.size >= GF_FEED_TOKEN_SIZE)
            return receipt;
    }
    return (struct gf_bytes){first, sizeof(first)};
}

void gf_feed_stream_set_receipt(struct gf_key_edit *stream, struct gf_bytes partition,
                                struct gf_bytes receipt)
{
    (void)gf_key_edit_run(stream, state_db(stream),
                          GF_WORDS(GF_BYTES("HSET"), stream->key, partition, receipt));
}

/* ---- entries --------------------------------------------------------------------------------- */

struct xadd {
    struct gf_bytes words[XADD_WORDS_MAX];
    uint32_t count;
};

static void pair_add(struct xadd *xadd, const char *name, struct gf_bytes value)
{
    GF_ASSERT(xadd->count + 2 <= XADD_WORDS_MAX);
    xadd->words[xadd->count++] = gf_bytes_of(name);
    xadd->words[xadd->count++] = value;
}

/* Adds the fields to the beginning of a command, and runs it. */
static bool xadd_run(struct gf_key_edit *stream, struct xadd *xadd, struct gf_bytes key,
                     const struct gf_feed_record *record)
{
    char numbers[3][GF_I64_TEXT_MAX];

    pair_add(xadd, "key", record->kind == GF_FEED_SLOTS ? GF_BYTES("") : key);
    pair_add(xadd, "event", record->event);
    pair_add(xadd, "time", gf_bytes_of_u64(numbers[0], record->time_ms));
    pair_add(xadd, "id", gf_bytes_of_u64(numbers[1], record->id & INT64_MAX));
    if (record->deadline_ms != 0)
        pair_add(xadd, "expires", gf_bytes_of_u64(numbers[2], record->deadline_ms));
    if (record->kind != GF_FEED_NO_DETAIL)
        pair_add(xadd, detail_names[record->kind], record->detail);
    return gf_key_edit_run(stream, 0, xadd->words, xadd->count).data[0] != '-';
}

bool gf_feed_stream_add(struct gf_key_edit *stream, struct gf_bytes key,
                        const struct gf_feed_record *record)
{
    struct xadd xadd;

    xadd.count = 0;
    pair_add(&xadd, "XADD", stream->key);
    xadd.words[xadd.count++] = GF_BYTES("*");
    return xadd_run(stream, &xadd, key, record);
}

/* ---- its limits ------------------------------------------------------------------------------ */

const struct gf_stream *gf_feed_stream_of(const struct gf_key_edit *edit)
{
    const struct gf_object *object = gf_key_edit_peek(edit, 0, edit->cause.now_ms);

    return object && gf_object_type(object) == GF_TYPE_STREAM && gf_object_is_structure(object)
               ? gf_object_pointer(object)
               : NULL;
}

/* The feeds without a limit of their own divide the share. */
static uint64_t size_max_of(const struct gf_worker *worker, const struct gf_destination *feed)
{
    uint32_t count = 0;

    if (feed->has_own_limit || worker->settings.maxmemory == 0)
        return feed->size_max ?: UINT64_MAX;
    for (uint32_t feeds = gf_hints_defined(worker) & GF_ALL_FEEDS; feeds != 0;)
        count += !gf_hints_destination(worker, gf_destinations_pop(&feeds))->has_own_limit;
    return worker->settings.maxmemory / MAXMEMORY_PART / (count ?: 1);
}

/* Other nodes go on taking writes while the stream's own refuses them. */
static uint64_t size_to_keep(const struct gf_worker *worker, const struct gf_destination *feed)
{
    uint64_t size = size_max_of(worker, feed);
    int64_t over;

    if (feed->has_own_limit || !worker->memory_is_over || !gf_maxmemory_is_binding(worker))
        return size;
    over = -gf_usage_room(worker) - gf_usage_limit(worker) / OVER_PART;
    return size - (uint64_t)gf_at_most(gf_at_least(over, 0) * OVER_FACTOR,
                                       (int64_t)(size - size / FULL_PART));
}

bool gf_feed_stream_grows_unshared(const struct gf_key_edit *edit,
                                   const struct gf_destination *feed)
{
    const struct gf_worker *worker = edit->cause.worker;
    const struct gf_stream *stream = gf_feed_stream_of(edit);
    uint64_t size_max = size_max_of(worker, feed);

    return feed->has_own_limit && stream &&
           stream->size > worker->settings.maxmemory / MAXMEMORY_PART / GF_FEEDS_MAX &&
           stream->size < size_max - size_max / FULL_PART &&
           stream->length < (feed->length_max ?: UINT64_MAX);
}

void gf_feed_stream_trim(struct gf_key_edit *edit, const struct gf_destination *feed)
{
    struct gf_worker *worker = edit->cause.worker;
    const struct gf_stream *stream = gf_feed_stream_of(edit);
    const struct gf_feed_record gap = {
        .id = gf_worker_seed(worker), .time_ms = edit->cause.now_ms, .event = GF_BYTES("gap")};
    char text[GF_I64_TEXT_MAX];
    struct xadd xtrim = {.words = {GF_BYTES("XTRIM"),
                                   edit->key,
                                   GF_BYTES("MAXLEN"),
                                   GF_BYTES("~"),
                                   {0},
                                   GF_BYTES("LIMIT"),
                                   GF_BYTES("0"),
                                   GF_BYTES("GAP")},
                         .count = 8};
    uint64_t length;

    if (!stream)
        return;
    length = gf_lesser(gf_stream_length_within(stream, size_to_keep(worker, feed), TRIM_BLOCKS_MAX),
                       feed->length_max ?: UINT64_MAX);
    if (stream->length - length > TRIM_ENTRIES_MAX)
        length = stream->length - TRIM_ENTRIES_MAX;
    if (!gf_stream_would_lose_entries(stream, length))
        return;
    xtrim.words[4] = gf_bytes_of_u64(text, length);
    if (worker->limits.stream_counts_trimmed &&
        gf_view_has_version(&worker->view, GF_RELEASE_GAP_VERSION))
        (void)xadd_run(edit, &xtrim, GF_BYTES(""), &gap); /* or the next delivery trims */
    else
        (void)gf_key_edit_run(edit, 0, xtrim.words, xtrim.count - 1);
}

bool gf_feed_stream_is_read(const struct gf_worker *worker, const struct gf_command *command,
                            const struct gf_bytes *words, uint32_t count)
{
    uint32_t at = (uint32_t)command->key_first, end = command->find_keys ? count : at + 1;

    if (!worker->destinations || !(command->flags & (GF_READ | GF_BLOCKING)))
        return false;
    while (at < end && !gf_destinations_find_feed(worker->destinations, words[at]))
        at++;
    return at < end;
}

struct gf_id gf_feed_stream_last_id(const struct gf_key_edit *edit)
{
    const struct gf_stream *stream = gf_feed_stream_of(edit);

    return stream ? stream->last_id : GF_ID_MIN;
}

/* ---- flushes --------------------------------------------------------------------------------- */

/* In a spread cluster, a space also has the empty partitions that other nodes serve. */
static bool space_has(const struct gf_worker *worker, struct gf_space *base, struct gf_bytes key)
{
    const struct gf_partition_space *space = gf_container(base, struct gf_partition_space, space);
    uint16_t id = (uint16_t)gf_router_partition(space->router, key);

    for (uint32_t i = 0; i < space->given_count; i++) {
        if (space->given[i] == id)
            return worker->record.on ? gf_record_is_served(worker, id)
                                     : gf_local_state(worker, id) != GF_PARTITION_AWAY;
    }
    return false;
}

void gf_feed_flush_begin(struct gf_feed_flush *flush, const struct gf_edit_cause *cause,
                         const struct gf_exec *x)
{
    flush->streams = 0;
    for (uint32_t feeds = gf_hints_defined(cause->worker) & GF_ALL_FEEDS; feeds != 0;) {
        uint32_t index = gf_destinations_pop(&feeds);
        struct gf_bytes name = gf_hints_destination(cause->worker, index)->stream;
        struct gf_key_edit stream;

        if (!space_has(cause->worker, x->space, name))
            continue;
        gf_key_edit_init(&stream, cause, name);
        flush->streams |= 1u << index;
        flush->last_ids[index] = gf_feed_stream_last_id(&stream);
        /* An abort puts back only the keyspaces that there were. */
        (void)gf_partition_keyspace(stream.partition, 0);
        (void)gf_partition_keyspace(stream.partition, state_db(&stream));
        gf_key_edit_deinit(&stream);
    }
}

/* A reader goes on from an id of the old stream. If that was on disk, none is above the clock. */
static void stream_restart(struct gf_key_edit *stream, struct gf_id last_id)
{
    struct gf_worker *worker = stream->cause.worker;
    const struct gf_feed_record record = {.id = gf_worker_seed(worker),
                                          .time_ms = gf_core_now_ms(worker->core),
                                          .event = GF_BYTES("flush"),
                                          .kind = GF_FEED_SLOTS,
                                          .detail = GF_BYTES("0-16383")};
    uint64_t next_ms = last_id.ms + 1 > record.time_ms ? last_id.ms + 1 : record.time_ms + 1;
    char id[GF_I64_TEXT_MAX];
    struct xadd xadd = {.words = {GF_BYTES("XADD"), stream->key, gf_bytes_of_u64(id, next_ms)},
                        .count = 3};

    (void)xadd_run(stream, &xadd, GF_BYTES(""), &record); /* the key is free */
    gf_feed_stream_set_receipt(stream, FLUSH_FIELD,
                               (struct gf_bytes){(const char *)&record.id, GF_FEED_TOKEN_SIZE});
}

void gf_feed_flush_end(const struct gf_feed_flush *flush, const struct gf_edit_cause *cause,
                       const struct gf_exec *x)
{
    struct gf_worker *worker = cause->worker;
    uint32_t cleared = (gf_hints_defined(worker) & GF_ALL_FEEDS) | 1u << GF_HIDDEN_STATE;

    worker->record.staged = cause->staged;
    while (cleared != 0)
        x->space->clear(x->space, gf_hints_db(worker, gf_destinations_pop(&cleared)));
    worker->record.staged = NULL;
    for (uint32_t feeds = flush->streams; feeds != 0;) {
        uint32_t index = gf_destinations_pop(&feeds);
        struct gf_key_edit stream;

        gf_key_edit_init(&stream, cause, gf_hints_destination(worker, index)->stream);
        stream_restart(&stream, flush->last_ids[index]);
        gf_key_edit_deinit(&stream);
    }
}
