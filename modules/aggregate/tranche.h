/* A tranche: the first groups of a GROUPBY, or rows of a SORTBY, after a position; as many as fit.
 *
 * A full tranche lowers the end of its range, and drops what lies beyond. The end never rises, so
 * each group within the range has seen all its rows, also after tranches have been merged.
 */
#pragma once

#include "modules/aggregate/groups.h"
#include "modules/aggregate/window.h"

/* The caller sets the first paragraph and `range.order`, and zeroes the rest. It must not move. */
struct gf_tranche {
    struct gf_work *work;
    const struct gf_stage *stage;
    uint64_t size_max;     /* of its bytes; one group or row may exceed it */
    uint64_t wanted_count; /* rows; groups are not counted */
    uint64_t seed;

    struct gf_best_range range;
    uint32_t width; /* of a position: the keys of a group, or a row and its number */
    struct gf_scratch last_copy;
    /* These have memory of their own in the work, which can be freed at any time: */
    struct gf_groups groups;
    struct gf_window window;
    struct gf_scratch scratch;
    struct gf_work_mark memory;
    uint64_t memory_size, memory_size_max;
};

/* gf_tranche_init - `after` is from gf_tranche_finish, or empty; borrowed. It may fail the work. */
void gf_tranche_init(struct gf_tranche *tranche, struct gf_bytes after);
void gf_tranche_deinit(struct gf_tranche *tranche);

/* gf_tranche_add - `place` says which of two rows is first, and is the same in each pass. */
void gf_tranche_add(struct gf_tranche *tranche, const struct gf_datum *row, struct gf_datum place);

/* gf_tranche_put - uses the tranche up, and appends bytes that gf_tranche_merge adds to another. */
void gf_tranche_put(struct gf_tranche *tranche, struct gf_buf *buf);
void gf_tranche_merge(struct gf_tranche *tranche, struct gf_bytes bytes);

/* gf_tranche_finish - uses the tranche up, and appends its rows in order. Returns their number.
 *
 * after      gets the position of the next tranche, or nothing if this is the last
 */
uint64_t gf_tranche_finish(struct gf_tranche *tranche, struct gf_buf *rows, struct gf_buf *after);
