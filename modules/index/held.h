/* Blocks whose sizes are added up in `*held`, for FT.INFO. They count as data.
 *
 * `held` is NULL for the blocks of a query, which must not cause evictions.
 */
#pragma once

#include "core/alloc.h"

static inline enum gf_memory_kind gf_held_kind(const size_t *held)
{
    return held ? GF_MEMORY_DATA : GF_MEMORY_OTHER;
}

/* gf_held_resize - as gf_realloc_try; `block` may be NULL. */
static inline void *gf_held_resize(size_t *held, void *block, size_t size)
{
    size_t before = held && block ? gf_alloc_size(block) : 0;
    void *resized = gf_realloc_try(gf_held_kind(held), block, size);

    if (held && resized)
        *held += gf_alloc_size(resized) - before;
    return resized;
}

/* gf_held_shrink - returns the smaller block; or the same one, if memory is short. */
static inline void *gf_held_shrink(size_t *held, void *block, size_t size)
{
    void *smaller = gf_held_resize(held, block, size);

    return smaller ? smaller : block;
}

static inline void gf_held_free(size_t *held, void *block)
{
    if (held && block)
        *held -= gf_alloc_size(block);
    gf_free(gf_held_kind(held), block);
}
