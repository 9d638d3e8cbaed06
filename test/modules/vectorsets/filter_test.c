/* Filters on one element. The results are those of Redis 8.8, unless a test says so. */
#include "modules/vectorsets/filter.h"

#include <criterion/criterion.h>

#include "core/text.h"

#define ATTRIBUTES                                                                                 \
    "{\"o\":{\"n\":1},\"n\":5,\"s\":\"abc\",\"d\":\"5\",\"t\":true,\"f\":false,\"z\":null,"        \
    "\"a\":[1,\"x\\\"\",null,\"7\",[2]],\"e\":\"\",\"a-b\":1,\"ao\":[{},2],\"u\":\"\\u00e9\"}"

TestSuite(vset_filter, .timeout = 20);

static bool matches(struct gf_bytes text, const char *attributes)
{
    struct gf_budget budget = gf_budget_unlimited(NULL);
    struct gf_vset_filter filter = {0};
    struct gf_bytes mistake;
    bool is_matched;

    cr_assert(gf_vset_filter_compile(&filter, text, &budget, &mistake), "%.*s", (int)text.size,
              text.data);
    is_matched = gf_vset_filter_matches(&filter, gf_bytes_of(attributes));
    gf_vset_filter_deinit(&filter);
    return is_matched;
}

/* `list` has semicolons between its filters. */
static void expect_each(bool expected, const char *list)
{
    for (struct gf_bytes rest = gf_bytes_of(list); rest.size > 0;) {
        struct gf_bytes text = gf_text_cut(&rest, ';');

        cr_expect_eq(matches(text, ATTRIBUTES), expected, "%.*s", (int)text.size, text.data);
    }
}

Test(vset_filter, operators_bind_as_in_redis)
{
    expect_each(true, "2**3**2 == 512; -2**2 == 4; 1+2*3 == 7; 8-2-2 == 4; 7.5%2 == 1.5; 1--1;"
                      "!0 + 1 == 2; 1 or 0 and 0; 1 + 1 in [2]; 1 < 2 == 1; (1)-2; 1/0 > 1e308");
    expect_each(false, "not 0 == 2; 3 > 2 > 1; (1 || 0) && 0; 0/0 == 0/0; (1)-1");
}

Test(vset_filter, values_convert_as_in_redis)
{
    expect_each(true, ".d == 5; .s == 'abc'; .s == 0; .t == 1; not .f; .z == null; not .e; .a; [];"
                      "'10' > '9'; .a-b; .n -1 == 4; .n >= 5 and .n <= 5 and .n != 6");
    expect_each(false, ".d == '5.0'; .z == 0; 'b' > 'a'; .e; null");
}

Test(vset_filter, in_finds_members_and_parts_of_strings)
{
    expect_each(true, "1 in .a; 7 in .a; 'x\"' in .a; null in .a; .n in [1, '5',]; 'b' in .s");
    expect_each(false, "2 in .a; 'abcd' in .s; 5 in .d; .z in [0]; 1 in []");
}

Test(vset_filter, a_missing_field_or_an_object_fails_the_whole_filter)
{
    expect_each(false, "1 or .none; not .none; 1 or .o; 2 in .ao");
    cr_expect(matches(GF_BYTES(".a"), "{\"a\":1 and then no JSON"));
    cr_expect_not(matches(GF_BYTES(".a"), "{\"b\":x,\"a\":1}"));
    cr_expect_not(matches(GF_BYTES("1"), ""));
}

/* Redis 8.8 reads \u00e9 as u00e9, and refuses null before a parenthesis. */
Test(vset_filter, two_things_work_that_fail_in_redis)
{
    expect_each(true, ".u == 'é' and .u == .u; (.z == null)");
}

Test(vset_filter, a_mistake_is_quoted_from_where_reading_stopped)
{
    static const char *const rows[][2] = {
        {"1 AND 1", " 1"}, {"1 and #", "#"}, {"1e+2", "+2"},   {"1 in [1 2]", "2]"},
        {"true", "true"},  {"(1", "(1"},     {"1) + 2", NULL}, {"1 +", NULL},
        {"'a\\", NULL},    {"1 2", NULL},    {"[1,", NULL},    {"", NULL},
    };

    for (size_t i = 0; i < GF_COUNT(rows); i++) {
        struct gf_budget budget = gf_budget_unlimited(NULL);
        struct gf_vset_filter filter = {0};
        struct gf_bytes mistake;

        cr_expect_not(gf_vset_filter_compile(&filter, gf_bytes_of(rows[i][0]), &budget, &mistake));
        cr_expect(gf_bytes_equal(mistake, gf_bytes_of(rows[i][1] ?: rows[i][0])), "%s", rows[i][0]);
        gf_vset_filter_deinit(&filter);
    }
}

Test(vset_filter, a_deep_filter_needs_no_stack_and_stops_at_its_budget)
{
    struct gf_budget budget = {.steps_left = UINT64_MAX, .bytes_left = 100000};
    struct gf_vset_filter filter = {0};
    struct gf_buf text = {0};
    struct gf_bytes mistake;

    for (int i = 0; i < 200001; i++)
        gf_buf_add_text(&text, i < 100000 ? "1+(" : i == 100000 ? "1" : ")");
    cr_expect(matches(gf_buf_bytes(&text), "{}"));
    cr_expect_not(gf_vset_filter_compile(&filter, gf_buf_bytes(&text), &budget, &mistake));
    cr_expect_eq(budget.end, GF_BUDGET_NO_BYTES);
    gf_vset_filter_deinit(&filter);
    gf_buf_deinit(&text);
}
