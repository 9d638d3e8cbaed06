/* The half of the planner with copies that chooses which copy of a partition serves.
 *
 * In this order:
 *   1. A move whose target is no longer fit is called off.
 *   2. A partition without an owner gets the best of its running copies.
 *   3. Nodes that leave, are drained or broken, or have full disks hand their partitions over.
 *   4. A node hands a partition to a node whose level (planner_shares.h) is at least two lower.
 *   5. If no move is under way, a chain of moves does what no single move can.
 *   6. If no copy changes either, a ring of moves evens out the cores of a node, unless load has
 *      moved partitions from or to it.
 *
 * A node hands over one partition at a time, and a move under way counts at its target. Steps 4 and
 * 5 lower the sum of the squares of the levels. Step 6 keeps it, and lowers that of the
 * cores. So the moves end.
 */
#pragma once

#include "shards/base/placement/cluster_map.h"

struct gf_router;

/* gf_planner_owners_run - one pass; as gf_planner_run. */
bool gf_planner_owners_run(struct gf_cluster_map *map, struct gf_router *routers);
