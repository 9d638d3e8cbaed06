/* Writes JSON without spaces, and places its commas. The caller balances begins and ends.
 *
 * No call fails. When memory runs out, `has_failed` is set, and the text is of no use.
 *
 *     struct gf_json_writer json = {.out = &buf};
 */
#pragma once

#include "core/buf.h"
#include "core/pace.h"

/* What the bytes of strings and names mean. */
enum gf_json_charset {
    GF_JSON_UTF8,   /* each byte that is no part of valid UTF-8 becomes U+FFFD */
    GF_JSON_LATIN1, /* each byte is the character of that number; the text is ASCII */
    GF_JSON_RAW,    /* as in Lua's cjson: bytes above 127 are copied; / and DEL are escaped */
};

struct gf_json_writer {
    struct gf_buf *out; /* borrowed */
    /* For an `out` that is not on the heap, or else NULL. Makes room for `size` more bytes, or sets
     * `has_failed`, or does not return. Only literals and base64 ask for more than 1 KB at once. */
    void (*make_room)(struct gf_json_writer *json, size_t size);
    struct gf_pace *pace; /* or NULL; stepped only inside long strings */
    enum gf_json_charset charset;
    bool needs_comma;
    bool has_failed;
};

/* gf_json_write_begin, gf_json_write_end - `bracket` is that of an array or an object. */
void gf_json_write_begin(struct gf_json_writer *json, char bracket);
void gf_json_write_end(struct gf_json_writer *json, char bracket);

/* gf_json_write_name - of a member of an object. Its value comes next. */
void gf_json_write_name(struct gf_json_writer *json, struct gf_bytes name);

void gf_json_write_string(struct gf_json_writer *json, struct gf_bytes text);

/* gf_json_write_base64 - any bytes, as a string. */
void gf_json_write_base64(struct gf_json_writer *json, struct gf_bytes bytes);

/* gf_json_write_literal - a value that is JSON already, such as a number or null. */
void gf_json_write_literal(struct gf_json_writer *json, struct gf_bytes text);
