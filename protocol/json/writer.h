/* Writes JSON without spaces, and places its commas. The caller balances begins and ends.
 *
 * No call fails. When memory runs out, `has_failed` is set, and the text is of no use.
 *
 *     struct gf_json_writer json = {.out = &buf};
 */
#pragma once

#include "core/buf.h"

struct gf_json_writer {
    struct gf_buf *out; /* borrowed */
    bool needs_comma;
    bool has_failed;
};

/* gf_json_write_begin, gf_json_write_end - `bracket` is that of an array or an object. */
void gf_json_write_begin(struct gf_json_writer *json, char bracket);
void gf_json_write_end(struct gf_json_writer *json, char bracket);

/* gf_json_write_name - of a member of an object. Its value comes next. */
void gf_json_write_name(struct gf_json_writer *json, struct gf_bytes name);

/* gf_json_write_string - each byte that is no part of valid UTF-8 becomes U+FFFD. */
void gf_json_write_string(struct gf_json_writer *json, struct gf_bytes text);

/* gf_json_write_base64 - any bytes, as a string. */
void gf_json_write_base64(struct gf_json_writer *json, struct gf_bytes bytes);

/* gf_json_write_literal - a value that is JSON already, such as a number or null. */
void gf_json_write_literal(struct gf_json_writer *json, struct gf_bytes text);
