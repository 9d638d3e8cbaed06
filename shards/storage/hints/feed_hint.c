/* See feed_hint.h. */
#include "shards/storage/hints/feed_hint.h"

#include "core/text.h"
#include "modules/keyspace/stub.h"
#include "shards/server.h"
#include "shards/storage/hints/hints.h"
#include "shards/worker.h"

#define JSON_MEMORY_PER_BYTE 8u /* of its text, at most, in usual documents */

bool gf_feed_hints_wanted(const struct gf_worker *worker, uint32_t feeds, uint32_t class)
{
    bool is_wanted = false;

    for (feeds &= GF_ALL_FEEDS; feeds != 0;)
        is_wanted |= gf_hints_destination(worker, gf_destinations_pop(&feeds))->classes & class;
    return is_wanted;
}

bool gf_feed_hints_want_values(const struct gf_worker *worker, uint32_t feeds, uint32_t class)
{
    for (feeds &= GF_ALL_FEEDS; feeds != 0;) {
        const struct gf_destination *feed =
            gf_hints_destination(worker, gf_destinations_pop(&feeds));

        if (feed->has_values && (feed->classes & class))
            return true;
    }
    return false;
}

/* Sets the detail, if the value is small enough. `memory_max` saves the attempt at a large one. */
static bool detail_read(struct gf_key_edit *reader, const struct gf_object *object,
                        enum gf_feed_detail kind, struct gf_feed_record *record)
{
    const char *name = kind == GF_FEED_VALUE ? "GET" : kind == GF_FEED_JSON ? "JSON.GET" : "DUMP";
    size_t memory_max =
        (size_t)GF_FEED_VALUE_SIZE_MAX * (kind == GF_FEED_JSON ? JSON_MEMORY_PER_BYTE : 3);

    if (!object || gf_object_is_stub(object) ||
        gf_hint_memory(reader->cause.worker, object) > memory_max + reader->key.size)
        return false;
    record->detail = gf_key_edit_read(reader, 0, GF_WORDS(gf_bytes_of(name), reader->key));
    if (!record->detail.data || record->detail.size > GF_FEED_VALUE_SIZE_MAX)
        return false;
    record->kind = kind;
    return true;
}

static void detail_find(struct gf_key_edit *reader, const struct gf_feed_change *change,
                        struct gf_feed_record *record)
{
    const struct gf_object *object = gf_key_edit_peek(reader, 0, 0);
    uint32_t type = object ? gf_object_type(object) : GF_TYPE_IDS;
    bool is_text = type == GF_TYPE_STRING || type == GF_TYPE_JSON;

    record->deadline_ms = object ? gf_object_expire_ms(object) : 0;
    if (record->deadline_ms != 0 && record->deadline_ms <= reader->cause.now_ms)
        reader->cause.now_ms = record->deadline_ms - 1; /* it came from a node with another time */
    if (change->is_bare ||
        (is_text &&
         detail_read(reader, object, type == GF_TYPE_JSON ? GF_FEED_JSON : GF_FEED_VALUE, record)))
        return;
    if (change->command.size > 0) {
        record->kind = GF_FEED_COMMAND;
        record->detail = change->command;
    } else if ((is_text || !detail_read(reader, object, GF_FEED_DUMP, record)) && object &&
               !(change->class & (GF_EVENT_EXPIRED | GF_EVENT_EVICTED))) {
        record->kind = GF_FEED_LARGE;
        record->detail = GF_BYTES("1");
    }
}

/* The clock of a script stands still, and its relative times count from there. That of a source's
 * writes is far in the past, but they have no relative times. */
static uint64_t change_time_ms(const struct gf_edit_cause *cause)
{
    const struct gf_worker *worker = cause->worker;

    return gf_source_clock_is_on(&worker->source_clock) ? gf_core_now_ms(worker->core)
                                                        : cause->now_ms;
}

static void record_push(struct gf_key_edit *edit, uint32_t index, struct gf_feed_record record)
{
    struct gf_worker *worker = edit->cause.worker;
    struct gf_buf bytes = {0};

    record.number = gf_hints_destination(worker, index)->number;
    record.id = gf_worker_seed(worker);
    record.time_ms = change_time_ms(&edit->cause);
    gf_feed_record_format(&record, &bytes);
    (void)gf_key_edit_run(edit, gf_hints_db(worker, index),
                          GF_WORDS(GF_BYTES("RPUSH"), edit->key, gf_buf_bytes(&bytes)));
    gf_buf_deinit(&bytes);
}

enum gf_feed_detail gf_feed_hints_add(struct gf_key_edit *edit, uint32_t feeds,
                                      const struct gf_feed_change *change)
{
    const struct gf_worker *worker = edit->cause.worker;
    const struct gf_feed_record bare = {.event = change->event};
    struct gf_feed_record full = bare;
    struct gf_key_edit reader = *edit;

    reader.reply = (struct gf_buf){0};
    reader.cause.now_ms = change->alive_ms;
    if (gf_feed_hints_want_values(worker, feeds, change->class))
        detail_find(&reader, change, &full);
    for (feeds &= GF_ALL_FEEDS; feeds != 0;) {
        uint32_t index = gf_destinations_pop(&feeds);
        const struct gf_destination *feed = gf_hints_destination(worker, index);

        if (feed->classes & change->class)
            record_push(edit, index, feed->has_values ? full : bare);
    }
    gf_key_edit_deinit(&reader);
    return full.kind;
}

bool gf_feed_hint_peek(struct gf_key_edit *edit, uint32_t index, struct gf_feed_record *ret_record)
{
    return gf_feed_record_parse(
        gf_key_edit_read(edit, gf_hints_db(edit->cause.worker, index),
                         GF_WORDS(GF_BYTES("LINDEX"), edit->key, GF_BYTES("0"))),
        ret_record);
}

/* ---- undoing --------------------------------------------------------------------------------- */

uint64_t gf_feed_hint_length(struct gf_key_edit *edit, uint32_t index)
{
    struct gf_bytes reply = gf_key_edit_run(edit, gf_hints_db(edit->cause.worker, index),
                                            GF_WORDS(GF_BYTES("LLEN"), edit->key));
    uint64_t length;

    return gf_bytes_parse_u64(gf_text_skip(gf_text_cut(&reply, '\r'), 1), &length) ? length : 0;
}

void gf_feed_hint_truncate(struct gf_key_edit *edit, uint32_t index, uint64_t length)
{
    uint32_t db = gf_hints_db(edit->cause.worker, index);
    char last[GF_I64_TEXT_MAX];

    if (length == 0)
        (void)gf_key_edit_run(edit, db, GF_WORDS(GF_BYTES("DEL"), edit->key));
    else
        (void)gf_key_edit_run(edit, db,
                              GF_WORDS(GF_BYTES("LTRIM"), edit->key, GF_BYTES("0"),
                                       gf_bytes_of_u64(last, length - 1)));
}

/* ---- a cache's lost partition ---------------------------------------------------------------- */

struct gf_bytes gf_feed_loss_key(const struct gf_worker *worker, uint16_t partition,
                                 char text[GF_SLOT_TAG_SIZE])
{
    gf_slot_make_tag((uint16_t)gf_router_slot_first(&worker->server->router, partition), text);
    return gf_bytes_of(text);
}

void gf_feed_hints_note_loss(struct gf_worker *worker, uint16_t partition)
{
    const struct gf_router *router = &worker->server->router;
    const struct gf_edit_cause cause = {
        .worker = worker, .now_ms = gf_core_now_ms(worker->core), .is_background = true};
    struct gf_feed_record record = {.event = GF_BYTES("flush"), .kind = GF_FEED_SLOTS};
    char key[GF_SLOT_TAG_SIZE];
    struct gf_buf slots = {0};
    struct gf_key_edit edit;

    gf_text_format(&slots, "%u-%u", gf_router_slot_first(router, partition),
                   gf_router_slot_last(router, partition));
    record.detail = gf_buf_bytes(&slots);
    gf_key_edit_init(&edit, &cause, gf_feed_loss_key(worker, partition, key));
    for (uint32_t feeds = gf_hints_defined(worker) & GF_ALL_FEEDS; feeds != 0;)
        record_push(&edit, gf_destinations_pop(&feeds), record);
    gf_key_edit_deinit(&edit);
    gf_buf_deinit(&slots);
}
