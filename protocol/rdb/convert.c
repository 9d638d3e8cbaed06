/* See convert.h. */
#include "protocol/rdb/convert.h"

#include <string.h>

#include "core/text.h"
#include "protocol/rdb/payload.h"
#include "protocol/rdb/stream_reader.h"
#include "protocol/rdb/writer.h"

#define SEARCH_SIZE 65536u /* bytes between two steps of the pace */
#define ELEMENT_HEAD_SIZE 5u

bool gf_rdb_has_field_expiry(const struct gf_rdb_reader *reader)
{
    return reader->type == GF_RDB_HASH_EXPIRING && !reader->is_valkey;
}

bool gf_rdb_is_unfit_array(const struct gf_rdb_reader *reader, uint32_t version)
{
    return gf_rdb_value_kind(reader) == GF_RDB_KIND_ARRAY &&
           (version < GF_RDB_VERSION_ARRAY || version >= GF_RDB_VERSION_VALKEY);
}

bool gf_rdb_is_portable(const struct gf_rdb_reader *reader)
{
    /* How a listpack begins a text of 16,378, 2,097,146 and 268,435,450 bytes. */
    static const char *const heads[] = {"\xf0\xfa\x3f\x00\x00", "\xf0\xfa\xff\x1f\x00",
                                        "\xf0\xfa\xff\xff\x0f"};
    struct gf_bytes value = {reader->cursor.at, (size_t)(reader->cursor.end - reader->cursor.at)};

    if (gf_rdb_value_kind(reader) != GF_RDB_KIND_STREAM)
        return true;
    for (size_t at = 0; at < value.size; at += SEARCH_SIZE) {
        struct gf_bytes piece =
            gf_text_head(gf_text_skip(value, at), SEARCH_SIZE + ELEMENT_HEAD_SIZE);

        for (size_t i = 0; i < GF_COUNT(heads); i++) {
            if (memmem(piece.data, piece.size, heads[i], ELEMENT_HEAD_SIZE))
                return false;
        }
        gf_pace_step(reader->cursor.pace, (uint32_t)(piece.size / GF_PACE_STEP_SIZE));
    }
    return true;
}

static enum gf_rdb_type type_in(const struct gf_rdb_reader *reader, uint32_t version)
{
    if (!gf_rdb_has_field_expiry(reader))
        return reader->type;
    if (version >= GF_RDB_VERSION_VALKEY)
        return GF_RDB_HASH_2;
    return version >= GF_RDB_VERSION_FIELD_EXPIRY ? GF_RDB_HASH_EXPIRING : GF_RDB_HASH;
}

static void field_count(void *hash, const struct gf_rdb_element *field)
{
    gf_rdb_collection_count(hash, field->expire_ms);
}

static void field_write(void *hash, const struct gf_rdb_element *field)
{
    gf_rdb_collection_add(hash, field);
}

static void fields_write(struct gf_rdb_reader *reader, enum gf_rdb_type type, struct gf_chain *out)
{
    struct gf_rdb_collection hash = {.chain = out, .pace = reader->cursor.pace, .type = type};
    const char *start = reader->cursor.at;

    gf_rdb_elements_read(reader, field_count, &hash);
    reader->cursor.at = start;
    gf_rdb_collection_begin(&hash);
    gf_rdb_elements_read(reader, field_write, &hash);
}

/* In a payload, more may follow a stream: modules/streams/stream_rdb.h. */
static void value_write(struct gf_rdb_reader *reader, uint32_t version, struct gf_chain *out)
{
    const char *start = reader->cursor.at;
    const char *end = reader->cursor.end;

    if (gf_rdb_has_field_expiry(reader)) {
        fields_write(reader, type_in(reader, version), out);
        return;
    }
    if (gf_rdb_is_unfit_array(reader, version))
        gf_rdb_fail(&reader->cursor, "it is an array, which needs version 14 and Redis 8.8");
    if (reader->version > version)
        gf_rdb_fail(&reader->cursor, "it is of a later version than the file");
    if (gf_rdb_value_kind(reader) == GF_RDB_KIND_STREAM) {
        gf_rdb_stream_read(reader, &(struct gf_rdb_stream_visitor){0}, NULL);
        end = reader->cursor.at;
    }
    gf_pace_append(reader->cursor.pace, out, (struct gf_bytes){start, (size_t)(end - start)});
}

void gf_rdb_convert_to_record(struct gf_rdb_reader *reader, uint32_t version, struct gf_rdb_key key,
                              struct gf_chain *out)
{
    if (key.expire_ms != 0) {
        gf_rdb_write_number(out, GF_RDB_EXPIRE_MS, 1);
        gf_rdb_write_number(out, key.expire_ms, 8);
    }
    gf_rdb_write_number(out, type_in(reader, version), 1);
    gf_rdb_write_string_paced(out, key.name, reader->cursor.pace);
    value_write(reader, version, out);
}

void gf_rdb_convert_to_payload(struct gf_rdb_reader *reader, uint32_t version, struct gf_chain *out)
{
    gf_rdb_write_number(out, type_in(reader, version), 1);
    value_write(reader, version, out);
    gf_rdb_payload_seal(out, version, reader->cursor.pace);
}
