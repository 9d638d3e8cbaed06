/* Hash and comparison for SHAs and function names, in which the case of letters does not count. */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <strings.h>

#include "core/bytes.h"
#include "core/hash.h"

#define GF_CASELESS_HASHED_MAX 128u /* bytes at the front of a name */

static inline uint64_t gf_caseless_hash(struct gf_bytes name, uint64_t seed)
{
    char folded[GF_CASELESS_HASHED_MAX] = {0};
    size_t size = name.size < sizeof(folded) ? name.size : sizeof(folded);

    for (size_t i = 0; i < size; i++)
        folded[i] = (char)(name.data[i] | ('a' - 'A'));
    return gf_hash64(folded, size, seed);
}

/* gf_caseless_equal - `known` is not empty and has no zero byte. */
static inline bool gf_caseless_equal(struct gf_bytes known, struct gf_bytes name)
{
    return known.size == name.size && strncasecmp(known.data, name.data, name.size) == 0;
}
