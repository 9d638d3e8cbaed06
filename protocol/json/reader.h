/* Reads JSON one token at a time. It neither allocates nor recurses.
 *
 * It accepts RFC 8259, except for an escape that is half of a surrogate pair.
 * Commas and colons are checked and passed over. So in an object, names and values take turns.
 * A number is given as its text, and loses no digit.
 *
 *     struct gf_json_reader reader = {.rest = text};
 */
#pragma once

#include "core/pace.h"
#include "protocol/json/token.h"

#define GF_JSON_NESTING_MAX 128 /* arrays and objects inside each other; more are invalid */

/* For texts that are nearly JSON. A zero byte ends such a text. Its strings may hold all other
 * bytes, and its owner says what a number is. */
struct gf_json_dialect {
    /* Called where no other token begins. Returns the size of the number there, or 0. */
    size_t (*number_scan)(struct gf_json_dialect *dialect, struct gf_bytes rest);
    uint32_t depth_max;
    bool *levels; /* room for depth_max, for the reader's use */
};

enum gf_json_expected {
    GF_JSON_EXPECT_VALUE,
    GF_JSON_EXPECT_NAME,
    GF_JSON_EXPECT_COLON,
    GF_JSON_EXPECT_FIRST, /* a member, or the end of an empty array or object */
    GF_JSON_EXPECT_NEXT,  /* a comma or that end; at depth 0, the end of the text */
};

struct gf_json_reader {
    struct gf_bytes rest;            /* borrowed; after GF_JSON_INVALID, from the mistake on */
    struct gf_json_dialect *dialect; /* borrowed, or NULL */
    struct gf_pace *pace;            /* or NULL; stepped only inside long tokens and spaces */

    const char *start;    /* of the last token */
    struct gf_bytes text; /* of the last value; of a string, what is between its quotes */
    size_t size;          /* of that text without escapes */

    enum gf_json_expected expected; /* next; or at the mistake */
    enum gf_json_token found;       /* at the mistake; GF_JSON_INVALID if that is no token */
    uint32_t depth;
    bool has_failed;
    bool is_in_object;
    bool levels[GF_JSON_NESTING_MAX]; /* is_in_object at each lower depth */
};

/* gf_json_read - the next token. GF_JSON_END and GF_JSON_INVALID repeat for ever. */
enum gf_json_token gf_json_read(struct gf_json_reader *reader);

/* gf_json_read_copy - writes the `size` bytes that `text` stands for. */
void gf_json_read_copy(const struct gf_json_reader *reader, char *to);
