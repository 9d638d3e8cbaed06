/* The order of pipelines. A lock keeps an earlier command from running. */
#include "shards/execution/requests/order.h"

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
    node_lock(&three, &lock, keys[1]);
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
    for (uint32_t batches = 0; batches < 2; batches++) {
        static const char *const pushes[] = {"LPUSH @2 x", "RPUSH @0 x", "SADD @2 x", "ZADD @0 1 x",
                                             "EVAL \"return redis.call('INCR',KEYS[1])\" 1 @2"};

        for (size_t i = 0; i < GF_COUNT(pushes); i++) {
            char line[100];

            clients[0].conn->batches_from = batches ? 0 : UINT64_MAX;
            snprintf(line, sizeof(line), "SET @1 job\n%s\n", pushes[i]);
            cr_assert_eq(made_early(line, "+OK\r\n:1\r\n"), 0, "%s", line);
        }
    }
    cr_assert_eq(made_early("HSET @1 a b\nXADD @2 1-1 a b\n", ":1\r\n$3\r\n1-1\r\n"), 0);
    cr_assert_eq(made_early("RPUSH @1 a b\nRPUSH @2 a\n", ":2\r\n:1\r\n"), 0);
    cr_assert_eq(made_early("LPUSH @0 x\nINCR @1\nRPOPLPUSH @0 @2\n", ":1\r\n:1\r\n$1\r\nx\r\n"),
                 1);
}

Test(order, later_jobs_are_stored_while_their_pushes_wait)
{
    clients[0].conn->batches_from = UINT64_MAX;
    cr_assert_eq(made_early("INCR @1\nRPUSH @2 a\nINCRBY @0 10\nINCR @1\nRPUSH @2 b c\nLPOP @2\n"
                            "INCR @0\nPING\nINCR @0\n",
                            ":1\r\n:1\r\n:10\r\n:2\r\n:3\r\n$1\r\na\r\n:11\r\n+PONG\r\n:12\r\n"),
                 2);
    cr_assert_eq(clients[0].conn->session.commands, 9);
}

Test(order, a_push_does_not_wait_for_a_read)
{
    cr_assert_eq(made_early("GET @1\nLPUSH @2 x\n", "$-1\r\n:1\r\n"), 1);
}

Test(order, the_setting_chooses_who_waits)
{
    cr_assert_eq(made_early("INCR @1\nINCR @2\n", ":1\r\n:1\r\n"), 1);
    ask(2, "CONFIG SET pipeline-order keys\n", "+OK\r\n");
    cr_assert_eq(made_early("INCR @1\nLPUSH @2 x\n", ":1\r\n:1\r\n"), 1);
    ask(2, "CONFIG SET pipeline-order strict\n", "+OK\r\n");
    cr_assert_eq(made_early("INCR @1\nINCR @2\n", ":1\r\n:1\r\n"), 0);
    cr_assert_eq(made_early("GET @1\nINCR @0\n", "$-1\r\n:1\r\n"), 0);
}

Test(order, a_protocol_error_comes_behind_both_waves)
{
    clients[0].conn->batches_from = UINT64_MAX;
    ask(0, "INCR @1\nLPUSH @2 x y z\nINCR @1\n*x\r\n",
        ":1\r\n:3\r\n:2\r\n-ERR Protocol error: invalid multibulk length\r\n");
}

/* The client would take the reply of the second INCR for that of LPUSH. */
Test(order, a_close_sends_no_reply_behind_a_deferred_command)
{
    clients[0].conn->batches_from = UINT64_MAX;
    node_client_play(&clients[0], "INCR @1\nLPUSH @2 x\nINCR @1\n");
    (void)node_enter(&three, 0);
    gf_conn_close(clients[0].conn, true);
    node_turn_all(&three, 20);
    node_client_read(&clients[0]);
    cr_assert_eq(clients[0].in_size, strlen(":1\r\n"));
    ask(1, "EXISTS @2\n", ":0\r\n");
}
