/* A run of sim_cold: rounds of pipelines, each with one trouble, and an audit. */
#include "sim/cluster/episodes.h"

#include "sim/cluster/faults.h"
#include "sim/cold/owners.h"

#define ROUNDS 5
#define ROUND_REPLIES 250
#define MARGIN_SIZE (128u << 10) /* between a tight maxmemory and the memory in use, at most */

static const struct layout {
    const char *name;
    uint32_t nodes_count;
    uint32_t copies; /* of a spread cluster */
    const char *options;
} layouts[] = {
    {.name = "cache", .nodes_count = 1, .options = "durability none\n"},
    {.name = "database", .nodes_count = 1},
    {.name = "leader", .nodes_count = 3},
    {.name = "spread", .nodes_count = 3, .copies = 1},
    {.name = "copies", .nodes_count = 3, .copies = 3},
};

static const struct layout *layout_find(const char *name)
{
    for (size_t i = 0; i < GF_COUNT(layouts); i++) {
        if (strcmp(name, layouts[i].name) == 0)
            return &layouts[i];
    }
    return NULL;
}

bool sim_episode_exists(const char *name)
{
    return layout_find(name) != NULL;
}

/* No key has a time to live, so none may be evicted. */
static void trouble_begin(struct sim_member *victim)
{
    struct sim_world *world = victim->node.world;
    uint64_t used = (uint64_t)gf_server_memory(&victim->node.server);

    if (sim_one_in(world, 2) && victim->node.server.settings.durability != GF_DURABILITY_NONE)
        sim_faults_rewrite(victim);
    switch (sim_below(world, 3)) {
    case 0:
        sim_faults_limit_memory(victim, used + sim_size(world, MARGIN_SIZE));
        break;
    case 1:
        victim->node.machine.cold.disk.delay_max_ns = sim_size(world, 20 * SIM_MS);
        break;
    default:
        sim_cluster_say(victim->cluster, "FAULT spoil, node %u", victim->seat);
        sim_cold_disk_spoil(&victim->node.machine.cold);
    }
}

static void nodes_await(struct sim_side nodes)
{
    for (uint32_t i = 0; i < nodes.count; i++)
        sim_side_insist((struct sim_side){nodes.first + i, 1}, "HEALTH", "OK");
}

uint64_t sim_episodes_play(struct sim_cluster *cluster, const char *only)
{
    struct sim_world *world = cluster->world;
    const struct layout *layout =
        only ? layout_find(only) : &layouts[world->seed % GF_COUNT(layouts)];
    struct sim_side nodes = {.first = cluster->members, .count = layout->nodes_count};
    uint64_t checked_count;

    world->kind.cold = world->kind.crashes = true;
    world->kind.pieces = false;
    cluster->size = nodes.count;
    cluster->partitions = 4;
    cluster->maxmemory_mb = cluster->witnesses = 0;
    cluster->is_async = false;
    cluster->has_batches = sim_one_in(world, 2);
    cluster->founders = layout->copies > 0 ? nodes.count : 0;
    cluster->copies = layout->copies;
    cluster->has_copies = layout->copies > 1;
    for (uint32_t seat = 0; seat < nodes.count; seat++)
        sim_cluster_add(cluster)->options = layout->options;
    nodes_await(nodes);
    sim_owners_play(nodes, ROUND_REPLIES);
    for (uint32_t round = 0; round < ROUNDS; round++) {
        trouble_begin(sim_side_draw(nodes));
        sim_owners_play(nodes, ROUND_REPLIES);
        sim_faults_heal(cluster);
        nodes_await(nodes);
    }
    checked_count = sim_owners_audit(nodes);
    sim_nodes_stop(cluster);
    return checked_count;
}
