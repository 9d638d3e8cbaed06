/* What the map says about this node, on a core of any layout.
 *
 * A node without a directory acts as if its map had version 0, gave it all partitions, and came
 * with a lease that never ends. So the callers need no second branch for such a node.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "shards/base/placement/directory.h"

struct gf_partition_space;

/* gf_local_has_lease - by the clock, as gf_directory_look. */
bool gf_local_has_lease(struct gf_worker *worker);

/* gf_local_lease_end_ns - by this node's monotonic clock; UINT64_MAX: never. */
uint64_t gf_local_lease_end_ns(const struct gf_worker *worker);

enum gf_partition_state gf_local_state(const struct gf_worker *worker, uint32_t partition);

/* gf_local_limit_scan - ends the partitions that one step of SCAN walks before the first that this
 * node does not serve. The first one stays in any case. */
void gf_local_limit_scan(const struct gf_worker *worker, struct gf_partition_space *space);

/* gf_local_map - without a directory it has no nodes or partitions, and its numbers are 0. */
const struct gf_cluster_map *gf_local_map(const struct gf_worker *worker);

/* gf_local_leads_map - no other node plans where the partitions are. */
bool gf_local_leads_map(const struct gf_worker *worker);
