/* See writer.h. */
#include "protocol/json/writer.h"

#include "core/error.h"
#include "core/text.h"
#include "protocol/json/escape.h"

#define REPLACEMENT "\xef\xbf\xbd" /* U+FFFD */

/* Where the next `size` bytes go; or NULL. */
static char *extend(struct gf_json_writer *json, size_t size)
{
    if (!json->has_failed && gf_buf_try_reserve(json->out, size) != GF_OK)
        json->has_failed = true;
    if (json->has_failed || size == 0)
        return NULL;
    json->out->size += size;
    return json->out->data + json->out->size - size;
}

static void put(struct gf_json_writer *json, struct gf_bytes bytes)
{
    char *to = extend(json, bytes.size);

    if (to)
        memcpy(to, bytes.data, bytes.size);
}

void gf_json_write_literal(struct gf_json_writer *json, struct gf_bytes text)
{
    if (json->needs_comma)
        put(json, GF_BYTES(","));
    put(json, text);
    json->needs_comma = true;
}

void gf_json_write_begin(struct gf_json_writer *json, char bracket)
{
    gf_json_write_literal(json, (struct gf_bytes){.data = &bracket, .size = 1});
    json->needs_comma = false;
}

void gf_json_write_end(struct gf_json_writer *json, char bracket)
{
    put(json, (struct gf_bytes){.data = &bracket, .size = 1});
    json->needs_comma = true;
}

void gf_json_write_name(struct gf_json_writer *json, struct gf_bytes name)
{
    gf_json_write_string(json, name);
    put(json, GF_BYTES(":"));
    json->needs_comma = false;
}

/* How many of the first bytes stand for themselves. */
static size_t plain_size(struct gf_bytes text)
{
    size_t at = 0;

    for (size_t size = 1; size > 0 && at < text.size; at += size) {
        uint8_t byte = (uint8_t)text.data[at];

        if (byte < 0x80)
            size = byte >= ' ' && byte != '"' && byte != '\\';
        else
            size = gf_json_utf8_size(gf_text_skip(text, at));
    }
    return at;
}

static void put_special(struct gf_json_writer *json, uint8_t byte)
{
    char escape[GF_JSON_ESCAPE_SIZE_MAX];

    if (byte < 0x80)
        put(json, (struct gf_bytes){escape, (size_t)(gf_json_escape(escape, byte) - escape)});
    else
        put(json, GF_BYTES(REPLACEMENT));
}

void gf_json_write_string(struct gf_json_writer *json, struct gf_bytes text)
{
    gf_json_write_begin(json, '"');
    while (text.size > 0 && !json->has_failed) {
        size_t size = plain_size(text);

        if (size > 0)
            put(json, gf_text_head(text, size));
        else
            put_special(json, (uint8_t)text.data[size++]);
        text = gf_text_skip(text, size);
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
