/* How the map's leader replaces the map's voters, one at a time.
 *
 *   STEADY     the seats have the voters
 *   CHANGING   a seat has a successor, and its former node is the *leaver*. The group adds the
 *              successor as a learner, promotes it, and removes the leaver (raft/wish.h).
 *
 * A change has no state but the map, so the next leader goes on with it. If the successor gets no
 * vote in time, the leaver gets its seat back, or else a third node gets it.
 *
 * A voter goes if it is drained or given up, or if it has long been waiting to stop. A seat also
 * goes back to a founder that can take it, because scripts and StatefulSets keep those nodes
 * longest. Below version 3 the founders keep their seats, and only their ids change.
 */
#pragma once

#include "raft/spread.h"
#include "shards/base/placement/cluster_map.h"

struct gf_wish;

/* What one leader knows beside the map. */
struct gf_voters {
    struct gf_worker *worker;
    struct gf_group_wish wish;         /* the ids of the seats */
    uint64_t changed_ns;               /* when a seat last got another node, or it began to lead */
    uint64_t present_ns[GF_SEATS_MAX]; /* when a seat's node was last connected or in the map ... */
    uint64_t staying_ns[GF_SEATS_MAX]; /* ... and was last not waiting to stop */
    uint64_t shunned[GF_SEATS_MAX];    /* lives that have failed as voters, the latest first */
};

/* All on core 0 of the map's leader. Where the result is true, the map has changed. */
void gf_voters_init(struct gf_voters *voters, struct gf_worker *worker);

/* gf_voters_judge - at each tick, with the next map. */
bool gf_voters_judge(struct gf_worker *worker, struct gf_cluster_map *map);

/* gf_voters_drain - CLUSTER DRAIN, or its CANCEL, for a name that no node of the map has. */
bool gf_voters_drain(struct gf_cluster_map *map, const struct gf_wish *wish);

/* gf_voters_recover - the map has the version of a recovery. This node's seats now overrule all
 * that other nodes may have. */
void gf_voters_recover(struct gf_worker *worker, struct gf_cluster_map *map);
