/* Upper bounds of scores. See contenders.h. */
#include "modules/query/contenders.h"

#include <math.h>

#include "modules/query/hits.h"

#define WINDOW 2048u        /* numbers of documents; their bounds fit the first cache */
#define MATCHES_MIN 256u    /* fewer do not pay for a window */
#define MATCHES_PER_ROW 8u  /* with fewer, most are among the best for a while */
#define BOUNDS_PER_STEP 16u /* of one term in one document */
#define MATCH_COST 32       /* such bounds cost as much as to fetch a match's record ... */
#define HIT_COST 8          /* ... and as to score one of its terms */
#define ASSUMED_SHARE 0.05  /* of the least score; more lets too many documents pass */
#define ROUNDING (1 + 1e-9) /* bounds and scores are summed in different orders */
#define FACTOR_MAX 1e30     /* up to here no product overflows or underflows, in any order */

struct term {
    struct gf_docset_walk docs;
    double factor; /* its rarity, times the weights of its clauses */
    double frequency_max;
};

struct gf_contenders_window {
    uint32_t first;        /* the document of slots[0] */
    uint32_t count, index; /* of `matches` */
    uint32_t matches[WINDOW];
    uint32_t having[WINDOW]; /* the documents of one term */
    struct slot {
        double damping, bound; /* only those of matches mean something */
    } slots[WINDOW];
};

/* ---- terms --------------------------------------------------------------------------------- */

static bool is_ordinary(double factor)
{
    return factor == 0 || (factor >= 1 / FACTOR_MAX && factor <= FACTOR_MAX);
}

static bool term_add(struct gf_contenders *walk, struct term term)
{
    struct term *row;

    if (!is_ordinary(term.factor) || !is_ordinary(term.frequency_max))
        return false;
    row = gf_rows_add(&walk->terms);
    if (row)
        *row = term;
    return row && gf_budget_take(&walk->scoring->match->work->budget, 2 * sizeof(term));
}

/* Returns whether the clause has a bound. */
static bool terms_collect(struct gf_contenders *walk, const struct gf_clause *clause, double weight)
{
    const struct gf_match *match = walk->scoring->match;
    const struct gf_match_state *state = gf_match_state(match, clause);

    weight *= clause->weight;
    if (!is_ordinary(weight) || !is_ordinary(clause->weight))
        return false;
    if (clause->kind == GF_CLAUSE_NOT)
        return true;
    if (clause->kind == GF_CLAUSE_ALL)
        return term_add(walk, (struct term){{.set = &match->found.docs}, weight, 1});
    if (clause->kind == GF_CLAUSE_TERM)
        return term_add(walk, (struct term){.docs.set = &state->docs.docs,
                                            .factor = weight * state->rarity,
                                            .frequency_max = state->frequency_max});
    for (const struct gf_clause *it = NULL;
         (it = gf_hits_next(match, match->possible, clause, it));)
        if (!terms_collect(walk, it, weight))
            return false;
    return true;
}

static int terms_compare(const void *context, const void *first, const void *second)
{
    const struct term *a = first, *b = second;

    (void)context;
    return a->factor * b->docs.set->count < b->factor * a->docs.set->count ? -1 : 0;
}

/* A passage repeats its common words, and the sort has made them neighbours. */
static void terms_merge(struct gf_rows *terms, struct gf_work *work)
{
    struct term *last = NULL;
    uint64_t count = 0;

    for (uint64_t i = 0; i < terms->count && gf_work_step(work, 1); i++) {
        const struct term *term = gf_rows_at(terms, i);
        uint32_t size = term->docs.set->count;

        if (last && last->frequency_max == term->frequency_max && last->docs.set->count == size &&
            gf_docset_count_common(last->docs.set, term->docs.set, &work->budget) == size) {
            last->factor += term->factor;
        } else {
            last = gf_rows_at(terms, count++);
            *last = *term;
        }
    }
    terms->count = count;
}

static bool are_bounds_cheaper(const struct gf_rows *terms, const struct gf_match *match)
{
    double docs = gf_index_all(match->index)->count, pairs = 0;

    for (uint64_t i = 0; i < terms->count && gf_work_step(match->work, 1); i++)
        pairs += ((const struct term *)gf_rows_at(terms, i))->docs.set->count;
    return pairs + (double)terms->count * BOUNDS_PER_STEP * docs / WINDOW <
           (double)match->total * (MATCH_COST + HIT_COST * pairs / docs);
}

void gf_contenders_init(struct gf_contenders *walk, const struct gf_scoring *scoring,
                        uint64_t wanted_count)
{
    const struct gf_match *match = scoring->match;
    struct gf_work *work = match->work;

    *walk = (struct gf_contenders){
        .scoring = scoring, .matches = gf_match_walk(match), .terms.size = sizeof(struct term)};
    if (!gf_scorer_is_standard(scoring->scorer) || match->range || match->total < MATCHES_MIN ||
        match->total / MATCHES_PER_ROW < wanted_count ||
        work->budget.bytes_left < 2 * sizeof(*walk->window))
        return;
    if (terms_collect(walk, match->tree->root, 1) && are_bounds_cheaper(&walk->terms, match) &&
        gf_rows_sort(&walk->terms, terms_compare, NULL, work->budget.pace)) {
        terms_merge(&walk->terms, work);
        walk->window = gf_work_alloc(work, 1, sizeof(*walk->window));
    }
}

void gf_contenders_deinit(struct gf_contenders *walk)
{
    gf_rows_deinit(&walk->terms, walk->scoring->match->work->budget.pace);
}

/* ---- windows ------------------------------------------------------------------------------- */

static void terms_assume(struct gf_contenders *walk, double least)
{
    double damping = gf_score_damping(walk->scoring, 0);

    while (walk->assumed_count < walk->terms.count && gf_work_step(walk->scoring->match->work, 1)) {
        const struct term *term = gf_rows_at(&walk->terms, walk->assumed_count);
        double bound = gf_score_term(term->factor, term->frequency_max, damping);

        if (walk->assumed_bound + bound > ASSUMED_SHARE * least)
            return;
        walk->assumed_bound += bound;
        walk->assumed_count++;
    }
}

static void window_add(struct gf_contenders_window *window, struct term *term, struct gf_work *work)
{
    uint32_t count = gf_docset_take(&term->docs, window->first, WINDOW, window->having);
    double factor = term->factor, frequency = term->frequency_max;

    for (uint32_t i = 0; i < count; i++) {
        struct slot *slot = &window->slots[window->having[i] % WINDOW];

        slot->bound += gf_score_term(factor, frequency, slot->damping);
    }
    gf_work_step(work, 1 + count / BOUNDS_PER_STEP);
}

/* Moves to the next window that has a match. Returns false if there is none. */
static bool window_advance(struct gf_contenders *walk, double least)
{
    const struct gf_match *match = walk->scoring->match;
    struct gf_contenders_window *window = walk->window;
    struct gf_docset_walk ahead = walk->matches.docs;
    uint32_t doc;

    if (!gf_docset_next(&ahead, &doc))
        return false;
    terms_assume(walk, least);
    window->first = doc - doc % WINDOW;
    window->count = gf_docset_take(&walk->matches.docs, window->first, WINDOW, window->matches);
    window->index = 0;
    for (uint32_t i = 0; i < window->count; i++) {
        doc = window->matches[i];
        window->slots[doc % WINDOW] = (struct slot){
            .damping = gf_score_damping(walk->scoring, gf_index_length(match->index, doc)),
            .bound = walk->assumed_bound,
        };
    }
    for (uint64_t i = walk->assumed_count; i < walk->terms.count && gf_work_ok(match->work); i++)
        window_add(window, gf_rows_at(&walk->terms, i), match->work);
    return gf_work_step(match->work, 1 + window->count / 4);
}

static bool can_reach(const struct gf_contenders *walk, uint32_t doc, double least)
{
    const struct gf_match *match = walk->scoring->match;
    const struct gf_schema *schema = match->tree->options.schema;
    double bound = walk->window->slots[doc % WINDOW].bound;
    float own = (float)schema->score;

    if (schema->score_field.identifier.size > 0 && gf_work_step(match->work, 1))
        own = fmaxf(0, gf_index_norms(match->index, doc).score);
    return gf_score_finish(walk->scoring, bound * own) * ROUNDING >= least;
}

/* Collects the next contenders in `matches.ahead`, so that their cache misses overlap. */
static void contenders_fetch(struct gf_contenders *walk, double least)
{
    struct gf_contenders_window *window = walk->window;
    struct gf_match_walk *matches = &walk->matches;

    matches->ahead_count = matches->ahead_index = 0;
    while (matches->ahead_count < GF_MATCH_AHEAD &&
           (window->index < window->count || window_advance(walk, least))) {
        uint32_t doc = window->matches[window->index++];

        if (can_reach(walk, doc, least)) {
            gf_index_prefetch(matches->match->index, doc);
            matches->ahead[matches->ahead_count++] = doc;
        }
    }
}

bool gf_contenders_next(struct gf_contenders *walk, double least, uint32_t *ret_doc)
{
    if (walk->window && walk->matches.ahead_index == walk->matches.ahead_count)
        contenders_fetch(walk, least);
    return gf_match_next(&walk->matches, ret_doc);
}
