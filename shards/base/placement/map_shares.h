/* The bytes of what the shares of a map depend on: the nodes' limits, and the pins. They are part
 * of a map from GF_MAP_VERSIONED on. */
#pragma once

#include "shards/base/placement/cluster_map.h"

void gf_node_limit_save(const struct gf_node_limit *limit, struct gf_saver *saver);
struct gf_node_limit gf_node_limit_load(struct gf_loader *loader);

void gf_map_shares_save(const struct gf_cluster_map *map, struct gf_saver *saver);
/* gf_map_shares_load - into a map that has its nodes and partitions. */
void gf_map_shares_load(struct gf_cluster_map *map, struct gf_loader *loader);

/* gf_map_pins_forget - ends the pins that name this number, before another node gets it. */
void gf_map_pins_forget(struct gf_cluster_map *map, uint16_t node);
