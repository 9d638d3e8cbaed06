/* When connections gather on one core, and when they spread. */
#include "shards/execution/batches/balance.h"

#include <criterion/criterion.h>

#include "shards/execution/dispatch/handover.h"
#include "shards/tick.h"
#include "support/pair_fixture.h"

static struct gf_balance_policy policy;

static const struct gf_balance_load busy = {
    .busiest_permille = 950, .total_permille = 950, .idle_permille = 900, .commands_per_s = 1000};

TestSuite(balance, .timeout = 60);

/* Returns the ticks until the state is another; 0 if it stays. */
static uint32_t ticks_until_change(struct gf_balance_load load)
{
    enum gf_balance_state state = policy.state;

    for (uint32_t ticks = 1; ticks < 1000; ticks++) {
        gf_balance_decide(&policy, &load);
        if (policy.state != state)
            return ticks;
    }
    return 0;
}

/* A second thread would only take turns with the client. */
Test(balance, stays_gathered_without_an_idle_cpu_or_a_busy_core)
{
    struct gf_balance_load load = busy;

    load.idle_permille = 300;
    cr_expect_eq(ticks_until_change(load), 0);
    load = busy;
    load.busiest_permille = 600;
    cr_expect_eq(ticks_until_change(load), 0);
}

Test(balance, half_an_idle_cpu_is_enough)
{
    struct gf_balance_load load = busy;

    load.idle_permille = 550;
    cr_expect_eq(ticks_until_change(load), 1);
}

Test(balance, cuts_a_hopeless_trial_short)
{
    struct gf_balance_load slower = busy;

    slower.commands_per_s /= 4;
    cr_assert_eq(ticks_until_change(busy), 1);
    cr_assert_eq(ticks_until_change(slower), 2);
    cr_assert_eq(policy.state, GF_BALANCE_GATHERED);
}

Test(balance, spreads_a_heavy_load_and_gathers_a_light_one)
{
    cr_assert_eq(ticks_until_change(busy), 1);
    cr_assert_gt(ticks_until_change(busy), 0);
    cr_assert_eq(policy.state, GF_BALANCE_SPREAD);
    cr_assert_eq(ticks_until_change(busy), 0);
    cr_assert_gt(ticks_until_change((struct gf_balance_load){.total_permille = 400}), 1);
    cr_assert_eq(policy.state, GF_BALANCE_GATHERED);
}

Test(balance, gathers_when_few_cores_do_less_than_one_did)
{
    struct gf_balance_load slower = busy;

    cr_assert_eq(ticks_until_change(busy), 1);
    cr_assert_gt(ticks_until_change(busy), 0);
    slower.commands_per_s /= 4;
    slower.total_permille = 16000;
    cr_assert_eq(ticks_until_change(slower), 0);
    slower.total_permille = 1600;
    cr_assert_gt(ticks_until_change(slower), 1);
    cr_assert_eq(policy.state, GF_BALANCE_GATHERED);
}

Test(balance, tries_less_and_less_often_where_spreading_is_slower)
{
    struct gf_balance_load slower = busy;
    uint32_t rest = ticks_until_change(busy);

    slower.commands_per_s /= 2;
    for (uint32_t trial = 0; trial < 4; trial++) {
        uint32_t before = rest;

        cr_assert_gt(ticks_until_change(slower), 0);
        cr_assert_eq(policy.state, GF_BALANCE_GATHERED);
        rest = ticks_until_change(busy);
        cr_assert_gt(rest, before);
    }
}

/* Otherwise each burst would put off the next trial for twice as long. */
Test(balance, does_not_rest_after_a_trial_whose_load_has_ended)
{
    struct gf_balance_load none = {0};

    cr_assert_eq(ticks_until_change(busy), 1);
    cr_assert_gt(ticks_until_change(none), 0);
    cr_assert_eq(policy.state, GF_BALANCE_GATHERED);
    gf_balance_decide(&policy, &none);
    cr_expect_eq(ticks_until_change(busy), 1);
}

/* One slow tick at its end must not undo it. */
Test(balance, cuts_a_clearly_good_trial_short)
{
    struct gf_balance_load faster = busy;

    faster.commands_per_s += faster.commands_per_s / 4;
    cr_assert_eq(ticks_until_change(busy), 1);
    cr_assert_eq(ticks_until_change(faster), 2);
    cr_assert_eq(policy.state, GF_BALANCE_SPREAD);
}

static void gather(struct gf_settings *settings)
{
    settings->gather_load = true;
}

static uint16_t core_after_commands(struct node_client *client, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        node_client_send(client, "PING\r\n");
        node_client_expect(client, "+PONG\r\n");
    }
    node_turn_all(&node, 5);
    return (uint16_t)atomic_load(&node.server.workers[1].conns_count);
}

Test(balance, moves_a_connection_once_it_has_needed_another_core)
{
    struct node_client client;
    char key[16];

    node_start(&node, 2, gather);
    node_key(&node, 0, 0, key);
    node_client_open(&client, &node, 1);
    cr_assert_eq(core_after_commands(&client, 1), 1);
    node_client_format(&client, "EXISTS %s\r\n", key);
    node_client_expect(&client, ":0\r\n");
    cr_assert_eq(core_after_commands(&client, 1), 0);
    node_client_close(&client);
    node_end(&node);
}

Test(balance, moves_a_connection_once_it_has_sent_enough)
{
    struct node_client client;

    node_start(&node, 2, gather);
    for (uint16_t core = 0; core < 2; core++) /* only the test decides */
        gf_tick_stop(node_enter(&node, core));
    node_client_open(&client, &node, 1);
    client.conn->session.id = 7;
    cr_assert_eq(core_after_commands(&client, GF_HANDOVER_WORTH - 1), 1);
    cr_assert_eq(core_after_commands(&client, 1), 0);
    atomic_store(&node_worker(&node, 0)->balance.order, 2 * 2 + 1);
    gf_balance_follow(node_enter(&node, 0));
    cr_assert_eq(core_after_commands(&client, 1), 1);
    cr_assert_eq(core_after_commands(&client, 5), 1);
    node_client_close(&client);
    node_end(&node);
}
