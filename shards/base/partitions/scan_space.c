/* Finds a run of free partitions. See scan_space.h. */
#include "shards/base/partitions/scan_space.h"

#include "core/assert.h"
#include "shards/base/partitions/router.h"
#include "shards/worker.h"

void gf_worker_space_from(const struct gf_worker *worker, uint32_t partition,
                          struct gf_partition_space *ret_space)
{
    const struct gf_router *router = worker->space.router;
    uint32_t first = router->places[partition];
    uint32_t end = first + 1;

    GF_ASSERT(router->owners[partition] == worker->core->id);
    while (end < router->partitions_count &&
           router->owners[router->order[end]] == worker->core->id &&
           gf_locks_free_names(&worker->locks, router->order[end]))
        end++;
    *ret_space = worker->space;
    ret_space->given = router->order + first;
    ret_space->given_count = end - first;
}
