/* Says why the planner does not go on, for an operator. Pure functions of the map as its leader has
 * it, with the rooms judged. The lines are those of CLUSTER STATUS (commands/README.md).
 */
#pragma once

#include "shards/base/placement/cluster_map.h"

/* gf_waits_write - a line for each drain, stop, repair, move or share that makes no step now.
 *
 * asks_to_stop   by node, as in majority.h
 */
void gf_waits_write(const struct gf_cluster_map *map, const bool *asks_to_stop,
                    struct gf_buf *text);

/* gf_waits_advise - appends a sentence if there are fewer than two partitions for each core.
 * Returns whether it has. */
bool gf_waits_advise(const struct gf_cluster_map *map, struct gf_buf *text);
