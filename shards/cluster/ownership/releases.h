/* What the nodes of a spread cluster may use: its version (partitions/release.h), and its modules.
 *
 * Each beat names the node's release and modules. The map's leader writes the result into the map,
 * so it is committed before any node acts on it.
 *
 * The version rises when all founders and all other nodes of the map are up and well at one time,
 * and speak it, unless one holds it. From then on a node that does not speak it gets no map and no
 * lease. Each node also stores it in its file `cluster`, on which an older release does not start.
 *
 * A module may be used while the nodes that lack it are too few to be the majority of a partition.
 * So in a cache all nodes need it. Where nodes that this leader has not heard could decide that,
 * the map stays as it is.
 */
#pragma once

#include "shards/cluster/ownership/beat.h"

/* Of the map's leader. Zeroed: no node has been heard. */
struct gf_releases {
    struct gf_node_release *nodes[GF_NODES_MAX]; /* or NULL; owned */
};

void gf_releases_deinit(struct gf_releases *releases);
void gf_releases_hear(struct gf_releases *releases, uint16_t node, const struct gf_beat *beat,
                      uint64_t now_ns);

/* gf_releases_judge - sets the map's cluster_version and modules. Returns whether they changed. */
bool gf_releases_judge(const struct gf_releases *releases, struct gf_cluster_map *map,
                       const struct gf_worker *worker);

/* gf_releases_follow - on each core of any node, at the start and with each map: sets the view. */
void gf_releases_follow(struct gf_worker *worker);
