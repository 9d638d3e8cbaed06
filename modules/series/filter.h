/* Filters of labels: room=study, room!=(hall,attic), room= and room!= . */
#pragma once

#include "modules/series/head.h"

struct gf_filter_term {
    struct gf_bytes name;
    struct gf_bytes values; /* empty: the series lacks the label */
    bool is_list;
    bool is_negated;
};

/* gf_filter_term_parse - false: the word is no filter. */
bool gf_filter_term_parse(struct gf_bytes word, struct gf_filter_term *ret_term);

/* gf_filter_term_next - takes the next value off the term. false: there is none. */
bool gf_filter_term_next(struct gf_filter_term *term, struct gf_bytes *ret_value);

/* gf_filter_term_selects - only series with one of its values pass. */
static inline bool gf_filter_term_selects(const struct gf_filter_term *term)
{
    return !term->is_negated && term->values.size > 0;
}

/* gf_filter_check - returns NULL, or the error. */
const char *gf_filter_check(const struct gf_bytes *words, uint32_t count);

bool gf_filter_passes(const struct gf_bytes *words, uint32_t count, struct gf_bytes labels);
