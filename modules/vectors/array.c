/* The chunks of an array. Only their list is ever copied: 0.3 MB for ten million items. */
#include "modules/vectors/array.h"

#include "core/alloc.h"

static bool array_grow(struct gf_vectors_array *array, uint32_t count)
{
    size_t size_before = gf_alloc_size(array->chunks);
    char **chunks =
        gf_realloc_zero_try(GF_MEMORY_DATA, array->chunks, array->chunks_count * sizeof(char *),
                            count * sizeof(char *));

    if (!chunks)
        return false;
    array->chunks = chunks;
    array->chunks_count = count;
    array->memory += gf_alloc_size(chunks) - size_before;
    return true;
}

bool gf_vectors_array_reserve(struct gf_vectors_array *array, uint32_t index)
{
    uint32_t chunk = index / GF_VECTORS_CHUNK;

    if (gf_vectors_array_has(array, index))
        return true;
    if (chunk >= array->chunks_count && !array_grow(array, 2 * chunk + 1))
        return false;
    array->chunks[chunk] =
        gf_alloc_zero_try(GF_MEMORY_DATA, (size_t)GF_VECTORS_CHUNK * array->item_size);
    array->memory += gf_alloc_size(array->chunks[chunk]);
    return array->chunks[chunk] != NULL;
}

void gf_vectors_array_deinit(struct gf_vectors_array *array, struct gf_pace *pace)
{
    for (uint32_t i = 0; i < array->chunks_count; i++) {
        gf_free(GF_MEMORY_DATA, array->chunks[i]);
        gf_pace_step(pace, 4);
    }
    gf_free(GF_MEMORY_DATA, array->chunks);
    *array = (struct gf_vectors_array){.item_size = array->item_size};
}
