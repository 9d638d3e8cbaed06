/* Adds up the cores' accounts, and what is resident beside them. See usage.h. */
#include "shards/storage/memory/usage.h"

#include "core/core.h"
#include "core/extent.h"
#include "shards/base/stats/bounds.h"
#include "shards/server.h"
#include "shards/storage/memory/defrag.h"
#include "shards/storage/memory/footprint.h"
#include "shards/worker.h"

/* Parts of maxmemory: 4 means a quarter. */
#define SPARE_PART_MAX 2
#define PASSING_PART_MAX 4 /* buffers that are not outsize evict no more */

int64_t gf_usage_limit(const struct gf_worker *worker)
{
    uint64_t maxmemory = worker->settings.maxmemory;

    return maxmemory < INT64_MAX ? (int64_t)maxmemory : INT64_MAX;
}

int64_t gf_server_memory_of(const struct gf_server *server, enum gf_memory_kind kind)
{
    int64_t sum = 0;

    for (uint16_t core = 0; core < server->cores_count; core++)
        sum += atomic_load_explicit(&server->cores[core].memory.bytes[kind], memory_order_relaxed);
    return sum;
}

int64_t gf_server_memory(struct gf_server *server)
{
    uint64_t peak = atomic_load_explicit(&server->memory_peak, memory_order_relaxed);
    int64_t sum = 0;

    for (int kind = 0; kind < GF_MEMORY_KINDS_COUNT; kind++)
        sum += gf_server_memory_of(server, (enum gf_memory_kind)kind);
    /* Two cores may race for the peak: the next look, a tick later at most, sets it right. */
    if (sum > 0 && (uint64_t)sum > peak)
        atomic_store_explicit(&server->memory_peak, (uint64_t)sum, memory_order_relaxed);
    return sum;
}

int64_t gf_usage_outsize(const struct gf_server *server)
{
    int64_t sum = 0;

    for (uint16_t core = 0; core < server->cores_count; core++)
        sum += atomic_load_explicit(&server->cores[core].memory.outsize, memory_order_relaxed);
    return sum;
}

/* While a command pauses in the middle of a large value, objects cannot move. The holes that
 * eviction leaves meanwhile are free pages soon, so they must not call for more eviction. */
static bool holes_are_passing(const struct gf_worker *worker)
{
    return worker->heap->pinned > 0 && gf_usage_outsize(worker->server) > 0;
}

int64_t gf_usage_holes(const struct gf_server *server)
{
    int64_t sum = (int64_t)(gf_pages_held_size(server->pages) - gf_pages_used_size(server->pages));

    for (uint16_t core = 0; core < server->cores_count; core++)
        sum += atomic_load_explicit(&server->cores[core].memory.spare, memory_order_relaxed);
    return sum;
}

/* Memory that is held but booked nowhere: free blocks, free pages, free extents. */
static int64_t node_spare(const struct gf_worker *worker)
{
    const struct gf_server *server = worker->server;
    struct gf_memory_account *own = &worker->core->memory;

    if (!gf_heap_is_lent(worker->heap) && !holes_are_passing(worker))
        atomic_store_explicit(&own->spare, (int64_t)gf_heap_free_size(worker->heap),
                              memory_order_relaxed);
    return gf_usage_holes(server) + (int64_t)gf_extent_free_size();
}

int64_t gf_usage_unbooked(const struct gf_worker *worker)
{
    return node_spare(worker) + worker->maxmemory.outside;
}

int64_t gf_usage_buffers(const struct gf_server *server)
{
    return gf_server_memory_of(server, GF_MEMORY_BUFFERS) +
           gf_server_memory_of(server, GF_MEMORY_LOG) +
           gf_server_memory_of(server, GF_MEMORY_SNAPSHOT);
}

/* Other cores allocate and free while the system is asked, so the answer gives only a range. */
void gf_usage_measure_outside(struct gf_worker *worker)
{
    struct gf_maxmemory *memory = &worker->maxmemory;
    struct gf_driver *driver = worker->core->driver;
    int64_t before = gf_server_memory(worker->server) + node_spare(worker);
    int64_t resident = (int64_t)driver->ops->resident_size(driver);
    int64_t after = gf_server_memory(worker->server) + node_spare(worker);
    int64_t low = resident - gf_at_least(before, after);
    int64_t high = resident - gf_at_most(before, after);

    if (holes_are_passing(worker))
        low = 0;
    memory->blind = resident == 0;
    memory->outside = gf_at_least(gf_at_most(gf_at_least(memory->outside, low), high), 0);
    memory->outside_low = gf_at_most(memory->outside_low, memory->outside);
    memory->measured_ns = gf_core_clock_ns(worker->core);
    gf_footprint_limit_allocator(worker);
}

bool gf_usage_is_outsize(const struct gf_worker *worker, int64_t size)
{
    size_t size_min = worker->core->memory.outsize_min;

    return size_min > 0 && size >= (int64_t)size_min;
}

/* Bytes of buffers for which keys are evicted. Clients that are over maxmemory-clients are about to
 * be closed, so no key goes for their excess. */
static int64_t passing_size_max(const struct gf_worker *worker)
{
    int64_t size_max = gf_usage_limit(worker) / PASSING_PART_MAX;
    int64_t clients = (int64_t)worker->maxmemory.clients_limit;

    if (clients <= 0 || clients >= size_max)
        return size_max;
    return gf_at_most(size_max, clients + gf_server_memory_of(worker->server, GF_MEMORY_LOG) +
                                    gf_server_memory_of(worker->server, GF_MEMORY_SNAPSHOT));
}

/* An outsize request counts once while it arrives: its value will take that much. */
int64_t gf_usage_exempt(const struct gf_worker *worker)
{
    const struct gf_server *server = worker->server;
    int64_t passing;
    int64_t outsize;
    int64_t arriving = 0;

    if (worker->maxmemory.evictor.policy == GF_NOEVICTION)
        return 0;
    passing = gf_usage_buffers(server);
    outsize = gf_usage_outsize(server);
    for (uint16_t core = 0; core < server->cores_count && outsize > 0; core++) {
        int64_t size =
            atomic_load_explicit(&server->workers[core].maxmemory.arriving, memory_order_relaxed);

        arriving += gf_usage_is_outsize(worker, size) ? size : 0;
    }
    return gf_at_least(gf_at_least(outsize - arriving, 0), passing - passing_size_max(worker)) +
           gf_footprint_copied_size(worker);
}

/* What is resident beyond the accounts counts, too, up to parts of maxmemory: beyond those,
 * evicting would not help. Freeing garbage does help: the pages of a big value come back only
 * with its last elements. */
int64_t gf_usage_room(const struct gf_worker *worker)
{
    const struct gf_maxmemory *memory = &worker->maxmemory;
    int64_t limit = gf_usage_limit(worker);
    int64_t room =
        limit - gf_at_least(gf_server_memory(worker->server) - gf_usage_exempt(worker), 0);
    int64_t outside = gf_defrag_counted_size(worker, memory->outside);
    int64_t spare;

    if (memory->blind)
        return room;
    if (memory->has_garbage)
        outside = gf_at_least(outside, memory->outside - memory->outside_before);
    spare = gf_at_least(node_spare(worker) - gf_footprint_pinned_size(worker), 0);
    return room - gf_at_most(spare, limit / SPARE_PART_MAX) - outside -
           gf_footprint_burst_size(worker);
}
