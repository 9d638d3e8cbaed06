/* The first rows of a part: one for each document that matches.
 *
 * Inside the index's gate, the values that the index has are only copied out. The rows are made
 * afterwards, one at a time, with the fields of the documents.
 */
#pragma once

#include "modules/aggregate/plan.h"

/* The caller sets the first five members, and zeroes the rest. */
struct gf_aggregate_matches {
    struct gf_aggregate_plan *plan;
    struct gf_search_host *host;
    struct gf_scratch *scratch;
    uint64_t wanted_count; /* no more rows are needed */
    bool needs_keys;       /* otherwise GF_KEY_PROPERTY may be missing */

    bool opens;           /* some column comes from the document */
    struct gf_buf copies; /* owned: the caller frees it */
    uint64_t copies_count;
    struct gf_loader loader;
    uint64_t left_count; /* matches, copied or not, of which no row has been made */
};

bool gf_aggregate_matches_find(struct gf_aggregate_matches *matches, struct gf_bytes statistics);

/* gf_aggregate_matches_next - resets the scratch memory and makes the next row in it; or NULL. */
struct gf_datum *gf_aggregate_matches_next(struct gf_aggregate_matches *matches);
