/* Compares the origin's map with this core's directory. See layout.h. */
#include "shards/services/search/layout.h"

#include <endian.h>

#include "core/hash.h"
#include "shards/worker.h"

uint64_t gf_layout_of_partition(const struct gf_cluster_map *map, uint32_t partition)
{
    uint64_t numbers[] = {htole64(partition), htole64(map->partitions[partition].since)};

    return gf_hash64(numbers, sizeof(numbers), 0);
}

uint64_t gf_layout_of_self(const struct gf_directory *directory)
{
    uint64_t layout = 0;

    for (uint32_t id = 0; id < directory->map.partitions_count; id++) {
        if (directory->states[id] != GF_PARTITION_AWAY)
            layout += gf_layout_of_partition(&directory->map, id);
    }
    return layout;
}

bool gf_layout_is_held(const struct gf_worker *worker, uint64_t layout)
{
    return !worker->layout.splits_keys ||
           (worker->directory->is_settled && gf_layout_of_self(worker->directory) == layout);
}

bool gf_layout_is_served(struct gf_worker *worker, uint64_t layout)
{
    return !worker->layout.splits_keys ||
           (gf_directory_lets_use_all(worker, UINT64_MAX) && gf_layout_is_held(worker, layout));
}
