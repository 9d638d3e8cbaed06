/* See trial.h. */
#include "sim/types/trial.h"

#include <stdio.h>

#include "modules/keyspace/pieces.h"
#include "modules/keyspace/type.h"
#include "shards/base/placement/directory.h"
#include "sim/cluster/scenes/stage.h"
#include "sim/stubs.h"
#include "sim/types/samples.h"

#define TAG "{t}"
#define SLOW_TURN_NS (300 * SIM_US)
#define BEGIN_TIMEOUTS 8   /* of elections, until a copy begins */
#define DELAY_STEPS_MAX 20 /* between the beginning of a copy and the fate */

static const uint32_t elements_counts[SIM_BULKS_COUNT] = {[SIM_LARGE] = 45, [SIM_SMALL] = 1};
static const struct sim_digest absent = {"0000000000000000000000000000000000000000"};

static void answer_await(struct sim_probe *probe)
{
    if (!sim_probe_wait(probe, SIM_LOAD_PATIENCE))
        sim_fail(probe->client.world, "a request gets: %s", probe->text);
}

static struct sim_digest digest_ask(struct sim_probe *probe, const char *key)
{
    struct sim_digest digest;

    sim_probe_send(probe, "DEBUG DIGEST-VALUE %s", key);
    answer_await(probe);
    memcpy(digest.text, probe->text, sizeof(digest.text));
    SIM_CHECK(probe->client.world, strcmp(digest.text, absent.text) != 0);
    return digest;
}

/* ---- where the keys are ---------------------------------------------------------------------- */

static struct sim_member *owner_find(const struct sim_trial *trial)
{
    struct sim_cluster *cluster = trial->nodes.first->cluster;

    if (cluster->founders == 0)
        return trial->nodes.count == 1 ? trial->nodes.first : sim_cluster_leader(cluster);
    for (uint32_t i = 0; i < trial->nodes.count; i++) {
        struct sim_member *member = trial->nodes.first + i;

        if (sim_stage_owner(member, trial->partition)->homes[trial->partition] != GF_NOT_HERE)
            return member;
    }
    return NULL;
}

struct sim_member *sim_trial_owner(const struct sim_trial *trial)
{
    struct sim_cluster *cluster = trial->nodes.first->cluster;

    SIM_RUN_UNTIL(cluster, SIM_LOAD_PATIENCE, owner_find(trial));
    SIM_CHECK(cluster->world, owner_find(trial));
    return owner_find(trial);
}

static struct gf_keyspace *keyspace_of(const struct sim_trial *trial)
{
    const struct sim_member *owner = owner_find(trial);

    return owner ? owner->node.server.partitions[trial->partition]->databases[0] : NULL;
}

bool sim_trial_is_in_pieces(const struct sim_trial *trial)
{
    const struct gf_keyspace *keyspace = keyspace_of(trial);
    const struct gf_tap *tap = keyspace ? gf_keyspace_tap(keyspace) : NULL;

    return tap && tap->has_begun && gf_bytes_is(tap->key, trial->keys[SIM_LARGE][SIM_VICTIM]);
}

bool sim_trial_has_left(const struct sim_trial *trial, const struct sim_member *member)
{
    return owner_find(trial) != member && !sim_node_find(&member->node, 0, GF_BYTES(TAG "last"));
}

/* ---- before ---------------------------------------------------------------------------------- */

static void keys_make(struct sim_trial *trial, struct sim_probe *probe, enum sim_bulk bulk)
{
    const char *victim = trial->keys[bulk][SIM_VICTIM];
    const char *longer = trial->keys[bulk][SIM_LONGER];
    struct sim_digest *expected = trial->expected[bulk];
    struct sim_digest digest;

    for (uint32_t role = 0; role < SIM_ROLES_COUNT; role++)
        snprintf(trial->keys[bulk][role], sizeof(trial->keys[bulk][role]), TAG "%u%c%c",
                 trial->number, "ls"[bulk], "vl"[role]);
    for (uint32_t i = 0; i < elements_counts[bulk]; i++)
        sim_sample_add(probe, trial->type, victim, i);
    sim_probe_send(probe, "COPY %s %s", victim, longer);
    sim_sample_add(probe, trial->type, longer, elements_counts[bulk]);
    answer_await(probe);
    digest = digest_ask(probe, longer);
    expected[SIM_VICTIM] =
        trial->fate == SIM_RENAMED_OVER || trial->fate == SIM_CHANGED ? digest : absent;
    expected[SIM_LONGER] =
        trial->fate == SIM_RENAMED_OVER || trial->fate == SIM_FLUSHED ? absent : digest;
}

void sim_trial_fill(struct sim_trial *trial)
{
    struct sim_probe probe;

    sim_side_insist(trial->nodes, "FLUSHALL", "OK");
    trial->partition = gf_router_partition(&trial->nodes.first->node.server.router, GF_BYTES(TAG));
    sim_probe_open(&probe, sim_trial_owner(trial));
    for (enum sim_bulk bulk = 0; bulk < SIM_BULKS_COUNT; bulk++)
        keys_make(trial, &probe, bulk);
    sim_probe_close(&probe);
}

/* ---- the fate -------------------------------------------------------------------------------- */

/* What the evictor does once it has chosen the key. */
static void key_evict(const struct sim_trial *trial, const char *key)
{
    struct gf_worker *worker = sim_stage_enter(sim_trial_owner(trial), trial->partition);
    struct gf_victim victim = {.keyspace = keyspace_of(trial),
                               .hash =
                                   gf_keyspace_hash(worker->server->hash_seed, gf_bytes_of(key))};

    (void)gf_keyspace_evict(keyspace_of(trial), GF_ALLKEYS_RANDOM, &victim,
                            gf_core_now_ms(worker->core));
    gf_core_enter(NULL);
}

static void fate_send(const struct sim_trial *trial, struct sim_probe *probe, enum sim_bulk bulk)
{
    const char *victim = trial->keys[bulk][SIM_VICTIM];
    bool is_lazy = sim_one_in(probe->client.world, 2);

    if (trial->fate == SIM_DELETED)
        sim_probe_send(probe, "%s %s", is_lazy ? "UNLINK" : "DEL", victim);
    else if (trial->fate == SIM_EXPIRED)
        sim_probe_send(probe, "PEXPIRE %s 1", victim);
    else if (trial->fate == SIM_EVICTED)
        key_evict(trial, victim);
    else if (trial->fate == SIM_RENAMED_OVER)
        sim_probe_send(probe, "RENAME %s %s", trial->keys[bulk][SIM_LONGER], victim);
    else if (trial->fate == SIM_CHANGED)
        sim_sample_add(probe, trial->type, victim, elements_counts[bulk]);
    else if (bulk == SIM_LARGE)
        sim_probe_send(probe, "%s %s", sim_one_in(probe->client.world, 2) ? "FLUSHDB" : "FLUSHALL",
                       is_lazy ? "ASYNC" : "SYNC");
}

/* Of the large victim; 0: it is gone. */
static uint64_t victim_digest(const struct sim_trial *trial, const struct sim_member *owner)
{
    const struct sim_node *node = &owner->node;
    struct gf_bytes key = gf_bytes_of(trial->keys[SIM_LARGE][SIM_VICTIM]);

    return sim_stub_digest(sim_node_keyspace(node, 0, key), sim_node_find(node, 0, key));
}

/* The core that has the keys takes few turns, so that a command overtakes the pieces. */
static void slow_turn(const struct sim_trial *trial, struct sim_member *owner)
{
    struct sim_world *world = owner->node.world;
    const struct gf_core *core = sim_stage_owner(owner, trial->partition)->core;
    struct sim_task *task = &owner->node.tasks[core->id];
    uint64_t before_ns = core->now_ns;

    task->stalled_until_ns = world->now_ns + SLOW_TURN_NS;
    SIM_RUN_UNTIL(owner->cluster, 1, core->now_ns != before_ns);
}

bool sim_trial_strike(struct sim_trial *trial, bool (*is_midway)(const struct sim_trial *trial))
{
    struct sim_member *owner = sim_trial_owner(trial);
    const struct gf_worker *worker = sim_stage_owner(owner, trial->partition);
    uint64_t digest = victim_digest(trial, owner);
    struct sim_probe probe;
    bool was_midway;

    sim_probe_open(&probe, owner);
    SIM_RUN_UNTIL(owner->cluster, BEGIN_TIMEOUTS, is_midway(trial));
    for (uint64_t left = sim_below(owner->node.world, DELAY_STEPS_MAX); left > 0; left--)
        sim_cluster_step(owner->cluster);
    SIM_RUN_UNTIL(owner->cluster, SIM_STAGE_PATIENCE, gf_locks_idle(&worker->locks));
    was_midway = is_midway(trial);
    fate_send(trial, &probe, SIM_SMALL);
    fate_send(trial, &probe, SIM_LARGE);
    while (was_midway && (worker->heap->pinned > 0 || victim_digest(trial, owner) == digest)) {
        was_midway = worker->heap->pinned > 0 || is_midway(trial);
        slow_turn(trial, owner);
    }
    sim_probe_send(&probe, "SET " TAG "last %u.", trial->number);
    answer_await(&probe);
    /* A copy of a tree skips revisions, so only the owner can say what the change has given. */
    if (trial->fate == SIM_CHANGED && trial->type->id == GF_TYPE_REVISIONS) {
        for (enum sim_bulk bulk = 0; bulk < SIM_BULKS_COUNT; bulk++)
            trial->expected[bulk][SIM_VICTIM] = digest_ask(&probe, trial->keys[bulk][SIM_VICTIM]);
    }
    sim_probe_close(&probe);
    return was_midway;
}

/* ---- afterwards ------------------------------------------------------------------------------ */

void sim_trial_expect_nothing(struct sim_trial *trial)
{
    for (enum sim_bulk bulk = 0; bulk < SIM_BULKS_COUNT; bulk++)
        trial->expected[bulk][SIM_VICTIM] = trial->expected[bulk][SIM_LONGER] = absent;
}

void sim_trial_read(const struct sim_trial *trial, struct sim_member *member)
{
    struct sim_side side = {member, 1};
    char text[64];

    snprintf(text, sizeof(text), "%u.", trial->number);
    sim_side_insist(side, "GET " TAG "last", text);
    for (enum sim_bulk bulk = 0; bulk < SIM_BULKS_COUNT; bulk++) {
        for (enum sim_role role = 0; role < SIM_ROLES_COUNT; role++) {
            snprintf(text, sizeof(text), "DEBUG DIGEST-VALUE %s", trial->keys[bulk][role]);
            sim_side_insist(side, text, trial->expected[bulk][role].text);
        }
    }
}
