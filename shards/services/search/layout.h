/* Makes sure that a query of a spread cluster sees each partition exactly once.
 *
 * A node's *layout* is a digest of the partitions that it owns, and of when it got them. The origin
 * takes all layouts from one map. A core answers only if its node serves that layout when it
 * begins, and still holds it when it ends. So no move waits for a query, and a new map that leaves
 * the owners as they are disturbs none.
 */
#pragma once

#include "shards/base/placement/directory.h"

/* gf_layout_of_partition - a layout is the sum of these. */
uint64_t gf_layout_of_partition(const struct gf_cluster_map *map, uint32_t partition);
uint64_t gf_layout_of_self(const struct gf_directory *directory);

/* Both are true outside a spread cluster.
 * gf_layout_is_held - the node has the keys of just these partitions.
 * gf_layout_is_served - that, and no other node can have written to them. */
bool gf_layout_is_held(const struct gf_worker *worker, uint64_t layout);
bool gf_layout_is_served(struct gf_worker *worker, uint64_t layout);
