/* Ends pins, and moves pinned partitions. See planner_pins.h. */
#include "shards/base/placement/planner_pins.h"

#include <string.h>

#include "shards/base/placement/planner.h"
#include "shards/base/placement/planner_loads.h"

struct node {
    uint16_t pins_count;
    uint16_t incoming_count;
    bool sends;
};

bool gf_pin_has_keys(const struct gf_map_partition *it, uint16_t node)
{
    uint32_t index = gf_map_copies_find(&it->copies, node);

    return it->owner == node ||
           (index < it->copies.count && !gf_map_copies_lack(&it->copies, index));
}

bool gf_pin_has_room(const struct gf_cluster_map *map, uint32_t id, uint16_t number)
{
    const struct gf_map_node *node = &map->nodes[number];

    return gf_pin_has_keys(&map->partitions[id], number) ||
           (!node->is_full && !node->is_tight && node->excess_size == 0 &&
            gf_cluster_map_fits(map, id, number) && map->partitions[id].size <= node->room_size);
}

/* The copies in the node's zone, apart from the one at index `out`. */
static uint32_t mates_count(const struct gf_cluster_map *map, const struct gf_map_copies *copies,
                            uint32_t out, uint16_t node)
{
    const char *zone = map->nodes[node].zone;
    uint32_t count = 0;

    for (uint32_t i = 0; i < copies->count && zone[0]; i++)
        count += i != out && strcmp(map->nodes[copies->nodes[i]].zone, zone) == 0;
    return count;
}

bool gf_pin_may_replace(const struct gf_cluster_map *map, uint32_t id, uint32_t index)
{
    const struct gf_map_partition *it = &map->partitions[id];

    return mates_count(map, &it->copies, index, it->pin.node) <=
           mates_count(map, &it->copies, index, it->copies.nodes[index]);
}

void gf_pin_end(struct gf_cluster_map *map, uint32_t id)
{
    struct gf_map_partition *it = &map->partitions[id];

    if (map->copies_count == 0 && it->pin.cause != GF_PIN_NONE && it->target == it->pin.node)
        gf_map_move_call_off(it);
    it->pin = (struct gf_map_pin){0};
}

static bool has_gone(const struct gf_map_node *node)
{
    return !gf_map_node_exists(node) || node->is_drained || node->is_given_up;
}

static bool has_ended(const struct gf_cluster_map *map, const struct node *nodes, uint32_t id)
{
    const struct gf_map_partition *it = &map->partitions[id];
    const struct gf_map_pin *pin = &it->pin;
    const struct gf_map_node *node = &map->nodes[pin->node];

    if (has_gone(node) || it->copies.outgrown == pin->node + 1)
        return true;
    if (!gf_pin_has_keys(it, pin->node) && (node->life == 0 || node->is_full))
        return true;
    if (pin->cause == GF_PIN_LOAD && it->move == 0 && it->copies.change == 0 &&
        !gf_pin_has_room(map, id, pin->node))
        return true;
    if (pin->cause == GF_PIN_LOAD)
        return node->excess_size > 0 || has_gone(&map->nodes[pin->origin]) ||
               (pin->origin == pin->node && it->owner == pin->node);
    return node->excess_size > 0 &&
           gf_cluster_map_held(map, pin->node) <= nodes[pin->node].pins_count;
}

/* The owner's planner would not call a move to this copy off. */
static bool may_lead(const struct gf_cluster_map *map, uint32_t id, uint16_t node)
{
    const struct gf_map_partition *it = &map->partitions[id];

    return node != it->owner && gf_pin_has_keys(it, node) && gf_pin_may_serve(&map->nodes[node]) &&
           map->nodes[node].excess_size == 0 && !map->nodes[node].lacks_index_room &&
           !map->nodes[it->owner].has_full_disk;
}

/* With copies: the next owner on the partition's way to its pin; or GF_NO_NODE. */
static uint16_t heir_find(const struct gf_cluster_map *map, uint32_t id)
{
    const struct gf_map_partition *it = &map->partitions[id];
    uint16_t heir = GF_NO_NODE;

    if (gf_map_copies_have(&it->copies, it->pin.node))
        return may_lead(map, id, it->pin.node) ? it->pin.node : GF_NO_NODE;
    for (uint32_t i = 0; i < it->copies.count; i++) {
        if (it->copies.nodes[i] != it->owner && gf_pin_may_replace(map, id, i))
            return GF_NO_NODE;
        if (may_lead(map, id, it->copies.nodes[i]))
            heir = it->copies.nodes[i];
    }
    return heir;
}

/* Returns whether a move begins. */
static bool move_begin(struct gf_cluster_map *map, struct node *nodes, uint32_t id)
{
    struct gf_map_partition *it = &map->partitions[id];
    uint16_t to = map->copies_count > 0 ? heir_find(map, id) : it->pin.node;

    GF_ASSERT(it->move == 0 && it->owner != it->pin.node);
    if (to == GF_NO_NODE || nodes[it->owner].sends)
        return false;
    if (map->copies_count == 0) {
        if (nodes[to].incoming_count >= GF_MOVES_IN_MAX || !gf_pin_has_room(map, id, to))
            return false;
        gf_cluster_map_book(map, id, it->owner, to);
    }
    it->target = to;
    it->move = map->version;
    nodes[it->owner].sends = true;
    nodes[to].incoming_count++;
    return true;
}

/* A move that began before the pin may lead away from it. Returns whether it is called off. */
static bool move_count(struct gf_cluster_map *map, struct node *nodes, uint32_t id)
{
    struct gf_map_partition *it = &map->partitions[id];

    if (gf_pin_holds(map, id) && it->move != 0 &&
        (map->copies_count == 0 ? it->target != it->pin.node : it->owner == it->pin.node)) {
        gf_map_move_call_off(it);
        return true;
    }
    if (it->move != 0) {
        nodes[it->owner].sends = true;
        nodes[it->target].incoming_count++;
    }
    return false;
}

bool gf_planner_pins_run(struct gf_cluster_map *map)
{
    struct node nodes[GF_NODES_MAX] = {0};
    bool has_changed = false;

    for (uint32_t id = 0; id < map->partitions_count; id++)
        nodes[map->partitions[id].pin.node].pins_count +=
            map->partitions[id].pin.cause == GF_PIN_OPERATOR;
    for (uint32_t id = 0; id < map->partitions_count; id++) {
        if (map->partitions[id].pin.cause != GF_PIN_NONE && has_ended(map, nodes, id)) {
            gf_pin_end(map, id);
            has_changed = true;
        }
        has_changed |= move_count(map, nodes, id);
    }
    for (uint32_t id = 0; id < map->partitions_count; id++) {
        const struct gf_map_partition *it = &map->partitions[id];

        if (gf_pin_holds(map, id) && it->move == 0 && it->owner != GF_NO_NODE &&
            it->owner != it->pin.node)
            has_changed |= move_begin(map, nodes, id);
    }
    return has_changed;
}
