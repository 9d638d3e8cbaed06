/* A core can tell whether a key has changed since a mark. */
#include "shards/execution/txn/stamps.h"

#include <criterion/criterion.h>

#include "support/pair_fixture.h"

static struct node_client client; /* of core 0 */
static uint64_t mark;             /* of core 1 */

static void say(const char *format, const char *key, const char *answer)
{
    node_client_format(&client, format, key);
    node_client_expect(&client, answer);
}

static void start(void)
{
    pair_start();
    node_stop_clock(&node);
    node_client_open(&client, &node, 0);
    (void)gf_stamps_advance(node_enter(&node, 1));
    say("SET %s old\r\n", far, "+OK\r\n");
    mark = gf_stamps_advance(node_enter(&node, 1));
}

static void end(void)
{
    node_client_close(&client);
    pair_end();
}

TestSuite(stamps, .init = start, .fini = end, .timeout = 60);

static bool far_is_unchanged(void)
{
    uint16_t partition = (uint16_t)gf_router_partition(&node.server.router, gf_bytes_of(far));
    uint64_t hash = gf_keyspace_hash(node.server.hash_seed, gf_bytes_of(far));

    return gf_stamps_are_below(node_enter(&node, 1), &partition, &hash, 1, mark);
}

Test(stamps, pass_earlier_changes_and_those_of_other_keys)
{
    char other[16];

    node_key(&node, 1, 1, other);
    say("SET %s new\r\n", other, "+OK\r\n");
    cr_assert(far_is_unchanged());
}

Test(stamps, see_a_write_until_the_next_mark)
{
    say("SET %s new\r\n", far, "+OK\r\n");
    cr_assert_not(far_is_unchanged());
    mark = gf_stamps_advance(node_enter(&node, 1));
    cr_assert(far_is_unchanged());
}

Test(stamps, see_what_a_borrower_has_changed)
{
    node_client_format(&client, "RENAME %s %s\r\n", far, near);
    node_client_expect(&client, "+OK\r\n");
    cr_assert_not(far_is_unchanged());
}

Test(stamps, see_a_flush)
{
    say("%s\r\n", "FLUSHALL", "+OK\r\n");
    cr_assert_not(far_is_unchanged());
}

Test(stamps, see_a_swap)
{
    say("%s\r\n", "SWAPDB 0 1", "+OK\r\n");
    cr_assert_not(far_is_unchanged());
}

Test(stamps, trust_no_mark_from_before_they_were_given_up)
{
    gf_stamps_stop(node_enter(&node, 1));
    say("SET %s new\r\n", far, "+OK\r\n");
    cr_assert_not(far_is_unchanged());
    cr_assert_not(far_is_unchanged()); /* now they are kept again */
}
