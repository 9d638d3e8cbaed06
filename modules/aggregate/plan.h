/* A parsed FT.AGGREGATE: its stages, and the columns of the rows that pass through them. */
#pragma once

#include "modules/aggregate/aggregate.h"
#include "modules/aggregate/expression.h"
#include "modules/aggregate/reducers.h"
#include "modules/search/content.h"
#include "modules/search/selection.h"

#define GF_PROPERTIES_MAX 1024 /* columns of a row */
#define GF_KEY_PROPERTY 0      /* the hidden first column of a document's row; it breaks ties */
#define GF_INCOMPLETE_KEY_PROPERTY 1 /* has the key of a row that lacks a property (pipeline.c) */

/* Where a column of a document's row gets its first value. */
enum gf_property_origin {
    GF_PROPERTY_COMPUTED, /* nowhere: a stage writes it */
    GF_PROPERTY_KEY,
    GF_PROPERTY_SCORE,
    GF_PROPERTY_DISTANCE,
    GF_PROPERTY_GIVEN,     /* by another engine */
    GF_PROPERTY_TERMS,     /* of the query, as a list */
    GF_PROPERTY_INDEXED,   /* a number or a sort value in the index */
    GF_PROPERTY_LOADED,    /* a field of the document */
    GF_PROPERTY_ALL_FIELDS /* LOAD *: a list of names and values */
};

struct gf_property {
    struct gf_bytes name;
    bool is_hidden; /* it has no name, and no reply shows it */
    bool is_text;   /* although its field is NUMERIC */
    /* From dialect 3 on, stages use the first match of a JSON path, and the reply shows all: */
    bool shows_next; /* the reply has the value of the next column under this name ... */
    bool is_array;   /* ... which is hidden, and has this flag */
    enum gf_property_origin origin;
    uint32_t distance_index;
    uint32_t given_index;
    const struct gf_field *field; /* or NULL */
    const struct gf_content_source *source;
};

/* A property whose values another engine puts into the rows. Stages use it like a field. */
struct gf_given_property {
    struct gf_bytes name; /* empty: there is no such property */
    bool is_shown;        /* even if no stage names it */
};

/* The columns of rows. Documents have one layout, and each GROUPBY begins another. */
struct gf_layout {
    struct gf_property *columns;
    uint32_t width;
};

/* A clause `REDUCE name count arguments [AS alias]`. */
struct gf_reduce_clause {
    struct gf_args words; /* the arguments */
    struct gf_bytes alias;
    struct gf_reducer reducer;
    size_t state_offset; /* in the state of a group */
};

struct gf_grouping {
    uint32_t *keys; /* columns of the input */
    uint32_t keys_count;
    struct gf_reduce_clause *clauses;
    uint32_t clauses_count;
    size_t state_size;
    struct gf_layout layout; /* of the output: keys, reducers, and what later stages add */
};

enum gf_stage_kind {
    GF_STAGE_LOAD, /* only adds columns: all of them are loaded before the first stage */
    GF_STAGE_LOAD_ALL,
    GF_STAGE_APPLY,
    GF_STAGE_FILTER,
    /* From here on, a stage needs the rows of all parts. */
    GF_STAGE_LIMIT,
    GF_STAGE_SORT, /* with its LIMIT or MAX */
    GF_STAGE_GROUP,
};

struct gf_stage {
    struct gf_stage *next;
    enum gf_stage_kind kind;
    struct gf_args words;           /* the expression, or the list of properties */
    const struct gf_layout *layout; /* of the input */
    /* APPLY and FILTER: */
    const struct gf_expression *expression;
    struct gf_bytes alias;
    uint32_t column;
    /* LIMIT and SORT let the rows from `offset` to `order.limit` pass: */
    uint64_t offset;
    struct gf_best_order order;
    struct gf_grouping grouping;
};

struct gf_aggregate_plan {
    struct gf_search_plan base;
    struct gf_selection *selection;
    struct gf_content content;
    struct gf_aggregate_cursor cursor;
    bool adds_scores;
    bool counts; /* the total must be exact: WITHCOUNT, or LIMIT 0 0 */
    bool loads_all;
    const struct gf_given_property *given; /* borrowed */
    uint32_t given_count;
    struct gf_stage *stages, *last_stage;
    struct gf_stage *page; /* the LIMIT or SORTBY after the last GROUPBY; or NULL */
    struct gf_layout documents;
    struct gf_layout *output;
    /* On the origin: */
    bool has_statistics;
    struct gf_scroll *scroll; /* of which this plan is a step; borrowed; or NULL */
    struct gf_aggregate_result result;
};

/* gf_aggregate_parse - divides the request's words into options and stages. */
bool gf_aggregate_parse(struct gf_aggregate_plan *plan);

/* gf_aggregate_parse_clause - the same for the next clause only. Returns whether it knows that. */
bool gf_aggregate_parse_clause(struct gf_aggregate_plan *plan, struct gf_args *args);

/* gf_aggregate_bind - turns names into columns. The selection must be compiled, because the query
 * names the distances. */
bool gf_aggregate_bind(struct gf_aggregate_plan *plan);

/* gf_layout_find - the column with this name; or NULL. */
struct gf_property *gf_layout_find(const struct gf_layout *layout, struct gf_work *work,
                                   struct gf_bytes name);

/* gf_aggregate_refuse - fails the work because of the arguments of this clause. */
void gf_aggregate_refuse(struct gf_work *work, const char *clause, const char *reason);
