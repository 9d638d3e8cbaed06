/* Rounds beside commands that hold a key or a partition, and beside writes that wait for them. */
#include "shards/storage/memory/defrag.h"

#include <criterion/criterion.h>

#include "core/core.h"
#include "modules/builtin/defrag.h"
#include "modules/keyspace/keyspace.h"
#include "modules/shapes/dict.h"
#include "support/pair_fixture.h"

#define FIELDS 2000u
#define MIB (INT64_C(1) << 20)
#define LIMIT (256 * MIB)
#define BOOKED (195 * MIB) /* with the quarter of the limit that holes count for, writes wait */
#define HOLES (120 * MIB)
#define MS UINT64_C(1000000)
#define TURNS_MAX 20000u

enum { FREE, HELD, AWAY, HASHES }; /* each in another partition */

static struct gf_worker *worker;
static struct gf_object *objects[HASHES];
static uint64_t hashes[HASHES];
static uintptr_t addresses;

static uint64_t clock_ns;
static int64_t won_size;     /* once ... */
static uint64_t moves_count; /* ... so many blocks have moved */
static int64_t ballast_size;
static struct node_client client;

/* A slice ends after four steps. */
static uint64_t slow_now_ns(struct gf_driver *driver)
{
    (void)driver;
    return clock_ns += MS / 20;
}

static uint64_t resident_with_holes(struct gf_driver *driver)
{
    bool has_won = node_worker(&node, 0)->heap->moved_count >= moves_count;

    (void)driver;
    return (uint64_t)(gf_server_memory(&node.server) + HOLES - (has_won ? won_size : 0));
}

static void *address_add(struct gf_defrag_walk *walk, const void *block, size_t size)
{
    (void)walk;
    addresses = addresses * 31 + (uintptr_t)block + size;
    return NULL;
}

static uintptr_t addresses_of(const struct gf_object *object)
{
    struct gf_defrag_walk walk = {.visit = address_add, .budget = INT64_MAX};

    addresses = 0;
    cr_assert(gf_object_defrag(object, &walk));
    return addresses;
}

/* They share all their pages. */
static void hashes_make(void)
{
    static const char text[2000];
    const struct gf_dict_draft draft = {.value = {text, sizeof(text)}};

    for (uint32_t i = 0; i < HASHES; i++) {
        struct gf_dict *dict = gf_alloc(GF_MEMORY_DATA, sizeof(*dict));
        struct gf_value value = {.type = GF_TYPE_HASH, .pointer = dict};
        struct gf_bytes name = {text, i + 1};

        hashes[i] = gf_keyspace_hash(node.server.hash_seed, name);
        gf_dict_init(dict, GF_DICT_BYTES, 1);
        objects[i] = gf_keyspace_put(gf_partition_keyspace(worker->partitions[worker->owned[i]], 0),
                                     hashes[i], name, &value, 0, 1);
    }
    for (uint32_t i = 0; i < HASHES * FIELDS; i++)
        (void)gf_dict_put(gf_object_pointer(objects[i % HASHES]),
                          (struct gf_bytes){(const char *)&i, sizeof(i)}, &draft, NULL);
}

static void configure(struct gf_settings *settings)
{
    settings->partitions = 8;
    settings->defrag_eager = true;
}

/* A full node, all of whose elements are on core 0. */
static void setup(void)
{
    static struct gf_driver_ops ops;

    node_start(&node, 2, configure);
    node_client_open(&client, &node, 0);
    worker = node_enter(&node, 0);
    hashes_make();
    ballast_size = BOOKED - gf_server_memory(&node.server);
    gf_memory_add(GF_MEMORY_DATA, ballast_size);
    ops = *worker->core->driver->ops;
    clock_ns = gf_core_clock_ns(worker->core);
    ops.now_ns = slow_now_ns;
    ops.resident_size = resident_with_holes;
    for (uint16_t core = 0; core < 2; core++) {
        node.server.cores[core].driver->ops = &ops;
        node_enter(&node, core)->settings.maxmemory = LIMIT;
        gf_maxmemory_apply(node_worker(&node, core));
    }
}

static void teardown(void)
{
    (void)node_enter(&node, 0);
    gf_memory_add(GF_MEMORY_DATA, -ballast_size);
    node_client_close(&client);
    node_end(&node);
}

TestSuite(defrag, .init = setup, .fini = teardown, .timeout = 120);

static void cores_turn(uint16_t cores_count, uint64_t pause_ns)
{
    clock_ns += pause_ns;
    for (uint16_t core = 0; core < cores_count; core++)
        node_turn(&node, core);
    worker = node_enter(&node, 0);
}

/* Returns the reply to a write that has to wait. Only the first cores turn. */
static const char *write_reply(uint16_t cores_count, uint64_t pause_ns)
{
    cores_turn(cores_count, 0);
    cr_assert(worker->maxmemory.is_waiting);
    node_client_play(&client, "SET @0 v\r\n");
    for (uint32_t turns = 0; client.in_size == 0; turns++) {
        cr_assert_lt(turns, TURNS_MAX);
        cores_turn(cores_count, pause_ns);
        node_client_read(&client);
    }
    return client.in;
}

static bool is_refusal(const char *reply)
{
    return strncmp(reply, "-OOM", 4) == 0;
}

Test(defrag, leaves_locked_values_where_they_are)
{
    const uint16_t held = worker->owned[HELD], away = worker->owned[AWAY];
    struct gf_claim key = {.partitions = &held, .hashes = &hashes[HELD], .count = 1, .holds = true};
    struct gf_claim whole = {.partitions = &away, .count = 1, .holds = true};
    uintptr_t before[HASHES];

    worker = node_enter(&node, 0);
    for (uint32_t i = 0; i < HASHES; i++)
        before[i] = addresses_of(objects[i]);
    cr_assert(gf_locks_claim(&worker->locks, &key) && gf_locks_claim(&worker->locks, &whole));
    while (worker->heap->moved_count < FIELDS)
        cores_turn(2, MS);
    for (uint32_t i = 0; i < 3000; i++)
        cores_turn(2, MS);
    for (uint32_t i = 0; i < HASHES; i++)
        cr_expect_eq(addresses_of(objects[i]) != before[i], i == FREE);
    gf_locks_release(&worker->locks, &key);
    gf_locks_release(&worker->locks, &whole);
}

Test(defrag, a_write_waits_for_a_slow_round)
{
    won_size = HOLES;
    moves_count = HASHES * FIELDS;
    cr_expect_str_eq(write_reply(2, 200 * MS), "+OK\r\n");
}

/* The holes that are left still exceed the part of the limit that they count for. */
Test(defrag, a_write_runs_after_the_first_round_that_has_won_something)
{
    won_size = HOLES / 8;
    moves_count = HASHES * FIELDS;
    cr_expect_str_eq(write_reply(2, MS), "+OK\r\n");
    cr_expect_lt(worker->heap->moved_count, 2 * moves_count);
}

Test(defrag, a_write_waits_for_a_locked_value)
{
    const uint16_t held = worker->owned[HELD];
    struct gf_claim key = {.partitions = &held, .hashes = &hashes[HELD], .count = 1, .holds = true};

    won_size = HOLES;
    moves_count = 1;
    cr_assert(gf_locks_claim(&node_enter(&node, 0)->locks, &key));
    for (uint32_t i = 0; i < 500; i++)
        cores_turn(2, MS);
    cr_expect_eq(worker->heap->moved_count, 0);
    gf_locks_release(&worker->locks, &key);
    cr_expect_str_eq(write_reply(2, MS), "+OK\r\n");
}

Test(defrag, a_write_is_refused_when_rounds_win_nothing)
{
    cr_expect(is_refusal(write_reply(2, MS)));
    cr_expect_geq(worker->heap->moved_count, 2 * HASHES * FIELDS);
}

Test(defrag, a_write_is_refused_when_a_core_stands_still)
{
    won_size = HOLES;
    moves_count = 1;
    cr_expect(is_refusal(write_reply(1, 10 * MS)));
}
