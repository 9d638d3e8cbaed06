/* The characters of JSON strings: escapes in both directions, and UTF-8. */
#pragma once

#include "core/bytes.h"

#define GF_JSON_ESCAPE_SIZE_MAX 6 /* \u001f */
#define GF_JSON_UTF8_SIZE_MAX 4
#define GF_JSON_STEP_SIZE 16 /* bytes that take about as long as one element of a pace */

/* gf_json_unescape - writes the escape at the start of `text` as UTF-8, and advances `*to`.
 * Returns the escape's size; or 0 if it is malformed, or half of a surrogate pair. */
size_t gf_json_unescape(struct gf_bytes text, char **to);

/* gf_json_escape - writes the shortest escape of an ASCII character, and returns its end. */
char *gf_json_escape(char *to, uint8_t byte);
/* gf_json_escape_code - the same in the form \u00e9, for any byte. */
char *gf_json_escape_code(char *to, uint8_t byte);

/* gf_json_utf8_size - of the first character of `text`, which is not empty; 0: it is no UTF-8. */
size_t gf_json_utf8_size(struct gf_bytes text);
