/* The records of an RDB file, but for the values. */
#include "protocol/rdb/reader.h"

#include <string.h>

#include "core/assert.h"
#include "protocol/rdb/crc64.h"
#include "protocol/rdb/values.h"

/* The version behind `magic`, if the header begins with that; 0 otherwise. */
static uint64_t version_read(struct gf_bytes header, struct gf_bytes magic)
{
    struct gf_bytes start = {.data = header.data, .size = magic.size};
    struct gf_bytes digits = {.data = header.data + magic.size,
                              .size = GF_RDB_HEADER_SIZE - magic.size};
    uint64_t version;

    if (header.size != GF_RDB_HEADER_SIZE || !gf_bytes_equal(start, magic) ||
        !gf_bytes_parse_u64(digits, &version))
        return 0;
    return version;
}

static void header_read(struct gf_rdb_reader *reader)
{
    struct gf_bytes header = gf_rdb_read_raw(&reader->cursor, GF_RDB_HEADER_SIZE);
    uint64_t redis = version_read(header, gf_bytes_of(GF_RDB_MAGIC));
    uint64_t valkey = version_read(header, gf_bytes_of(GF_RDB_MAGIC_VALKEY));

    if (redis + valkey == 0)
        gf_rdb_fail_inside(&reader->cursor, 0, "it does not begin like an RDB file");
    reader->is_valkey = valkey != 0;
    reader->version = (uint32_t)(redis + valkey);
}

void gf_rdb_reader_init(struct gf_rdb_reader *reader, struct gf_bytes file)
{
    *reader = (struct gf_rdb_reader){0};
    gf_rdb_cursor_init(&reader->cursor, file);
    header_read(reader);
}

void gf_rdb_reader_deinit(struct gf_rdb_reader *reader)
{
    gf_buf_deinit(&reader->key_room);
    gf_buf_deinit(&reader->text_room);
    gf_buf_deinit(&reader->block_room);
}

/* A name and a value: who made the file, when, on what. */
static void aux_read(struct gf_rdb_reader *reader)
{
    struct gf_bytes name = gf_rdb_read_string(&reader->cursor, &reader->text_room);
    bool is_version = gf_bytes_is(name, "redis-ver") || gf_bytes_is(name, "valkey-ver");
    bool is_database = gf_bytes_is(name, "repl-stream-db");
    struct gf_bytes value = gf_rdb_read_string(&reader->cursor, &reader->text_room);

    if (is_version && value.data != reader->text_room.data)
        reader->made_by = value;
    if (is_database)
        (void)gf_bytes_parse_u64(value, &reader->stream_database); /* -1: a SELECT comes first */
}

/* The end of the file is where it should be, and what is before is as it was written. */
static void end_read(struct gf_rdb_reader *reader)
{
    struct gf_rdb_cursor *cursor = &reader->cursor;
    uint64_t offset = gf_rdb_offset(cursor);
    struct gf_bytes before = {.data = cursor->start, .size = offset};
    uint64_t checksum = 0; /* also in the file of a server that was told to write none */

    if (reader->version >= GF_RDB_VERSION_CHECKED)
        checksum = gf_rdb_read_number(cursor, GF_RDB_CHECKSUM_SIZE);
    if (checksum != 0 && checksum != gf_rdb_crc64(reader->crc, before, cursor->pace))
        gf_rdb_fail_inside(cursor, offset, "its checksum is wrong: something before is damaged");
    if (cursor->at != cursor->end)
        gf_rdb_fail(cursor, "something follows its end");
}

void gf_rdb_module_skip(struct gf_rdb_reader *reader)
{
    const char *start = reader->cursor.at;

    gf_rdb_module_name(gf_rdb_read_length(&reader->cursor), reader->module);
    gf_rdb_fields_skip(&reader->cursor);
    reader->module_record = (struct gf_bytes){start, (size_t)(reader->cursor.at - start)};
}

void gf_rdb_module_peek(struct gf_rdb_reader *reader)
{
    const char *start = reader->cursor.at;
    uint64_t id;

    if (reader->type != GF_RDB_MODULE_2)
        return;
    id = gf_rdb_read_length(&reader->cursor);
    gf_rdb_module_name(id, reader->module);
    reader->module_version = id % GF_RDB_MODULE_VERSIONS;
    if (gf_rdb_ok(&reader->cursor))
        reader->cursor.at = start;
}

/* Each attachment begins with 4 bytes, whose high 24 bits are a name of four letters. */
static void key_meta_skip(struct gf_rdb_reader *reader)
{
    struct gf_rdb_cursor *cursor = &reader->cursor;

    if (reader->is_valkey) /* there the number means something else */
        gf_rdb_fail(cursor, "it was saved while slots were being imported");
    for (uint64_t left = gf_rdb_read_count(cursor, 5); left > 0 && gf_rdb_ok(cursor); left--) {
        gf_rdb_module_name(gf_rdb_read_number(cursor, 4) << 32, reader->module);
        reader->module[4] = '\0';
        gf_rdb_fields_skip(cursor);
    }
    reader->has_meta = true;
}

static void key_read(struct gf_rdb_reader *reader, uint64_t type)
{
    reader->type = (enum gf_rdb_type)type;
    if (gf_rdb_value_kind(reader) == GF_RDB_KIND_UNKNOWN)
        gf_rdb_fail(&reader->cursor, "a record of a type that is not known");
    reader->key = gf_rdb_read_string(&reader->cursor, &reader->key_room);
    gf_rdb_module_peek(reader);
}

/* What is not a key. Returns whether it is worth telling. */
static bool record_read(struct gf_rdb_reader *reader, uint64_t opcode, enum gf_rdb_found *ret_found)
{
    struct gf_rdb_cursor *cursor = &reader->cursor;

    switch (opcode) {
    case GF_RDB_SLOT:
        (void)gf_rdb_read_length(cursor);
        /* fallthrough */
    case GF_RDB_RESIZE:
        (void)gf_rdb_read_length(cursor);
        /* fallthrough */
    case GF_RDB_IDLE:
        (void)gf_rdb_read_length(cursor);
        return false;
    case GF_RDB_FREQUENCY:
        (void)gf_rdb_read_number(cursor, 1);
        return false;
    case GF_RDB_AUX:
        aux_read(reader);
        return false;
    case GF_RDB_EXPIRE_MS:
        reader->expire_ms = gf_rdb_read_number(cursor, 8);
        return false;
    case GF_RDB_EXPIRE_S:
        reader->expire_ms = gf_rdb_read_number(cursor, 4) * 1000;
        return false;
    case GF_RDB_DATABASE:
        reader->database = gf_rdb_read_length(cursor);
        return false;
    case GF_RDB_FUNCTION:
        reader->library = gf_rdb_read_string(cursor, &reader->text_room);
        *ret_found = GF_RDB_FOUND_FUNCTION;
        return true;
    case GF_RDB_MODULE_AUX:
        gf_rdb_module_skip(reader);
        *ret_found = GF_RDB_FOUND_MODULE;
        return true;
    case GF_RDB_KEY_META:
        key_meta_skip(reader);
        *ret_found = GF_RDB_FOUND_MODULE;
        return true;
    case GF_RDB_END:
        end_read(reader);
        *ret_found = GF_RDB_FOUND_END;
        return true;
    default:
        key_read(reader, opcode);
        *ret_found = GF_RDB_FOUND_KEY;
        return true;
    }
}

enum gf_rdb_found gf_rdb_reader_next(struct gf_rdb_reader *reader)
{
    struct gf_rdb_cursor *cursor = &reader->cursor;
    enum gf_rdb_found found = GF_RDB_FOUND_DAMAGE;
    bool is_found = false;

    if (!reader->has_meta) /* which stands between a key and its expiry */
        reader->expire_ms = 0;
    reader->has_meta = false;
    reader->key_offset = gf_rdb_offset(cursor);
    while (gf_rdb_ok(cursor) && !is_found)
        is_found = record_read(reader, gf_rdb_read_number(cursor, 1), &found);
    return gf_rdb_ok(cursor) ? found : GF_RDB_FOUND_DAMAGE;
}
