/* FT.SEARCH over several parts: what it costs, and what must not influence it. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "core/text.h"
#include "modules/search/wire.h"
#include "support/query_fixture.h"

#define SCHEMA "i,SCHEMA,t,TEXT,g,TAG,n,NUMERIC,v,VECTOR,FLAT,6,TYPE,INT8,DIM,3,DISTANCE_METRIC,L2"

static struct query_fixture fixture;

static void setup(void)
{
    query_fixture_init(&fixture, 3, SCHEMA);
}

static void teardown(void)
{
    query_fixture_deinit(&fixture);
}

TestSuite(search_find, .init = setup, .fini = teardown);

static void fill(struct query_fixture *filled, const char *prefix, int count)
{
    static const char *const texts[] = {"red", "red fox", "foxes fox dog", "dog and red red fox"};
    char line[128];

    for (int i = 0; i < count; i++) {
        (void)snprintf(line, sizeof(line), "%s%d,t,%s,g,%s%d,n,%d,v,%03d", prefix, i, texts[i % 4],
                       prefix, i % 2, i, i);
        query_put(filled, line);
    }
}

static void expect_reply(const char *line, const char *piece)
{
    const char *reply = query_run(&fixture, &gf_search_engine, gf_bytes_of(line));

    cr_expect(strstr(reply, piece), "%s: %s", line, reply);
}

Test(search_find, neither_parts_nor_hidden_keys_change_a_reply)
{
    static const char *const lines[] = {
        "red | fo*,WITHSCORES",
        "red fox,WITHSCORES,SCORER,TFIDF,LIMIT,3,4",
        "-dog,SORTBY,g,DESC,WITHSORTKEYS",
        "@n:[3 20],SORTBY,n",
        "*,INKEYS,2,k1,secret1",
        "fox=>[KNN 3 @v $v],PARAMS,2,v,000,DIALECT,2,SORTBY,n,DESC",
    };
    struct query_fixture plain;

    query_fixture_init(&plain, 1, SCHEMA);
    fill(&plain, "k", 30);
    fill(&fixture, "secret", 11);
    fill(&fixture, "k", 30);
    fixture.hidden = "secret";
    for (size_t i = 0; i < GF_COUNT(lines); i++) {
        cr_assert_eq(query_run(&plain, &gf_search_engine, gf_bytes_of(lines[i]))[0], '*');
        expect_reply(lines[i], plain.reply.data);
    }
    cr_expect_str_eq(query_run(&fixture, &gf_tagvals_engine, GF_BYTES("g")),
                     "*2\r\n$2\r\nk0\r\n$2\r\nk1\r\n");
    query_fixture_deinit(&plain);
}

Test(search_find, ties_do_not_depend_on_parts_or_on_the_order_of_writes)
{
    static const char *const lines[] = {
        "*",
        "*,LIMIT,290,20",
        "@g:{g1},LIMIT,1,2",
        "@g:{g1},LIMIT,5,9",
        "@n:[1 1],LIMIT,7,5",
        "red,LIMIT,20,5",
        "*,SORTBY,n,LIMIT,20,5",
        "*=>[KNN 5 @v $v],PARAMS,2,v,000,DIALECT,2",
    };
    struct query_fixture plain;
    char line[64];

    query_fixture_init(&plain, 1, SCHEMA);
    for (int i = 0; i < 600; i++) {
        int n = i < 300 ? i : 599 - i;

        (void)snprintf(line, sizeof(line), "k%d,t,red,g,g%d,n,%d,v,00%d", n, n % 17, n % 2, n > 1);
        query_put(i < 300 ? &plain : &fixture, line);
    }
    for (size_t i = 0; i < GF_COUNT(lines); i++) {
        cr_assert_eq(query_run(&plain, &gf_search_engine, gf_bytes_of(lines[i]))[0], '*');
        expect_reply(lines[i], plain.reply.data);
    }
    query_fixture_deinit(&plain);
}

static uint32_t old_rows_count;

/* Replaces the answer of the part with 20 matches: release 0.2.0 sends its oldest rows. */
static void answer_as_before(struct query_fixture *asked, struct gf_buf *bytes)
{
    struct gf_work work = {.budget = asked->budget};
    struct gf_search_wire wire = {&work, bytes};

    if (bytes->size == 0 || bytes->data[0] != 20)
        return;
    bytes->size = 1;
    gf_search_put_u64(&wire, old_rows_count);
    for (uint32_t i = 0; i < old_rows_count; i++) {
        gf_search_put_bytes(&wire, (struct gf_bytes){(char[]){'o', (char)('a' + i)}, 2});
        gf_search_put_u64(&wire, 0);
    }
}

Test(search_find, pages_fit_together_beside_an_older_node)
{
    char line[32], seen[50][32];

    fill(&fixture, "k", 50);
    fixture.damage = answer_as_before;
    for (uint32_t i = 0; i < 50; i++) {
        old_rows_count = i < 20 ? i + 1 : 20;
        (void)snprintf(line, sizeof(line), "*,NOCONTENT,LIMIT,%u,1", i);
        expect_reply(line, "*2\r\n:50");
        (void)snprintf(seen[i], sizeof(seen[i]), "%s", fixture.reply.data);
        for (uint32_t earlier = 0; earlier < i; earlier++)
            cr_assert_str_neq(seen[earlier], seen[i]);
    }
    expect_reply("*,NOCONTENT,LIMIT,0,50", "\not\r");
}

Test(search_find, a_page_costs_little_however_many_match)
{
    fill(&fixture, "k", 900);
    expect_reply("*,SORTBY,n,LIMIT,500,2", "k501");
    cr_expect(fixture.rounds == 2 && fixture.loads == 2);
    expect_reply("@g:{k0}", ":450");
    cr_expect(fixture.rounds == 1 && fixture.loads == 13); /* three in vain, to save a round */

    fixture.budget.steps_left = 120;
    expect_reply("-@g:{k0},LIMIT,0,1", ":450");
    expect_reply("@n:[100 inf],LIMIT,0,1", ":800");
    expect_reply("@n:[0 700],SORTBY,n,DESC,LIMIT,0,1", "k700");
    expect_reply("red,LIMIT,0,0", ":675");
    expect_reply("red,LIMIT,0,1", "too much work");
}

Test(search_find, an_unsorted_page_of_sparse_matches_reads_few_keys)
{
    char line[64];

    for (int i = 0; i < 3000; i++) {
        (void)snprintf(line, sizeof(line), "k%d_,g,g%d,n,%d", i, i % 30, i % 30);
        query_put(&fixture, line);
    }
    fixture.budget.steps_left = 150; /* ten of the first 300 match */
    expect_reply("@g:{g7},NOCONTENT", "*11\r\n:100\r\n");
    expect_reply("@n:[7 7],NOCONTENT", "*11\r\n:100\r\n");
}

Test(search_find, a_limited_user_pays_for_each_key_only_once)
{
    fill(&fixture, "k", 900);
    fixture.hidden = "k1";
    expect_reply("*", ":789");
    query_put(&fixture, "k1000,t,rare");
    query_put(&fixture, "k2000,t,rare");
    fixture.budget.steps_left = 120;
    expect_reply("*,LIMIT,0,1", ":790");
    expect_reply("rare", ":1\r\n$5\r\nk2000");
}

Test(search_find, a_limited_user_walks_the_graph)
{
    static const char *const queries[] = {
        "*=>[KNN 3 @v $v]",
        "*=>[KNN 3 @v $v EF_RUNTIME 1]",
        "@v:[VECTOR_RANGE 1 $v]",
    };
    char line[128];

    query_fixture_deinit(&fixture);
    query_fixture_init(&fixture, 1,
                       "i,SCHEMA,v,VECTOR,HNSW,12,TYPE,INT8,DIM,2,DISTANCE_METRIC,L2,"
                       "M,8,EF_CONSTRUCTION,16,EF_RUNTIME,10");
    for (int i = 0; i < 40 * 40; i++) {
        (void)snprintf(line, sizeof(line), "%c%d,v,%c%c", "kh"[i % 2], i, '0' + i / 40,
                       '0' + i % 40);
        query_put(&fixture, line);
    }
    fixture.hidden = "h";
    expect_reply("*", ":800");
    fixture.budget.steps_left = 1200; /* a scan takes two for each vector */
    for (size_t i = 0; i < GF_COUNT(queries); i++) {
        (void)snprintf(line, sizeof(line), "%s,PARAMS,2,v,44,DIALECT,2,NOCONTENT", queries[i]);
        expect_reply(line, "*4\r\n:3\r\n");
        expect_reply(line, "k124");
        expect_reply(line, "k164");
        expect_reply(line, "k204");
    }
}

Test(search_find, a_key_that_goes_after_the_match_is_left_out)
{
    fill(&fixture, "k", 3);
    exec_run(&fixture.exec, "DEL k0");
    exec_run(&fixture.exec, "SET k1 text");
    expect_reply("*,RETURN,1,n", "*3\r\n:1\r\n$2\r\nk2\r\n*2\r\n$1\r\nn\r\n$1\r\n2\r\n");
}

Test(search_find, a_value_that_is_newer_than_the_index_must_still_match)
{
    fill(&fixture, "k", 2);
    exec_run(&fixture.exec, "HSET k0 t blue");
    exec_run(&fixture.exec, "HSET k1 n 7");
    fixture.is_stale = true;
    expect_reply("red,RETURN,1,n", "*3\r\n:1\r\n$2\r\nk1\r\n*2\r\n$1\r\nn\r\n$1\r\n7\r\n");
}

Test(search_find, a_page_is_ordered_by_the_numbers_that_it_shows)
{
    fill(&fixture, "k", 2);
    exec_run(&fixture.exec, "HSET k0 n 7");
    fixture.is_stale = true;
    expect_reply("*,SORTBY,n", ":2\r\n$2\r\nk1");
    expect_reply("*,SORTBY,n,DESC,RETURN,3,n,AS,x,WITHSORTKEYS", ":2\r\n$2\r\nk0\r\n$2\r\n#7");
    expect_reply("*,SORTBY,v,RETURN,3,n,AS,v", ":2\r\n$2\r\nk0");
}

Test(search_find, long_tags_differ_by_their_ends)
{
    char line[5100];

    for (int i = 0; i < 2; i++) {
        (void)snprintf(line, sizeof(line), "k%d,g,%05000d", i, i);
        query_put(&fixture, line);
    }
    (void)snprintf(line, sizeof(line), "@g:{%05000d},NOCONTENT", 1);
    expect_reply(line, ":1\r\n$2\r\nk1");
}

Test(search_find, the_last_return_counts)
{
    fill(&fixture, "k", 1);
    expect_reply("*,RETURN,0,RETURN,1,n", "k0\r\n*2\r\n$1\r\nn");
    expect_reply("*,RETURN,1,g,RETURN,1,n", "k0\r\n*2\r\n$1\r\nn");
    expect_reply("*,RETURN,1,g,RETURN,0", "*2\r\n:1");
    expect_reply("*,NOCONTENT,RETURN,1,g", "*2\r\n:1");
}

Test(search_find, a_named_scorer_also_scores_a_query_without_words)
{
    fill(&fixture, "k", 2);
    expect_reply("*,WITHSCORES,SCORER,BM25STD", "\n1.15789");
    expect_reply("@g:{k0},WITHSCORES,SCORER,BM25STD", "\n0.80259");
    expect_reply("@n:[0 0],WITHSCORES,SCORER,BM25STD", "k0\r\n$1\r\n0\r");
}

Test(search_find, scores_that_are_asked_for_are_those_of_the_default_scorer)
{
    fill(&fixture, "k", 2);
    expect_reply("*,WITHSCORES", "\n1.15789");
    expect_reply("@g:{k0},WITHSCORES", "\n0.80259");
}

Test(search_find, a_few_matches_go_by_key_on_any_page)
{
    char line[32], row[32];

    for (int i = 9; i >= 0; i--) {
        (void)snprintf(line, sizeof(line), "k%d,n,1", i);
        query_put(&fixture, line);
    }
    for (int i = 0; i < 10; i++) {
        (void)snprintf(line, sizeof(line), "*,LIMIT,%d,1", i);
        (void)snprintf(row, sizeof(row), "*3\r\n:10\r\n$2\r\nk%d\r\n*2", i);
        expect_reply(line, row);
    }
}

Test(search_find, the_key_can_be_returned_as_a_field)
{
    fill(&fixture, "k", 1);
    expect_reply("*,RETURN,3,__key,AS,id", "id\r\n$2\r\nk0");
}

Test(search_find, a_whole_number_may_have_a_point)
{
    fill(&fixture, "k", 2);
    expect_reply("*,TIMEOUT,500.0,LIMIT,1.0,1e1", "k1");
    expect_reply("*,LIMIT,0,1.5", "LIMIT needs");
    expect_reply("*,TIMEOUT,1e19", "Could not convert");
    expect_reply("*,TIMEOUT", "none provided");
}

static void write_between_rounds(struct query_fixture *written, struct gf_buf *bytes)
{
    (void)bytes;
    if (written->rounds == 2)
        query_put(written, "k100,n,-1");
}

Test(search_find, a_key_of_a_deep_page_must_still_match)
{
    fill(&fixture, "k", 150);
    fixture.damage = write_between_rounds;
    expect_reply("@n:[0 inf],SORTBY,n,LIMIT,100,2", "*3\r\n:149\r\n$4\r\nk101");
}

Test(search_find, words_are_marked_and_fragments_cut)
{
    query_put(&fixture, "k,t,One Fox; two three four five six foxes ran!,g,fox");
    expect_reply("fox (r* | -six),HIGHLIGHT,TAGS,[,]",
                 "One [Fox]; two three four five six [foxes] [ran]!\r\n$1\r\ng\r\n$3\r\nfox");
    expect_reply("fox,SUMMARIZE,LEN,3,HIGHLIGHT",
                 "\nOne <b>Fox</b>; two... six <b>foxes</b> ran... ");
    expect_reply("*,SUMMARIZE,FIELDS,1,t,LEN,2", "\nOne Fox\r");
}

Test(search_find, wrong_options_are_refused)
{
    expect_reply("*,LIMIT,0", "LIMIT needs two numeric arguments");
    expect_reply("*,LIMIT,0,1000001", "LIMIT exceeds maximum of 1000000");
    expect_reply("*,RETURN,2,n", "Bad arguments for RETURN");
    expect_reply("*,RETURN,2,n,AS", "must be accompanied with NAME");
    expect_reply("*,SORTBY,x", "Property `x` not loaded nor in schema");
    expect_reply("*,PARAMS,4,a,1,a,2", "Duplicate parameter `a`");
    expect_reply("*,DIALECT,5", "DIALECT requires");
    expect_reply("*,EXPLAINSCORE", "Unknown argument `EXPLAINSCORE` at position 1");
}
