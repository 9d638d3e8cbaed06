/* Teams: groups of as many nodes as a partition has copies.
 *
 * The planner prefers to keep all copies of a partition in one team. A node then sends its batches
 * and heartbeats to few peers, and most pairs of nodes can fail without stopping a partition. No
 * copy moves only for that, so nodes that join one at a time share partitions with many others.
 *
 * Where the nodes' cores differ, each node is a team of its own: a team serves only what it holds,
 * so the large nodes of one could not take work from the small nodes of another.
 */
#pragma once

#include "shards/base/placement/cluster_map.h"

/* gf_teams_form - each node joins the first team that has room, and no node of its zone if there
 * are enough zones. A free place in the map counts as a node, so that later teams stay as they are.
 *
 * zones      by node; the numbers are below zones_count
 * ret_teams  by node
 */
void gf_teams_form(const struct gf_cluster_map *map, const uint16_t *zones, uint32_t zones_count,
                   uint16_t *ret_teams);

/* gf_team_count - how many of the copies are in the node's team. */
static inline uint32_t gf_team_count(const uint16_t *teams, const struct gf_map_copies *copies,
                                     uint16_t node)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < copies->count; i++)
        count += teams[copies->nodes[i]] == teams[node];
    return count;
}
