/* See losses.h. */
#include "sim/spread/losses.h"

#include "shards/cluster/ownership/map_group.h"
#include "shards/cluster/ownership/state.h"
#include "sim/cluster/faults.h"
#include "sim/spread/health.h"

#define LASTING_NS (3600 * SIM_S)
#define SLOW_ROUTE_NS (20 * SIM_MS) /* requests then last beyond the next tick of a core */
/* In election timeouts: */
#define CUT_LIMIT 22   /* from the first request into a cut until a node is given up */
#define DEATH_LIMIT 6  /* from an election until the dead are given up */
#define STEADY_SPAN 30 /* for which the nodes are watched afterwards */

static struct sim_member *leader_find(struct sim_cluster *cluster)
{
    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        const struct gf_worker *worker = sim_health_worker(&cluster->members[seat], 0);

        if (worker && worker->nodes->registrar)
            return &cluster->members[seat];
    }
    return NULL;
}

static const struct gf_cluster_map *map_of(const struct sim_member *member)
{
    return &sim_health_worker(member, 0)->directory->map;
}

static uint32_t running_count(const struct gf_cluster_map *map)
{
    uint32_t count = 0;

    for (uint32_t node = 0; node < map->nodes_count; node++)
        count += map->nodes[node].life != 0;
    return count;
}

struct sim_member *sim_losses_outlast(struct sim_cache_users *users)
{
    struct sim_cluster *cluster = users->cluster;
    struct sim_cache_user *admin = &users->all[SIM_OPERATOR];

    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        if (!sim_health_is_ready(&cluster->members[seat]))
            continue;
        sim_cache_user_connect(admin, &cluster->members[seat]);
        sim_cache_call_send(sim_cache_call_create(admin), "DBSIZE");
        sim_cluster_run(cluster, cluster->timeout_ns / 2);
    }
    sim_cluster_run(cluster, CUT_LIMIT * cluster->timeout_ns);
    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        if (sim_health_is_ready(&cluster->members[seat]))
            return &cluster->members[seat];
    }
    sim_fail(cluster->world, "no node survives a cut");
}

static void one_is_out_check(struct sim_cache_users *users)
{
    struct sim_cluster *cluster = users->cluster;
    const struct sim_member *survivor = sim_losses_outlast(users);

    for (uint32_t left = STEADY_SPAN; left > 0; left--) {
        if (running_count(map_of(survivor)) != cluster->size - 1)
            sim_fail(cluster->world, "%u of %u nodes serve beside a cut",
                     running_count(map_of(survivor)), cluster->size);
        sim_cluster_run(cluster, cluster->timeout_ns);
    }
}

void sim_losses_strand(struct sim_cache_users *users)
{
    struct sim_cluster *cluster = users->cluster;
    const struct sim_member *leader = leader_find(cluster);

    if (!leader || cluster->size < cluster->founders + 2)
        return;
    sim_cluster_say(cluster, "FAULT strand, node %u", leader->seat);
    for (uint32_t seat = 0; seat < cluster->size; seat++)
        cluster->network.routes[leader->seat][seat].is_cut =
            !sim_health_votes(&cluster->members[seat]);
    sim_cluster_run(cluster, CUT_LIMIT * cluster->timeout_ns);
    one_is_out_check(users);
}

void sim_losses_strand_heir(struct sim_cache_users *users)
{
    struct sim_cluster *cluster = users->cluster;
    const struct sim_member *stranded = leader_find(cluster);

    if (!stranded || cluster->size < cluster->founders + 2)
        return;
    sim_losses_strand(users);
    for (uint32_t left = cluster->founders; left > 0 && leader_find(cluster); left--) {
        gf_map_group_yield(sim_member_enter(leader_find(cluster), 0), UINT32_MAX);
        gf_core_enter(NULL);
        sim_cluster_run(cluster, DEATH_LIMIT * cluster->timeout_ns);
        if (leader_find(cluster) == stranded)
            sim_fail(cluster->world, "the map is handed to a stranded voter");
    }
}

void sim_losses_cut_off(struct sim_cache_users *users)
{
    struct sim_cluster *cluster = users->cluster;
    const struct sim_member *leader = leader_find(cluster);
    uint32_t victim, first;

    if (!leader)
        return;
    victim = (leader->seat + 1 + sim_below(cluster->world, cluster->size - 1)) % cluster->size;
    do
        first = (uint32_t)sim_below(cluster->world, cluster->size);
    while (first == victim || first == leader->seat);
    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        if (seat == first ||
            (seat != victim && seat != leader->seat && sim_one_in(cluster->world, 3))) {
            sim_cluster_say(cluster, "FAULT cut from %u to %u", victim, seat);
            cluster->network.routes[victim][seat].is_cut = true;
        }
    }
    one_is_out_check(users);
}

void sim_losses_lose_two(struct sim_cache_users *users)
{
    struct sim_cluster *cluster = users->cluster;
    struct sim_member *leader = leader_find(cluster);
    uint64_t limit_ns = cluster->world->now_ns + STEADY_SPAN * cluster->timeout_ns;

    if (!leader || sim_health_votes(&cluster->members[cluster->size - 1]))
        return;
    sim_cluster_say(cluster, "FAULT lose_two, nodes %u and %u", leader->seat, cluster->size - 1);
    sim_member_crash(leader, false, LASTING_NS);
    sim_member_crash(&cluster->members[cluster->size - 1], false, LASTING_NS);
    while (!(leader = leader_find(cluster)) && cluster->world->now_ns < limit_ns)
        sim_cluster_run(cluster, cluster->timeout_ns / 10);
    sim_cluster_run(cluster, DEATH_LIMIT * cluster->timeout_ns);
    if (!leader || running_count(map_of(leader)) > cluster->size - 2)
        sim_fail(cluster->world, "a dead node is given up late");
}

void sim_losses_part(struct sim_cache_users *users, const struct sim_member *member)
{
    struct sim_cluster *cluster = users->cluster;
    uint64_t limit_ns = cluster->world->now_ns + STEADY_SPAN * cluster->timeout_ns;
    const struct gf_worker *worker;

    while ((worker = sim_health_worker(member, 0)) && worker->directory->self != GF_NO_NODE &&
           cluster->world->now_ns < limit_ns)
        sim_cluster_step(cluster);
    for (uint32_t to = 0; to < cluster->size; to++)
        cluster->network.routes[member->seat][to].delay_max_ns = SLOW_ROUTE_NS;
    sim_cache_users_hurry(users, 16);
    while (member->runs && sim_node_is_stopping(&member->node) && cluster->world->now_ns < limit_ns)
        sim_cluster_step(cluster);
    sim_faults_heal_network(cluster);
}
