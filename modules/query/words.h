/* The terms of a query in a part: which documents have them, how often, and where. */
#pragma once

#include "modules/query/match.h"

/* gf_words_look_up - fills the state of a TERM with what the dictionaries say of it. */
void gf_words_look_up(const struct gf_match *match, const struct gf_clause *clause);

/* gf_words_apply - whether the words below a clause count for a match of its parent. */
static inline bool gf_words_apply(const struct gf_match *match, const struct gf_clause *clause,
                                  uint32_t doc)
{
    const struct gf_match_state *state = gf_match_state(match, clause);

    return clause->kind != GF_CLAUSE_NOT && state->estimate > 0 &&
           (!state->is_alternative || gf_docset_has(&state->docs.docs, doc));
}

/* gf_words_frequency - the occurrences of a TERM, each with its field's weight. A tag has one.
 * If the fields of the clause have a word, all other fields count too, as in RediSearch. */
double gf_words_frequency(const struct gf_match *match, const struct gf_clause *clause,
                          uint32_t doc);

/* gf_words_locate - adds the positions of a TERM of texts to a set. Other kinds have none. */
void gf_words_locate(const struct gf_match *match, const struct gf_clause *clause, uint32_t doc,
                     struct gf_subset *positions);
