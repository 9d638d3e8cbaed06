/* Keyed 64-bit hash of bytes. The only includer of xxHash.
 *
 * The whole of XXH3 is inlined: keys are short, and a call would cost as much as the hash of one.
 * Builds for tests call one optimised copy instead, in hash_paced.c.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#if !defined(GF_VERIFY_ENABLED) || defined(XXH_STATIC_LINKING_ONLY)
#ifndef __clang_analyzer__ /* clang-tidy would check all of it again for each file */
#define XXH_INLINE_ALL
#endif
#include <xxhash.h>
#endif

/* gf_hash64 - XXH3 of `size` bytes under `seed`; the same on every machine. */
#ifdef GF_VERIFY_ENABLED
uint64_t gf_hash64(const void *data, size_t size, uint64_t seed);
#else
static inline uint64_t gf_hash64(const void *data, size_t size, uint64_t seed)
{
    return XXH3_64bits_withSeed(data, size, seed);
}
#endif
