/* A growing array of rows of one size, which can be sorted.
 *
 * They stand in chunks: to make one large block larger, or to free it, would take long. Whatever
 * goes through all of them may pause.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "modules/exec.h"

#define GF_ROWS_SHIFT 12
#define GF_ROWS_CHUNK ((uint64_t)1 << GF_ROWS_SHIFT) /* rows; the first chunk may be smaller */

/* Zeroed but for `size`: there are none. */
struct gf_rows {
    char **chunks; /* owned, and so are they */
    uint64_t count;
    uint64_t capacity; /* rows there is room for in all chunks */
    size_t size;       /* bytes of a row */
};

static inline void *gf_rows_at(const struct gf_rows *rows, uint64_t index)
{
    return rows->chunks[index >> GF_ROWS_SHIFT] + (index & (GF_ROWS_CHUNK - 1)) * rows->size;
}

/* gf_rows_add - one more, behind the others; the caller writes it. NULL when there is no memory. */
void *gf_rows_add(struct gf_rows *rows);

/* Negative when `a` comes before `b`; context is gf_rows_sort's. */
typedef int (*gf_rows_compare)(const void *context, const void *a, const void *b);

/* gf_rows_sort - equal ones stay in the order in which they stand. False when there is no memory:
 * they are in some order then. pace: NULL, or it may pause. */
bool gf_rows_sort(struct gf_rows *rows, gf_rows_compare compare, const void *context,
                  struct gf_pace *pace);

/* gf_rows_deinit - pace: NULL, or it may pause. */
void gf_rows_deinit(struct gf_rows *rows, struct gf_pace *pace);
