/* What the map says about the majorities of partitions with copies: whether they exist, whether
 * they can spare a node, and how a partition goes on without one. Pure functions of the map.
 */
#pragma once

#include "shards/base/placement/cluster_map.h"

/* gf_majority_running - the partition's voters that run, a leaver included. */
uint32_t gf_majority_running(const struct gf_cluster_map *map, uint32_t partition);

bool gf_majority_is_lost(const struct gf_cluster_map *map, uint32_t partition);

static inline bool gf_majority_is_short(const struct gf_cluster_map *map, uint32_t partition)
{
    return gf_majority_running(map, partition) < map->copies_count;
}

/* gf_majority_has_disks - there is a majority without the nodes whose disks are full. */
bool gf_majority_has_disks(const struct gf_cluster_map *map, const struct gf_map_copies *copies);

/* ---- nodes that ask to stop ------------------------------------------------------------------ */

/* `asks` is by node: it has got SIGTERM, and waits for the permission to stop.
 *
 * gf_majority_shrinks - several nodes are going at once, and the others can take all copies. A
 * rolling restart stops one node at a time, so these are not expected back.
 *
 * gf_majority_can_spare - no partition would lose its majority with this node; or all nodes stop. A
 * node that is given up also waits until its copies have moved. */
bool gf_majority_shrinks(const struct gf_cluster_map *map, const bool *asks);
bool gf_majority_can_spare(const struct gf_cluster_map *map, const bool *asks, uint16_t node);

/* ---- a majority that is lost for good -------------------------------------------------------- */

/* gf_majority_survivor - a running voter of the partition; or GF_NO_NODE. */
uint16_t gf_majority_survivor(const struct gf_cluster_map *map, uint32_t partition);

/* gf_majority_recover - whatever log that node has becomes the partition's only copy
 * (raft/recovery.h). The caller has raised the version. */
void gf_majority_recover(struct gf_cluster_map *map, uint32_t partition, uint16_t node);
