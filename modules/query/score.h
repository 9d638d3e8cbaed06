/* How well a document fits a query.
 *
 * Scores use the statistics of all parts together, so they do not depend on where a document is.
 * A pattern counts as one term, which every document has that the pattern matches.
 */
#pragma once

#include "modules/query/match.h"

#define GF_BM25_K1 1.2
#define GF_BM25_B 0.75

enum gf_scorer {
    GF_SCORER_BM25STD,
    GF_SCORER_BM25STD_TANH,
    GF_SCORER_BM25,
    GF_SCORER_TFIDF,
    GF_SCORER_TFIDF_DOCNORM,
    GF_SCORER_DISMAX,
    GF_SCORER_DOCSCORE,
};

bool gf_scorer_find(struct gf_bytes name, enum gf_scorer *ret_scorer);

static inline bool gf_scorer_is_standard(enum gf_scorer scorer)
{
    return scorer == GF_SCORER_BM25STD || scorer == GF_SCORER_BM25STD_TANH;
}

/* Statistics are an array of counts, which add up over the parts. */
enum gf_score_statistic {
    GF_SCORE_DOCS,
    GF_SCORE_LENGTH,  /* of all documents */
    GF_SCORE_CLAUSES, /* + the number of a clause: the documents that have its term */
};

static inline uint32_t gf_score_statistics_count(const struct gf_query_tree *tree)
{
    return GF_SCORE_CLAUSES + tree->clauses_count;
}

/* gf_score_count - fills zeroed statistics from the documents that pass. Before gf_match_run. */
void gf_score_count(struct gf_match *match, struct gf_match_filter filter, uint64_t *statistics);

struct gf_scoring {
    const struct gf_match *match;
    enum gf_scorer scorer;
    double average_length;
};

/* gf_score_prepare - applies the statistics of all parts. DOCSCORE needs none. */
void gf_score_prepare(struct gf_scoring *scoring, const uint64_t *statistics);

/* gf_score - of a match; never NaN. */
double gf_score(const struct gf_scoring *scoring, uint32_t doc);

/* The pieces of BM25STD, which its upper bounds share. */

/* gf_score_damping - the frequency at which a term reaches half of its highest score. */
static inline double gf_score_damping(const struct gf_scoring *scoring, double length)
{
    return GF_BM25_K1 * (1 - GF_BM25_B + GF_BM25_B * length / scoring->average_length);
}

static inline double gf_score_term(double rarity, double frequency, double damping)
{
    return rarity * frequency * (GF_BM25_K1 + 1) / (frequency + damping);
}

/* gf_score_finish - from the sum over the terms, times the document's own score. */
double gf_score_finish(const struct gf_scoring *scoring, double sum);
