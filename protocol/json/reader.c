/* The order in which tokens may come. See reader.h. */
#include "protocol/json/reader.h"

#include "core/text.h"
#include "protocol/json/escape.h"
#include "protocol/json/scan.h"

static enum gf_json_token refuse(struct gf_json_reader *reader, enum gf_json_token found,
                                 enum gf_json_expected expected)
{
    if (found != GF_JSON_INVALID) {
        reader->rest.size += (size_t)(reader->rest.data - reader->start);
        reader->rest.data = reader->start;
    }
    reader->found = found;
    reader->expected = expected;
    reader->has_failed = true;
    return GF_JSON_INVALID;
}

static bool *levels_of(struct gf_json_reader *reader)
{
    return reader->dialect ? reader->dialect->levels : reader->levels;
}

static enum gf_json_token level_begin(struct gf_json_reader *reader, enum gf_json_token token)
{
    if (reader->depth == (reader->dialect ? reader->dialect->depth_max : GF_JSON_NESTING_MAX))
        return refuse(reader, token, GF_JSON_EXPECT_VALUE);
    levels_of(reader)[reader->depth++] = reader->is_in_object;
    reader->is_in_object = token == GF_JSON_OBJECT_BEGIN;
    reader->expected = GF_JSON_EXPECT_FIRST;
    return token;
}

/* Reads the end of the array, the object or the text. */
static enum gf_json_token end_read(struct gf_json_reader *reader)
{
    enum gf_json_token end = reader->is_in_object ? GF_JSON_OBJECT_END : GF_JSON_ARRAY_END;
    enum gf_json_token token = gf_json_scan(reader);

    if (token != (reader->depth > 0 ? end : GF_JSON_END))
        return refuse(reader, token, GF_JSON_EXPECT_NEXT);
    if (reader->depth > 0)
        reader->is_in_object = levels_of(reader)[--reader->depth];
    reader->expected = GF_JSON_EXPECT_NEXT;
    return token;
}

static enum gf_json_token value_read(struct gf_json_reader *reader)
{
    enum gf_json_token token = gf_json_scan(reader);

    reader->expected = GF_JSON_EXPECT_NEXT;
    if (token >= GF_JSON_STRING)
        return token;
    if (token == GF_JSON_OBJECT_BEGIN || token == GF_JSON_ARRAY_BEGIN)
        return level_begin(reader, token);
    return refuse(reader, token, GF_JSON_EXPECT_VALUE);
}

static enum gf_json_token name_read(struct gf_json_reader *reader)
{
    enum gf_json_token token = gf_json_scan(reader);

    reader->expected = GF_JSON_EXPECT_COLON;
    return token == GF_JSON_STRING ? token : refuse(reader, token, GF_JSON_EXPECT_NAME);
}

static inline bool take_mark(struct gf_json_reader *reader, char mark)
{
    if (gf_json_peek(reader) != mark)
        return false;
    reader->rest = gf_text_skip(reader->rest, 1);
    return true;
}

enum gf_json_token gf_json_read(struct gf_json_reader *reader)
{
    if (reader->has_failed)
        return GF_JSON_INVALID;
    if (reader->expected == GF_JSON_EXPECT_NEXT) {
        if (reader->depth == 0 || !take_mark(reader, ','))
            return end_read(reader);
    } else if (reader->expected == GF_JSON_EXPECT_COLON) {
        if (take_mark(reader, ':'))
            return value_read(reader);
        return refuse(reader, gf_json_scan(reader), GF_JSON_EXPECT_COLON);
    } else if (reader->expected == GF_JSON_EXPECT_FIRST) {
        if (gf_json_peek(reader) == (reader->is_in_object ? '}' : ']'))
            return end_read(reader);
    }
    return reader->is_in_object ? name_read(reader) : value_read(reader);
}

/* Copies the characters that begin in the first piece of `rest`, and returns the copy's end. */
static char *piece_copy(struct gf_bytes *rest, char *to)
{
    struct gf_bytes text = *rest;
    size_t limit = gf_text_head(text, GF_JSON_PIECE_SIZE).size;
    size_t at = 0;

    while (at < limit) {
        const char *escape = memchr(text.data + at, '\\', limit - at);
        size_t plain_size = (escape ? (size_t)(escape - text.data) : limit) - at;

        to = mempcpy(to, text.data + at, plain_size);
        at += plain_size;
        while (at < limit && text.data[at] == '\\')
            at += gf_json_unescape(gf_text_skip(text, at), &to);
    }
    *rest = gf_text_skip(text, at);
    return to;
}

void gf_json_read_copy(const struct gf_json_reader *reader, char *to)
{
    struct gf_bytes rest = reader->text;

    GF_ASSERT(!reader->has_failed);
    for (to = piece_copy(&rest, to); rest.size > 0; to = piece_copy(&rest, to))
        gf_pace_step(reader->pace, GF_JSON_PIECE_STEPS);
}
