/* The first rows of a long stream, packed into one buffer. No two rows may be equal.
 *
 * An offer takes constant time on average, so a large window can be filled inside an index's gate,
 * and sorted outside. A full window drops about its last third, at a row that a sample suggests.
 * So unlike a gf_best it has no exact number of rows: as a rule `order.limit` to twice as many if
 * they fit, and at least one. Each of them precedes every row that was dropped.
 */
#pragma once

#include "modules/aggregate/best.h"

/* The caller sets the first paragraph, and zeroes the rest. */
struct gf_window {
    struct gf_work *work;
    struct gf_best_order order;
    uint64_t size_max; /* of `records`; the work needs room for twice as much */

    struct gf_buf records; /* each is a uint32_t with its size, a row, and a payload; owned */
    uint64_t count;
    size_t offset;                /* of the record that gf_window_next gives */
    const struct gf_datum *bound; /* in `sample`: later rows are dropped; or NULL */
    struct gf_best sample;
    uint64_t seed;
    struct gf_scratch scratches[2]; /* for two rows that are compared */
};

/* gf_window_clear - frees the rows. The window may be filled again. */
void gf_window_clear(struct gf_window *window);

static inline bool gf_window_wants(const struct gf_window *window, const struct gf_datum *row)
{
    return !window->bound || gf_best_precedes(window->work, &window->order, row, window->bound);
}

/* gf_window_add - copies a row that it wants, and any bytes that go with the row. */
void gf_window_add(struct gf_window *window, const struct gf_datum *row, struct gf_bytes payload);

void gf_window_sort(struct gf_window *window);

/* gf_window_next - a loader of the next row and its payload. Call it at most `count` times, and
 * only while the work is ok. */
struct gf_loader gf_window_next(struct gf_window *window);
