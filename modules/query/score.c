/* The scorers. BM25STD is from Robertson and Zaragoza, "The Probabilistic Relevance Framework";
 * the others follow the manual of RediSearch. */
#include "modules/query/score.h"

#include <math.h>

#include "modules/query/hits.h"
#include "modules/query/proximity.h"
#include "modules/query/words.h"

#define BM25_OLD_B 0.5
#define TANH_STRETCH 4

bool gf_scorer_find(struct gf_bytes name, enum gf_scorer *ret_scorer)
{
    static const char *const names[] = {
        [GF_SCORER_BM25STD] = "bm25std",
        [GF_SCORER_BM25STD_TANH] = "bm25std.tanh",
        [GF_SCORER_BM25] = "bm25",
        [GF_SCORER_TFIDF] = "tfidf",
        [GF_SCORER_TFIDF_DOCNORM] = "tfidf.docnorm",
        [GF_SCORER_DISMAX] = "dismax",
        [GF_SCORER_DOCSCORE] = "docscore",
    };

    for (uint32_t i = 0; i < GF_COUNT(names); i++) {
        if (gf_bytes_is(name, names[i])) {
            *ret_scorer = (enum gf_scorer)i;
            return true;
        }
    }
    return false;
}

static uint64_t length_of(const struct gf_match *match, const struct gf_subset *set)
{
    struct gf_docset_walk walk = {.set = &set->docs};
    uint64_t length = 0;

    if (set->docs.count == gf_index_all(match->index)->count)
        return gf_index_total_length(match->index);
    for (uint32_t doc; gf_work_step(match->work, 1) && gf_docset_next(&walk, &doc);)
        length += gf_index_length(match->index, doc);
    return length;
}

/* The visible documents that have the term of a clause in any field. */
static uint64_t having_count(const struct gf_match *match, const struct gf_match_state *state,
                             const struct gf_subset *visible)
{
    struct gf_subset having = gf_subset_view(&state->docs.docs);
    uint64_t count;

    for (const struct gf_match_elsewhere *other = state->elsewhere; other; other = other->next)
        gf_subset_unite(&having, gf_subset_view(other->term.docs), match->work);
    count = gf_match_is_all(match, visible)
                ? having.docs.count
                : gf_docset_count_common(&having.docs, &visible->docs, &match->work->budget);
    gf_subset_deinit(&having, match->work);
    return count;
}

void gf_score_count(struct gf_match *match, struct gf_match_filter filter, uint64_t *statistics)
{
    struct gf_subset visible = gf_subset_view(gf_index_all(match->index));
    struct gf_work *work = match->work;
    bool is_known = gf_match_keep(match, &visible, filter);

    statistics[GF_SCORE_DOCS] = visible.docs.count;
    statistics[GF_SCORE_LENGTH] = is_known ? filter.audience->length : length_of(match, &visible);
    for (uint32_t i = 0; i < match->tree->clauses_count && gf_work_step(work, 1); i++)
        statistics[GF_SCORE_CLAUSES + i] = having_count(match, &match->states[i], &visible);
    gf_subset_deinit(&visible, work);
}

/* A document may have come since the count, so any statistic may be 0. */
void gf_score_prepare(struct gf_scoring *scoring, const uint64_t *statistics)
{
    const struct gf_match *match = scoring->match;
    double docs = fmax(1, (double)statistics[GF_SCORE_DOCS]);

    scoring->average_length = fmax(1, (double)statistics[GF_SCORE_LENGTH]) / docs;
    for (uint32_t i = 0; i < match->tree->clauses_count && gf_work_step(match->work, 1); i++) {
        double having = fmax(1, (double)statistics[GF_SCORE_CLAUSES + i]);

        match->states[i].rarity = gf_scorer_is_standard(scoring->scorer)
                                      ? log(1 + (docs - having + 0.5) / (having + 0.5))
                                      : logb(1 + (docs + 1) / having);
    }
}

struct document {
    uint32_t number;
    double damping;
    const uint64_t *hits;
};

/* "*" counts as a term of rarity 1 that each document has once. */
static double term_score(const struct gf_scoring *scoring, const struct gf_clause *clause,
                         const struct document *doc)
{
    bool is_all = clause->kind == GF_CLAUSE_ALL;
    double frequency = is_all ? 1 : gf_words_frequency(scoring->match, clause, doc->number);
    double rarity = is_all ? 1 : gf_match_state(scoring->match, clause)->rarity;
    double average = scoring->average_length;

    if (gf_scorer_is_standard(scoring->scorer))
        return gf_score_term(rarity, frequency, doc->damping);
    if (scoring->scorer == GF_SCORER_BM25)
        return rarity * frequency /
               (frequency + GF_BM25_K1 * (1 - BM25_OLD_B + BM25_OLD_B * average));
    return scoring->scorer == GF_SCORER_DISMAX ? frequency : rarity * frequency;
}

static double clause_score(const struct gf_scoring *scoring, const struct gf_clause *clause,
                           const struct document *doc)
{
    bool takes_best = scoring->scorer == GF_SCORER_DISMAX && clause->kind == GF_CLAUSE_OR;
    const struct gf_clause *child = NULL;
    double total = 0;

    if (!gf_words_apply(scoring->match, clause, doc->number))
        return 0;
    if (clause->kind == GF_CLAUSE_TERM || clause->kind == GF_CLAUSE_ALL)
        return clause->weight * term_score(scoring, clause, doc);
    while ((child = gf_hits_next(scoring->match, doc->hits, clause, child))) {
        double score = clause_score(scoring, child, doc);

        total = takes_best ? fmax(total, score) : total + score;
    }
    return clause->weight * total;
}

double gf_score_finish(const struct gf_scoring *scoring, double sum)
{
    return scoring->scorer == GF_SCORER_BM25STD ? sum : tanh(sum / TANH_STRETCH);
}

static double document_score(const struct gf_scoring *scoring, uint32_t doc)
{
    const struct gf_match *match = scoring->match;
    struct gf_index_norms norms = gf_index_norms(match->index, doc);
    enum gf_scorer scorer = scoring->scorer;
    struct document document = {.number = doc};
    double score;

    if (scorer == GF_SCORER_DOCSCORE)
        return norms.score;
    document.damping = gf_score_damping(scoring, norms.length);
    document.hits = gf_hits_find(match, doc);
    score = clause_score(scoring, match->tree->root, &document);
    if (scorer == GF_SCORER_DISMAX)
        return score;
    score *= norms.score;
    if (gf_scorer_is_standard(scorer))
        return gf_score_finish(scoring, score);
    if (scorer != GF_SCORER_BM25)
        score /= fmax(1, scorer == GF_SCORER_TFIDF ? norms.frequency_max : norms.length);
    return score / gf_proximity_spread(match, match->tree->root, doc);
}

double gf_score(const struct gf_scoring *scoring, uint32_t doc)
{
    double score = document_score(scoring, doc);

    return isnan(score) ? 0 : score; /* huge weights can give infinity times 0 */
}
