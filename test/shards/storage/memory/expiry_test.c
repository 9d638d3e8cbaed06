/* Expiry beside commands that hold keys, and when memory is short. */
#include "shards/storage/memory/expiry.h"

#include <criterion/criterion.h>

#include "core/core.h"
#include "modules/keyspace/keyspace.h"
#include "shards/storage/memory/background.h"
#include "shards/storage/memory/eviction.h"
#include "support/pair_fixture.h"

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
