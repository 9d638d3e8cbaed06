/* Asking another core to evict. */
#include "shards/storage/memory/pressure.h"

#include <criterion/criterion.h>

#include "shards/storage/memory/maxmemory.h"
#include "support/pair_fixture.h"

#define KEYS 200

static void little_memory(struct gf_settings *settings)
{
    settings->maxmemory_policy = GF_VOLATILE_LRU;
}

static void start(void)
{
    node_start(&node, 2, little_memory);
    node_key(&node, 0, 0, near);
    node_key(&node, 1, 0, far);
}

TestSuite(pressure, .init = start, .fini = pair_end, .timeout = 60);

/* The other core holds all the data, and none of it may go any more, though it could when the core
 * last counted. Who asks hears that, and goes on hearing it while he asks again: otherwise he would
 * wait for ever. */
Test(pressure, a_core_that_has_nothing_to_evict_says_so)
{
    struct node_client client;
    struct gf_worker *worker;

    node_client_open(&client, &node, 1);
    for (uint32_t i = 0; i < KEYS; i++) {
        char key[16];

        node_key(&node, 1, i, key);
        node_client_format(&client, "SET %s %0500u\r\n", key, i);
        node_client_expect(&client, "+OK\r\n");
    }
    node_stop_clock(&node); /* a tick would forget the answer */
    for (uint16_t core = 0; core < 2; core++) {
        worker = node_enter(&node, core);
        worker->settings.maxmemory = 1;
        gf_maxmemory_apply(worker);
    }
    worker = node_enter(&node, 0);
    cr_assert_not(gf_pressure_ask(worker), "nobody has anything");
    atomic_store(&node_worker(&node, 1)->maxmemory.keys, KEYS);
    cr_assert(gf_pressure_ask(worker), "it has not been asked yet");
    node_turn_all(&node, 3);
    worker = node_enter(&node, 0);
    cr_assert_not(gf_pressure_has_keys(&node.server), "it has counted again");
    atomic_store(&node_worker(&node, 1)->maxmemory.keys, KEYS);
    cr_assert_not(gf_pressure_ask(worker), "it had nothing");
    cr_assert_not(gf_pressure_ask(worker), "it had nothing, and is being asked again");
    gf_maxmemory_tick(worker);
    cr_assert(gf_pressure_ask(worker), "it may have something again");
    node_turn_all(&node, 3);
    node_client_close(&client);
}

static void evict_any(struct gf_settings *settings)
{
    settings->maxmemory_policy = GF_ALLKEYS_LRU;
}

static void keys_set(uint16_t core, uint32_t count, int size)
{
    struct node_client client;

    node_client_open(&client, &node, core);
    for (uint32_t i = 0; i < count; i++) {
        char key[16];

        node_key(&node, core, i, key);
        node_client_format(&client, "SETRANGE %s %d x\r\n", key, size - 1);
        node_turn_all(&node, 3);
        node_client_read(&client);
    }
    node_client_close(&client);
}

/* Core 1 has many keys, and does not run. Returns core 0, which is urged to make room. */
static struct gf_worker *urge(uint32_t own_count, int own_size)
{
    struct gf_worker *worker = NULL;

    node_start(&node, 2, evict_any);
    keys_set(1, KEYS, 2000);
    keys_set(0, own_count, own_size);
    node_stop_clock(&node);
    for (uint16_t core = 2; core-- > 0;) {
        worker = node_enter(&node, core);
        worker->settings.maxmemory = 1;
        gf_maxmemory_apply(worker);
        worker->maxmemory.is_new = false;
    }
    cr_assert(gf_maxmemory_make_room(worker, 0));
    return worker;
}

static void urge_end(void)
{
    for (uint16_t core = 0; core < 2; core++) {
        struct gf_worker *worker = node_enter(&node, core);

        worker->settings.maxmemory = 0;
        gf_maxmemory_apply(worker);
    }
    node_turn_all(&node, 3);
    pair_end();
}

TestSuite(pressure_urgent, .fini = urge_end, .timeout = 60);

/* They may be the newest of the node, as when a partition arrives on an empty core. */
Test(pressure_urgent, a_core_with_few_keys_keeps_them_until_help_is_overdue)
{
    struct gf_worker *worker = urge(KEYS / 10, 2000);

    cr_assert_eq(worker->counters.keys_evicted, 0);
    cr_assert(worker->maxmemory.is_waiting);
    worker->pressure.asked_ns -= 1000000000;
    (void)gf_maxmemory_make_room(worker, 0);
    cr_assert_gt(worker->counters.keys_evicted, 0);
}

Test(pressure_urgent, a_core_with_nearly_as_many_keys_evicts_at_once)
{
    cr_assert_gt(urge(KEYS / 4 * 3, 10)->counters.keys_evicted, 0);
}

Test(pressure_urgent, a_core_with_few_large_values_evicts_at_once)
{
    cr_assert_gt(urge(KEYS / 10, 20000)->counters.keys_evicted, 0);
}
