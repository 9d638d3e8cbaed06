/* What the two ends of a scroll share. A question is the mark, the step and the statistics. For
 * COLLECT, passes.c has the rest. LIST and FETCH add the bytes that one part may use, a count and:
 *
 *     step    the question                      a row of the answer (merger.h)
 *     LIST    whether to filter; any position   a position; about `count` of them
 *     FETCH   `count` keys                      a document's row, and the rank of its key
 */
#pragma once

#include "modules/aggregate/plan.h"

/* A padded zero, with which no statistics begin. Nodes know it from cluster version 3 on. */
#define GF_SCROLL_MARK GF_BYTES("\x80\x00")

enum gf_scroll_step {
    GF_SCROLL_STATISTICS,
    GF_SCROLL_LIST,
    GF_SCROLL_FETCH,
    GF_SCROLL_COLLECT,
    GF_SCROLL_DRAIN,
};

/* gf_scroll_order - that of positions: rows of a key and its sort values. */
struct gf_best_order gf_scroll_order(const struct gf_aggregate_plan *plan);

/* gf_scroll_defers_filter - whether LIST leaves a FILTER to FETCH. Otherwise each listed key gives
 * a row that arrives at LIMIT. */
bool gf_scroll_defers_filter(const struct gf_aggregate_plan *plan);

/* The engine's `answer`, for a question without its mark, and its `merge`. */
bool gf_scroll_answer(struct gf_aggregate_plan *plan, struct gf_search_host *host,
                      struct gf_bytes question, struct gf_buf *answer);
bool gf_scroll_merge(struct gf_aggregate_plan *plan, const struct gf_bytes *answers);
