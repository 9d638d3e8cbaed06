/* Compressed texts, good ones and others. */
#include "protocol/rdb/lzf.h"

#include <criterion/criterion.h>
#include <criterion/new/assert.h>

TestSuite(lzf, .timeout = 60);

static bool expands_to(struct gf_bytes packed, struct gf_bytes expected)
{
    char text[300];

    return gf_rdb_lzf_expand(packed, text, expected.size, NULL) &&
           gf_bytes_equal((struct gf_bytes){.data = text, .size = expected.size}, expected);
}

/* A piece may be made of bytes that it makes itself. */
Test(lzf, repeats_what_was_there)
{
    char many[267];

    memset(many, 'x', sizeof(many));
    cr_expect(expands_to(GF_BYTES("\002abc"), GF_BYTES("abc")));
    cr_expect(expands_to(GF_BYTES("\002abc\040\002"), GF_BYTES("abcabc")));
    cr_expect(expands_to(GF_BYTES("\001ab\140\001"), GF_BYTES("abababa")));
    cr_expect(expands_to(GF_BYTES("\002xxx\340\377\000"),
                         (struct gf_bytes){.data = many, .size = sizeof(many)}));
}

/* What does not make exactly the text it promises is refused, and nothing else is touched. */
Test(lzf, refuses_what_is_no_text)
{
    char text[4];

    cr_expect(not(gf_rdb_lzf_expand(GF_BYTES("\002ab"), text, 3, NULL)), "ends in a piece");
    cr_expect(not(gf_rdb_lzf_expand(GF_BYTES("\002abc"), text, 4, NULL)), "too short");
    cr_expect(not(gf_rdb_lzf_expand(GF_BYTES("\002abc"), text, 2, NULL)), "too long");
    cr_expect(not(gf_rdb_lzf_expand(GF_BYTES("\000a\040\001"), text, 4, NULL)), "before the start");
    cr_expect(not(gf_rdb_lzf_expand(GF_BYTES("\000a\100\000"), text, 4, NULL)),
              "too long a repetition");
    cr_expect(not(gf_rdb_lzf_expand(GF_BYTES("\000a\040"), text, 4, NULL)), "half a repetition");
}
