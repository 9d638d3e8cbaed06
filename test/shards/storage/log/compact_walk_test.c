/* A rewrite beside commands: its walk through the keys, and what it adds to the log. */
#include "shards/storage/log/compact.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "shards/execution/script_store/catalog.h"
#include "shards/storage/log/joint_commit.h"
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
    node_use_folder(settings, folder);
}

static void start(uint16_t cores, uint32_t partitions_count)
{
    partitions = partitions_count;
    node_start(&node, cores, configure);
    node_load_logs(&node);
    node_client_open(&client, &node, 0);
}

static void stop(void)
{
    node_client_close(&client);
    node_end_with_logs(&node);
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

/* A key of that partition. */
static void key_in(uint16_t partition, char ret_key[16])
{
    uint32_t i = 0;

    do
        (void)snprintf(ret_key, 16, "k%u", i++);
    while (gf_router_partition(&node.server.router, gf_bytes_of(ret_key)) != partition);
}

/* The transaction does not hold that key yet, so the walk does not stop at it. */
Test(compact_walk, writes_an_expired_key_that_is_alive_for_a_waiting_transaction)
{
    char mortal[16], locked[16], here[16];
    struct node_lock lock;
    struct gf_core *core;

    start(2, 4);
    key_in(node_worker(&node, 1)->owned[0], mortal);
    key_in(node_worker(&node, 1)->owned[1], locked);
    node_key(&node, 0, 0, here);
    node_client_format(&client, "RPUSH %s a\r\nPEXPIRE %s 60000\r\n", mortal, mortal);
    node_client_expect(&client, ":1\r\n:1\r\n");
    node_lock(&node, &lock, locked);
    node_client_format(&client, "MULTI\r\nLSET %s 0 b\r\nPERSIST %s\r\nMSET %s 1 %s 1\r\nEXEC\r\n",
                       mortal, mortal, locked, here);
    node_turn_all(&node, 10);
    core = node_enter(&node, 1)->core;
    gf_core_raise_clock(core, core->wall_us + 100000000);
    gf_compact_now(node_worker(&node, 1));
    while (node_worker(&node, 1)->compact.rounds == 0)
        node_turn_all(&node, 1);
    node_unlock(&node, &lock);
    node_client_expect(&client,
                       "+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n*3\r\n+OK\r\n:1\r\n+OK\r\n");
    while (node_worker(&node, 1)->compact.asked)
        node_turn_all(&node, 1);
    stop();
    start(2, 4);
    node_client_format(&client, "LINDEX %s 0\r\n", mortal);
    node_client_expect(&client, "$1\r\nb\r\n");
}

/* Rewrites a string of 2 MiB, while a client sends a command in every turn in which it may. Returns
 * the bytes that were appended meanwhile. */
static uint64_t rewrite_in_storm(const char *command, uint64_t piece_size)
{
    const struct gf_journal *journal;
    uint64_t before;

    start(1, 1);
    journal = node_worker(&node, 0)->durable.journal;
    node_client_send(&client, "CLIENT DURABILITY ASYNC\r\nSETRANGE big 2097151 x\r\n");
    node_client_expect(&client, "+OK\r\n:2097152\r\n");
    before = gf_journal_appended(journal);
    node_worker(&node, 0)->settings.log_piece_size = piece_size;
    gf_compact_now(node_enter(&node, 0));
    while (!node_worker(&node, 0)->compact.active)
        node_turn_all(&node, 1);
    for (uint32_t i = 0; node_worker(&node, 0)->compact.rounds == 0; i++) {
        cr_assert_lt(i, 10000);
        node_client_send(&client, command);
        for (client.in_size = 0; client.in_size == 0; node_client_read(&client))
            node_turn_all(&node, 1);
    }
    return gf_journal_appended(journal) - before;
}

Test(compact_walk, ends_though_a_large_value_is_replaced_all_the_time)
{
    (void)rewrite_in_storm("DEL big\r\nSETRANGE big 2097151 x\r\n", 32 << 10);
}

/* Each change is in the log twice: as a command, and as a patch of the next piece. */
Test(compact_walk, keeps_its_bound_while_a_large_value_is_changed_all_the_time)
{
    static char command[3000] = "SETRANGE big 0 ";
    uint32_t random = 1;

    for (size_t i = strlen(command); i < sizeof(command) - 3; i++) {
        random = random * 1664525u + 1013904223u;
        command[i] = (char)('0' + (random >> 27));
    }
    memcpy(command + sizeof(command) - 3, "\r\n", 2);
    cr_expect_lt(rewrite_in_storm(command, 512), 11 << 19, "twice the data, and a segment");
}

Test(compact_walk, keeps_a_library_that_waits_for_the_disk_when_it_begins)
{
    const struct gf_catalog *catalog;

    start(1, 1);
    catalog = node_worker(&node, 0)->catalog;
    fill(0);
    rewrite_half();
    node_client_send(&client, "FUNCTION LOAD \"#!lua name=a\\n"
                              "redis.register_function('f', function() end)\"\r\n");
    while (gf_list_empty(&catalog->library_changes))
        node_turn_all(&node, 1);
    cr_assert(gf_list_empty(&catalog->libraries.entries), "nobody sees it before the disk has it");
    cr_assert(node_worker(&node, 0)->compact.active);
    gf_compact_restart(node_enter(&node, 0), GF_LIBRARIES_PARTITION); /* it begins again */
    node_client_expect(&client, "$1\r\na\r\n");
    rewrite_rest();
    stop();
    start(1, 1);
    node_client_send(&client, "FUNCTION DELETE a\r\n");
    node_client_expect(&client, "+OK\r\n");
}

/* Clients write `near` and `far` together, each again as soon as it has its answer. */
static uint32_t crowd_turn(struct node_client *crowd)
{
    uint32_t answers = 0;

    node_turn_all(&node, 1);
    for (uint32_t i = 0; i < CLIENTS; i++) {
        node_client_read(&crowd[i]);
        if (crowd[i].in_size == 0)
            continue;
        node_client_expect(&crowd[i], "+OK\r\n");
        node_client_format(&crowd[i], "MSET %s 1 %s 1\r\n", near, far);
        answers++;
    }
    return answers;
}

Test(compact_walk, has_its_turn_at_a_key_that_is_always_locked)
{
    struct node_client crowd[CLIENTS];
    uint32_t answers = 0;

    start(2, 2);
    node_key(&node, 0, 0, near);
    node_key(&node, 1, 0, far);
    for (uint32_t i = 0; i < CLIENTS; i++) {
        node_client_open(&crowd[i], &node, 0);
        node_client_format(&crowd[i], "MSET %s 1 %s 1\r\n", near, far);
    }
    while (answers < CLIENTS)
        answers += crowd_turn(crowd);
    gf_compact_now(node_enter(&node, 0));
    while (node_worker(&node, 0)->compact.asked && answers < 20 * CLIENTS)
        answers += crowd_turn(crowd);
    cr_expect_not(node_worker(&node, 0)->compact.asked);
    for (uint32_t i = 0; i < CLIENTS; i++) {
        node_client_expect(&crowd[i], "+OK\r\n");
        node_client_close(&crowd[i]);
    }
}

Test(compact_walk, waits_at_a_locked_key_and_keeps_nobody_from_others)
{
    const uint16_t partition = 0;
    const uint64_t hash = UINT64_C(3) << 62;
    struct gf_claim claim = {.partitions = &partition, .hashes = &hash, .count = 1, .holds = true};

    start(1, 1);
    fill(0);
    cr_assert(gf_locks_claim(&node_enter(&node, 0)->locks, &claim));
    rewrite_half();
    fill(0);
    while (gf_link_is_free(&node_worker(&node, 0)->compact.claim.link))
        node_turn_all(&node, 1);
    fill(0);
    cr_expect_eq(node_worker(&node, 0)->compact.walk.cursor, hash >> 16);
    gf_locks_release(&node_enter(&node, 0)->locks, &claim);
    rewrite_rest();
}

/* A round that nobody has asked for, as when the log has become too large. */
Test(compact_walk, lists_the_joints_once_a_round)
{
    const uint64_t list_size = GF_JOINTS_KEPT * (1 + sizeof(uint64_t));
    struct gf_worker *worker;

    start(1, 16);
    worker = node_enter(&node, 0);
    for (uint64_t number = 1; number <= GF_JOINTS_KEPT; number++)
        gf_joints_add(&worker->record.joints, number);
    worker->compact.wanted = 1;
    while (worker->compact.rounds < 16 || !gf_link_is_free(&worker->compact.settle.link))
        node_turn_all(&node, 1);
    cr_expect_gt(gf_journal_appended(worker->durable.journal), list_size);
    cr_expect_lt(gf_journal_appended(worker->durable.journal), 2 * list_size);
}

/* Another core may find an epoch safe at any moment; a compressed block holds keys only. */
Test(compact_walk, says_nothing_of_epochs_among_its_keys)
{
    const struct gf_bytes key = GF_BYTES("k0");
    const struct gf_object *object;
    struct gf_worker *worker;
    size_t mark;

    start(1, 1);
    fill(0);
    worker = node_enter(&node, 0);
    object = gf_keyspace_peek(worker->partitions[0]->databases[0],
                              gf_keyspace_hash(node.server.hash_seed, key), key, 0);
    worker->record.states[0].tied = 1;
    mark = gf_record_mark(worker, 0);
    atomic_store(&node.server.epochs.known, 1);
    for (uint32_t i = 0; i < KEYS; i++)
        gf_record_object(worker, 0, 0, object);
    gf_record_compress(worker, 0, mark);
    stop();
    start(1, 1);
    node_client_send(&client, "DBSIZE\r\n");
    node_client_expect(&client, ":200\r\n");
}
