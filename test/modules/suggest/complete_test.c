/* Completions beside a scan of all suggestions, and what they cost. */
#include "modules/suggest/complete.h"

#include <criterion/criterion.h>
#include <math.h>
#include <stdlib.h>

#include "core/text.h"

#define TEXT_SIZE_MAX 24

static struct gf_suggestions *dictionary;
static uint64_t seed = 1;

TestSuite(complete, .timeout = 60);

static uint32_t below(uint32_t end)
{
    return (uint32_t)(gf_random_next(&seed) % end);
}

/* Good until the next call. */
static struct gf_bytes text_draw(const char *letters, size_t size)
{
    static char text[TEXT_SIZE_MAX];

    for (size_t i = 0; i < size; i++)
        text[i] = letters[below((uint32_t)strlen(letters))];
    return (struct gf_bytes){text, size};
}

static bool begins(struct gf_bytes text, struct gf_bytes prefix, bool allows_typo)
{
    if (prefix.size == 0 || text.size == 0)
        return prefix.size <= allows_typo;
    if (text.data[0] == prefix.data[0])
        return begins(gf_text_skip(text, 1), gf_text_skip(prefix, 1), allows_typo);
    return allows_typo && (begins(gf_text_skip(text, 1), gf_text_skip(prefix, 1), false) ||
                           begins(gf_text_skip(text, 1), prefix, false) ||
                           begins(text, gf_text_skip(prefix, 1), false));
}

static int weight_compare(const void *context, const void *a, const void *b)
{
    const struct gf_completion *left = a, *right = b;

    (void)context;
    return (left->weight < right->weight) - (left->weight > right->weight);
}

static struct gf_rows scan(const struct gf_completion_query *query)
{
    struct gf_rows all = {.size = sizeof(struct gf_completion)};
    const struct gf_suggestion *node;

    for (uint32_t rank = 0; (node = gf_suggestions_at(dictionary, rank)); rank++) {
        struct gf_bytes text = gf_suggestion_folded(node);
        double weight = node->score / sqrt(1 + abs((int)text.size - (int)query->prefix.size));

        if (gf_bytes_equal(text, query->prefix))
            weight = INT32_MAX;
        else if (!begins(text, query->prefix, false))
            weight *= exp(-2);
        if (begins(text, query->prefix, query->is_fuzzy))
            *(struct gf_completion *)gf_rows_add(&all) =
                (struct gf_completion){node, (float)weight};
    }
    cr_assert(gf_rows_sort(&all, weight_compare, NULL, NULL));
    return all;
}

/* Returns the steps that it took. */
static uint64_t query_check(struct gf_completion_query query)
{
    struct gf_budget budget = gf_budget_unlimited(NULL);
    struct gf_rows found = {.size = sizeof(struct gf_completion)};
    struct gf_rows right = scan(&query);

    gf_suggestions_complete(dictionary, &query, &budget, &found);
    cr_assert_eq(found.count, right.count < query.count_max ? right.count : query.count_max);
    for (uint64_t i = 0; i < found.count; i++) {
        const struct gf_completion *a = gf_rows_at(&found, i), *b = gf_rows_at(&right, i);

        GF_ASSERT(a->suggestion == b->suggestion);
        GF_ASSERT(a->weight == b->weight);
    }
    gf_rows_deinit(&found, NULL);
    gf_rows_deinit(&right, NULL);
    return UINT64_MAX - budget.steps_left;
}

Test(complete, finds_what_a_scan_finds_while_suggestions_come_and_go)
{
    dictionary = gf_suggestions_create();
    for (uint32_t i = 0; i < 1000; i++) {
        struct gf_rdb_element content = {.text = text_draw("abcA", 1 + below(6)),
                                         .value = {"payload", below(3)},
                                         .score = below(9) - 4.0};
        bool is_there = gf_suggestions_find(dictionary, content.text) != NULL;

        if (below(3) == 0)
            cr_assert_eq(gf_suggestions_remove(dictionary, content.text), is_there);
        else
            cr_assert(gf_suggestions_put(dictionary, &content));
        gf_suggestions_check(dictionary);
        query_check(
            (struct gf_completion_query){text_draw("abc", below(6)), 1 + below(60), i % 2 == 0});
    }
    gf_suggestions_destroy(dictionary, NULL);
}

/* Scores are equal, random, negative, or grow with the length, where the bounds are loosest.
 * To visit all matches of both queries would take over 200,000 steps. */
Test(complete, a_short_prefix_does_not_visit_its_matches)
{
    for (uint32_t kind = 0; kind < 4; kind++) {
        uint64_t steps;

        dictionary = gf_suggestions_create();
        for (uint32_t i = 0; i < 20000; i++) {
            struct gf_bytes text = text_draw("ab", TEXT_SIZE_MAX - below(10));
            double scores[] = {1, below(100000), -1.0 - below(100000),
                               (double)text.size * 1000 + below(1000)};

            (void)gf_suggestions_put(dictionary,
                                     &(struct gf_rdb_element){text, .score = scores[kind]});
        }
        cr_assert_gt(gf_suggestion_count(dictionary->root), 19000);
        steps = query_check((struct gf_completion_query){GF_BYTES("a"), 5, false}) +
                query_check((struct gf_completion_query){GF_BYTES("ab"), 5, true});
        cr_expect_lt(steps, kind < 3 ? 2000 : 25000, "kind %u: %lu", kind, steps);
        gf_suggestions_destroy(dictionary, NULL);
    }
}
