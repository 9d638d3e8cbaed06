/* Finding the ends of replies, and taking them apart. */
#include "shards/cluster/transport/resp.h"

#include <criterion/criterion.h>
#include <stdio.h>

#include "shards/base/placement/wire_format.h"

TestSuite(resp, .timeout = 30);

/* The size of the first reply, if it arrives in two pieces; 0 if it does not end. */
static size_t scan_split(struct gf_resp_scanner *scanner, struct gf_bytes all, size_t split)
{
    size_t size = gf_resp_scan(scanner, (struct gf_bytes){all.data, split});

    if (size > 0)
        return size;
    size = gf_resp_scan(scanner, (struct gf_bytes){all.data + split, all.size - split});
    return size > 0 ? split + size : 0;
}

Test(resp, reply_ends_at_the_same_byte_in_any_split)
{
    static const char *const replies[] = {
        "+OK\r\n",
        "+\r\n",
        "-ERR a text that is longer than any count, with * and $-1\r\n",
        "-a lone \r or \n\r\r\n",
        ":-9223372036854775808\r\n",
        "$-1\r\n",
        "$0\r\n\r\n",
        "$6\r\n\r\n*1\r\n\r\n",
        "$1\r\n\r\r\n",
        "*-1\r\n",
        "*0\r\n",
        "*3\r\n*0\r\n*2\r\n$-1\r\n*1\r\n:1\r\n+a\r\n",
        "%2\r\n+a\r\n_\r\n#t\r\n~2\r\n,-1.5\r\n(123456789012345678901234567890\r\n",
        "=7\r\ntxt:a\r\n\r\n",
        "!1\r\ne\r\n",
        "|1\r\n+key\r\n:1\r\n*1\r\n|0\r\n:2\r\n",
        ">2\r\n$10\r\ninvalidate\r\n_\r\n",
        "@12\r\n",
    };
    struct gf_resp_scanner scanner = {0};

    for (size_t i = 0; i < GF_COUNT(replies); i++) {
        char text[128];
        struct gf_bytes all = {text, (size_t)snprintf(text, sizeof(text), "%s:1\r\n", replies[i])};
        size_t size = strlen(replies[i]);

        for (size_t split = 0; split <= all.size; split++)
            cr_assert_eq(scan_split(&scanner, all, split), size, "%s at %zu", replies[i], split);
        for (size_t at = 0; at < size; at++)
            cr_assert_eq(gf_resp_scan(&scanner, (struct gf_bytes){text + at, 1}), at == size - 1);
    }
}

Test(resp, what_is_no_resp_breaks_the_scanner)
{
    static const char *const faults[] = {
        "\r\n",
        "OK\r\n",
        "$\r\n",
        "$-2\r\n",
        "$01\r\na\r\n",
        "$1x\r\na\r\n",
        "$1\r\nab\r\n",
        "*1\n:1\r\n",
        "%-1\r\n",
        "*1\r\n?\r\n",
        "*18446744073709551617\r\n:1\r\n",
        "*281474976710656\r\n*281474976710656\r\n",
    };

    for (size_t i = 0; i < GF_COUNT(faults); i++) {
        for (size_t split = 0; split <= strlen(faults[i]); split++) {
            struct gf_resp_scanner scanner = {0};

            cr_assert_eq(scan_split(&scanner, gf_bytes_of(faults[i]), split), 0, "%s", faults[i]);
            cr_assert(scanner.is_broken, "%s", faults[i]);
            cr_assert_eq(gf_resp_scan(&scanner, GF_BYTES("+OK\r\n")), 0);
        }
    }
}

Test(resp, only_a_list_has_a_count)
{
    cr_expect_eq(gf_resp_count(GF_BYTES("*2\r\n:1\r\n:2\r\n")), 2);
    cr_expect_eq(gf_resp_count(GF_BYTES(">1\r\n_\r\n")), 1);
    cr_expect_eq(gf_resp_count(GF_BYTES("*-1\r\n")), 0);
    cr_expect_eq(gf_resp_count(GF_BYTES(":4294967295\r\n")), 0);
    cr_expect_eq(gf_resp_count(GF_BYTES("")), 0);
    cr_expect_eq(gf_resp_number(GF_BYTES(":-7\r\n")), -7);
    cr_expect_eq(gf_resp_number(GF_BYTES("+OK\r\n")), 0);
    cr_expect(gf_resp_is_null(GF_BYTES("$-1\r\n")) && gf_resp_is_null(GF_BYTES("_\r\n")));
    cr_expect_not(gf_resp_is_null(GF_BYTES(":-1\r\n")));
}

Test(resp, request_is_read_back_word_by_word)
{
    struct gf_bytes words[] = {GF_BYTES("SET"), GF_BYTES(""), GF_BYTES("\r\n\0$1")};
    struct gf_chain chain = {0};
    struct gf_buf request = {0};
    struct gf_bytes rest;

    gf_resp_put_request(&chain, words, GF_COUNT(words));
    gf_buf_take_chain(&request, &chain);
    cr_assert_eq(gf_resp_count(gf_buf_bytes(&request)), GF_COUNT(words));
    rest = gf_resp_body(gf_buf_bytes(&request));
    for (size_t i = 0; i < GF_COUNT(words); i++)
        cr_expect(gf_bytes_equal(gf_resp_next_text(&rest), words[i]));
    cr_expect_eq(gf_resp_next(&rest).size, 0);
    gf_buf_deinit(&request);
}
