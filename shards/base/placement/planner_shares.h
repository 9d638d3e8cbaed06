/* How many partitions each node is to own, and of how many it is to keep a copy.
 *
 *               copies          owned partitions
 *   database    by maxmemory    by cores, but no more than its copies
 *   cache       -               by maxmemory if the limits differ or the nodes evict; else by cores
 *
 * The usable part of cold-size adds to a maxmemory.
 *
 * A node without a maxmemory counts as the largest, and limits within a 16th of each other as
 * equal. Zones and pins (planner_pins.h) bound a share, and the other nodes divide the rest. Below
 * GF_MAP_VERSIONED all shares are equal, because a leader of an older release would make them so.
 *
 * The planner evens out *levels*: a node's count plus an offset, by which its share is below the
 * largest. Equal nodes have no offsets. No move for balance changes an offset, so such moves end.
 */
#pragma once

#include "shards/base/placement/cluster_map.h"

enum gf_share_kind { GF_SHARE_OWNED, GF_SHARE_HELD /* in a cache, the same */ };

/* Both write one number for each node of the map; 0 for a node that is to have nothing. */
void gf_shares_count(const struct gf_cluster_map *map, enum gf_share_kind kind,
                     uint32_t *ret_shares);
void gf_shares_offsets(const struct gf_cluster_map *map, enum gf_share_kind kind,
                       uint32_t *ret_offsets);
