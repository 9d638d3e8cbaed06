/* Sets of documents, against an array of flags. */
#include "modules/index/docset.h"

#include <criterion/criterion.h>

#include "support/random.h"

#define RANGE 80000u /* a whole chunk and a part of one */

struct model {
    struct gf_docset set;
    bool has[RANGE];
};

static void model_draw(struct model *model, uint32_t count, struct test_random *random)
{
    memset(model, 0, sizeof(*model));
    for (uint32_t i = 0; i < count; i++) {
        uint32_t doc = i == 1 ? 65536 : (uint32_t)test_random_below(random, RANGE);

        GF_ASSERT(gf_docset_add(&model->set, doc));
        model->has[doc] = true;
    }
}

static void model_check(const struct model *model)
{
    uint32_t count = 0, from = 0;

    gf_docset_check(&model->set);
    for (uint32_t doc = 0; doc < RANGE; doc++) {
        if (!model->has[doc])
            continue;
        GF_ASSERT(gf_docset_has(&model->set, doc) && gf_docset_from(&model->set, from) == doc);
        GF_ASSERT(from == doc || !gf_docset_has(&model->set, from));
        from = doc + 1;
        count++;
    }
    GF_ASSERT(count == model->set.count && gf_docset_from(&model->set, from) == GF_NO_DOC);
}

/* Every third range is left out. */
static void ranges_check(const struct model *model)
{
    struct gf_docset_walk walk = {.set = &model->set};
    uint32_t docs[128];

    for (uint32_t first = 0; first < RANGE; first += first % 3 ? 128 : 256) {
        uint32_t count = gf_docset_take(&walk, first, 128, docs), at = 0;

        for (uint32_t doc = first; doc < first + 128; doc++) {
            GF_ASSERT(!model->has[doc] || (at < count && docs[at] == doc));
            at += model->has[doc];
        }
        GF_ASSERT(at == count);
    }
}

static void combine(struct model *a, const struct model *b, uint32_t how)
{
    struct gf_budget budget = gf_budget_unlimited(NULL);
    uint32_t common = gf_docset_count_common(&a->set, &b->set, &budget);

    for (uint32_t doc = 0; doc < RANGE; doc++) {
        common -= a->has[doc] && b->has[doc];
        a->has[doc] =
            how == 0 ? a->has[doc] || b->has[doc] : a->has[doc] && b->has[doc] == (how == 1);
    }
    cr_assert_eq(common, 0);
    cr_assert((how == 0   ? gf_docset_unite
               : how == 1 ? gf_docset_intersect
                          : gf_docset_subtract)(&a->set, &b->set, &budget));
}

Test(index_docset, combines_every_pair_of_forms)
{
    static const uint32_t counts[] = {0, 3, 5, 100, 2000, 9000};
    static struct model a, b;
    struct test_random random = {1};

    for (uint32_t i = 0; i < 3 * 6 * 6; i++) {
        model_draw(&a, counts[i % 6], &random);
        model_draw(&b, counts[i / 6 % 6], &random);
        combine(&a, &b, i / 36);
        model_check(&a);
        ranges_check(&a);
        gf_docset_deinit(&a.set);
        gf_docset_deinit(&b.set);
    }
}

Test(index_docset, shrinks_as_it_empties)
{
    struct gf_docset set = {0};
    size_t held = 0;

    for (uint32_t doc = 0; doc < RANGE; doc++)
        GF_ASSERT(gf_docset_insert(&set, doc, &held));
    cr_assert_lt(held, 17000);
    for (uint32_t i = 0; i < RANGE; i++) {
        gf_docset_remove(&set, i * 7919 % RANGE, &held);
        GF_ASSERT(set.count == RANGE - 1 - i);
        GF_ASSERT(held <= (set.count > GF_DOCSET_FEW ? 8 * set.count + 100 : 0));
    }
}

Test(index_docset, takes_the_highest_numbers_and_stops_with_its_budget)
{
    struct gf_budget budget = {.steps_left = 2};
    struct gf_docset set = {0}, copy = {0};

    for (uint32_t i = 0; i < 10; i++)
        cr_assert(gf_docset_add(&set, UINT32_MAX - 1 - i * 100000));
    cr_assert_eq(gf_docset_from(&set, UINT32_MAX - 5), UINT32_MAX - 1);
    cr_assert_not(gf_docset_unite(&copy, &set, &budget));
    gf_docset_check(&copy);
    gf_docset_deinit(&copy);
    gf_docset_deinit(&set);
}
