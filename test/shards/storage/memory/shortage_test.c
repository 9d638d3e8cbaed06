/* What a leader evicts when a follower of one partition asks for it. */
#include "shards/storage/memory/shortage.h"

#include <criterion/criterion.h>

#include "core/core.h"
#include "modules/keyspace/keyspace.h"
#include "shards/storage/memory/background.h"
#include "support/pair_fixture.h"

/* Raft's private headers have a struct of the same name as one of the log's. */
#define gf_record gf_raft_record
#include "raft/lane_state.h"
#undef gf_record

enum { ASKED, OTHER, GROUPS_MAX = 1024 };

static struct gf_lane lane = {.peer = 2, .need.amount = 1};
static struct gf_replica asked, other, *groups[GROUPS_MAX];
static struct gf_replicas replicas = {.by_id = groups, .by_id_count = GROUPS_MAX};
static struct gf_worker *worker;

static void put(uint16_t partition, struct gf_bytes key, uint64_t expire_ms)
{
    static const char bytes[20000];
    const struct gf_value value = {.type = GF_TYPE_STRING, .bytes = {bytes, sizeof(bytes)}};

    cr_assert(gf_keyspace_put(gf_partition_keyspace(worker->partitions[partition], 0),
                              gf_keyspace_hash(node.server.hash_seed, key), key, &value, expire_ms,
                              1));
}

/* The debt is taken on while nothing may be evicted. */
static void setup(void)
{
    node_start(&node, 1, NULL);
    worker = node_enter(&node, 0);
    for (uint32_t id = 0; id < GROUPS_MAX; id++)
        groups[id] = id == ASKED ? &asked : &other;
    gf_list_init(&replicas.lanes);
    gf_list_push_back(&replicas.lanes, &lane.link);
    asked.followers[0].lane = &lane;
    gf_members_put(&asked.history.members, lane.peer, true);
    gf_evictor_init(&worker->maxmemory.evictor, GF_ALLKEYS_LRU, GF_EVICT_SAMPLES_DEFAULT);
    put(ASKED, GF_BYTES("live"), 0);
    gf_shortage_start(worker, &replicas);
    gf_shortage_look(worker);
    worker->view.role = GF_ROLE_DEPOSED;
    while (gf_shortage_spares(worker, ASKED))
        node_turn_all(&node, 1);
    worker = node_enter(&node, 0);
    worker->view.role = GF_ROLE_LEADER;
}

static void teardown(void)
{
    gf_shortage_stop(worker);
    node_end(&node);
}

TestSuite(shortage, .init = setup, .fini = teardown, .timeout = 60);

static uint64_t evicted_after_expiry_in(uint16_t partition)
{
    put(partition, GF_BYTES("expired"), 100);
    worker->background->between_commands_ms = 400;
    worker->background->reclaim_rests_until_ns = 0;
    cr_expect_not(gf_shortage_evict(worker, UINT64_MAX));
    cr_expect_eq(worker->counters.keys_expired, 1);
    return worker->counters.keys_evicted;
}

Test(shortage, expired_keys_of_the_partition_pay)
{
    cr_expect_eq(evicted_after_expiry_in(ASKED), 0);
}

Test(shortage, expired_keys_of_another_do_not)
{
    cr_expect_eq(evicted_after_expiry_in(OTHER), 1);
}
