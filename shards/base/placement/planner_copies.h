/* The half of the planner with copies that chooses the nodes which keep each partition's log.
 *
 * In this order:
 *   1. Repairs. Copies on drained and given-up nodes are replaced, and missing ones are added.
 *   2. A node with an excess gives copies away, unless the zones would suffer. Then the node of a
 *      pin gets its copy (planner_pins.h), on the same terms as the next steps.
 *   3. Copies beyond the wanted number are removed.
 *   4. A copy moves to a zone that has fewer copies of its partition.
 *   5. A copy moves to a node whose level (planner_shares.h) is at least two lower, unless the
 *      zones would suffer.
 *   6. A node with a crowded core swaps a copy with another node, on the same condition.
 *
 * Steps 3 to 6 wait while a node with copies restarts, and each waits for the steps before it.
 * Step 4 lowers the number of pairs of copies that share a zone. Step 5 lowers the sum of the
 * squares of the levels, and step 6 that of the cores. Steps 2, 5 and 6 send a copy only to a
 * node that it suits, and so cause no excess. No step undoes the gain of an earlier one. So the
 * changes end, however uneven the zones are.
 *
 * Where it has a choice, it keeps a partition within a team (planner_teams.h).
 *
 * A copy counts at its node as soon as it is wished for. The copy of an owner, a move's target
 * or a pin's node is never taken out.
 */
#pragma once

#include "shards/base/placement/cluster_map.h"

struct gf_router;

/* gf_planner_copies_run - one pass; as gf_planner_run. It also frees the places of nodes that are
 * gone for good. */
bool gf_planner_copies_run(struct gf_cluster_map *map, struct gf_router *routers);
