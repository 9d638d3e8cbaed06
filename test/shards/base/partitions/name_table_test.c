/* A set that grows by one bucket at a time. */
#include <criterion/criterion.h>
#include <stdlib.h>

#include "core/random.h"
#include "shards/base/partitions/name_table.h"

#define THINGS 2000

Test(name_table, finds_what_was_added_and_nothing_else)
{
    struct gf_named *things = calloc(THINGS, sizeof(*things));
    bool *there = calloc(THINGS, sizeof(*there));
    struct gf_name_table names = {0};
    uint64_t seed = 7;
    uint32_t cursor = UINT32_MAX;

    for (int step = 0; step < 20000; step++) {
        /* Grows for a while, then shrinks. */
        bool grow = gf_random_next(&seed) % 10 < (step / 5000 % 2 ? 3 : 7);
        uint32_t i = (uint32_t)(gf_random_next(&seed) % THINGS);

        if (grow && !there[i]) {
            gf_name_table_add(&names, &things[i],
                              (i / 2) * 0x9e3779b97f4a7c15u); /* two share a hash */
            there[i] = true;
        } else if (!grow && there[i]) {
            gf_name_table_remove(&names, &things[i]);
            there[i] = false;
        }
        if (step % 50 == 0)
            gf_name_table_check(&names);
    }
    for (uint32_t i = 0; i < THINGS; i++) {
        struct gf_named *at = gf_name_table_find(&names, (i / 2) * 0x9e3779b97f4a7c15u);

        while (at && at != &things[i])
            at = gf_name_table_next(at);
        cr_assert_eq(at != NULL, there[i], "thing %u", i);
    }
    for (struct gf_named *at; (at = gf_name_table_at(&names, &cursor));)
        gf_name_table_remove(&names, at);
    cr_assert_eq(names.count, 0);
    cr_assert_null(names.buckets, "an empty set holds no memory");
    free(things);
    free(there);
}

/* The locks of a core are idle most of the time, and must not allocate for each command. */
Test(name_table, one_that_never_shrinks_keeps_its_buckets)
{
    struct gf_named things[THINGS];
    struct gf_name_table names = {.never_shrinks = true};
    struct gf_named **buckets = NULL;

    for (int round = 0; round < 2; round++) {
        for (uint32_t i = 0; i < THINGS; i++)
            gf_name_table_add(&names, &things[i], i);
        buckets = round == 0 ? names.buckets : buckets;
        for (uint32_t i = 0; i < THINGS; i++)
            gf_name_table_remove(&names, &things[i]);
        gf_name_table_check(&names);
        cr_assert_eq(names.buckets, buckets);
    }
    gf_name_table_deinit(&names);
}
