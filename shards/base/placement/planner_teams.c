/* Divides the nodes into teams. See planner_teams.h. */
#include "shards/base/placement/planner_teams.h"

/* A team is known by its first node. */
static void team_fill(const struct gf_cluster_map *map, const uint16_t *zones, uint16_t first,
                      uint16_t *teams)
{
    uint16_t members[GF_COPIES_MAX];
    uint32_t count = 0;

    for (uint16_t node = first; node < map->nodes_count && count < map->copies_count; node++) {
        bool fits = teams[node] == GF_NO_NODE;

        for (uint32_t i = 0; i < count && zones; i++)
            fits &= zones[members[i]] != zones[node];
        if (fits) {
            teams[node] = first;
            members[count++] = node;
        }
    }
}

/* Below GF_MAP_VERSIONED, shares do not go by cores. */
static bool do_cores_differ(const struct gf_cluster_map *map)
{
    uint16_t cores = 0;

    for (uint16_t node = 0; node < map->nodes_count && map->cluster_version != 0; node++) {
        if (!gf_map_node_takes(&map->nodes[node]))
            continue;
        if (cores != 0 && map->nodes[node].cores != cores)
            return true;
        cores = map->nodes[node].cores;
    }
    return false;
}

void gf_teams_form(const struct gf_cluster_map *map, const uint16_t *zones, uint32_t zones_count,
                   uint16_t *ret_teams)
{
    bool are_alone = do_cores_differ(map);

    for (uint16_t node = 0; node < map->nodes_count; node++)
        ret_teams[node] = are_alone ? node : GF_NO_NODE;
    for (uint16_t node = 0; node < map->nodes_count; node++) {
        if (ret_teams[node] == GF_NO_NODE)
            team_fill(map, zones_count >= map->copies_count ? zones : NULL, node, ret_teams);
    }
}
