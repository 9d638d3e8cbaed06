/* Groups fall quiet, and faults find them so. See trials.h. */
#include "raft/quiet.h"

#include "sim/cluster/faults.h"
#include "sim/spread/copies.h"
#include "sim/spread/course.h"
#include "sim/spread/trials.h"

#define BUSY_TIMEOUTS 16 /* far longer than an idle partition gets CLOCK steps (log/promise.c) */
#define LOOKS_PER_TIMEOUT 10

static const char *quiet_lack(struct sim_cluster *cluster)
{
    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        const struct gf_worker *worker;

        for (uint16_t core = 0; (worker = sim_health_worker(&cluster->members[seat], core));
             core++) {
            if (gf_quiet_awake_count(worker->durable.replicas) > 0)
                return "an idle group stays awake";
        }
    }
    return NULL;
}

/* Rewrites reach all partitions now and then, but none must get an entry in each timeout. */
static void busy_one_play(struct sim_cluster *cluster, uint16_t partition)
{
    struct sim_member *member = sim_course_draw(cluster);
    uint64_t indexes[SIM_PARTITIONS_MAX] = {0};
    uint32_t counts[SIM_PARTITIONS_MAX] = {0};

    for (uint32_t left = BUSY_TIMEOUTS; left > 0; left--) {
        for (int i = 0; i < 2; i++) {
            (void)sim_course_ask(member, "SET %s 1 PX 1",
                                 sim_course_key(member, "busy", partition));
            sim_cluster_run(cluster, cluster->timeout_ns / 2);
        }
        for (uint32_t id = 0; id < cluster->partitions; id++) {
            counts[id] += sim_course.health.groups[id].commit_index > indexes[id];
            indexes[id] = sim_course.health.groups[id].commit_index;
            if (id != partition && counts[id] == BUSY_TIMEOUTS)
                sim_fail(cluster->world, "a busy group wakes the others");
        }
    }
}

/* Nothing leaves the leader, or nothing reaches it. It must notice before a connection ends. */
static void one_way_cut_play(struct sim_member *leader, uint16_t partition)
{
    struct sim_cluster *cluster = leader->cluster;
    const struct gf_replicas *replicas = sim_health_worker_of(leader, partition)->durable.replicas;
    bool is_deaf = sim_one_in(cluster->world, 2);

    sim_cluster_say(cluster, "FAULT node %u is %s", leader->seat, is_deaf ? "deaf" : "mute");
    for (uint32_t seat = 0; seat < cluster->size; seat++)
        cluster->network.routes[is_deaf ? seat : leader->seat][is_deaf ? leader->seat : seat]
            .is_cut = seat != leader->seat;
    for (uint32_t looks = 0; gf_quiet_next_awake(replicas, partition) != partition; looks++) {
        if (looks == 3 * LOOKS_PER_TIMEOUT / 2)
            sim_fail(cluster->world, "a leader that is cut off stays quiet");
        sim_cluster_run(cluster, cluster->timeout_ns / LOOKS_PER_TIMEOUT);
    }
}

void sim_trial_quiet(struct sim_cluster *cluster)
{
    uint16_t partition = (uint16_t)sim_below(cluster->world, cluster->partitions);

    sim_course_quiet(cluster);
    sim_course_await(cluster, sim_copies_outcomes_lack);
    if (sim_one_in(cluster->world, 2))
        busy_one_play(cluster, partition);
    sim_course_await(cluster, quiet_lack);
    if (sim_one_in(cluster->world, 2))
        one_way_cut_play(sim_health_owner(cluster, partition), partition);
    else
        sim_faults_strike_copies(sim_course_draw(cluster));
    sim_cluster_run(cluster, sim_cluster_span(cluster, 2 * SIM_AFTERMATH));
    sim_course.users.are_paused = false;
    sim_course_get_busy(cluster);
    sim_cluster_run(cluster, sim_cluster_span(cluster, SIM_AFTERMATH));
}
