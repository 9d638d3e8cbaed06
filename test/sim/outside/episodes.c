/* A run of sim_outside: the nodes, one episode, and their end. */
#include "sim/cluster/episodes.h"

#include "sim/cluster/scenes/stage.h"
#include "sim/outside/outside.h"
#include "sim/outside/tool_client.h"

/* SIM_LAYOUTS: it is no such episode. */
static enum sim_layout archive_layout(const char *name)
{
    static const char *const names[] = {"archive-node", "archive-leader", "archive-spread"};
    enum sim_layout layout = SIM_ONE_NODE;

    while (layout < SIM_LAYOUTS && strcmp(name, names[layout]) != 0)
        layout++;
    return layout;
}

bool sim_episode_exists(const char *name)
{
    return strcmp(name, "follow") == 0 || strcmp(name, "backup") == 0 ||
           archive_layout(name) < SIM_LAYOUTS;
}

void sim_outside_stop(struct sim_member *member)
{
    sim_member_stop(member, SIM_LOAD_FOR_GOOD_NS);
    SIM_RUN_UNTIL(member->cluster, SIM_LOAD_PATIENCE, !member->runs);
    SIM_CHECK(member->node.world, !member->runs);
}

struct sim_member *sim_outside_add(struct sim_cluster *cluster)
{
    struct sim_member *outsider = sim_cluster_add(cluster);

    outsider->is_outsider = true;
    outsider->peers = 1;
    return outsider;
}

static uint64_t beside_outsider(struct sim_cluster *cluster, const char *only)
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
    outsider = sim_outside_add(cluster);
    answers_count = (follows ? sim_outside_follow : sim_outside_backup)(nodes, outsider);
    for (uint32_t seat = 0; seat < cluster->size; seat++)
        sim_member_stop(&cluster->members[seat], SIM_LOAD_FOR_GOOD_NS);
    for (uint32_t seat = 0; seat < cluster->size; seat++)
        sim_outside_stop(&cluster->members[seat]);
    return answers_count;
}

uint64_t sim_episodes_play(struct sim_cluster *cluster, const char *only)
{
    uint64_t layout = only ? archive_layout(only) : sim_below(cluster->world, 2 * SIM_LAYOUTS);

    sim_tool_attach(cluster);
    if (layout < SIM_LAYOUTS)
        return sim_outside_archive(cluster, (enum sim_layout)layout);
    return beside_outsider(cluster, only);
}
