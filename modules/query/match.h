/* The documents of one part of an index that a query matches.
 *
 * Each clause narrows a set of candidates, and an AND begins with its rarest child. Documents are
 * looked at one by one only for the positions of words, and where there are fewer candidates than
 * numbers in a range. The index must not change between gf_match_init and gf_match_deinit.
 */
#pragma once

#include "modules/index/audience.h"
#include "modules/query/clause.h"
#include "modules/query/subset.h"
#include "modules/shapes/rows.h"

/* The occurrences of some terms in the last document in which gf_hits_find met any. */
struct gf_match_tally {
    uint64_t stamp; /* tells its calls apart */
    uint32_t doc;
    uint32_t count; /* 0: there is no such document */
};

/* The terms of one field that a word, a tag or a pattern stands for. */
struct gf_match_terms {
    struct gf_match_terms *next;
    const struct gf_field *field;
    struct gf_subset ids; /* of terms, not of documents */
    struct gf_match_tally tally;
};

/* A word in a TEXT field that its clause does not name. It matches nothing, but scores count it. */
struct gf_match_elsewhere {
    struct gf_match_elsewhere *next;
    const struct gf_field *field;
    struct gf_term term;
};

/* Where a clause is in one document. See proximity.c. */
struct gf_match_spans {
    struct gf_subset starts;
    uint32_t width;                     /* the positions that each takes up, in any document */
    uint32_t start;                     /* one of `starts` */
    struct gf_match_spans *next_choice; /* of the same child of an AND */
    struct gf_match_spans *next_child;  /* in a first choice: that of the next child */
    struct gf_match_chain *chains;      /* those that end here, ascending */
    uint32_t chains_count, chains_passed;
};

/* What is known of one clause in this part. */
struct gf_match_state {
    const struct gf_match_state *parent;
    uint32_t place, end;   /* in gf_match.clauses: its own, and that after its descendants */
    struct gf_subset docs; /* of a TERM; of an AND if `is_alternative` */
    struct gf_match_terms *terms;
    struct gf_match_elsewhere *elsewhere;
    uint64_t estimate;    /* of its matches: not fewer than there are */
    double rarity;        /* of a TERM: its inverse document frequency */
    double frequency_max; /* of a TERM: no gf_words_frequency is higher */
    bool is_alternative;  /* an AND that a match of its parent need not satisfy */
    bool is_run;          /* an AND of the pairs of one run */
    struct gf_match_spans spans;
};

/* A condition on documents. `test` NULL: all pass. */
struct gf_match_filter {
    bool (*test)(void *context, uint32_t doc);
    void *context;
    struct gf_audience *audience; /* remembers which documents pass; or NULL */
};

struct gf_match {
    struct gf_work *work;
    const struct gf_query_tree *tree;
    const struct gf_index *index;
    struct gf_match_state *states; /* by the numbers of the clauses */
    struct gf_rows *distances;     /* for each of the tree's: gf_vectors_hit, by document */
    struct gf_subset found;        /* all documents at first; the caller may narrow it */
    const struct gf_clause *range; /* if set, the matches are not `found` but this range */
    uint64_t total;
    struct gf_match_filter filter; /* of gf_match_run */
    bool is_exact;                 /* vectors are scanned */

    const struct gf_clause **clauses; /* as the query has them, each before its children */
    uint32_t places_count;            /* of `clauses` */
    uint32_t leaves_count;            /* see gf_match_is_leaf */
    uint64_t *possible;               /* the set of hits (hits.h) that has all leaves */
    struct gf_hits *hits;             /* or NULL */
};

/* gf_match_init - looks up the terms. Call gf_match_deinit even if it fails. */
bool gf_match_init(struct gf_match *match, const struct gf_query_tree *tree,
                   const struct gf_index *index);
void gf_match_deinit(struct gf_match *match);

/* gf_match_run - finds the matches that pass the filter. KNN chooses among those. */
bool gf_match_run(struct gf_match *match, struct gf_match_filter filter);

/* gf_match_confirm - instead of gf_match_run: narrows `found` by all of the query but KNN. */
void gf_match_confirm(struct gf_match *match);

/* gf_match_keep - removes the documents that do not pass from a set. Returns whether the
 * filter has an audience that is current. */
bool gf_match_keep(struct gf_match *match, struct gf_subset *set, struct gf_match_filter filter);

bool gf_match_has(const struct gf_match *match, uint32_t doc);

#define GF_MATCH_AHEAD 16u

/* A walk over the matches, in an order that is the same while the index is. */
struct gf_match_walk {
    const struct gf_match *match;
    struct gf_docset_walk docs;
    struct gf_number_walk numbers;
    uint32_t ahead[GF_MATCH_AHEAD]; /* fetched together, so that their cache misses overlap */
    uint32_t ahead_count, ahead_index;
};

struct gf_match_walk gf_match_walk(const struct gf_match *match);
/* gf_match_next - counts a step. Returns false at the end, or if the work has failed. */
bool gf_match_next(struct gf_match_walk *walk, uint32_t *ret_doc);

/* gf_match_skim - instead of gf_match_next, if the documents are not read. It counts no step. */
static inline bool gf_match_skim(struct gf_match_walk *walk, uint32_t *ret_doc)
{
    double number;

    return walk->match->range ? gf_number_walk_next(&walk->numbers, &number, ret_doc)
                              : gf_docset_next(&walk->docs, ret_doc);
}

/* gf_match_bounds - a range outside which no match has its only number in this field. */
struct gf_number_range gf_match_bounds(const struct gf_match *match, const struct gf_field *field);

static inline struct gf_match_state *gf_match_state(const struct gf_match *match,
                                                    const struct gf_clause *clause)
{
    return &match->states[clause->number];
}

/* gf_match_is_leaf - whether a clause adds to the score of any document by itself. */
static inline bool gf_match_is_leaf(const struct gf_match *match, const struct gf_clause *clause)
{
    return (clause->kind == GF_CLAUSE_TERM || clause->kind == GF_CLAUSE_ALL) &&
           gf_match_state(match, clause)->estimate > 0;
}

/* gf_match_is_all - whether a set has every document in the columns, so none is hidden. */
static inline bool gf_match_is_all(const struct gf_match *match, const struct gf_subset *set)
{
    return set->docs.count == gf_index_stored_count(match->index);
}
