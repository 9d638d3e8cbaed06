/* Audiences, against a test of every key. */
#include "modules/index/audience.h"

#include <criterion/criterion.h>
#include <stdio.h>

#include "modules/index/index_parts.h"
#include "support/query_fixture.h"
#include "support/random.h"

#define KEYS 600u

static struct query_fixture fixture;
static struct test_random chance = {3};

static void keys_change(uint64_t count)
{
    char line[64];

    while (count-- > 0) {
        (void)snprintf(line, sizeof(line), "k%03d,t,%.*s", (int)test_random_below(&chance, KEYS),
                       1 + (int)test_random_below(&chance, 9), "x x x x x");
        if (test_random_below(&chance, 3) == 0)
            gf_index_remove(fixture.parts[0], (struct gf_bytes){line, 4}, NULL);
        else
            query_put(&fixture, line);
    }
}

static void setup(void)
{
    query_fixture_init(&fixture, 1, "i,SCHEMA,t,TEXT");
    keys_change(KEYS);
}

static void teardown(void)
{
    query_fixture_deinit(&fixture);
}

TestSuite(index_audience, .init = setup, .fini = teardown);

static bool may_read(void *context, uint32_t doc)
{
    const struct gf_audience *audience = context;

    return (uint8_t)gf_index_key(audience->index, doc).data[3] % 3u == audience->rights % 3;
}

/* Returns whether it has become current. */
static bool update_check(struct gf_audience *audience, uint64_t tests_max)
{
    struct gf_budget budget = gf_budget_unlimited(NULL);
    struct gf_docset_walk walk = {.set = gf_index_all(audience->index)};
    uint64_t count = 0, length = 0;

    if (!gf_audience_update(audience,
                            (struct gf_audience_update){may_read, audience, tests_max, &budget}))
        return false;
    for (uint32_t doc; gf_docset_next(&walk, &doc);) {
        bool is_in = may_read(audience, doc);

        GF_ASSERT(gf_docset_has(&audience->docs, doc) == is_in);
        count += is_in;
        length += is_in ? gf_index_length(audience->index, doc) : 0;
    }
    cr_assert(audience->docs.count == count && audience->length == length);
    return true;
}

Test(index_audience, follows_changes_through_unfinished_updates)
{
    uint32_t current_count = 0;

    for (uint32_t i = 0; i < 1500; i++) {
        struct gf_audience *audience;

        keys_change(test_random_below(&chance, i % 100 ? 6 : 200));
        audience = gf_audience_acquire(fixture.parts[0], test_random_below(&chance, 3));
        current_count += update_check(audience, test_random_below(&chance, i % 2 ? 8 : 300));
        gf_audience_release(audience);
    }
    cr_expect(current_count > 300 && current_count < 1400);
}

Test(index_audience, memory_is_bounded_and_goes_with_the_documents)
{
    struct gf_index *index = fixture.parts[0];
    struct gf_audience *held = gf_audience_acquire(index, 0);

    cr_assert(update_check(held, KEYS));
    for (uint32_t i = 1; i < 200; i++) {
        struct gf_audience *audience = gf_audience_acquire(index, i);

        cr_assert(update_check(audience, KEYS));
        gf_audience_release(audience);
    }
    cr_expect_lt(index->audiences.size, index->docs_size / 3);
    cr_assert(update_check(held, 0));
    gf_audience_release(held);
    cr_assert(gf_index_drop_partition(index, 0, KEYS, NULL));
    cr_expect_eq(index->audiences.size, 0);
}
