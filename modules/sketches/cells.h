/* A table of numbers of 1, 2, 4 or 8 bytes, which are 0 at first.
 *
 * A small table begins sparse: it lists the cells that were set, sorted by index. It becomes dense
 * when the list would take half as much as all cells. Nothing but its memory tells the two apart.
 */
#pragma once

#include "core/pace.h"

#define GF_CELLS_SMALL_SIZE (256u << 10) /* bytes; a larger table is dense from the start */

struct gf_cells {
    char *block;       /* owned. Dense: all cells. Sparse: pairs of a uint32_t index and a cell */
    uint32_t count;    /* of cells */
    uint16_t used;     /* pairs */
    uint16_t capacity; /* pairs */
    uint8_t width;     /* bytes of a cell */
    bool is_dense;
};

/* gf_cells_init - false: no memory. It may pause. */
bool gf_cells_init(struct gf_cells *cells, uint32_t count, uint8_t width, struct gf_pace *pace);
void gf_cells_deinit(struct gf_cells *cells);

/* gf_cells_size - bytes of all cells. */
static inline uint64_t gf_cells_size(const struct gf_cells *cells)
{
    return (uint64_t)cells->count * cells->width;
}

size_t gf_cells_memory(const struct gf_cells *cells);

uint64_t gf_cells_get(const struct gf_cells *cells, uint32_t index);

/* gf_cells_reserve - lets `count` more cells that are 0 be set. False: no memory. */
bool gf_cells_reserve(struct gf_cells *cells, uint64_t count);
void gf_cells_set(struct gf_cells *cells, uint32_t index, uint64_t value);

/* gf_cells_read - copies whole cells, by the offset and size of their bytes. */
void gf_cells_read(const struct gf_cells *cells, uint64_t offset, size_t size, char *ret_bytes);

/* gf_cells_hold - the bytes at this offset would be whole cells of the table. */
bool gf_cells_hold(const struct gf_cells *cells, uint64_t offset, size_t size);

/* gf_cells_write - overwrites cells that the table holds. False: no memory, and no change. */
bool gf_cells_write(struct gf_cells *cells, uint64_t offset, struct gf_bytes bytes);
