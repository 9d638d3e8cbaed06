/* The FILTER of VSIM: an expression over the top-level fields of an element's JSON attributes.
 *
 *     .year >= 1980 and (.genre in ["drama", "crime"] or not .seen)
 *
 * It is compiled to postfix order, so nothing recurses. Both functions may end the budget.
 */
#pragma once

#include "core/buf.h"
#include "modules/budget.h"

/* Zeroed before gf_vset_filter_compile. */
struct gf_vset_filter {
    struct gf_buf program; /* struct gf_filter_token */
    struct gf_buf stack;   /* the same */
    struct gf_buf texts;   /* the strings of one element that had escapes */
    struct gf_budget *budget;
    size_t fields_count;    /* in the program */
    size_t attributes_size; /* of that element */
};

/* gf_vset_filter_compile - `text` and `budget` are borrowed until gf_vset_filter_deinit.
 *
 * Returns    false, with the part of the text that an error should quote
 */
bool gf_vset_filter_compile(struct gf_vset_filter *filter, struct gf_bytes text,
                            struct gf_budget *budget, struct gf_bytes *ret_mistake);

/* gf_vset_filter_matches - false, too, if a field is missing or holds an object. */
bool gf_vset_filter_matches(struct gf_vset_filter *filter, struct gf_bytes attributes);

/* gf_vset_filter_deinit - leaves it zeroed. */
void gf_vset_filter_deinit(struct gf_vset_filter *filter);
