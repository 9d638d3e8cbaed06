/* The planner: which partitions get an owner, and which move. A pure function of the map.
 *
 * It is rendezvous hashing with bounded loads, like partitions/router.h, but it starts from where
 * the partitions are. Each node that takes partitions ends with its share (planner_shares.h), and
 * no partition moves that need not. Among the partitions that a node could get, it prefers one for
 * its emptiest core, then one from the giver's fullest core, then the highest hash with its name.
 *
 * A node sends one partition at a time, and receives GF_MOVES_IN_MAX. So the planner runs again
 * after each move, and a move under way counts at its target.
 *
 * A node that has refused a partition is full, and no move to it begins. The others share what it
 * cannot take. A move to it is called off as soon as the giver has another; until then it is tried.
 *
 * The shares go by numbers of partitions, within the limits that bytes set (ownership/room.h). A
 * partition that need not move goes only to a node that it suits, and an outsized one only where it
 * fits. A node with an excess gives partitions away, even below its share.
 *
 * A pinned partition goes where planner_pins.h says.
 *
 * With copies, planner_copies.h chooses their nodes, and planner_owners.h the owner among them. A
 * node then receives GF_MOVES_IN_MAX copies at a time.
 */
#pragma once

#include "shards/base/placement/cluster_map.h"

struct gf_router;

#define GF_MOVES_IN_MAX 2u

/* gf_planner_run - the caller has raised the map's version. Returns whether the map has changed.
 *
 * routers    as gf_directory.routers; it makes those that are missing, which takes long
 */
bool gf_planner_run(struct gf_cluster_map *map, struct gf_router *routers);

/* gf_planner_has_work - a run would change the map. */
bool gf_planner_has_work(const struct gf_cluster_map *map, struct gf_router *routers);
