/* How much more a node can hold, and what the map's leader concludes from that.
 *
 * Nobody tells the size of a single partition. So each counts as the mean of all, and a node stops
 * taking copies while it could not hold two more of those.
 */
#pragma once

#include "shards/placement/cluster_map.h"

struct gf_worker;

/* In bytes of data in memory. Zeroed: nothing is known of the node. */
struct gf_node_room {
    uint64_t data_size;
    uint64_t free_size; /* of its maxmemory, if `is_limited` */
    uint64_t disk_size; /* with copies: for which its disk has room, rewrites included */
    bool is_limited;    /* it has a maxmemory, and cannot evict every key */
};

/* gf_node_room_measure - of this node; on core 0. */
struct gf_node_room gf_node_room_measure(struct gf_worker *worker);

/* `rooms` has one item for each node of the map. */

/* gf_rooms_judge - with copies: sets gf_map_node.is_tight. true: some node is tight no more. */
bool gf_rooms_judge(const struct gf_node_room *rooms, struct gf_cluster_map *map);

enum gf_room_verdict { GF_ROOM_ENOUGH, GF_ROOM_LACKS_MEMORY, GF_ROOM_LACKS_DISK };

/* gf_rooms_judge_drain - whether the other nodes can take all that this one holds, and all that
 * earlier drains have left. */
enum gf_room_verdict gf_rooms_judge_drain(const struct gf_node_room *rooms,
                                          const struct gf_cluster_map *map, uint16_t drained);
