/* Chunks of rows, and merging. */
#include "modules/shapes/rows.h"

#include <string.h>

#include "core/alloc.h"

#define CHUNK_STEPS 32u /* of gf_pace_step: a chunk comes or goes */
#define ROWS_FIRST 16u  /* in a first chunk that has to grow */

/* ---- room ---------------------------------------------------------------------------------- */

/* The first chunk, or a larger one in its place. */
static bool rows_begin(struct gf_rows *rows, uint64_t wanted)
{
    uint64_t capacity = rows->capacity < ROWS_FIRST ? ROWS_FIRST : 2 * rows->capacity;
    char *chunk;

    capacity = capacity < wanted ? wanted : capacity;
    capacity = capacity < GF_ROWS_CHUNK ? capacity : GF_ROWS_CHUNK;
    if (rows->chunks == NULL)
        rows->chunks = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*rows->chunks));
    chunk = gf_realloc_try(GF_MEMORY_OTHER, rows->chunks[0], capacity * rows->size);
    if (chunk == NULL)
        return false;
    rows->chunks[0] = chunk;
    rows->capacity = capacity;
    return true;
}

/* Makes room for up to `wanted` rows; for more than there is. False when there is no memory. */
static bool rows_extend(struct gf_rows *rows, uint64_t wanted)
{
    uint64_t count = rows->capacity >> GF_ROWS_SHIFT;
    void *chunks = rows->chunks;

    if (count == 0)
        return rows_begin(rows, wanted);
    if ((count & (count - 1)) == 0) /* the table doubles */
        chunks = gf_realloc_try(GF_MEMORY_OTHER, chunks, 2 * count * sizeof(*rows->chunks));
    if (chunks == NULL)
        return false;
    rows->chunks = chunks;
    rows->chunks[count] = gf_alloc_try(GF_MEMORY_OTHER, GF_ROWS_CHUNK * rows->size);
    if (rows->chunks[count] == NULL)
        return false;
    rows->capacity += GF_ROWS_CHUNK;
    return true;
}

void *gf_rows_add(struct gf_rows *rows)
{
    if (rows->count == rows->capacity && !rows_extend(rows, 0))
        return NULL;
    return gf_rows_at(rows, rows->count++);
}

void gf_rows_deinit(struct gf_rows *rows, struct gf_pace *pace)
{
    for (uint64_t first = 0; first < rows->capacity; first += GF_ROWS_CHUNK) {
        gf_free(GF_MEMORY_OTHER, rows->chunks[first >> GF_ROWS_SHIFT]);
        gf_pace_step(pace, CHUNK_STEPS);
    }
    gf_free(GF_MEMORY_OTHER, rows->chunks);
    *rows = (struct gf_rows){.size = rows->size};
}

/* ---- order --------------------------------------------------------------------------------- */

/* A pass over all rows: from one set of chunks to the other. */
struct merge {
    gf_rows_compare compare;
    const void *context;
    struct gf_rows from;
    struct gf_rows to;
    struct gf_pace *pace;
};

/* Two stretches that stand one behind the other and are in order, as one: from `first` to `middle`,
 * and on to `end`. */
static void stretches_merge(const struct merge *merge, uint64_t first, uint64_t middle,
                            uint64_t end)
{
    uint64_t left = first, right = middle;

    for (uint64_t i = first; i < end; i++) {
        bool takes_right =
            left == middle ||
            (right < end && merge->compare(merge->context, gf_rows_at(&merge->from, right),
                                           gf_rows_at(&merge->from, left)) < 0);

        memcpy(gf_rows_at(&merge->to, i), gf_rows_at(&merge->from, takes_right ? right++ : left++),
               merge->from.size);
        gf_pace_step(merge->pace, 1);
    }
}

static uint64_t at_most(uint64_t index, uint64_t count)
{
    return index < count ? index : count;
}

/* Not qsort: with many rows that does a long last step in which it cannot pause. */
bool gf_rows_sort(struct gf_rows *rows, gf_rows_compare compare, const void *context,
                  struct gf_pace *pace)
{
    uint64_t count = rows->count;
    struct merge merge = {.compare = compare,
                          .context = context,
                          .from = *rows,
                          .to = {.size = rows->size},
                          .pace = pace};
    bool room = true;

    while (room && count > 1 && merge.to.capacity < count) {
        room = rows_extend(&merge.to, count);
        gf_pace_step(pace, CHUNK_STEPS);
    }
    for (uint64_t width = 1; room && width < count; width *= 2) {
        struct gf_rows sorted;

        for (uint64_t first = 0; first < count; first += 2 * width)
            stretches_merge(&merge, first, at_most(first + width, count),
                            at_most(first + 2 * width, count));
        sorted = merge.to;
        merge.to = merge.from;
        merge.from = sorted;
    }
    *rows = merge.from;
    rows->count = count;
    gf_rows_deinit(&merge.to, pace);
    return room;
}
