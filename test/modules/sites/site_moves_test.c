/* How moves of elements between keys, and their relatives, merge over two sites. */
#include <criterion/criterion.h>

#include "support/site_fixture.h"

static struct site_fixture a, b;

static void setup(void)
{
    site_fixture_init(&a, 0);
    site_fixture_init(&b, 1);
}

static void teardown(void)
{
    site_fixture_deinit(&a);
    site_fixture_deinit(&b);
}

TestSuite(site_moves, .init = setup, .fini = teardown, .timeout = 120);

static void pass(uint64_t time_ms)
{
    site_advance(&a, time_ms);
    site_advance(&b, time_ms);
}

static void run(struct site_fixture *site, const char *line)
{
    const char *reply = site_run(site, "%s", line);

    cr_assert(strchr("+:$*", reply[0]), "%s: %s", line, reply);
    pass(1);
}

/* Both sites have this write, and have forgotten its stamps. */
static void given(const char *line)
{
    run(&a, line);
    site_settle(&a, &b);
    pass(GF_SITE_KEEP_MS);
}

static void both_answer(const char *line, const char *answer)
{
    site_settle(&a, &b);
    EXEC_EXPECT(&a.exec, line, answer);
    cr_expect_eq(site_digest(&a, GF_SITE_DATA), site_digest(&b, GF_SITE_DATA), "%s", line);
}

Test(site_moves, a_move_of_many_elements_keeps_the_other_sites_pushes)
{
    given("RPUSH k 1 2 3");
    given("RPUSH l 4");
    run(&b, "RPUSH k 5");
    run(&b, "RPUSH l 6");
    run(&a, "LMOVEM k l LEFT LEFT COUNT 9 OBO");
    both_answer("LRANGE k 0 -1", "*1\r\n$1\r\n5\r\n");
    both_answer("LRANGE l 0 -1", "*5\r\n$1\r\n3\r\n$1\r\n2\r\n$1\r\n1\r\n$1\r\n4\r\n$1\r\n6\r\n");
}

Test(site_moves, a_move_of_many_elements_keeps_to_the_limit_of_lists)
{
    for (uint32_t i = 0; i < 700; i++) {
        (void)site_run(&a, "RPUSH k x%0999d", 0);
        (void)site_run(&a, "RPUSH l x%0999d", 0);
    }
    cr_expect(strstr(site_run(&a, "LMOVEM k l RIGHT LEFT COUNT 600 BULK"), "1 MiB"));
    run(&a, "LMOVEM k l RIGHT LEFT COUNT 5 BULK");
}

Test(site_moves, moved_members_merge_with_the_other_sites_writes)
{
    given("ZADD k 1 a 2 b 3 c 4 d 5 e");
    given("ZADD l 2 b 9 d");
    run(&b, "ZADD k 6 f");
    run(&b, "ZADD l 7 g 8 d");
    run(&b, "ZREM l b");
    run(&a, "ZMOVE k l MIN");
    run(&a, "ZMOVE k l BYSCORE 2 4 COUNT 1"); /* changes nothing in l, and counts all the same */
    run(&a, "ZMOVEMEMBER k l MEMBERS 3 c d x NX");
    run(&a, "BZMOVE k l MAX 0");
    both_answer("ZRANGE k 0 -1", "*2\r\n$1\r\nd\r\n$1\r\nf\r\n");
    both_answer("ZRANGE l 0 -1",
                "*6\r\n$1\r\na\r\n$1\r\nb\r\n$1\r\nc\r\n$1\r\ne\r\n$1\r\ng\r\n$1\r\nd\r\n");
    both_answer("ZSCORE l d", "$1\r\n8\r\n");
}

Test(site_moves, saddex_without_a_time_merges_as_sadd)
{
    given("SADD k a");
    run(&b, "SADD k b");
    run(&a, "SADDEX k MEMBERS 2 EX c");
    both_answer("SCARD k", ":4\r\n");
}

Test(site_moves, nobody_takes_due_members)
{
    static const char *const lines[] = {"ZPOPDUE 1 k", "BZPOPDUE 0 1 k", "ZMOVEDUE k l LEFT",
                                        "BZMOVEDUE k l LEFT 0"};

    for (size_t i = 0; i < GF_COUNT(lines); i++)
        cr_expect(strstr(site_run(&a, "%s", lines[i]), "when it is due"), "%s", lines[i]);
}
