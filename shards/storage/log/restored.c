/* Keeps a first start from evicting restored keys. See restored.h. */
#include "shards/storage/log/restored.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/alloc.h"
#include "core/error.h"
#include "core/log.h"
#include "shards/server.h"
#include "shards/storage/log/small_files.h"
#include "shards/storage/memory/reclaim.h"
#include "shards/worker.h"

static bool has_file(const struct gf_worker *worker)
{
    return gf_small_file_read(worker->core->driver, worker->settings.dir, GF_RESTORED_FILE, NULL) ==
           GF_OK;
}

bool gf_restored_is_at_risk(const struct gf_worker *worker)
{
    return worker->settings.maxmemory != 0 && worker->settings.maxmemory_policy != GF_NOEVICTION &&
           has_file(worker);
}

/* The replay has kept up with sending values to disk, and more can go. */
static bool is_spilling(const struct gf_worker *worker)
{
    return gf_pressure_may_spill(worker) &&
           (uint64_t)gf_server_memory_of(worker->server, GF_MEMORY_DATA) <=
               worker->settings.maxmemory;
}

void gf_restored_check(struct gf_worker *worker)
{
    char reason[GF_LOG_LINE_MAX];

    if (!gf_restored_is_at_risk(worker))
        return;
    while (gf_reclaim_garbage(worker) || gf_reclaim_pages(worker))
        continue;
    gf_maxmemory_tick(worker);
    /* Each core answers for its own keys, which the tick has counted. */
    if (atomic_load(&worker->maxmemory.keys) == 0 || gf_maxmemory_free_size(worker) > 0 ||
        (worker->cold && is_spilling(worker)))
        return;
    snprintf(reason, sizeof(reason),
             "maxmemory is too small for the %" PRId64 " MB of restored keys, and some would be "
             "evicted. Keys that have expired since the backup count, too. Raise it, or restore "
             "into a running cluster. To let keys go, remove the "
             "file `" GF_RESTORED_FILE "` from the data directory",
             gf_server_memory_of(worker->server, GF_MEMORY_DATA) >> 20);
    gf_durable_give_up(worker, reason);
}

void gf_restored_accept(const struct gf_worker *worker)
{
    if (has_file(worker)) /* if it stays, the next start checks again */
        (void)gf_small_file_remove(worker->core->driver, worker->settings.dir, GF_RESTORED_FILE);
}
