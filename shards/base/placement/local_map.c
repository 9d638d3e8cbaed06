/* See local_map.h. */
#include "shards/base/placement/local_map.h"

#include "shards/worker.h"

bool gf_local_has_lease(struct gf_worker *worker)
{
    return !worker->directory || gf_directory_look(worker);
}

uint64_t gf_local_lease_end_ns(const struct gf_worker *worker)
{
    return worker->directory ? worker->directory->lease_end_ns : UINT64_MAX;
}

enum gf_partition_state gf_local_state(const struct gf_worker *worker, uint32_t partition)
{
    return worker->directory ? worker->directory->states[partition] : GF_PARTITION_SERVED;
}

void gf_local_limit_scan(const struct gf_worker *worker, struct gf_partition_space *space)
{
    for (uint32_t i = 1; i < space->given_count; i++) {
        if (gf_local_state(worker, space->given[i]) != GF_PARTITION_SERVED)
            space->given_count = i;
    }
}

const struct gf_cluster_map *gf_local_map(const struct gf_worker *worker)
{
    static const struct gf_cluster_map none = {0};

    return worker->directory ? &worker->directory->map : &none;
}

bool gf_local_leads_map(const struct gf_worker *worker)
{
    const struct gf_directory *directory = worker->directory;

    return !directory || (directory->self != GF_NO_NODE &&
                          directory->map.nodes[directory->self].life == directory->map.leader_life);
}
