/* Moves partitions off a node that stays far busier than the others.
 *
 * A partition's *rate* is its key accesses a second, in the mean over GF_TRAFFIC_MEAN_TIMEOUTS.
 * A node's *load* is the sum of the rates that it owns, divided by its cores. It is *overloaded*
 * while that is over 3/2 of the other nodes' load, and its cores work half of the time. The work
 * alone does not tell: a node that passes on the requests of many clients would only pass on more.
 *
 * After GF_TRAFFIC_LASTING_TIMEOUTS of that, it gives one partition at a time, until it is down to
 * 9/8 of the others. With copies it first gives those that the taker has a copy of. Each gets a
 * pin (planner_pins.h), and still counts for its origin, so that no other takes its place.
 *
 * Nothing moves back and forth:
 *   - A partition moves only if its taker ends below the giver's load less half of its rate. So
 *     each move lowers the higher of the two loads.
 *   - One with over half of its node's accesses stays: it has one core on any node.
 *   - One that has moved rests for GF_TRAFFIC_REST_TIMEOUTS, also under a new leader of the map.
 *   - The end of a load moves nothing.
 * No node gives more than half of its share, or takes more than half of it on top.
 *
 * Only the map's leader has this state. Times are in election timeouts, by its clock.
 */
#pragma once

#include "shards/base/placement/cluster_map.h"

#define GF_TRAFFIC_WINDOW_TIMEOUTS 2u /* over which a node measures */
#define GF_TRAFFIC_MEAN_TIMEOUTS 20u
#define GF_TRAFFIC_LASTING_TIMEOUTS 120u
#define GF_TRAFFIC_REST_TIMEOUTS 7200u

struct gf_partition_traffic {
    double rate;
    uint64_t since;  /* of the ownership that was last seen ... */
    double owned_at; /* ... and when first */
    double rest_end;
};

struct gf_node_traffic {
    uint64_t life;
    double work; /* the part of the time in which its cores work; a running mean */
    double heard_at;
    double calm_at; /* when it was last not overloaded */
    bool sheds;
};

/* Zeroed: nothing is known. */
struct gf_traffic {
    struct gf_partition_traffic *partitions; /* owned */
    struct gf_node_traffic nodes[GF_NODES_MAX];
};

void gf_traffic_deinit(struct gf_traffic *traffic);

/* gf_traffic_hear - a beat of that node.
 *
 * rates   by partition
 * work    from 0 to 1
 */
void gf_traffic_hear(struct gf_traffic *traffic, const struct gf_cluster_map *map, uint16_t number,
                     const uint32_t *rates, double work, double now);

/* gf_traffic_judge - true: this partition is to get this pin, and the caller must set it. */
bool gf_traffic_judge(struct gf_traffic *traffic, const struct gf_cluster_map *map, double now,
                      uint32_t *ret_partition, struct gf_map_pin *ret_pin);
