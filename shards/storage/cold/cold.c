/* Puts the room together, and knows which keyspaces a core has. See cold.h. */
#include "shards/storage/cold/cold.h"

#include <stdio.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "modules/hashes/hashes.h"
#include "modules/keyspace/heap.h"
#include "shards/base/stats/bounds.h"
#include "shards/server.h"
#include "shards/storage/cold/state.h"
#include "shards/storage/memory/background.h"
#include "shards/worker.h"

#define FILE_SIZE_MIN (1u << 20)
#define VALUE_SIZE_MIN 128u /* a smaller one is not worth a read */
#define RETRY_TICKS 10u
#define SPACE_TRIES 40u /* two seconds in all */
#define SPACE_REST_NS 50000000u

struct gf_keyspace *const *gf_cold_databases(const struct gf_worker *worker, uint16_t partition,
                                             uint32_t form)
{
    struct gf_keyspace *const *const *arriving = worker->background->included;
    const struct gf_partition *it;

    if (worker->server->router.owners[partition] != worker->core->id)
        return NULL;
    it = form <= 1 ? gf_cold_offered(worker, partition, form == 0) : NULL;
    if (it)
        return it->databases;
    if (!gf_locks_let_tidy(&worker->locks, partition) ||
        worker->partitions[partition]->owner != worker->core->id)
        return NULL;
    if (form > 1)
        return arriving ? arriving[partition] : NULL;
    it = form == 0 ? worker->partitions[partition]
                   : worker->memory_hooks->followed(worker, partition);
    return it ? it->databases : NULL;
}

uint32_t gf_cold_database_of(const struct gf_worker *worker, uint16_t partition,
                             const struct gf_keyspace *keyspace)
{
    for (uint32_t form = 0; form < GF_COLD_FORMS; form++) {
        struct gf_keyspace *const *databases = gf_cold_databases(worker, partition, form);

        for (uint32_t db = 0; databases && db < worker->settings.databases; db++) {
            if (databases[db] == keyspace)
                return db;
        }
    }
    return UINT32_MAX;
}

struct gf_cold *gf_cold_here(void)
{
    return gf_worker_of(gf_core_here())->cold;
}

struct gf_cold_key gf_cold_key_of(const struct gf_worker *worker, struct gf_bytes key)
{
    struct gf_cold_key it = {
        .hash = gf_keyspace_hash(worker->server->hash_seed, key),
        .partition = (uint16_t)gf_router_partition(&worker->server->router, key),
    };

    it.is_free = gf_cold_key_is_free(worker, it.partition, it.hash);
    return it;
}

void gf_cold_poke(struct gf_cold *cold)
{
    gf_core_defer_once(cold->worker->core, GF_PHASE_WORK, &cold->work);
}

static void cold_work_done(struct gf_op *op, int result)
{
    struct gf_cold *cold = gf_container(op, struct gf_cold, work);

    (void)result; /* always GF_OK */
    if (cold->is_leaving)
        return;
    (void)gf_cold_guests_leave(cold);
    gf_cleaner_step(cold);
    (void)gf_long_value_write(cold);
    gf_warming_step(cold);
    if (cold->worker->settings.cold_eager && cold->file.writing_count == 0)
        gf_cold_file_flush(&cold->file);
    if (cold->is_awaited) {
        cold->is_awaited = false;
        gf_background_poke(cold->worker);
    }
}

static void file_written(struct gf_worker *worker)
{
    gf_cold_poke(worker->cold);
}

void gf_cold_tick(struct gf_worker *worker)
{
    struct gf_cold *cold = worker->cold;

    if (!cold || cold->is_leaving)
        return;
    if (++cold->ticks % RETRY_TICKS == 0)
        gf_cold_file_retry(&cold->file);
    cold->cleaner.idle_live_size = cold->cleaner.filled_size = 0;
    cold->warming.spent_size = 0;
    gf_extent_cache_tick(cold);
    gf_spill_tick(cold);
    gf_stall_tick(cold);
    gf_cold_poke(cold);
}

bool gf_cold_is_short(struct gf_worker *worker)
{
    return worker->shutdown.since_ms == 0 && gf_maxmemory_is_far_over(worker);
}

/* The background sends nothing out while there is garbage, which the caller may hold up. */
bool gf_cold_room_is_coming(struct gf_worker *worker)
{
    enum gf_spill spill;

    if (!gf_stall_may_wait_for_node(worker->cold))
        return false;
    if (!worker->maxmemory.has_garbage)
        return gf_pressure_may_spill(worker);
    spill = gf_cold_spill(worker, 0);
    /* A search that is held up may wait for the caller's own locks. */
    return spill == GF_SPILL_DONE || (spill == GF_SPILL_BUSY && worker->maxmemory.may_spill);
}

uint64_t gf_cold_live_size(const struct gf_worker *worker)
{
    return worker->cold
               ? atomic_load_explicit(&worker->cold->file.store.live_size, memory_order_relaxed)
               : 0;
}

uint64_t gf_cold_room_size(const struct gf_worker *worker)
{
    uint64_t live_size = gf_cold_live_size(worker);
    uint64_t size_max =
        worker->cold ? gf_cold_file_size(&worker->cold->file) / 100 * GF_COLD_FULL_PERCENT : 0;

    return size_max > live_size ? size_max - live_size : 0;
}

struct gf_cold_figures gf_cold_figures_of(const struct gf_worker *worker)
{
    const struct gf_cold *cold = worker->cold;
    struct gf_cold_figures figures = {0};

    if (!cold)
        return figures;
    gf_cold_file_lock(&cold->file);
    figures = cold->counts;
    gf_cold_file_unlock(&cold->file);
    figures.keys = atomic_load(&cold->file.store.keys_count);
    figures.keys_size = gf_stubs_size(&cold->file.store);
    figures.file_size = gf_cold_file_size(&cold->file);
    figures.live_size = gf_cold_live_size(worker);
    figures.writes = cold->file.writes;
    figures.written_size = cold->file.written_size;
    figures.write_errors = cold->file.write_errors;
    return figures;
}

void gf_cold_figures_reset(struct gf_worker *worker)
{
    struct gf_cold *cold = worker->cold;

    if (!cold)
        return;
    gf_cold_file_lock(&cold->file);
    cold->counts = (struct gf_cold_figures){0};
    gf_cold_file_unlock(&cold->file);
    cold->file.writes = cold->file.written_size = cold->file.write_errors = 0;
}

const char *gf_cold_folder(const struct gf_settings *settings)
{
    if (settings->cold_size == 0 || settings->cluster_witness)
        return NULL;
    return settings->cold_dir[0] ? settings->cold_dir : settings->dir;
}

/* It waits a little, because the kernel frees the files of a killed server after its end. */
int gf_cold_check(const struct gf_settings *settings, struct gf_driver *driver, char *why,
                  size_t why_size)
{
    const char *folder = gf_cold_folder(settings);
    uint64_t free_size = 0;
    int error;

    if (!folder)
        return GF_OK;
    error = driver->ops->dir_make(driver, folder);
    for (uint32_t tries = 0; error == GF_OK && tries < SPACE_TRIES; tries++) {
        if (tries > 0 && driver->ops->sleep)
            driver->ops->sleep(driver, SPACE_REST_NS);
        error = driver->ops->disk_free(driver, folder, &free_size);
        if (error == GF_OK && free_size >= settings->cold_size)
            return GF_OK;
    }
    if (error != GF_OK) {
        (void)snprintf(why, why_size, "cold-dir: cannot use %s: %s", folder,
                       error == GF_EEXIST ? "it is no directory" : gf_error_text(error));
        return error;
    }
    (void)snprintf(why, why_size,
                   "cold-size: %llu MB do not fit into %s, which has %llu MB free; lower it, or "
                   "choose another disk with --cold-dir",
                   (unsigned long long)(settings->cold_size >> 20), folder,
                   (unsigned long long)(free_size >> 20));
    return GF_ENOSPACE;
}

struct gf_fetch *gf_cold_rewrite_fetch(const struct gf_worker *worker)
{
    return worker->cold ? &worker->cold->rewrite : NULL;
}

int gf_cold_open(struct gf_worker *worker, char *why, size_t why_size)
{
    const struct gf_settings *settings = &worker->settings;
    const char *folder = gf_cold_folder(settings);
    uint64_t size = settings->cold_size / worker->core->count;
    struct gf_cold *cold;
    int error;

    if (!folder)
        return GF_OK;
    if (size < FILE_SIZE_MIN) {
        (void)snprintf(why, why_size, "cold-size: must be at least %umb, which is 1mb a core",
                       worker->core->count);
        return GF_EINVAL;
    }
    cold = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*cold));
    cold->worker = cold->file.worker = worker;
    cold->file.written = file_written;
    error = gf_cold_file_open(&cold->file, folder, size);
    if (error != GF_OK) {
        (void)snprintf(why, why_size, "cold-size: cannot allocate %llu MB in %s: %s",
                       (unsigned long long)(settings->cold_size >> 20), folder,
                       gf_error_text(error));
        gf_free(GF_MEMORY_OTHER, cold);
        return error;
    }
    cold->file.store.size_min = settings->cold_eager ? 0 : VALUE_SIZE_MIN;
    cold->file.store.deadlines_of = gf_hash_deadlines;
    cold->file.store.warm = gf_warming_add_stub;
    cold->work.done = cold_work_done;
    cold->fetched.never_shrinks = true;
    gf_list_init(&cold->queues[0]);
    gf_list_init(&cold->queues[1]);
    gf_list_init(&cold->complete);
    gf_list_init(&cold->offers);
    gf_cold_load_init(cold);
    gf_extents_init(cold);
    gf_long_values_init(cold);
    worker->cold = cold;
    worker->heap->stubs = &cold->file.store;
    atomic_store(&worker->maxmemory.may_spill, true);
    atomic_store(&worker->maxmemory.ledger.file_full_size, gf_cold_room_size(worker));
    return GF_OK;
}

void gf_cold_leave(struct gf_worker *worker)
{
    if (worker->cold)
        worker->cold->is_leaving = true;
}

bool gf_cold_is_quiet(const struct gf_worker *worker)
{
    const struct gf_cold *cold = worker->cold;

    return !cold ||
           (cold->file.writing_count == 0 && cold->reading_count == 0 && !cold->cleaner.is_reading);
}

void gf_cold_close(struct gf_worker *worker)
{
    struct gf_cold *cold = worker->cold;

    if (!cold)
        return;
    GF_ASSERT(gf_cold_is_quiet(worker));
    GF_ASSERT(!cold->rewrite.reads);
    gf_warming_deinit(&cold->warming);
    gf_timer_stop(worker->core, &cold->cleaner.repeat);
    gf_core_defer_cancel(worker->core, &cold->work);
    gf_core_defer_cancel(worker->core, &cold->completing);
    gf_cold_load_deinit(cold);
    gf_long_values_deinit(cold);
    gf_extents_close(cold);
    gf_cold_file_close(&cold->file);
    gf_buf_deinit(&cold->payload);
    gf_free(GF_MEMORY_BUFFERS, cold->cleaner.read.data);
    gf_name_table_deinit(&cold->fetched);
    gf_extents_leave(cold);
    worker->heap->stubs = NULL;
    worker->cold = NULL;
}
