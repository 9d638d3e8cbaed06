/* A best-first search. See complete.h.
 *
 * The matches are ranges of ranks, and a range is a few subtrees and single suggestions. These
 * candidates wait in a heap. A single one at its top is the next completion. A subtree at its top
 * is taken apart.
 */
#include "modules/suggest/complete.h"

#include <math.h>
#include <stdlib.h>

#include "core/text.h"
#include "modules/index/spellings.h"

#define EXACT_WEIGHT 2147483648.0f
#define TYPO_FACTOR 0.1353352832366127 /* e^-2 */
#define ROUNDING_MARGIN 1.00001        /* for a bound that is computed otherwise than a weight */
#define CANDIDATE_STEPS 2u

struct range {
    uint32_t first;
    uint32_t end;
};

/* A prefix in three parts, so that its variants need no copies. */
struct spelling {
    struct gf_bytes parts[3];
};

struct candidate {
    const struct gf_suggestion *node;
    float weight;  /* of a subtree: no suggestion in it weighs more */
    uint32_t rank; /* of a subtree: its first */
    bool is_subtree;
    bool has_typo;
};

struct search {
    const struct gf_suggestions *dictionary;
    struct gf_budget *budget;
    struct gf_bytes prefix; /* folded */
    int32_t length;         /* of the prefix */
    struct gf_rows heap;    /* struct candidate */
    struct gf_rows typos;   /* struct range; they may overlap */
};

static bool row_add(struct search *search, struct gf_rows *rows, const void *row)
{
    void *added = gf_budget_take(search->budget, rows->size) ? gf_rows_add(rows) : NULL;

    if (!added)
        return gf_budget_close(search->budget, GF_BUDGET_NO_MEMORY);
    memcpy(added, row, rows->size);
    return true;
}

/* ---- weights --------------------------------------------------------------------------------- */

static double weight_at(const struct search *search, double score, int32_t length)
{
    return score / sqrt(1 + abs(length - search->length));
}

/* The highest score at the best length is exact where scores are equal. The density is closer
 * where the long texts have the high scores. */
static double weight_bound(const struct search *search, const struct gf_suggestion_summary *sum)
{
    int32_t length = sum->length_min > search->length ? sum->length_min : search->length;

    if (sum->score_max < 0)
        return fmax(weight_at(search, sum->score_max, sum->length_min),
                    weight_at(search, sum->score_max, sum->length_max));
    return weight_at(search,
                     fmin(sum->score_max, sum->density_max * sqrt(1 + length) * ROUNDING_MARGIN),
                     length);
}

/* ---- the heap -------------------------------------------------------------------------------- */

static struct candidate *heap_at(const struct search *search, uint64_t index)
{
    return gf_rows_at(&search->heap, index);
}

static bool is_better(const struct candidate *a, const struct candidate *b)
{
    return a->weight != b->weight ? a->weight > b->weight : a->rank < b->rank;
}

static void heap_push(struct search *search, struct candidate candidate)
{
    uint64_t at = search->heap.count;

    if (!gf_budget_step(search->budget, CANDIDATE_STEPS) ||
        !row_add(search, &search->heap, &candidate))
        return;
    for (; at > 0 && is_better(&candidate, heap_at(search, (at - 1) / 2)); at = (at - 1) / 2)
        *heap_at(search, at) = *heap_at(search, (at - 1) / 2);
    *heap_at(search, at) = candidate;
}

static struct candidate heap_pop(struct search *search)
{
    struct candidate top = *heap_at(search, 0);
    struct candidate last = *heap_at(search, --search->heap.count);
    uint64_t at = 0;

    for (uint64_t child = 1; child < search->heap.count; at = child, child = 2 * at + 1) {
        child += child + 1 < search->heap.count &&
                 is_better(heap_at(search, child + 1), heap_at(search, child));
        if (!is_better(heap_at(search, child), &last))
            break;
        *heap_at(search, at) = *heap_at(search, child);
    }
    *heap_at(search, at) = last;
    gf_budget_give(search->budget, sizeof(top));
    return top;
}

/* ---- candidates ------------------------------------------------------------------------------ */

static void subtree_split(struct search *search, struct candidate subtree, struct range range);

/* Weighs and pushes as much of the candidate as is within the range. */
static void candidate_offer(struct search *search, struct candidate candidate, struct range range)
{
    const struct gf_suggestion *node = candidate.node;
    uint32_t end = candidate.rank + (candidate.is_subtree ? gf_suggestion_count(node) : 1);
    double weight;

    if (!node || end <= range.first || candidate.rank >= range.end)
        return;
    if (candidate.rank < range.first || end > range.end) {
        subtree_split(search, candidate, range);
        return;
    }
    weight = candidate.is_subtree ? weight_bound(search, &node->subtree)
                                  : weight_at(search, node->score, node->length);
    candidate.weight = (float)(candidate.has_typo ? weight * TYPO_FACTOR : weight);
    heap_push(search, candidate);
}

static void subtree_split(struct search *search, struct candidate subtree, struct range range)
{
    struct candidate before = subtree, single = subtree, behind = subtree;

    GF_ASSERT(subtree.is_subtree);
    if (!gf_budget_step(search->budget, 1))
        return;
    before.node = subtree.node->children[0];
    single.rank += gf_suggestion_count(before.node);
    single.is_subtree = false;
    behind.node = subtree.node->children[1];
    behind.rank = single.rank + 1;
    candidate_offer(search, before, range);
    candidate_offer(search, single, range);
    candidate_offer(search, behind, range);
}

static void range_offer(struct search *search, struct range range, bool has_typo)
{
    struct candidate all = {search->dictionary->root, .is_subtree = true, .has_typo = has_typo};

    if (range.first < range.end)
        candidate_offer(search, all, range);
}

/* The prefix itself comes first in its range, perhaps in several cases. */
static void matches_offer(struct search *search, struct range range)
{
    for (; range.first < range.end && gf_budget_is_open(search->budget); range.first++) {
        const struct gf_suggestion *node = gf_suggestions_at(search->dictionary, range.first);

        if (node->folded_size > search->prefix.size)
            break;
        heap_push(search, (struct candidate){node, .weight = EXACT_WEIGHT, .rank = range.first});
    }
    range_offer(search, range, false);
}

/* ---- from a prefix to its range -------------------------------------------------------------- */

/* 0 if the suggestion begins with the spelling; negative if it comes before all that do. */
static int spelling_compare(const struct gf_suggestion *node, const struct spelling *spelling)
{
    struct gf_bytes rest = gf_suggestion_folded(node);

    for (size_t i = 0; i < GF_COUNT(spelling->parts); i++) {
        struct gf_bytes part = spelling->parts[i];
        int order = part.size > 0 ? gf_bytes_compare(gf_text_head(rest, part.size), part) : 0;

        if (order != 0)
            return order;
        rest = gf_text_skip(rest, part.size);
    }
    return 0;
}

/* Counts the suggestions of a subtree before the matches, or up to their end. */
static uint32_t rank_in(struct search *search, const struct gf_suggestion *node,
                        const struct spelling *spelling, bool counts_matches)
{
    uint32_t rank = 0;

    while (node && gf_budget_step(search->budget, 1)) {
        int order = spelling_compare(node, spelling);
        bool counts = order < 0 || (order == 0 && counts_matches);

        rank += counts ? gf_suggestion_count(node->children[0]) + 1 : 0;
        node = node->children[counts];
    }
    return rank;
}

static struct range range_of(struct search *search, struct spelling spelling)
{
    const struct gf_suggestion *node = search->dictionary->root;
    uint32_t rank = 0;

    while (node && gf_budget_step(search->budget, 1)) {
        int order = spelling_compare(node, &spelling);

        if (order == 0)
            return (struct range){rank + rank_in(search, node, &spelling, false),
                                  rank + rank_in(search, node, &spelling, true)};
        rank += order < 0 ? gf_suggestion_count(node->children[0]) + 1 : 0;
        node = node->children[order < 0];
    }
    return (struct range){rank, rank};
}

/* ---- typos ----------------------------------------------------------------------------------- */

static struct gf_bytes first_character(struct gf_bytes text)
{
    struct gf_bytes rest = text;

    (void)gf_next_character(&rest);
    return gf_text_head(text, text.size - rest.size);
}

static void typo_add(struct search *search, struct spelling spelling)
{
    struct range range = range_of(search, spelling);

    if (range.first < range.end)
        (void)row_add(search, &search->typos, &range); /* a failure ends the budget */
}

/* For a typo between `head` and `tail`. Tries the characters that follow `head` in some text. */
static void typos_find_at(struct search *search, struct gf_bytes head, struct gf_bytes tail)
{
    struct gf_bytes shortened = gf_text_skip(tail, first_character(tail).size);
    struct range left;

    typo_add(search, (struct spelling){{head, shortened}});
    if (shortened.size == 0)
        return; /* that was all that begins with `head` */
    left = range_of(search, (struct spelling){{head}});
    while (left.first < left.end && gf_budget_step(search->budget, CANDIDATE_STEPS)) {
        const struct gf_suggestion *node = gf_suggestions_at(search->dictionary, left.first++);
        struct gf_bytes character;

        if (node->folded_size == head.size)
            continue;
        character = first_character(gf_text_skip(gf_suggestion_folded(node), head.size));
        typo_add(search, (struct spelling){{head, character, shortened}});
        typo_add(search, (struct spelling){{head, character, tail}});
        left.first =
            rank_in(search, search->dictionary->root, &(struct spelling){{head, character}}, true);
    }
}

static int range_compare(const void *context, const void *a, const void *b)
{
    const struct range *left = a, *right = b;

    (void)context;
    return (left->first > right->first) - (left->first < right->first);
}

static struct range range_within(struct range range, uint32_t first, uint32_t end)
{
    return (struct range){range.first > first ? range.first : first,
                          range.end < end ? range.end : end};
}

/* Offers each suggestion once, and none of those that match without a typo. */
static void typos_offer(struct search *search, struct range matches)
{
    uint32_t reached = 0;

    for (struct gf_bytes tail = search->prefix; tail.size > 0; (void)gf_next_character(&tail))
        typos_find_at(search, gf_text_head(search->prefix, search->prefix.size - tail.size), tail);
    if (!gf_rows_sort(&search->typos, range_compare, NULL, search->budget->pace))
        gf_budget_close(search->budget, GF_BUDGET_NO_MEMORY);
    for (uint64_t i = 0; i < search->typos.count && gf_budget_step(search->budget, 1); i++) {
        const struct range *typo = gf_rows_at(&search->typos, i);
        struct range fresh = range_within(*typo, reached, UINT32_MAX);

        range_offer(search, range_within(fresh, 0, matches.first), true);
        range_offer(search, range_within(fresh, matches.end, UINT32_MAX), true);
        if (reached < fresh.end)
            reached = fresh.end;
    }
}

void gf_suggestions_complete(const struct gf_suggestions *dictionary,
                             const struct gf_completion_query *query, struct gf_budget *budget,
                             struct gf_rows *found)
{
    char room[GF_TERM_SIZE_MAX];
    struct gf_bytes prefix = gf_term_fold_blurred(query->prefix, room);
    struct search search = {.dictionary = dictionary,
                            .budget = budget,
                            .prefix = prefix,
                            .length = (int32_t)gf_trie_length(prefix),
                            .heap.size = sizeof(struct candidate),
                            .typos.size = sizeof(struct range)};
    struct range matches = range_of(&search, (struct spelling){{prefix}});

    GF_ASSERT(found->size == sizeof(struct gf_completion));
    matches_offer(&search, matches);
    if (query->is_fuzzy)
        typos_offer(&search, matches);
    while (search.heap.count > 0 && found->count < query->count_max &&
           gf_budget_step(budget, CANDIDATE_STEPS)) {
        struct candidate top = heap_pop(&search);

        if (top.is_subtree)
            subtree_split(&search, top, (struct range){0, UINT32_MAX});
        else
            (void)row_add(&search, found, &(struct gf_completion){top.node, top.weight});
    }
    gf_rows_deinit(&search.heap, budget->pace);
    gf_rows_deinit(&search.typos, budget->pace);
}
