/* Answers of the parts of a split command, made into one. */
#pragma once

#include <stdint.h>

#include "core/buf.h"
#include "modules/module.h"

struct gf_merge_input {
    enum gf_merge kind;
    struct gf_chain **replies; /* one per part; whole RESP elements                      */
    uint32_t replies_count;
    const uint32_t *key_parts; /* MERGE_KEYS: which part answers the i-th key            */
    uint32_t keys_count;
    uint64_t seed; /* MERGE_ANY                                              */
};

/* gf_merge - answer what one server would have answered. The first error or cut among the parts
 * wins. The replies are used up. */
void gf_merge(struct gf_reply *reply, const struct gf_merge_input *input);

/* The same for GF_MERGE_OK, SUM or KEYS, if each reply is in one piece and none is an error. */
struct gf_merge_short {
    enum gf_merge kind;
    struct gf_bytes *replies; /* they are used up */
    uint32_t replies_count;
    const uint8_t *key_parts;
    uint32_t keys_count;
};

void gf_merge_short(struct gf_chain *out, uint8_t resp, const struct gf_merge_short *input);
