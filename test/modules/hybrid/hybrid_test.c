/* FT.HYBRID over three parts: scores, rows, mistakes and limits. e2e/hybrid.py has a model. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "modules/hybrid/hybrid.h"
#include "support/aggregate_fixture.h"

/* By text: k3, k2. By vector: k1, k2, k3, k4, at the distances 0, 1, 4 and 9. */
#define BOTH "SEARCH fish VSIM @v a "

static struct query_fixture fixture;

static void setup(void)
{
    query_fixture_init(&fixture, QUERY_PARTS_MAX,
                       "i,SCHEMA,w,TEXT,n,NUMERIC,g,TAG,"
                       "v,VECTOR,FLAT,6,TYPE,UINT8,DIM,1,DISTANCE_METRIC,L2,"
                       "u,VECTOR,FLAT,6,TYPE,UINT8,DIM,2,DISTANCE_METRIC,L2");
    fixture.separator = ' ';
    query_put(&fixture, "k1,w,cat cat,n,1,g,x,v,a,u,$\1");
    query_put(&fixture, "k2,w,fish cat,n,2,g,y,v,b");
    query_put(&fixture, "k3,w,fish fish,n,3,g,x,v,c");
    query_put(&fixture, "k4,w,dog dog,n,4,g,x,v,d");
}

static void teardown(void)
{
    query_fixture_deinit(&fixture);
}

TestSuite(hybrid, .init = setup, .fini = teardown);

static const char *run(const char *line)
{
    return aggregate_format(&fixture, query_run(&fixture, &gf_hybrid_engine, gf_bytes_of(line)));
}

/* The reply or the error contains `part`. */
static void expect(const char *line, const char *part)
{
    const char *got = run(line);

    cr_expect(strstr(got, part), "%s\n gives %s\n lacks %s", line, got, part);
}

Test(hybrid, rrf_adds_the_reciprocal_ranks)
{
    expect(BOTH "COMBINE RRF 2 CONSTANT 0",
           "[total_results 4 results [[__key k3 __score 1.33333333333] [__key k1 __score 1] "
           "[__key k2 __score 1] [__key k4 __score 0.25]] warnings [] execution_time 0]");
    expect(BOTH "COMBINE RRF 2 WINDOW 1",
           "[[__key k1 __score 0.016393442623] [__key k3 __score 0.016393442623]]");
}

Test(hybrid, linear_weighs_the_scores)
{
    expect("SEARCH fish SCORER BM25STD.NORM YIELD_SCORE_AS t VSIM @v a YIELD_SCORE_AS s "
           "COMBINE LINEAR 6 ALPHA 1 BETA 10 YIELD_SCORE_AS f FILTER @s!=0.5",
           "[[s 1 __key k1 f 10] [t 1 s 0.2 __key k3 f 3] [s 0.1 __key k4 f 1]]");
    expect("SEARCH dog SCORER DOCSCORE VSIM @v a KNN 2 K 1 COMBINE LINEAR 0",
           "[[__key k1 __score 0.7] [__key k4 __score 0.3]]");
}

Test(hybrid, tags_match_but_do_not_score)
{
    expect("SEARCH @g:{x|y} VSIM @v a KNN 2 K 1 COMBINE LINEAR 0 LIMIT 0 2",
           "4 results [[__key k1 __score 0.7] [__key k2 __score 0]]");
    expect("SEARCH (fish)(@g:{x}) SCORER DISMAX VSIM @v a COMBINE LINEAR 4 ALPHA 1 BETA 0",
           "[[__key k3 __score 2]");
}

Test(hybrid, every_spelling_of_the_clients_is_read)
{
    expect("2 search none vsim @v $p knn 8 EF_RUNTIME 5 k 1 SHARD_K_RATIO 0.5 YIELD_SCORE_AS s "
           "filter 5 @g:{$g} POLICY BATCHES BATCH_SIZE 9 NOSORT LOAD 1 @n TIMEOUT 5.0 "
           "COMBINE RRF 2 CONSTANT 1 YIELD_SCORE_AS __score PARAMS 4 p a g y",
           "[[s 0.5 __score 0.5 n 2]]");
    expect("SEARCH none VSIM @v a RANGE 4 RADIUS 4 EPSILON 0.1 FILTER @g:{x} POLICY ADHOC LOAD 1 n",
           "[[n 1] [n 3]]");
    expect("SEARCH the VSIM @u $\1 LOAD 1 n", "[[n 1]]");
}

Test(hybrid, stages_get_the_candidates_in_fused_order)
{
    expect(BOTH "LOAD 6 @__key AS k @__score AS s LIMIT 3 1", "4 results [[k k4 s 0.015625]]");
    expect(BOTH "LOAD * LIMIT 0 1", "[[w fish fish n 3 g x v c]]");
    expect(BOTH "LOAD 0 FILTER @n<3 LIMIT 0 1", "2 results [[n 2]]");
    expect(BOTH "LOAD 0 SORTBY 1 @__score LIMIT 0 1", "4 results [[__score 0.015625]]");
    expect(BOTH "GROUPBY 1 @g REDUCE SUM 1 @n AS s", "2 results [[g x s 8] [g y s 2]]");
    expect(BOTH "LIMIT 0 2 GROUPBY 0 REDUCE SUM 1 @n AS s", "1 results [[s 5]]");
    expect(BOTH "LOAD 0 APPLY matched_terms() AS m LIMIT 0 1", "[[m [fish]]]");
    expect(BOTH "LIMIT 0 0", "4 results []");
    expect("SEARCH none VSIM @v a FILTER none LOAD *", "0 results []");
}

Test(hybrid, a_row_that_lacks_a_needed_score_is_left_out_with_a_warning)
{
    expect("SEARCH dog SCORER DOCSCORE YIELD_SCORE_AS t VSIM @v a LOAD 0 APPLY @t*2 AS x",
           "[[t 1 x 2]] warnings [Could not find");
    expect("SEARCH dog SCORER DOCSCORE YIELD_SCORE_AS t VSIM @v a LOAD 0 "
           "APPLY case(exists(@t),@t,0) AS x",
           "[[t 1 x 1] [x 0] [x 0] [x 0]] warnings []");
}

Test(hybrid, only_documents_that_can_reach_the_reply_are_loaded)
{
    run(BOTH "APPLY @__score*2 AS x");
    cr_expect(fixture.rounds == 3 && fixture.loads == 0);
    run(BOTH "LOAD * LIMIT 0 2");
    cr_expect(fixture.rounds == 4 && fixture.loads == 2);
}

Test(hybrid, hidden_keys_change_nothing)
{
    const char *line = BOTH "KNN 2 K 2 COMBINE LINEAR 0 LOAD 2 @__score @n";
    char before[256];

    (void)snprintf(before, sizeof(before), "%s", run(line));
    query_put(&fixture, "h1,w,fish,v,a");
    cr_expect_str_neq(run(line), before);
    fixture.hidden = "h";
    cr_expect_str_eq(run(line), before);
}

Test(hybrid, a_document_that_no_longer_matches_is_left_out)
{
    exec_run(&fixture.exec, "HSET k1 g y");
    exec_run(&fixture.exec, "HSET k3 g y");
    exec_run(&fixture.exec, "DEL k2");
    fixture.is_stale = true;
    expect(BOTH "FILTER @g:{x} LOAD 1 @n", "2 results [[n 3] [n 4]]");
}

/* All are in one part, and arrive in the reverse order of their keys. */
Test(hybrid, ties_go_by_key)
{
    query_put(&fixture, "c0,w,twin,g,t,v,z");
    query_put(&fixture, "b0,w,twin,g,t,v,z");
    query_put(&fixture, "a0,w,twin,g,t,v,z");
    expect("SEARCH twin VSIM @v z COMBINE RRF 4 WINDOW 1 CONSTANT 0", "[[__key a0 __score 2]]");
    expect(
        "SEARCH @g:{t} SCORER TFIDF VSIM @v z RANGE 2 RADIUS 0 COMBINE RRF 4 WINDOW 1 CONSTANT 0",
        "[[__key a0 __score 2]]");
}

Test(hybrid, mistakes_are_named)
{
    static const char *const cases[][2] = {
        {"VSIM @v a", "SEARCH must follow"},
        {"SEARCH", "for SEARCH: Expected an argument"},
        {"SEARCH fish", "Missing required argument VSIM"},
        {"SEARCH big fish VSIM @v a", "`fish` in SEARCH"},
        {"SEARCH ( VSIM @v a", "Syntax error"},
        {"SEARCH fish SCORER x VSIM @v a", "No such scorer x"},
        {"SEARCH fish VSIM v a", "must begin with @"},
        {"SEARCH fish VSIM @n a", "`n` is not a VECTOR field"},
        {"SEARCH fish VSIM @v", "for VSIM: Expected an argument"},
        {"SEARCH fish VSIM @v ab", "blob size (2)"},
        {"SEARCH fish VSIM @u $p", "No such parameter `p`"},
        {BOTH "FILTER *=>[KNN\t1\t@v\t$p] PARAMS 2 p a", "not allowed in FT.HYBRID VSIM FILTER"},
        {BOTH "KNN K 1", "for KNN: Expected a count"},
        {BOTH "KNN 4 K 1", "for KNN: Expected a count"},
        {BOTH "KNN 1 K 1", "for K: Expected an argument"},
        {BOTH "KNN 0", "Missing required argument K"},
        {BOTH "KNN 2 K 1.5", "for K: Expected an integer"},
        {BOTH "KNN 4 K 1 K 2", "Duplicate K"},
        {BOTH "KNN 2 RADIUS 1", "`RADIUS` in KNN"},
        {BOTH "KNN 2 K 1 RANGE 2 RADIUS 1", "`RANGE` in FT.HYBRID"},
        {BOTH "RANGE 2 EPSILON 1", "Missing required argument RADIUS"},
        {BOTH "RANGE 2 RADIUS -1", "not negative"},
        {BOTH "FILTER 0", "for FILTER: Expected an argument"},
        {BOTH "FILTER 2 * x", "`x` in FILTER"},
        {BOTH "FILTER * POLICY x", "ADHOC or BATCHES"},
        {BOTH "YIELD_SCORE_AS n", "already exists in schema"},
        {BOTH "YIELD_SCORE_AS  NOSORT", "Expected a name"},
        {BOTH "YIELD_SCORE_AS s COMBINE RRF 0 YIELD_SCORE_AS s", "more than once"},
        {BOTH "COMBINE MAX 0", "RRF or LINEAR"},
        {BOTH "COMBINE RRF 0 COMBINE RRF 0", "Duplicate COMBINE"},
        {BOTH "COMBINE RRF 2 WINDOW 0", "from 1 to 1000000"},
        {BOTH "COMBINE RRF 2 WINDOW 1e10", "from 1 to 1000000"},
        {BOTH "COMBINE LINEAR 2 ALPHA 1", "both ALPHA and BETA"},
        {BOTH "COMBINE LINEAR 4 ALPHA 1 BETA inf", "finite"},
        {BOTH "NOSORT SORTBY 1 @n", "NOSORT is not allowed"},
        {BOTH "SORTBY 1 @x", "`x` not loaded"},
        {BOTH "SORTBY 1 @", "`` not loaded"},
        {BOTH "LIMIT 0 -1", "for LIMIT"},
        {BOTH "TIMEOUT -1", "TIMEOUT requires"},
        {BOTH "WITHCURSOR", "`WITHCURSOR` in FT.HYBRID"},
    };

    for (size_t i = 0; i < GF_COUNT(cases); i++)
        expect(cases[i][0], cases[i][1]);
}

Test(hybrid, a_budget_that_ends_anywhere_gives_an_error_or_the_whole_reply)
{
    const char *line = BOTH "FILTER @g:{x} LOAD 1 @n SORTBY 1 @n";

    for (fixture.budget.steps_left = 0; *run(line) != '['; fixture.budget.steps_left++)
        cr_assert(fixture.budget.steps_left < 10000);
    expect(line, "4 results [[n 1] [n 2] [n 3] [n 4]]");
    fixture.budget = gf_budget_unlimited(NULL);
    for (fixture.budget.bytes_left = 0; *run(line) != '['; fixture.budget.bytes_left += 64)
        cr_assert(fixture.budget.bytes_left < 1 << 20);
    expect(line, "4 results [[n 1] [n 2] [n 3] [n 4]]");
}
