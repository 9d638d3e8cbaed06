/* The steps are short because any free may return a page to the system, which takes 10 us. */
#include "shards/storage/memory/reclaim.h"

#include "core/extent.h"
#include "shards/server.h"
#include "shards/storage/memory/expiry.h"
#include "shards/worker.h"

#define RETIRED_BUDGET 16         /* elements */
#define FLUSHED_BUDGET 64         /* buckets or objects */
#define SPARSE_BUDGET 2           /* pages */
#define SHRUNK_SIZE_MIN (4 << 20) /* bytes by which the data must shrink ... */
#define SHRUNK_PART 64            /* ... and this part of it, to be worth a look at all pages */

static bool anything_flushed(const struct gf_server *server)
{
    return atomic_load_explicit(&server->garbage_count, memory_order_relaxed) > 0;
}

bool gf_reclaim_is_pending(const struct gf_server *server)
{
    for (uint16_t core = 0; core < server->cores_count; core++) {
        if (atomic_load_explicit(&server->workers[core].maxmemory.retired, memory_order_relaxed) >
            0)
            return true;
    }
    return anything_flushed(server);
}

/* The served or the followed form of a partition, if it has flushed keyspaces; or NULL. */
static struct gf_partition *flushed_find(struct gf_worker *worker, uint16_t id)
{
    struct gf_partition *followed;

    if (!gf_locks_let_tidy(&worker->locks, id))
        return NULL;
    if (worker->partitions[id]->garbage_count > 0)
        return worker->partitions[id];
    followed = worker->memory_hooks->followed(worker, id);
    return followed && followed->garbage_count > 0 ? followed : NULL;
}

/* Stays with one partition until that has no flushed keyspace left. */
static bool free_flushed(struct gf_worker *worker)
{
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        uint32_t index = (worker->maxmemory.flushed_index + i) % worker->owned_count;
        struct gf_partition *partition = flushed_find(worker, worker->owned[index]);

        if (!partition)
            continue;
        worker->maxmemory.flushed_index = index;
        (void)gf_partition_work(partition, FLUSHED_BUDGET);
        return true;
    }
    return false;
}

bool gf_reclaim_garbage(struct gf_worker *worker)
{
    if (!gf_heap_has_retired(worker->heap))
        return anything_flushed(worker->server) && free_flushed(worker);
    (void)gf_heap_free_slice(worker->heap, RETIRED_BUDGET);
    return true;
}

bool gf_reclaim_pages(struct gf_worker *worker)
{
    return gf_extent_settle() || gf_heap_work_slice(worker->heap, SPARSE_BUDGET) ||
           gf_pages_trim(worker->server->pages);
}

bool gf_reclaim_step(struct gf_worker *worker)
{
    return gf_reclaim_garbage(worker) || gf_reclaim_pages(worker) || gf_expiry_reclaim(worker);
}

/* The allocator reuses such blocks by itself, but only as long as this thread goes on allocating.
 * Data in slabs is left out, or new keys would hide that a big value has gone. The pages of such a
 * value come back only with its last elements, so after a purge amid garbage any loss will do. */
void gf_reclaim_visited(struct gf_worker *worker)
{
    const struct gf_server *server = worker->server;
    int64_t *peak = &worker->maxmemory.visited_peak;
    int64_t data_size, size, worth;
    bool has_garbage;

    if (!worker->core->has_visited)
        return;
    has_garbage = gf_reclaim_is_pending(server);
    data_size = gf_server_memory_of(server, GF_MEMORY_DATA);
    size = data_size - (int64_t)gf_pages_used_size(server->pages);
    worth = SHRUNK_SIZE_MIN + data_size / SHRUNK_PART;
    if (*peak - size > worth) {
        gf_memory_purge();
        *peak = has_garbage ? size + worth : size;
    } else if (size > *peak) {
        *peak = size;
    }
}
