/* The operators and functions of filters. Any operand and any result may be Nothing. */
#pragma once

#include "modules/jsonpath/run.h"

/* What a query has found. */
struct gf_jsonpath_found {
    struct gf_doc_node last;
    uint64_t count;
};

/* Exactly one of the four functions is set. No result lies in the call of a computed operand. */
struct gf_jsonpath_function {
    const char *name;
    bool (*holds)(struct gf_jsonpath_run *run, struct gf_doc_node a, struct gf_doc_node b);
    struct gf_doc_node (*of_one)(struct gf_jsonpath_call *call, struct gf_doc_node a);
    struct gf_doc_node (*of_two)(struct gf_jsonpath_call *call, struct gf_doc_node a,
                                 struct gf_doc_node b);
    struct gf_doc_node (*of_query)(struct gf_jsonpath_call *call, struct gf_jsonpath_found found);
    bool is_negated;     /* the opposite of `holds` */
    bool is_swapped;     /* `holds` gets the right operand first */
    bool takes_pattern;  /* as its right operand */
    bool checks_pattern; /* an invalid literal on the right is a mistake in the path */
};

/* gf_jsonpath_function_find - NULL if there is none of that name. */
const struct gf_jsonpath_function *gf_jsonpath_function_find(struct gf_bytes name);

/* gf_jsonpath_operator_take - the relation at the front of `rest`; or NULL. */
const struct gf_jsonpath_function *gf_jsonpath_operator_take(struct gf_bytes *rest);

/* gf_jsonpath_calculate - `sign` is one of + - * / %. The operands may lie in `call`. */
struct gf_doc_node gf_jsonpath_calculate(struct gf_jsonpath_call *call, struct gf_doc_node a,
                                         char sign, struct gf_doc_node b);

/* length(), match() and search() of RFC 9535, 2.4. */
struct gf_doc_node gf_jsonpath_length(struct gf_jsonpath_call *call, struct gf_doc_node a);
bool gf_jsonpath_match(struct gf_jsonpath_run *run, struct gf_doc_node a, struct gf_doc_node b);
bool gf_jsonpath_search(struct gf_jsonpath_run *run, struct gf_doc_node a, struct gf_doc_node b);
