/* How any node makes a new map when no voter has kept its log: CLUSTER RECOVER with FORCE.
 *
 * The node takes a seat in a list that overrules all others, and seizes the map's group with an
 * empty log. Its first map has the shared commands that the node has in memory. The other nodes
 * find it as after any change of the voters (joining.h). The partitions of a cache begin empty.
 *
 * In a database, nobody knows where the copies are. So the map has them on nodes that do not exist,
 * and each partition counts as without a majority. All nodes then tell where their logs end, and
 * the latest one becomes the partition's survivor. The operator waits until all nodes are in the
 * map, and recovers the partitions as after any other loss.
 */
#pragma once

#include <stdbool.h>

struct gf_cluster_map;
struct gf_holdings;
struct gf_worker;

/* All on core 0. */

/* gf_map_rebuild_why_not - NULL: nothing speaks against it. gf_map_rebuild_begin - in that case. */
const char *gf_map_rebuild_why_not(const struct gf_worker *worker);
void gf_map_rebuild_begin(struct gf_worker *worker);

/* gf_map_rebuild_found - fills in an empty map, which has the version and the voters of a
 * recovery. */
void gf_map_rebuild_found(struct gf_worker *worker, struct gf_cluster_map *map);

/* For the map's leader; `nodes` has one item for each node of the map.
 *
 * gf_map_rebuild_judge - names the survivors. Returns whether it has changed the map.
 * gf_map_rebuild_waits - the map may not name the right survivor of some partition yet. */
bool gf_map_rebuild_judge(struct gf_cluster_map *map, const struct gf_holdings *nodes);
bool gf_map_rebuild_waits(const struct gf_cluster_map *map, const struct gf_holdings *nodes);
