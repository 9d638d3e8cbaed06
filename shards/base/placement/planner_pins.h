/* Pins: partitions that an operator, or their load (planner_traffic.h), has sent to a node.
 *
 * The planner brings such a partition there, and no move for balance takes it away. With copies the
 * node first gets a copy, in place of one whose loss does not harm the zones. If that is the
 * owner's, the owner steps aside first.
 *
 * A pin *holds* while its node can serve. Otherwise the partition is like any other, so a pin
 * outlasts a restart in a database. It *ends*
 *   - when its node is drained, is given up, or leaves the map;
 *   - when that node is down or full, and does not have the partition yet;
 *   - when that node has an excess: a pin by load at once, an operator's when all else has gone;
 *   - for a pin by load, when its origin has gone or has the partition again, or its node no room.
 */
#pragma once

#include "shards/base/placement/cluster_map.h"

static inline bool gf_pin_may_serve(const struct gf_map_node *node)
{
    return gf_map_node_takes(node) && !node->is_loading && !node->has_full_disk;
}

static inline bool gf_pin_holds(const struct gf_cluster_map *map, uint32_t id)
{
    const struct gf_map_pin *pin = &map->partitions[id].pin;

    return pin->cause != GF_PIN_NONE && gf_pin_may_serve(&map->nodes[pin->node]);
}

/* gf_pin_has_keys - the node owns the partition, or has a copy of it that votes. */
bool gf_pin_has_keys(const struct gf_map_partition *it, uint16_t node);

/* gf_pin_has_room - the node has the partition's keys, or can hold them. */
bool gf_pin_has_room(const struct gf_cluster_map *map, uint32_t id, uint16_t number);

/* gf_pin_may_replace - the zones do not suffer if the pin's node gets the copy at this index. Some
 * copy always qualifies. */
bool gf_pin_may_replace(const struct gf_cluster_map *map, uint32_t id, uint32_t index);

/* gf_planner_pins_run - ends pins, and begins the moves that the others ask for. It comes first in
 * gf_planner_run. Returns whether the map has changed. */
bool gf_planner_pins_run(struct gf_cluster_map *map);

/* gf_pin_end - without copies, a move to the pin's node ends too: it would be tried for ever. */
void gf_pin_end(struct gf_cluster_map *map, uint32_t id);
