/* A rewrite beside commands: its walk through the keys, and what it adds to the log. */
#include "shards/compact.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/alloc.h"
#include "shards/joint.h"
#include "support/folder.h"
#include "support/pair_fixture.h"

#define KEYS 200u
#define CLIENTS 16u

static struct node_client client;
static char folder[] = "/tmp/gofish-walk-XXXXXX";
static uint32_t partitions;

static void configure(struct gf_settings *settings)
{
    settings->partitions = partitions;
    settings->durability = GF_DURABILITY_SYNC;
    settings->durability_segment_size = 1 << 20;
    settings->command_slice_elements = 1; /* a key a turn */
    gf_free(GF_MEMORY_OTHER, settings->dir);
    settings->dir = gf_alloc(GF_MEMORY_OTHER, sizeof(folder));
    memcpy(settings->dir, folder, sizeof(folder));
}

static void start(uint16_t cores, uint32_t partitions_count)
{
    partitions = partitions_count;
    node_start(&node, cores, configure);
    for (uint16_t id = 0; id < cores; id++)
        gf_durable_start(node_enter(&node, id));
    while (gf_loading_is_on(node_worker(&node, 0)))
        node_turn_all(&node, 1);
    node_client_open(&client, &node, 0);
}

static void stop(void)
{
    char lock[sizeof(folder) + 8];

    node_client_close(&client);
    for (uint16_t id = 0; id < node.server.cores_count; id++)
        gf_durable_end(node_enter(&node, id));
    node_end(&node);
    snprintf(lock, sizeof(lock), "%s/lock", folder);
    remove(lock); /* this process still holds it */
}

static void setup(void)
{
    cr_assert_not_null(mkdtemp(folder));
}

static void teardown(void)
{
    stop();
    folder_remove(folder);
}

TestSuite(compact_walk, .init = setup, .fini = teardown, .timeout = 120);

static void fill(uint32_t db)
{
    node_client_format(&client, "SELECT %u\r\n", db);
    node_client_expect(&client, "+OK\r\n");
    for (uint32_t i = 0; i < KEYS; i++) {
        node_client_format(&client, "SET k%u v\r\n", i);
        node_turn_all(&node, 1);
    }
    node_client_expect_times(&client, "+OK\r\n", KEYS);
}

/* Until the first core has walked through half of database 0. */
static void rewrite_half(void)
{
    gf_compact_now(node_enter(&node, 0));
    while (node_worker(&node, 0)->compact.walk.cursor < UINT64_C(1) << 47)
        node_turn_all(&node, 1);
}

static void rewrite_rest(void)
{
    while (node_worker(&node, 0)->compact.asked)
        node_turn_all(&node, 1);
}

Test(compact_walk, begins_at_the_front_of_the_database_behind_a_flushed_one)
{
    start(1, 1);
    fill(1);
    fill(0);
    rewrite_half();
    node_client_send(&client, "FLUSHDB\r\n");
    node_client_expect(&client, "+OK\r\n");
    rewrite_rest();
    stop();
    start(1, 1);
    node_client_send(&client, "SELECT 1\r\nDBSIZE\r\n");
    node_client_expect(&client, "+OK\r\n:200\r\n");
}
