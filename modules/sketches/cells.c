/* Cells have their low byte first. See cells.h. */
#include "modules/sketches/cells.h"

#include <string.h>

#include "core/alloc_paced.h"
#include "core/assert.h"

#define INDEX_SIZE sizeof(uint32_t)
#define PAIRS_MAX 1024u /* a new pair moves those behind it */

/* Each copy has a constant size, so none is a call. */
static uint64_t number_read(const char *at, uint8_t width)
{
    uint64_t number = 0;

    if (width == 1)
        memcpy(&number, at, 1);
    else if (width == 2)
        memcpy(&number, at, 2);
    else if (width == 4)
        memcpy(&number, at, 4);
    else
        memcpy(&number, at, 8);
    return number;
}

static size_t pair_size(const struct gf_cells *cells)
{
    return INDEX_SIZE + cells->width;
}

static char *pair_at(const struct gf_cells *cells, uint32_t rank)
{
    return cells->block + rank * pair_size(cells);
}

/* The count of cells, behind the last pair. */
static uint64_t index_at(const struct gf_cells *cells, uint32_t rank)
{
    return rank < cells->used ? number_read(pair_at(cells, rank), INDEX_SIZE) : cells->count;
}

/* Of the first pair whose index is not below `index`. */
static uint32_t rank_of(const struct gf_cells *cells, uint64_t index)
{
    uint32_t low = 0, high = cells->used;

    while (low < high) {
        uint32_t middle = (low + high) / 2;

        if (index_at(cells, middle) < index)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

bool gf_cells_init(struct gf_cells *cells, uint32_t count, uint8_t width, struct gf_pace *pace)
{
    *cells = (struct gf_cells){.count = count, .width = width};
    if (gf_cells_size(cells) <= GF_CELLS_SMALL_SIZE)
        return true;
    cells->is_dense = true;
    cells->block = gf_alloc_zero_paced(GF_MEMORY_DATA, gf_cells_size(cells), pace);
    return cells->block != NULL;
}

void gf_cells_deinit(struct gf_cells *cells)
{
    gf_free(GF_MEMORY_DATA, cells->block);
}

size_t gf_cells_memory(const struct gf_cells *cells)
{
    return cells->is_dense ? gf_cells_size(cells) : cells->capacity * pair_size(cells);
}

uint64_t gf_cells_get(const struct gf_cells *cells, uint32_t index)
{
    uint32_t rank;

    if (cells->is_dense)
        return number_read(cells->block + (size_t)index * cells->width, cells->width);
    rank = rank_of(cells, index);
    if (index_at(cells, rank) != index)
        return 0;
    return number_read(pair_at(cells, rank) + INDEX_SIZE, cells->width);
}

static bool make_dense(struct gf_cells *cells)
{
    char *block = gf_alloc_try(GF_MEMORY_DATA, gf_cells_size(cells));

    if (!block)
        return false;
    gf_cells_read(cells, 0, gf_cells_size(cells), block);
    gf_free(GF_MEMORY_DATA, cells->block);
    cells->block = block;
    cells->is_dense = true;
    return true;
}

bool gf_cells_reserve(struct gf_cells *cells, uint64_t count)
{
    uint64_t needed = cells->used + count;
    uint64_t capacity = needed + needed / 4;
    char *block;

    if (cells->is_dense || needed <= cells->capacity)
        return true;
    if (needed > PAIRS_MAX || needed * pair_size(cells) > gf_cells_size(cells) / 2)
        return make_dense(cells);
    block = gf_realloc_try(GF_MEMORY_DATA, cells->block, capacity * pair_size(cells));
    if (!block)
        return false;
    cells->block = block;
    cells->capacity = (uint16_t)capacity;
    return true;
}

void gf_cells_set(struct gf_cells *cells, uint32_t index, uint64_t value)
{
    uint32_t rank;

    if (cells->is_dense) {
        memcpy(cells->block + (size_t)index * cells->width, &value, cells->width);
        return;
    }
    rank = rank_of(cells, index);
    if (index_at(cells, rank) != index) {
        if (value == 0)
            return;
        GF_ASSERT(cells->used < cells->capacity);
        memmove(pair_at(cells, rank + 1), pair_at(cells, rank),
                (cells->used++ - rank) * pair_size(cells));
        memcpy(pair_at(cells, rank), &index, INDEX_SIZE);
    }
    memcpy(pair_at(cells, rank) + INDEX_SIZE, &value, cells->width);
}

void gf_cells_read(const struct gf_cells *cells, uint64_t offset, size_t size, char *ret_bytes)
{
    uint64_t first = offset / cells->width, end = first + size / cells->width;

    GF_ASSERT(gf_cells_hold(cells, offset, size));
    if (cells->is_dense) {
        memcpy(ret_bytes, cells->block + offset, size);
        return;
    }
    memset(ret_bytes, 0, size);
    for (uint32_t rank = rank_of(cells, first); index_at(cells, rank) < end; rank++)
        memcpy(ret_bytes + (index_at(cells, rank) - first) * cells->width,
               pair_at(cells, rank) + INDEX_SIZE, cells->width);
}

bool gf_cells_hold(const struct gf_cells *cells, uint64_t offset, size_t size)
{
    return offset <= gf_cells_size(cells) && size <= gf_cells_size(cells) - offset &&
           (offset | size) % cells->width == 0;
}

bool gf_cells_write(struct gf_cells *cells, uint64_t offset, struct gf_bytes bytes)
{
    uint64_t set_count = 0;

    GF_ASSERT(gf_cells_hold(cells, offset, bytes.size));
    for (size_t at = 0; !cells->is_dense && at < bytes.size; at += cells->width)
        set_count += number_read(bytes.data + at, cells->width) != 0;
    if (!gf_cells_reserve(cells, set_count))
        return false;
    if (cells->is_dense)
        memcpy(cells->block + offset, bytes.data, bytes.size);
    for (size_t at = 0; !cells->is_dense && at < bytes.size; at += cells->width)
        gf_cells_set(cells, (uint32_t)((offset + at) / cells->width),
                     number_read(bytes.data + at, cells->width));
    return true;
}
