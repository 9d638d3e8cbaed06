/* An array in chunks. Its items never move, and a chunk exists only once an item of it is used. */
#pragma once

#include "core/pace.h"

#define GF_VECTORS_CHUNK 256u /* items */

struct gf_vectors_array {
    char **chunks;
    uint32_t chunks_count;
    uint32_t item_size;
    size_t memory;
};

/* gf_vectors_array_reserve - makes the item exist; new items are zeroes. False without memory. */
bool gf_vectors_array_reserve(struct gf_vectors_array *array, uint32_t index);

/* gf_vectors_array_resize - instead of that, for an array whose count changes by one at a time. A
 * short one then takes little memory, but its items move, and new ones hold anything. */
bool gf_vectors_array_resize(struct gf_vectors_array *array, uint32_t count);

void gf_vectors_array_deinit(struct gf_vectors_array *array, struct gf_pace *pace);

static inline bool gf_vectors_array_has(const struct gf_vectors_array *array, uint32_t index)
{
    return index / GF_VECTORS_CHUNK < array->chunks_count &&
           array->chunks[index / GF_VECTORS_CHUNK];
}

static inline void *gf_vectors_array_at(const struct gf_vectors_array *array, uint32_t index)
{
    return array->chunks[index / GF_VECTORS_CHUNK] +
           (size_t)(index % GF_VECTORS_CHUNK) * array->item_size;
}
