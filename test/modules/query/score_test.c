/* Shortcuts must change no score and no order, and the work must follow the hits. */
#include <criterion/criterion.h>
#include <math.h>
#include <stdio.h>

#include "core/text.h"
#include "modules/aggregate/aggregate.h"
#include "modules/query/contenders.h"
#include "support/query_fixture.h"
#include "support/random.h"

#define FIELDS "SCHEMA,t,TEXT,u,TEXT,WEIGHT,2.5,g,TAG,n,NUMERIC"
#define DOCS 2500u /* more than one window */
#define BEST 10u

static struct query_fixture fixture;
static struct test_random chance = {7};
static char line[1 << 14];

#define ADD(...) (void)snprintf(line + strlen(line), sizeof(line) - strlen(line), __VA_ARGS__)
#define BEGIN(...) (void)snprintf(line, sizeof(line), __VA_ARGS__)

static void teardown(void)
{
    query_fixture_deinit(&fixture);
}

TestSuite(query_score, .fini = teardown);

static uint32_t below(uint32_t limit)
{
    return (uint32_t)test_random_below(&chance, limit);
}

/* Roughly by Zipf's law. */
static uint32_t word(void)
{
    return below(2u << below(10));
}

static void documents_draw(const char *definition)
{
    query_fixture_init(&fixture, 1, definition);
    for (uint32_t i = 0; i < DOCS + 200; i++) {
        BEGIN("k%u,n,%d,g,g%u^g%u,u,w%u,t,", i % DOCS, (int)below(5) - 1, word(), word(), word());
        for (uint32_t count = 1 + below(i % 50 ? 12 : 150); count > 0; count--)
            ADD("w%u ", word());
        query_put(&fixture, line);
    }
    gf_index_check(fixture.parts[0]);
}

static void clause_draw(uint32_t depth)
{
    static const char *const leaves[][2] = {
        {"w", ""},         {"w", ""},  {"w", "*"}, {"@u:w", ""},     {"@t:w", ""},
        {"@g:{g1|g", "}"}, {"~w", ""}, {"-w", ""}, {"\"w0 w", "\""}, {"@n:[2 ", "]"},
    };
    static const char *const weights[] = {"0", "0.3", "7", "40", "1e308"};
    const char *const *leaf = leaves[below(GF_COUNT(leaves))];
    bool is_and = below(4) == 0;

    ADD("(");
    if (depth == 0)
        ADD("%s%u%s", leaf[0], word(), leaf[1]);
    for (uint32_t count = is_and ? 2 : 2 + below(12); depth > 0 && count > 0; count--) {
        clause_draw(below(depth));
        ADD("%s", is_and || count == 1 ? " " : "|");
    }
    ADD(")");
    if (below(10) == 0)
        ADD("=>{$weight:%s}", weights[below(GF_COUNT(weights))]);
}

/* Keeps the best scores, the least first. */
static void best_offer(double best[BEST], double score)
{
    for (uint32_t i = 0; i < BEST && best[i] < score; i++)
        best[i] = i + 1 < BEST && best[i + 1] < score ? best[i + 1] : score;
}

/* Returns how many matches were skipped. */
static uint32_t scores_compare(struct gf_match *match, const struct gf_scoring *scoring)
{
    static double plain[DOCS];
    struct gf_match_walk all = gf_match_walk(match);
    struct gf_hits *hits = match->hits;
    struct gf_contenders contenders;
    bool is_scored[DOCS] = {0};
    uint32_t doc, skipped = 0;
    double best[BEST];

    match->hits = NULL; /* every clause is asked */
    while (gf_match_next(&all, &doc))
        plain[doc] = gf_score(scoring, doc);
    match->hits = hits;

    for (uint32_t i = 0; i < BEST; i++)
        best[i] = -INFINITY;
    gf_contenders_init(&contenders, scoring, BEST);
    while (gf_contenders_next(&contenders, best[0], &doc)) {
        if (is_scored[doc] || !gf_match_has(match, doc) || gf_score(scoring, doc) != plain[doc])
            cr_assert_fail("document %u is wrong: %s", doc, line);
        is_scored[doc] = true;
        best_offer(best, plain[doc]);
    }
    gf_contenders_deinit(&contenders);
    for (all = gf_match_walk(match); gf_match_next(&all, &doc); skipped += !is_scored[doc])
        if (!is_scored[doc] && plain[doc] >= best[0])
            cr_assert_fail("document %u was skipped: %s", doc, line);
    return skipped;
}

static uint32_t line_compare(enum gf_scorer scorer)
{
    struct gf_work work = {.budget = gf_budget_unlimited(NULL)};
    struct gf_query_tree tree = {.work = &work,
                                 .options = {.schema = fixture.schema,
                                             .texts = GF_TEXT_FIELDS_ALL,
                                             .proximity.slop = GF_SLOP_ANY,
                                             .dialect = 2},
                                 .is_ranked = true};
    struct gf_match match;
    struct gf_scoring scoring = {.match = &match, .scorer = scorer};
    uint64_t *statistics;
    uint32_t skipped;

    cr_assert(gf_query_parse(&tree, gf_bytes_of(line)), "%s: %s", line, gf_work_error(&work));
    cr_assert(gf_match_init(&match, &tree, fixture.parts[0]));
    statistics = gf_work_alloc(&work, gf_score_statistics_count(&tree), sizeof(*statistics));
    gf_score_count(&match, (struct gf_match_filter){0}, statistics);
    gf_score_prepare(&scoring, statistics);
    cr_assert(gf_match_run(&match, (struct gf_match_filter){0}));
    skipped = scores_compare(&match, &scoring);
    gf_match_deinit(&match);
    gf_work_deinit(&work);
    return skipped;
}

static void queries_compare(uint32_t count)
{
    uint32_t skipped = 0;

    for (uint32_t i = 0; i < count; i++) {
        line[0] = '\0';
        clause_draw(below(3));
        skipped += line_compare(i % 3 ? GF_SCORER_BM25STD : below(GF_SCORER_DOCSCORE));
    }
    cr_expect_gt(skipped, count * DOCS / 10);
}

Test(query_score, the_best_are_those_of_scoring_all)
{
    documents_draw("i,SCORE,0.3," FIELDS);
    queries_compare(80);
    BEGIN("*");
    cr_expect_gt(line_compare(GF_SCORER_BM25STD), DOCS / 2);
    BEGIN("w0");
    for (uint32_t i = 0; i < 100; i++)
        ADD("|w%u", word());
    cr_expect_gt(line_compare(GF_SCORER_BM25STD), 0);
}

Test(query_score, also_where_documents_have_scores_of_their_own)
{
    documents_draw("i,SCORE_FIELD,n," FIELDS);
    queries_compare(40);
}

/* Each of 200 clauses for each of 1,000 matches would be 200,000 steps. */
Test(query_score, a_match_pays_only_for_its_own_terms)
{
    static const char *const lists[][4] = {
        {"river", "|r", "x", ""},
        {"river", "|r", "x*", ""},
        {"river", " ~r", "x", ""},
        {"river", "|r", "x", ",SCORER,TFIDF"},
        {"river (none", "|r", "x", "),SLOP,1"},
        {"river @g:{none", "|g", "", "}"},
    };

    query_fixture_init(&fixture, 1, "i," FIELDS);
    for (uint32_t i = 0; i < 1000; i++) {
        BEGIN("k%u,t,river r%ux,g,g%u", i, i % 200, i % 200);
        query_put(&fixture, line);
    }
    fixture.budget.steps_left = 50000;
    for (size_t i = 0; i < GF_COUNT(lists); i++) {
        BEGIN("%s", lists[i][0]);
        for (uint32_t n = 0; n < 200; n++)
            ADD("%s%u%s", lists[i][1], n, lists[i][2]);
        ADD("%s,DIALECT,2", lists[i][3]);
        cr_expect(strstr(query_run(&fixture, &gf_search_engine, gf_bytes_of(line)), ":1000\r"),
                  "%zu: %s", i, fixture.reply.data);
        ADD(",ADDSCORES,SORTBY,2,@__score,DESC");
        cr_expect(strstr(query_run(&fixture, &gf_aggregate_engine, gf_bytes_of(line)), ":1000\r"),
                  "%zu: %s", i, fixture.reply.data);
    }
}
