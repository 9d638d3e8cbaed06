/* The tools of the scenes. See stage.h. */
#include "sim/cluster/scenes/stage.h"

#include <inttypes.h>
#include <stdio.h>

#include "shards/cluster/peers/wire.h"

#define LASTING_NS (3600 * SIM_S)
#define SILENCE_TIMEOUTS 4

struct sim_key sim_stage_key(const struct sim_member *member)
{
    struct sim_key key;

    snprintf(key.name, sizeof(key.name), "{%" PRIx64 "}", sim_below(member->node.world, INT64_MAX));
    key.partition = gf_router_partition(&member->node.server.router, gf_bytes_of(key.name));
    return key;
}

struct sim_key sim_stage_key_apart(const struct sim_member *member, uint16_t partition)
{
    for (;;) {
        struct sim_key key = sim_stage_key(member);

        if (sim_stage_owner(member, key.partition) != sim_stage_owner(member, partition))
            return key;
    }
}

struct gf_worker *sim_stage_owner(const struct sim_member *member, uint16_t partition)
{
    return &member->node.server.workers[member->node.server.router.owners[partition]];
}

struct gf_worker *sim_stage_enter(struct sim_member *member, uint16_t partition)
{
    return sim_member_enter(member, member->node.server.router.owners[partition]);
}

struct sim_member *sim_stage_follower(const struct sim_member *leader, uint32_t distance)
{
    return &leader->cluster->members[(leader->seat + distance) % leader->cluster->size];
}

bool sim_stage_has_heir(const struct sim_member *leader, uint32_t distance)
{
    for (; distance < leader->cluster->size; distance++) {
        if (!sim_stage_follower(leader, distance)->is_witness)
            return true;
    }
    return false;
}

static bool has_new_leader(struct sim_cluster *cluster, const struct sim_member *former)
{
    const struct sim_member *leader = sim_cluster_leader(cluster);

    return leader && leader != former;
}

struct sim_member *sim_stage_await_leader(struct sim_cluster *cluster,
                                          const struct sim_member *former)
{
    SIM_RUN_UNTIL(cluster, SIM_STAGE_PATIENCE, has_new_leader(cluster, former));
    if (!has_new_leader(cluster, former))
        sim_cluster_fail(cluster, "there is no leader");
    return sim_cluster_leader(cluster);
}

void sim_stage_settle(struct sim_cluster *cluster)
{
    sim_cluster_run(cluster, cluster->timeout_ns / 10);
}

void sim_stage_rewrite(struct sim_member *leader, uint16_t partition)
{
    gf_compact_now(sim_stage_enter(leader, partition));
    gf_core_enter(NULL);
}

void sim_stage_cut(struct sim_member *member, enum sim_direction direction)
{
    struct sim_network *network = &member->cluster->network;

    sim_cluster_say(member->cluster, "FAULT cut, node %u", member->seat);
    for (uint32_t i = 1; i < member->cluster->size; i++) {
        uint32_t other = sim_stage_follower(member, i)->seat;

        network->routes[member->seat][other].is_cut |= (direction & SIM_OUTWARD) != 0;
        network->routes[other][member->seat].is_cut |= (direction & SIM_INWARD) != 0;
    }
}

struct sim_socket *sim_stage_lane(const struct sim_member *member, uint16_t partition,
                                  uint32_t seat)
{
    struct gf_lane_owner *lane =
        sim_groups_lane(sim_stage_owner(member, partition)->durable.replicas, partition, seat);

    if (!lane)
        return NULL;
    return member->node.machine.handles[gf_container(lane, struct gf_wire, output)->socket.handle];
}

void sim_stage_silence(struct sim_member *member, uint16_t partition, enum sim_direction direction)
{
    struct sim_cluster *cluster = member->cluster;

    sim_cluster_say(cluster, "FAULT silence partition %u, node %u", partition, member->seat);
    cluster->troubled_ns = cluster->world->now_ns + SILENCE_TIMEOUTS * cluster->timeout_ns;
    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        struct sim_socket *socket = sim_stage_lane(member, partition, seat);

        if (!socket)
            continue;
        if (direction & SIM_OUTWARD)
            sim_silence(socket, cluster->troubled_ns);
        if (direction & SIM_INWARD)
            socket->in.last_ns = cluster->troubled_ns;
    }
}

void sim_stage_stall(struct sim_member *member, bool is_stalled)
{
    for (uint32_t core = 0; core < SIM_CLUSTER_CORES_MAX; core++)
        member->node.tasks[core].stalled_until_ns =
            is_stalled ? member->node.world->now_ns + LASTING_NS : 0;
}

static void pace_charge(struct gf_pace *pace)
{
    struct gf_worker *worker = gf_worker_of(gf_core_here());
    struct sim_member *member = gf_container(worker->server, struct sim_member, node.server);
    struct sim_task *task = &member->node.tasks[worker->core->id];

    if (task->stalled_until_ns < task->world->now_ns)
        task->stalled_until_ns = task->world->now_ns;
    task->stalled_until_ns += member->work_ns;
    member->pause(pace);
}

void sim_stage_slow_down(struct sim_member *follower, uint16_t partition, uint64_t work_ns)
{
    struct gf_pace *pace = sim_stage_owner(follower, partition)->replay.pace;

    follower->work_ns = work_ns;
    if (work_ns > 0 && pace->pause != pace_charge) {
        follower->pause = pace->pause;
        pace->pause = pace_charge;
    }
}

void sim_stage_kill(struct sim_member *member)
{
    sim_cluster_say(member->cluster, "FAULT kill, node %u", member->seat);
    sim_member_crash(member, false, LASTING_NS);
}

void sim_stage_restart_followers(const struct sim_member *leader)
{
    for (uint32_t i = 1; i < leader->cluster->size; i++)
        sim_member_crash(sim_stage_follower(leader, i), false, 0);
}
