/* Sizes that are kept within a limit. */
#pragma once

#include <stdint.h>

static inline int64_t gf_at_least(int64_t size, int64_t limit)
{
    return size > limit ? size : limit;
}

static inline int64_t gf_at_most(int64_t size, int64_t limit)
{
    return size < limit ? size : limit;
}

/* gf_less - the difference, but not below 0. */
static inline uint64_t gf_less(uint64_t size, uint64_t other)
{
    return size > other ? size - other : 0;
}
