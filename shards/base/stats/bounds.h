/* Sizes that are kept within a limit. */
#pragma once

#include <stdatomic.h>
#include <stdint.h>

static inline int64_t gf_at_least(int64_t size, int64_t limit)
{
    return size > limit ? size : limit;
}

static inline int64_t gf_at_most(int64_t size, int64_t limit)
{
    return size < limit ? size : limit;
}

static inline uint64_t gf_greater(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static inline uint64_t gf_lesser(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* gf_less - the difference, but not below 0. */
static inline uint64_t gf_less(uint64_t size, uint64_t other)
{
    return size > other ? size - other : 0;
}

/* For a figure that one core writes and others read, with no order among them. */
#define gf_figure_load(figure) atomic_load_explicit(figure, memory_order_relaxed)
#define gf_figure_store(figure, value) atomic_store_explicit(figure, value, memory_order_relaxed)
