/* Any bytes as a pattern of ARGREP: it is refused, or its program runs on the same bytes. A pattern
 * that passes the checks translates into a valid one, so only its size can refuse it then. */
#include "fuzz/fuzz.h"

#include "core/assert.h"
#include "modules/arrays/posix_regex.h"

#define INPUT_MAX 2048
#define NESTING_MAX 30 /* that is certainly not too deep */

const struct gf_bytes fuzz_seeds[] = {
    GF_BYTES("^(ab|c*)+?[^]a-z[:digit:]-]{2,3}$"),
    GF_BYTES("(?i-n:\\<\\w\\x41\\x{ff}.)(?#note)\\Q(*\\E|\\b\\D{,4}{2}"),
    GF_BYTES("(a)\\1[[.a.]]\xc3\xa9)"),
    GF_BYTES("*a|+(?n).\\"),
    {0},
};

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gf_bytes pattern = {(const char *)data, size < INPUT_MAX ? size : INPUT_MAX};
    struct gf_budget budget = gf_budget_unlimited(NULL);
    struct gf_regex *regex = NULL;
    const char *error = gf_posix_regex_compile(pattern, size % 2, &budget, &regex);
    size_t parentheses = 0;

    for (size_t i = 0; i < pattern.size; i++)
        parentheses += data[i] == '(';
    GF_ASSERT(!error == !!regex);
    if (error && strstr(error, "Out of memory"))
        GF_ASSERT(!gf_budget_is_open(&budget) || parentheses > NESTING_MAX);
    if (regex)
        gf_regex_matches(regex, pattern, &budget);
    gf_regex_free(regex);
    return 0;
}
