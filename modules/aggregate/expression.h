/* The expressions of APPLY and FILTER: a tree in the memory of a work.
 *
 * `a + b * c - d` is a chain with the operands a, + (b * c) and - d, evaluated from the left. So
 * a tree is only as deep as its text is nested, however long the text is.
 */
#pragma once

#include "modules/aggregate/functions.h"

#define GF_EXPRESSION_DEPTH_MAX 128

/* Name, sign and precedence. A sign comes before the signs that are its prefixes. */
#define GF_OPERATORS(X)                                                                            \
    X(OR, "||", 1)                                                                                 \
    X(AND, "&&", 2)                                                                                \
    X(EQUAL, "==", 3)                                                                              \
    X(UNEQUAL, "!=", 3)                                                                            \
    X(AT_MOST, "<=", 4)                                                                            \
    X(AT_LEAST, ">=", 4)                                                                           \
    X(LESS, "<", 4)                                                                                \
    X(GREATER, ">", 4)                                                                             \
    X(PLUS, "+", 5)                                                                                \
    X(MINUS, "-", 5)                                                                               \
    X(TIMES, "*", 6)                                                                               \
    X(DIVIDE, "/", 6)                                                                              \
    X(MODULO, "%", 6)                                                                              \
    X(POWER, "^", 7)

enum gf_operator {
#define GF_OPERATOR(name, sign, precedence) GF_OPERATOR_##name,
    GF_OPERATORS(GF_OPERATOR)
#undef GF_OPERATOR
};

enum gf_expression_kind {
    GF_EXPRESSION_CONSTANT,
    GF_EXPRESSION_COLUMN,
    GF_EXPRESSION_CHAIN,
    GF_EXPRESSION_NOT,
    GF_EXPRESSION_NEGATIVE,
    GF_EXPRESSION_CALL,
    GF_EXPRESSION_EXISTS, /* unlike a call, it accepts a missing value */
    GF_EXPRESSION_CASE,   /* unlike a call, it evaluates only one branch */
};

struct gf_expression {
    enum gf_expression_kind kind;
    enum gf_operator sign; /* before this operand of a chain */
    bool is_lenient;       /* as in gf_expression_names */
    uint32_t column;
    uint32_t operands_count; /* of a call */
    struct gf_expression *operands;
    struct gf_expression *next; /* operand of the same parent */
    union {
        struct gf_datum constant;
        const struct gf_apply_function *function;
    };
};

/* What @name and $name mean. The functions fail the work for an unknown name. */
struct gf_expression_names {
    uint32_t (*column)(void *context, struct gf_bytes name);
    struct gf_bytes (*parameter)(void *context, struct gf_bytes name);
    uint32_t (*terms_column)(void *context); /* for GF_MATCHED_TERMS */
    void *context;
    bool is_lenient; /* a missing value is false, and so is every comparison with it */
};

/* gf_expression_parse - the tree borrows the text. NULL: the work has failed. */
const struct gf_expression *gf_expression_parse(struct gf_work *work, struct gf_bytes text,
                                                const struct gf_expression_names *names);

/* gf_expression_evaluate - the result may point into the row, the tree and the scratch memory. It
 * is missing if a column that it needs is. It means nothing if the work has failed. */
struct gf_datum gf_expression_evaluate(const struct gf_expression *node, const struct gf_datum *row,
                                       struct gf_scratch *scratch);

/* gf_expression_steps_min - no evaluation takes fewer steps. */
uint64_t gf_expression_steps_min(const struct gf_expression *node, struct gf_work *work);
