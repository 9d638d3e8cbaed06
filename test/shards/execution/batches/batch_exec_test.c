/* EXEC, pipelines and keyspace events as rows, on three cores that are turned by hand. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "shards/execution/jobs/job_fiber.h"
#include "shards/storage/memory/eviction.h"
#include "support/node_fixture.h"

#define QUEUED "+QUEUED\r\n"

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

TestSuite(rows, .init = setup, .fini = teardown, .timeout = 60);

static void ask(uint16_t core, const char *text, const char *answer)
{
    node_client_play(&clients[core], text);
    node_client_expect(&clients[core], answer);
}

static uint64_t lock_rounds(void)
{
    return node_worker(&three, 0)->counters.lock_rounds;
}

/* From now on, BITCOUNT of the key of core 1 takes some turns. */
static void long_value_make(void)
{
    ask(1, "CONFIG SET command-slice-elements 1\nSETBIT @1 4000000 1\n", "+OK\r\n:0\r\n");
}

Test(rows, an_exec_neither_locks_nor_holds_its_pipeline)
{
    node_client_play(&clients[0], "MULTI\nINCR @1\nMSET @0 a @2 b\nLLEN @1\nMGET @2 @1\nDEL @0 @2\n"
                                  "EXEC\nINCR @1\n");
    cr_assert_not(clients[0].conn->held);
    node_client_expect(&clients[0],
                       "+OK\r\n" QUEUED QUEUED QUEUED QUEUED QUEUED "*5\r\n:1\r\n+OK\r\n"
                       "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n"
                       "*2\r\n$1\r\nb\r\n$1\r\n1\r\n:2\r\n:2\r\n");
    cr_assert_eq(lock_rounds(), 0);
}

Test(rows, whoever_has_seen_one_row_of_an_exec_sees_the_others)
{
    node_client_play(&clients[0], "MULTI\nINCR @2\nINCR @1\nEXEC\n");
    node_client_play(&clients[2], "GET @2\n");
    node_client_play(&clients[1], "GET @1\n");
    node_client_expect(&clients[2], "$1\r\n1\r\n");
    node_client_expect(&clients[1], "$1\r\n1\r\n");
}

Test(rows, an_exec_with_a_watch_or_a_dependent_command_takes_locks)
{
    ask(0, "WATCH @1\nMULTI\nINCR @1\nINCR @2\nEXEC\n",
        "+OK\r\n+OK\r\n" QUEUED QUEUED "*2\r\n:1\r\n:1\r\n");
    cr_assert_eq(lock_rounds(), 1);
    ask(0, "MULTI\nRENAME @1 @2\nEXEC\n", "+OK\r\n" QUEUED "*1\r\n+OK\r\n");
    cr_assert_eq(lock_rounds(), 2);
}

Test(rows, an_exec_waits_as_a_whole_for_an_open_transaction)
{
    struct node_lock lock;

    node_lock_open(&three, &lock, keys[1]);
    node_client_play(&clients[0], "MULTI\nINCR @2\nINCR @1\nEXEC\n");
    node_turn_all(&three, 10);
    ask(2, "GET @2\n", "$-1\r\n");
    node_unlock(&three, &lock);
    node_client_expect(&clients[0], "+OK\r\n" QUEUED QUEUED "*2\r\n:1\r\n:1\r\n");
}

Test(rows, a_long_command_in_an_exec_runs_in_slices_and_keeps_only_its_key)
{
    long_value_make();
    node_client_play(&clients[0], "MULTI\nBITCOUNT @1\nSETBIT @1 0 1\nINCR @2\nEXEC\n");
    node_turn(&three, 1);
    node_turn(&three, 1);
    cr_assert(gf_slices_anywhere(node_worker(&three, 1)));
    node_client_play(&clients[2], "GET @2\n");
    node_turn(&three, 2);
    node_turn(&three, 2);
    node_client_read(&clients[2]);
    cr_assert_eq(clients[2].in_size, sizeof("$1\r\n1\r\n") - 1);
    ask(1, "GETBIT @1 0\n", ":1\r\n");
    node_client_expect(&clients[2], "$1\r\n1\r\n");
    node_client_expect(&clients[0], "+OK\r\n" QUEUED QUEUED QUEUED "*3\r\n:1\r\n:0\r\n:1\r\n");
    cr_assert_eq(lock_rounds(), 0);
}

Test(rows, an_exec_queues_behind_a_long_command)
{
    long_value_make();
    node_client_play(&clients[1], "BITCOUNT @1\n");
    node_client_play(&clients[0], "MULTI\nSETBIT @1 0 1\nINCR @2\nEXEC\n");
    cr_assert(gf_slices_anywhere(node_worker(&three, 1)));
    node_client_expect(&clients[1], ":1\r\n");
    node_client_expect(&clients[0], "+OK\r\n" QUEUED QUEUED "*2\r\n:0\r\n:1\r\n");
    cr_assert_eq(lock_rounds(), 0);
}

Test(rows, keys_are_not_counted_while_a_write_of_an_exec_is_queued)
{
    long_value_make();
    node_client_play(&clients[0], "MULTI\nBITCOUNT @1\nSET @2 x\nDEL @1\nEXEC\n");
    ask(2, "DBSIZE\n", ":1\r\n");
    node_client_expect(&clients[0], "+OK\r\n" QUEUED QUEUED QUEUED "*3\r\n:1\r\n+OK\r\n:1\r\n");
}

Test(rows, a_query_waits_for_a_queued_write)
{
    ask(0, "FT.CREATE i SCHEMA t TAG\nHSET @1 t old\nHSET @2 t old\n", "+OK\r\n:1\r\n:1\r\n");
    for (uint32_t i = 0; i < 600; i++) {
        node_client_format(&clients[1], "HSET %s field%u 1\r\n", keys[1], i);
        node_client_expect(&clients[1], ":1\r\n");
    }
    node_client_send(&clients[2], "FT.SEARCH i @t:{old} LIMIT 0 0\r\n");
    node_client_expect(&clients[2], "*1\r\n:2\r\n");
    ask(1, "CONFIG SET command-slice-elements 1\n", "+OK\r\n");
    node_client_play(&clients[0], "MULTI\nHVALS @1\nHSET @1 t new\nHSET @2 t new\nEXEC\n");
    node_client_send(&clients[2], "FT.SEARCH i @t:{new} LIMIT 0 0\r\n");
    node_client_expect(&clients[2], "*1\r\n:2\r\n");
    cr_assert_eq(lock_rounds(), 0);
}

/* A script of core 0 gets the partition of core 1's key, and keeps it until core 0 turns again. */
static const struct gf_partition *loan_make(void)
{
    const struct gf_router *router = &three.server.router;
    const struct gf_partition *partition =
        node_worker(&three, 1)->partitions[gf_router_partition(router, gf_bytes_of(keys[1]))];

    node_client_play(&clients[0], "EVAL \"return redis.call('incr',KEYS[2])\" 2 @0 @1\n");
    for (uint32_t i = 0; i < 10 && partition->owner != 0; i++) {
        node_turn(&three, 0);
        node_turn(&three, 1);
    }
    cr_assert_eq(partition->owner, 0);
    return partition;
}

Test(rows, a_write_that_waits_for_a_loan_leaves_the_marks_to_the_borrower)
{
    ask(0, "FT.CREATE i SCHEMA t TAG\nFT.SEARCH i * LIMIT 0 0\n", "+OK\r\n*1\r\n:0\r\n");
    (void)loan_make();
    node_client_play(&clients[1], "HSET {@1}x t new\n");
    node_client_send(&clients[2], "FT.SEARCH i @t:{new} LIMIT 0 0\r\n");
    node_client_expect(&clients[2], "*1\r\n:1\r\n");
    node_client_expect(&clients[1], ":1\r\n");
    node_client_expect(&clients[0], ":1\r\n");
}

Test(rows, a_lent_partition_gets_a_new_policy_when_it_is_back)
{
    const struct gf_partition *partition = loan_make();
    struct gf_worker *owner = node_enter(&three, 1);

    owner->settings.maxmemory_policy = GF_ALLKEYS_LFU;
    gf_eviction_apply_settings(owner);
    cr_assert_not(partition->context.lfu);
    node_client_expect(&clients[0], ":1\r\n");
    cr_assert(partition->context.lfu);
}

Test(rows, an_exec_has_the_policy_that_it_sets)
{
    ask(0,
        "MULTI\nINCR @0\nINCR @1\nCONFIG SET maxmemory-policy allkeys-lfu\nDEL @1\nINCR @1\nOBJECT "
        "FREQ @1\nEXEC\n",
        "+OK\r\n" QUEUED QUEUED QUEUED QUEUED QUEUED QUEUED
        "*6\r\n:1\r\n:1\r\n+OK\r\n:1\r\n:1\r\n:5\r\n");
}

Test(rows, a_pipeline_keeps_its_order_for_who_counts_keys)
{
    long_value_make();
    node_client_play(&clients[0], "BITCOUNT @1\nGETDEL @1\nSET @2 x\n");
    ask(2, "DBSIZE\n", ":1\r\n");
}

Test(rows, a_queued_row_runs_at_the_time_of_its_set)
{
    long_value_make();
    ask(0, "SET @2 x PX 5000\nPEXPIRE @1 5000\n", "+OK\r\n:1\r\n");
    node_client_play(&clients[0], "MULTI\nBITCOUNT @1\nEXISTS @1 @2\nEXEC\n");
    gf_clock_raise(gf_core_node_clock(&three.server.cores[0]), three.server.cores[0].now_ns,
                   three.server.cores[0].wall_us + 10000000);
    node_client_expect(&clients[0], "+OK\r\n" QUEUED QUEUED "*2\r\n:1\r\n:2\r\n");
    ask(0, "EXISTS @1 @2\n", ":0\r\n");
}

Test(rows, a_blocked_client_is_not_served_within_an_exec)
{
    node_client_play(&clients[1], "BLPOP @1 0\n");
    node_turn_all(&three, 4);
    ask(0, "MULTI\nRPUSH @1 a\nINCR @2\nRPUSH @1 b\nLPOP @1\nEXEC\n",
        "+OK\r\n" QUEUED QUEUED QUEUED QUEUED "*4\r\n:1\r\n:1\r\n:2\r\n$1\r\na\r\n");
    cr_assert_eq(lock_rounds(), 0);
    ask(2, "EXISTS @1\n", ":0\r\n");
}

Test(rows, a_blocked_client_is_served_between_the_commands_behind_a_long_one)
{
    node_client_play(&clients[2], "BLPOP @1 0\n");
    node_turn_all(&three, 4);
    long_value_make();
    node_client_play(&clients[1], "BITCOUNT @1\n");
    node_client_play(&clients[0], "DEL @1\nRPUSH @1 a\nLLEN @1\n");
    node_turn_all(&three, 2);
    cr_assert(gf_slices_anywhere(node_worker(&three, 1)));
    node_client_expect(&clients[0], ":1\r\n:1\r\n:0\r\n");
}

Test(rows, a_blocked_client_is_served_between_two_queued_transactions_but_not_within_one)
{
    struct node_lock lock;

    node_client_play(&clients[2], "BLPOP @1 0\n");
    node_turn_all(&three, 4);
    node_lock(&three, &lock, keys[1]);
    node_client_play(&clients[0], "MULTI\nRPUSH @1 a\nINCR @2\nLLEN @1\nEXEC\n");
    node_turn_all(&three, 4);
    node_client_play(&clients[1], "MULTI\nINCR @0\nLPOP @1\nEXEC\n");
    node_turn_all(&three, 4);
    node_unlock(&three, &lock);
    node_client_expect(&clients[0], "+OK\r\n" QUEUED QUEUED QUEUED "*3\r\n:1\r\n:1\r\n:1\r\n");
    node_client_expect(&clients[1], "+OK\r\n" QUEUED QUEUED "*2\r\n:1\r\n$-1\r\n");
}

/* PERSIST runs at the time when it came, so the key has not expired. */
Test(rows, keys_are_not_listed_while_a_write_is_queued)
{
    char listing[64];

    long_value_make();
    ask(0, "PEXPIRE @1 5000\n", ":1\r\n");
    node_client_play(&clients[1], "BITCOUNT @1\n");
    node_client_play(&clients[0], "PERSIST @1\n");
    node_turn_all(&three, 2);
    cr_assert(gf_slices_anywhere(node_worker(&three, 1)));
    gf_clock_raise(gf_core_node_clock(&three.server.cores[0]), three.server.cores[0].now_ns,
                   three.server.cores[0].wall_us + 10000000);
    (void)snprintf(listing, sizeof(listing), "*1\r\n$%zu\r\n%s\r\n", strlen(keys[1]), keys[1]);
    ask(2, "KEYS *\n", listing);
    node_client_expect(&clients[0], ":1\r\n");
}

/* The teardown finds whatever is left behind. */
Test(rows, the_queued_rows_of_a_closed_connection_still_run)
{
    long_value_make();
    node_client_play(&clients[0], "MULTI\nBITCOUNT @1\nMSET @1 a @2 a\nEXEC\n");
    (void)node_enter(&three, 0);
    gf_conn_close(clients[0].conn, false);
    ask(2, "MGET @1 @2\n", "*2\r\n$1\r\na\r\n$1\r\na\r\n");
}

Test(rows, a_pipeline_with_a_push_leaves_at_once)
{
    node_client_play(&clients[0], "INCR @1\nRPUSH @2 a\nMGET @0 @1\nGET @1\n");
    cr_assert_eq(clients[0].conn->batched_count, 5);
    node_client_expect(&clients[0], ":1\r\n:1\r\n*2\r\n$-1\r\n$1\r\n1\r\n$1\r\n1\r\n");
}

static void listener_open(struct node_client *listener, const char *classes)
{
    node_client_format(&clients[2], "CONFIG SET notify-keyspace-events %s\r\n", classes);
    node_client_expect(&clients[2], "+OK\r\n");
    node_client_open(listener, &three, 0);
    node_client_send(listener, "SUBSCRIBE __keyevent@0__:set\r\n");
    node_client_expect(listener, "*3\r\n$9\r\nsubscribe\r\n$18\r\n__keyevent@0__:set\r\n:1\r\n");
}

Test(rows, expiry_events_change_no_way)
{
    struct node_client listener;

    listener_open(&listener, "Ex");
    ask(0, "MULTI\nINCR @1\nINCR @2\nEXEC\nMSET @0 a @1 b\n",
        "+OK\r\n" QUEUED QUEUED "*2\r\n:1\r\n:1\r\n+OK\r\n");
    cr_assert_eq(lock_rounds(), 0);
    node_client_close(&listener);
}

#define SET_EVENT "*3\r\n$7\r\nmessage\r\n$18\r\n__keyevent@0__:set\r\n$%zu\r\n%s\r\n"

Test(rows, heard_events_change_no_way_and_come_before_a_later_pong)
{
    struct node_client listener;
    char heard[256];

    listener_open(&listener, "E$");
    ask(0, "MSET @2 a @1 b\n", "+OK\r\n");
    cr_assert_eq(lock_rounds(), 0);
    node_client_send(&listener, "PING\r\n");
    (void)snprintf(heard, sizeof(heard), SET_EVENT SET_EVENT "*2\r\n$4\r\npong\r\n$0\r\n\r\n",
                   strlen(keys[2]), keys[2], strlen(keys[1]), keys[1]);
    node_client_expect(&listener, heard);
    node_client_close(&listener);
}
