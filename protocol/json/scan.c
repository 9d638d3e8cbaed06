/* See scan.h. */
#include "protocol/json/scan.h"

#include "core/text.h"
#include "protocol/json/escape.h"

void gf_json_scan_space(struct gf_json_reader *reader)
{
    static const bool is_space[256] = {[' '] = true, ['\t'] = true, ['\r'] = true, ['\n'] = true};

    for (;;) {
        struct gf_bytes piece = gf_text_head(reader->rest, GF_JSON_PIECE_SIZE);
        size_t size = 0;

        while (size < piece.size && is_space[(uint8_t)piece.data[size]])
            size++;
        if (size > 0) /* an empty text may have no address */
            reader->rest = gf_text_skip(reader->rest, size);
        if (size < GF_JSON_PIECE_SIZE)
            return;
        gf_pace_step(reader->pace, GF_JSON_PIECE_STEPS);
    }
}

/* ---- strings ------------------------------------------------------------------------------- */

/* How many of the first bytes need no closer look; at most a piece. */
static inline size_t plain_size(const struct gf_json_reader *reader, struct gf_bytes text)
{
    static const bool stops_strict[256] = {
        [0 ... 31] = true, ['"'] = true, ['\\'] = true, [128 ... 255] = true};
    static const bool stops_dialect[256] = {[0] = true, ['"'] = true, ['\\'] = true};
    const bool *stops = reader->dialect ? stops_dialect : stops_strict;
    size_t limit = gf_text_head(text, GF_JSON_PIECE_SIZE).size;
    size_t size = 0;

    while (size < limit && !stops[(uint8_t)text.data[size]])
        size++;
    return size;
}

/* Returns the size of an escape, a character or plain bytes; or 0. Adds to the string's `size`. */
static size_t part_scan(struct gf_json_reader *reader, struct gf_bytes text)
{
    char character[GF_JSON_UTF8_SIZE_MAX];
    char *end = character;
    size_t size;

    if (text.data[0] == '\\') {
        size = gf_json_unescape(text, &end);
        reader->size += (size_t)(end - character);
        return size;
    }
    size = plain_size(reader, text);
    if (size == 0 && (uint8_t)text.data[0] >= 0x80)
        size = gf_json_utf8_size(text);
    reader->size += size;
    return size;
}

/* Returns the text from the closing quote on, or from a mistake. Most strings never get here. */
__attribute__((noinline)) static struct gf_bytes parts_scan(struct gf_json_reader *reader,
                                                            struct gf_bytes rest)
{
    size_t unpaced_size = 0;

    for (size_t size; rest.size > 0 && (size = part_scan(reader, rest)) > 0;) {
        rest = gf_text_skip(rest, size);
        unpaced_size += size;
        if (unpaced_size >= GF_JSON_PIECE_SIZE) {
            unpaced_size = 0;
            gf_pace_step(reader->pace, GF_JSON_PIECE_STEPS);
        }
    }
    return rest;
}

static bool is_at_quote(struct gf_bytes text)
{
    return text.size > 0 && text.data[0] == '"';
}

static enum gf_json_token string_scan(struct gf_json_reader *reader)
{
    struct gf_bytes rest = gf_text_skip(reader->rest, 1);

    reader->text = rest;
    reader->size = plain_size(reader, rest);
    rest = gf_text_skip(rest, reader->size);
    if (!is_at_quote(rest))
        rest = parts_scan(reader, rest);
    if (!is_at_quote(rest)) {
        reader->rest = rest;
        return GF_JSON_INVALID;
    }
    reader->text.size -= rest.size;
    reader->rest = gf_text_skip(rest, 1);
    return GF_JSON_STRING;
}

/* ---- numbers and words --------------------------------------------------------------------- */

static bool take_byte(struct gf_bytes *rest, char byte)
{
    if (rest->size == 0 || rest->data[0] != byte)
        return false;
    *rest = gf_text_skip(*rest, 1);
    return true;
}

static bool take_digits(struct gf_bytes *rest, struct gf_pace *pace)
{
    size_t size = 0;

    while (size < rest->size && rest->data[size] >= '0' && rest->data[size] <= '9') {
        if (++size % GF_JSON_PIECE_SIZE == 0)
            gf_pace_step(pace, GF_JSON_PIECE_STEPS);
    }
    *rest = gf_text_skip(*rest, size);
    return size > 0;
}

static bool take_number(struct gf_bytes *rest, struct gf_pace *pace)
{
    take_byte(rest, '-');
    if (!take_byte(rest, '0') && !take_digits(rest, pace))
        return false;
    if (take_byte(rest, '.') && !take_digits(rest, pace))
        return false;
    if (!take_byte(rest, 'e') && !take_byte(rest, 'E'))
        return true;
    if (!take_byte(rest, '+'))
        take_byte(rest, '-');
    return take_digits(rest, pace);
}

static void literal_take(struct gf_json_reader *reader, size_t size)
{
    reader->text = (struct gf_bytes){.data = reader->rest.data, .size = size};
    reader->size = size;
    reader->rest = gf_text_skip(reader->rest, size);
}

static enum gf_json_token number_scan(struct gf_json_reader *reader)
{
    struct gf_bytes rest = reader->rest;
    size_t size = 0;

    if (reader->dialect)
        size = reader->dialect->number_scan(reader->dialect, rest);
    else if (take_number(&rest, reader->pace))
        size = reader->rest.size - rest.size;
    literal_take(reader, size);
    return size > 0 ? GF_JSON_NUMBER : GF_JSON_INVALID;
}

static inline bool take_word(struct gf_json_reader *reader, struct gf_bytes word)
{
    if (reader->rest.size < word.size || memcmp(reader->rest.data, word.data, word.size) != 0)
        return false;
    literal_take(reader, word.size);
    return true;
}

enum gf_json_token gf_json_scan(struct gf_json_reader *reader)
{
    static const uint8_t marks[256] = {
        [':'] = GF_JSON_COLON, ['{'] = GF_JSON_OBJECT_BEGIN, ['}'] = GF_JSON_OBJECT_END,
        [','] = GF_JSON_COMMA, ['['] = GF_JSON_ARRAY_BEGIN,  [']'] = GF_JSON_ARRAY_END,
    };
    uint8_t byte = (uint8_t)gf_json_peek(reader);

    reader->start = reader->rest.data;
    if (byte == '"')
        return string_scan(reader);
    if (marks[byte] != GF_JSON_INVALID) {
        reader->rest = gf_text_skip(reader->rest, 1);
        return marks[byte];
    }
    if (byte == '\0')
        return reader->rest.size == 0 || reader->dialect ? GF_JSON_END : GF_JSON_INVALID;
    if (byte >= 'a') {
        if (take_word(reader, GF_BYTES("true")) || take_word(reader, GF_BYTES("false")))
            return GF_JSON_BOOLEAN;
        if (take_word(reader, GF_BYTES("null")))
            return GF_JSON_NULL;
    }
    return number_scan(reader);
}
