/* What is JSON and what is not, and how it is written again. */
#include <stdio.h>

#include <criterion/criterion.h>
#include <criterion/new/assert.h>

#include "core/list.h"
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

Test(json, a_zero_byte_is_no_end)
{
    struct gf_json_reader reader = {.rest = GF_BYTES("1\0")};

    cr_expect(gf_json_read(&reader) == GF_JSON_NUMBER);
    cr_expect(gf_json_read(&reader) == GF_JSON_INVALID);
}

Test(json, a_character_may_lie_across_the_end_of_a_piece)
{
    for (int size = 0; size < 1100; size++) {
        char text[2300], expected[2300];

        snprintf(text, sizeof(text), "%*s\"%*s\\ud83d\\udc1f\xc3\xa9\\n\"", size, "", size, "");
        snprintf(expected, sizeof(expected), "\"%*s\xf0\x9f\x90\x9f\xc3\xa9\\n\"", size, "");
        check(text, expected);
    }
}

Test(json, each_charset_has_its_escapes)
{
    static const char *const texts[] = {
        [GF_JSON_UTF8] = "\"\\\"\\n/\x7f\xc3\xa9\xef\xbf\xbd\"",
        [GF_JSON_LATIN1] = "\"\\\"\\u000a/\\u007f\\u00c3\\u00a9\\u00ff\"",
        [GF_JSON_RAW] = "\"\\\"\\n\\/\\u007f\xc3\xa9\xff\"",
    };

    for (enum gf_json_charset charset = 0; charset < GF_COUNT(texts); charset++) {
        struct gf_buf out = {0};
        struct gf_json_writer json = {.out = &out, .charset = charset};

        gf_json_write_string(&json, GF_BYTES("\"\n/\x7f\xc3\xa9\xff"));
        cr_expect(gf_bytes_equal(gf_buf_bytes(&out), gf_bytes_of(texts[charset])), "%u", charset);
        gf_buf_deinit(&out);
    }
}

struct counter {
    struct gf_pace pace;
    int pauses;
};

static void count_pause(struct gf_pace *pace)
{
    gf_container(pace, struct counter, pace)->pauses++;
    pace->left = 0;
}

Test(json, each_pass_over_a_long_string_pauses)
{
    for (const char *byte = "a\n\xff"; *byte; byte++) {
        struct counter counter = {.pace.pause = count_pause};
        struct gf_buf out = {0};
        struct gf_json_writer json = {.out = &out, .pace = &counter.pace};
        struct gf_json_reader reader = {.pace = &counter.pace};
        char text[10000], copy[3 * sizeof(text)];

        gf_json_write_string(&json,
                             (struct gf_bytes){memset(text, *byte, sizeof(text)), sizeof(text)});
        cr_expect(ge(int, counter.pauses, 10));
        counter.pauses = 0;
        reader.rest = gf_buf_bytes(&out);
        cr_assert(gf_json_read(&reader) == GF_JSON_STRING);
        cr_expect(ge(int, counter.pauses, 10));
        counter.pauses = 0;
        gf_json_read_copy(&reader, copy);
        cr_expect(ge(int, counter.pauses, 10));
        gf_buf_deinit(&out);
    }
}
