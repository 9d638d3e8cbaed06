/* A set of node numbers, as a bitmap. */
#pragma once

#include "modules/vectors/array.h"

struct gf_vectors_bits {
    struct gf_vectors_array words; /* uint64_t */
    uint32_t count;
};

/* gf_vectors_bits_reserve - for each number, in ascending order, before its first use.
 * Returns false without memory. */
bool gf_vectors_bits_reserve(struct gf_vectors_bits *bits, uint32_t number);

bool gf_vectors_bits_have(const struct gf_vectors_bits *bits, uint32_t number);
void gf_vectors_bits_put(struct gf_vectors_bits *bits, uint32_t number, bool is_member);

/* gf_vectors_bits_after - the lowest member above `number`, or 0. The set may change in a pause. */
uint32_t gf_vectors_bits_after(const struct gf_vectors_bits *bits, uint32_t number,
                               struct gf_pace *pace);
