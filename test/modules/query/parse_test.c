/* How queries are read, as FT.EXPLAIN shows it. */
#include <criterion/criterion.h>

#include "core/text.h"
#include "support/query_fixture.h"

static struct query_fixture fixture;

static void setup(void)
{
    query_fixture_init(&fixture, 1,
                       "i,SCHEMA,t,TEXT,u,TEXT,NOSTEM,g,TAG,m.c,TAG,CASESENSITIVE,n,NUMERIC,p,GEO,"
                       "v,VECTOR,FLAT,6,TYPE,INT8,DIM,2,DISTANCE_METRIC,L2");
}

static void teardown(void)
{
    query_fixture_deinit(&fixture);
}

TestSuite(query_parse, .init = setup, .fini = teardown);

static const char *explained(int dialect, const char *query)
{
    struct gf_buf line = {0};

    gf_text_format(&line, "%s,DIALECT,%d,PARAMS,4,two,-2,odd,x|}*", query, dialect);
    query_run(&fixture, &gf_explain_engine, gf_buf_bytes(&line));
    gf_buf_deinit(&line);
    return fixture.reply.data;
}

static void expect_text(int dialect, const char *query, const char *text)
{
    cr_expect(strstr(explained(dialect, query), text), "%s: %s", query, fixture.reply.data);
}

static void expect_same(int dialect, const char *query, const char *in_dialect_2)
{
    struct gf_buf expected = {0};

    cr_assert_eq(explained(2, in_dialect_2)[0], '$', "%s", fixture.reply.data);
    gf_buf_add(&expected, gf_buf_bytes(&fixture.reply));
    expect_text(dialect, query, expected.data);
    gf_buf_deinit(&expected);
}

Test(query_parse, dialects_bind_differently)
{
    static const char *const cases[][3] = {
        {"-x y", "-(x y)", "(-x) y"},
        {"-x -y", "(-x) (-y)", "(-x) (-y)"},
        {"x ~y z ~q", "x (~(y z)) (~q)", "x (~y) z (~q)"},
        {"@t:x y @u:z", "(@t:(x y)) (@u:z)", "(@t:x) y (@u:z)"},
        {"x y | z q", "(x y) | (z q)", "(x y) | (z q)"},
        {"x | \"y\" z", "(x | \"y\") z", "x | (\"y\" z)"},
        {"@g:{x} @n:[1 2] | y", "@g:{x} (@n:[1 2] | y)", "(@g:{x} @n:[1 2]) | y"},
        {"@t:'x y'", "@t:(x y)", "@t:\"x y\""},
        {"the x.y -(a | an)", "x y", "x y"},
    };

    for (size_t i = 0; i < GF_COUNT(cases); i++) {
        expect_same(1, cases[i][0], cases[i][1]);
        expect_same(2, cases[i][0], cases[i][2]);
    }
}

Test(query_parse, words_and_tags)
{
    expect_text(1, "Running", "UNION\n  TERM @t|u running\n  TERM @t +run\n  TERM @t run\n");
    expect_text(1, "@u:(X\\-y *z* -1.5)", "TERM @u x-y\n  TERM @u infix z\n  TERM @u -1.5\n");
    expect_text(1, "@g:{ New York | a\\|b\\  |c*}", "new york\n  TERM @g a|b \n  TERM @g prefix c");
    expect_text(2, "@g:{$odd}", "\nTERM @g x|}*\n");
    expect_text(2, "@m.c:({A}|{\"B}\"})", "UNION\n  TERM @m.c A\n  TERM @m.c B}\n");
    expect_text(1, "@unknown:{x}", "EMPTY");
}

Test(query_parse, numbers_and_vectors)
{
    expect_same(2, "@n:[($two^ -$two]", "@n:[(-2 2]");
    expect_same(2, "@n != 1e1", "@n:[-inf (10] | @n:[(10 +inf]");
    expect_same(2, "(@n==1) @n>=$two", "@n:[1] @n:[-2 inf]");
    expect_text(1, "@p:[1 -2 3 KM]", "GEO @p 1,-2 metres 3000");
    expect_text(2, "* => [KNN 3 @v $two AS d]=>{$ef_runtime: 5}", "VECTOR @v nearest 3\n  ALL");
}

Test(query_parse, mistakes_say_what_is_wrong)
{
    static const char *const cases[][2] = {
        {"abc )", "Syntax error at offset 4 near abc"},
        {"\"abc", "Syntax error"},
        {"@g:{}", "Syntax error"},
        {"%%x%", "Syntax error"},
        {"@n:[1 2 3]", "Syntax error"},
        {"@n:[1 nan]", "Bad upper range: nan"},
        {"x @no:y", "Unknown field at offset 2 near no"},
        {"@n:{x}", "Expected a TAG field"},
        {"@g:x", "Expected a TEXT field"},
        {"$none", "No such parameter `none`"},
        {"@g:{\"\"}", "INDEXEMPTY"},
        {"ismissing(@g)", "INDEXMISSING"},
        {"@p:[1 91 1 m]", "Invalid GeoFilter lat/lon"},
        {"x=>{$weight:-1}", "Invalid value (-1) for `weight`"},
        {"x=>{$epsilon:1}", "Invalid attribute epsilon"},
        {"*=>[KNN 1 @v $odd]", "blob size (4) does not match index's expected size (2)"},
        {"*=>[KNN 1 @v $two AS n]", "Property `n` already exists in schema"},
    };

    for (size_t i = 0; i < GF_COUNT(cases); i++)
        expect_text(2, cases[i][0], cases[i][1]);
    expect_text(1, "*=>[KNN 1 @v $two]", "Syntax error");
}
