/* The clauses of a query that one document has terms of.
 *
 * A long query gets a hash table from terms to clauses, in which a document looks up its own terms.
 * So a document costs the same with ten alternatives as with ten thousand.
 *
 * A set of hits has a bit for each gf_match_state.place, and has the parent of each of its clauses.
 */
#pragma once

#include "modules/query/match.h"

/* gf_hits_prepare - builds the table, if the query is long enough. It changes no result. */
void gf_hits_prepare(struct gf_match *match);

/* gf_hits_find - a set with every TERM that the document has and every ALL, and maybe with more.
 * It is valid until the next call. */
const uint64_t *gf_hits_find(const struct gf_match *match, uint32_t doc);

static inline uint32_t gf_hits_words_count(const struct gf_query_tree *tree)
{
    return tree->clauses_count / 64 + 1;
}

static inline void gf_hits_add(uint64_t *hits, const struct gf_match_state *state)
{
    for (; state && !(hits[state->place / 64] >> state->place % 64 & 1); state = state->parent)
        hits[state->place / 64] |= 1ull << state->place % 64;
}

/* gf_hits_next - the next child of `parent` in the set, or with `child` NULL the first. It counts a
 * step. Returns NULL at the end, or if the work has failed. */
static inline const struct gf_clause *gf_hits_next(const struct gf_match *match,
                                                   const uint64_t *hits,
                                                   const struct gf_clause *parent,
                                                   const struct gf_clause *child)
{
    const struct gf_match_state *state = gf_match_state(match, parent);
    uint32_t at = child ? gf_match_state(match, child)->end : state->place + 1;

    while (at < state->end && hits[at / 64] >> at % 64 == 0)
        at = (at | 63) + 1;
    if (at < state->end)
        at += (uint32_t)__builtin_ctzll(hits[at / 64] >> at % 64);
    return at < state->end && gf_work_step(match->work, 1) ? match->clauses[at] : NULL;
}
