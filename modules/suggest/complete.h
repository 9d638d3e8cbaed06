/* The best completions of a prefix.
 *
 * As in RediSearch, a completion weighs score / sqrt(1 + the difference of the lengths), and e^-2
 * of that if it needs a typo. The prefix itself weighs 2^31.
 */
#pragma once

#include "modules/budget.h"
#include "modules/shapes/rows.h"
#include "modules/suggest/dictionary.h"

struct gf_completion {
    const struct gf_suggestion *suggestion; /* until the dictionary changes */
    float weight;
};

struct gf_completion_query {
    struct gf_bytes prefix; /* empty, or gf_trie_text_fits */
    uint64_t count_max;
    bool is_fuzzy; /* one character of the prefix may be wrong, missing or too many */
};

/* gf_suggestions_complete - adds a struct gf_completion to `found` for each, the heaviest first,
 * and equal ones by rank. They are of no use if the budget has ended. */
void gf_suggestions_complete(const struct gf_suggestions *dictionary,
                             const struct gf_completion_query *query, struct gf_budget *budget,
                             struct gf_rows *found);
