/* Keeps the orders by age. Their bytes are a count, and the fields of each. See map_drains.h. */
#include "shards/base/placement/map_drains.h"

#include <string.h>

#include "core/hash.h"
#include "shards/base/placement/wire_format.h"

static struct gf_drain_order *orders_of(const struct gf_cluster_map *map)
{
    return (struct gf_drain_order *)(void *)map->drains.data;
}

static size_t count_of(const struct gf_cluster_map *map)
{
    return map->drains.size / sizeof(struct gf_drain_order);
}

static uint64_t key_of(const struct gf_map_node *node)
{
    return node->id != 0 ? node->id : gf_hash64(node->name, strlen(node->name), 0);
}

static void order_remove(struct gf_cluster_map *map, size_t index)
{
    struct gf_drain_order *order = orders_of(map) + index;

    GF_ASSERT(index < count_of(map));
    map->drains.size -= sizeof(*order);
    memmove(order, order + 1, (count_of(map) - index) * sizeof(*order));
}

static void order_push(struct gf_cluster_map *map, struct gf_drain_order order)
{
    if (count_of(map) == GF_DRAIN_ORDERS_MAX)
        order_remove(map, 0);
    gf_buf_add(&map->drains, (struct gf_bytes){(const char *)&order, sizeof(order)});
}

const struct gf_drain_order *gf_map_drains_find(const struct gf_cluster_map *map,
                                                const struct gf_map_node *node)
{
    uint64_t key = key_of(node);

    for (size_t i = 0; i < count_of(map); i++) {
        if (orders_of(map)[i].node == key)
            return &orders_of(map)[i];
    }
    return NULL;
}

void gf_map_drains_add(struct gf_cluster_map *map, const struct gf_map_node *node)
{
    gf_map_drains_remove(map, node);
    order_push(map, (struct gf_drain_order){key_of(node), map->version, node->is_drained});
}

void gf_map_drains_remove(struct gf_cluster_map *map, const struct gf_map_node *node)
{
    const struct gf_drain_order *order = gf_map_drains_find(map, node);

    if (order)
        order_remove(map, (size_t)(order - orders_of(map)));
}

void gf_map_drains_save(const struct gf_cluster_map *map, struct gf_saver *saver)
{
    gf_save_u64(saver, count_of(map));
    for (size_t i = 0; i < count_of(map); i++) {
        gf_save_u64(saver, orders_of(map)[i].node);
        gf_save_u64(saver, orders_of(map)[i].since);
        gf_save_u64(saver, orders_of(map)[i].is_drained);
    }
}

void gf_map_drains_load(struct gf_cluster_map *map, struct gf_loader *loader)
{
    for (uint64_t left = gf_load_up_to(loader, GF_DRAIN_ORDERS_MAX); left > 0; left--) {
        struct gf_drain_order order = {.node = gf_load_u64(loader)};

        order.since = gf_load_u64(loader);
        order.is_drained = gf_load_up_to(loader, 1);
        order_push(map, order);
    }
}
