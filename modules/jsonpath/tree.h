/* The syntax tree of a path. The names are those of RFC 9535. */
#pragma once

#include "modules/jsonpath/jsonpath.h"

#define GF_JSONPATH_OMITTED INT64_MIN /* a bound of a slice */

enum gf_jsonpath_kind {
    GF_JSONPATH_QUERY, /* its children are segments */
    /* Segments. Their children are selectors. */
    GF_JSONPATH_CHILDREN,
    GF_JSONPATH_DESCENDANTS,
    /* Selectors. */
    GF_JSONPATH_NAME,
    GF_JSONPATH_INDEX,
    GF_JSONPATH_SLICE,
    GF_JSONPATH_WILDCARD,
    GF_JSONPATH_FILTER, /* its child is a test */
    /* Values. Their children are operands. A query is both a value and a test. */
    GF_JSONPATH_LITERAL,
    GF_JSONPATH_CALL,
    GF_JSONPATH_ARITHMETIC, /* from left to right, by the `sign` of each operand but the first */
    /* Tests. */
    GF_JSONPATH_RELATION,
    GF_JSONPATH_NOT,
    GF_JSONPATH_AND,
    GF_JSONPATH_OR,
};

struct gf_jsonpath_slice {
    int64_t start, end, step;
};

struct gf_jsonpath_tree {
    struct gf_jsonpath_tree *first; /* child */
    struct gf_jsonpath_tree *next;  /* sibling */
    struct gf_jsonpath_tree *owned; /* a list of all nodes, which begins at the root */
    uint8_t kind;                   /* enum gf_jsonpath_kind */
    char sign;                      /* of the operator in front of an operand */
    bool is_absolute;               /* a query that begins with $ */
    bool is_cached;                 /* it does not depend on @, so a run computes it once */
    bool is_plural;                 /* a query that is not singular */
    union {
        int64_t index;
        struct gf_jsonpath_slice slice;
        struct gf_doc_node literal;                  /* also of a name; it lies in `packed` */
        const struct gf_jsonpath_function *function; /* of a call or a relation */
    };
    char packed[];
};
