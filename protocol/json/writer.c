/* See writer.h. */
#include "protocol/json/writer.h"

#include "core/error.h"
#include "core/text.h"
#include "protocol/json/escape.h"

#define REPLACEMENT "\xef\xbf\xbd" /* U+FFFD */
#define PIECE_SIZE 128 /* bytes of a string for which the worst case is reserved at once */

static bool grow(struct gf_json_writer *json, size_t size)
{
    if (json->make_room)
        json->make_room(json, size);
    else if (!json->has_failed)
        json->has_failed = gf_buf_try_reserve(json->out, size) != GF_OK;
    return !json->has_failed;
}

static inline bool reserve(struct gf_json_writer *json, size_t size)
{
    return GF_LIKELY(json->out->capacity - json->out->size >= size) || grow(json, size);
}

/* Where the next `size` bytes go; or NULL. */
static inline char *extend(struct gf_json_writer *json, size_t size)
{
    if (size == 0 || !reserve(json, size))
        return NULL;
    json->out->size += size;
    return json->out->data + json->out->size - size;
}

static inline void put(struct gf_json_writer *json, char byte)
{
    if (reserve(json, 1))
        json->out->data[json->out->size++] = byte;
}

void gf_json_write_literal(struct gf_json_writer *json, struct gf_bytes text)
{
    char *to;

    if (json->needs_comma)
        put(json, ',');
    json->needs_comma = true;
    to = extend(json, text.size);
    if (to)
        memcpy(to, text.data, text.size);
}

void gf_json_write_begin(struct gf_json_writer *json, char bracket)
{
    if (json->needs_comma)
        put(json, ',');
    put(json, bracket);
    json->needs_comma = false;
}

void gf_json_write_end(struct gf_json_writer *json, char bracket)
{
    put(json, bracket);
    json->needs_comma = true;
}

void gf_json_write_name(struct gf_json_writer *json, struct gf_bytes name)
{
    gf_json_write_string(json, name);
    put(json, ':');
    json->needs_comma = false;
}

/* How each byte of a string is written. */
enum form { PLAIN, ESCAPE, CODE, SEQUENCE };

static const uint8_t forms[][256] = {
    [GF_JSON_UTF8] =
        {[0 ... 31] = ESCAPE, ['"'] = ESCAPE, ['\\'] = ESCAPE, [128 ... 255] = SEQUENCE},
    [GF_JSON_LATIN1] = {[0 ... 31] = CODE, ['"'] = ESCAPE, ['\\'] = ESCAPE, [127 ... 255] = CODE},
    [GF_JSON_RAW] =
        {[0 ... 31] = ESCAPE, ['"'] = ESCAPE, ['\\'] = ESCAPE, ['/'] = ESCAPE, [127] = CODE},
};

/* Writes the characters that begin in the first piece of `text`, and returns their size there. */
static size_t piece_put(struct gf_json_writer *json, struct gf_bytes text)
{
    const uint8_t *form_of = forms[json->charset];
    size_t limit = gf_text_head(text, PIECE_SIZE).size;
    size_t at = 0;
    char *to;

    if (!reserve(json, limit * GF_JSON_ESCAPE_SIZE_MAX))
        return text.size;
    for (to = json->out->data + json->out->size; at < limit; at++) {
        uint8_t byte = (uint8_t)text.data[at];

        if (GF_LIKELY(form_of[byte] == PLAIN)) {
            *to++ = (char)byte;
        } else if (form_of[byte] == ESCAPE) {
            to = gf_json_escape(to, byte);
        } else if (form_of[byte] == CODE) {
            to = gf_json_escape_code(to, byte);
        } else {
            size_t size = gf_json_utf8_size(gf_text_skip(text, at));
            struct gf_bytes bytes = {.data = text.data + at, .size = size};

            if (size == 0)
                bytes = GF_BYTES(REPLACEMENT);
            to = mempcpy(to, bytes.data, bytes.size);
            at += size > 0 ? size - 1 : 0;
        }
    }
    json->out->size = (size_t)(to - json->out->data);
    return at;
}

void gf_json_write_string(struct gf_json_writer *json, struct gf_bytes text)
{
    gf_json_write_begin(json, '"');
    while (text.size > 0) {
        text = gf_text_skip(text, piece_put(json, text));
        if (text.size > 0)
            gf_pace_step(json->pace, PIECE_SIZE / GF_JSON_STEP_SIZE);
    }
    gf_json_write_end(json, '"');
}

void gf_json_write_base64(struct gf_json_writer *json, struct gf_bytes bytes)
{
    static const char digits[] =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/=";
    char *to;

    gf_json_write_begin(json, '"');
    to = extend(json, (bytes.size + 2) / 3 * 4);
    for (size_t at = 0; to && at < bytes.size; at += 3) {
        const uint8_t *from = (const uint8_t *)bytes.data + at;
        size_t left = bytes.size - at;
        int bits = from[0] << 16 | (left > 1 ? from[1] << 8 : 0) | (left > 2 ? from[2] : 0);

        *to++ = digits[bits >> 18];
        *to++ = digits[bits >> 12 & 63];
        *to++ = digits[left > 1 ? bits >> 6 & 63 : 64];
        *to++ = digits[left > 2 ? bits & 63 : 64];
    }
    gf_json_write_end(json, '"');
}
