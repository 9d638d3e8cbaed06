/* How much more a node can hold, and what the map's leader concludes from that.
 *
 * Most partitions count as the mean of all, and a node stops taking copies while it could not hold
 * two more of those. One that is far larger, or larger than some whole node, is *outsized*. The
 * planner gets its size, and each node's room for it.
 */
#pragma once

#include "shards/cluster/ownership/holdings.h"

struct gf_worker;

/* In bytes of data in memory. Zeroed: nothing is known of the node. */
struct gf_node_room {
    uint64_t data_size;
    uint64_t free_size;      /* of its maxmemory, with what it may evict; UINT64_MAX without one */
    uint64_t disk_size;      /* with copies: for which its disk has room, rewrites included */
    uint64_t unweighed_size; /* weighing.h */
    bool is_limited;         /* it has a maxmemory, and cannot evict every key */
};

/* gf_node_room_measure - of this node; on core 0. */
struct gf_node_room gf_node_room_measure(struct gf_worker *worker);

/* What the map's leader has heard, by node. Zeroed: nothing. */
struct gf_rooms {
    uint64_t lives[GF_NODES_MAX]; /* that have told this */
    struct gf_node_room nodes[GF_NODES_MAX];
    struct gf_holdings holdings[GF_NODES_MAX];
    bool is_warned_of[GF_NODES_MAX]; /* the log has said that a partition does not fit there */
    uint64_t misfits;                /* a digest of what does not fit where */
};

/* gf_rooms_hear - a beat of that node. */
void gf_rooms_hear(struct gf_rooms *rooms, const struct gf_cluster_map *map, uint16_t node,
                   const struct gf_node_room *room, struct gf_bytes holdings);
void gf_rooms_deinit(struct gf_rooms *rooms);

/* gf_rooms_judge - sets those fields of the map that only its leader has. true: the planner may
 * now find more to do. */
bool gf_rooms_judge(struct gf_rooms *rooms, struct gf_cluster_map *map);

enum gf_room_verdict { GF_ROOM_ENOUGH, GF_ROOM_LACKS_MEMORY, GF_ROOM_LACKS_DISK };

/* gf_rooms_judge_drain - whether the other nodes can take all that this one holds, and all that
 * earlier drains have left. */
enum gf_room_verdict gf_rooms_judge_drain(const struct gf_rooms *rooms,
                                          const struct gf_cluster_map *map, uint16_t drained);
