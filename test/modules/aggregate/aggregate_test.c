/* FT.AGGREGATE over three parts: expressions, stages, reducers and limits. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>

#include "support/aggregate_fixture.h"

static struct query_fixture fixture;

static void setup(void)
{
    aggregate_fixture_init(&fixture, 12);
}

static void teardown(void)
{
    query_fixture_deinit(&fixture);
}

TestSuite(aggregate, .init = setup, .fini = teardown);

static const char *run(const char *line)
{
    return aggregate_run(&fixture, gf_bytes_of(line));
}

/* The reply or the error contains `part`. */
static void expect(const char *line, const char *part)
{
    const char *got = run(line);

    cr_expect(strstr(got, part), "%.200s: %.300s", line, got);
}

static void expect_repeated(const char *head, const char *piece, uint32_t count, const char *part)
{
    struct gf_buf line = {0};

    gf_buf_add_text(&line, head);
    while (count-- > 0)
        gf_buf_add_text(&line, piece);
    gf_buf_add(&line, GF_BYTES("\0"));
    expect(line.data, part);
    gf_buf_deinit(&line);
}

static void expect_value(const char *expression, const char *value)
{
    char line[256], part[256];

    snprintf(line, sizeof(line), "* APPLY %s AS x LIMIT 0 1", expression);
    snprintf(part, sizeof(part), "x %s]]", value);
    expect(line, part);
}

static void expect_reduced(const char *reducer, const char *value)
{
    char line[256], part[256];

    snprintf(line, sizeof(line), "* LOAD 1 none GROUPBY 0 REDUCE %s AS x", reducer);
    snprintf(part, sizeof(part), "[1 [x %s]]", value);
    expect(line, part);
}

Test(aggregate, operators_bind_and_convert)
{
    expect_value("1+2*3-4-5", "-2");
    expect_value("2^3^2", "512");
    expect_value("-2^2+1e-1", "4.1");
    expect_value("1/3", "0.333333333333");
    expect_value("1/0", "nan");
    expect_value("-7.5%5", "-2");
    expect_value("-9223372036854775808%-1", "0");
    expect_value("1||0&&0", "1");
    expect_value("!(1<2)==!'a'", "1");
    expect_value("('10'>9)+('10'<'9')+('a'!=1)+(NULL==NULL)+(inf>=inf)", "5");
    expect_value("exists(@odd)&&@odd", "0");
    expect_value("case(exists(@odd),@odd,'it\\'s')", "it's");
    expect("* APPLY $p*2 LIMIT 0 1 PARAMS 2 p 21 DIALECT 2", "[$p*2 42]");
}

Test(aggregate, functions_of_texts_and_places)
{
    expect_value("format('%s|%s%%%s',upper('a'),1.5,lower(1))", "A|1.5%(null)");
    expect_value("substr('abcdef',-4,-1)", "cde");
    expect_value("substr('abcdef',-7,inf)", "");
    expect_value("contains('aaa','aa')+contains('ab','')", "5");
    expect_value("startswith('ab','a')+startswith('a','ab')+strlen(to_str(100))", "4");
    expect_value("split('_a_b_,,_;c',',;','_')", "[a_b c]");
    expect_value("geodistance('0,0',0,1)", "111226.3");
    expect_value("geodistance(0,0,1)", "nan");
}

Test(aggregate, matched_terms_are_those_of_the_document)
{
    expect("word1|word0|common APPLY matched_terms() AS x LIMIT 0 1", "[x [word0 common]]");
    expect("word1|common SORTBY 2 @n DESC MAX 1 APPLY matched_terms(1) AS x", "x [word1]]");
    expect("* GROUPBY 0 APPLY matched_terms()", "after GROUPBY");
    expect_value("matched_terms()", "nil");
}

Test(aggregate, functions_of_times)
{
    expect_value("timefmt(1709230599)", "2024-02-29T18:16:39Z");
    expect_value("timefmt(month(1709230599))", "2024-02-01T00:00:00Z");
    expect_value("parsetime('2024-02-29','%F')==day(1709230599)", "1");
    expect_value("minute(3725)+hour(3725)", "7320");
    expect_value("format('%s.%s.%s.%s.%s',year(4e6),monthofyear(4e6),dayofmonth(4e6),"
                 "dayofweek(4e6),dayofyear(4e6))",
                 "1970.1.16.1.46");
    expect_value("year(1e300)", "nil");
    expect_value("timefmt(1,'%999999999Y')", "nil");
}

Test(aggregate, reducers_merge_the_parts)
{
    expect_reduced("COUNT 0", "12");
    expect_reduced("SUM 1 n", "66");
    expect_reduced("AVG 1 odd", "6");
    expect_reduced("MIN 1 odd", "1");
    expect_reduced("MAX 1 n", "11");
    expect_reduced("STDDEV 1 n", "3.60555127546");
    expect_reduced("COUNT_DISTINCT 1 g", "3");
    expect_reduced("COUNT_DISTINCTISH 1 odd", "6");
    expect_reduced("QUANTILE 2 n 0", "0");
    expect_reduced("QUANTILE 2 n 0.5", "5");
    expect_reduced("QUANTILE 2 n 1", "11");
    expect_reduced("TOLIST 1 g", "[G0 G1 G2]");
    expect_reduced("FIRST_VALUE 3 n BY odd", "1");
    expect_reduced("FIRST_VALUE 4 n BY g DESC", "11");
    expect("* GROUPBY 0 REDUCE RANDOM_SAMPLE 2 n 5 AS l GROUPBY 1 @l LIMIT 0 0", "[5]");
    expect("* SORTBY 2 @n DESC GROUPBY 0 REDUCE FIRST_VALUE 1 @n", "aliasfirst_valuen 11");
}

Test(aggregate, reducers_without_values)
{
    expect_reduced("SUM 1 none", "nan");
    expect_reduced("MIN 1 none", "inf");
    expect_reduced("STDDEV 1 none", "0");
    expect_reduced("QUANTILE 2 none 0.5", "nan");
    expect_reduced("TOLIST 1 none", "[]");
    expect_reduced("FIRST_VALUE 1 none", "nil");
}

Test(aggregate, stages_follow_each_other)
{
    expect("* SORTBY 2 @n DESC LIMIT 1 2", "[12 [n 10] [n 9]]");
    expect("* LIMIT 1 2 SORTBY 1 @n", "[12 [n 1] [n 2]]");
    expect("* SORTBY 3 @n MAX 1", "[12 [n 0]]");
    expect("* SORTBY 2 @odd DESC LIMIT 5 2", "[12 [odd 1] []]");
    expect("* FILTER @n>8 LIMIT 0 0", "[3]");
    expect("* LIMIT 10 5 WITHCOUNT", "[12 [] []]");
    expect("* GROUPBY 0", "[1 []]");
    expect("* GROUPBY 1 @odd REDUCE COUNT 0 AS c FILTER @c>1", "[odd nil c 6]]");
    expect("* SORTBY 1 @n MAX 4 GROUPBY 1 @s REDUCE SUM 1 n AS x",
           "[3 [s g0 x 3] [s g1 x 1] [s g2");
    expect("* APPLY split('a,b') AS x APPLY split('c,d,e') AS y GROUPBY 2 @x @y LIMIT 0 0", "[6]");
    expect("* LOAD * APPLY 7 AS g LIMIT 0 1", "[1 [n 0 s G0 w common word0 g 7]]");
    expect("* SORTBY 1 @s MAX 1 LOAD 4 s __key AS k", "[12 [s G0 k k0]]");
}

Test(aggregate, a_document_that_no_longer_matches_has_no_row)
{
    exec_run(&fixture.exec, "DEL k0");
    exec_run(&fixture.exec, "SET k1 text");
    expect("* LOAD 1 n SORTBY 1 @n MAX 1", "[10 [n 2]]");
    exec_run(&fixture.exec, "HSET k2 g other");
    fixture.is_stale = true;
    expect("@g:{G2} LOAD 1 n SORTBY 1 @n MAX 1", "[3 [n 5]]");
}

Test(aggregate, a_row_has_the_numbers_of_the_document_that_it_loads)
{
    exec_run(&fixture.exec, "HSET k0 g new n 100");
    fixture.is_stale = true;
    expect("* GROUPBY 1 @g REDUCE SUM 1 n AS x", "[g new x 100]");
}

Test(aggregate, a_list_is_no_number)
{
    expect("* APPLY split('1,3') AS l LIMIT 0 1 GROUPBY 0 REDUCE SUM 1 l AS x REDUCE MIN 1 l AS y "
           "REDUCE STDDEV 1 l AS z",
           "[x nan y inf z 1.41");
    expect("* FILTER split('1')<2", "Error converting");
    expect("* FILTER @g>=2", "Error converting string 'G0' to number");
    expect_value("(split('b')<'a')+(split('1')!=1)", "2");
}

Test(aggregate, keys_that_the_user_may_not_read_count_nowhere)
{
    fixture.hidden = "k1";
    expect("* LIMIT 0 0", "[9]");
    expect_reduced("MAX 1 n", "9");
}

Test(aggregate, mistakes_are_named)
{
    expect("* APPLY 1+", "Syntax error at offset 2");
    expect("* APPLY 'a", "Syntax error");
    expect("* APPLY nope(1)", "Unknown function name 'nope'");
    expect("* APPLY exists()", "number of arguments");
    expect("* APPLY strlen(1)", "Invalid type for argument 0");
    expect("* APPLY format('%s')", "Not enough arguments");
    expect("* APPLY @g+1", "convert value to a number");
    expect("* FILTER @odd GROUPBY 0", "consider using EXISTS if applicable for odd");
    expect("* SORTBY 1 @nope", "`nope` not loaded nor in schema");
    expect("* GROUPBY 1 g", "Did you mean `@g`?");
    expect("* GROUPBY 2 @g @g", "more than once");
    expect("* GROUPBY 0 FILTER @n", "not loaded nor in pipeline");
    expect("* GROUPBY 0 LOAD 1 n", "LOAD cannot");
    expect("* GROUPBY 0 REDUCE COUNT 1 n", "Bad arguments for COUNT");
    expect("* LOAD 99999999999 n", "Expected an argument");
    expect("* LIMIT -1 1", "outside acceptable bounds");
    expect("* NOPE", "Unknown argument `NOPE`");
}

static void expect_small(struct query_fixture *unused, struct gf_buf *bytes)
{
    (void)unused;
    cr_expect_lt(bytes->size, 200);
}

Test(aggregate, parts_ship_little_and_keep_little)
{
    teardown();
    aggregate_fixture_init(&fixture, 600);
    fixture.budget.bytes_left = 40000;
    fixture.damage = expect_small;
    expect("* GROUPBY 1 @g REDUCE AVG 1 n AS x", "[g G0 x 298.5]");
    expect("* LOAD * SORTBY 2 @n DESC MAX 1", "n 599");
}

Test(aggregate, many_distinct_values_are_estimated)
{
    const char *got =
        run("* APPLY split('0,1,2,3,4,5,6,7,8,9,a,b') AS a APPLY @a AS b APPLY @a AS c "
            "GROUPBY 4 @a @b @c @n APPLY format('%s%s%s%s',@a,@b,@c,@n) AS v "
            "GROUPBY 0 REDUCE COUNT_DISTINCTISH 1 v AS x");

    cr_expect_float_eq(strtod(got + strlen("[1 [x"), NULL), 20736, 1000, "%s", got);
}

static uint32_t pauses_count;

static void pause_count(struct gf_pace *pace)
{
    pauses_count++;
    pace->left = 1000;
}

Test(aggregate, explosions_end_and_pause)
{
    struct gf_pace pace = {.pause = pause_count};

    expect_repeated("* APPLY @w AS x", " APPLY format('%s%s',@x,@x) AS x", 60, "exceeds");
    expect_repeated("* APPLY ", "(", 100000, "nested deeper");
    expect_repeated("* APPLY 2", "^2", 100000, "nested deeper");
    expect_repeated("* FILTER 20000==@n", "+1", 20000, "[1 [n 0]]");
    fixture.budget = (struct gf_budget){.pace = &pace, .steps_left = 20000, .bytes_left = 1 << 20};
    expect_repeated("* FILTER @n", "+1", 2000, "too much work");
    cr_expect_gt(pauses_count, 50);
    fixture.budget.steps_left = UINT64_MAX;
    expect_repeated("* APPLY @w AS x", " APPLY format('%s%s',@x,@x) AS x", 60, "too much memory");
}

Test(aggregate, hopeless_work_is_not_begun)
{
    struct gf_pace pace = {.pause = pause_count};

    teardown();
    aggregate_fixture_init(&fixture, 600);
    fixture.budget.pace = &pace;
    fixture.budget.steps_left = 150000;
    expect_repeated("* FILTER @n", "+1", 1000, "too much work");
    cr_expect_lt(pauses_count, 100);
    expect_repeated("* FILTER 0&&@n", "+1", 1000, "[0]");
}

Test(aggregate, a_budget_may_end_at_any_step)
{
    static const char *const lines[] = {
        "* APPLY split(format('%s,%s',lower(@g),@n)) AS l GROUPBY 1 @l REDUCE TOLIST 1 w REDUCE "
        "QUANTILE 2 n 0.5 REDUCE FIRST_VALUE 1 l REDUCE COUNT_DISTINCTISH 1 g SORTBY 1 @l",
        "common ADDSCORES LOAD * FILTER case(@n,matched_terms(),0) SORTBY 2 @n DESC MAX 3",
    };

    for (size_t i = 0; i < GF_COUNT(lines); i++) {
        char whole[4096];
        const char *got;

        fixture.budget.steps_left = UINT64_MAX;
        snprintf(whole, sizeof(whole), "%s", run(lines[i]));
        fixture.budget.steps_left = 0;
        while (strstr(got = run(lines[i]), "too much work"))
            fixture.budget.steps_left++;
        cr_expect(whole[0] == '[' && strcmp(got, whole) == 0, "%s", got);
    }
}

Test(aggregate, missing_properties)
{
    expect("* FILTER @n<3 APPLY -abs(@odd)+3 AS x APPLY strlen(to_str(@x)) AS y",
           "[1 [n 1 odd 1 x 2 y 1]]");
    expect("* FILTER @n==2 APPLY @odd||1", "if applicable for odd");
    expect("* APPLY !@odd SORTBY 1 @n", "if applicable for odd");
    expect_value("@odd&&1", "0");
    expect_value("1&&@odd", "0");
}

Test(aggregate, types_of_operands)
{
    expect("* LOAD * FILTER @n==11 APPLY strlen(@n) AS x", "x 2]]");
    expect("* LOAD * FILTER @n>0 SORTBY 2 @n DESC MAX 1", "n 11]]");
    expect("* APPLY substr('ab','0',1)", "Invalid type for argument 1");
    expect_value("(inf-inf)==0", "1");
    expect("* LIMIT 0 0.0", "[12]");
}
