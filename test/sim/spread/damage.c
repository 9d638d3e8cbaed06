/* One copy of a partition loses its keys from memory. See trials.h. */
#include "shards/storage/log/scrub.h"
#include "sim/spread/copies.h"
#include "sim/spread/course.h"
#include "sim/spread/trials.h"

/* Mostly it is the owner's. */
void sim_trial_outvote(struct sim_cluster *cluster)
{
    uint16_t partition = (uint16_t)sim_below(cluster->world, cluster->partitions);
    struct sim_member *owner, *victim;
    struct gf_worker *worker;

    sim_course_quiet(cluster);
    owner = sim_health_owner(cluster, partition);
    victim = sim_one_in(cluster->world, 4) ? sim_course_draw(cluster) : owner;
    (void)sim_course_ask(owner, "SET %s 1", sim_course_key(owner, "good", partition));
    sim_course_await(cluster, sim_copies_data_lack);
    sim_cluster_say(cluster, "FAULT damage, node %u", victim->seat);
    cluster->may_fail_entries = true;
    worker = sim_member_enter(victim, victim->node.server.router.owners[partition]);
    gf_partition_clear(worker->partitions[partition], 0);
    gf_partition_clear(worker->replay.partitions[partition], 0);
    gf_scrub_now(sim_member_enter(owner, owner->node.server.router.owners[partition]));
    gf_core_enter(NULL);
    sim_cluster_run(cluster, SIM_PATIENCE * cluster->timeout_ns);
    if (sim_course_ask(owner, "EXISTS %s", sim_course_key(owner, "good", partition)) == 0)
        sim_fail(cluster->world, "damage has spread");
    cluster->may_fail_entries = false;
}
