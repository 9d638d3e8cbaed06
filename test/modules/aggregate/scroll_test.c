/* A cursor's result in steps, and the order of rows on any number of parts. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/text.h"
#include "modules/index/synonyms.h"
#include "support/aggregate_fixture.h"

static struct query_fixture fixture;
static struct gf_scroll scroll;
static struct gf_buf expected, rows;

static void teardown(void)
{
    query_fixture_deinit(&fixture);
    gf_scroll_deinit(&scroll);
    gf_buf_deinit(&expected);
    gf_buf_deinit(&rows);
}

TestSuite(scroll, .fini = teardown);

/* Appends the rows of a reply, and returns its total. */
static uint64_t rows_add(struct gf_buf *buf, const char *reply)
{
    char *first;
    uint64_t total = strtoull(reply + 1, &first, 10);

    if (*reply != '[')
        cr_assert_fail("%s", reply);
    gf_buf_add(buf, (struct gf_bytes){first, strlen(first) - 1});
    return total;
}

static uint64_t whole_run(const char *line)
{
    gf_scroll_deinit(&scroll);
    scroll = (struct gf_scroll){0};
    expected.size = rows.size = 0;
    return rows_add(&expected, aggregate_run(&fixture, gf_bytes_of(line)));
}

static uint64_t step_run(const char *line, uint64_t room_size)
{
    char text[256];

    snprintf(text, sizeof(text), "%s WITHCURSOR COUNT 2", line);
    return rows_add(&rows, aggregate_step(&fixture, &scroll, room_size, gf_bytes_of(text)));
}

static void expect_same_rows(const char *line)
{
    cr_expect(gf_bytes_equal(gf_buf_bytes(&rows), gf_buf_bytes(&expected)), "%s: %.*s", line,
              GF_WORK_QUOTE(rows));
}

static void parts_change(uint32_t parts_count, uint32_t documents_count)
{
    query_fixture_deinit(&fixture);
    aggregate_fixture_init_parts(&fixture, documents_count, parts_count);
}

static const char *const lines[] = {
    "* LOAD *",
    "@g:{G0|G2} LOAD 1 __key LIMIT 7 11",
    "* FILTER @n%4==1 APPLY @n*2 AS x LIMIT 2 5 FILTER @x!=42",
    "* FILTER @n>20 WITHCOUNT",
    "* APPLY @odd+1 AS x LIMIT 3 20",
    "* INKEYS 4 k3 k4 k20 none LOAD 1 n",
    "* LOAD 1 n SORTBY 2 @s DESC LIMIT 4 30",
    "* LOAD * SORTBY 4 @odd DESC @__key ASC MAX 99",
    "* FILTER @n>3 APPLY @n%5 AS n LOAD 1 __key SORTBY 3 @g @n DESC MAX 99",
    "word1|common ADDSCORES LOAD 1 n SORTBY 2 @__score DESC MAX 99 APPLY matched_terms() AS t",
    "nothing LOAD *",
};

Test(scroll, steps_give_the_whole_result_while_documents_move)
{
    aggregate_fixture_init(&fixture, 40);
    for (size_t i = 0; i < 2 * GF_COUNT(lines); i++) {
        uint64_t total = whole_run(lines[i / 2]), last_total = 0;

        for (uint32_t step = 0; !scroll.has_ended; step++) {
            if (step % 8 == 2)
                parts_change(1 + step % 3, 40);
            last_total = step_run(lines[i / 2], i % 2 ? 5000 : 1 << 20);
        }
        expect_same_rows(lines[i / 2]);
        cr_expect_eq(last_total, total, "%s", lines[i / 2]);
    }
}

Test(scroll, pages_do_not_depend_on_the_parts)
{
    static const char *const heads[] = {"* LOAD 1 n", "* FILTER @n>4", "* APPLY @odd AS x",
                                        "* GROUPBY 2 @g @odd"};
    char line[128];

    aggregate_fixture_init(&fixture, 40);
    for (size_t i = 0; i < GF_COUNT(heads); i++) {
        whole_run(heads[i]);
        for (uint32_t page = 0; page < 4; page++) {
            parts_change(1 + page % 3, 40);
            snprintf(line, sizeof(line), "%s LIMIT %u 10", heads[i], 10 * page);
            rows_add(&rows, aggregate_run(&fixture, gf_bytes_of(line)));
        }
        expect_same_rows(heads[i]);
    }
}

/* Other documents change the statistics, and so they would change every score. */
Test(scroll, writes_do_not_move_a_position_among_scores)
{
    const char *line = "word1 ADDSCORES LOAD 1 n SORTBY 2 @__score DESC MAX 99";
    char other[64];

    aggregate_fixture_init_parts(&fixture, 40, 1);
    whole_run(line);
    for (uint32_t step = 0; !scroll.has_ended; step++) {
        step_run(line, 2000);
        snprintf(other, sizeof(other), "other%u,w,else", step);
        query_put(&fixture, other);
    }
    expect_same_rows(line);
}

Test(scroll, a_listed_document_that_no_longer_matches_has_no_row)
{
    aggregate_fixture_init(&fixture, 8);
    step_run("word1 LOAD 1 n", 1 << 20);
    query_put(&fixture, "k3,w,else");
    exec_run(&fixture.exec, "DEL k5");
    while (!scroll.has_ended)
        step_run("word1 LOAD 1 n", 1 << 20);
    gf_buf_add_text(&expected, " [n 1] [n 7]");
    expect_same_rows("word1");
}

Test(scroll, a_result_may_exceed_the_memory_of_a_query)
{
    static const char *const large[] = {"* LOAD *", "* LOAD * SORTBY 2 @n DESC MAX 9999",
                                        "* APPLY @n+@n AS x LOAD * SORTBY 2 @g @x MAX 9999"};
    enum { COUNT = 2000, SIZE = 100000 };

    aggregate_fixture_init_parts(&fixture, COUNT, 1);
    for (size_t i = 0; i < GF_COUNT(large); i++) {
        uint64_t loads = 0, size_max = 0;

        fixture.budget.bytes_left = INT64_MAX;
        whole_run(large[i]);
        fixture.budget.bytes_left = SIZE;
        cr_expect(strstr(aggregate_run(&fixture, gf_bytes_of(large[i])), "too much memory"));
        while (!scroll.has_ended) {
            step_run(large[i], SIZE);
            loads += fixture.loads;
            size_max = gf_scroll_size(&scroll) > size_max ? gf_scroll_size(&scroll) : size_max;
        }
        expect_same_rows(large[i]);
        cr_expect_lt(size_max, SIZE / 4);
        cr_expect(strstr(large[i], "@g") || loads < COUNT * 3 / 2);
    }
}

Test(scroll, passes_give_the_whole_result_while_documents_move)
{
    static const char *const grouped[] = {
        "* GROUPBY 2 @odd @g REDUCE SUM 1 n REDUCE FIRST_VALUE 1 n WITHCOUNT",
        "* APPLY split(@w,'o') AS l GROUPBY 2 @l @odd REDUCE QUANTILE 2 n 0.5 LIMIT 3 20 WITHCOUNT",
        "* GROUPBY 2 @g @odd SORTBY 2 @odd DESC MAX 99",
        "* GROUPBY 1 @n REDUCE MAX 1 odd AS x FILTER @n>2 SORTBY 2 @x DESC LIMIT 2 15 FILTER @n<19",
        "* GROUPBY 1 @n APPLY @n%2 AS n SORTBY 1 @n MAX 99",
        "* GROUPBY 1 @n APPLY @n%11 AS m GROUPBY 1 @m REDUCE FIRST_VALUE 1 n REDUCE COUNT 0",
        "* SORTBY 2 @n DESC LIMIT 2 17 GROUPBY 1 @g REDUCE FIRST_VALUE 1 n AS x SORTBY 1 @x",
        "* SORTBY 2 @n DESC MAX 9 GROUPBY 1 @n LIMIT 0 3 WITHCOUNT",
        "* GROUPBY 1 @n APPLY 9-@n%5 AS m GROUPBY 1 @m",
        "* LIMIT 3 15 GROUPBY 0 REDUCE SUM 1 n",
        "word1|common ADDSCORES GROUPBY 2 @__score @n",
        "* GROUPBY 1 @n LIMIT 0 0",
        "* GROUPBY 0",
        "nothing GROUPBY 1 @n",
    };

    aggregate_fixture_init(&fixture, 24);
    for (size_t i = 0; i < 2 * GF_COUNT(grouped); i++) {
        uint64_t total = whole_run(grouped[i / 2]), last_total = 0;

        for (uint32_t step = 0; !scroll.has_ended; step++) {
            if (step % 16 == 2)
                parts_change(1 + step % 3, 24);
            last_total = step_run(grouped[i / 2], i % 2 ? 600 : 1 << 20);
        }
        expect_same_rows(grouped[i / 2]);
        cr_expect_eq(last_total, total, "%s", grouped[i / 2]);
    }
}

Test(scroll, groups_may_exceed_the_memory_of_a_query)
{
    const char *line = "* GROUPBY 1 @n REDUCE TOLIST 1 w REDUCE AVG 1 n SORTBY 2 @n DESC MAX 9999";
    enum { COUNT = 1000, SIZE = 100000 };
    uint64_t loads = 0;

    aggregate_fixture_init_parts(&fixture, COUNT, 2);
    whole_run(line);
    fixture.budget.bytes_left = SIZE;
    cr_expect(strstr(aggregate_run(&fixture, gf_bytes_of(line)), "too much memory"));
    while (!scroll.has_ended) {
        step_run(line, SIZE);
        loads += fixture.loads;
        cr_assert_lt(gf_scroll_size(&scroll), SIZE / 3);
    }
    expect_same_rows(line);
    cr_expect_lt(loads, 30 * COUNT);
}

static uint64_t pauses_count;

static void pause_count(struct gf_pace *pace)
{
    pauses_count++;
    pace->left = 100;
}

Test(scroll, small_portions_cost_about_as_much_as_the_whole)
{
    const char *line = "common LOAD * SORTBY 1 @s MAX 9999";
    struct gf_pace pace = {.pause = pause_count};
    uint64_t whole_count;

    aggregate_fixture_init(&fixture, 2000);
    fixture.budget.pace = &pace;
    whole_run(line);
    whole_count = pauses_count;
    while (!scroll.has_ended)
        step_run(line, 4 << 20);
    expect_same_rows(line);
    cr_expect_lt(pauses_count - whole_count, 2 * whole_count);
}

/* Each list looks at all matches. */
Test(scroll, a_list_takes_little_more_room_than_its_keys)
{
    uint64_t lists_count = 0;

    aggregate_fixture_init(&fixture, 3000);
    whole_run("* LOAD 1 n");
    while (!scroll.has_ended) {
        lists_count += scroll.keys_offset == scroll.keys.size;
        step_run("* LOAD 1 n", 64000);
    }
    expect_same_rows("*");
    cr_expect_leq(lists_count, 5);
}

static size_t answer_size;

static void answer_measure(struct query_fixture *unused, struct gf_buf *answer)
{
    (void)unused;
    answer_size = answer->size;
}

Test(scroll, where_there_is_none_late_rows_go_without_keys)
{
    size_t keyed_size;

    aggregate_fixture_init_parts(&fixture, 2400, 2);
    fixture.damage = answer_measure;
    whole_run("* LOAD 1 n");
    keyed_size = answer_size;
    cr_expect_str_eq(
        aggregate_run(&fixture, GF_BYTES("* LIMIT 0 2400 GROUPBY 0 REDUCE SUM 1 @n AS x")),
        "[1 [x 2878800]]");
    cr_expect_lt(answer_size, keyed_size);
}

Test(scroll, a_filter_that_few_pass_does_not_sort_all_matches)
{
    const char *line = "* FILTER @n%1000==999||@n==998 FILTER @odd+1 LOAD 1 __key";
    struct gf_pace pace = {.pause = pause_count};
    uint64_t scan_count;

    aggregate_fixture_init_parts(&fixture, 6000, 1);
    fixture.budget.pace = &pace;
    fixture.budget.bytes_left = 600000;
    whole_run("* FILTER @n%1000==999||@n==998 FILTER exists(@odd) LOAD 1 __key SORTBY 1 @__key");
    scan_count = pauses_count;
    pauses_count = 0;
    rows_add(&rows, aggregate_run(&fixture, gf_bytes_of(line)));
    expect_same_rows(line);
    cr_expect_lt(pauses_count, 2 * scan_count);

    rows.size = pauses_count = 0;
    while (!scroll.has_ended)
        step_run(line, 200000);
    expect_same_rows(line);
    cr_expect(scroll.result.lacks_rows && scroll.result.has_had_rows);
    cr_expect_lt(pauses_count, 2 * scan_count);
}

static bool answer_weigh(struct gf_search_plan *plan, struct gf_search_host *host,
                         struct gf_bytes question, struct gf_buf *answer)
{
    uint64_t before = plan->work->budget.bytes_left;

    cr_assert(gf_aggregate_engine.answer(plan, host, question, answer));
    cr_expect_eq(before - plan->work->budget.bytes_left, answer->size);
    return true;
}

/* The origin's own part shares its memory with the result. */
Test(scroll, a_part_keeps_only_its_answer)
{
    struct gf_search_engine engine = gf_aggregate_engine;

    engine.answer = answer_weigh;
    aggregate_fixture_init_parts(&fixture, 400, 1);
    cr_expect_eq(*query_run(&fixture, &engine, GF_BYTES("* LOAD *")), '*');
}

/* Each window matches the query again. */
Test(scroll, a_match_gives_back_the_memory_of_its_distances)
{
    struct gf_bytes line = GF_BYTES("*=>[KNN 1 @v $q],PARAMS,2,q,aa,DIALECT,2");
    struct gf_search_engine engine = gf_aggregate_engine;

    engine.answer = answer_weigh;
    query_fixture_init(&fixture, 1, "i,SCHEMA,v,VECTOR,FLAT,6,TYPE,UINT8,DIM,2,DISTANCE_METRIC,L2");
    fixture.separator = ',';
    query_put(&fixture, "k,v,ac");
    cr_expect_str_eq(aggregate_format(&fixture, query_run(&fixture, &engine, line)),
                     "[1 [__v_score 4]]");
}

Test(scroll, new_synonyms_of_its_words_end_an_order_by_score)
{
    const struct gf_bytes group[] = {GF_BYTES("g"), GF_BYTES("word1"), GF_BYTES("common"),
                                     GF_BYTES("")};
    struct gf_synonyms *synonyms = gf_synonyms_create(GF_COUNT(group), 64);
    char line[128];

    for (size_t i = 0; i < GF_COUNT(group); i++)
        gf_synonyms_add(synonyms, group[i]);
    aggregate_fixture_init(&fixture, 40);
    for (int word = 0; word < 2; word++) {
        snprintf(line, sizeof(line), "word%d ADDSCORES SORTBY 1 @__score WITHCURSOR COUNT 2", word);
        fixture.synonyms = NULL;
        whole_run("*");
        for (int step = 0; step < 3; step++)
            cr_expect_eq(*aggregate_step(&fixture, &scroll, 2000, gf_bytes_of(line)), '[');
        fixture.synonyms = synonyms;
        cr_expect_eq(*aggregate_step(&fixture, &scroll, 2000, gf_bytes_of(line)), word ? 'E' : '[');
    }
    gf_synonyms_release(synonyms);
}
