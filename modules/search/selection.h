/* What FT.SEARCH and FT.AGGREGATE share: the query, its options, and its matches on one part.
 *
 *     parse    gf_selection_create; gf_selection_option at each word; gf_selection_compile
 *     round 1  only if gf_selection_needs_statistics: gf_selection_count, then gf_selection_sum
 *     round 2  gf_selection_visit
 *
 * A selection is in the memory of the plan's work, and needs no freeing.
 */
#pragma once

#include "modules/search/engine.h"
#include "protocol/args.h"

struct gf_selection;

struct gf_selection *gf_selection_create(struct gf_search_plan *plan);

/* gf_selection_option - reads the next option if it is VERBATIM, NOSTOPWORDS, SLOP, INORDER,
 * LANGUAGE, EXPANDER, SCORER, INKEYS, INFIELDS, PARAMS, DIALECT or TIMEOUT.
 *
 * Returns    whether it was one of them. A mistake in it fails the work.
 */
bool gf_selection_option(struct gf_selection *selection, struct gf_args *args);

/* gf_selection_next_integer - also takes "2500.0", as redis-py sends times. 0 after a mistake. */
int64_t gf_selection_next_integer(struct gf_args *args);

/* gf_selection_compile - parses the query.
 *
 * scored     whether the client asks for scores; then BM25STD also ranks a query without words
 */
bool gf_selection_compile(struct gf_selection *selection, bool scored);

uint32_t gf_selection_dialect(const struct gf_selection *selection);

/* gf_selection_param - the value that PARAMS gives to a name; false if there is none. */
bool gf_selection_param(const struct gf_selection *selection, struct gf_bytes name,
                        struct gf_bytes *ret_value);

/* The names under which KNN and VECTOR_RANGE yield their distances. That of KNN is the first. */
uint32_t gf_selection_distances_count(const struct gf_selection *selection);
struct gf_bytes gf_selection_distance_name(const struct gf_selection *selection, uint32_t index);

/* gf_selection_nearest - the k of KNN, or UINT64_MAX. Each part matches its own k nearest, so the
 * origin must keep only the first k of all, by distances[0] and then by key. */
uint64_t gf_selection_nearest(const struct gf_selection *selection);

bool gf_selection_needs_statistics(const struct gf_selection *selection);
/* gf_selection_count - appends a part's statistics. It enters and leaves the index. */
bool gf_selection_count(struct gf_selection *selection, struct gf_search_host *host,
                        struct gf_buf *answer);
/* gf_selection_sum - appends the statistics of all parts together: at least one byte. */
bool gf_selection_sum(struct gf_selection *selection, const struct gf_bytes *answers,
                      struct gf_buf *statistics);

/* One match. What it points at is valid only during the visit. */
struct gf_selection_hit {
    const struct gf_match *match;
    const struct gf_index *index;
    uint32_t document;
    struct gf_bytes key;
    double score;            /* 0 unless `scored` */
    const double *distances; /* NAN where the document has none */
};

/* gf_selection_terms - up to `max` different words, patterns and tags of the query that the hit
 * has. They last as long as the plan. Returns their number. */
uint32_t gf_selection_terms(const struct gf_selection_hit *hit, struct gf_bytes *terms,
                            uint32_t max);

/* Returns whether it wants more hits. */
typedef bool (*gf_selection_visitor)(void *context, const struct gf_selection_hit *hit);

/* gf_selection_visit - enters the index, visits the matches that the user may read, and
 * leaves.
 *
 * statistics  from gf_selection_sum; empty if none are needed
 * ret_total   all matches of this part, also those that were not visited
 */
bool gf_selection_visit(struct gf_selection *selection, struct gf_search_host *host,
                        struct gf_bytes statistics, gf_selection_visitor visitor, void *context,
                        uint64_t *ret_total);
