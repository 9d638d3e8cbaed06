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

static bool first_chunk_resize(struct gf_vectors_array *array, uint32_t count)
{
    size_t size_before;
    char *chunk;

    if (array->chunks_count == 0 && !array_grow(array, 1))
        return false;
    size_before = gf_alloc_size(array->chunks[0]);
    chunk = gf_realloc_try(GF_MEMORY_DATA, array->chunks[0], (size_t)count * array->item_size);
    if (!chunk)
        return false;
    array->chunks[0] = chunk;
    array->memory += gf_alloc_size(chunk) - size_before;
    return true;
}

bool gf_vectors_array_resize(struct gf_vectors_array *array, uint32_t count)
{
    uint32_t unused = (count - 1) / GF_VECTORS_CHUNK + 1;

    if (unused < array->chunks_count) {
        array->memory -= gf_alloc_size(array->chunks[unused]);
        gf_free(GF_MEMORY_DATA, array->chunks[unused]);
        array->chunks[unused] = NULL;
    }
    return count <= GF_VECTORS_CHUNK ? first_chunk_resize(array, count)
                                     : gf_vectors_array_reserve(array, count - 1);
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
