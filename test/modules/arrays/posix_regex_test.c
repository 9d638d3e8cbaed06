/* Patterns of ARGREP. Every row is as Redis 8.8 answers it. */
#include "modules/arrays/posix_regex.h"

#include <criterion/criterion.h>

static const char *compile(const char *pattern, struct gf_regex **ret_regex)
{
    struct gf_budget budget = gf_budget_unlimited(NULL);

    return gf_posix_regex_compile(gf_bytes_of(pattern), false, &budget, ret_regex);
}

Test(posix_regex, matches_bytes_and_not_characters)
{
    static const char *const rows[][3] = {
        /* pattern, a text that it matches, and one that it does not */
        {"^..$", "é", "e"},
        {"^\\w+$", "a_1", "é"},
        {"a.b", "a\nb", "ab"},
        {"(?n)a.b", "a b", "a\nb"},
        {"\\<b", "a b", "ab"},
        {"\\b-", "-", " -"},
        {"a\\>", "aé", "ab"},
        {"[[:upper:]]", "aB", "É"},
        {"[\\d]", "\\", "1"},
        {"[]-a]", "_", "b"},
        {"(?i)[^a]", "b", "A"},
        {"(a(?i))B", "aB", "ab"},
        {"^a{1}{2}$", "aa", "a"},
        {"^a{,1}$", "", "aa"},
        {"*a)", "a)", "*a"},
        {"\\Qa.b\\E+$", "a.b", "axb"},
        {"\\x41\\x{e9}", "A\xe9", "Aé"},
    };

    for (size_t i = 0; i < GF_COUNT(rows); i++) {
        struct gf_budget budget = gf_budget_unlimited(NULL);
        struct gf_regex *regex;

        cr_assert_null(compile(rows[i][0], &regex), "%s", rows[i][0]);
        cr_expect(gf_regex_matches(regex, gf_bytes_of(rows[i][1]), &budget), "%s", rows[i][0]);
        cr_expect_not(gf_regex_matches(regex, gf_bytes_of(rows[i][2]), &budget), "%s", rows[i][0]);
        gf_regex_free(regex);
    }
}

Test(posix_regex, says_what_is_wrong)
{
    static const char *const rows[][2] = {
        {"", "is empty"},
        {"(a", "Missing ')'"},
        {"[]", "Missing ']'"},
        {"a{1", "Missing '}'"},
        {"a{2,1}", "Invalid contents of {}"},
        {"a{256}", "larger than 255"},
        {"a**", "Invalid use of repetition operators"},
        {"[a-c-e]", "Invalid character range"},
        {"[[:foo:]]", "Unknown character class name"},
        {"[[.a.]]", "Unknown collating element"},
        {"(?=a)", "Invalid regexp"},
        {"a\\", "Trailing backslash"},
        {"\\1", "Invalid back reference"},
        {"(a)\\1", "backreferences are not supported"},
    };

    for (size_t i = 0; i < GF_COUNT(rows); i++) {
        struct gf_regex *regex;
        const char *error = compile(rows[i][0], &regex);

        cr_expect(error && strstr(error, rows[i][1]), "%s: %s", rows[i][0], error);
    }
}
