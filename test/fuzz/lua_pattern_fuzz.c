/* Three lines as a pattern, a subject and a replacement: our string functions give the same results
 * and errors as Lua's own. Ours run first, and an input that takes them long is dropped.
 */
#include "fuzz/fuzz.h"

#include <stdio.h>

#include "core/assert.h"
#include "support/lualibs_fixture.h"

#define INPUT_SIZE_MAX 1000 /* Lua's own matcher recurses once for each item */

const struct gf_bytes fuzz_seeds[] = {
    GF_BYTES("^(%w+):(.-):(%d*)$\nbull:queue:17\n%3-%1"),
    GF_BYTES("%s*([^,%s]+)()\na, bb ,c\n<%0%2%%>"),
    GF_BYTES("((a?)(b*))%2c-%1\nabbaccabb\n%"),
    GF_BYTES("%b()%f[%W]\nf(a(b)) (c)d\n%1"),
    GF_BYTES("[]a-c%-^][^]%z-]+\n]a-\0^b\n"),
    GF_BYTES("a?a?a?a?a?a?a?a?a?a?a?a?a?a?a?a?a?a?ab\naaaaaaaaaaaaaaaaaab\nx"),
    GF_BYTES("()()()()()()()()()()()()()()()()()()()()()()()()()()()()()()()(.)\nab\n%9"),
    GF_BYTES("ab\0.\naab\0.ab\nx"),
    GF_BYTES("%-5.2s %q %+08.3f%%%d\na\"b\n\r"),
    {0},
};

static const char script[] =
    "local pattern, subject, replacement = original.match(..., '([^\\n]*)\\n?([^\\n]*)\\n?(.*)') "
    "local position = #replacement % 9 - 4 "
    "agree('find', subject, pattern) "
    "agree('find', subject, pattern, position, true) "
    "agree('match', subject, pattern, position) "
    "agree('gmatch', subject, pattern) "
    "agree('gsub', subject, pattern, replacement) "
    "agree('gsub', subject, pattern, show, position) "
    "agree('gsub', subject, pattern, {'first', a = 1.5, b = false, c = {}}) "
    "agree('format', pattern, subject, replacement, 1.5, position)";

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct lualibs_fixture fixture;
    const char *error;

    if (size > INPUT_SIZE_MAX)
        return 0;
    lualibs_fixture_init(&fixture);
    fixture.pauses_limit = 200;
    error = lualibs_fixture_run(&fixture, script, (struct gf_bytes){(const char *)data, size});
    if (fixture.pauses <= fixture.pauses_limit) {
        fputs(error, stderr);
        GF_ASSERT(*error == '\0');
    }
    lualibs_fixture_deinit(&fixture);
    return 0;
}
