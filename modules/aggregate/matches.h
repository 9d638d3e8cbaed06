/* The first rows of a part: one for each document that matches.
 *
 * Inside the index's gate, the values that the index has are only copied out. The rows are made
 * afterwards, one at a time, with the fields of the documents.
 *
 * Ordered matches come by their *place*, which is the key or its rank. They are copied a *window*
 * at a time: the first places after the last window. Each window matches the query again.
 */
#pragma once

#include "modules/aggregate/distinct.h"
#include "modules/aggregate/plan.h"
#include "modules/aggregate/window.h"

/* The caller sets the first paragraph, and zeroes the rest. */
struct gf_aggregate_matches {
    struct gf_aggregate_plan *plan;
    struct gf_search_host *host;
    struct gf_scratch *scratch;
    bool needs_keys;       /* otherwise GF_KEY_PROPERTY may be missing */
    bool skips_all_fields; /* the column of LOAD * stays missing */
    bool is_ordered;
    uint64_t wanted_count;     /* ordered: matches in the first window; 0 only counts them */
    struct gf_distinct *ranks; /* ordered: all keys that can match, ranked by `count`; or NULL */
    uint64_t copies_size_max;  /* larger matches become ordered, for the windows; 0: no limit */
    /* Of the wanted rows, by columns that are not loaded; or NULL: */
    const struct gf_best_range *range;

    struct gf_bytes statistics;
    bool opens;           /* some column comes from the document */
    struct gf_buf copies; /* owned */
    uint64_t copies_count;
    struct gf_loader loader;
    uint64_t left_count; /* matches, copied or not, of which no row has been made */

    struct gf_window window;      /* a row is a place, and its payload is the copy */
    struct gf_datum place;        /* of the last row; missing before the first */
    struct gf_scratch place_copy; /* holds its text while the window is filled again */
    uint64_t passed_count;        /* matches before the window */
};

/* Call gf_aggregate_matches_deinit even if gf_aggregate_matches_find fails. */
bool gf_aggregate_matches_find(struct gf_aggregate_matches *matches, struct gf_bytes statistics);
void gf_aggregate_matches_deinit(struct gf_aggregate_matches *matches);

/* gf_aggregate_matches_next - resets the scratch memory and makes the next row in it; or NULL. */
struct gf_datum *gf_aggregate_matches_next(struct gf_aggregate_matches *matches);

/* gf_aggregate_hit_value - the key, the score, a distance, or a field that the index has. */
struct gf_datum gf_aggregate_hit_value(struct gf_work *work, const struct gf_selection_hit *hit,
                                       const struct gf_property *column);
