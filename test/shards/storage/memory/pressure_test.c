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
