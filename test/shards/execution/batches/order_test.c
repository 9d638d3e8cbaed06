/* The order of pipelines. An open transaction keeps an earlier command from running. */
#include "shards/execution/batches/order.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "support/node_fixture.h"

static struct node three;
static struct node_client clients[3]; /* by core */
static char keys[3][16];

static void setup(void)
{
    node_start(&three, 3, NULL);
    for (uint16_t core = 0; core < 3; core++) {
        node_key(&three, core, 0, keys[core]);
        node_client_open(&clients[core], &three, core);
    }
    node_turn_all(&three, 2);
    node_stop_clock(&three);
}

static void teardown(void)
{
    for (uint16_t core = 0; core < 3; core++)
        node_client_close(&clients[core]);
    node_end(&three);
}

TestSuite(order, .init = setup, .fini = teardown, .timeout = 60);

static void ask(uint16_t core, const char *text, const char *answer)
{
    node_client_play(&clients[core], text);
    node_client_expect(&clients[core], answer);
}

/* Returns how many keys the pipeline makes while @1 is locked. Then it runs to its end. */
static uint32_t made_early(const char *pipeline, const char *replies)
{
    struct node_lock lock;
    uint64_t changes = 0;

    ask(2, "FLUSHALL\nCONFIG RESETSTAT\n", "+OK\r\n+OK\r\n");
    for (uint16_t core = 0; core < 3; core++)
        changes -= node_worker(&three, core)->key_counts.changes;
    node_lock_open(&three, &lock, keys[1]);
    node_client_play(&clients[0], pipeline);
    node_turn_all(&three, 20);
    for (uint16_t core = 0; core < 3; core++)
        changes += node_worker(&three, core)->key_counts.changes;
    node_unlock(&three, &lock);
    node_client_expect(&clients[0], replies);
    return (uint32_t)changes;
}

Test(order, every_kind_of_push_waits)
{
    static const char *const pushes[] = {"LPUSH @2 x", "RPUSH @0 x", "SADD @2 x", "ZADD @0 1 x",
                                         "EVAL \"return redis.call('INCR',KEYS[1])\" 1 @2"};

    for (size_t i = 0; i < GF_COUNT(pushes); i++) {
        char line[100];

        snprintf(line, sizeof(line), "SET @1 job\n%s\n", pushes[i]);
        cr_assert_eq(made_early(line, "+OK\r\n:1\r\n"), 0, "%s", line);
    }
    cr_assert_eq(made_early("HSET @1 a b\nXADD @2 1-1 a b\n", ":1\r\n$3\r\n1-1\r\n"), 0);
    cr_assert_eq(made_early("RPUSH @1 a b\nRPUSH @2 a\n", ":2\r\n:1\r\n"), 0);
    cr_assert_leq(made_early("LPUSH @0 x\nINCR @1\nRPOPLPUSH @0 @2\n", ":1\r\n:1\r\n$1\r\nx\r\n"),
                  1);
}

/* The subscriber's core stands still, so its message is on its way. */
Test(order, with_strict_a_command_waits_for_a_message)
{
    uint64_t changes = node_worker(&three, 0)->key_counts.changes;

    ask(0, "CONFIG SET pipeline-order strict\n", "+OK\r\n");
    ask(1, "SUBSCRIBE c\n", "*3\r\n$9\r\nsubscribe\r\n$1\r\nc\r\n:1\r\n");
    node_client_play(&clients[0], "PUBLISH c m\nSET @0 1\n");
    for (uint32_t i = 0; i < 10; i++)
        node_turn(&three, 0);
    cr_assert_eq(node_worker(&three, 0)->key_counts.changes, changes);
    node_client_expect(&clients[0], ":1\r\n+OK\r\n");
}

Test(order, so_does_every_other_command_with_any_setting)
{
    static const char *const settings[] = {"keys", "pushes", "strict"};

    for (size_t i = 0; i < GF_COUNT(settings); i++) {
        node_client_format(&clients[2], "CONFIG SET pipeline-order %s\r\n", settings[i]);
        node_client_expect(&clients[2], "+OK\r\n");
        cr_assert_eq(made_early("INCR @1\nINCR @2\n", ":1\r\n:1\r\n"), 0);
        cr_assert_eq(made_early("GET @1\nINCR @0\n", "$-1\r\n:1\r\n"), 0);
        cr_assert_eq(made_early("OBJECT FREQ @1\nINCR @0\n", "$-1\r\n:1\r\n"), 0);
    }
}

Test(order, what_is_turned_back_keeps_its_replies_in_order)
{
    cr_assert_eq(made_early("MULTI\nINCR @1\nMSET @0 1 @2 2\nEXEC\nINCR @0\nMGET @2 @1\nPING\n"
                            "STRLEN @2\nOBJECT REFCOUNT @2\nINCR @2\n",
                            "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:1\r\n+OK\r\n:2\r\n"
                            "*2\r\n$1\r\n2\r\n$1\r\n1\r\n+PONG\r\n:1\r\n:1\r\n:3\r\n"),
                 0);
    cr_assert_eq(clients[0].conn->session.commands, 10);
}

Test(order, others_go_on_beside_a_client_that_is_turned_back)
{
    struct node_client other;
    struct node_lock lock;

    node_client_open(&other, &three, 0);
    node_turn_all(&three, 2);
    node_lock_open(&three, &lock, keys[1]);
    node_client_format(&other, "MSET %s a %s b\r\n", keys[0], keys[2]);
    node_client_play(&clients[0], "INCR @1\n");
    node_client_expect(&other, "+OK\r\n");
    node_unlock(&three, &lock);
    node_client_expect(&clients[0], ":1\r\n");
    cr_assert_eq(node_worker(&three, 0)->counters.lock_rounds, 1);
    node_client_close(&other);
}

static void close_first(struct gf_op *op, int result)
{
    (void)op;
    (void)result;
    gf_conn_close(clients[0].conn, false);
}

/* It is closed between its dispatch and the post. The teardown finds whatever is left behind. */
Test(order, what_is_turned_back_runs_after_a_close)
{
    struct gf_op close = {.done = close_first};
    struct node_lock lock;

    node_lock_open(&three, &lock, keys[1]);
    gf_core_defer(node_enter(&three, 0)->core, GF_PHASE_WORK, &close);
    node_client_play(&clients[0],
                     "MULTI\nINCR @1\nEXEC\nINCR @1\nMSET @0 a @2 b\nOBJECT FREQ @1\n");
    node_turn_all(&three, 5);
    node_unlock(&three, &lock);
    node_turn_all(&three, 100);
    ask(1, "MGET @1 @2\n", "*2\r\n$1\r\n2\r\n$1\r\nb\r\n");
}

Test(order, a_protocol_error_comes_behind_all_replies)
{
    ask(0, "INCR @1\nLPUSH @2 x y z\nINCR @1\n*x\r\n",
        ":1\r\n:3\r\n:2\r\n-ERR Protocol error: invalid multibulk length\r\n");
}
