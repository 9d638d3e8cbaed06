/* A run of sim_types: every type of the registry meets every fate, during one kind of copy. */
#include "sim/cluster/episodes.h"

#include <stdio.h>

#include "modules/keyspace/type.h"
#include "modules/registry.h"
#include "shards/services/to_redis/roster.h"
#include "shards/storage/log/joint_commit.h"
#include "shards/storage/log/replay_joint.h"
#include "sim/cluster/faults.h"
#include "sim/cluster/scenes/stage.h"
#include "sim/outside/capture.h"
#include "sim/types/trial.h"

#define FOUNDERS 3
#define PARTITIONS 4
#define ATTEMPTS_MAX 20 /* of a trial whose fate comes too late */
#define OPTIONS "log-piece-size 64\nstream-node-max-entries 1\nenable-debug-command yes\n"
/* REPLICAOF refuses a source that says that it is a go-fish. */
#define DISGUISE "user default on nopass ~* &* +@all -cluster -info +info|replication\n"

extern const struct gf_module gf_module; /* test/module/tally.c */

static struct sim_member *outsider_of(const struct sim_trial *trial)
{
    return trial->nodes.first + trial->nodes.count;
}

static void member_stop(struct sim_member *member)
{
    sim_member_stop(member, SIM_LOAD_FOR_GOOD_NS);
    SIM_RUN_UNTIL(member->cluster, SIM_LOAD_PATIENCE, !member->runs);
    SIM_CHECK(member->node.world, !member->runs);
}

/* ---- a rewrite ------------------------------------------------------------------------------- */

static bool rewrite_strike(struct sim_trial *trial)
{
    sim_faults_rewrite(sim_trial_owner(trial));
    return sim_trial_strike(trial, sim_trial_is_in_pieces);
}

/* Only then does a reader of the log depend on the pieces. */
static void rewrite_await(const struct sim_trial *trial, const struct sim_member *member)
{
    const struct gf_compact *compact = &sim_stage_owner(member, trial->partition)->compact;

    SIM_RUN_UNTIL(member->cluster, SIM_LOAD_PATIENCE, !compact->active && !compact->asked);
    SIM_CHECK(member->node.world, !compact->active && !compact->asked);
}

static bool rewrite_play(struct sim_trial *trial)
{
    struct sim_member *owner = sim_trial_owner(trial);
    struct sim_member *restarted = sim_side_draw(trial->nodes);
    bool has_hit = rewrite_strike(trial);

    rewrite_await(trial, owner);
    member_stop(restarted);
    sim_member_rest(restarted, 0);
    for (uint32_t i = 0; i < trial->nodes.count; i++)
        sim_trial_read(trial, trial->nodes.first + i);
    return has_hit;
}

/* The start finds some of the pieces, or a rewrite that has only just ended. */
static bool crash_play(struct sim_trial *trial)
{
    struct sim_member *owner = sim_trial_owner(trial);
    bool has_hit = rewrite_strike(trial);

    sim_member_crash(owner, sim_one_in(owner->node.world, 2), 0);
    for (uint32_t i = 0; i < trial->nodes.count; i++)
        sim_trial_read(trial, trial->nodes.first + i);
    rewrite_await(trial, owner);
    return has_hit;
}

/* ---- a move ---------------------------------------------------------------------------------- */

static void drain_order(struct sim_member *member, const char *option)
{
    char request[64];

    snprintf(request, sizeof(request), "CLUSTER DRAIN%s", option);
    sim_side_insist((struct sim_side){member, 1}, request, "");
}

/* A trial makes two transactions over nodes at most. A rewrite may restate each twice: as an
 * old outcome, and as a young one. */
static void outcomes_check(const struct sim_trial *trial, struct sim_member *leader)
{
    struct gf_worker *worker = sim_stage_enter(leader, trial->partition);
    uint32_t count = gf_replay_outcomes(&worker->replay, trial->partition)->count;

    gf_core_enter(NULL);
    if (count > 2 * 2 * trial->number)
        sim_fail(leader->node.world, "a rewrite restates %u outcomes", count);
}

/* A cache sends its values. With copies the new member gets the log, so a rewrite makes pieces. */
static bool move_play(struct sim_trial *trial)
{
    struct sim_member *source = sim_trial_owner(trial);
    struct sim_cluster *cluster = source->cluster;
    bool has_hit;

    if (cluster->has_copies) {
        drain_order(source, "");
        sim_faults_rewrite(sim_trial_owner(trial));
        SIM_RUN_UNTIL(cluster, 2, sim_trial_is_in_pieces(trial));
        if (sim_trial_is_in_pieces(trial))
            outcomes_check(trial, sim_trial_owner(trial));
        has_hit = sim_trial_strike(trial, sim_trial_is_in_pieces);
    } else {
        struct sim_probe probe; /* the move may end before the order is answered */

        sim_probe_open(&probe, source);
        sim_probe_send(&probe, "CLUSTER DRAIN");
        has_hit = sim_trial_strike(trial, sim_trial_is_in_pieces);
        (void)sim_probe_wait(&probe, SIM_LOAD_PATIENCE);
        sim_probe_close(&probe);
        drain_order(source, "");
    }
    SIM_RUN_UNTIL(cluster, SIM_LOAD_PATIENCE, sim_trial_has_left(trial, source));
    SIM_CHECK(cluster->world, sim_trial_has_left(trial, source));
    sim_trial_read(trial, sim_trial_owner(trial));
    drain_order(source, " CANCEL");
    sim_cluster_run(cluster, 2 * cluster->timeout_ns);
    return has_hit;
}

/* ---- a backup -------------------------------------------------------------------------------- */

static void cut_read(const struct sim_trial *trial, struct sim_capture *capture)
{
    struct sim_member *outsider = outsider_of(trial);

    sim_capture_restore(capture, sim_capture_cut(capture), outsider);
    sim_member_rest(outsider, 0);
    sim_trial_read(trial, outsider);
    member_stop(outsider);
}

/* One backup runs through the rewrite, and a second one begins with it. */
static bool backup_play(struct sim_trial *trial)
{
    struct sim_capture capture;
    bool has_hit;

    sim_capture_init(&capture, trial->nodes);
    (void)sim_capture_cut(&capture);
    has_hit = rewrite_strike(trial);
    cut_read(trial, &capture);
    sim_side_insist(trial->nodes, "ARCHIVE CLOSE 1", "");
    rewrite_await(trial, trial->nodes.first);
    capture.state = GF_TAIL_GONE;
    cut_read(trial, &capture);
    sim_probe_close(&capture.probe);
    sim_capture_deinit(&capture);
    return has_hit;
}

/* ---- a replica's first load ------------------------------------------------------------------ */

static bool replica_is_loading(const struct sim_trial *trial)
{
    const struct gf_worker *worker = sim_stage_owner(trial->nodes.first, trial->partition);
    struct gf_replicas replicas = gf_roster_read(worker->server->roster);

    return worker->tap_notes && replicas.count == 1 && !replicas.items[0].is_online;
}

static bool replica_play(struct sim_trial *trial)
{
    struct sim_member *replica = outsider_of(trial);
    bool has_hit;

    sim_member_replace_disk(replica, NULL);
    replica->options = OPTIONS "replicaof 10.0.0.0 6379\n";
    sim_member_rest(replica, 0);
    has_hit = sim_trial_strike(trial, replica_is_loading);
    if (trial->type->id == GF_TYPE_REVISIONS) /* Redis has no such type */
        sim_trial_expect_nothing(trial);
    sim_trial_read(trial, replica);
    member_stop(replica);
    return has_hit;
}

/* ---- the run --------------------------------------------------------------------------------- */

static const struct episode {
    const char *name;
    bool (*play)(struct sim_trial *trial); /* false: the fate came too late */
    uint32_t nodes_count;
    uint32_t copies; /* of a spread cluster */
} episodes[] = {
    {.name = "rewrite", .play = rewrite_play, .nodes_count = 1},
    {.name = "rewrite-leader", .play = rewrite_play, .nodes_count = FOUNDERS},
    {.name = "move", .play = move_play, .nodes_count = FOUNDERS, .copies = 1},
    {.name = "move-copies", .play = move_play, .nodes_count = FOUNDERS + 1, .copies = FOUNDERS},
    {.name = "backup", .play = backup_play, .nodes_count = 1},
    {.name = "replica", .play = replica_play, .nodes_count = 1},
    {.name = "crash", .play = crash_play, .nodes_count = 1},
    {.name = "crash-leader", .play = crash_play, .nodes_count = FOUNDERS},
    {.name = "crash-copies", .play = crash_play, .nodes_count = FOUNDERS, .copies = FOUNDERS},
};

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

/* A single node gets an outsider beside it. No replica can take the values of a loaded module. */
static void nodes_start(struct sim_cluster *cluster, const struct episode *episode)
{
    bool has_replica = episode->play == replica_play;

    cluster->world->kind.pieces = false; /* its pieces are too small for any value to stay whole */
    cluster->size = episode->nodes_count;
    cluster->partitions = PARTITIONS;
    cluster->cores_max = 2;
    cluster->slice_elements = 5;
    cluster->maxmemory_mb = cluster->witnesses = 0;
    cluster->is_async = cluster->has_names = false;
    cluster->founders = episode->copies > 0 ? FOUNDERS : 0;
    cluster->copies = episode->copies;
    cluster->has_copies = episode->copies > 1;
    for (uint32_t seat = 0; seat < episode->nodes_count + (episode->nodes_count == 1); seat++) {
        struct sim_member *member = sim_cluster_add(cluster);

        member->options = has_replica ? OPTIONS DISGUISE : OPTIONS;
        member->module = has_replica ? NULL : &gf_module;
        member->is_outsider = seat == episode->nodes_count;
        if (member->is_outsider) {
            member->peers = 1;
            member_stop(member);
        }
    }
    for (uint32_t seat = 0; seat < episode->nodes_count; seat++)
        sim_side_insist((struct sim_side){&cluster->members[seat], 1}, "HEALTH", "OK");
}

static void trial_play(struct sim_trial *trial, const struct episode *episode)
{
    struct sim_cluster *cluster = trial->nodes.first->cluster;

    if (trial->type->id == GF_TYPE_REVISIONS &&
        (trial->fate == SIM_EVICTED || episode->copies == 1))
        return; /* a tree is never evicted, and a cache has none */
    if (episode->play == replica_play && trial->type->id >= GF_TYPE_SERIES &&
        trial->type->id <= GF_TYPE_T_DIGEST)
        return; /* without an RDB form, it drops the replica */
    if (episode->play == replica_play && trial->type->id == GF_TYPE_ARRAY)
        return; /* the replica asks for the dumps of Valkey, which has no arrays */
    for (uint32_t attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
        trial->number++;
        sim_cluster_say(cluster, "TRIAL %u: %s, fate %d", trial->number, trial->type->name,
                        trial->fate);
        sim_trial_fill(trial);
        if (episode->play(trial))
            return;
    }
    sim_fail(cluster->world, "fate %d never meets a %s midway", trial->fate, trial->type->name);
}

uint64_t sim_episodes_play(struct sim_cluster *cluster, const char *only)
{
    const struct episode *episode =
        only ? episode_find(only) : &episodes[cluster->world->seed % GF_COUNT(episodes)];
    struct sim_trial trial = {.nodes = {cluster->members, episode->nodes_count}};

    nodes_start(cluster, episode);
    for (uint32_t id = 0; id < GF_TYPE_IDS; id++) {
        trial.type = gf_registry_types(cluster->members[0].node.server.plugins->registry)[id];
        for (trial.fate = 0; trial.type && trial.fate < SIM_FATES_COUNT; trial.fate++)
            trial_play(&trial, episode);
    }
    sim_nodes_stop(cluster);
    return trial.number;
}
