/* A compiled filter, for the compiler and the evaluator. */
#pragma once

#include "modules/vectorsets/filter.h"

enum gf_filter_kind {
    /* Values. */
    GF_FILTER_NUMBER,
    GF_FILTER_STRING,
    GF_FILTER_NULL,
    GF_FILTER_LIST,  /* of the expression: its members are the tokens that follow it */
    GF_FILTER_ARRAY, /* of the attributes: its text is JSON */
    GF_FILTER_FIELD, /* stands for a value of the attributes */
    /* Operators. */
    GF_FILTER_NOT,
    GF_FILTER_POWER,
    GF_FILTER_TIMES,
    GF_FILTER_DIVIDED,
    GF_FILTER_MODULO,
    GF_FILTER_PLUS,
    GF_FILTER_MINUS,
    GF_FILTER_ABOVE,
    GF_FILTER_AT_LEAST,
    GF_FILTER_BELOW,
    GF_FILTER_AT_MOST,
    GF_FILTER_EQUAL,
    GF_FILTER_UNEQUAL,
    GF_FILTER_IN,
    GF_FILTER_AND,
    GF_FILTER_OR,
    /* Never in a program. */
    GF_FILTER_OPEN,
    GF_FILTER_CLOSE,
};

/* A step of the program, or a value on the stack. */
struct gf_filter_token {
    enum gf_filter_kind kind;
    uint32_t members_count; /* of a list */
    union {
        double number;
        struct gf_bytes text;                  /* of a string or an array; the name of a field */
        const struct gf_filter_token *members; /* of a list on the stack */
    };
};

/* gf_filter_reserve - room for `size` more bytes, within the budget. */
bool gf_filter_reserve(struct gf_vset_filter *filter, struct gf_buf *buf, size_t size);
