/* The program of a regular expression, between its compiler and its matcher. */
#pragma once

#include <utf8proc.h>

#include "modules/jsonpath/regex.h"

#define GF_REGEX_NO_CHARACTER (-1) /* before the start of a text, and behind its end */

/* Sets of Unicode categories, a bit for each. Tabs and line ends get a category of their own. */
#define GF_REGEX_SPAN(first, last)                                                                 \
    ((2 << UTF8PROC_CATEGORY_##last) - (1 << UTF8PROC_CATEGORY_##first))
#define GF_REGEX_CONTROL_SPACES (1 << 30)
#define GF_REGEX_SPACES (GF_REGEX_SPAN(ZS, ZP) | GF_REGEX_CONTROL_SPACES)
#define GF_REGEX_DIGITS GF_REGEX_SPAN(ND, ND)
#define GF_REGEX_WORDS (GF_REGEX_SPAN(LU, NL) | GF_REGEX_SPAN(PC, PC))

enum gf_regex_op {
    /* These take one character. */
    GF_REGEX_RANGE,    /* from `number` to `last` */
    GF_REGEX_CATEGORY, /* `number` is a set of categories */
    GF_REGEX_CLASS,    /* any of the `number` ranges and categories that follow */
    /* These take none. */
    GF_REGEX_JUMP,  /* by `number` codes */
    GF_REGEX_FORK,  /* both jump and go on */
    GF_REGEX_START, /* of the text, or behind the character `number` */
    GF_REGEX_END,   /* of the text, or before the character `number` */
    GF_REGEX_WORD_EDGE,
    GF_REGEX_POSIX_EDGE, /* `number` is the letter of \b, \B, \< or \> */
    GF_REGEX_ACCEPT,
};

struct gf_regex_code {
    uint8_t op; /* enum gf_regex_op */
    bool is_negated;
    bool ignores_case;
    int32_t number;
    int32_t last;
};

/* gf_regex_create - copies a program. Returns NULL if there is no memory. */
struct gf_regex *gf_regex_create(const struct gf_regex_code *codes, size_t count, bool takes_bytes);

/* gf_regex_take - removes the first character of `text`. A byte that is no UTF-8 is U+FFFD. */
int32_t gf_regex_take(struct gf_bytes *text);
