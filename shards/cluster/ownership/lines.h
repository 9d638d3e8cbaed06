/* The beacon's connections (core/beacon.h) to all other nodes of the map. A line has its node's
 * number, and the node with the lower life calls.
 *
 * Relays, lanes and the map's leader wait for a busy node, so it keeps its partitions and its keys.
 * Its lease still ends. The map's own group does not wait: the leases of all nodes would end while
 * its leader is busy.
 */
#pragma once

#include "shards/base/placement/cluster_map.h"

struct gf_worker;

/* All on core 0. Without a beacon, as in the simulator, there are no lines. */
void gf_lines_start(struct gf_worker *worker);
void gf_lines_tick(struct gf_worker *worker);
void gf_lines_stop(struct gf_worker *worker);

/* gf_lines_excuse - that explains why the node has sent no beat since beat_ns. */
bool gf_lines_excuse(const struct gf_worker *worker, const struct gf_map_node *node,
                     uint64_t beat_ns);
