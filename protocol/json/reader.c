/* See reader.h. */
#include "protocol/json/reader.h"

#include "core/text.h"
#include "protocol/json/escape.h"

enum state { AT_START, AFTER_BEGIN, AFTER_NAME, AFTER_VALUE, FAILED };

static bool take_one_of(struct gf_bytes *rest, const char *set)
{
    for (; *set && rest->size > 0; set++) {
        if (*set == rest->data[0]) {
            *rest = gf_text_skip(*rest, 1);
            return true;
        }
    }
    return false;
}

static bool take_all_of(struct gf_bytes *rest, const char *set)
{
    bool has_any = false;

    while (take_one_of(rest, set))
        has_any = true;
    return has_any;
}

/* The space in front of the mark goes in any case. */
static bool take_mark(struct gf_bytes *rest, const char *mark)
{
    take_all_of(rest, " \t\r\n");
    return take_one_of(rest, mark);
}

static bool take_word(struct gf_bytes *rest, struct gf_bytes word)
{
    if (!gf_bytes_equal(gf_text_head(*rest, word.size), word))
        return false;
    *rest = gf_text_skip(*rest, word.size);
    return true;
}

static bool take_number(struct gf_bytes *rest)
{
    static const char digits[] = "0123456789";

    take_one_of(rest, "-");
    if (!take_one_of(rest, "0") && !take_all_of(rest, digits))
        return false;
    if (take_one_of(rest, ".") && !take_all_of(rest, digits))
        return false;
    if (!take_one_of(rest, "eE"))
        return true;
    take_one_of(rest, "+-");
    return take_all_of(rest, digits);
}

/* The opening quote is taken. */
static enum gf_json_token string_read(struct gf_json_reader *reader)
{
    struct gf_bytes rest = reader->rest;
    size_t saved_size = 0;

    for (size_t size = 1; size > 0 && rest.size > 0 && rest.data[0] != '"';) {
        uint8_t byte = (uint8_t)rest.data[0];

        if (byte == '\\') {
            struct gf_json_character character = {0};

            size = gf_json_unescape(rest, &character);
            saved_size += size - character.size;
        } else {
            size = byte < 0x80 ? byte >= ' ' : gf_json_utf8_size(rest);
        }
        rest = gf_text_skip(rest, size);
    }
    reader->text = gf_text_head(reader->rest, reader->rest.size - rest.size);
    reader->size = reader->text.size - saved_size;
    reader->rest = rest;
    return take_one_of(&reader->rest, "\"") ? GF_JSON_STRING : GF_JSON_INVALID;
}

static enum gf_json_token literal_read(struct gf_json_reader *reader)
{
    struct gf_bytes *rest = &reader->rest;
    enum gf_json_token token = GF_JSON_INVALID;

    reader->text = *rest;
    if (take_word(rest, GF_BYTES("true")) || take_word(rest, GF_BYTES("false")))
        token = GF_JSON_BOOLEAN;
    else if (take_word(rest, GF_BYTES("null")))
        token = GF_JSON_NULL;
    else if (take_number(rest))
        token = GF_JSON_NUMBER;
    reader->text.size -= rest->size;
    reader->size = reader->text.size;
    return token;
}

static enum gf_json_token level_begin(struct gf_json_reader *reader, enum gf_json_token token)
{
    if (reader->depth == GF_JSON_NESTING_MAX)
        return GF_JSON_INVALID;
    reader->is_object[reader->depth++] = token == GF_JSON_OBJECT_BEGIN;
    reader->state = AFTER_BEGIN;
    return token;
}

static enum gf_json_token value_read(struct gf_json_reader *reader)
{
    reader->state = AFTER_VALUE;
    if (take_mark(&reader->rest, "\""))
        return string_read(reader);
    if (take_one_of(&reader->rest, "["))
        return level_begin(reader, GF_JSON_ARRAY_BEGIN);
    if (take_one_of(&reader->rest, "{"))
        return level_begin(reader, GF_JSON_OBJECT_BEGIN);
    return literal_read(reader);
}

/* The next element of an array, the next name of an object, or the end of either. */
static enum gf_json_token member_read(struct gf_json_reader *reader)
{
    bool is_object = reader->is_object[reader->depth - 1];

    if (take_mark(&reader->rest, is_object ? "}" : "]")) {
        reader->depth--;
        reader->state = AFTER_VALUE;
        return is_object ? GF_JSON_OBJECT_END : GF_JSON_ARRAY_END;
    }
    if (reader->state == AFTER_VALUE && !take_one_of(&reader->rest, ","))
        return GF_JSON_INVALID;
    if (!is_object)
        return value_read(reader);
    reader->state = AFTER_NAME;
    return take_mark(&reader->rest, "\"") ? string_read(reader) : GF_JSON_INVALID;
}

static enum gf_json_token token_read(struct gf_json_reader *reader)
{
    if (reader->state == AT_START)
        return value_read(reader);
    if (reader->state == AFTER_NAME)
        return take_mark(&reader->rest, ":") ? value_read(reader) : GF_JSON_INVALID;
    if (reader->depth > 0)
        return member_read(reader);
    take_mark(&reader->rest, "");
    return reader->rest.size == 0 ? GF_JSON_END : GF_JSON_INVALID;
}

enum gf_json_token gf_json_read(struct gf_json_reader *reader)
{
    enum gf_json_token token = reader->state == FAILED ? GF_JSON_INVALID : token_read(reader);

    if (token == GF_JSON_INVALID)
        reader->state = FAILED;
    return token;
}

void gf_json_read_copy(const struct gf_json_reader *reader, char *to)
{
    struct gf_bytes rest = reader->text;
    const char *escape;

    while ((escape = memchr(rest.data, '\\', rest.size))) {
        struct gf_json_character character = {0};
        size_t plain_size = (size_t)(escape - rest.data);

        to = mempcpy(to, rest.data, plain_size);
        rest = gf_text_skip(rest, plain_size);
        rest = gf_text_skip(rest, gf_json_unescape(rest, &character));
        to = mempcpy(to, character.bytes, character.size);
    }
    memcpy(to, rest.data, rest.size);
}
