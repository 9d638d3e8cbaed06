/* Questions to a core's directory. See directory.h. */
#include "shards/base/placement/directory.h"

#include "core/alloc.h"
#include "shards/server.h"
#include "shards/worker.h"

struct gf_directory *gf_directory_create(uint32_t partitions_count)
{
    struct gf_directory *directory = gf_alloc(GF_MEMORY_OTHER, sizeof(*directory));

    *directory = (struct gf_directory){
        .self = GF_NO_NODE,
        .states = gf_alloc_zero(GF_MEMORY_OTHER, partitions_count),
        .homes = gf_alloc(GF_MEMORY_OTHER, partitions_count * sizeof(uint16_t)),
        .nowhere = gf_alloc(GF_MEMORY_OTHER, partitions_count * sizeof(uint16_t)),
        .unserved_ns = gf_alloc_zero(GF_MEMORY_OTHER, partitions_count * sizeof(uint64_t)),
        .routers = gf_alloc_zero(GF_MEMORY_OTHER, (GF_CORES_MAX + 1) * sizeof(struct gf_router)),
    };
    gf_cluster_map_init(&directory->map, partitions_count);
    for (uint32_t id = 0; id < partitions_count; id++)
        directory->homes[id] = directory->nowhere[id] = GF_NOT_HERE;
    return directory;
}

void gf_directory_destroy(struct gf_directory *directory)
{
    gf_cluster_map_deinit(&directory->map);
    for (uint32_t cores = 1; cores <= GF_CORES_MAX; cores++)
        gf_router_deinit(&directory->routers[cores]);
    gf_free(GF_MEMORY_OTHER, directory->routers);
    gf_free(GF_MEMORY_OTHER, directory->states);
    gf_free(GF_MEMORY_OTHER, directory->homes);
    gf_free(GF_MEMORY_OTHER, directory->nowhere);
    gf_free(GF_MEMORY_OTHER, directory->unserved_ns);
    gf_free(GF_MEMORY_OTHER, directory);
}

bool gf_directory_look(struct gf_worker *worker)
{
    const struct gf_directory *directory = worker->directory;
    bool is_leased = gf_core_clock_ns(worker->core) < directory->lease_end_ns;

    worker->homes = is_leased ? directory->homes : directory->nowhere;
    return is_leased;
}

void gf_directory_suspect(struct gf_directory *directory, uint64_t life)
{
    uint16_t node = directory ? gf_cluster_map_find_any_life(&directory->map, life) : GF_NO_NODE;

    if (node != GF_NO_NODE)
        directory->suspects.words[node / 64] |= UINT64_C(1) << node % 64;
}

uint64_t gf_directory_timeouts_ns(const struct gf_worker *worker, uint32_t count)
{
    return count * worker->settings.cluster_election_timeout * 1000000u;
}

bool gf_directory_is_overdue(const struct gf_worker *worker, uint64_t since_ns)
{
    return worker->core->now_ns > since_ns + gf_directory_timeouts_ns(worker, GF_WAIT_TIMEOUTS);
}

bool gf_directory_is_down(const struct gf_worker *worker, uint32_t partition)
{
    uint64_t since_ns = worker->directory->unserved_ns[partition];

    return since_ns != 0 && gf_directory_is_overdue(worker, since_ns);
}

bool gf_directory_is_any_down(const struct gf_worker *worker)
{
    for (uint32_t id = 0; id < worker->directory->map.partitions_count; id++) {
        if (gf_directory_is_down(worker, id))
            return true;
    }
    return false;
}

bool gf_directory_lets_use(struct gf_worker *worker, uint16_t partition, uint64_t generation)
{
    const struct gf_directory *directory = worker->directory;
    enum gf_partition_state state = directory->states[partition];

    return (state == GF_PARTITION_SERVED ||
            (state == GF_PARTITION_PAUSED && generation < directory->paused_generation)) &&
           gf_directory_look(worker);
}

bool gf_directory_lets_use_all(struct gf_worker *worker, uint64_t generation)
{
    const struct gf_directory *directory = worker->directory;

    return directory->is_settled && gf_directory_look(worker) &&
           (generation < directory->paused_generation ||
            !memchr(directory->states, GF_PARTITION_PAUSED, directory->map.partitions_count));
}

const uint16_t *gf_directory_owners(struct gf_directory *directory, uint16_t cores)
{
    struct gf_router *router = &directory->routers[cores];

    if (!router->owners)
        gf_router_init(router, directory->map.partitions_count, cores);
    return router->owners;
}

uint16_t gf_directory_core_of(struct gf_directory *directory, uint32_t partition)
{
    const struct gf_cluster_map *map = &directory->map;
    const struct gf_map_node *node = &map->nodes[map->partitions[partition].owner];

    return node->has_core_ports ? gf_directory_owners(directory, node->cores)[partition] : 0;
}
