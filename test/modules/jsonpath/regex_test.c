/* The syntax of patterns, and their meaning beside that of the C library. */
#include "modules/jsonpath/regex.h"

#include <regex.h>

#include <criterion/criterion.h>

#include "support/random.h"

TestSuite(regex, .timeout = 60);

/* Returns -1 for an invalid pattern. */
static int matches(const char *pattern, enum gf_regex_mode mode, const char *text)
{
    struct gf_budget budget = gf_budget_unlimited(NULL);
    struct gf_regex *regex = gf_regex_compile(gf_bytes_of(pattern), mode, &budget);
    int result = regex ? gf_regex_matches(regex, gf_bytes_of(text), &budget) : -1;

    gf_regex_free(regex);
    return result;
}

Test(regex, each_construct_tells_two_texts_apart)
{
    static const char *const cases[][3] = {
        {"", "", "a"},
        {"a|bc|", "bc", "ac"},
        {".", "🐟", "\r"},
        {"(?s).", "\n", ""},
        {"[-a-c\\]x-]+", "-b]x", "d"},
        {"[^\\P{Lu}A]", "Ж", "A"},
        {"\\pL\\p{Cc}\\p{S}", "é\n€", "é €"},
        {"\\d\\s\\w\\W", "1\t_-", "1\t_é"},
        {"(?i)σ[a-c][^x]", "ςBy", "σbX"},
        {"(?i:a)b(?i)c(?-i)d", "AbCd", "ABCd"},
        {"a\\b.\\B.", "a--", "a-b"},
        {"(?m)a$\\s^b", "a\nb", "a b"},
        {"(?:ab){2,3}?", "ababab", "ab"},
    };

    for (size_t i = 0; i < GF_COUNT(cases); i++) {
        cr_expect(matches(cases[i][0], GF_REGEX_WHOLE, cases[i][1]) == 1, "%s", cases[i][0]);
        cr_expect(matches(cases[i][0], GF_REGEX_WHOLE, cases[i][2]) == 0, "%s", cases[i][0]);
    }
}

Test(regex, invalid_patterns_are_refused)
{
    static const char *const patterns[] = {
        "(",  ")",      "[",  "[]",  "[b-a]",      "[a-\\d]", "*",           "a**",
        "a{", "a{2,1}", "\\", "\\1", "\\p{Greek}", "(?x)",    "[[:alpha:]]", "[a&&b]",
    };

    for (size_t i = 0; i < GF_COUNT(patterns); i++)
        cr_expect(matches(patterns[i], GF_REGEX_REDIS, "") == -1, "%s", patterns[i]);
}

static void pattern_draw(struct gf_buf *to, struct test_random *random, int depth)
{
    static const char *const atoms[] = {"a", "b", "c", ".", "[ab]", "[^a]"};
    static const char *const counts[] = {"",    "",    "",      "*",     "+",   "?",
                                         "{0}", "{2}", "{0,2}", "{1,3}", "{2,}"};

    for (uint64_t left = 1 + test_random_below(random, 4); left > 0; left--) {
        if (depth > 0 && test_random_below(random, 3) == 0) {
            gf_buf_add_text(to, "(");
            pattern_draw(to, random, depth - 1);
            gf_buf_add_text(to, ")");
        } else {
            gf_buf_add_text(to, atoms[test_random_below(random, GF_COUNT(atoms))]);
        }
        gf_buf_add_text(to, counts[test_random_below(random, GF_COUNT(counts))]);
        if (left > 1 && test_random_below(random, 3) == 0)
            gf_buf_add_text(to, "|");
    }
}

static void compare_on_texts(const char *pattern, struct test_random *random)
{
    regex_t theirs;

    cr_assert(regcomp(&theirs, pattern, REG_EXTENDED) == 0);
    for (int round = 0; round < 21; round++) {
        char text[8] = "";
        regmatch_t longest;
        bool is_found;

        for (int i = 0; i < round / 3; i++)
            text[i] = "abc"[test_random_below(random, 3)];
        is_found = regexec(&theirs, text, 1, &longest, 0) == 0;
        cr_assert(matches(pattern, GF_REGEX_PART, text) == is_found, "%s %s", pattern, text);
        is_found = is_found && longest.rm_eo - longest.rm_so == round / 3;
        cr_assert(matches(pattern, GF_REGEX_WHOLE, text) == is_found, "%s %s", pattern, text);
    }
    regfree(&theirs);
}

Test(regex, random_patterns_agree_with_posix)
{
    struct test_random random = {1};

    for (int round = 0; round < 1000; round++) {
        struct gf_buf pattern = {0};

        pattern_draw(&pattern, &random, 1);
        gf_buf_add(&pattern, GF_BYTES("\0"));
        compare_on_texts(pattern.data, &random);
        gf_buf_deinit(&pattern);
    }
}
