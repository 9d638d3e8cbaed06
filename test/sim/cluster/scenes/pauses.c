/* Scenes in which nodes stand still for a while, or cannot be called. */
#include "raft/replicas.h"
#include "shards/cluster/transport/relay.h"
#include "sim/cluster/faults.h"
#include "sim/cluster/scenes/probe.h"
#include "sim/cluster/scenes/scenes.h"
#include "sim/cluster/scenes/stage.h"

#define PAUSE_TIMEOUTS 8 /* at most; links end after two */
#define OUTAGE_NS (2 * SIM_S)
#define EXPIRY_TIMEOUTS 6 /* beyond the next leader's first commands */

/* In election timeouts. */
static uint32_t pause_draw(const struct sim_cluster *cluster)
{
    return 1 + (uint32_t)sim_below(cluster->world, PAUSE_TIMEOUTS);
}

/* Runs the cluster. Returns how many partitions the node has rebuilt meanwhile from its own log.
 * Those do not count whose next entries a leader has released, because its log was too large. */
static uint32_t rebuilds_count(const struct sim_member *member, uint32_t timeouts)
{
    struct sim_cluster *cluster = member->cluster;
    uint64_t end_ns = cluster->world->now_ns + timeouts * cluster->timeout_ns;
    uint64_t committed[SIM_CLUSTER_PARTITIONS_MAX] = {0};
    uint64_t partitions = 0;

    for (uint16_t id = 0; id < (uint16_t)cluster->partitions; id++)
        committed[id] = sim_groups_commit_index(sim_stage_owner(member, id)->durable.replicas, id);
    while (cluster->world->now_ns < end_ns) {
        sim_cluster_step(cluster);
        for (uint16_t core = 0; core < member->node.server.cores_count; core++)
            partitions |=
                sim_groups_loading(member->node.server.workers[core].durable.replicas, committed);
    }
    return (uint32_t)__builtin_popcountll(partitions);
}

static void write_check(struct sim_member *member)
{
    struct sim_cluster *cluster = member->cluster;
    uint64_t limit_ns = cluster->world->now_ns + OUTAGE_NS;
    struct sim_probe probe;

    do {
        sim_probe_open(&probe, member);
        sim_probe_send(&probe, "SET %s 1", sim_stage_key(member).name);
        (void)sim_probe_wait(&probe, (uint32_t)(OUTAGE_NS / cluster->timeout_ns));
        sim_probe_close(&probe);
        if (cluster->world->now_ns > limit_ns)
            sim_cluster_fail(cluster, "an outage outlasts its pause");
    } while (!probe.is_answered);
}

/* The leader wakes up replaced, and does not hear of it at once. It runs a write, or else frees a
 * key that has expired for it, and that its successor has made persistent. Apart from that write,
 * each core may have freed keys in one partition. */
void sim_scene_pause_leader(struct sim_member *leader)
{
    struct sim_cluster *cluster = leader->cluster;
    struct sim_key key = sim_stage_key(leader);
    uint64_t expiry_ns = EXPIRY_TIMEOUTS * cluster->timeout_ns;
    struct sim_probe probe;

    sim_probe_open(&probe, leader);
    sim_ask(cluster, "SET %s 1 PX %u", key.name, (unsigned)(expiry_ns / SIM_MS));
    sim_cluster_run(cluster, cluster->timeout_ns);
    sim_stage_cut(leader, SIM_BOTH_WAYS);
    sim_stage_stall(leader, true);
    (void)sim_stage_await_leader(cluster, leader);
    sim_ask(cluster, "PERSIST %s", key.name);
    if (sim_one_in(cluster->world, 2))
        sim_probe_send(&probe, "SET %s lost", sim_stage_key(leader).name);
    sim_cluster_run(cluster, expiry_ns);
    sim_stage_stall(leader, false);
    sim_cluster_run(cluster, cluster->timeout_ns / 2);
    sim_faults_heal_network(cluster);
    if (rebuilds_count(leader, PAUSE_TIMEOUTS) > 1u + leader->node.server.cores_count)
        sim_cluster_fail(cluster, "a deposed leader forgets what is committed");
    sim_probe_close(&probe);
}

static void majority_stall(const struct sim_member *leader, bool is_stalled)
{
    for (uint32_t i = 0; i <= leader->cluster->size / 2; i++)
        sim_stage_stall(sim_stage_follower(leader, 1 + i), is_stalled);
}

/* A majority stands still while one write is in flight, and the next waits in its open entry. */
void sim_scene_pause_followers(struct sim_member *leader)
{
    struct sim_cluster *cluster = leader->cluster;
    struct sim_key key = sim_stage_key(leader);
    struct sim_probe first, second;
    uint32_t rebuilds;

    sim_probe_open(&first, leader);
    sim_probe_open(&second, leader);
    majority_stall(leader, true);
    sim_probe_send(&first, "SET %s 1", key.name);
    sim_stage_settle(cluster);
    sim_probe_send(&second, "MSET %s 2 %s 2", key.name, sim_stage_key(leader).name);
    rebuilds = rebuilds_count(leader, pause_draw(cluster));
    majority_stall(leader, false);
    if (rebuilds + rebuilds_count(leader, 3) > 0)
        sim_cluster_fail(cluster, "a healthy leader rebuilds");
    write_check(leader);
    sim_probe_close(&first);
    sim_probe_close(&second);
}

/* Work takes no time here, so the rebuild is held up until it is resumed. */
static void rebuild_begin(struct sim_member *follower)
{
    struct gf_worker *worker = sim_stage_owner(follower, 0);

    SIM_RUN_UNTIL(follower->cluster, SIM_STAGE_PATIENCE, gf_apply_is_idle(worker));
    gf_apply_pause(sim_stage_enter(follower, 0));
    gf_replicas_rewind(worker->durable.replicas);
    gf_core_enter(NULL);
}

static void progress_check(struct sim_member *member)
{
    SIM_RUN_UNTIL(member->cluster, SIM_STAGE_PATIENCE, strstr(member->node.said, "loading: "));
    if (!strstr(member->node.said, "loading: "))
        sim_cluster_fail(member->cluster, "a rebuild does not log its progress");
}

/* Earlier pauses have left all followers rebuilding. Now the last node with its data pauses, and
 * runs a write when it wakes up. */
void sim_scene_pause_last(struct sim_member *leader)
{
    struct sim_cluster *cluster = leader->cluster;
    struct sim_probe probe;

    sim_probe_open(&probe, leader);
    for (uint32_t i = 1; i < cluster->size; i++)
        rebuild_begin(sim_stage_follower(leader, i));
    sim_stage_stall(leader, true);
    sim_probe_send(&probe, "SET %s 1", sim_stage_key(leader).name);
    sim_cluster_run(cluster, pause_draw(cluster) * cluster->timeout_ns);
    sim_stage_stall(leader, false);
    if (rebuilds_count(leader, 2) > 0)
        sim_cluster_fail(cluster, "the last node with its data rebuilds");
    write_check(leader);
    progress_check(sim_stage_follower(leader, 1));
    sim_probe_close(&probe);
    for (uint32_t i = 1; i < cluster->size; i++)
        gf_apply_resume(sim_stage_enter(sim_stage_follower(leader, i), 0));
    gf_core_enter(NULL);
}

struct reset {
    struct gf_op op;
    struct gf_worker *worker; /* NULL: it is done */
    uint32_t seat;
};

static void reset_run(struct gf_op *op, int result)
{
    struct reset *reset = gf_container(op, struct reset, op);

    (void)result; /* always GF_OK */
    gf_relays_reset(reset->worker, reset->seat);
    reset->worker = NULL;
}

/* Only a core's own turn may close its sockets. */
static void relays_reset(struct sim_member *member, uint32_t seat)
{
    for (uint16_t core = 0; core < member->node.server.cores_count; core++) {
        struct reset reset = {{.done = reset_run}, sim_member_enter(member, core), seat};

        gf_core_defer(reset.worker->core, GF_PHASE_WORK, &reset.op);
        gf_core_enter(NULL);
        while (reset.worker)
            sim_cluster_step(member->cluster);
    }
}

/* A firewall goes up around the leader. Its connections stay, but peers get no new ones. One
 * follower has lost its relays, or its clients would not need any. */
void sim_scene_one_way(struct sim_member *leader)
{
    struct sim_cluster *cluster = leader->cluster;
    struct sim_member *follower = sim_stage_follower(leader, 1);
    struct sim_probe probe;

    leader->node.machine.refuses_machines = true;
    relays_reset(follower, leader->seat);
    sim_probe_open(&probe, follower);
    sim_probe_send(&probe, "SET %s 1", sim_stage_key(leader).name);
    SIM_RUN_UNTIL(cluster, SIM_STAGE_PATIENCE, sim_cluster_leader(cluster) != leader);
    if (sim_cluster_leader(cluster) == leader)
        sim_cluster_fail(cluster, "a node leads that cannot be called");
    sim_probe_close(&probe);
    write_check(sim_stage_follower(leader, 1));
    leader->node.machine.refuses_machines = false;
}

/* The leader loses one follower, whom all others still reach. If the only other is a witness, the
 * leader stays: that follower would be no better off in its place. */
void sim_scene_lose_link(struct sim_member *leader)
{
    struct sim_cluster *cluster = leader->cluster;
    struct sim_member *lost = sim_stage_follower(leader, 1);

    cluster->network.routes[leader->seat][lost->seat].is_cut = true;
    cluster->network.routes[lost->seat][leader->seat].is_cut = true;
    SIM_RUN_UNTIL(cluster, SIM_STAGE_PATIENCE, sim_cluster_leader(cluster) != leader);
    if (sim_stage_has_heir(leader, 2) == (sim_cluster_leader(cluster) == leader))
        sim_cluster_fail(cluster, sim_stage_has_heir(leader, 2)
                                      ? "a node leads that reaches fewer than another"
                                      : "a leader yields although no heir reaches more");
    write_check(sim_stage_has_heir(leader, 2) ? lost : sim_stage_follower(leader, 2));
}
