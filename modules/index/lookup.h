/* One core's part of an index, as a query sees it.
 *
 * Sets, views and walks are valid until the index changes. A field is one of the index's schema,
 * and has a type that fits the function. Budgets are used as in docset.h.
 */
#pragma once

#include "modules/index/index.h"
#include "modules/index/tokens.h"
#include "modules/index/tree.h"

/* ---- documents ----------------------------------------------------------------------------- */

const struct gf_docset *gf_index_all(const struct gf_index *index);
const struct gf_docset *gf_index_partition_docs(const struct gf_index *index, uint32_t partition);

/* gf_index_having - the documents in which the field is not missing. Of any field. */
const struct gf_docset *gf_index_having(const struct gf_index *index, const struct gf_field *field);

/* gf_key_rank - a hash of 52 bits, which a double can hold. It orders documents that nothing else
 * orders, so it is the same on all nodes and in all releases. */
uint64_t gf_key_rank(struct gf_bytes key);

/* gf_index_by_rank - the first pair of a gf_key_rank and a document. Equal ranks go by key. Some of
 * the documents may not be in gf_index_all. */
struct gf_tree_cursor gf_index_by_rank(const struct gf_index *index);

/* For scores. A word counts as often as the whole part of its field's weight, but at least once. */
struct gf_index_norms {
    uint32_t length;        /* words, without stop words */
    uint32_t frequency_max; /* of one word in one field */
    float score;            /* from SCORE or SCORE_FIELD */
};

struct gf_index_norms gf_index_norms(const struct gf_index *index, uint32_t doc);
/* gf_index_length - that of the norms, without the cache miss of the others. */
uint32_t gf_index_length(const struct gf_index *index, uint32_t doc);
uint64_t gf_index_total_length(const struct gf_index *index);

/* gf_index_prefetch - hides a cache miss, if called some documents before this one is read. */
void gf_index_prefetch(const struct gf_index *index, uint32_t doc);

/* gf_index_sort_text - the first value of a SORTABLE field of type TEXT or TAG, whole. It is folded
 * unless the field is UNF. Returns false if there is none. */
bool gf_index_sort_text(const struct gf_index *index, const struct gf_field *field, uint32_t doc,
                        struct gf_bytes *ret_text);

/* ---- TEXT and TAG: each field has a dictionary of its own ---------------------------------- */

struct gf_term {
    struct gf_bytes text;
    const struct gf_docset *docs; /* not empty */
    uint32_t id;                  /* within the field */
    uint32_t frequency_max;       /* of a word: no document has it more often in the field */
};

/* gf_index_term - `text` is a folded word, or from gf_tag_term. */
bool gf_index_term(const struct gf_index *index, const struct gf_field *field, struct gf_bytes text,
                   struct gf_term *ret_term);

enum gf_term_match {
    GF_TERM_PREFIX, /* an empty one matches all terms */
    GF_TERM_SUFFIX,
    GF_TERM_INFIX,
    GF_TERM_WILDCARD, /* with *, ? and \ */
    GF_TERM_FUZZY,
};

struct gf_term_pattern {
    enum gf_term_match match;
    struct gf_bytes text;
    uint32_t distance; /* FUZZY: Levenshtein's, in characters; at most 3 */
};

bool gf_term_matches(const struct gf_term_pattern *pattern, struct gf_bytes term,
                     struct gf_budget *budget);

/* Returns whether to go on. */
typedef bool gf_term_visit(void *context, const struct gf_term *term);

/* gf_index_expand - visits the terms that match, in the order of their bytes, but no marked stems.
 * Returns false if the budget has ended. */
bool gf_index_expand(const struct gf_index *index, const struct gf_field *field,
                     const struct gf_term_pattern *pattern, struct gf_budget *budget,
                     gf_term_visit *visit, void *context);

/* Occurrences of terms in one field of one document, ordered by term id and then by position.
 *
 * Positions begin at 1, and run on through all TEXT fields. Stop words have none, and a stem has
 * that of its word. The values of a JSON array are 100 apart. */
struct gf_occurrences {
    const char *entries;
    uint32_t count;
    uint8_t entry_size;
    uint8_t position_bits;
};

struct gf_occurrences gf_index_occurrences(const struct gf_index *index,
                                           const struct gf_field *field, uint32_t doc);

/* gf_occurrences_of - those of one term, by binary search. Their count is its frequency. */
struct gf_occurrences gf_occurrences_of(const struct gf_occurrences *all, uint32_t term_id);
uint32_t gf_occurrences_position(const struct gf_occurrences *occurrences, uint32_t at);
uint32_t gf_occurrences_term_id(const struct gf_occurrences *occurrences, uint32_t at);

/* ---- NUMERIC and GEO ----------------------------------------------------------------------- */

/* gf_index_number - a document's value number `at`, also if the field is not SORTABLE. For GEO it
 * is a gf_geo_score. Returns false if there are not so many. */
bool gf_index_number(const struct gf_index *index, const struct gf_field *field, uint32_t doc,
                     uint32_t at, double *ret_number);

/* gf_index_is_multivalued - whether any document has several numbers in the field. */
bool gf_index_is_multivalued(const struct gf_index *index, const struct gf_field *field);

struct gf_number_range {
    double min, max; /* not NaN */
    bool excludes_min, excludes_max;
};

/* The pairs of a number and a document in a range, in that order. */
struct gf_number_walk {
    struct gf_tree_cursor cursor;
    uint64_t left; /* pairs; so a new walk counts a range in O(log n) */
    bool descends;
};

struct gf_number_walk gf_index_numbers(const struct gf_index *index, const struct gf_field *field,
                                       struct gf_number_range range, bool descends);
bool gf_number_walk_next(struct gf_number_walk *walk, double *ret_number, uint32_t *ret_doc);

/* gf_index_range, gf_index_area - add the documents that have a value in there to `set`.
 * The area is a circle whose center is on the grid. */
bool gf_index_range(const struct gf_index *index, const struct gf_field *field,
                    struct gf_number_range range, struct gf_docset *set, struct gf_budget *budget);
bool gf_index_area(const struct gf_index *index, const struct gf_field *field,
                   const struct gf_geo_area *area, struct gf_docset *set, struct gf_budget *budget);

/* ---- VECTOR -------------------------------------------------------------------------------- */

/* gf_index_vectors - the field's vectors, under the numbers of their documents. */
struct gf_vectors *gf_index_vectors(const struct gf_index *index, const struct gf_field *field);
