/* Rows of ghosts. See ghosts.h. */
#include "modules/keyspace/ghosts.h"

#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"

#define ROW_GHOSTS 8u
#define ROWS_MAX (1u << 17) /* 2 MB, which are zeroed in one step */
#define USES_MASK 7u
#define PRINT_MASK 0xfff8u

struct gf_ghost_row {
    uint16_t ghosts[ROW_GHOSTS]; /* the newest first; 0: none */
};

static uint32_t rows_for(uint64_t keys_count)
{
    uint64_t count = keys_count / ROW_GHOSTS + 1;

    return count < ROWS_MAX ? (uint32_t)count : ROWS_MAX;
}

size_t gf_ghosts_init(struct gf_ghosts *ghosts, uint64_t keys_count)
{
    uint32_t count = rows_for(keys_count);

    GF_ASSERT(!ghosts->rows);
    ghosts->rows = gf_alloc_zero_try(GF_MEMORY_DATA, count * sizeof(*ghosts->rows));
    ghosts->rows_count = ghosts->rows ? count : 0;
    return ghosts->rows_count * sizeof(*ghosts->rows);
}

void gf_ghosts_deinit(struct gf_ghosts *ghosts)
{
    gf_free(GF_MEMORY_DATA, ghosts->rows);
    *ghosts = (struct gf_ghosts){0};
}

bool gf_ghosts_fit(const struct gf_ghosts *ghosts, uint64_t keys_count)
{
    uint32_t count = rows_for(keys_count);

    return count <= 2 * ghosts->rows_count && ghosts->rows_count <= 2 * count;
}

static uint16_t *row_of(const struct gf_ghosts *ghosts, uint64_t hash)
{
    return ghosts->rows[((hash >> 32) * ghosts->rows_count) >> 32].ghosts;
}

/* Never 0. */
static uint32_t print_of(uint64_t hash)
{
    return hash & PRINT_MASK ? (uint32_t)hash & PRINT_MASK : PRINT_MASK;
}

void gf_ghosts_add(struct gf_ghosts *ghosts, uint64_t hash, uint32_t uses)
{
    uint16_t *row;

    GF_ASSERT(uses <= USES_MASK);
    if (!ghosts->rows)
        return;
    row = row_of(ghosts, hash);
    memmove(row + 1, row, (ROW_GHOSTS - 1) * sizeof(*row));
    row[0] = (uint16_t)(print_of(hash) | uses);
}

bool gf_ghosts_take(struct gf_ghosts *ghosts, uint64_t hash, uint32_t *ret_uses)
{
    uint16_t *row;

    if (!ghosts->rows)
        return false;
    row = row_of(ghosts, hash);
    for (uint32_t i = 0; i < ROW_GHOSTS; i++) {
        if ((row[i] & PRINT_MASK) != print_of(hash))
            continue;
        *ret_uses = row[i] & USES_MASK;
        memmove(row + i, row + i + 1, (ROW_GHOSTS - 1 - i) * sizeof(*row));
        row[ROW_GHOSTS - 1] = 0;
        return true;
    }
    return false;
}
