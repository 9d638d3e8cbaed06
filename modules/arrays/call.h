/* What the AR commands share. A function that returns false has answered the error. */
#pragma once

#include "modules/arrays/array.h"

/* The part of a row that all these commands have. */
#define GF_ARRAY_ROW                                                                               \
    .group = "array", .since = "8.8.0", .key_first = 1, .key_last = 1, .key_step = 1,              \
    .more_flags = GF_REPLACEABLE
#define GF_ARRAY_READ_ROW GF_ARRAY_ROW, .key_flags = GF_KEY_RO | GF_KEY_ACCESS

/* clang-format off */
#define GF_ARRAY_ARG_KEY {.name = "key", .type = GF_ARG_KEY}
#define GF_ARRAY_ARGS_RANGE                                                                        \
    {.name = "start", .type = GF_ARG_INTEGER}, {.name = "end", .type = GF_ARG_INTEGER}
/* clang-format on */

#define GF_ARRAY_BAD_INDEX "ERR invalid array index"

/* These answer an error, and return false. */
bool gf_array_refuse(struct gf_exec *x, const char *error);
bool gf_array_refuse_arity(struct gf_exec *x, const char *name);

/* gf_array_open - the array of a key; an empty one if the key is missing. */
bool gf_array_open(struct gf_exec *x, const struct gf_place *place, struct gf_array *ret_array);

/* gf_array_parse_position - 0 .. UINT64_MAX, as Redis reads it. It answers nothing. */
bool gf_array_parse_position(struct gf_bytes word, uint64_t *ret_position);

bool gf_array_next_index(struct gf_exec *x, uint64_t *ret_index);
bool gf_array_next_range(struct gf_exec *x, struct gf_array_range *ret_range);
bool gf_array_next_limit(struct gf_exec *x, uint64_t *ret_limit);

/* gf_array_check_indexes - the next word and each `step`-th after it is an index. None is taken. */
bool gf_array_check_indexes(struct gf_exec *x, uint32_t step);

/* gf_array_reply_index - beyond INT64_MAX it is a big number, which RESP2 has as a bulk string. */
void gf_array_reply_index(struct gf_reply *reply, uint64_t index);

/* gf_array_reply_element - a pair of its index and its value. */
void gf_array_reply_element(struct gf_reply *reply, const struct gf_array_element *element);
