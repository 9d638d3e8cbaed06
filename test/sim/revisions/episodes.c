/* A run of sim_revisions: rounds of faults while the actors play, each followed by an audit. */
#include "sim/cluster/episodes.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "modules/keyspace/keyspace.h"
#include "shards/base/partitions/partition.h"
#include "shards/base/placement/directory.h"
#include "sim/cluster/faults.h"
#include "sim/cluster/health.h"
#include "sim/cluster/scenes/stage.h"
#include "sim/revisions/holders.h"
#include "sim/revisions/roles.h"
#include "sim/revisions/timeline.h"
#include "sim/stubs.h"

#define ROUNDS 2
#define CLOCK_JUMP_MS INT64_C(3600000)
#define FOUNDERS 3
#define PARTITIONS 8 /* so that each core and node has some */

/* Once the faults are over, the condition must come to hold. */
#define AWAIT(cluster, condition, symptom)                                                         \
    for (uint32_t look = 0; !(condition); look++) {                                                \
        if (look == 10 * SIM_LOAD_PATIENCE)                                                        \
            sim_fail((cluster)->world, "%s", symptom);                                             \
        sim_cluster_run(cluster, (cluster)->timeout_ns / 10);                                      \
    }

enum shape { SINGLE, LEADER, SPREAD };

struct episode {
    const char *name;
    enum shape shape;
    bool is_async;
    bool is_unfenced;
};

static const struct episode episodes[] = {
    {.name = "single", .shape = SINGLE},
    {.name = "single-async", .shape = SINGLE, .is_async = true},
    {.name = "leader", .shape = LEADER},
    {.name = "leader-async", .shape = LEADER, .is_async = true},
    {.name = "spread", .shape = SPREAD},
    {.name = "spread-async", .shape = SPREAD, .is_async = true},
    {.name = "unfenced", .shape = LEADER, .is_unfenced = true}, /* last: only played by name */
};

static struct sim_cast cast;

static const struct episode *episode_find(const char *name)
{
    for (size_t i = 0; i < GF_COUNT(episodes); i++) {
        if (strcmp(name, episodes[i].name) == 0)
            return &episodes[i];
    }
    return NULL;
}

bool sim_episode_exists(const char *name)
{
    return episode_find(name) != NULL;
}

/* ---- nodes ----------------------------------------------------------------------------------- */

static struct sim_member *member_draw(struct sim_cluster *cluster)
{
    return &cluster->members[sim_below(cluster->world, cluster->size)];
}

/* Repeats a request until it is answered. Returns the reply, or its first element, as a number. */
static int64_t ask(struct sim_cluster *cluster, const char *command, const char *key,
                   const char *words)
{
    struct sim_probe probe;

    for (uint32_t attempt = 0; attempt < SIM_LOAD_PATIENCE; attempt++) {
        sim_probe_open(&probe, member_draw(cluster));
        sim_probe_send(&probe, "%s %s %s", command, key, words);
        (void)sim_probe_wait(&probe, SIM_LOAD_PATIENCE);
        if (probe.client.requests_count > 0)
            sim_fail(cluster->world, "%s %s %s is never answered", command, key, words);
        sim_probe_close(&probe);
        if (probe.is_answered)
            return strtoll(probe.text, NULL, 10);
        sim_cluster_run(cluster, cluster->timeout_ns);
    }
    sim_fail(cluster->world, "%s still gets: %s", command, probe.text);
}

/* The digest of a key on a node of a spread cluster, as its owner or as a copy; 0: no key. */
static uint64_t key_digest(const struct sim_member *member, const char *name, bool as_owner)
{
    const struct gf_server *server = &member->node.server;
    struct gf_bytes key = gf_bytes_of(name);

    if (!member->runs || !sim_node_is_serving(&member->node))
        return 0;

    uint16_t id = (uint16_t)gf_router_partition(&server->router, key);
    const struct gf_worker *worker = sim_stage_owner(member, id);

    if (!worker->spread)
        return 0;

    struct gf_keyspace *keyspace =
        (as_owner ? worker->partitions[id] : worker->replay.partitions[id])->databases[0];
    uint64_t hash = gf_keyspace_hash(server->hash_seed, key);

    return keyspace ? sim_stub_digest(keyspace, gf_keyspace_peek_key(keyspace, hash, key, 0)) : 0;
}

/* The node that serves the key; any node if none does. */
static struct sim_member *owner_find(struct sim_cluster *cluster, const char *key)
{
    struct sim_member *owner = cluster->has_copies ? NULL : sim_cluster_leader(cluster);

    for (uint32_t seat = 0; cluster->has_copies && seat < cluster->size; seat++) {
        if (key_digest(&cluster->members[seat], key, true) != 0)
            owner = &cluster->members[seat];
    }
    return owner ? owner : member_draw(cluster);
}

static const char *replicas_judge(struct sim_cluster *cluster)
{
    uint32_t equal_count = 1;
    uint64_t digest;

    if (!cluster->has_copies)
        return cluster->size > 1 ? sim_health_of_data(cluster) : NULL;
    digest = key_digest(owner_find(cluster, cast.tree), cast.tree, true);
    for (uint32_t seat = 0; seat < cluster->size && digest != 0; seat++)
        equal_count += key_digest(&cluster->members[seat], cast.tree, false) == digest;
    return equal_count < cluster->copies ? "the replicas have different digests" : NULL;
}

/* ---- faults ---------------------------------------------------------------------------------- */

static void clocks_follow(struct sim_cluster *cluster)
{
    static int64_t low_us, high_us;

    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        int64_t offset_us = cluster->members[seat].node.machine.wall_offset_us;

        low_us = offset_us < low_us ? offset_us : low_us;
        high_us = offset_us > high_us ? offset_us : high_us;
    }
    cast.clock_error_ns = (uint64_t)(high_us - low_us) * SIM_US;
}

static void clock_set(struct sim_cluster *cluster)
{
    int64_t max_ms = sim_one_in(cluster->world, 2) ? 3000 : CLOCK_JUMP_MS;
    int64_t offset_ms = (int64_t)sim_below(cluster->world, 2 * (uint64_t)max_ms) - max_ms;

    if (cluster->has_copies) /* sim_health_of_data allows only one wrong clock */
        cluster->bad_clock = owner_find(cluster, cast.tree)->seat;
    sim_cluster_say(cluster, "FAULT clock %+" PRId64 " ms, node %u", offset_ms, cluster->bad_clock);
    cluster->members[cluster->bad_clock].node.machine.wall_offset_us = offset_ms * 1000;
}

static void clocks_shift(struct sim_cluster *cluster, int64_t shift_ms)
{
    for (uint32_t seat = 0; seat < cluster->size; seat++)
        cluster->members[seat].node.machine.wall_offset_us += shift_ms * 1000;
}

/* A start with other cores moves the data to new logs. This one runs only to its first answers. */
static void cores_change(struct sim_member *victim)
{
    uint64_t enough;

    victim->cores = 1 + (uint32_t)sim_below(victim->node.world, SIM_CLUSTER_CORES_MAX);
    sim_member_crash(victim, true, 0);
    enough = cast.answers_count + sim_size(victim->node.world, 20);
    SIM_RUN_UNTIL(victim->cluster, 4, cast.answers_count >= enough);
}

static void single_strike(struct sim_member *victim)
{
    struct sim_world *world = victim->node.world;
    uint64_t rest_ns = 1 + sim_cluster_span(victim->cluster, 2);

    sim_cluster_say(victim->cluster, "FAULT restart");
    if (sim_one_in(world, 4))
        cores_change(victim);
    if (sim_one_in(world, 6))
        sim_member_stop(victim, rest_ns);
    else
        sim_member_crash(victim, !sim_one_in(world, 4), rest_ns);
}

static void cluster_strike(struct sim_cluster *cluster)
{
    struct sim_world *world = cluster->world;
    const char *const keys[] = {cast.tree, cast.tree, sim_counter_keys[0][0],
                                sim_counter_keys[1][0]};
    struct sim_member *victim = sim_one_in(world, 5)
                                    ? member_draw(cluster)
                                    : owner_find(cluster, keys[sim_below(world, GF_COUNT(keys))]);

    if (sim_one_in(world, 4))
        sim_faults_isolate(victim, NULL);
    else if (sim_one_in(world, 3))
        sim_faults_depose(victim);
    else if (sim_one_in(world, 4))
        sim_faults_pause(victim);
    else if (cluster->has_copies)
        sim_faults_strike_copies(victim);
    else
        sim_faults_strike(victim);
}

/* For at most so many election timeouts. */
static void actors_play(struct sim_cluster *cluster, uint32_t timeouts)
{
    struct sim_world *world = cluster->world;

    cast.pause_max_ns = cluster->timeout_ns / 2;
    for (uint64_t left = sim_below(world, 4 * (uint64_t)timeouts); left > 0; left--) {
        sim_cluster_run(cluster, cluster->timeout_ns / 4);
        sim_cast_hang_up(&cast);
        if (sim_one_in(world, 8))
            sim_faults_rewrite(member_draw(cluster));
    }
}

/* The actors hurry before the fault, so that it meets requests in every stage. */
static void fault_play(struct sim_cluster *cluster)
{
    struct sim_world *world = cluster->world;
    uint64_t enough;

    if (world->kind.sets_clock && sim_one_in(world, 2))
        clock_set(cluster);
    actors_play(cluster, 3);
    if (sim_one_in(world, 2))
        member_draw(cluster)->node.machine.disk.delay_max_ns = 30 * SIM_MS;
    enough = cast.answers_count + sim_below(world, 100);
    cast.pause_max_ns = 10 * SIM_MS;
    SIM_RUN_UNTIL(cluster, 2, cast.answers_count >= enough);
    if (cluster->size == 1)
        single_strike(cluster->members);
    else
        cluster_strike(cluster);
    actors_play(cluster, cluster->size == 1 ? 2 : 8);
    sim_faults_heal(cluster);
}

static void drain(struct sim_member *member, const char *ending)
{
    char words[48];

    snprintf(words, sizeof(words), "%s%u:%u%s", member->cluster->has_names ? "node-" : "10.0.0.",
             member->seat, SIM_CLUSTER_PORT, ending);
    (void)ask(member->cluster, "CLUSTER", "DRAIN", words);
}

/* ---- the course ------------------------------------------------------------------------------ */

static void audit(struct sim_cluster *cluster)
{
    sim_cluster_say(cluster, "AUDIT");
    sim_holders_reset_progress();
    AWAIT(cluster, cluster->world->now_ns >= cluster->troubled_ns, "a fault does not end");
    AWAIT(cluster, sim_holders_have_progress(), "no holder makes progress");
    cast.pause_max_ns = 10 * SIM_MS;
    sim_cast_play(&cast, SIM_PLAYING_WATCHERS);
    AWAIT(cluster, sim_cast_is_answered(&cast), "a request is never answered");
    AWAIT(cluster, sim_watchers_are_current(), "a watcher is never woken");
    sim_cast_play(&cast, SIM_PLAYING_NOBODY);
    sim_watchers_rewind();
    sim_cast_play(&cast, SIM_PLAYING_WATCHERS);
    AWAIT(cluster, sim_watchers_are_current(), "a watcher does not catch up");
    sim_cast_play(&cast, SIM_PLAYING_NOBODY);
    sim_timeline_check();
    AWAIT(cluster, !replicas_judge(cluster), replicas_judge(cluster));
}

/* In a spread cluster a node joins in the first round. Later the tree's owner is drained. */
static void round_play(struct sim_cluster *cluster, uint32_t round)
{
    struct sim_member *drained =
        cluster->has_copies && round > 0 ? owner_find(cluster, cast.tree) : NULL;

    cast.pause_max_ns = cluster->timeout_ns / 8;
    sim_cast_play(&cast, SIM_PLAYING_ALL);
    sim_cluster_run(cluster, cluster->timeout_ns);
    if (drained)
        drain(drained, "");
    else if (cluster->has_copies)
        (void)sim_cluster_add(cluster);
    for (uint64_t left = 2 + sim_below(cluster->world, 3); left > 0; left--)
        fault_play(cluster);
    if (drained)
        drain(drained, " CANCEL");
    audit(cluster);
}

static int64_t lock_take(struct sim_cluster *cluster, uint64_t lease_ns)
{
    char words[64];

    snprintf(words, sizeof(words), "GRANT %" PRIu64, (uint64_t)(lease_ns / SIM_MS));
    snprintf(words, sizeof(words), "/last LEASE %" PRId64 " BLOCK 0",
             ask(cluster, "REV.LEASE", cast.tree, words));
    return ask(cluster, "REV.LOCK", cast.tree, words);
}

/* No other request makes the server look at the tree while the second lease waits. */
static void dead_holder_play(struct sim_cluster *cluster)
{
    int64_t token = lock_take(cluster, 8 * cluster->timeout_ns);

    SIM_CHECK(cluster->world, lock_take(cluster, 100 * SIM_LOAD_FOR_GOOD_NS) > token);
}

/* The tree is made while all clocks are ahead. Then it leaves all logs and processes. */
static void deleted_tree_play(struct sim_cluster *cluster)
{
    int64_t revision;

    clocks_shift(cluster, CLOCK_JUMP_MS);
    (void)ask(cluster, "DEL", cast.tree, "second");
    sim_cluster_run(cluster, 4 * cluster->timeout_ns);
    revision = ask(cluster, "REV.SET", cast.tree, "/last 1");
    (void)ask(cluster, "DEL", cast.tree, "second");
    clocks_shift(cluster, -CLOCK_JUMP_MS);
    for (uint32_t seat = 0; seat < cluster->size; seat++)
        sim_faults_rewrite(&cluster->members[seat]);
    sim_cluster_run(cluster, 4 * cluster->timeout_ns);
    for (uint32_t seat = 0; seat < cluster->size; seat++)
        sim_member_crash(&cluster->members[seat], true, 0);
    if (ask(cluster, "REV.SET", cast.tree, "/last 2") <= revision)
        sim_fail(cluster->world, "the revision goes back after DEL");
}

static void nodes_start(struct sim_cluster *cluster, const struct episode *episode)
{
    cluster->size = episode->shape == SINGLE ? 1 : FOUNDERS;
    cluster->bad_clock %= cluster->size;
    cluster->maxmemory_mb = cluster->witnesses = 0;
    cluster->partitions = PARTITIONS;
    cluster->is_async = episode->is_async;
    cluster->has_copies = episode->shape == SPREAD;
    cluster->stepped = clocks_follow;
    if (episode->shape == SINGLE)
        cluster->cores_max = SIM_CLUSTER_CORES_MAX;
    if (cluster->has_copies)
        cluster->founders = cluster->copies = FOUNDERS;
    for (uint32_t seat = 0; seat < cluster->size; seat++)
        (void)sim_cluster_add(cluster);
}

uint64_t sim_episodes_play(struct sim_cluster *cluster, const char *only)
{
    struct sim_world *world = cluster->world;
    const struct episode *episode =
        only ? episode_find(only) : &episodes[world->seed % (GF_COUNT(episodes) - 1)];

    world->kind.crashes = true;
    world->kind.pieces = sim_one_in(world, 2);
    world->kind.sets_clock = sim_one_in(world, 2);
    cast.cluster = cluster;
    cast.is_unfenced = episode->is_unfenced;
    cast.has_short_history = sim_one_in(world, 3);
    snprintf(cast.tree, sizeof(cast.tree), "tree%u", (uint32_t)sim_below(world, 100));
    nodes_start(cluster, episode);
    (void)ask(cluster, "REV.LIMIT", cast.tree,
              cast.has_short_history ? "HISTORY " SIM_SHORT_HISTORY : "HISTORY 4000000");
    sim_timeline_init(world, ask(cluster, "REV.GET", cast.tree, "/"));
    AWAIT(cluster, !replicas_judge(cluster), replicas_judge(cluster));
    sim_roles_add(&cast);
    sim_holders_add(&cast);
    for (uint32_t round = 0; round < ROUNDS; round++)
        round_play(cluster, round);
    dead_holder_play(cluster);
    if (world->kind.sets_clock)
        deleted_tree_play(cluster);
    sim_nodes_stop(cluster);
    return cast.answers_count;
}
