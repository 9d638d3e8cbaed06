/* The fixed sizes are measured on empty servers and rounded up; test/e2e/cache.py checks that the
 * limit which they give works. */
#include "shards/storage/memory/footprint.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/core.h"
#include "modules/keyspace/heap.h"
#include "raft/journal.h"
#include "shards/base/stats/bounds.h"
#include "shards/server.h"
#include "shards/worker.h"

#define KIB ((uint64_t)1 << 10)
#define MIB ((uint64_t)1 << 20)

#define PROCESS_SIZE (4 * MIB) /* what of the code counts under any limit, and the first data */
#define CORE_SIZE (1 * MIB)    /* rings to other cores, the fewest receive buffers, a stack */
#define CORE_LOG_SIZE (1 * MIB)
#define PARTITION_SIZE (1 * KIB)
#define PARTITION_LOG_SIZE (1 * KIB)
#define CODE_SIZE (10 * MIB)    /* resident, with the libraries and their tables */
#define WORKING_SIZE (15 * MIB) /* of a small limit, for keys and buffers */

/* Parts of maxmemory, for all cores together. */
#define CORES_PART 4 /* for those beyond the first, if the server chooses their number */
#define OUTSIDE_PART 4
#define OUTSIDE_PART_MAX 2
#define HOLES_PART 6  /* count beside the code, with values on disk */
#define BURST_PART 16 /* up to BURST_SIZE for each core */
#define TURN_PART 16  /* up to TURN_SIZE for each core */
#define RECEIVE_PART 32
#define REQUESTS_PART 32
#define SPARSE_PART 128
#define COPIED_PART_MAX 2
#define PINNED_PART 32
#define LOG_PART 64         /* twice this must be no outsize buffer (maxmemory.c) */
#define FREED_PART 64       /* buffers come and go all the time ... */
#define FREED_DATA_PART 256 /* ... data does not */

#define COPIED_MARGIN_PART 4 /* of what the process may use beyond maxmemory */
#define UNBOOKED_PART 8      /* of all that it may use: code, stacks, holes, the kernel's buffers */

#define SMALL_COPIES_SIZE (256 * KIB)
#define TURN_SIZE (2 * MIB)
#define BURST_SIZE (1536 * KIB)    /* values that are read ahead, and the copies of their entry */
#define FREED_SIZE_MIN (128 * KIB) /* two of the allocator's pages */
#define FREED_SIZE_MAX (64 * MIB)
#define FREED_DATA_SIZE_MAX (16 * MIB)

static uint64_t fixed_size(const struct gf_settings *settings, uint16_t cores)
{
    uint64_t partition_size = PARTITION_SIZE + settings->databases * sizeof(struct gf_keyspace *) +
                              cores * sizeof(struct gf_lock_partition);
    uint64_t size = PROCESS_SIZE + cores * CORE_SIZE + settings->partitions * partition_size;

    if (settings->durability != GF_DURABILITY_NONE)
        size += cores * CORE_LOG_SIZE + settings->partitions * PARTITION_LOG_SIZE;
    return size;
}

static uint64_t limit_min_mib(const struct gf_settings *settings, uint16_t cores)
{
    return fixed_size(settings, cores) / MIB + 1;
}

uint16_t gf_footprint_cores(const struct gf_settings *settings, uint16_t cores_max)
{
    uint64_t limit = settings->maxmemory;
    uint16_t cores = cores_max;

    while (cores > 1 && limit != 0 &&
           (fixed_size(settings, cores) - fixed_size(settings, 1) > limit / CORES_PART ||
            limit < limit_min_mib(settings, cores) * MIB))
        cores--;
    return cores;
}

int gf_footprint_check(const struct gf_settings *settings, uint16_t cores, char *ret_why,
                       size_t why_size)
{
    uint64_t min_mib = limit_min_mib(settings, cores);

    if (settings->maxmemory == 0 || settings->maxmemory >= min_mib * MIB)
        return GF_OK;
    snprintf(ret_why, why_size,
             "maxmemory: %" PRIu64 " bytes leave no room for keys beside what the server needs for "
             "%u core%s; set it to at least %" PRIu64 "mb%s",
             (uint64_t)settings->maxmemory, cores, cores == 1 ? "" : "s", min_mib,
             cores == 1 ? "" : ", or use fewer --cores");
    return GF_EINVAL;
}

/* Half of the rounded figure, because a doubt must not refuse a write. */
bool gf_footprint_fits(const struct gf_worker *worker, size_t size)
{
    return fixed_size(&worker->settings, worker->core->count) / 2 + size <=
           worker->settings.maxmemory;
}

uint64_t gf_footprint_usual_outside_size(const struct gf_worker *worker)
{
    return CODE_SIZE + worker->core->count * CORE_SIZE;
}

uint64_t gf_footprint_outside_size_max(const struct gf_worker *worker)
{
    uint64_t limit = worker->settings.maxmemory;
    uint64_t size = gf_footprint_usual_outside_size(worker);

    if (worker->settings.durability != GF_DURABILITY_NONE)
        size += worker->core->count * CORE_LOG_SIZE;
    if (worker->settings.cold_size > 0)
        size += limit / HOLES_PART;
    size = gf_lesser(gf_lesser(size, limit / OUTSIDE_PART_MAX), gf_less(limit, WORKING_SIZE));
    return size > limit / OUTSIDE_PART ? size : limit / OUTSIDE_PART;
}

int64_t gf_footprint_burst_size(const struct gf_worker *worker)
{
    if (!gf_pressure_may_spill(worker) || !worker->memory_hooks->has_log(worker))
        return 0;
    return (int64_t)gf_lesser(worker->core->count * BURST_SIZE,
                              worker->settings.maxmemory / BURST_PART);
}

/* This core's share of a part of maxmemory; SIZE_MAX without a limit. */
static size_t share_of(const struct gf_worker *worker, uint32_t part)
{
    uint64_t limit = worker->settings.maxmemory;

    return limit == 0 ? SIZE_MAX : limit / part / worker->core->count;
}

/* The same for buffers that every turn uses: too few of them cost system calls and page faults. */
static size_t turn_share_of(const struct gf_worker *worker, uint32_t part)
{
    size_t size = gf_lesser(share_of(worker, TURN_PART), TURN_SIZE);

    return size > share_of(worker, part) ? size : share_of(worker, part);
}

static size_t freed_size(const struct gf_worker *worker, enum gf_memory_kind kind)
{
    size_t size = share_of(worker, kind == GF_MEMORY_DATA ? FREED_DATA_PART : FREED_PART);
    size_t size_max = kind == GF_MEMORY_DATA ? FREED_DATA_SIZE_MAX : FREED_SIZE_MAX;

    if (kind == GF_MEMORY_BUFFERS)
        size = turn_share_of(worker, FREED_PART);
    return size < FREED_SIZE_MIN ? FREED_SIZE_MIN : gf_lesser(size, size_max);
}

/* Blocks that were taken between the elements of a big value are alone on their pages once that is
 * gone. Each then frees a whole page, far more than the allocator counts, so it may keep
 * nothing. */
void gf_footprint_limit_allocator(struct gf_worker *worker)
{
    struct gf_maxmemory *memory = &worker->maxmemory;
    uint64_t limit = worker->settings.maxmemory;
    uint64_t usual = gf_footprint_usual_outside_size(worker) + limit / SPARSE_PART;

    memory->is_sparse = limit != 0 && (uint64_t)memory->outside > usual &&
                        (memory->is_sparse || memory->has_garbage);
    for (enum gf_memory_kind kind = 0; kind < GF_MEMORY_KINDS_COUNT; kind++) {
        bool keeps_none = memory->is_sparse && (kind == GF_MEMORY_DATA || memory->has_garbage);

        gf_memory_keep(kind, keeps_none ? 1 : freed_size(worker, kind));
    }
}

static void receives_limit(const struct gf_worker *worker, size_t size)
{
    struct gf_driver *driver = worker->core->driver;

    if (driver->ops->recv_limit)
        driver->ops->recv_limit(driver, size);
}

void gf_footprint_narrow_receives(struct gf_worker *worker)
{
    receives_limit(worker, 0);
}

void gf_footprint_apply(struct gf_worker *worker)
{
    receives_limit(worker, turn_share_of(worker, RECEIVE_PART));
    worker->memory_hooks->limit_log(worker, share_of(worker, LOG_PART));
    gf_footprint_limit_allocator(worker);
}

size_t gf_footprint_requests_size(const struct gf_worker *worker)
{
    return share_of(worker, REQUESTS_PART);
}

/* Bytes between maxmemory and the limit of the container, or the memory of the machine. */
static uint64_t margin_size(const struct gf_worker *worker)
{
    uint64_t size = worker->server->memory_size;

    return size == 0 ? UINT64_MAX : gf_less(size, worker->settings.maxmemory);
}

int64_t gf_footprint_copied_size_max(const struct gf_worker *worker)
{
    return (int64_t)gf_lesser(worker->settings.maxmemory / COPIED_PART_MAX,
                              margin_size(worker) / COPIED_MARGIN_PART);
}

/* The copies count once more, for the result that the command makes of them. */
bool gf_footprint_allows_copies(const struct gf_worker *worker, int64_t size)
{
    int64_t memory_size = (int64_t)worker->server->memory_size;

    return memory_size == 0 || size <= (int64_t)SMALL_COPIES_SIZE ||
           gf_server_memory(worker->server) + size <= memory_size - memory_size / UNBOOKED_PART;
}

int64_t gf_footprint_copied_size(const struct gf_worker *worker)
{
    const struct gf_server *server = worker->server;
    int64_t size_max = gf_footprint_copied_size_max(worker);
    int64_t size = 0;

    for (uint16_t core = 0; core < server->cores_count && worker->layout.splits_keys; core++)
        size += atomic_load_explicit(&server->workers[core].maxmemory.copied, memory_order_relaxed);
    return size < size_max ? size : size_max;
}

int64_t gf_footprint_pinned_size(const struct gf_worker *worker)
{
    if (!worker->layout.splits_keys || worker->heap->pinned == 0 ||
        worker->maxmemory.evictor.policy == GF_NOEVICTION)
        return 0;
    return (int64_t)(worker->settings.maxmemory / PINNED_PART);
}
