/* Scenes with followers that differ from their leader, or have missed something. */
#include "shards/base/partitions/partition.h"
#include "shards/storage/log/dispute.h"
#include "shards/storage/log/repair.h"
#include "shards/storage/log/scrub.h"
#include "sim/cluster/faults.h"
#include "sim/cluster/health.h"
#include "sim/cluster/scenes/probe.h"
#include "sim/cluster/scenes/scenes.h"
#include "sim/cluster/scenes/stage.h"

/* A follower loses a key from memory, so that a command fails on it, and the leader may crash then.
 * If copies are compared, no command has to show it. A majority of such followers would win. */
void sim_scene_diverge(struct sim_member *leader)
{
    struct sim_cluster *cluster = leader->cluster;
    struct sim_member *follower = sim_stage_follower(leader, 1);
    struct sim_key key = sim_stage_key(leader);

    sim_ask(cluster, "RPUSH %s 1", key.name);
    SIM_RUN_UNTIL(cluster, SIM_STAGE_PATIENCE, !sim_health_of_data(cluster));
    gf_partition_clear(sim_stage_enter(follower, key.partition)->partitions[key.partition], 0);
    gf_core_enter(NULL);
    cluster->may_fail_entries = true;
    if (cluster->compares)
        sim_cluster_run(cluster, 2000 * SIM_MS);
    else
        sim_ask(cluster, "LSET %s 0 2", key.name);
    if (!cluster->compares && sim_below(cluster->world, 2) == 0) {
        sim_cluster_run(cluster, cluster->timeout_ns / 10);
        sim_member_crash(leader, false, sim_cluster_span(cluster, 30));
    }
    for (uint32_t waited = 0; sim_health_of_data(cluster); waited++) {
        if (waited == SIM_STAGE_PATIENCE)
            sim_cluster_fail(cluster, "a follower does not recover from a failed entry");
        sim_cluster_run(cluster, cluster->timeout_ns);
    }
    cluster->may_fail_entries = false;
    if (sim_ask(cluster, "LLEN %s", key.name) != 1)
        sim_cluster_fail(cluster, "a follower's damage has spread");
}

static void memory_damage(struct sim_member *member, uint16_t partition)
{
    sim_cluster_say(member->cluster, "FAULT damage, node %u", member->seat);
    gf_partition_clear(sim_stage_enter(member, partition)->partitions[partition], 0);
    gf_core_enter(NULL);
}

/* The winners fail at one more entry, while the outvoted leader is about to hand over. */
static void push_after_verdict(struct sim_member *leader, const struct sim_key *key)
{
    struct sim_probe probe;

    sim_probe_open(&probe, leader);
    SIM_RUN_UNTIL(leader->cluster, SIM_STAGE_PATIENCE,
                  !gf_repair_is_sound(sim_stage_owner(leader, key->partition), key->partition));
    sim_probe_send(&probe, "RPUSH %slate 1", key->name);
    (void)sim_probe_wait(&probe, SIM_STAGE_PATIENCE); /* an heir would refuse it */
    sim_probe_close(&probe);
}

/* The leader loses a partition's keys from memory, and is asked for a rewrite while the copies
 * vote. A follower may be damaged alike, or be down. The leader may crash, or have rewritten its
 * loss into all logs. Its loss may show in an entry that no good copy can apply. */
void sim_scene_outvote(struct sim_member *leader)
{
    struct sim_cluster *cluster = leader->cluster;
    struct sim_member *other = sim_stage_follower(leader, 1);
    struct sim_key key = sim_stage_key(leader);
    uint64_t twist = sim_stage_has_heir(leader, 2) ? sim_below(cluster->world, 5) : 0;
    bool fails_entry = twist < 3 && sim_below(cluster->world, 2) == 0;

    sim_ask(cluster, "SET %s 1", key.name);
    sim_ask(cluster, "MSET %slist 1 %slate 1", key.name, key.name);
    SIM_RUN_UNTIL(cluster, SIM_STAGE_PATIENCE, !sim_health_of_data(cluster));
    sim_stage_rewrite(leader, key.partition); /* so that none falls due by chance */
    sim_cluster_run(cluster, 4 * cluster->timeout_ns);
    cluster->may_fail_entries = true;
    if (twist == 1)
        sim_stage_kill(other);
    if (twist == 2 && cluster->size == 5 && cluster->witnesses == 0)
        memory_damage(other, key.partition);
    memory_damage(leader, key.partition);
    if (twist == 4 && cluster->witnesses == 0) {
        sim_stage_rewrite(leader, key.partition);
        sim_cluster_run(cluster, 4 * cluster->timeout_ns);
    }
    if (fails_entry)
        sim_ask(cluster, "RPUSH %slist 1", key.name);
    else
        gf_scrub_now(sim_stage_enter(leader, key.partition));
    gf_core_enter(NULL);
    SIM_RUN_UNTIL(cluster, SIM_STAGE_PATIENCE,
                  gf_dispute_is_open(sim_stage_owner(leader, key.partition), key.partition));
    if (fails_entry && twist == 0 && cluster->witnesses == 0)
        push_after_verdict(leader, &key);
    sim_stage_rewrite(leader, key.partition);
    sim_cluster_run(cluster, sim_cluster_span(cluster, 2));
    if (twist == 3)
        sim_member_crash(leader, false, sim_cluster_span(cluster, 8));
    sim_cluster_run(cluster, SIM_STAGE_PATIENCE * cluster->timeout_ns);
    if (sim_ask(cluster, "EXISTS %s", key.name) != 1)
        sim_cluster_fail(cluster, "damage has spread");
    sim_member_crash(sim_stage_await_leader(cluster, NULL), false, 0);
    sim_stage_restart_followers(leader);
    if (sim_ask(cluster, "EXISTS %s", key.name) != 1)
        sim_cluster_fail(cluster, "damage has spread to the logs");
    if (fails_entry && sim_ask(cluster, "LLEN %slist", key.name) != 1)
        sim_cluster_fail(cluster, "the write of a failed entry is lost");
}

/* A follower hears of a PERSIST only after the key would have expired. */
void sim_scene_late_entry(struct sim_member *leader)
{
    struct sim_cluster *cluster = leader->cluster;
    struct sim_key key = sim_stage_key(leader);

    sim_ask(cluster, "SET %s 1 PX %u", key.name, (unsigned)(cluster->timeout_ns / SIM_MS));
    sim_stage_settle(cluster);
    sim_stage_cut(sim_stage_follower(leader, 1), SIM_BOTH_WAYS);
    sim_ask(cluster, "PERSIST %s", key.name);
    sim_cluster_run(cluster, 4 * cluster->timeout_ns);
}

/* A follower is short of memory, and cannot tell its leader. It must keep all keys. */
void sim_scene_full_follower(struct sim_member *leader)
{
    struct sim_cluster *cluster = leader->cluster;
    struct sim_member *follower = sim_stage_follower(leader, 1);
    struct sim_key key = sim_stage_key(leader);

    sim_ask(cluster, "SET %s 1 EX 1000", key.name);
    sim_stage_settle(cluster);
    sim_stage_cut(follower, SIM_BOTH_WAYS);
    sim_faults_fill_memory(follower);
    sim_ask(cluster, "PERSIST %s", key.name);
    sim_cluster_run(cluster, 2 * cluster->timeout_ns);
}

/* Heals the network, and looks at the follower after each message. */
static void commit_watch(const struct sim_member *follower, uint16_t partition)
{
    struct sim_cluster *cluster = follower->cluster;
    const struct gf_replicas *replicas = sim_stage_owner(follower, partition)->durable.replicas;
    uint64_t before = sim_groups_commit_index(replicas, partition);
    uint32_t piece_max = cluster->world->climate.piece_max;

    cluster->world->climate.piece_max = SIM_STAGE_PIECE;
    sim_faults_heal_network(cluster);
    SIM_RUN_UNTIL(cluster, 1, sim_groups_commit_index(replicas, partition) != before);
    if (sim_groups_commit_index(replicas, partition) < before)
        sim_cluster_fail(cluster, "a commit index falls");
    cluster->world->climate.piece_max = piece_max;
}

/* A follower knows more to be committed than its slow disk has. On a new lane it gets those entries
 * again, with a later commit index. */
void sim_scene_resend(struct sim_member *leader)
{
    struct sim_cluster *cluster = leader->cluster;
    struct sim_member *follower = sim_stage_follower(leader, 1);
    struct sim_key key = sim_stage_key(leader);

    cluster->may_refuse_writes = true;
    follower->node.machine.disk.delay_max_ns = 3 * cluster->timeout_ns;
    for (uint32_t i = 0; i < 3; i++) {
        sim_ask(cluster, "INCR %s", key.name);
        sim_stage_settle(cluster);
    }
    if (sim_stage_lane(leader, key.partition, follower->seat))
        sim_break(sim_stage_lane(leader, key.partition, follower->seat));
    SIM_RUN_UNTIL(cluster, 1, !sim_stage_lane(leader, key.partition, follower->seat));
    SIM_RUN_UNTIL(cluster, 1, sim_stage_lane(leader, key.partition, follower->seat));
    sim_stage_cut(follower, SIM_OUTWARD);
    sim_ask(cluster, "INCR %s", key.name);
    sim_stage_settle(cluster);
    commit_watch(follower, key.partition);
}
