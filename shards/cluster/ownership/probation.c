/* Remembers the lives that were given up. See probation.h. */
#include "shards/cluster/ownership/probation.h"

#include "core/log.h"
#include "shards/base/placement/directory.h"
#include "shards/cluster/ownership/registrar_state.h"
#include "shards/worker.h"

/* That of this life, or else the one to be forgotten next. */
static struct gf_probation *place_find(struct gf_registrar *registrar, uint64_t life)
{
    struct gf_probation *oldest = registrar->probations;

    for (uint32_t i = 0; i < GF_PROBATIONS_MAX; i++) {
        struct gf_probation *it = &registrar->probations[i];

        if (it->life == life)
            return it;
        if (it->flaps.ill_ns < oldest->flaps.ill_ns)
            oldest = it;
    }
    return oldest;
}

void gf_probation_begin(struct gf_registrar *registrar, const struct gf_map_node *node)
{
    struct gf_probation *it = place_find(registrar, node->life);
    uint64_t timeout_ns = gf_directory_timeouts_ns(registrar->worker, 1);

    GF_ASSERT(node->life != 0);
    if (it->life != node->life)
        *it = (struct gf_probation){.life = node->life};
    gf_flaps_fail(&it->flaps, registrar->worker->core->now_ns, timeout_ns);
    if (it->flaps.relapses_count > 0)
        gf_log_line(GF_LOG_WARNING,
                    "cluster: %s flaps, and must be well for %.1f s before it returns", node->name,
                    (double)gf_flaps_wait_ns(&it->flaps, timeout_ns) / 1e9);
}

/* All other nodes are well, mean to stay, and can serve every partition. */
static bool is_dispensable(const struct gf_registrar *registrar, uint16_t number)
{
    const struct gf_cluster_map *map = &registrar->next;
    bool has_taker = false;

    for (uint16_t i = 0; i < map->nodes_count; i++) {
        const struct gf_map_node *other = &map->nodes[i];

        if (i == number || !gf_map_node_exists(other))
            continue;
        if (!gf_map_node_stays(other) || registrar->asks_to_stop[i] || other->is_broken ||
            other->has_full_disk || other->has_full_memory)
            return false;
        has_taker |= gf_map_node_takes(other);
    }
    return has_taker && map->copies_count != 1;
}

/* A cache has forgotten the node. Returns false if the map has no place for it. */
static bool cut_off(struct gf_registrar *registrar, uint16_t number, const struct gf_map_node *node)
{
    struct gf_cluster_map *map = &registrar->next;

    if (number != GF_NO_NODE && map->nodes[number].cut_life == node->life)
        return true;
    if (number == GF_NO_NODE
            ? map->copies_count > 0 || node->id != 0 || !gf_cluster_map_add(change(registrar), node)
            : map->nodes[number].life != 0 || map->nodes[number].id != node->id)
        return false;
    number = gf_cluster_map_find(map, node->name);
    change(registrar)->nodes[number].cut_life = node->life;
    gf_cluster_map_remove(map, number);
    registrar->beat_ns[number] = registrar->worker->core->now_ns;
    return true;
}

bool gf_probation_keeps_out(struct gf_registrar *registrar, const struct gf_map_node *node)
{
    const struct gf_cluster_map *map = &registrar->next;
    struct gf_probation *it = place_find(registrar, node->life);
    uint64_t timeout_ns = gf_directory_timeouts_ns(registrar->worker, 1);
    uint64_t now_ns = registrar->worker->core->now_ns;
    uint16_t number;

    if (it->life != node->life || !it->flaps.is_out)
        return false;
    if (gf_registrar_is_past(registrar, it->beat_ns, GF_LEASE_TIMEOUTS))
        gf_flaps_fail(&it->flaps, now_ns, timeout_ns);
    it->beat_ns = now_ns;
    number = gf_cluster_map_find(map, node->name);
    if (gf_flaps_must_wait(&it->flaps, now_ns, timeout_ns) && node->life != map->leader_life &&
        is_dispensable(registrar, number) && cut_off(registrar, number, node))
        return true;
    gf_flaps_return(&it->flaps, now_ns);
    return false;
}
