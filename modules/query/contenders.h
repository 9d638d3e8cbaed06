/* A walk over the matches that can still reach the best scores.
 *
 * A document's *bound* is its BM25STD if it had each of its terms as often as any document has. The
 * sets of the terms give that without the document's record, and a match whose bound is too low is
 * not scored (WAND: Broder and others, "Efficient query evaluation using a two-level retrieval
 * process"). Bounds are added up term by term, for a window of documents at a time. The sets of
 * common terms that add little are not read: every document gets their share (MaxScore: Turtle and
 * Flood, "Query evaluation: strategies and optimizations").
 *
 * With other scorers, and where bounds would cost more than scores, the walk has all matches.
 */
#pragma once

#include "modules/query/score.h"

struct gf_contenders {
    const struct gf_scoring *scoring;
    struct gf_match_walk matches;
    struct gf_rows terms;                /* owned; those that add least for their size are first */
    uint64_t assumed_count;              /* of the first terms, whose sets are no longer read */
    double assumed_bound;                /* what they add at most */
    struct gf_contenders_window *window; /* NULL: the walk has all matches */
};

/* gf_contenders_init - after gf_match_run, for a caller who keeps the best `wanted_count`. */
void gf_contenders_init(struct gf_contenders *walk, const struct gf_scoring *scoring,
                        uint64_t wanted_count);
void gf_contenders_deinit(struct gf_contenders *walk);

/* gf_contenders_next - like gf_match_next, but it may skip matches that score below `least`. */
bool gf_contenders_next(struct gf_contenders *walk, double least, uint32_t *ret_doc);
