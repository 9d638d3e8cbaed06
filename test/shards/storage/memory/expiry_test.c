/* Expiry beside commands that hold keys, and when memory is short. */
#include "shards/storage/memory/expiry.h"

#include <criterion/criterion.h>
#include <stdio.h>

#include "core/core.h"
#include "modules/keyspace/keyspace.h"
#include "modules/keyspace/stub.h"
#include "shards/storage/memory/background.h"
#include "shards/storage/memory/eviction.h"
#include "support/pair_fixture.h"

#define MANY 20000u
#define RENEWED 200u /* some in each segment of the table */
#define FAR_MS (UINT64_C(1) << 44)
#define COLD_SIZE UINT64_C(100000)

static const uint16_t partition = 0;
static const uint64_t hash = 1;
static struct gf_claim key = {.partitions = &partition, .hashes = &hash, .count = 1, .holds = true};
static struct gf_worker *worker;
static struct gf_keyspace *keyspace;

static void put(const char *name, uint64_t expire_ms)
{
    const struct gf_value value = {.type = GF_TYPE_STRING, .bytes = GF_BYTES("v")};
    struct gf_bytes bytes = gf_bytes_of(name);

    cr_assert(gf_keyspace_put(keyspace, gf_keyspace_hash(node.server.hash_seed, bytes), bytes,
                              &value, expire_ms, 1));
}

/* Two keys that have expired long ago; the locks' clock stands between their times. */
static void setup(void)
{
    node_start(&node, 1, NULL);
    worker = node_enter(&node, 0);
    keyspace = gf_partition_keyspace(worker->partitions[partition], 0);
    put("early", 100);
    put("late", 300);
    worker->locks.now_ms = 200;
}

static void teardown(void)
{
    node_end(&node);
}

TestSuite(expiry, .init = setup, .fini = teardown, .timeout = 60);

static uint64_t keys_left(void)
{
    (void)gf_expiry_slice(worker, worker->partitions[partition]);
    return gf_keyspace_count(keyspace);
}

Test(expiry, goes_on_beside_a_locked_key_by_the_clock_of_its_holder)
{
    cr_assert(gf_locks_claim(&worker->locks, &key));
    while (gf_keyspace_count(keyspace) == 2)
        node_turn_all(&node, 1);
    cr_expect_eq(keys_left(), 1);
    gf_locks_release(&worker->locks, &key);
    cr_expect_eq(keys_left(), 0);
}

Test(expiry, keeps_the_clock_of_who_had_the_whole_partition_first)
{
    struct gf_claim whole = {.partitions = &partition, .count = 1, .holds = true};

    cr_assert(gf_locks_claim(&worker->locks, &whole));
    worker->locks.now_ms = 400;
    gf_locks_keep_keys(&worker->locks, &whole, &key);
    cr_expect_eq(keys_left(), 1);
    gf_locks_release(&worker->locks, &key);
}

static uint64_t keys_left_by_reclaim(uint64_t between_commands_ms)
{
    worker->background->between_commands_ms = between_commands_ms;
    worker->background->reclaim_rests_until_ns = 0;
    (void)gf_expiry_reclaim(worker);
    return gf_keyspace_count(keyspace);
}

Test(expiry, reclaim_keeps_what_a_running_command_may_see)
{
    cr_expect_eq(keys_left_by_reclaim(99), 2);
    cr_assert(gf_locks_claim(&worker->locks, &key));
    cr_expect_eq(keys_left_by_reclaim(400), 1);
    gf_locks_release(&worker->locks, &key);
    cr_expect_eq(keys_left_by_reclaim(400), 0);
}

Test(expiry, reclaim_keeps_to_pauses_and_locked_partitions)
{
    struct gf_claim whole = {.partitions = &partition, .count = 1, .holds = true};

    worker->attention |= GF_ATTENTION_PAUSE;
    cr_expect_eq(keys_left_by_reclaim(400), 2);
    worker->attention &= ~(uint32_t)GF_ATTENTION_PAUSE;
    worker->background->expire_paused = 1;
    cr_expect_eq(keys_left_by_reclaim(400), 2);
    worker->background->expire_paused = 0;
    cr_assert(gf_locks_claim(&worker->locks, &whole));
    cr_expect_eq(keys_left_by_reclaim(400), 2);
    gf_locks_release(&worker->locks, &whole);
    cr_expect_eq(keys_left_by_reclaim(400), 0);
}

/* A key that a command may still see must go by an eviction, which the log gets. */
Test(expiry, a_sampled_key_counts_as_expired_if_no_command_sees_it)
{
    worker->background->between_commands_ms = 400;
    gf_evictor_init(&worker->maxmemory.evictor, GF_ALLKEYS_LRU, GF_EVICT_SAMPLES_DEFAULT);
    cr_assert(gf_locks_claim(&worker->locks, &key));
    cr_assert(gf_eviction_step(worker, 1));
    cr_expect_eq(worker->counters.keys_expired, 1);
    cr_expect_eq(worker->counters.keys_evicted, 1);
    gf_locks_release(&worker->locks, &key);
}

/* Keys that live for ever, in segments whose deadline is first_ms. */
static void put_many(uint64_t first_ms)
{
    char name[16];

    for (uint32_t i = 0; i < 2 * MANY; i++) {
        snprintf(name, sizeof(name), "%u", i % MANY);
        put(name, i < MANY ? first_ms : FAR_MS);
    }
}

static void reclaim_all(enum gf_eviction_policy policy, uint64_t between_commands_ms)
{
    gf_evictor_init(&worker->maxmemory.evictor, policy, GF_EVICT_SAMPLES_DEFAULT);
    gf_eviction_count(worker);
    worker->background->between_commands_ms = between_commands_ms;
    for (uint32_t steps = 0; gf_expiry_reclaim(worker); steps++)
        cr_assert_lt(steps, MANY);
}

Test(expiry, reclaim_goes_on_behind_stale_deadlines)
{
    put_many(50);
    reclaim_all(GF_NOEVICTION, 400);
    cr_expect_eq(gf_keyspace_count(keyspace), MANY);
}

Test(expiry, stale_deadlines_lead_to_no_eviction)
{
    put_many(50);
    reclaim_all(GF_ALLKEYS_LRU, 200);
    cr_expect_eq(gf_keyspace_count(keyspace), MANY + 1);
}

/* Each step finds all deadlines due, and no key expired. Returns whether the search gives way. */
static bool reclaim_ends_beside_renewals(enum gf_eviction_policy policy)
{
    put("early", FAR_MS);
    put("late", FAR_MS);
    put_many(50);
    gf_evictor_init(&worker->maxmemory.evictor, policy, GF_EVICT_SAMPLES_DEFAULT);
    gf_eviction_count(worker);
    for (uint64_t step = 1; step < 1000; step++) {
        char name[16];

        for (uint32_t i = 0; i < RENEWED; i++) {
            snprintf(name, sizeof(name), "%u", i);
            put(name, 1000 * step + 1);
        }
        worker->background->between_commands_ms = 1000 * step;
        if (!gf_expiry_reclaim(worker))
            return step > 2;
    }
    return false;
}

Test(expiry, renewed_expiries_do_not_starve_eviction)
{
    cr_expect(reclaim_ends_beside_renewals(GF_ALLKEYS_LRU));
}

Test(expiry, renewed_expiries_do_not_keep_a_write_from_its_refusal)
{
    cr_expect(reclaim_ends_beside_renewals(GF_NOEVICTION));
}

/* Too few and too small to pay for their search, unless they have bytes on disk. */
static void put_few_expired(uint64_t cold_size)
{
    put_many(FAR_MS);
    for (char name[] = "a"; name[0] <= 'z'; name[0]++) {
        uint64_t key_hash = gf_keyspace_hash(node.server.hash_seed, gf_bytes_of(name));

        put(name, 50);
        if (cold_size > 0)
            cr_assert(gf_stub_make(keyspace, key_hash,
                                   gf_keyspace_peek(keyspace, key_hash, gf_bytes_of(name), 1),
                                   cold_size));
    }
}

Test(expiry, reclaim_finds_every_key_if_none_can_be_evicted)
{
    put_few_expired(0);
    worker->maxmemory.spared.bits[0] = 1;
    reclaim_all(GF_ALLKEYS_LRU, 400);
    cr_expect_eq(gf_keyspace_count(keyspace), MANY);
}

static void place_release(struct gf_stub_store *store, uint64_t place)
{
    store->live_size -= place;
}

Test(expiry, reclaim_counts_bytes_on_disk)
{
    static struct gf_stub_store store = {
        .release = place_release, .size_max = COLD_SIZE, .live_size = 26 * COLD_SIZE};

    worker->heap->stubs = &store;
    put_few_expired(COLD_SIZE);
    reclaim_all(GF_ALLKEYS_LRU, 60);
    cr_assert_eq(store.live_size, 0);
    worker->heap->stubs = NULL;
}

/* A followed partition has no callback for fields. */
Test(expiry, reclaim_notices_fields_that_no_counter_hears_of)
{
    struct node_client client;

    worker->background->expire_paused = 1;
    node_client_open(&client, &node, 0);
    node_client_send(&client, "HSET h a 1 b 2\r\nHEXPIRE h 1000 FIELDS 1 a\r\n");
    node_client_expect(&client, ":2\r\n*1\r\n:1\r\n");
    worker = node_enter(&node, 0);
    worker->background->expire_paused = 0;
    cr_assert_eq(keys_left_by_reclaim(400), gf_keyspace_going_count(keyspace));
    for (uint32_t i = 0; i < worker->owned_count; i++)
        worker->partitions[i]->context.purged = NULL;
    worker->core->wall_us += UINT64_C(2000000000);
    worker->background->between_commands_ms = gf_core_now_ms(worker->core);
    worker->background->reclaim_rests_until_ns = 0;
    cr_expect(gf_expiry_reclaim(worker));
    cr_expect_not(gf_expiry_reclaim(worker));
    node_client_close(&client);
}
