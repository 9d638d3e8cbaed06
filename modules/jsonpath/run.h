/* One run of a tree over a document. A zeroed node is what RFC 9535 calls Nothing.
 * When the budget has ended, all results are meaningless, and no further match is visited. */
#pragma once

#include "modules/document/number.h"
#include "modules/jsonpath/regex.h"
#include "modules/jsonpath/tree.h"

#define GF_JSONPATH_NOTHING ((struct gf_doc_node){0})
#define GF_JSONPATH_CACHED 8 /* patterns, and constants; further ones are made again and again */

struct gf_jsonpath_pattern {
    const char *source; /* in the path or in the document */
    enum gf_regex_mode mode;
    struct gf_regex *regex; /* owned; NULL if the pattern is invalid */
};

/* A call in progress. A number that it computes lives here, until it computes the next one. */
struct gf_jsonpath_call {
    struct gf_jsonpath_run *run;
    char number[GF_DOC_NUMBER_SIZE_MAX];
};

/* An operand such as $.a or avg($.a), which is the same for each child that a filter tests. */
struct gf_jsonpath_constant {
    const struct gf_jsonpath_tree *operand;
    struct gf_jsonpath_call call;
    struct gf_doc_node value;
};

struct gf_jsonpath_run {
    struct gf_doc_node root;
    const struct gf_doc_tables *tables; /* the path's */
    struct gf_budget *budget;
    unsigned depth; /* of the recursion over segments */
    struct gf_jsonpath_pattern patterns[GF_JSONPATH_CACHED];
    struct gf_jsonpath_constant constants[GF_JSONPATH_CACHED];
};

/* Where the matches of a query go. */
struct gf_jsonpath_sink {
    struct gf_jsonpath_run *run;
    gf_jsonpath_visit *visit;
    void *context;
    const struct gf_jsonpath_tree *end; /* the first segment that is left out; or NULL */
};

/* gf_jsonpath_select - visits the matches. False if the visitor or the budget stopped it. */
bool gf_jsonpath_select(const struct gf_jsonpath_sink *to, const struct gf_jsonpath_tree *query,
                        struct gf_doc_node current);

/* gf_jsonpath_keep_first - a visitor whose context is a struct gf_doc_node. */
bool gf_jsonpath_keep_first(void *context, struct gf_doc_node match);

/* gf_jsonpath_element - gf_doc_element, but a negative index counts from the end. */
bool gf_jsonpath_element(struct gf_doc_node array, int64_t index, struct gf_budget *budget,
                         struct gf_doc_node *ret_node);

/* gf_jsonpath_test - whether `current` passes the test of a filter. */
bool gf_jsonpath_test(struct gf_jsonpath_run *run, const struct gf_jsonpath_tree *test,
                      struct gf_doc_node current);
