/* See feed_stream.h. */
#include "shards/storage/hints/feed_stream.h"

#include "core/text.h"
#include "modules/keyspace/stub.h"
#include "modules/streams/stream.h"
#include "shards/base/placement/local_map.h"
#include "shards/server.h"
#include "shards/storage/hints/hints.h"
#include "shards/worker.h"

#define FLUSH_FIELD GF_BYTES("flush") /* the receipt of partitions that have none of their own */
#define XADD_WORDS_MAX 18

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

/* Adds the fields to the beginning of an XADD, and runs it. */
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

bool gf_feed_stream_add(struct gf_key_edit *stream, const struct gf_destination *feed,
                        struct gf_bytes key, const struct gf_feed_record *record)
{
    char length[GF_I64_TEXT_MAX];
    struct xadd xadd;

    xadd.count = 0;
    pair_add(&xadd, "XADD", stream->key);
    if (feed->length_max > 0) {
        pair_add(&xadd, "MAXLEN", GF_BYTES("~"));
        xadd.words[xadd.count++] = gf_bytes_of_u64(length, feed->length_max);
    }
    xadd.words[xadd.count++] = GF_BYTES("*");
    return xadd_run(stream, &xadd, key, record);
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
    const struct gf_object *object = gf_key_edit_peek(edit, 0, edit->cause.now_ms);

    if (!object || gf_object_type(object) != GF_TYPE_STREAM || !gf_object_is_structure(object))
        return GF_ID_MIN;
    return ((const struct gf_stream *)gf_object_pointer(object))->last_id;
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
