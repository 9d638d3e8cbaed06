/* How the map follows a cluster to other addresses (peers/relocation.h).
 *
 * The first leader there takes all nodes for down and forgets their addresses, before any node gets
 * a map. So nobody calls the former cluster. A node of a database then finds its place by its id.
 */
#pragma once

#include <stdbool.h>

struct gf_cluster_map;
struct gf_map_node;
struct gf_membership;

/* gf_map_relocation_begin - with a map from before the relocation, and a raised version. */
void gf_map_relocation_begin(struct gf_cluster_map *map, const struct gf_membership *own);

/* gf_map_relocation_awaits - the map has this node's id under another name, and without an address.
 * gf_map_relocation_rename - in that case, with a raised version. */
bool gf_map_relocation_awaits(const struct gf_cluster_map *map, const struct gf_map_node *node);
void gf_map_relocation_rename(struct gf_cluster_map *map, const struct gf_map_node *node);
