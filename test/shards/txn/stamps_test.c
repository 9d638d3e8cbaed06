/* A read over several cores takes no lock, unless something has happened to its keys meanwhile. */
#include <criterion/criterion.h>

#include "support/pair_fixture.h"

#define BOTH_OLD "*2\r\n$3\r\nold\r\n$3\r\nold\r\n"

static struct node_client reader; /* of core 0 */
static struct node_client near_writer, far_writer;
static uint64_t locks_before;

static uint64_t locks_count(void)
{
    return node_worker(&node, 0)->counters.lock_rounds - locks_before;
}

static void start(void)
{
    pair_start();
    node_stop_batching(&node);
    node_stop_clock(&node);
    node_client_open(&reader, &node, 0);
    node_client_open(&near_writer, &node, 0);
    node_client_open(&far_writer, &node, 1);
    node_client_format(&reader, "MSET %s old %s old\r\n", near, far);
    node_client_expect(&reader, "+OK\r\n");
    node_client_format(&reader, "MGET %s %s\r\n", near, far); /* core 1 begins to keep stamps */
    node_client_expect(&reader, BOTH_OLD);
    locks_before += locks_count();
}

static void end(void)
{
    node_client_close(&reader);
    node_client_close(&near_writer);
    node_client_close(&far_writer);
    pair_end();
}

TestSuite(stamps, .init = start, .fini = end, .timeout = 60);

/* It has read `near`. Its participant for `far` is held back until the message is let through. */
static struct gf_message *delayed;
static gf_mesh_receive *receive_real;

static void receive_delayed(struct gf_core *core, struct gf_message **messages, uint32_t count)
{
    cr_assert_eq(count, 1);
    delayed = messages[0];
    core->receive = receive_real;
}

static void read_begin(void)
{
    struct gf_core *core = node_worker(&node, 1)->core;

    receive_real = core->receive;
    core->receive = receive_delayed;
    node_client_format(&reader, "MGET %s %s\r\n", near, far);
    node_turn_all(&node, 2);
    cr_assert_not_null(delayed);
}

static void read_end(const char *answer)
{
    receive_real(node_enter(&node, 1)->core, &delayed, 1);
    node_client_expect(&reader, answer);
}

static void say(struct node_client *client, const char *format, const char *key, const char *answer)
{
    node_client_format(client, format, key);
    node_client_expect(client, answer);
}

Test(stamps, let_a_read_pass_changes_of_other_keys)
{
    char other[16];

    node_key(&node, 1, 1, other);
    read_begin();
    say(&far_writer, "SET %s new\r\n", other, "+OK\r\n");
    read_end(BOTH_OLD);
    cr_assert_eq(locks_count(), 0);
}

/* The old `near` and the new `far` never existed together. */
Test(stamps, keep_a_read_from_mixing_two_moments)
{
    read_begin();
    say(&near_writer, "SET %s new\r\n", near, "+OK\r\n");
    say(&far_writer, "SET %s new\r\n", far, "+OK\r\n");
    read_end("*2\r\n$3\r\nnew\r\n$3\r\nnew\r\n");
    cr_assert_eq(locks_count(), 1);
}

Test(stamps, see_what_a_borrower_has_changed)
{
    read_begin();
    node_client_format(&near_writer, "RENAME %s %s\r\n", far, near);
    node_client_expect(&near_writer, "+OK\r\n");
    say(&near_writer, "APPEND %s er\r\n", near, ":5\r\n");
    read_end("*2\r\n$5\r\nolder\r\n$-1\r\n");
}

Test(stamps, see_a_flush)
{
    read_begin();
    say(&far_writer, "%s\r\n", "FLUSHALL", "+OK\r\n");
    read_end("*2\r\n$-1\r\n$-1\r\n");
}

Test(stamps, see_a_swap)
{
    read_begin();
    say(&far_writer, "%s\r\n", "SWAPDB 0 1", "+OK\r\n");
    read_end("*2\r\n$-1\r\n$-1\r\n");
}

/* `far` was there when the read began, and is gone when it gets there. */
static void expect_locks_after_expiry(void)
{
    node_turn_all(&node, 1);
    read_begin();
    node_worker(&node, 1)->core->wall_us += UINT64_C(2000000000);
    read_end("*2\r\n$3\r\nold\r\n");
    cr_assert_eq(locks_count(), 1);
}

Test(stamps, see_an_expiry_that_nobody_has_noticed)
{
    say(&far_writer, "PEXPIRE %s 1000000\r\n", far, ":1\r\n");
    expect_locks_after_expiry();
}

Test(stamps, see_the_last_field_of_a_hash_expire)
{
    say(&far_writer, "DEL %s\r\n", far, ":1\r\n");
    say(&far_writer, "HSET %s f v\r\n", far, ":1\r\n");
    say(&far_writer, "HPEXPIRE %s 1000000 FIELDS 1 f\r\n", far, "*1\r\n:1\r\n");
    expect_locks_after_expiry();
}

Test(stamps, do_not_let_a_read_pass_a_lock)
{
    struct node_lock lock;

    node_lock(&node, &lock, far);
    node_client_format(&reader, "MGET %s %s\r\n", near, far);
    node_turn_all(&node, 8);
    node_client_read(&reader);
    cr_assert_eq(reader.in_size, 0);
    node_unlock(&node, &lock);
    node_client_expect(&reader, BOTH_OLD);
}

Test(stamps, a_read_that_runs_twice_counts_its_hits_once)
{
    uint64_t hits = node_worker(&node, 0)->key_counts.lookups.hits;

    read_begin();
    say(&far_writer, "SET %s old\r\n", far, "+OK\r\n");
    read_end(BOTH_OLD);
    cr_assert_eq(locks_count(), 1);
    cr_assert_eq(node_worker(&node, 0)->key_counts.lookups.hits, hits + 1);
}
