/* What a map tells of the nodes that were lost after an earlier version. */
#pragma once

#include "shards/base/placement/cluster_map.h"

/* gf_losses_any_after - with copies a partition has failed over; in a cache one has begun empty. */
bool gf_losses_any_after(const struct gf_cluster_map *map, uint64_t version);

/* gf_losses_have_spared - the node has owned a partition ever since, so it was never given up. */
bool gf_losses_have_spared(const struct gf_cluster_map *map, uint16_t node, uint64_t version);
