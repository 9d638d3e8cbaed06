/* Reads JSON one token at a time, and accepts exactly RFC 8259. It neither allocates nor recurses.
 *
 * Commas and colons are checked and passed over. So in an object, names and values take turns.
 * A number is given as its text, and loses no digit.
 *
 *     struct gf_json_reader reader = {.rest = text};
 */
#pragma once

#include "core/bytes.h"
#include "protocol/json/token.h"

#define GF_JSON_NESTING_MAX 128 /* arrays and objects inside each other; more are invalid */

struct gf_json_reader {
    struct gf_bytes rest; /* borrowed; after GF_JSON_INVALID, it begins near the mistake */
    struct gf_bytes text; /* of the last value; of a string, what is between its quotes */
    size_t size;          /* of that text without escapes */
    uint8_t state;
    uint8_t depth;
    bool is_object[GF_JSON_NESTING_MAX];
};

/* gf_json_read - the next token. GF_JSON_END and GF_JSON_INVALID repeat for ever. */
enum gf_json_token gf_json_read(struct gf_json_reader *reader);

/* gf_json_read_copy - writes the `size` bytes that `text` stands for. */
void gf_json_read_copy(const struct gf_json_reader *reader, char *to);
