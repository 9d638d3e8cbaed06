/* Commands over several cores that run at once, because the other core sleeps. */
#include "shards/execution/batches/borrow.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "core/visit.h"
#include "support/pair_fixture.h"

static struct node_client client, other;

static void configure(struct gf_settings *settings)
{
    settings->gather_load = true;
}

static void setup(void)
{
    node_start(&node, 2, configure);
    node_key(&node, 0, 0, near);
    node_key(&node, 1, 0, far);
    node_client_open(&client, &node, 0);
    node_client_open(&other, &node, 1);
}

static void teardown(void)
{
    node_client_close(&client);
    node_client_close(&other);
    node_end(&node);
}

TestSuite(borrow, .init = setup, .fini = teardown, .timeout = 60);

/* Core 1 sleeps, and only core 0 turns. */
static void run_beside_sleeper(const char *format, const char *answer)
{
    node_turn_all(&node, 3);
    gf_visits_open(node_enter(&node, 1)->core);
    node_client_format(&client, format, near, far);
    for (uint32_t turn = 0; turn < 5; turn++)
        node_turn(&node, 0);
    node_client_read(&client);
    cr_assert_eq(client.in_size, strlen(answer), "%s", client.in);
    gf_visits_close(node_enter(&node, 1)->core);
    node_client_expect(&client, answer);
}

Test(borrow, needs_no_lock_and_no_message)
{
    run_beside_sleeper("MSET %s a %s b\r\n", "+OK\r\n");
    run_beside_sleeper("MGET %s %s\r\n", "*2\r\n$1\r\na\r\n$1\r\nb\r\n");
    run_beside_sleeper("RENAME %s %s\r\n", "+OK\r\n");
    run_beside_sleeper("DEL %s %s\r\n", ":1\r\n");
    cr_assert_eq(node_worker(&node, 0)->counters.lock_rounds, 0);
    cr_assert_eq(node_worker(&node, 0)->counters.commands_multi, 4);
}

Test(borrow, takes_the_owner_once_for_a_whole_pipeline)
{
    run_beside_sleeper("INCR %2$s\r\nINCR %1$s\r\nEXISTS %1$s %2$s\r\nDEL %2$s\r\n",
                       ":1\r\n:1\r\n:2\r\n:1\r\n");
    cr_assert_eq(node.server.cores[1].visits_count, 1);
    cr_assert_eq(node_worker(&node, 0)->requests_free_count, 0, "it has needed a request");
}

Test(borrow, runs_a_command_whose_keys_are_all_on_the_other_core)
{
    run_beside_sleeper("MSET %2$s a %2$s b\r\nEXISTS %2$s %2$s\r\nINCR %1$s\r\n",
                       "+OK\r\n:2\r\n:1\r\n");
    cr_assert_eq(node_worker(&node, 0)->requests_free_count, 0, "it has needed a request");
    cr_assert_eq(node_worker(&node, 0)->counters.commands_remote, 2);
}

Test(borrow, serves_a_client_that_waits_on_the_other_core)
{
    node_client_format(&other, "BLPOP %s 0\r\n", far);
    run_beside_sleeper("RPUSH %1$s x\r\nRPOPLPUSH %1$s %2$s\r\n", ":1\r\n$1\r\nx\r\n");
    node_client_expect(&other, "*2\r\n");
}

Test(borrow, aborts_a_transaction_that_watches_on_the_other_core)
{
    node_client_format(&other, "WATCH %s\r\n", far);
    node_client_expect(&other, "+OK\r\n");
    run_beside_sleeper("MSET %s a %s b\r\n", "+OK\r\n");
    node_client_send(&other, "MULTI\r\nEXEC\r\n");
    node_client_expect(&other, "+OK\r\n*-1\r\n");
}

Test(borrow, does_not_pass_a_lock)
{
    struct node_lock lock;

    node_lock(&node, &lock, far);
    run_beside_sleeper("MSET %s a %s b\r\n", "");
    node_unlock(&node, &lock);
    while (client.in_size == 0) {
        node_turn_all(&node, 1);
        node_client_read(&client);
    }
    node_client_expect(&client, "+OK\r\n");
}

Test(borrow, takes_locks_if_the_other_core_is_awake)
{
    node_client_format(&client, "MSETNX %s a %s b\r\n", near, far);
    while (client.in_size == 0) {
        node_turn_all(&node, 1);
        node_client_read(&client);
    }
    node_client_expect(&client, ":1\r\n");
    cr_assert_eq(node_worker(&node, 0)->counters.lock_rounds, 1);
}

Test(borrow, goes_on_once_that_core_sleeps)
{
    node_client_format(&client, "MSETNX %s a %s b\r\n", near, far);
    node_client_expect(&client, ":1\r\n");
    run_beside_sleeper("RENAME %s %s\r\n", "+OK\r\n");
    cr_assert_eq(node_worker(&node, 0)->counters.lock_rounds, 1);
}

Test(borrow, books_a_reply_where_it_is_freed)
{
    _Atomic int64_t *booked = &node.server.cores[1].memory.bytes[GF_MEMORY_BUFFERS];
    int64_t before = atomic_load(booked);

    run_beside_sleeper("INCR %2$s\r\nINCR %1$s\r\n", ":1\r\n:1\r\n");
    cr_assert_eq(atomic_load(booked), before);
}

static int64_t data_of(uint16_t core)
{
    return atomic_load(&node.server.cores[core].memory.bytes[GF_MEMORY_DATA]);
}

/* A core that seemed empty would rewrite its log without end, and keep no room for that. */
Test(borrow, books_the_data_of_the_other_core_there)
{
    char format[3000];
    int64_t before = data_of(1);

    snprintf(format, sizeof(format), "MSET %%s x%01400d %%s x%01400d\r\n", 0, 0);
    run_beside_sleeper(format, "+OK\r\n");
    cr_assert_gt(data_of(1) - before, 1000);
}

/* Its record would be replayed under other options than it has obeyed. */
Test(borrow, does_not_write_while_the_cores_have_different_limits)
{
    node_worker(&node, 1)->limits.set_max_listpack_entries++;
    run_beside_sleeper("MSET %s a %s b\r\n", "");
    node_worker(&node, 1)->limits.set_max_listpack_entries--;
    run_beside_sleeper("", "+OK\r\n");
}

Test(borrow, goes_on_with_keyspace_events)
{
    struct node_client listener;

    node_client_open(&listener, &node, 0);
    node_client_send(&listener, "CONFIG SET notify-keyspace-events KA\r\nPSUBSCRIBE *\r\n");
    node_client_expect(&listener, "+OK\r\n*3\r\n$10\r\npsubscribe\r\n$1\r\n*\r\n:1\r\n");
    run_beside_sleeper("MSET %s a %s b\r\n", "+OK\r\n");
    cr_assert_eq(node_worker(&node, 0)->counters.lock_rounds, 0);
    node_turn_all(&node, 5);
    node_client_read(&listener);
    cr_assert(strstr(listener.in, near) && strstr(listener.in, near) < strstr(listener.in, far));
    node_client_close(&listener);
}
