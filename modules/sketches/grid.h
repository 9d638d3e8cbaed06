/* The one table of a count-min sketch or a Top-K: rows of cells, and an item has one in each. */
#pragma once

#include "core/random.h"
#include "modules/sketches/sketch.h"

struct gf_grid {
    uint32_t width; /* cells of a row */
    uint32_t depth; /* rows */
};

/* gf_grid_size - bytes of its table; above GF_SKETCH_SIZE_MAX if there can be none. */
static inline uint64_t gf_grid_size(uint64_t width, uint64_t depth, uint64_t cell_size)
{
    if (width > GF_SKETCH_SIZE_MAX || depth > GF_SKETCH_SIZE_MAX ||
        width * depth > GF_SKETCH_SIZE_MAX)
        return GF_SKETCH_SIZE_MAX + 1;
    return width * depth * cell_size;
}

/* gf_grid_next - an item's cell in a row. Ask for each row in turn: `hash` moves on. */
static inline uint32_t gf_grid_next(struct gf_grid grid, uint32_t row, uint64_t *hash)
{
    return row * grid.width + (uint32_t)((gf_random_next(hash) >> 32) * grid.width >> 32);
}

/* gf_grid_load - from its saved width. False: the draft has no such table, or others besides. */
static inline bool gf_grid_load(const struct gf_sketch *draft, struct gf_loader *loader,
                                struct gf_grid *ret_grid)
{
    uint64_t width = gf_load_u64(loader);

    if (draft->tables_count != 1 || width == 0 || draft->tables[0].count % width != 0)
        return false;
    *ret_grid = (struct gf_grid){(uint32_t)width, (uint32_t)(draft->tables[0].count / width)};
    return true;
}
