/* The tree and the roster, against arrays of flags. */
#include "modules/index/tree.h"

#include <criterion/criterion.h>

#include "modules/index/roster.h"
#include "support/random.h"

#define PAIRS 20000u
#define IDS_PER_KEY 125u

static struct gf_tree_probe pair_of(uint32_t id)
{
    return (struct gf_tree_probe){.key = id / IDS_PER_KEY, .id = id};
}

static void tree_compare(const struct gf_tree *tree, const bool *has)
{
    struct gf_tree_cursor at = gf_tree_at(tree, 0);
    uint64_t rank = 0;

    gf_tree_check(tree);
    for (uint32_t id = 0; id < PAIRS; id++) {
        struct gf_tree_probe pair = pair_of(id);
        struct gf_tree_cursor found = gf_tree_seek(tree, &pair);

        GF_ASSERT(found.leaf == at.leaf && found.at == at.at);
        GF_ASSERT(id % IDS_PER_KEY != 0 || gf_tree_rank(tree, pair.key) == rank);
        if (!has[id])
            continue;
        GF_ASSERT(gf_tree_id(at) == id && gf_tree_id(gf_tree_at(tree, rank)) == id);
        gf_tree_next(&at);
        rank++;
    }
    cr_assert_eq(rank, tree->count);
}

Test(index_tree, grows_to_three_levels_and_shrinks_again)
{
    static bool has[PAIRS];
    struct test_random random = {1};
    struct gf_tree tree = {0};
    size_t held = 0;

    for (uint32_t round = 0; round < 10; round++) {
        for (uint32_t i = 0; i < PAIRS; i++) {
            struct gf_tree_probe pair = pair_of((uint32_t)test_random_below(&random, PAIRS));

            has[pair.id] = round < 3 && i % 5 != 0;
            if (has[pair.id])
                GF_ASSERT(gf_tree_add(&tree, &pair, &held));
            else
                gf_tree_remove(&tree, &pair, &held);
        }
        tree_compare(&tree, has);
        cr_assert(round != 2 || tree.root->height == 2);
        cr_assert_lt(held, 36 * tree.count + 4096);
    }
    gf_tree_deinit(&tree, &held, NULL);
    cr_assert_eq(held, 0);
}

Test(index_tree, fills_its_leaves_with_ascending_or_repeated_keys)
{
    for (uint32_t keys = 10; keys <= PAIRS; keys *= PAIRS / 10) {
        struct gf_tree tree = {0};
        size_t held = 0;

        for (uint32_t id = 0; id < PAIRS; id++)
            GF_ASSERT(
                gf_tree_add(&tree, &(struct gf_tree_probe){.key = id % keys, .id = id}, &held));
        gf_tree_check(&tree);
        cr_assert_lt(held, 15ul * PAIRS);
        gf_tree_deinit(&tree, &held, NULL);
    }
}

Test(index_tree, a_roster_gives_the_lowest_free_number)
{
    struct gf_roster roster = {.item_size = 8};
    size_t held = 0;
    uint32_t number;

    for (uint32_t i = 0; i < PAIRS; i++)
        GF_ASSERT(gf_roster_add(&roster, &held, &number) && number == i);
    for (uint32_t i = 15000; i >= 100; i--)
        gf_roster_remove(&roster, i, &held);
    cr_assert_lt(held, 50000);
    for (uint32_t i = 100; i <= 15000; i++)
        GF_ASSERT(gf_roster_add(&roster, &held, &number) && number == i);
    for (uint32_t i = 0; i < PAIRS; i++)
        gf_roster_remove(&roster, i * 7919 % PAIRS, &held);
    cr_assert_eq(held, 0);
}
