/* The characters of JSON strings: escapes in both directions, and UTF-8. */
#pragma once

#include "core/bytes.h"

#define GF_JSON_ESCAPE_SIZE_MAX 6 /* \u001f */
#define GF_JSON_PAIR_SIZE 12      /* \ud83d\udc1f, the longest escape that is read */

struct gf_json_character {
    char bytes[4]; /* UTF-8 */
    uint8_t size;
};

/* gf_json_unescape - reads the escape at the start of `text`.
 * Returns its size; or 0 if it is malformed, or half of a surrogate pair. */
size_t gf_json_unescape(struct gf_bytes text, struct gf_json_character *ret_character);

/* gf_json_escape - writes the shortest escape of an ASCII character, and returns its end. */
char *gf_json_escape(char *to, uint8_t byte);

/* gf_json_utf8_size - of the first character of `text`, which is not empty; 0: it is no UTF-8. */
size_t gf_json_utf8_size(struct gf_bytes text);
