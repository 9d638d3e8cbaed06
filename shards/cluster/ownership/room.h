/* How much more a node can hold, and what the map's leader concludes from that.
 *
 * Most partitions count as the mean of all, and a node stops taking copies while it could not hold
 * two more of those. One that is far larger, or larger than some whole node, is *outsized*. The
 * planner gets its size, and each node's room for it. Moves under way count at their targets.
 *
 * A node with a limit takes partitions that need not move only until it is 3/4 full. One that
 * stays above 7/8 is *crowded*: it gives partitions to such nodes, until it is down to 3/4. From
 * then on it takes them only up to 5/8. So an error in the sizes moves nothing back and forth.
 * A node whose disk stays full gives copies away for as long as that lasts.
 */
#pragma once

#include "shards/cluster/ownership/holdings.h"

struct gf_worker;

#define GF_ROOM_UNCOUNTED UINT32_MAX

/* In bytes of data, cold values included. Zeroed: nothing is known of the node. */
struct gf_node_room {
    uint64_t data_size;      /* of a cache that evicts and spares databases: only theirs */
    uint64_t free_size;      /* with what it may evict; UINT64_MAX without a maxmemory */
    uint64_t disk_size;      /* with copies: for which its disk has room, rewrites included */
    uint64_t unweighed_size; /* weighing.h */
    uint64_t measured_ns;    /* by the node's own clock */
    uint64_t cold_limit;     /* the part of its gf_node_limit that is on disk */
    uint64_t weighed_size;   /* with such a part: of its data, as far as that was weighed ... */
    uint64_t resident_size;  /* ... and how much of it cannot leave the memory */
    uint32_t loaded_count;   /* of the partitions in data_size; or GF_ROOM_UNCOUNTED */
    bool is_limited;         /* it has a maxmemory, and cannot evict every key */
};

/* Of this node; on core 0. */
struct gf_node_limit gf_node_limit_measure(const struct gf_worker *worker);
struct gf_node_room gf_node_room_measure(struct gf_worker *worker);

/* Of one life of a node. */
struct gf_crowding {
    uint64_t roomy_ns; /* when it was last below 7/8, or first heard; as measured_ns */
    uint64_t sound_ns; /* the same for a disk that was not full */
    bool is_crowded;
    bool was_crowded;
};

/* What the map's leader has heard, by node. Zeroed: nothing. */
struct gf_rooms {
    uint64_t lives[GF_NODES_MAX]; /* that have told this */
    struct gf_node_room nodes[GF_NODES_MAX];
    struct gf_holdings holdings[GF_NODES_MAX];
    struct gf_crowding crowdings[GF_NODES_MAX];
    bool is_warned_of[GF_NODES_MAX]; /* the log has said that a partition does not fit there */
    bool is_constrained;             /* the planner, by room, when that was last judged */
    uint32_t judged_count;           /* how often it has been so */
    uint32_t ticks;
};

/* gf_rooms_hear - a beat of that node. */
void gf_rooms_hear(struct gf_rooms *rooms, const struct gf_cluster_map *map, uint16_t node,
                   const struct gf_node_room *room, struct gf_bytes holdings);
void gf_rooms_deinit(struct gf_rooms *rooms);

/* gf_rooms_judge - sets those fields of the map that only its leader has. true: it is time to
 * ask whether the planner has work, because room holds it back or drives it. */
bool gf_rooms_judge(struct gf_rooms *rooms, struct gf_cluster_map *map);
/* gf_rooms_tick - the same, but seldom for a large map while all nodes have room. */
bool gf_rooms_tick(struct gf_rooms *rooms, struct gf_cluster_map *map);

enum gf_room_verdict { GF_ROOM_ENOUGH, GF_ROOM_LACKS_MEMORY, GF_ROOM_LACKS_DISK };

/* gf_rooms_judge_drain - whether the other nodes can take all that this one holds, and all that
 * earlier drains have left. */
enum gf_room_verdict gf_rooms_judge_drain(const struct gf_rooms *rooms,
                                          const struct gf_cluster_map *map, uint16_t drained);
