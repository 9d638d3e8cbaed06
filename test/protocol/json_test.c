/* What is JSON and what is not, and how it is written again. */
#include <criterion/criterion.h>
#include <criterion/new/assert.h>

#include "support/json_copy.h"

TestSuite(json, .timeout = 60);

/* expected: NULL if it is no JSON. */
static void check(const char *text, const char *expected)
{
    struct gf_buf copy = {0};

    cr_expect(json_copy(gf_bytes_of(text), &copy) == (expected != NULL), "%s", text);
    if (expected)
        cr_expect(gf_bytes_equal(gf_buf_bytes(&copy), gf_bytes_of(expected)), "%s", text);
    gf_buf_deinit(&copy);
}

Test(json, values_keep_their_meaning)
{
    check(" {\"a\" : [ 1 , {} , [ ] ] ,\r\n\t\"\":\"b\"} ", "{\"a\":[1,{},[]],\"\":\"b\"}");
    check("[1.10,-0,1E+400,18446744073709551615]", "[1.10,-0,1E+400,18446744073709551615]");
    check("[true,false,null]", "[true,false,null]");
    check("\"\\u0000\\u000A\\/\\\\\\\"\\u20ac\\ud83d\\udc1f\xc3\xa9\"",
          "\"\\u0000\\n/\\\\\\\"\xe2\x82\xac\xf0\x9f\x90\x9f\xc3\xa9\"");
}

Test(json, bad_grammar_is_refused)
{
    static const char *const texts[] = {
        "",      "[",       "]",        "[1,]",       "[,1]", "[1 2]", "[1}", "[]1",
        "{1:2}", "{\"a\"}", "{\"a\":}", "{\"a\":1,}", "01",   "-",     "+1",  "1.",
        ".5",    "1e",      "nan",      "True",       "nul",  "nullx",
    };

    for (size_t i = 0; i < GF_COUNT(texts); i++)
        check(texts[i], NULL);
}

Test(json, bad_strings_are_refused)
{
    static const char *const texts[] = {
        "\"",
        "\"\\",
        "\"\n\"",
        "\"\\x\"",
        "\"\\u12\"",
        "\"\\ud83d\"",
        "\"\\udc1f\"",
        "\"\x80\"",
        "\"\xc0\x80\"",
        "\"\xe2\x82\"",
        "\"\xed\xa0\x80\"",
        "\"\xf4\x90\x80\x80\"",
        "\"\xf8\x90\x80\x80\"",
    };

    for (size_t i = 0; i < GF_COUNT(texts); i++)
        check(texts[i], NULL);
}

Test(json, nesting_has_a_limit)
{
    for (size_t depth = GF_JSON_NESTING_MAX; depth <= GF_JSON_NESTING_MAX + 1; depth++) {
        char text[2 * GF_JSON_NESTING_MAX + 3] = {0};

        memset(text, '[', depth);
        memset(text + depth, ']', depth);
        check(text, depth == GF_JSON_NESTING_MAX ? text : NULL);
    }
}
