/* Merges the sorted rows of all parts into one order, on the origin.
 *
 * An answer is rows, and then a double: how many more the part has not sent.
 */
#pragma once

#include "modules/aggregate/plan.h"

/* The caller sets the first paragraph, and zeroes the rest. */
struct gf_merger {
    const struct gf_search_plan *plan;
    uint32_t width;                    /* of a row */
    const struct gf_best_order *order; /* NULL: they are rows of documents, ordered by key */

    struct gf_merger_source **heap; /* parts that have a row; the first row is at the root */
    uint32_t heap_count;
    bool has_given;        /* the row at the root */
    uint64_t unsent_count; /* of the parts whose rows have ended */
};

void gf_merger_init(struct gf_merger *merger, const struct gf_bytes *answers);

/* gf_merger_next - a row that is valid until the next call; NULL at the end or after a failure. */
struct gf_datum *gf_merger_next(struct gf_merger *merger);

/* gf_merger_has_gap - whether an unsent row may belong before the last result of gf_merger_next. */
static inline bool gf_merger_has_gap(const struct gf_merger *merger)
{
    return merger->unsent_count > 0;
}

/* gf_merger_load_unsent - reads the end of an answer. If that is malformed, the work fails. */
uint64_t gf_merger_load_unsent(struct gf_work *work, struct gf_loader *loader);
