/* How long a slice of background work is, by a clock that advances whenever it is read; and when a
 * round goes on. */
#include "shards/storage/memory/background.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <unistd.h>

#include "core/core.h"
#include "modules/keyspace/keyspace.h"
#include "shards/tick.h"
#include "support/pair_fixture.h"

#define KEYS_COUNT 100000u
#define READING_NS UINT64_C(5000)

static struct gf_worker *worker;
static struct gf_driver_ops ops;
static uint64_t clock_ns;

static uint64_t clock_read(struct gf_driver *driver)
{
    (void)driver;
    return clock_ns += READING_NS;
}

/* A flushed database, which is far more than a few slices can free. */
static void setup(void)
{
    const struct gf_value value = {.type = GF_TYPE_STRING, .bytes = GF_BYTES("v")};
    struct gf_keyspace *keyspace;

    node_start(&node, 1, NULL);
    worker = node_enter(&node, 0);
    keyspace = gf_partition_keyspace(worker->partitions[0], 0);
    for (uint32_t i = 0; i < KEYS_COUNT; i++) {
        char name[16];
        struct gf_bytes key = {name, (size_t)snprintf(name, sizeof(name), "k%u", i)};

        cr_assert(gf_keyspace_put(keyspace, gf_keyspace_hash(node.server.hash_seed, key), key,
                                  &value, 0, 1));
    }
    gf_partition_clear(worker->partitions[0], 0);
    ops = *worker->core->driver->ops;
    clock_ns = ops.now_ns(worker->core->driver);
    ops.now_ns = clock_read;
    worker->core->driver->ops = &ops;
    gf_background_poke(worker);
}

static void teardown(void)
{
    node_end(&node);
}

TestSuite(background, .init = setup, .fini = teardown, .timeout = 60);

static uint64_t slice_ns_after(uint64_t others_ns)
{
    struct gf_op *work = &worker->background->work;
    uint64_t begin_ns = clock_ns += others_ns;

    cr_assert(gf_op_is_deferred(work));
    gf_core_defer_cancel(worker->core, work);
    work->done(work, GF_OK);
    return clock_ns - begin_ns;
}

/* Each request of a core with little to do would wait for a long slice. */
Test(background, a_slice_is_short_between_short_turns)
{
    (void)slice_ns_after(0);
    cr_expect_leq(slice_ns_after(0), GF_BACKGROUND_SLICE_NS / 4);
}

/* Else a busy core would never free its garbage. */
Test(background, a_slice_grows_with_the_other_work_up_to_its_limit)
{
    (void)slice_ns_after(0);
    cr_expect_geq(slice_ns_after(GF_BACKGROUND_SLICE_NS), GF_BACKGROUND_SLICE_NS / 2);
    cr_expect_geq(slice_ns_after(2 * GF_BACKGROUND_SLICE_NS), GF_BACKGROUND_SLICE_NS);
    cr_expect_leq(slice_ns_after(10 * GF_BACKGROUND_SLICE_NS),
                  GF_BACKGROUND_SLICE_NS + 4 * READING_NS);
}

TestSuite(round, .init = pair_start, .fini = pair_end, .timeout = 60);

/* Else a client that polls DBSIZE would leave the search a few milliseconds of each 400. */
Test(round, goes_on_after_a_command_that_had_all_partitions)
{
    struct node_client client;

    for (uint16_t core = 0; core < 2; core++)
        gf_tick_stop(node_enter(&node, core));
    node_client_open(&client, &node, 0);
    node_client_play(&client, "SET @0 1 PX 200\r\nSET @1 1 PX 200\r\n");
    node_client_expect_times(&client, "+OK\r\n", 2);
    usleep(210000);
    node_client_play(&client, "DBSIZE\r\n");
    for (uint16_t core = 0; core < 2; core++) {
        node_turn(&node, core);
        gf_background_poke(node_enter(&node, core));
    }
    node_turn_all(&node, 100);
    for (uint16_t core = 0; core < 2; core++)
        cr_expect_eq(node_worker(&node, core)->counters.keys_expired, 1, "on core %u", core);
    node_client_close(&client);
}
