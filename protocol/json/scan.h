/* The lower half of the reader: single tokens, in any order. */
#pragma once

#include "protocol/json/escape.h"
#include "protocol/json/reader.h"

#define GF_JSON_PIECE_SIZE 512 /* bytes that are read between two looks at the pace */
#define GF_JSON_PIECE_STEPS (GF_JSON_PIECE_SIZE / GF_JSON_STEP_SIZE)

void gf_json_scan_space(struct gf_json_reader *reader);

/* gf_json_peek - passes over space, and returns the byte behind it; at the end, 0. */
static inline char gf_json_peek(struct gf_json_reader *reader)
{
    if (GF_LIKELY(reader->rest.size > 0 && (uint8_t)reader->rest.data[0] > ' '))
        return reader->rest.data[0];
    gf_json_scan_space(reader);
    return reader->rest.size > 0 ? reader->rest.data[0] : '\0';
}

/* gf_json_scan - takes a token from `rest`. It sets `start`, and for a value `text` and `size`.
 * In a bad string, it stops at the bad character or escape. */
enum gf_json_token gf_json_scan(struct gf_json_reader *reader);
