/* Who makes room, of what, and which writes wait or are refused meanwhile. */
#include "shards/storage/memory/maxmemory.h"

#include <criterion/criterion.h>

#include "core/core.h"
#include "shards/storage/memory/background.h"
#include "shards/storage/memory/footprint.h"
#include "support/pair_fixture.h"

#define MIB ((int64_t)1 << 20)
#define BALLAST (16 * MIB) /* booked beside the data, so that the limits are of a usual size */
#define VALUE_SIZE 1000
#define OOM "-OOM command not allowed when used memory > 'maxmemory'.\r\n"

static struct node_client client; /* of core 0 */
static struct gf_driver_ops ops;
static uint64_t clock_ns;

static void evict_any(struct gf_settings *settings)
{
    settings->maxmemory_policy = GF_ALLKEYS_LRU;
}

/* Only the accounts count, which are the same with every allocator. */
static uint64_t resident_unknown(struct gf_driver *driver)
{
    (void)driver;
    return 0;
}

/* A slice is as many steps on every machine. */
static uint64_t clock_by_looks(struct gf_driver *driver)
{
    (void)driver;
    return clock_ns += 10000;
}

static enum gf_memory_kind ballast_kind = GF_MEMORY_OTHER;

static void book_ballast(int64_t size)
{
    (void)node_enter(&node, 0);
    gf_memory_add(ballast_kind, size);
}

static void make_ballast_buffers(void)
{
    book_ballast(-BALLAST);
    ballast_kind = GF_MEMORY_BUFFERS;
    book_ballast(BALLAST);
}

static void start(void)
{
    node_start(&node, 2, evict_any);
    node_key(&node, 0, 0, near);
    node_key(&node, 1, 0, far);
    ops = *node.server.cores[0].driver->ops;
    clock_ns = ops.now_ns(node.server.cores[0].driver);
    ops.resident_size = resident_unknown;
    ops.now_ns = clock_by_looks;
    for (uint16_t core = 0; core < 2; core++)
        node.server.cores[core].driver->ops = &ops;
    book_ballast(BALLAST);
    node_client_open(&client, &node, 0);
}

static void end(void)
{
    book_ballast(-BALLAST);
    node_client_close(&client);
    pair_end();
}

TestSuite(maxmemory, .init = start, .fini = end, .timeout = 120);

/* The limit becomes what the node holds, and `room`. */
static void leave_room(int64_t room)
{
    int64_t limit = gf_server_memory(&node.server) + room;

    for (uint16_t core = 0; core < 2; core++) {
        struct gf_worker *worker = node_enter(&node, core);

        worker->settings.maxmemory = (uint64_t)limit;
        gf_maxmemory_apply(worker);
    }
}

static uint64_t evicted(void)
{
    return node_worker(&node, 0)->counters.keys_evicted +
           node_worker(&node, 1)->counters.keys_evicted;
}

/* `count` keys of 10,000 bytes. */
static void set_keys(const char *name, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        node_client_format(&client, "SETRANGE %s:%u 9999 x\r\n", name, i);
        node_client_expect(&client, ":10000\r\n");
    }
}

static void make_hash(const char *key, uint32_t fields)
{
    for (uint32_t i = 0; i < fields; i++) {
        node_client_format(&client, "HSET %s %u %0*u\r\n", key, i, VALUE_SIZE, i);
        node_client_expect(&client, ":1\r\n");
    }
}

static void pass_ticks(uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        clock_ns += GF_BACKGROUND_TICK_NS;
        node_turn_all(&node, 20);
    }
}

/* Also when another core has to free it. */
Test(maxmemory, a_deleted_value_goes_before_any_key)
{
    set_keys("old", 20);
    make_hash(far, 2000);
    node_client_format(&client, "DEL %s\r\n", far);
    node_client_expect(&client, ":1\r\n");
    leave_room(-MIB / 2);
    set_keys("new", 50);
    cr_assert_eq(evicted(), 0);
}

/* A write finds core 0 over the limit, with a megabyte that no round has found yet. */
static void write_beside_expired(enum gf_eviction_policy policy, const char *make, const char *made)
{
    struct gf_worker *worker = node_worker(&node, 0);

    set_keys("old", 20);
    worker->background->expire_paused = 1;
    for (uint32_t i = 0; i < 20; i++) {
        char key[16];

        node_key(&node, 0, i, key);
        node_client_format(&client, "EVAL \"return redis.call(%s, ('x'):rep(50000))\" 1 %s\r\n",
                           make, key);
        node_client_expect(&client, made);
    }
    pass_ticks(3);
    worker->background->expire_paused = 0;
    worker->settings.maxmemory_policy = policy;
    leave_room(-MIB / 4);
    cr_expect(gf_maxmemory_admits(node_enter(&node, 0), 1));
    while (gf_maxmemory_make_room_ahead(worker, UINT64_MAX))
        continue;
    cr_expect_eq(evicted(), 0);
    cr_expect_leq((uint64_t)gf_server_memory(&node.server), worker->settings.maxmemory);
}

Test(maxmemory, expired_keys_go_before_live_ones)
{
    write_beside_expired(GF_ALLKEYS_LRU, "'PSETEX', KEYS[1], 1", "+OK\r\n");
}

Test(maxmemory, expired_keys_go_before_a_write_is_refused)
{
    write_beside_expired(GF_NOEVICTION, "'PSETEX', KEYS[1], 1", "+OK\r\n");
}

Test(maxmemory, expired_fields_go_before_live_keys)
{
    write_beside_expired(GF_ALLKEYS_LRU, "'HSETEX', KEYS[1], 'PX', 1, 'FIELDS', 1, 'f'", ":1\r\n");
}

Test(maxmemory, the_last_value_of_a_core_is_freed)
{
    int64_t before = gf_server_memory(&node.server);

    make_hash(near, 1000);
    node_client_format(&client, "UNLINK %s\r\n", near);
    node_client_expect(&client, ":1\r\n");
    pass_ticks(5);
    cr_assert_lt(gf_server_memory(&node.server), before + MIB / 4);
}

/* Half of them are freed at once, half in slices. */
Test(maxmemory, an_evicted_structure_counts_with_its_elements)
{
    char key[16];

    for (uint32_t i = 0; i < 20; i++) {
        node_key(&node, 0, i, key);
        make_hash(key, i % 2 ? 60 : 70);
    }
    leave_room(-1);
    pass_ticks(2);
    cr_assert_geq(evicted(), 1);
    cr_assert_leq(evicted(), 3);
}

Test(maxmemory, writes_do_not_wait_for_all_that_a_lowered_limit_evicts)
{
    set_keys("old", 1500);
    leave_room(-1200 * 10000);
    set_keys("new", 2);
    cr_assert_lt(evicted(), 600);
    pass_ticks(10);
    cr_assert_leq((uint64_t)gf_server_memory(&node.server),
                  node_worker(&node, 0)->settings.maxmemory);
    cr_assert_lt(evicted(), 1250);
}

/* But what is queued cannot be evicted, and must not grow without a limit. */
Test(maxmemory, full_buffers_do_not_refuse_a_write_that_fits)
{
    make_ballast_buffers();
    leave_room(-MIB);
    set_keys("new", 20);
    node_client_send(&client, "MULTI\r\n");
    node_client_expect(&client, "+OK\r\n");
    pass_ticks(2);
    node_client_send(&client, "SET k v\r\nDISCARD\r\n");
    node_client_expect(&client, OOM "+OK\r\n");
}

Test(maxmemory, buffers_do_not_empty_a_cache)
{
    make_ballast_buffers();
    set_keys("old", 200);
    leave_room(-4 * MIB);
    pass_ticks(5);
    cr_assert_eq(evicted(), 0);
}

Test(maxmemory, a_write_that_cannot_fit_is_refused)
{
    node_client_send(&client, "CONFIG SET maxmemory 1\r\nSET k v\r\n");
    node_client_expect(&client, "+OK\r\n" OOM);
}

/* Core 1 does not turn, and buffers hold most of the memory already. */
Test(maxmemory, writes_do_not_pile_up_before_a_busy_core)
{
    make_ballast_buffers();
    leave_room(MIB);
    for (uint32_t i = 0; i < 20; i++) {
        node_client_format(&client, "SET %s v\r\n", far);
        node_turn(&node, 0);
    }
    cr_assert_eq(client.conn->requests_count, 1);
    node_client_expect_times(&client, "+OK\r\n", 20);
}

/* With one hot key in commands over several cores, its partition is never without a lock. */
Test(maxmemory, evicts_beside_a_locked_key)
{
    const struct gf_bytes key = GF_BYTES("{a}:0");
    const uint16_t partition = (uint16_t)gf_router_partition(&node.server.router, key);
    const uint16_t core = node.server.router.owners[partition];
    const uint64_t hash = gf_keyspace_hash(node.server.hash_seed, key);
    struct gf_claim claim = {.partitions = &partition, .hashes = &hash, .count = 1, .holds = true};

    set_keys("{a}", 20);
    cr_assert(gf_locks_claim(&node_enter(&node, core)->locks, &claim));
    leave_room(-MIB);
    node_turn_all(&node, 1000);
    cr_expect_eq(evicted(), 19);
    cr_expect(gf_keyspace_peek(node.server.partitions[partition]->databases[0], hash, key, 0));
    gf_locks_release(&node_enter(&node, core)->locks, &claim);
}

/* The sizes are those of the Helm chart. */
Test(maxmemory, copies_of_a_command_over_nodes_stay_within_the_container)
{
    struct gf_worker *worker = node_enter(&node, 0);
    int64_t keys_size = 768 * MIB - gf_server_memory(&node.server);

    node.server.memory_size = 1024 * MIB;
    worker->settings.maxmemory = 768 * MIB;
    cr_expect_eq(gf_footprint_copied_size_max(worker), 64 * MIB);
    book_ballast(keys_size + 60 * MIB);
    cr_expect(gf_footprint_allows_copies(worker, 60 * MIB));
    book_ballast(70 * MIB); /* of other commands */
    cr_expect_not(gf_footprint_allows_copies(worker, MIB));
    cr_expect(gf_footprint_allows_copies(worker, VALUE_SIZE));
    book_ballast(-keys_size - 130 * MIB);
    worker->settings.maxmemory = 0;
}
