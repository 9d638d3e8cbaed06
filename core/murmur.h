/* MurmurHash64A, for values whose bytes must be those of Redis: HyperLogLogs and Bloom filters.
 * Source: A. Appleby, MurmurHash2, 64-bit, public domain. */
#pragma once

#include <string.h>

#include "core/pace.h"

static inline uint64_t gf_murmur64_paced(struct gf_bytes bytes, uint64_t seed, struct gf_pace *pace)
{
    const uint64_t m = 0xc6a4a7935bd1e995u;
    uint64_t hash = seed ^ (bytes.size * m);
    uint64_t rest = 0;
    size_t i = 0;

    for (; i + 8 <= bytes.size; i += 8) {
        uint64_t k;

        memcpy(&k, bytes.data + i, sizeof(k));
        k *= m;
        hash = (hash ^ ((k ^ k >> 47) * m)) * m;
        if ((i + 8) % GF_PACE_STEP_SIZE == 0)
            gf_pace_step(pace, 1);
    }
    for (size_t j = bytes.size; j > i; j--)
        rest = rest << 8 | (uint8_t)bytes.data[j - 1];
    if (i < bytes.size)
        hash = (hash ^ rest) * m;
    hash = (hash ^ hash >> 47) * m;
    return hash ^ hash >> 47;
}

static inline uint64_t gf_murmur64(struct gf_bytes bytes, uint64_t seed)
{
    return gf_murmur64_paced(bytes, seed, NULL);
}

/* gf_murmur64_invert - the eight bytes that have this hash. Each step of it can be undone. */
static inline uint64_t gf_murmur64_invert(uint64_t hash, uint64_t seed)
{
    const uint64_t m = 0xc6a4a7935bd1e995u, inverse = 0x5f7a0ea7e59b19bdu; /* modulo 2^64 */
    uint64_t k;

    hash = (hash ^ hash >> 47) * inverse;
    hash = (hash ^ hash >> 47) * inverse;
    k = (hash ^ seed ^ 8 * m) * inverse;
    return (k ^ k >> 47) * inverse;
}
