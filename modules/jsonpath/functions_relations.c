/* The relations of filters: comparisons (RFC 9535, 2.3.5.2.2), sets and patterns. */
#include "modules/document/compare.h"
#include "modules/jsonpath/functions.h"
#include "modules/jsonpath/rest.h"

static bool is_equal(struct gf_jsonpath_run *run, struct gf_doc_node a, struct gf_doc_node b)
{
    return a.body && b.body ? gf_doc_equal(a, b, run->budget) : a.body == b.body;
}

/* The order of UTF-8 bytes is that of their characters. */
static bool string_is_less(struct gf_bytes a, struct gf_bytes b, struct gf_budget *budget)
{
    while (a.size > GF_PACE_STEP_SIZE && b.size > GF_PACE_STEP_SIZE) {
        int order = gf_bytes_compare(gf_rest_take(&a, GF_PACE_STEP_SIZE),
                                     gf_rest_take(&b, GF_PACE_STEP_SIZE));

        if (order != 0 || !gf_budget_step(budget, 1))
            return order < 0;
    }
    return gf_bytes_compare(a, b) < 0;
}

static bool is_less(struct gf_jsonpath_run *run, struct gf_doc_node a, struct gf_doc_node b)
{
    if (a.kind == GF_DOC_STRING && b.kind == GF_DOC_STRING)
        return string_is_less(gf_doc_string(a), gf_doc_string(b), run->budget);
    return gf_doc_is_number(a) && gf_doc_is_number(b) && gf_doc_compare_numbers(a, b) < 0;
}

static bool is_at_most(struct gf_jsonpath_run *run, struct gf_doc_node a, struct gf_doc_node b)
{
    return is_less(run, a, b) || is_equal(run, a, b);
}

static bool is_in(struct gf_jsonpath_run *run, struct gf_doc_node a, struct gf_doc_node b)
{
    struct gf_doc_walk walk = gf_doc_walk_of(b);

    while (b.kind == GF_DOC_ARRAY && gf_doc_next(&walk) && gf_budget_step(run->budget, 1))
        if (is_equal(run, a, walk.node))
            return true;
    return false;
}

/* Whether the array `a` has an element that is inside of `b`; or else one that is outside. */
static bool has_element(struct gf_jsonpath_run *run, struct gf_doc_node a, struct gf_doc_node b,
                        bool is_inside)
{
    struct gf_doc_walk walk = gf_doc_walk_of(a);

    while (gf_doc_next(&walk) && gf_budget_step(run->budget, 1))
        if (is_in(run, walk.node, b) == is_inside)
            return true;
    return false;
}

static bool is_subset(struct gf_jsonpath_run *run, struct gf_doc_node a, struct gf_doc_node b)
{
    return a.kind == GF_DOC_ARRAY && b.kind == GF_DOC_ARRAY && !has_element(run, a, b, false);
}

static bool intersects(struct gf_jsonpath_run *run, struct gf_doc_node a, struct gf_doc_node b)
{
    return a.kind == GF_DOC_ARRAY && has_element(run, a, b, true);
}

static bool has_size(struct gf_jsonpath_run *run, struct gf_doc_node a, struct gf_doc_node b)
{
    struct gf_jsonpath_call call = {.run = run};

    return b.body && is_equal(run, gf_jsonpath_length(&call, a), b);
}

static bool is_empty(struct gf_jsonpath_run *run, struct gf_doc_node a, struct gf_doc_node b)
{
    (void)run;
    return (a.kind == GF_DOC_STRING || gf_doc_is_container(a)) && b.kind == GF_DOC_BOOLEAN &&
           (a.size == 0) == gf_doc_is_true(b);
}

static struct gf_regex *regex_find(struct gf_jsonpath_run *run, struct gf_doc_node source,
                                   enum gf_regex_mode mode)
{
    struct gf_jsonpath_pattern *pattern = run->patterns;

    for (; pattern->source; pattern++) {
        if (pattern->source == gf_doc_start(source) && pattern->mode == mode)
            return pattern->regex;
        if (pattern == &run->patterns[GF_JSONPATH_CACHED - 1])
            break;
    }
    gf_regex_free(pattern->regex);
    *pattern = (struct gf_jsonpath_pattern){
        .source = gf_doc_start(source),
        .mode = mode,
        .regex = gf_regex_compile(gf_doc_string(source), mode, run->budget),
    };
    return pattern->regex;
}

static bool matches(struct gf_jsonpath_run *run, struct gf_doc_node a, struct gf_doc_node b,
                    enum gf_regex_mode mode)
{
    bool are_strings = a.kind == GF_DOC_STRING && b.kind == GF_DOC_STRING;
    struct gf_regex *regex = are_strings ? regex_find(run, b, mode) : NULL;

    return regex && gf_regex_matches(regex, gf_doc_string(a), run->budget);
}

bool gf_jsonpath_match(struct gf_jsonpath_run *run, struct gf_doc_node a, struct gf_doc_node b)
{
    return matches(run, a, b, GF_REGEX_WHOLE);
}

bool gf_jsonpath_search(struct gf_jsonpath_run *run, struct gf_doc_node a, struct gf_doc_node b)
{
    return matches(run, a, b, GF_REGEX_PART);
}

static bool matches_as_redis(struct gf_jsonpath_run *run, struct gf_doc_node a,
                             struct gf_doc_node b)
{
    return matches(run, a, b, GF_REGEX_REDIS);
}

/* A name stands before its prefixes. */
static const struct gf_jsonpath_function operators[] = {
    {.name = "==", .holds = is_equal},
    {.name = "!=", .holds = is_equal, .is_negated = true},
    {.name = "<=", .holds = is_at_most},
    {.name = ">=", .holds = is_at_most, .is_swapped = true},
    {.name = "<", .holds = is_less},
    {.name = ">", .holds = is_less, .is_swapped = true},
    /* Redis adds these. */
    {.name = "=~", .holds = matches_as_redis, .takes_pattern = true, .checks_pattern = true},
    {.name = "in", .holds = is_in},
    {.name = "nin", .holds = is_in, .is_negated = true},
    {.name = "subsetof", .holds = is_subset},
    {.name = "anyof", .holds = intersects},
    {.name = "noneof", .holds = intersects, .is_negated = true},
    {.name = "sizeof", .holds = has_size},
    {.name = "size", .holds = has_size},
    {.name = "empty", .holds = is_empty},
};

const struct gf_jsonpath_function *gf_jsonpath_operator_take(struct gf_bytes *rest)
{
    for (size_t i = 0; i < GF_COUNT(operators); i++)
        if (gf_rest_accept(rest, operators[i].name))
            return &operators[i];
    return NULL;
}
