/* A key as bytes, from database 0 to database 1. */
#include "shards/cluster/ownership/parcel.h"

#include <criterion/criterion.h>

#include "shards/base/placement/wire_format.h"
#include "support/node_fixture.h"

static struct node node;
static struct node_client client;
static struct gf_buf bytes;
static struct gf_parcel parcel;

static void setup(void)
{
    node_start(&node, 1, NULL);
    node_client_open(&client, &node, 0);
}

static void teardown(void)
{
    gf_buf_deinit(&bytes);
    node_client_close(&client);
    node_end(&node);
}

TestSuite(parcel, .init = setup, .fini = teardown, .timeout = 60);

static struct gf_parcel_place place_of(uint32_t db)
{
    struct gf_worker *worker = node_enter(&node, 0);
    struct gf_bytes key = GF_BYTES("k");
    struct gf_partition *partition =
        worker->partitions[gf_router_partition(&node.server.router, key)];

    return (struct gf_parcel_place){.keyspace = gf_partition_keyspace(partition, db),
                                    .db = db,
                                    .key = key,
                                    .now_ms = gf_core_now_ms(worker->core)};
}

static void run(const char *requests, const char *replies)
{
    node_client_send(&client, requests);
    node_client_expect(&client, replies);
}

static void pack(void)
{
    struct gf_parcel_place place = place_of(0);
    struct gf_chain chain = {0};
    struct gf_loader loader;

    gf_parcel_save(&chain, &place, gf_parcel_find(&place));
    bytes.size = 0;
    gf_buf_take_chain(&bytes, &chain);
    loader = gf_loader_of(gf_buf_bytes(&bytes));
    cr_assert(gf_parcel_load(&loader, 1, &parcel) && gf_loader_is_done(&loader));
}

static bool store(void)
{
    struct gf_parcel_place place = place_of(1);

    return gf_parcel_store(&parcel, &place, NULL);
}

Test(parcel, replaces_a_key_by_a_value_of_any_type)
{
    static const char *const values[][4] = {
        {"SETRANGE k 70000 x\n", ":70001\r\n", "GETRANGE k 70000 -1\n", "$1\r\nx\r\n"},
        {"SET k ''\n", "+OK\r\n", "GET k\n", "$0\r\n\r\n"},
        {"RPUSH k a b\n", ":2\r\n", "LINDEX k 1\n", "$1\r\nb\r\n"},
        {"SADD k 1 2\n", ":2\r\n", "SISMEMBER k 2\n", ":1\r\n"},
        {"ZADD k 1.5 a\n", ":1\r\n", "ZSCORE k a\n", "$3\r\n1.5\r\n"},
        {"HSET k f v\nHEXPIREAT k 9000000000 FIELDS 1 f\n", ":1\r\n*1\r\n:1\r\n",
         "HEXPIRETIME k FIELDS 1 f\n", "*1\r\n:9000000000\r\n"},
        {"XGROUP CREATE k g 0 MKSTREAM\n", "+OK\r\n", "XGROUP DESTROY k g\n", ":1\r\n"},
        {"", "", "EXISTS k\n", ":0\r\n"},
    };

    for (size_t i = 0; i < GF_COUNT(values); i++) {
        run("SELECT 0\nFLUSHDB\n", "+OK\r\n+OK\r\n");
        run(values[i][0], values[i][1]);
        pack();
        cr_assert(store());
        run("SELECT 1\n", "+OK\r\n");
        run(values[i][2], values[i][3]);
    }
}

Test(parcel, keeps_expiry_and_idle_time)
{
    struct gf_parcel_place place;

    run("SET k v PXAT 9000000000123\n", "+OK\r\n");
    pack();
    parcel.use = 3600 * 1000;
    cr_assert(store());
    place = place_of(1);
    cr_expect_geq(gf_object_idle_ms(gf_parcel_find(&place), place.now_ms), 3500 * 1000);
    run("SELECT 1\nPEXPIRETIME k\n", "+OK\r\n:9000000000123\r\n");
}

Test(parcel, keeps_frequency)
{
    run("CONFIG SET maxmemory-policy allkeys-lfu lfu-decay-time 0\nSET k v\n", "+OK\r\n+OK\r\n");
    pack();
    cr_expect_eq(parcel.use, 5);
    parcel.use = 200;
    cr_assert(store());
    run("SELECT 1\nOBJECT FREQ k\n", "+OK\r\n:200\r\n");
}

Test(parcel, damaged_value_leaves_the_key_missing)
{
    run("RPUSH k a b\nSELECT 1\nSET k old\n", ":2\r\n+OK\r\n+OK\r\n");
    pack();
    parcel.bytes.size--;
    cr_expect_not(store());
    run("EXISTS k\n", ":0\r\n");
}

Test(parcel, that_ends_early_or_has_no_database_is_refused)
{
    struct gf_loader loader = gf_loader_of(GF_BYTES("\0\20\1k"));

    cr_expect_not(gf_parcel_load(&loader, 16, &parcel));
    run("SET k value\n", "+OK\r\n");
    pack();
    for (size_t size = 0; size < bytes.size; size++) {
        loader = gf_loader_of((struct gf_bytes){bytes.data, size});
        cr_expect_not(gf_parcel_load(&loader, 16, &parcel));
    }
}
