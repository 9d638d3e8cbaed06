/* Commands of several connections that lock their keys once. Rounds are counted, not timed. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "shards/requests/slice.h"
#include "support/pair_fixture.h"

#define CLIENTS 8
#define TURNS 20 /* enough for a command to get as far as it can */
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

TestSuite(convoy, .init = setup, .fini = teardown, .timeout = 60);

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
    node_lock(&node, &hot, far);
    for (uint32_t i = 0; i < CLIENTS; i++)
        ask(i, commands);
}

Test(convoy, followers_with_the_same_keys_use_the_locks_of_their_leader)
{
    node_lock(&node, &hot, near);
    for (uint32_t i = 0; i < CLIENTS; i++) {
        node_client_format(&clients[i], "MSET %s %u %s %u\r\n", near, i, far, i);
        node_turn_all(&node, TURNS);
    }
    node_unlock(&node, &hot);
    for (uint32_t i = 0; i < CLIENTS; i++)
        node_client_expect(&clients[i], "+OK\r\n");
    cr_assert_eq(rounds(), 1);
    node_client_format(&clients[0], "MGET %s %s\r\n", near, far);
    node_client_expect(&clients[0], "*2\r\n$1\r\n7\r\n$1\r\n7\r\n");
}

Test(convoy, one_shared_key_is_enough_and_a_rider_may_hang_up)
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

Test(convoy, transactions_ride_in_order_of_arrival)
{
    char answer[64];

    pile_up("MULTI\r\nHSET %s state new\r\nRPUSH %s job\r\nEXEC\r\n");
    node_unlock(&node, &hot);
    for (uint32_t i = 0; i < CLIENTS; i++) {
        (void)snprintf(answer, sizeof(answer), QUEUED_TWO "*2\r\n:1\r\n:%u\r\n", i + 1);
        node_client_expect(&clients[i], answer);
    }
    cr_assert_leq(rounds(), 1 + CLIENTS / 2, "however slow the machine, one rider runs");
}

Test(convoy, a_watch_sees_the_change_of_an_earlier_rider)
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

Test(convoy, only_the_rider_that_needs_a_busy_key_is_refused)
{
    struct node_lock script;

    pile_up("MSET %s 1 %s 2\r\n");
    node_lock(&node, &script, own[4]);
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

Test(convoy, nobody_follows_a_command_that_is_stuck_behind_a_long_one)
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

/* Client 1 leads the second convoy, and the later ones ride. */
static void long_one_goes_alone(uint32_t long_one)
{
    make_long(long_one);
    node_lock(&node, &hot, far);
    for (uint32_t i = 0; i < 3; i++)
        ask(i, i == long_one ? "SUNION %s %s\r\n" : "RPOPLPUSH %s %s\r\n");
    node_unlock(&node, &hot);
    node_client_expect(&clients[3 - long_one], "$-1\r\n");
    node_turn_all(&node, TURNS);
    finish_long();
    node_client_expect(&clients[long_one], "*1000\r\n");
}

Test(convoy, a_long_leader_lets_its_riders_go_first)
{
    long_one_goes_alone(1);
}

Test(convoy, a_long_rider_does_not_delay_the_answer_of_its_leader)
{
    long_one_goes_alone(2);
}

Test(convoy, a_follower_does_not_overtake_its_own_connection)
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

Test(convoy, a_blocked_client_comes_before_a_rider)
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
