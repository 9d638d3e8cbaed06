/* The loads of nodes and cores. See planner_loads.h. */
#include "shards/base/placement/planner_loads.h"

#include <stdlib.h>
#include <string.h>

#include "core/alloc.h"
#include "core/hash.h"
#include "shards/base/partitions/router.h"

void gf_loads_init(struct gf_loads *loads, const struct gf_cluster_map *map,
                   enum gf_share_kind kind, struct gf_router *routers)
{
    size_t entries_max = (size_t)map->partitions_count * GF_COPIES_MAX + 1;
    uint32_t offsets[GF_NODES_MAX];

    gf_shares_offsets(map, kind, offsets);
    *loads = (struct gf_loads){
        .nodes_count = map->nodes_count,
        .nodes = gf_alloc(GF_MEMORY_OTHER, (map->nodes_count + 1) * sizeof(*loads->nodes)),
        .order = gf_alloc(GF_MEMORY_OTHER, (map->nodes_count + 1) * sizeof(*loads->order)),
        .entries = gf_alloc(GF_MEMORY_OTHER, entries_max * sizeof(*loads->entries)),
    };
    for (uint32_t i = 0; i < map->nodes_count; i++) {
        const struct gf_map_node *node = &map->nodes[i];
        uint16_t cores = node->life != 0 ? node->cores : 1;

        if (!routers[cores].owners)
            gf_router_init(&routers[cores], map->partitions_count, cores);
        loads->nodes[i] = (struct gf_load){
            .level = offsets[i],
            .cores = gf_alloc_zero(GF_MEMORY_OTHER, cores * sizeof(uint32_t)),
            .owners = routers[cores].owners,
            .cores_count = cores,
            .name_hash = gf_hash64(node->name, strlen(node->name), 0),
        };
    }
}

void gf_loads_deinit(struct gf_loads *loads)
{
    for (uint32_t i = 0; i < loads->nodes_count; i++)
        gf_free(GF_MEMORY_OTHER, loads->nodes[i].cores);
    gf_free(GF_MEMORY_OTHER, loads->nodes);
    gf_free(GF_MEMORY_OTHER, loads->order);
    gf_free(GF_MEMORY_OTHER, loads->entries);
    *loads = (struct gf_loads){0};
}

static int key_compare(const void *a, const void *b)
{
    uint32_t left = *(const uint32_t *)a;
    uint32_t right = *(const uint32_t *)b;

    return (left > right) - (left < right);
}

void gf_loads_sort(struct gf_loads *loads)
{
    uint32_t keys[GF_NODES_MAX];

    for (uint32_t i = 0; i < loads->nodes_count; i++)
        keys[i] = loads->nodes[i].level << 16 | i;
    qsort(keys, loads->nodes_count, sizeof(*keys), key_compare);
    for (uint32_t i = 0; i < loads->nodes_count; i++)
        loads->order[i] = (uint16_t)keys[i];
}

/* How far the partition's core is above the node's mean. It is scaled to the whole node, so that
 * nodes with different numbers of cores compare. */
static int64_t core_excess(const struct gf_load *load, uint32_t partition)
{
    return (int64_t)gf_load_of_core(load, partition) * load->cores_count - load->count;
}

uint64_t gf_load_cost(const struct gf_load *taker, const struct gf_load *giver, uint32_t partition)
{
    int64_t excess = core_excess(taker, partition) - (giver ? core_excess(giver, partition) : 0);

    return (uint64_t)(excess + INT32_MAX) << 16 |
           (uint16_t)~gf_hash64(&partition, sizeof(partition), taker->name_hash);
}
