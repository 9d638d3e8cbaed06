/* Reads the directories of all cores. See health.h. */
#include "sim/spread/health.h"

#include <inttypes.h>
#include <stdio.h>

#include "shards/base/placement/planner.h"
#include "shards/base/placement/planner_shares.h"
#include "shards/cluster/ownership/map_group.h"
#include "shards/cluster/ownership/state.h"
#include "shards/cluster/peers/identity.h"
#include "shards/cluster/routing/state.h"
#include "sim/spread/copies.h"
#include "sim/spread/course.h"

/* Steps between two looks ... */
#define MAPS_STEPS 8     /* for a new map, if no key can be lost with it */
#define SERVERS_STEPS 32 /* for a partition with two servers */
#define GROUPS_STEPS 256 /* into the groups */

const struct gf_worker *sim_health_worker(const struct sim_member *member, uint16_t core)
{
    const struct gf_server *server = &member->node.server;

    if (!member->runs || member->node.started < server->cores_count ||
        core >= server->cores_count || !server->workers[core].spread)
        return NULL;
    return &server->workers[core];
}

uint64_t sim_health_cluster(const struct sim_member *member)
{
    return member->node.server.identity->membership.charter.cluster;
}

uint64_t sim_health_id(const struct sim_member *member)
{
    return member->node.server.identity->membership.charter.id;
}

const struct gf_worker *sim_health_worker_of(const struct sim_member *member, uint16_t partition)
{
    return member->runs ? sim_health_worker(member, member->node.server.router.owners[partition])
                        : NULL;
}

const char *sim_health_name(const struct sim_member *member)
{
    static char name[GF_MAP_NAME_MAX];

    snprintf(name, sizeof(name), "%s%u:%u", member->cluster->has_names ? "node-" : "10.0.0.",
             member->seat, SIM_CLUSTER_PORT);
    return name;
}

uint16_t sim_health_node(const struct gf_cluster_map *map, const struct sim_member *member)
{
    return gf_cluster_map_find(map, sim_health_name(member));
}

struct sim_member *sim_health_owner(struct sim_cluster *cluster, uint16_t partition)
{
    const struct gf_cluster_map *map = NULL;

    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        const struct gf_worker *worker = sim_health_worker(&cluster->members[seat], 0);

        if (worker && (!map || worker->directory->map.version > map->version))
            map = &worker->directory->map;
    }
    for (uint32_t seat = 0; map && seat < cluster->size; seat++) {
        uint16_t owner = map->partitions[partition].owner;

        if (owner != GF_NO_NODE && cluster->members[seat].runs &&
            map->nodes[owner].life == cluster->members[seat].node.server.identity->life)
            return &cluster->members[seat];
    }
    return NULL;
}

struct sim_member *sim_health_keeper(struct sim_cluster *cluster)
{
    struct sim_member *member = cluster->members;

    while (!sim_health_worker(member, 0)->nodes->registrar)
        SIM_CHECK(cluster->world, ++member < cluster->members + cluster->size);
    return member;
}

bool sim_health_votes(const struct sim_member *member)
{
    const struct gf_map_voters *voters = &sim_course.health.voters;

    return voters->since == 0 ? member->seat < member->cluster->founders
                              : gf_map_voters_have(voters, sim_health_name(member));
}

bool sim_health_founders_vote(const struct sim_cluster *cluster)
{
    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        if (sim_health_votes(&cluster->members[seat]) != (seat < cluster->founders))
            return false;
    }
    return true;
}

static bool has_lease(const struct sim_member *member, const struct gf_worker *worker)
{
    const struct sim_machine *machine = &member->node.machine;

    return worker &&
           machine->uptime_ns + sim_machine_drifted_ns(machine) < worker->directory->lease_end_ns;
}

bool sim_health_is_ready(const struct sim_member *member)
{
    return has_lease(member, sim_health_worker(member, 0)) && !sim_node_is_stopping(&member->node);
}

static bool has_key(const struct sim_member *member, const char *key)
{
    return sim_health_worker(member, 0) && sim_node_find(&member->node, 0, gf_bytes_of(key));
}

bool sim_health_find(const struct sim_cluster *cluster, const char *key)
{
    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        if (has_key(&cluster->members[seat], key))
            return true;
    }
    return false;
}

/* ---- lost keys ------------------------------------------------------------------------------- */

static uint32_t partition_of(const struct gf_worker *worker, const char *key)
{
    return gf_router_partition(&worker->server->router, gf_bytes_of(key));
}

static void partition_lose(struct sim_cache_users *users, const struct gf_worker *worker,
                           uint32_t id)
{
    if (users->is_calm) {
        sim_health_print(users->cluster);
        sim_fail(users->cluster->world, "partition %u begins empty without a fault", id);
    }
    for (struct sim_family *it = users->families; it < users->families + SIM_FAMILIES; it++) {
        for (uint32_t key = 0; key < SIM_FAMILY_KEYS; key++) {
            if (partition_of(worker, it->keys[key]) == id)
                sim_cache_users_lose(users, it, key, true);
        }
    }
}

/* The participant may have deleted any key of its node. */
static void keys_drop(struct sim_cache_users *users, const struct sim_member *member,
                      const struct gf_worker *worker)
{
    if (users->is_calm || users->cluster->has_copies)
        sim_fail(users->cluster->world, "node %u deletes keys without a fault", member->seat);
    for (struct sim_family *it = users->families; it < users->families + SIM_FAMILIES; it++) {
        for (uint32_t key = 0; key < SIM_FAMILY_KEYS; key++) {
            if (worker->directory->states[partition_of(worker, it->keys[key])] != GF_PARTITION_AWAY)
                sim_cache_users_lose(users, it, key, false);
        }
    }
}

static void moves_check(struct sim_world *world, const struct gf_cluster_map *map)
{
    uint32_t counts[SIM_MACHINES_MAX] = {0};

    for (uint32_t id = 0; id < map->partitions_count; id++) {
        if (map->partitions[id].move != 0 && ++counts[map->partitions[id].target] > GF_MOVES_IN_MAX)
            sim_fail(world, "a node receives too many partitions at once");
    }
}

/* The partition has a key of the family that gets the most calls. */
static bool is_wanted(const struct sim_cache_users *users, const struct gf_worker *worker,
                      uint32_t id)
{
    const struct sim_family *family = &users->families[users->focus ? 0 : users->favorite];

    for (uint32_t key = 0; key < SIM_FAMILY_KEYS; key++) {
        if (partition_of(worker, family->keys[key]) == id)
            return true;
    }
    return false;
}

static void map_take(struct sim_health *health, const struct gf_worker *worker)
{
    const struct gf_cluster_map *map = &worker->directory->map;
    struct sim_cluster *cluster = health->users->cluster;
    bool has_moves = false;

    sim_cluster_say(cluster, "map %" PRIu64, map->version);
    if (cluster->has_copies)
        sim_copies_take(health, map);
    else
        moves_check(cluster->world, map);
    for (uint32_t id = 0; id < map->partitions_count; id++) {
        const struct gf_map_partition *it = &map->partitions[id];

        if (it->since != health->partitions[id].since) {
            sim_cluster_say(cluster, "  partition %u goes to %s", id,
                            it->owner == GF_NO_NODE ? "nobody" : map->nodes[it->owner].name);
            health->moves_count += it->came_by != 0;
            /* A recovered map may go back to an ownership whose keys are gone. */
            if ((it->came_by == 0 || it->since < health->partitions[id].since) &&
                !cluster->has_copies)
                partition_lose(health->users, worker, id);
        }
        has_moves |= it->move != health->partitions[id].move && it->move != 0 &&
                     is_wanted(health->users, worker, id);
        health->partitions[id] = *it;
    }
    health->version = map->version;
    health->voters = map->voters;
    cluster->voters = 0;
    for (uint32_t seat = 0; seat < cluster->size; seat++)
        cluster->voters |= (uint64_t)sim_health_votes(&cluster->members[seat]) << seat;
    health->leader_life = map->leader_life;
    if (has_moves)
        sim_cache_users_hurry(health->users, health->users->streams ? 16 : 6);
}

static void core_follow(struct sim_health *health, const struct sim_member *member,
                        const struct gf_worker *worker)
{
    uint64_t *dropped = &health->dropped[member->seat][worker->core->id];
    uint64_t id = sim_health_cluster(member);

    if (worker->spread->dropped_count > *dropped)
        keys_drop(health->users, member, worker);
    *dropped = worker->spread->dropped_count;
    if (worker->directory->map.version == 0 || id == health->former_id)
        return;
    if (id != health->cluster_id) {
        health->former_id = health->cluster_id;
        health->cluster_id = id;
        health->version = 0;
        memset(health->partitions, 0, sizeof(health->partitions));
        memset(health->groups, 0, sizeof(health->groups));
    }
    if (worker->directory->map.version > health->version)
        map_take(health, worker);
}

/* ---- one server at a time -------------------------------------------------------------------- */

static void servers_check(struct sim_health *health, const struct sim_member *member,
                          const struct gf_worker *worker)
{
    const struct gf_directory *directory = worker->directory;

    if (directory->map.version == health->version &&
        sim_health_cluster(member) == health->cluster_id) {
        for (uint32_t id = 0; id < directory->map.partitions_count; id++) {
            if (directory->map.partitions[id].owner != health->partitions[id].owner ||
                directory->map.leader_life != health->leader_life)
                sim_fail(member->node.world, "there are two maps of one version");
        }
        return;
    }
    if (member->cluster->has_copies) /* a former owner may serve until its group stops it */
        return;
    for (uint32_t id = 0; id < directory->map.partitions_count && has_lease(member, worker); id++) {
        if (directory->states[id] == GF_PARTITION_SERVED &&
            (directory->map.partitions[id].since != health->partitions[id].since ||
             sim_health_cluster(member) != health->cluster_id))
            sim_fail(member->node.world, "node %u serves partition %u, which it has lost",
                     member->seat, id);
    }
}

void sim_health_follow(struct sim_health *health)
{
    struct sim_cluster *cluster = health->users->cluster;

    if (cluster->has_copies && cluster->world->steps % MAPS_STEPS != 0)
        return;
    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        struct sim_member *member = &cluster->members[seat];
        const struct gf_worker *worker;

        for (uint16_t core = 0; core < member->node.server.cores_count; core++) {
            if (!(worker = sim_health_worker(member, core)))
                continue;
            core_follow(health, member, worker);
            if (cluster->world->steps % SERVERS_STEPS == 0 && worker->directory->map.version != 0)
                servers_check(health, member, worker);
            if (cluster->has_copies && cluster->world->steps % GROUPS_STEPS == 0 &&
                sim_health_cluster(member) == health->cluster_id)
                sim_copies_follow(health, member, core);
        }
    }
}

/* ---- a healthy cluster ----------------------------------------------------------------------- */

static const char *map_lack(const struct gf_cluster_map *map, uint32_t size)
{
    uint32_t count = 0, least = UINT32_MAX, most = 0, drained = 0;
    uint32_t offsets[GF_NODES_MAX];

    gf_shares_offsets(map, GF_SHARE_OWNED, offsets);
    for (uint32_t id = 0; id < map->partitions_count; id++) {
        if (map->partitions[id].move != 0 || map->partitions[id].owner == GF_NO_NODE)
            return "a move does not end";
        if (map->partitions[id].copies.change != 0)
            return "a change of copies does not end";
    }
    for (uint16_t node = 0; node < map->nodes_count; node++) {
        uint32_t owned = gf_cluster_map_owned(map, node);

        count += map->nodes[node].life != 0;
        if (!gf_map_node_takes(&map->nodes[node])) {
            drained += owned;
            continue;
        }
        owned += offsets[node];
        least = owned < least ? owned : least;
        most = owned > most ? owned : most;
    }
    if (count != size)
        return "the map has other nodes than the cluster";
    if (map->copies_count > 0)
        return sim_copies_map_lack(map);
    return most > 0 && (drained > 0 || most > least + 1) ? "the map is not balanced" : NULL;
}

/* Among unequal nodes, the shares of some others may be rounded up now. */
uint32_t sim_health_join_limit(const struct gf_cluster_map *map, const struct sim_member *member)
{
    uint32_t cores = 0, takers_count = 0;
    bool are_equal = true;

    for (const struct gf_map_node *it = map->nodes; it < map->nodes + map->nodes_count; it++) {
        if (!gf_map_node_takes(it))
            continue;
        takers_count++;
        cores += it->cores;
        are_equal &= it->cores == member->cores;
    }
    return (map->partitions_count * member->cores + cores - 1) / cores +
           (are_equal ? 0 : takers_count / 2);
}

static const char *voters_lack(struct sim_cluster *cluster, const struct gf_cluster_map *map)
{
    for (uint32_t seat = 0; seat < map->voters.count; seat++) {
        if (gf_map_voters_change(&map->voters) || gf_map_voters_is_due(map, seat))
            return "a voter is not replaced";
    }
    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        const struct sim_member *member = &cluster->members[seat];

        if (sim_health_votes(member) != atomic_load(&member->node.server.identity->votes))
            return "a voter does not vote, or another node does";
    }
    return NULL;
}

const char *sim_health_lack(struct sim_cluster *cluster)
{
    const struct gf_worker *first = sim_health_worker(cluster->members, 0);
    const char *lack;

    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        const struct sim_member *member = &cluster->members[seat];

        if (!sim_health_is_ready(member))
            return member->runs && sim_node_is_stopping(&member->node) ? "a node does not stop"
                                                                       : "a node has no lease";
        for (uint16_t core = 0; core < member->node.server.cores_count; core++) {
            const struct gf_directory *directory = sim_health_worker(member, core)->directory;

            if (sim_health_cluster(member) != sim_health_cluster(cluster->members))
                return "there are two clusters";
            if (directory->map.version != first->directory->map.version || !directory->is_settled)
                return "a move does not end, or a node does not follow the map";
        }
    }
    for (uint16_t node = 0; node < first->directory->map.nodes_count; node++) {
        const struct gf_map_node *it = &first->directory->map.nodes[node];

        if (it->life != 0 && it->cut_life != 0)
            return "a node that is given up for a cut still has its last lease";
    }
    lack = map_lack(&first->directory->map, cluster->size);
    return lack ? lack : voters_lack(cluster, &first->directory->map);
}

static void core_print(const struct sim_member *member, const struct gf_worker *worker)
{
    const struct gf_directory *directory = worker->directory;
    const struct gf_cluster_map *map = &directory->map;

    printf("node %u core %u: map %" PRIu64 ", %s lease, %u older requests, partitions ",
           member->seat, worker->core->id, map->version, has_lease(member, worker) ? "a" : "no",
           (unsigned)worker->requests_older);
    for (uint32_t id = 0; id < map->partitions_count; id++)
        putchar(".SPC"[directory->states[id]]);
    for (uint32_t id = 0; id < map->partitions_count; id++) {
        if (map->partitions[id].move != 0 && map->partitions[id].owner == directory->self)
            printf(", %u moves to %s", id, map->nodes[map->partitions[id].target].name);
    }
    for (uint32_t id = 0; id < map->partitions_count; id++) {
        const struct gf_map_copies *copies = &map->partitions[id].copies;

        if (copies->change != 0 && map->partitions[id].owner == directory->self)
            printf(", %u changes its copies (lacking %#x, leaver %u)", id, copies->lacking,
                   copies->leaver);
    }
    if (map->copies_count > 0 && directory->self != GF_NO_NODE) {
        printf(", zone \"%s\", copies ", map->nodes[directory->self].zone);
        for (uint32_t id = 0; id < map->partitions_count; id++)
            putchar(".C"[gf_map_copies_have(&map->partitions[id].copies, directory->self)]);
    }
    putchar('\n');
    if (worker->durable.open)
        sim_groups_print(worker->durable.replicas);
    if (!worker->nodes->group || !gf_map_group_replicas(worker))
        return;
    printf("  the map's group, as %" PRIu64 ":\n", sim_health_id(member));
    sim_groups_print(gf_map_group_replicas(worker));
}

void sim_health_print(const struct sim_cluster *cluster)
{
    for (uint32_t seat = 0; seat < cluster->size && cluster->prints_log; seat++) {
        for (uint16_t core = 0; sim_health_worker(&cluster->members[seat], core); core++)
            core_print(&cluster->members[seat], sim_health_worker(&cluster->members[seat], core));
    }
}
