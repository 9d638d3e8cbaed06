/* Encodes limits and pins: each node's limit, the number of pins, and each pin behind the number of
 * its partition. See map_shares.h. */
#include "shards/base/placement/map_shares.h"

#include "shards/base/placement/wire_format.h"

void gf_node_limit_save(const struct gf_node_limit *limit, struct gf_saver *saver)
{
    gf_save_u64(saver, limit->size);
    gf_save_u64(saver, limit->evicts);
}

struct gf_node_limit gf_node_limit_load(struct gf_loader *loader)
{
    struct gf_node_limit limit = {.size = gf_load_u64(loader)};

    limit.evicts = gf_load_up_to(loader, 1);
    return limit;
}

void gf_map_shares_save(const struct gf_cluster_map *map, struct gf_saver *saver)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < map->nodes_count; i++)
        gf_node_limit_save(&map->nodes[i].limit, saver);
    for (uint32_t id = 0; id < map->partitions_count; id++)
        count += map->partitions[id].pin.cause != GF_PIN_NONE;
    gf_save_u64(saver, count);
    for (uint32_t id = 0; id < map->partitions_count; id++) {
        const struct gf_map_pin *pin = &map->partitions[id].pin;

        if (pin->cause == GF_PIN_NONE)
            continue;
        gf_save_u64(saver, id);
        gf_save_u64(saver, pin->cause);
        gf_save_u64(saver, pin->node);
        gf_save_u64(saver, pin->origin);
    }
}

void gf_map_shares_load(struct gf_cluster_map *map, struct gf_loader *loader)
{
    for (uint32_t i = 0; i < map->nodes_count; i++)
        map->nodes[i].limit = gf_node_limit_load(loader);
    for (uint64_t left = gf_load_up_to(loader, map->partitions_count); left > 0; left--) {
        uint64_t id = gf_load_up_to(loader, map->partitions_count - 1);
        struct gf_map_pin *pin = &map->partitions[id].pin;

        pin->cause = gf_load_up_to(loader, GF_PIN_LOAD);
        pin->node = (uint16_t)gf_load_up_to(loader, GF_NODES_MAX);
        pin->origin = (uint16_t)gf_load_up_to(loader, GF_NODES_MAX);
        if (pin->cause == GF_PIN_NONE || pin->node >= map->nodes_count ||
            pin->origin >= map->nodes_count)
            gf_loader_fail(loader);
    }
}

void gf_map_pins_forget(struct gf_cluster_map *map, uint16_t node)
{
    for (uint32_t id = 0; id < map->partitions_count; id++) {
        struct gf_map_pin *pin = &map->partitions[id].pin;

        if (pin->node == node || (pin->cause == GF_PIN_LOAD && pin->origin == node))
            *pin = (struct gf_map_pin){0};
    }
}
