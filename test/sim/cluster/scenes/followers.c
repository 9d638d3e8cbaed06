/* Scenes with followers that differ, lag, or have much to do. */
#include "shards/map/partition.h"
#include "sim/cluster/faults.h"
#include "sim/cluster/health.h"
#include "sim/cluster/scenes/probe.h"
#include "sim/cluster/scenes/scenes.h"
#include "sim/cluster/scenes/stage.h"

#define LAG_TIMEOUTS 5 /* after which the leader must have stopped writing */
#define NARROW_WINDOW 1024u
#define LARGE_SIZE (100 * NARROW_WINDOW)

/* All followers lose a key from memory, so that a command fails on them. They must rebuild. */
void sim_scene_diverge(struct sim_member *leader)
{
    struct sim_cluster *cluster = leader->cluster;
    struct sim_key key = sim_stage_key(leader);

    sim_ask(cluster, "RPUSH %s 1", key.name);
    SIM_RUN_UNTIL(cluster, SIM_STAGE_PATIENCE, !sim_health_of_data(cluster));
    for (uint32_t i = 1; i < cluster->size; i++) {
        struct gf_worker *worker = sim_stage_enter(sim_stage_follower(leader, i), key.partition);

        gf_partition_clear(worker->partitions[key.partition], 0);
    }
    gf_core_enter(NULL);
    cluster->may_fail_entries = true;
    sim_ask(cluster, "LSET %s 0 2", key.name);
    for (uint32_t waited = 0; sim_health_of_data(cluster); waited++) {
        if (waited == SIM_STAGE_PATIENCE)
            sim_cluster_fail(cluster, "a follower does not recover from a failed entry");
        sim_cluster_run(cluster, cluster->timeout_ns);
    }
    cluster->may_fail_entries = false;
    sim_stage_restart_followers(leader); /* a second failure would leave them broken */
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

static bool is_locked(const struct sim_member *member, uint16_t partition)
{
    return !gf_locks_free(&sim_stage_owner(member, partition)->locks, partition);
}

/* All followers store entries, but a lock keeps them from applying any. */
void sim_scene_slow_followers(struct sim_member *leader)
{
    struct sim_cluster *cluster = leader->cluster;
    const uint32_t size = cluster->size;
    struct sim_key key = sim_stage_key(leader);
    struct gf_claim claims[SIM_MACHINES_MAX];
    struct sim_probe probe;

    for (uint32_t i = 1; i < size; i++) {
        struct sim_member *follower = sim_stage_follower(leader, i);

        SIM_RUN_UNTIL(cluster, SIM_STAGE_PATIENCE, !is_locked(follower, key.partition));
        claims[i] = (struct gf_claim){.partitions = &key.partition, .count = 1, .holds = true};
        gf_locks_take(&sim_stage_enter(follower, key.partition)->locks, &claims[i]);
        gf_core_enter(NULL);
    }
    sim_probe_open(&probe, leader);
    for (uint32_t i = 0; i < LAG_TIMEOUTS; i++) {
        sim_probe_send(&probe, "INCR %s", key.name);
        sim_cluster_run(cluster, cluster->timeout_ns);
    }
    if (probe.is_answered)
        sim_cluster_fail(cluster, "writes go on though no follower keeps up");
    for (uint32_t i = 1; i < size; i++)
        gf_locks_release(&sim_stage_enter(sim_stage_follower(leader, i), key.partition)->locks,
                         &claims[i]);
    gf_core_enter(NULL);
    if (!sim_probe_wait(&probe, SIM_STAGE_PATIENCE))
        sim_cluster_fail(cluster, "writes do not go on when the followers have caught up");
    sim_probe_close(&probe);
}

/* Work takes no simulated time. But a follower that pauses holds a lock between two turns. */
void sim_scene_long_command(struct sim_member *leader)
{
    struct sim_cluster *cluster = leader->cluster;
    const struct sim_member *follower = sim_stage_follower(leader, 1);
    struct sim_key key = sim_stage_key(leader);
    struct sim_probe probe;

    if (cluster->slice_elements == 0)
        return;
    sim_ask(cluster, "EVAL for\ti=1,600\tdo\tredis.call('SADD',KEYS[1],'m'..i)end 1 %s", key.name);
    sim_cluster_run(cluster, cluster->timeout_ns);
    sim_probe_open(&probe, leader);
    sim_probe_send(&probe, "SUNIONSTORE %sx %s %sx", key.name, key.name, key.name);
    SIM_RUN_UNTIL(cluster, SIM_STAGE_PATIENCE, is_locked(follower, key.partition));
    if (!is_locked(follower, key.partition))
        sim_cluster_fail(cluster, "a follower runs a long command in one turn");
    sim_probe_close(&probe);
    sim_ask(cluster, "DEL %s %sx", key.name, key.name);
}

static void bandwidth_set(struct sim_member *leader, size_t window, uint64_t delay_max_ns)
{
    for (uint32_t i = 1; i < leader->cluster->size; i++) {
        struct sim_member *follower = sim_stage_follower(leader, i);

        leader->cluster->network.routes[leader->seat][follower->seat].delay_max_ns = delay_max_ns;
        for (int handle = 0; handle < SIM_HANDLES_MAX; handle++) {
            struct sim_socket *socket = follower->node.machine.handles[handle];

            if (!socket || !socket->connection)
                continue;
            if (socket->in.bytes.size < window && socket->in.bytes.size < socket->in.window)
                socket->in.window = window;
        }
    }
}

/* One entry is under way for several election timeouts, and heartbeats queue behind it. */
void sim_scene_large_entry(struct sim_member *leader)
{
    struct sim_cluster *cluster = leader->cluster;
    struct sim_key key = sim_stage_key(leader);
    struct sim_probe probe;

    bandwidth_set(leader, NARROW_WINDOW, cluster->timeout_ns / 10);
    sim_probe_open(&probe, leader);
    sim_probe_send(&probe, "EVAL redis.call('SET',KEYS[1],string.rep('x',%u)) 1 %s;DEL %s",
                   LARGE_SIZE, key.name, key.name);
    SIM_RUN_UNTIL(cluster, 8, sim_cluster_leader(cluster) != leader);
    if (sim_cluster_leader(cluster) != leader)
        sim_cluster_fail(cluster, "a large entry costs the leader its office");
    sim_probe_close(&probe);
    bandwidth_set(leader, cluster->world->climate.window_max, 0);
}

/* The DEL takes the transaction to the leader, and CLIENT INFO with it. */
void sim_scene_ask_follower(struct sim_member *leader)
{
    struct sim_probe probe;

    sim_probe_open(&probe, sim_stage_follower(leader, 1));
    sim_probe_send(&probe, "ROLE");
    if (!sim_probe_wait(&probe, SIM_STAGE_PATIENCE) || strcmp(probe.text, "slave") != 0)
        sim_cluster_fail(leader->cluster, "a follower does not answer for itself");
    sim_probe_send(&probe, "MULTI;CLIENT INFO;DEL nothing;EXEC");
    if (!sim_probe_wait(&probe, SIM_STAGE_PATIENCE) ||
        !strstr(probe.text, probe.client.socket->local.text))
        sim_cluster_fail(leader->cluster, "the leader knows a client by another address");
    sim_probe_close(&probe);
}
