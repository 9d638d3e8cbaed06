/* Looks at when each ownership began. See losses.h. */
#include "shards/base/placement/losses.h"

bool gf_losses_any_after(const struct gf_cluster_map *map, uint64_t version)
{
    for (uint32_t id = 0; id < map->partitions_count && map->copies_count == 0; id++) {
        if (map->partitions[id].came_by == 0 && map->partitions[id].since > version)
            return true;
    }
    return map->loss_version > version;
}

bool gf_losses_have_spared(const struct gf_cluster_map *map, uint16_t node, uint64_t version)
{
    for (uint32_t id = 0; id < map->partitions_count; id++) {
        if (map->partitions[id].owner == node && map->partitions[id].since <= version)
            return true;
    }
    return false;
}
