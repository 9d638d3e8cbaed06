/* Scenes in which followers are slower than their leader: at work, or on the network. */
#include "sim/cluster/scenes/probe.h"
#include "sim/cluster/scenes/scenes.h"
#include "sim/cluster/scenes/stage.h"

#define SLOWNESS 10
#define SET_MEMBERS 300
#define COPY_STEPS 5 /* of a follower's pace, for a copy of that set */
#define LONG_SET_MEMBERS 3000
#define NARROW_WINDOW 1024u
#define LARGE_SIZE (100 * NARROW_WINDOW)
#define FLOOD_PIECE 16384u
#define FLOOD_TAILS 16
#define MEMORY_TAILS 11 /* a batch is copied for the disk and for each lane; up to 8 were seen */
#define LONG_TURN_NS (50 * SIM_US)
#define TICKS_NS (250 * SIM_MS) /* the age of a write is noted at a tick, and judged at another */
/* In election timeouts: */
#define LOAD_TIMEOUTS 10
#define BACKLOG_TIMEOUTS 50 /* SLOWNESS times the two or three that it takes to notice the lag */

/* A core tries a waiting write again in every turn. Short turns would make millions of steps.
 * Returns the value to restore. */
static uint64_t turns_lengthen(struct sim_cluster *cluster)
{
    uint64_t before_ns = cluster->world->climate.turn_max_ns;

    cluster->world->climate.turn_max_ns = LONG_TURN_NS;
    return before_ns;
}

/* ---- slow work ------------------------------------------------------------------------------- */

static void followers_slow_down(struct sim_member *leader, uint16_t partition, uint64_t work_ns)
{
    for (uint32_t i = 1; i < leader->cluster->size; i++)
        sim_stage_slow_down(sim_stage_follower(leader, i), partition, work_ns);
}

static struct sim_key set_create(struct sim_member *leader, uint32_t members)
{
    struct sim_key key = sim_stage_key(leader);

    sim_ask(leader->cluster, "EVAL for\ti=1,%u\tdo\tredis.call('SADD',KEYS[1],'m'..i)end 1 %s",
            members, key.name);
    sim_cluster_run(leader->cluster, leader->cluster->timeout_ns);
    return key;
}

static void set_copy(struct sim_probe *probe, const struct sim_key *key)
{
    sim_probe_send(probe, "SUNIONSTORE %sx %s %sy", key->name, key->name, key->name);
}

/* A client writes ten times as fast as any follower applies. Then the leader dies, and its heir
 * must work off the backlog before it serves. */
void sim_scene_slow_followers(struct sim_member *leader)
{
    struct sim_cluster *cluster = leader->cluster;
    const uint64_t work_ns = cluster->timeout_ns / 16;
    struct sim_probe probe;
    struct sim_key key;
    uint64_t end_ns, turn_ns;

    if (cluster->slice_elements == 0)
        return;
    key = set_create(leader, SET_MEMBERS);
    followers_slow_down(leader, key.partition, work_ns);
    sim_probe_open(&probe, leader);
    sim_probe_send(&probe, "CLIENT DURABILITY ASYNC");
    turn_ns = turns_lengthen(cluster);
    end_ns = cluster->world->now_ns + LOAD_TIMEOUTS * cluster->timeout_ns;
    while (cluster->world->now_ns < end_ns) {
        if (probe.client.requests_count == 0)
            set_copy(&probe, &key);
        sim_cluster_run(cluster, COPY_STEPS * work_ns / SLOWNESS);
    }
    cluster->world->climate.turn_max_ns = turn_ns;
    sim_probe_close(&probe);
    sim_stage_kill(leader);
    SIM_RUN_UNTIL(cluster, BACKLOG_TIMEOUTS, sim_cluster_leader(cluster));
    if (!sim_cluster_leader(cluster))
        sim_cluster_fail(cluster, "a failover waits for a long backlog");
    followers_slow_down(leader, key.partition, 0);
    sim_ask(cluster, "DEL %s %sx", key.name, key.name);
}

/* One command keeps all followers busy for several election timeouts. */
void sim_scene_long_command(struct sim_member *leader)
{
    struct sim_cluster *cluster = leader->cluster;
    struct sim_probe probe;
    struct sim_key key;

    if (cluster->slice_elements == 0)
        return;
    key = set_create(leader, LONG_SET_MEMBERS);
    followers_slow_down(leader, key.partition, cluster->timeout_ns / 10);
    sim_probe_open(&probe, leader);
    set_copy(&probe, &key);
    SIM_RUN_UNTIL(cluster, LOAD_TIMEOUTS, sim_cluster_leader(cluster) != leader);
    if (sim_cluster_leader(cluster) != leader)
        sim_cluster_fail(cluster, "a long command costs the leader its office");
    sim_probe_close(&probe);
    followers_slow_down(leader, key.partition, 0);
    sim_ask(cluster, "DEL %s %sx", key.name, key.name);
}

/* ---- narrow lanes ---------------------------------------------------------------------------- */

/* For the first `count` followers. */
static void bandwidth_set(struct sim_member *leader, uint32_t count, size_t window,
                          uint64_t delay_max_ns)
{
    for (uint32_t i = 1; i <= count; i++) {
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

static void lanes_narrow(struct sim_member *leader, uint32_t count)
{
    bandwidth_set(leader, count, NARROW_WINDOW, leader->cluster->timeout_ns / 10);
}

static void lanes_widen(struct sim_member *leader)
{
    struct sim_cluster *cluster = leader->cluster;

    bandwidth_set(leader, cluster->size - 1, cluster->world->climate.window_max, 0);
}

/* A script makes the value, so the client's own connection may be as narrow as it likes. */
static void large_write(struct sim_probe *probe, const struct sim_key *key)
{
    sim_probe_send(probe, "EVAL redis.call('SET',KEYS[1],string.rep('x',%u)) 1 %s;DEL %s",
                   LARGE_SIZE, key->name, key->name);
}

/* One entry is under way for several election timeouts, and heartbeats queue behind it. */
void sim_scene_large_entry(struct sim_member *leader)
{
    struct sim_cluster *cluster = leader->cluster;
    struct sim_key key = sim_stage_key(leader);
    struct sim_probe probe;

    lanes_narrow(leader, cluster->size - 1);
    sim_probe_open(&probe, leader);
    large_write(&probe, &key);
    SIM_RUN_UNTIL(cluster, LOAD_TIMEOUTS, sim_cluster_leader(cluster) != leader);
    if (sim_cluster_leader(cluster) != leader)
        sim_cluster_fail(cluster, "a large entry costs the leader its office");
    sim_probe_close(&probe);
    lanes_widen(leader);
}

/* A client that does not wait for commits counts, while a large entry holds them all up. Then the
 * leader dies. Only the last moments may be lost. */
void sim_scene_late_commit(struct sim_member *leader)
{
    struct sim_cluster *cluster = leader->cluster;
    const uint64_t pause_ns = cluster->timeout_ns / 10;
    struct sim_key key = sim_stage_key(leader);
    struct sim_probe probe;
    uint64_t turn_ns = turns_lengthen(cluster);
    int64_t acknowledged = 0, lost;

    lanes_narrow(leader, cluster->size - 1);
    sim_probe_open(&probe, leader);
    sim_probe_send(&probe, "CLIENT DURABILITY ASYNC");
    large_write(&probe, &key);
    (void)sim_probe_wait(&probe, 1);
    for (uint64_t spent_ns = 0; spent_ns < 3 * cluster->timeout_ns; spent_ns += pause_ns) {
        if (probe.client.requests_count == 0)
            sim_probe_send(&probe, "INCR %sx", key.name);
        sim_cluster_run(cluster, pause_ns);
        acknowledged += probe.is_answered;
    }
    cluster->world->climate.turn_max_ns = turn_ns;
    sim_stage_cut(leader, SIM_BOTH_WAYS);
    sim_stage_kill(leader);
    sim_probe_close(&probe);
    lanes_widen(leader);
    lost = acknowledged - sim_ask(cluster, "DEL %s;GET %sx", key.name, key.name);
    if (lost * (int64_t)pause_ns > (int64_t)(cluster->timeout_ns / 2 + TICKS_NS))
        sim_cluster_fail(cluster, "a failover loses more than the last moments");
}

/* Open entries count as buffers. */
static int64_t log_memory(const struct sim_member *member)
{
    const struct gf_server *server = &member->node.server;
    int64_t size = 0;

    for (uint16_t core = 0; core < server->cores_count; core++)
        size += server->cores[core].memory.bytes[GF_MEMORY_LOG] +
                server->cores[core].memory.bytes[GF_MEMORY_BUFFERS];
    return size;
}

/* A client overwrites one key with much more than the leader may keep in memory. The lanes to one
 * follower are narrow, or those to all. */
void sim_scene_flood(struct sim_member *leader)
{
    struct sim_cluster *cluster = leader->cluster;
    struct sim_key key = sim_stage_key(leader);
    int64_t tail_size = (int64_t)sim_stage_owner(leader, key.partition)->durable.waiting_max;
    int64_t limit = log_memory(leader) + MEMORY_TAILS * tail_size;
    uint64_t turn_ns;
    struct sim_probe probe;

    if (cluster->maxmemory_mb == 0 || cluster->tail_size > 0)
        return; /* the limit is 64 MiB, or the simulator keeps changing it */
    turn_ns = turns_lengthen(cluster);
    lanes_narrow(leader, sim_one_in(cluster->world, 2) ? 1 : cluster->size - 1);
    sim_probe_open(&probe, leader);
    sim_probe_send(&probe, "CLIENT DURABILITY ASYNC");
    for (int64_t size = 0; size < FLOOD_TAILS * tail_size && sim_probe_wait(&probe, 1);
         size += FLOOD_PIECE) {
        if (log_memory(leader) > limit)
            sim_cluster_fail(cluster, "the leader's memory grows with the backlog");
        sim_probe_set(&probe, key.name, FLOOD_PIECE);
    }
    cluster->world->climate.turn_max_ns = turn_ns;
    sim_probe_close(&probe);
    lanes_widen(leader);
    sim_ask(cluster, "DEL %s", key.name);
}
