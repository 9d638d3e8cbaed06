/* A query as a tree of clauses. All of it is in the memory of a work, and borrows from the schema
 * and from the request's words. */
#pragma once

#include "modules/index/lookup.h"
#include "modules/query/work.h"

#define GF_QUERY_DEPTH_MAX 100u
#define GF_QUERY_DISTANCES_MAX 16u
#define GF_SLOP_ANY INT32_MAX

/* Some TEXT fields: a bit for each `text_index`. */
struct gf_text_fields {
    uint64_t bits[GF_SCHEMA_TEXTS_MAX / 64];
};

#define GF_TEXT_FIELDS_ALL ((struct gf_text_fields){{UINT64_MAX, UINT64_MAX}})

static inline void gf_text_fields_add(struct gf_text_fields *texts, const struct gf_field *field)
{
    if (field && field->type == GF_FIELD_TEXT)
        texts->bits[field->text_index / 64] |= 1ull << field->text_index % 64;
}

static inline bool gf_text_fields_has(struct gf_text_fields texts, const struct gf_field *field)
{
    return field->type == GF_FIELD_TEXT &&
           (texts.bits[field->text_index / 64] >> field->text_index % 64 & 1);
}

enum gf_clause_kind {
    GF_CLAUSE_IGNORED, /* stop words; only the root can be that, and it matches nothing */
    GF_CLAUSE_NOTHING,
    GF_CLAUSE_ALL,
    GF_CLAUSE_TERM, /* a word or a tag, or a pattern of them */
    GF_CLAUSE_RANGE,
    GF_CLAUSE_AREA,
    GF_CLAUSE_MISSING,
    GF_CLAUSE_VECTOR,
    GF_CLAUSE_AND,
    GF_CLAUSE_OR,
    GF_CLAUSE_NOT,
    GF_CLAUSE_OPTIONAL,
};

/* How near to each other the words of an AND must be. */
struct gf_proximity {
    uint32_t slop; /* other words among them, at most */
    bool in_order;
};

struct gf_clause {
    enum gf_clause_kind kind;
    uint32_t number;                /* its place among all clauses of the query */
    struct gf_clause *first, *last; /* children */
    struct gf_clause *next;         /* sibling */
    const struct gf_field *field;   /* of a leaf; NULL for a word, which has `term.texts` */
    double weight;
    union {
        struct {
            struct gf_term_pattern pattern; /* unless `is_pattern`, only its text counts */
            struct gf_text_fields texts;
            bool is_pattern;
            bool is_stem;   /* made from a word of the query */
            bool is_pair;   /* two characters of a run */
            bool is_linked; /* it goes on with the run of the sibling before it */
        } term;
        struct {
            struct gf_proximity proximity;
            bool is_closed;  /* clauses that follow it do not join it */
            bool is_synonym; /* a phrase that stands for one word of the query */
        } all_of;
        struct {
            struct gf_vectors_query query;
            struct gf_bytes name; /* of the distance; empty if it is not yielded */
        } vector;
        struct gf_number_range range;
        struct gf_geo_area area;
    };
};

/* gf_clause_has_mark - whether the text of a TERM begins with GF_STEM_MARK. */
static inline bool gf_clause_has_mark(const struct gf_clause *clause)
{
    return clause->term.is_stem && clause->term.pattern.text.data[0] == GF_STEM_MARK;
}

/* What the command says about its query. */
struct gf_query_options {
    const struct gf_schema *schema;
    const struct gf_synonyms *synonyms; /* or NULL; only gf_query_parse reads them */
    const struct gf_bytes *params;      /* name, value, name, value ... */
    uint32_t params_count;              /* words */
    struct gf_text_fields texts;
    struct gf_proximity proximity;
    uint8_t dialect;
    uint8_t language;
    bool is_verbatim;
    bool keeps_stop_words;
};

/* Zeroed but for `work` and `options`: ready for gf_query_parse. */
struct gf_query_tree {
    struct gf_work *work;
    struct gf_query_options options;
    struct gf_clause *root;
    struct gf_clause *nearest;                           /* KNN among the root's matches; or NULL */
    struct gf_clause *distances[GF_QUERY_DISTANCES_MAX]; /* with a name; `nearest` is the first */
    uint32_t distances_count;
    uint32_t clauses_count;
    bool is_ranked; /* matches differ in score: by words, weights, optional clauses or options */
};

bool gf_query_parse(struct gf_query_tree *tree, struct gf_bytes text);

/* gf_query_param - the value of a parameter. Returns false if there is none. */
bool gf_query_param(const struct gf_query_tree *tree, struct gf_bytes name,
                    struct gf_bytes *ret_value);

/* The functions below return NULL if the work has failed, and take NULL for such a clause. */

struct gf_clause *gf_clause_create(struct gf_query_tree *tree, enum gf_clause_kind kind);

/* gf_clause_on - a leaf. If `field` is NULL, it matches nothing. */
struct gf_clause *gf_clause_on(struct gf_query_tree *tree, enum gf_clause_kind kind,
                               const struct gf_field *field);

/* gf_clause_wrap - a clause with one child. */
struct gf_clause *gf_clause_wrap(struct gf_query_tree *tree, enum gf_clause_kind kind,
                                 struct gf_clause *child);

/* gf_clause_join - the AND or the OR of two clauses. It extends `left` if that is one already. */
struct gf_clause *gf_clause_join(struct gf_query_tree *tree, enum gf_clause_kind kind,
                                 struct gf_clause *left, struct gf_clause *right);

/* gf_clause_range - from two numbers as text. A "(" before one excludes it. */
struct gf_clause *gf_clause_range(struct gf_query_tree *tree, const struct gf_field *field,
                                  const struct gf_bytes words[2]);

/* gf_clause_area - from longitude, latitude, radius and unit as text. */
struct gf_clause *gf_clause_area(struct gf_query_tree *tree, const struct gf_field *field,
                                 const struct gf_bytes words[4]);

/* gf_clause_vector - KNN or a range. A vector that does not fit the field fails the work. */
struct gf_clause *gf_clause_vector(struct gf_query_tree *tree, const struct gf_field *field,
                                   struct gf_vectors_query query);
