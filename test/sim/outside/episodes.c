/* A run of sim_outside: the nodes, one episode, and their end. */
#include "sim/cluster/episodes.h"

#include "sim/cluster/scenes/stage.h"
#include "sim/outside/outside.h"

bool sim_episode_exists(const char *name)
{
    return strcmp(name, "follow") == 0 || strcmp(name, "backup") == 0;
}

void sim_outside_stop(struct sim_member *member)
{
    sim_member_stop(member, SIM_LOAD_FOR_GOOD_NS);
    SIM_RUN_UNTIL(member->cluster, SIM_LOAD_PATIENCE, !member->runs);
    SIM_CHECK(member->node.world, !member->runs);
}

uint64_t sim_episodes_play(struct sim_cluster *cluster, const char *only)
{
    struct sim_world *world = cluster->world;
    bool follows = only ? strcmp(only, "follow") == 0 : sim_one_in(world, 2);
    struct sim_side nodes = {.first = cluster->members, .count = world->seed % 3 == 0 ? 1 : 3};
    struct sim_member *outsider;
    uint64_t answers_count;

    cluster->size = nodes.count;
    cluster->maxmemory_mb = cluster->witnesses = 0;
    cluster->has_copies = follows && world->seed % 3 == 2;
    if (cluster->has_copies)
        cluster->founders = cluster->copies = nodes.count;
    for (uint32_t seat = 0; seat < nodes.count; seat++)
        (void)sim_cluster_add(cluster);
    outsider = sim_cluster_add(cluster);
    outsider->is_outsider = true;
    outsider->peers = 1;
    answers_count = (follows ? sim_outside_follow : sim_outside_backup)(nodes, outsider);
    for (uint32_t seat = 0; seat < cluster->size; seat++)
        sim_member_stop(&cluster->members[seat], SIM_LOAD_FOR_GOOD_NS);
    for (uint32_t seat = 0; seat < cluster->size; seat++)
        sim_outside_stop(&cluster->members[seat]);
    return answers_count;
}
