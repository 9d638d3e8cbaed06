/* The cuts in the network that the map's leader has heard of, and whom it gives up for them.
 *
 * A cut is a node that cannot call another, while both reach the leader. Requests and moves between
 * the two would wait for ever, so one of them has to go.
 */
#pragma once

#include "shards/base/placement/cluster_map.h"

#define GF_MISSED_MAX 16u /* in one beat; others follow when these are reached again */

/* The lives of the nodes that a node has last failed to call. */
struct gf_missed {
    uint32_t count;
    uint64_t lives[GF_MISSED_MAX];
};

/* Zeroed: there are none. */
struct gf_cuts {
    struct gf_cut *all; /* owned */
    uint32_t count;
};

void gf_cuts_deinit(struct gf_cuts *cuts);

/* gf_cuts_tell - replaces what this node has told before. */
void gf_cuts_tell(struct gf_cuts *cuts, const struct gf_cluster_map *map, uint16_t node,
                  const struct gf_missed *missed, uint64_t now_ns);

/* gf_cuts_excuse - the leader misses this node too, so its cuts count only from now. */
void gf_cuts_excuse(struct gf_cuts *cuts, uint16_t node, uint64_t now_ns);

/* gf_cuts_keep_out - this node has a cut to or from a node that is not given up. */
bool gf_cuts_keep_out(const struct gf_cuts *cuts, const struct gf_cluster_map *map, uint16_t node);

/* gf_cuts_victim - an end of a cut that began before `ripe_ns`; or GF_NO_NODE.
 *
 * It is the node with the most cuts, so that few have to go. Of equal ones it is not the map's
 * leader, and rather the one that cannot be called. */
uint16_t gf_cuts_victim(const struct gf_cuts *cuts, const struct gf_cluster_map *map,
                        uint64_t ripe_ns);
