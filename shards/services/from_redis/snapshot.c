/* See snapshot.h. */
#include "shards/services/from_redis/snapshot.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/list.h"
#include "core/text.h"
#include "protocol/rdb/crc64.h"
#include "protocol/rdb/indexes.h"
#include "protocol/rdb/stream_reader.h"
#include "protocol/rdb/value_requests.h"
#include "protocol/rdb/values.h"

#define WINDOW_SIZE_MAX (UINT64_C(4) << 30)
#define FOOTER_SIZE 10u /* of a payload */
#define KEY_SHOWN_MAX 60u

struct reading {
    struct gf_source_snapshot *snapshot;
    struct gf_sink *sink;
    struct gf_rdb_reader reader;
    struct gf_buf window;
    uint64_t position;      /* of the window in the file */
    uint64_t database;      /* that the sink has selected */
    struct gf_bytes value;  /* of the last key, as in the file */
    struct gf_bytes string; /* ... and its text, if it is a string */
    struct gf_rdb_requests pieces;
};

/* ---- records --------------------------------------------------------------------------------- */

static uint64_t bytes_behind_window(const struct reading *r)
{
    return r->snapshot->size - r->position - r->window.size;
}

/* Moves the window on by `used` bytes, to the start of a record. If that is none, it grows. */
static bool window_move(struct reading *r, size_t used)
{
    struct gf_source_snapshot *snapshot = r->snapshot;
    uint64_t size = used == 0 && r->window.size > 0 ? 2 * r->window.size : snapshot->piece_size;
    struct gf_rdb_cursor *cursor = &r->reader.cursor;
    bool is_read;

    r->reader.crc =
        gf_rdb_crc64(r->reader.crc, gf_text_head(gf_buf_bytes(&r->window), used), snapshot->pace);
    r->position += used;
    if (size > snapshot->size - r->position)
        size = snapshot->size - r->position;
    gf_buf_deinit(&r->window);
    is_read = size <= WINDOW_SIZE_MAX && snapshot->read(snapshot, r->position, size, &r->window);
    r->reader.key = GF_BYTES("");
    gf_rdb_cursor_init(cursor, gf_buf_bytes(&r->window));
    cursor->pace = snapshot->pace;
    cursor->room_max = snapshot->bulk_size_max;
    if (!is_read)
        gf_rdb_fail(cursor, "a value above 4 GB");
    return is_read;
}

static void element_check(void *context, const struct gf_rdb_element *element)
{
    struct reading *r = context;

    r->string = element->text;
    if (element->text.size > r->snapshot->bulk_size_max ||
        element->value.size > r->snapshot->bulk_size_max)
        gf_rdb_fail(&r->reader.cursor, "a text above proto-max-bulk-len");
}

static void entry_check(void *context, const struct gf_rdb_entry *entry)
{
    (void)entry; /* the reader has checked it */
    gf_pace_step(((struct reading *)context)->snapshot->pace, 1);
}

static void value_check(struct reading *r)
{
    struct gf_rdb_reader *reader = &r->reader;
    enum gf_rdb_kind kind = gf_rdb_value_kind(reader);

    r->value.data = reader->cursor.at;
    if (kind == GF_RDB_KIND_MODULE)
        gf_rdb_fail(&reader->cursor, "a value of a module");
    else if (kind == GF_RDB_KIND_STREAM)
        gf_rdb_stream_read(reader, &(struct gf_rdb_stream_visitor){.entry = entry_check}, r);
    else
        gf_rdb_elements_read(reader, element_check, r);
    r->value.size = (size_t)(reader->cursor.at - r->value.data);
    if (reader->database >= r->snapshot->databases)
        gf_rdb_fail(&reader->cursor, "a database beyond the option databases");
    if (kind == GF_RDB_KIND_STREAM && 1 + r->value.size + FOOTER_SIZE > r->snapshot->bulk_size_max)
        gf_rdb_fail(&reader->cursor, "a stream above proto-max-bulk-len");
}

static enum gf_rdb_found record_next(struct reading *r)
{
    struct gf_rdb_reader *reader = &r->reader;
    enum gf_rdb_found found;

    do {
        reader->key = GF_BYTES("");
        found = gf_rdb_reader_next(reader);
        if (found == GF_RDB_FOUND_KEY)
            value_check(r);
        if (reader->has_meta)
            gf_rdb_fail(&reader->cursor, "a module's data at a key");
        if (found == GF_RDB_FOUND_END && bytes_behind_window(r) > 0)
            gf_rdb_fail(&reader->cursor, "something follows its end");
    } while (gf_rdb_is_cut_short(&reader->cursor) && bytes_behind_window(r) > 0 &&
             window_move(r, reader->key_offset));
    return gf_rdb_ok(&reader->cursor) ? found : GF_RDB_FOUND_DAMAGE;
}

/* ---- commands -------------------------------------------------------------------------------- */

static void string_load(struct reading *r)
{
    struct gf_bytes rest = r->string;
    struct gf_bytes name = GF_BYTES("SET");

    do {
        struct gf_bytes piece = gf_text_head(rest, r->snapshot->piece_size);

        GF_SINK_COMMAND(r->sink, name, r->reader.key, piece);
        rest = gf_text_skip(rest, piece.size);
        name = GF_BYTES("APPEND");
    } while (rest.size > 0 && !r->sink->is_closed);
}

/* See protocol/rdb/payload.h. */
static void value_restore(struct reading *r)
{
    char type = (char)r->reader.type;
    char footer[FOOTER_SIZE] = {(char)r->reader.version, (char)(r->reader.version >> 8)};
    struct gf_bytes parts[] = {{&type, 1}, r->value, {footer, 2}};
    uint64_t crc = 0;

    gf_sink_header(r->sink, '*', 4);
    gf_sink_words(r->sink, GF_WORDS(GF_BYTES("RESTORE"), r->reader.key, GF_BYTES("0")));
    gf_sink_header(r->sink, '$', 1 + r->value.size + FOOTER_SIZE);
    for (size_t i = 0; i < GF_COUNT(parts); i++) {
        crc = gf_rdb_crc64(crc, parts[i], r->snapshot->pace);
        r->sink->add(r->sink, parts[i]);
    }
    for (size_t i = 0; i < sizeof(crc); i++)
        footer[2 + i] = (char)(crc >> 8 * i);
    r->sink->add(r->sink, (struct gf_bytes){footer + 2, sizeof(crc)});
    r->sink->add(r->sink, GF_BYTES("\r\n"));
    r->sink->end(r->sink, GF_BYTES("RESTORE"), r->reader.key);
}

static bool piece_done(struct gf_rdb_requests *pieces)
{
    struct reading *r = gf_container(pieces, struct reading, pieces);

    gf_chain_seal(&pieces->chain);
    if (gf_chain_is_cut(&pieces->chain))
        gf_rdb_fail(&r->reader.cursor, "no memory for an element");
    if (!gf_rdb_ok(&r->reader.cursor))
        return false;
    for (const struct gf_chunk *chunk = pieces->chain.first; chunk; chunk = chunk->next)
        r->sink->add(r->sink, gf_chunk_bytes(chunk));
    r->sink->end(r->sink, GF_BYTES("a piece of"), r->reader.key);
    gf_chain_clear(&pieces->chain);
    return !r->sink->is_closed;
}

/* Commands cannot make all of a stream's state, so even a large one is restored. */
static void key_load(struct reading *r)
{
    struct gf_rdb_reader *reader = &r->reader;
    enum gf_rdb_kind kind = gf_rdb_value_kind(reader);
    char time[GF_I64_TEXT_MAX];

    if (r->database != reader->database)
        gf_sink_select(r->sink, reader->database);
    r->database = reader->database;
    if (kind == GF_RDB_KIND_STRING) {
        string_load(r);
    } else if (kind == GF_RDB_KIND_STREAM || r->value.size <= r->snapshot->piece_size) {
        value_restore(r);
    } else {
        reader->cursor.at = r->value.data;
        gf_rdb_value_read(reader, &r->pieces);
    }
    if (reader->expire_ms != 0)
        GF_SINK_COMMAND(r->sink, GF_BYTES("PEXPIREAT"), reader->key,
                        gf_bytes_of_i64(time, (int64_t)reader->expire_ms));
    r->snapshot->keys_loaded++;
}

static void module_load(struct reading *r)
{
    struct gf_rdb_index_visitor *indexes = r->snapshot->indexes;

    if (gf_rdb_has_indexes(&r->reader))
        gf_rdb_indexes_read(&r->reader, indexes);
    else if (strcmp(r->reader.module, "Vk-Search") == 0)
        indexes->loss(indexes, GF_BYTES("Vk-Search"),
                      "the definitions of valkey-search cannot be read");
}

static void record_take(struct reading *r, enum gf_rdb_found found)
{
    r->snapshot->has_module_state |=
        found == GF_RDB_FOUND_MODULE && !gf_rdb_has_indexes(&r->reader);
    if (!r->sink)
        r->snapshot->keys_checked += found == GF_RDB_FOUND_KEY;
    else if (r->sink->is_closed)
        gf_rdb_fail(&r->reader.cursor, GF_RDB_STOPPED);
    else if (found == GF_RDB_FOUND_KEY)
        key_load(r);
    else if (found == GF_RDB_FOUND_MODULE)
        module_load(r);
    else if (found == GF_RDB_FOUND_FUNCTION)
        GF_SINK_COMMAND(r->sink, GF_BYTES("FUNCTION"), GF_BYTES("LOAD"), GF_BYTES("REPLACE"),
                        r->reader.library);
}

static void damage_explain(const struct reading *r)
{
    const struct gf_rdb_reader *reader = &r->reader;
    struct gf_bytes key = gf_text_head(reader->key, KEY_SHOWN_MAX);

    snprintf(r->snapshot->why, sizeof(r->snapshot->why),
             "%s, at byte %" PRIu64 " (RDB version %u, type %u, key '%.*s')",
             reader->cursor.problem, r->position + reader->cursor.problem_offset, reader->version,
             (unsigned)reader->type, (int)key.size, key.data);
}

bool gf_source_snapshot_read(struct gf_source_snapshot *snapshot, struct gf_sink *sink)
{
    struct reading r = {.snapshot = snapshot, .sink = sink, .database = UINT64_MAX};
    enum gf_rdb_found found;

    gf_rdb_requests_init(&r.pieces, piece_done);
    if (window_move(&r, 0))
        gf_rdb_reader_init(&r.reader, gf_buf_bytes(&r.window));
    if (gf_rdb_ok(&r.reader.cursor))
        (void)window_move(&r, GF_RDB_HEADER_SIZE); /* the cursor keeps a failure */
    while ((found = record_next(&r)) < GF_RDB_FOUND_END)
        record_take(&r, found);
    if (found == GF_RDB_FOUND_DAMAGE)
        damage_explain(&r);
    snapshot->stream_database = r.reader.stream_database;
    gf_rdb_requests_deinit(&r.pieces);
    gf_rdb_reader_deinit(&r.reader);
    gf_buf_deinit(&r.window);
    return found == GF_RDB_FOUND_END;
}
