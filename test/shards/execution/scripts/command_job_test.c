/* Commands of several connections that lock their keys once. Rounds are counted, not timed. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "shards/execution/jobs/job_fiber.h"
#include "shards/execution/run/slice.h"
#include "shards/execution/scripts/scripts.h"
#include "support/pair_fixture.h"

#define CLIENTS 8
#define TURNS 200 /* enough for a command to get as far as it can */
#define QUEUED_TWO "+OK\r\n+QUEUED\r\n+QUEUED\r\n"

static struct node_client clients[CLIENTS];
static char own[CLIENTS][16]; /* a key of core 0 for each client */
static struct node_lock hot;  /* on `far`, so that commands pile up */

static void setup(void)
{
    pair_start();
    for (uint32_t i = 0; i < CLIENTS; i++) {
        node_client_open(&clients[i], &node, 0);
        node_key(&node, 0, 1 + i, own[i]);
    }
}

static void teardown(void)
{
    for (uint32_t i = 0; i < CLIENTS; i++)
        node_client_close(&clients[i]);
    pair_end();
}

TestSuite(command_job, .init = setup, .fini = teardown, .timeout = 60);

static uint64_t rounds(void)
{
    return node_worker(&node, 0)->counters.lock_rounds;
}

/* The commands may name the client's own key, and then `far`. */
static void ask(uint32_t client, const char *commands)
{
    node_client_format(&clients[client], commands, own[client], far);
    node_turn_all(&node, TURNS);
}

static void pile_up(const char *commands)
{
    node_stop_clock(&node); /* a batch ends by time */
    node_lock_open(&node, &hot, far);
    for (uint32_t i = 0; i < CLIENTS; i++)
        ask(i, commands);
}

Test(command_job, commands_behind_the_first_lock_once)
{
    node_stop_clock(&node);
    node_lock_open(&node, &hot, near);
    for (uint32_t i = 0; i < CLIENTS; i++) {
        node_client_format(&clients[i], "MSET %s %u %s %u\r\n", near, i, far, i);
        node_turn_all(&node, TURNS);
    }
    node_unlock(&node, &hot);
    for (uint32_t i = 0; i < CLIENTS; i++)
        node_client_expect(&clients[i], "+OK\r\n");
    cr_assert_eq(rounds(), 2);
    node_client_format(&clients[0], "MGET %s %s\r\n", near, far);
    node_client_expect(&clients[0], "*2\r\n$1\r\n7\r\n$1\r\n7\r\n");
}

Test(command_job, one_shared_key_is_enough_and_a_client_may_hang_up)
{
    pile_up("MSET %s 1 %s 2\r\nPING\r\n");
    node_client_close(&clients[3]);
    node_turn_all(&node, TURNS);
    node_unlock(&node, &hot);
    for (uint32_t i = 0; i < CLIENTS; i++) {
        if (i != 3)
            node_client_expect(&clients[i], "+OK\r\n+PONG\r\n");
    }
    cr_assert_eq(rounds(), 2);
    node_client_open(&clients[3], &node, 0);
    ask(3, "DBSIZE\r\n");
    node_client_expect(&clients[3], ":9\r\n");
}

Test(command_job, transactions_run_in_order_of_arrival)
{
    char answer[64];

    pile_up("MULTI\r\nHSET %s state new\r\nRPUSH %s job\r\nEXEC\r\n");
    node_unlock(&node, &hot);
    for (uint32_t i = 0; i < CLIENTS; i++) {
        (void)snprintf(answer, sizeof(answer), QUEUED_TWO "*2\r\n:1\r\n:%u\r\n", i + 1);
        node_client_expect(&clients[i], answer);
    }
    cr_assert_eq(rounds(), 2);
}

Test(command_job, a_watch_sees_the_change_of_an_earlier_job)
{
    for (uint32_t i = 1; i < CLIENTS; i++) {
        ask(i, "WATCH %s %s\r\n");
        node_client_expect(&clients[i], "+OK\r\n");
    }
    node_lock(&node, &hot, far);
    ask(0, "EXISTS %s %s\r\n");
    for (uint32_t i = 1; i < CLIENTS; i++)
        ask(i, "MULTI\r\nINCR %s\r\nINCR %s\r\nEXEC\r\n");
    node_unlock(&node, &hot);
    node_client_expect(&clients[1], QUEUED_TWO "*2\r\n:1\r\n:1\r\n");
    for (uint32_t i = 2; i < CLIENTS; i++)
        node_client_expect(&clients[i], QUEUED_TWO "*-1\r\n");
}

Test(command_job, only_the_job_that_needs_a_busy_key_is_refused)
{
    struct node_lock script;

    pile_up("MSET %s 1 %s 2\r\n");
    node_lock_open(&node, &script, own[4]);
    node_unlock(&node, &hot);
    for (uint32_t i = 0; i < 2; i++) {
        node_turn_all(&node, TURNS);
        gf_locks_refuse(&node_enter(&node, 0)->locks, &script.claim, GF_CLAIM_BUSY_FUNCTION);
    }
    for (uint32_t i = 0; i < CLIENTS; i++)
        node_client_expect(&clients[i], i == 4 ? "-BUSY " : "+OK\r\n");
    node_unlock(&node, &script);
}

/* From now on, a command that reads all of the client's own key takes a thousand slices. */
static void make_long(uint32_t client)
{
    for (uint32_t i = 0; i < 1000; i++) {
        node_client_format(&clients[client], "SADD %s m%u\r\n", own[client], i);
        node_client_expect(&clients[client], ":1\r\n");
    }
    node_client_send(&clients[client], "CONFIG SET command-slice-elements 1\r\n");
    node_client_expect(&clients[client], "+OK\r\n");
}

static void finish_long(void)
{
    cr_assert(gf_slices_anywhere(node_worker(&node, 0)), "the others have not waited for it");
    while (gf_slices_anywhere(node_worker(&node, 0)))
        node_turn_all(&node, TURNS);
}

Test(command_job, nobody_waits_for_a_command_that_is_stuck_behind_a_long_one)
{
    make_long(0);
    ask(0, "SUNION %s\r\n");
    node_client_format(&clients[1], "EXISTS %s %s\r\n", own[0], far);
    node_turn_all(&node, TURNS);
    ask(2, "EXISTS %s %s\r\n");
    node_client_expect(&clients[2], ":0\r\n");
    finish_long();
    node_client_expect(&clients[1], ":1\r\n");
}

Test(command_job, a_long_job_does_not_delay_the_answer_of_an_earlier_one)
{
    make_long(2);
    node_lock(&node, &hot, far);
    for (uint32_t i = 0; i < 3; i++)
        ask(i, i == 2 ? "SUNION %s %s\r\n" : "RPOPLPUSH %s %s\r\n");
    node_unlock(&node, &hot);
    node_client_expect(&clients[1], "$-1\r\n");
    while (!gf_slices_anywhere(node_worker(&node, 0)))
        node_turn_all(&node, 1);
    finish_long();
    node_client_expect(&clients[2], "*1000\r\n");
}

/* Clients 0 and 1 meet at `far`, for which a long command seems to keep them waiting. Clients 2 and
 * 3 meet at other keys. */
Test(command_job, jobs_on_other_keys_do_not_wait_for_a_collector_that_is_stuck)
{
    struct node_lock other;
    char far_too[16];

    node_key(&node, 1, 1, far_too);
    atomic_fetch_add(&node.server.slices_count, 1);
    node_lock(&node, &hot, far);
    node_lock(&node, &other, far_too);
    for (uint32_t i = 0; i < 4; i++) {
        node_client_format(&clients[i], "RPOPLPUSH %s %s\r\n", own[i], i < 2 ? far : far_too);
        node_turn_all(&node, TURNS);
    }
    node_unlock(&node, &other);
    while (clients[3].in_size == 0) {
        node_turn_all(&node, 1);
        node_client_read(&clients[3]);
    }
    node_client_expect(&clients[3], "$-1\r\n");
    atomic_fetch_sub(&node.server.slices_count, 1);
    node_unlock(&node, &hot);
    node_client_expect(&clients[1], "$-1\r\n");
}

Test(command_job, a_pipeline_of_jobs_keeps_its_order)
{
    node_lock_open(&node, &hot, far);
    ask(0, "MSET %s 0 %s 0\r\n");
    node_client_format(&clients[1],
                       "MSET %1$s 1 %2$s 1\r\nMGET %1$s %2$s\r\nMSET %1$s 2 %2$s 2\r\nGET %2$s\r\n",
                       near, far);
    node_turn_all(&node, TURNS);
    cr_assert_geq(clients[1].conn->jobs_count, 3);
    node_unlock(&node, &hot);
    node_client_expect(&clients[1], "+OK\r\n*2\r\n$1\r\n1\r\n$1\r\n1\r\n+OK\r\n$1\r\n2\r\n");
}

Test(command_job, a_job_is_refused_if_memory_has_filled_while_it_waited)
{
    struct node_client admin;

    node_client_open(&admin, &node, 0);
    pile_up("MSET %s 1 %s 2\r\n");
    node_client_send(&admin, "CONFIG SET maxmemory 1\r\n");
    node_client_expect(&admin, "+OK\r\n");
    node_unlock(&node, &hot);
    node_client_expect(&clients[CLIENTS - 1], "-OOM ");
    node_client_close(&admin);
}

Test(command_job, a_pause_of_writes_does_not_wait_for_jobs_that_read)
{
    pile_up("SINTER %s %s\r\n");
    cr_assert_eq(clients[1].conn->jobs_count, 1);
    cr_assert_eq(node_worker(&node, 0)->scripts->writers, 0);
    node_unlock(&node, &hot);
    node_client_expect(&clients[CLIENTS - 1], "*0\r\n");
}

Test(command_job, a_job_does_not_overtake_its_own_connection)
{
    node_lock(&node, &hot, near);
    node_client_format(&clients[0], "MSET %s a %s a\r\n", near, far);
    node_turn_all(&node, TURNS);
    node_client_format(&clients[1], "SET %s old\r\nMSET %s new %s new\r\nGET %s\r\n", near, near,
                       far, near);
    node_turn_all(&node, TURNS);
    node_unlock(&node, &hot);
    node_client_expect(&clients[1], "+OK\r\n+OK\r\n$3\r\nnew\r\n");
}

Test(command_job, a_blocked_client_comes_before_the_next_job)
{
    node_client_format(&clients[2], "RPUSH %s j\r\nBLPOP %s 0\r\n", far, near);
    node_turn_all(&node, TURNS);
    node_lock(&node, &hot, far);
    node_client_format(&clients[0], "RPOPLPUSH %s %s\r\n", far, near);
    node_turn_all(&node, TURNS);
    node_client_format(&clients[1], "RPOPLPUSH %s %s\r\n", near, far);
    node_turn_all(&node, TURNS);
    node_unlock(&node, &hot);
    node_client_expect(&clients[1], "$-1\r\n");
    node_client_expect(&clients[2], ":1\r\n*2\r\n");
}

/* The script is quick once, so it may share a batch. Its next run writes, and is long. */
Test(command_job, a_script_that_turns_long_does_not_delay_the_commands_before_it)
{
    static const char script[] =
        "EVAL \"redis.call('set', KEYS[1], 1) "
        "for i = 1, ARGV[1] do redis.call('get', KEYS[2]) end\" 2 %s %s %u\r\n";

    node_stop_clock(&node);
    node_client_format(&clients[2], script, own[2], far, 1);
    node_client_expect(&clients[2], "$-1\r\n");
    node_client_send(&clients[2], "CONFIG SET command-slice-elements 1\r\n");
    node_client_expect(&clients[2], "+OK\r\n");
    node_lock(&node, &hot, far);
    ask(0, "RPOPLPUSH %s %s\r\n");
    ask(1, "RPOPLPUSH %s %s\r\n");
    node_client_format(&clients[2], script, own[2], far, 2000);
    node_turn_all(&node, TURNS);
    ask(3, "RPOPLPUSH %s %s\r\n");
    node_unlock(&node, &hot);
    node_client_expect(&clients[1], "$-1\r\n");
    node_client_expect(&clients[3], "$-1\r\n");
    while (!gf_slices_anywhere(node_worker(&node, 0)) && clients[2].in_size == 0) {
        node_turn_all(&node, 1);
        node_client_read(&clients[2]);
    }
    finish_long();
    node_client_expect(&clients[2], "$-1\r\n");
}

/* The scripts are proven, so one lock names the keys of both. The first writes, and is long. */
Test(command_job, a_script_that_turns_long_lets_the_jobs_behind_it_go)
{
    static const char script[] =
        "EVAL \"redis.call('set', KEYS[1], 1) "
        "for i = 1, ARGV[1] do redis.call('get', KEYS[2]) end\" 2 %s %s %u\r\n";
    char far_too[16];

    node_key(&node, 1, 1, far_too);
    node_stop_clock(&node);
    node_client_format(&clients[1], script, own[1], far, 1);
    node_client_expect(&clients[1], "$-1\r\n");
    node_client_send(&clients[1], "CONFIG SET command-slice-elements 1\r\n");
    node_client_expect(&clients[1], "+OK\r\n");
    node_lock(&node, &hot, far);
    ask(0, "RPOPLPUSH %s %s\r\n");
    node_client_format(&clients[1], script, own[1], far, 2000);
    node_turn_all(&node, TURNS);
    node_client_format(&clients[2], script, own[2], far_too, 0);
    node_turn_all(&node, TURNS);
    node_unlock(&node, &hot);
    node_client_expect(&clients[2], "$-1\r\n");
    finish_long();
    node_client_expect(&clients[1], "$-1\r\n");
}

/* No long command keeps the first waiting, but something like a disk. */
Test(command_job, only_jobs_on_its_keys_wait_for_a_batch_that_waits)
{
    char far_too[16];

    node_key(&node, 1, 1, far_too);
    node_lock(&node, &hot, far);
    for (uint32_t i = 0; i < 3; i++)
        ask(i, "RPOPLPUSH %s %s\r\n");
    node_client_format(&clients[3], "RPOPLPUSH %s %s\r\n", own[3], far_too);
    while (clients[3].in_size == 0) {
        node_turn_all(&node, 1);
        node_client_read(&clients[3]);
    }
    node_client_expect(&clients[3], "$-1\r\n");
    node_stop_clock(&node);
    node_unlock(&node, &hot);
    for (uint32_t i = 0; i < 3; i++)
        node_client_expect(&clients[i], "$-1\r\n");
    cr_assert_eq(rounds(), 3);
}

Test(command_job, a_pipeline_locks_once_wherever_its_later_keys_are)
{
    node_stop_clock(&node);
    node_lock(&node, &hot, far);
    node_client_format(&clients[0], "SET %s x\r\n", near);
    node_client_expect(&clients[0], "+OK\r\n");
    node_client_format(&clients[0], "COPY %1$s %2$s\r\nCOPY %1$s %3$s\r\nRENAME %2$s %4$s\r\n",
                       near, far, own[0], own[1]);
    node_turn_all(&node, TURNS);
    node_unlock(&node, &hot);
    node_client_expect(&clients[0], ":1\r\n:1\r\n+OK\r\n");
    cr_assert_eq(rounds(), 1);
}

Test(command_job, an_exec_with_session_commands_needs_no_token_and_no_other_key)
{
    atomic_store(&node.server.holds.token, true);
    node_lock(&node, &hot, far);
    node_client_format(
        &clients[0], "MULTI\r\nSET %s 1\r\nCONFIG GET nothing\r\nINFO keyspace\r\nEXEC\r\n", near);
    node_client_expect(&clients[0], QUEUED_TWO "+QUEUED\r\n*3\r\n+OK\r\n*0\r\n$");
    node_unlock(&node, &hot);
    atomic_store(&node.server.holds.token, false);
}
