/* Compares the map, the groups and the keys of all nodes. See copies.h. */
#include "sim/spread/copies.h"

#include <stdio.h>

#include "core/hash.h"
#include "modules/registry.h"
#include "raft/spread.h"
#include "shards/base/placement/planner.h"
#include "shards/base/placement/planner_shares.h"
#include "shards/storage/log/serving.h"
#include "sim/spread/course.h"
#include "sim/stubs.h"

#define VOTERS_MAX (GF_COPIES_MAX + 1) /* during a change */

/* ---- all the time ---------------------------------------------------------------------------- */

void sim_copies_follow(struct sim_health *health, struct sim_member *member, uint16_t core)
{
    struct gf_worker *worker = &member->node.server.workers[core];
    const char *violation;

    if (!worker->durable.open || health->has_seized)
        return;
    violation = sim_groups_check(worker->durable.replicas, health->groups, VOTERS_MAX,
                                 member->node.machine.processes);
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        uint16_t id = worker->owned[i];

        if (worker->directory->states[id] == GF_PARTITION_SERVED &&
            !gf_serving_has(worker->durable.serving, id))
            violation = "requests may use a partition that is not served";
    }
    if (violation) {
        sim_health_print(member->cluster);
        sim_fail(member->node.world, "%s: node %u", violation, member->seat);
    }
    if (member->cluster->tail_size > 0) /* again and again, because each tick computes it anew */
        worker->durable.waiting_max = member->cluster->tail_size;
}

static bool lacks(const struct gf_map_copies *copies, uint32_t index)
{
    return copies->lacking >> index & 1;
}

/* A node with a new disk lacks all its copies at once. So only those count that are news. */
void sim_copies_take(struct sim_health *health, const struct gf_cluster_map *map)
{
    struct sim_cluster *cluster = health->users->cluster;
    uint32_t counts[SIM_MACHINES_MAX] = {0};

    for (uint32_t id = 0; id < map->partitions_count && health->version != 0; id++) {
        const struct gf_map_copies *copies = &map->partitions[id].copies;

        for (uint32_t i = 0; i < copies->count; i++) {
            uint16_t node = copies->nodes[i];

            if (gf_map_copies_have(&health->partitions[id].copies, node))
                continue;
            sim_cluster_say(cluster, "  partition %u gets a copy on %s", id, map->nodes[node].name);
            health->copies_count++;
            if (lacks(copies, i) && ++counts[node] > GF_MOVES_IN_MAX)
                sim_fail(cluster->world, "a node receives too many copies at once");
        }
    }
}

bool sim_copies_is_member(struct sim_health *health, const struct sim_member *member)
{
    struct sim_cluster *cluster = member->cluster;

    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        for (uint16_t core = 0; sim_health_worker(&cluster->members[seat], core); core++)
            sim_copies_follow(health, &cluster->members[seat], core);
    }
    for (uint32_t id = 0; id < cluster->partitions; id++) {
        if (gf_members_has(&health->groups[id].members, sim_health_id(member)))
            return true;
    }
    return false;
}

/* ---- the map of a healthy cluster ------------------------------------------------------------ */

static bool share_zone(const struct gf_cluster_map *map, uint16_t a, uint16_t b)
{
    return a == b || (map->nodes[a].zone[0] && strcmp(map->nodes[a].zone, map->nodes[b].zone) == 0);
}

/* The copies in the node's zone, without the one on `out`. */
static uint32_t mates_count(const struct gf_cluster_map *map, const struct gf_map_copies *copies,
                            uint16_t out, uint16_t node)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < copies->count; i++)
        count += copies->nodes[i] != out && share_zone(map, copies->nodes[i], node);
    return count;
}

/* What a move of the copy on `from` to some other node would improve; or NULL. Copies that have
 * to share a zone need not be balanced: the planner tries only the emptiest node of each zone. */
static const char *copy_judge(const struct gf_cluster_map *map, const uint32_t *levels,
                              const struct gf_map_partition *it, uint16_t from)
{
    uint32_t mates = mates_count(map, &it->copies, from, from);

    for (uint16_t to = 0; to < map->nodes_count; to++) {
        uint32_t new_mates = mates_count(map, &it->copies, from, to);

        if (!gf_map_node_takes(&map->nodes[to]) || gf_map_copies_have(&it->copies, to))
            continue;
        if (map->nodes[from].is_drained)
            return "a drained node keeps a copy";
        if (new_mates < mates)
            return "copies share a zone without need";
        if (new_mates == 0 && levels[to] + 2 <= levels[from] && from != it->owner)
            return "the copies are not balanced";
    }
    return NULL;
}

/* Among unequal nodes: no single move would bring two of them closer to their shares. */
static const char *levels_judge(const struct gf_cluster_map *map, uint32_t *levels)
{
    for (uint16_t node = 0; node < map->nodes_count; node++)
        levels[node] += gf_cluster_map_owned(map, node);
    for (uint32_t id = 0; id < map->partitions_count; id++) {
        const struct gf_map_partition *it = &map->partitions[id];

        for (uint32_t i = 0; i < it->copies.count && it->pin.cause == GF_PIN_NONE; i++) {
            if (levels[it->copies.nodes[i]] + 2 <= levels[it->owner])
                return "the owners are not balanced";
        }
    }
    return NULL;
}

/* If each copy led an equal part of its partition, a node would own between these bounds. Whole
 * partitions can be shared out as evenly. */
static const char *owners_judge(const struct gf_cluster_map *map, const uint32_t *held,
                                uint32_t copies_count)
{
    uint32_t least = UINT32_MAX, most = 0, offsets[SIM_MACHINES_MAX];

    for (uint16_t node = 0; node < map->nodes_count; node++) {
        if (gf_map_node_takes(&map->nodes[node])) {
            least = held[node] < least ? held[node] : least;
            most = held[node] > most ? held[node] : most;
        } else if (held[node] > 0) { /* too few others are left */
            return NULL;
        }
    }
    gf_shares_offsets(map, GF_SHARE_OWNED, offsets);
    for (uint16_t node = 0; node < map->nodes_count; node++) {
        if (offsets[node] != 0)
            return levels_judge(map, offsets);
    }
    for (uint16_t node = 0; node < map->nodes_count; node++) {
        uint32_t owned = gf_cluster_map_owned(map, node);

        if (gf_map_node_takes(&map->nodes[node]) &&
            (owned < least / copies_count || owned > (most + copies_count - 1) / copies_count))
            return "the owners are not balanced";
    }
    return NULL;
}

const char *sim_copies_map_lack(const struct gf_cluster_map *map)
{
    uint32_t held[SIM_MACHINES_MAX], levels[SIM_MACHINES_MAX];
    uint32_t wanted = 0;
    const char *wrong = NULL;

    gf_shares_offsets(map, GF_SHARE_HELD, levels);
    for (uint16_t node = 0; node < map->nodes_count; node++) {
        if (gf_map_node_exists(&map->nodes[node]) && map->nodes[node].is_loading)
            return "a node does not catch up";
        held[node] = gf_cluster_map_held(map, node);
        levels[node] += held[node];
        wanted += gf_map_node_takes(&map->nodes[node]) && wanted < map->copies_count;
    }
    for (uint32_t id = 0; id < map->partitions_count && !wrong; id++) {
        const struct gf_map_partition *it = &map->partitions[id];

        if (it->copies.count < wanted || it->copies.count > map->copies_count)
            return "a partition has a wrong number of copies";
        for (uint32_t i = 0; i < it->copies.count && !wrong; i++)
            wrong = copy_judge(map, levels, it, it->copies.nodes[i]);
    }
    return wrong ? wrong : owners_judge(map, held, map->partitions[0].copies.count);
}

/* ---- the data of a healthy cluster ----------------------------------------------------------- */

struct digest {
    const struct gf_type *const *types;
    uint64_t db;
    uint64_t sum;
};

/* Each node frees expired keys when it likes, so keys with a time to live do not count. */
static void digest_visit(void *context, struct gf_object *object)
{
    struct digest *digest = context;
    struct gf_bytes key = gf_object_key(object);
    const struct gf_type *type = digest->types[gf_object_type(object)];

    if (gf_object_expire_ms(object) == 0)
        digest->sum += gf_hash64(key.data, key.size, type->digest(object, digest->db));
}

static uint64_t digest_of(const struct gf_worker *worker, const struct gf_partition *partition)
{
    struct digest digest = {.types = gf_registry_types(worker->plugins->registry)};

    for (; digest.db < partition->databases_count; digest.db++)
        sim_stubs_scan(partition->databases[digest.db], digest_visit, &digest);
    return digest.sum;
}

static const char *replica_judge(const struct sim_member *member, uint16_t id, uint64_t digest)
{
    const struct gf_worker *worker = sim_health_worker_of(member, id);
    const struct gf_map_partition *it = &worker->directory->map.partitions[id];
    bool is_copy = gf_map_copies_have(&it->copies, worker->directory->self);

    if (!gf_locks_idle(&worker->locks) || gf_apply_is_at(worker, id))
        return "a lock is never released";
    if (is_copy != gf_members_votes(&sim_course.health.groups[id].members, sim_health_id(member)))
        return "a log has other voters than the map";
    if (is_copy != gf_group_standing(worker->durable.replicas, id).is_held)
        return is_copy ? "a copy has no log" : "a log is never dropped";
    if (it->owner == worker->directory->self)
        return digest_of(worker, worker->replay.partitions[id]) != 0 ? "an owner has keys twice"
                                                                     : NULL;
    if (digest_of(worker, worker->replay.partitions[id]) != (is_copy ? digest : 0) ||
        digest_of(worker, worker->partitions[id]) != 0)
        return is_copy ? "the copies differ" : "a node without a copy keeps keys";
    return NULL;
}

const char *sim_copies_data_lack(struct sim_cluster *cluster)
{
    static char text[128];
    const char *wrong = sim_health_lack(cluster);

    for (uint16_t id = 0; id < (uint16_t)cluster->partitions && !wrong; id++) {
        const struct gf_worker *owner = sim_health_worker_of(sim_health_owner(cluster, id), id);
        uint64_t digest;

        if (!gf_locks_idle(&owner->locks))
            return "a lock is never released";
        digest = digest_of(owner, owner->partitions[id]);
        for (uint32_t seat = 0; seat < cluster->size; seat++) {
            if ((wrong = replica_judge(&cluster->members[seat], id, digest))) {
                snprintf(text, sizeof(text), "%s: partition %u on node %u", wrong, id, seat);
                return text;
            }
        }
    }
    return wrong;
}

const char *sim_copies_outcomes_lack(struct sim_cluster *cluster)
{
    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        struct sim_member *member = &cluster->members[seat];

        for (uint16_t core = 0; sim_health_worker(member, core); core++) {
            struct gf_worker *worker = &member->node.server.workers[core];

            for (uint32_t i = 0; i < worker->owned_count; i++) {
                if (gf_serving_has_outcomes(worker, worker->owned[i]))
                    return "an outcome is never forgotten";
            }
        }
    }
    return NULL;
}
