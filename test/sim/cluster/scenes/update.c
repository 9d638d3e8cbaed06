/* A rolling update to a release of the future, which has one more write command. */
#include "modules/registry.h"
#include "shards/base/partitions/release.h"
#include "shards/cluster/one_leader/gate.h"
#include "shards/cluster/peers/identity.h"
#include "sim/cluster/faults.h"
#include "sim/cluster/health.h"
#include "sim/cluster/scenes/probe.h"
#include "sim/cluster/scenes/scenes.h"
#include "sim/cluster/scenes/stage.h"

#define FUTURE 200 /* a version that no real release speaks */

static void novel(struct gf_exec *x)
{
    gf_registry_find(x->registry, GF_BYTES("INCR"))->run(x);
}

/* clang-format off */
static const struct gf_command commands[] = {
    {
        .name = "NOVEL", .run = novel, .flags = GF_WRITE, .arity = 2,
        .key_first = 1, .key_last = 1, .key_step = 1, .key_flags = GF_KEY_RW | GF_KEY_UPDATE,
        .since = "9.0.0", .group = "string", .complexity = "O(1)", .summary = "As INCR.",
    },
};
/* clang-format on */

static const struct gf_module module = {
    .abi = GF_MODULE_ABI, .name = "future", .commands = commands, .commands_count = 1};

static bool has_option(const struct gf_bytes *words, uint32_t count)
{
    return gf_bytes_is(words[count - 1], "KEEPTTL");
}

static const struct gf_novelty novelties[] = {
    {.name = "novel", .version = FUTURE, .is_loaded = true},
    {.name = "set", .version = FUTURE, .applies = has_option},
    {0},
};

static const struct gf_release future = {
    .oldest = GF_RELEASE_OLDEST, .newest = FUTURE, .novelties = novelties};

/* ---- nodes ----------------------------------------------------------------------------------- */

static void health_await(struct sim_cluster *cluster)
{
    sim_stage_settle(cluster);
    SIM_RUN_UNTIL(cluster, SIM_STAGE_PATIENCE, !sim_health_of_nodes(cluster));
    if (sim_health_of_nodes(cluster))
        sim_cluster_fail(cluster, sim_health_of_nodes(cluster));
}

/* release: NULL for today's. */
static void restart_as(struct sim_member *member, const struct gf_release *release)
{
    sim_cluster_say(member->cluster, "node %u gets the %s release", member->seat,
                    release ? "new" : "old");
    member->release = release;
    member->module = release ? &module : NULL;
    sim_member_stop(member, 1);
    SIM_RUN_UNTIL(member->cluster, SIM_STAGE_PATIENCE, member->rest_ns == 0);
}

static void update(struct sim_member *member, const struct gf_release *release)
{
    restart_as(member, release);
    health_await(member->cluster);
}

static uint8_t version_of(const struct sim_member *member)
{
    return member->runs ? atomic_load(&member->node.server.identity->version) : 0;
}

static uint32_t risen_count(const struct sim_cluster *cluster)
{
    uint32_t count = 0;

    for (uint32_t seat = 0; seat < cluster->size; seat++)
        count += version_of(&cluster->members[seat]) == future.newest;
    return count;
}

/* ---- clients --------------------------------------------------------------------------------- */

/* All but the last command must succeed. An old node has time to fail on what it should not get. */
static void refusal_expect(struct sim_member *member, const char *request)
{
    struct sim_probe probe;

    sim_probe_open(&probe, member);
    sim_probe_send(&probe, "%s", request);
    if (sim_probe_wait(&probe, SIM_STAGE_PATIENCE) || !strstr(probe.text, "version is too low")) {
        sim_cluster_run(member->cluster, member->cluster->timeout_ns);
        sim_cluster_fail(member->cluster, "a new command is not held back");
    }
    sim_probe_close(&probe);
}

static bool is_loading(const struct sim_member *member)
{
    const struct gf_server *server = &member->node.server;

    for (uint16_t core = 0; member->runs && core < server->cores_count; core++) {
        if (gf_gate_is_loading(&server->workers[core]))
            return true;
    }
    return false;
}

static void old_version_expect(struct sim_cluster *cluster)
{
    struct sim_member *leader;

    sim_cluster_run(cluster, 4 * cluster->timeout_ns);
    sim_ask(cluster, "SET novel 0");
    leader = sim_stage_await_leader(cluster, NULL);
    if (risen_count(cluster) > 0)
        sim_cluster_fail(cluster, "the version rises too early");
    for (uint32_t seat = 0; seat < cluster->size && leader->release; seat++) {
        struct sim_member *member = &cluster->members[seat];

        if (!member->runs || !member->release)
            continue;
        SIM_RUN_UNTIL(cluster, SIM_STAGE_PATIENCE, !is_loading(member));
        refusal_expect(member, "NOVEL novel");
        refusal_expect(member, "SET novel 1 KEEPTTL");
        refusal_expect(member, "MULTI;NOVEL novel");
        refusal_expect(member, "EVAL return\tredis.call('novel',KEYS[1]) 1 novel");
    }
}

/* The first answer of a leader must be the right one. */
static void new_version_expect(struct sim_cluster *cluster)
{
    struct sim_probe probe;

    sim_probe_open(&probe, sim_stage_await_leader(cluster, NULL));
    sim_probe_send(&probe, "NOVEL novel");
    if (!sim_probe_wait(&probe, SIM_STAGE_PATIENCE) && strstr(probe.text, "version is too low"))
        sim_cluster_fail(cluster, "the version has fallen");
    sim_probe_close(&probe);
    sim_ask(cluster, "MULTI;NOVEL novel;SET novel 1 KEEPTTL;EXEC");
    sim_ask(cluster, "EVAL return\tredis.call('novel',KEYS[1]) 1 novel");
}

/* ---- the scene ------------------------------------------------------------------------------- */

/* The old node follows a new leader. Then it is down, and the others elect again. */
static void keep_one_old(struct sim_member *old)
{
    struct sim_cluster *cluster = old->cluster;

    for (uint32_t i = 1; i < cluster->size; i++)
        update(sim_stage_follower(old, i), &future);
    if (sim_cluster_leader(cluster) == old)
        update(old, NULL);
    old_version_expect(cluster);
    sim_stage_kill(old);
    sim_member_crash(sim_stage_await_leader(cluster, old), true, sim_cluster_span(cluster, 3));
    old_version_expect(cluster);
    update(old, NULL);
}

/* Every node has said that it is new, but not at one time: one is rolled back while it is down. */
static void roll_back_unseen(struct sim_member *old, struct sim_member *other)
{
    sim_stage_kill(other);
    restart_as(old, &future);
    old_version_expect(old->cluster);
    update(other, NULL);
    old_version_expect(old->cluster);
}

static void shut_out_expect(struct sim_member *old)
{
    struct sim_cluster *cluster = old->cluster;

    sim_cluster_run(cluster, 4 * cluster->timeout_ns);
    new_version_expect(cluster);
    if (sim_stage_await_leader(cluster, old)
            ->node.server.workers[0]
            .view.seats[old->seat]
            .connected)
        sim_cluster_fail(cluster, "an old release is let in");
}

/* As the first node raises the version, the last one is rolled back, or the leader crashes. */
static void finish(struct sim_member *last)
{
    struct sim_cluster *cluster = last->cluster;

    restart_as(last, &future);
    SIM_RUN_UNTIL(cluster, SIM_STAGE_PATIENCE, risen_count(cluster) > 0);
    if (version_of(last) < future.newest && sim_one_in(cluster->world, 2)) {
        sim_stage_kill(last);
        restart_as(last, NULL);
        shut_out_expect(last);
        restart_as(last, &future);
    } else {
        sim_member_crash(sim_stage_await_leader(cluster, NULL), true, sim_cluster_span(cluster, 3));
    }
    SIM_RUN_UNTIL(cluster, SIM_STAGE_PATIENCE, risen_count(cluster) == cluster->size);
    if (risen_count(cluster) < cluster->size)
        sim_cluster_fail(cluster, "the version does not rise");
    health_await(cluster);
    sim_stage_settle(cluster);
    new_version_expect(cluster);
}

/* All nodes crash. One stays away, and comes back with an empty disk and the old release. */
static void restart_all(struct sim_member *lost)
{
    struct sim_cluster *cluster = lost->cluster;

    sim_stage_kill(lost);
    for (uint32_t i = 1; i < cluster->size; i++)
        sim_member_crash(sim_stage_follower(lost, i), true, sim_cluster_span(cluster, 1));
    new_version_expect(cluster);
    lost->peers = cluster->size;
    sim_member_replace_disk(lost, NULL);
    restart_as(lost, NULL);
    shut_out_expect(lost);
    update(lost, &future);
}

void sim_scene_update(struct sim_member *leader)
{
    struct sim_cluster *cluster = leader->cluster;
    struct sim_member *old = &cluster->members[sim_below(cluster->world, cluster->size)];
    struct sim_member *other = sim_stage_follower(old, 1);

    if (leader->release)
        return;
    keep_one_old(old);
    roll_back_unseen(old, other);
    finish(other);
    restart_all(old);
}
