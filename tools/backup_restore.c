/* Writes the records of backup_chunks.h into one log for each core, with the server's own code. */
#include "tools/backup_restore.h"

#include <stdio.h>

#include "core/alloc.h"
#include "core/core.h"
#include "core/error.h"
#include "raft/segment.h"
#include "raft/wal.h"
#include "shards/base/partitions/router.h"
#include "shards/base/settings/settings.h"
#include "shards/storage/log/datadir.h"
#include "tools/backup_chunks.h"
#include "tools/client.h"

#define SEGMENT_SIZE (8u << 20)
#define BATCH_SIZE (2u << 20) /* bytes that one log collects for a write */
#define LAYOUT 1

struct log {
    struct gf_wal_owner owner;
    struct gf_wal *wal; /* owned */
    bool is_open;
};

struct backup_restore {
    struct backup_chunks chunks;
    const struct backup_chunks *source; /* of the records: those chunks, or the caller's */
    char dir[GF_DATADIR_PATH_MAX / 2];
    struct gf_core core;
    struct gf_core *peers[1];
    struct gf_router router; /* zeroed until the first record */
    struct log logs[GF_CORES_MAX];
};

/* ---- one log --------------------------------------------------------------------------------- */

static int log_record(struct gf_wal_owner *owner, const struct gf_record *record)
{
    (void)owner;
    (void)record;
    return GF_EEXIST;
}

static void log_failed(struct gf_wal_owner *owner, int error, const char *reason)
{
    (void)owner;
    client_fail(CLIENT_FAILED, "the data directory cannot be written: %s",
                reason ? reason : gf_error_text(error));
}

static void log_opened(struct gf_wal_owner *owner, int error, const char *reason)
{
    if (error != GF_OK)
        log_failed(owner, error, reason);
    gf_container(owner, struct log, owner)->is_open = true;
}

static void log_durable(struct gf_wal_owner *owner)
{
    (void)owner; /* log_write looks by itself */
}

static void log_stalled(struct gf_wal_owner *owner)
{
    log_failed(owner, GF_ENOSPACE, NULL);
}

static void log_open(struct backup_restore *restore, uint16_t core)
{
    struct log *log = &restore->logs[core];
    char dir[GF_DATADIR_PATH_MAX];
    const struct gf_wal_options options = {.dir = dir,
                                           .node = restore->source->node,
                                           .segment_size = SEGMENT_SIZE,
                                           .version = GF_SEGMENT_VERSION};

    gf_datadir_log(restore->dir, LAYOUT, core, dir);
    log->owner = (struct gf_wal_owner){.record = log_record,
                                       .opened = log_opened,
                                       .durable = log_durable,
                                       .failed = log_failed,
                                       .stalled = log_stalled};
    log->wal = gf_wal_open(&restore->core, &options, &log->owner);
    while (!log->is_open)
        gf_core_turn(&restore->core, true);
}

static void log_write(struct gf_core *core, struct gf_wal *wal)
{
    gf_wal_write(wal);
    while (gf_wal_waiting(wal) > 0 || gf_wal_busy(wal))
        gf_core_turn(core, true);
}

/* ---- the directory --------------------------------------------------------------------------- */

void backup_restore_record(struct backup_restore *restore, const struct gf_record *record)
{
    const struct gf_archive_origin *origin = &restore->source->origin;
    struct gf_router *router = &restore->router;
    struct gf_wal *wal;

    if (!router->owners) {
        gf_router_init(router, origin->partitions_count, origin->cores_count);
        for (uint16_t core = 0; core < router->cores_count; core++)
            log_open(restore, core);
    }
    wal = restore->logs[router->owners[record->group]].wal;
    gf_wal_append(wal, record);
    if (gf_wal_waiting(wal) >= BATCH_SIZE)
        log_write(&restore->core, wal);
}

static void record_write(struct backup_chunks *chunks, const struct gf_record *record)
{
    backup_restore_record(gf_container(chunks, struct backup_restore, chunks), record);
}

static void datadir_write(struct backup_restore *restore)
{
    const struct gf_archive_origin *origin = &restore->source->origin;
    const struct gf_settings settings = {.dir = restore->dir};
    const struct gf_datadir datadir = {.node = restore->source->node,
                                       .partitions = origin->partitions_count,
                                       .cores = origin->cores_count,
                                       .hash_seed = origin->hash_seed,
                                       .layout = LAYOUT,
                                       .is_standalone = origin->is_standalone,
                                       .has_logs = true};
    char why[512];

    if (gf_datadir_change(&settings, &datadir, restore->core.driver, why, sizeof(why)) != GF_OK)
        client_fail(CLIENT_FAILED, "%s", why);
}

static void must_read(int error)
{
    if (error != GF_OK)
        client_fail(CLIENT_FAILED, "%s", backup_chunks_why(error));
}

struct backup_restore *backup_restore_open(const struct backup_restore_options *options)
{
    struct backup_restore *restore =
        gf_alloc_aligned(GF_MEMORY_OTHER, sizeof(*restore), GF_CACHE_LINE);
    const struct gf_driver_options driver_options = {.queue_size = 64};
    struct gf_driver *driver = options->driver;
    struct gf_core *core = &restore->core;

    *restore = (struct backup_restore){
        .chunks = {.record = record_write, .without_settings = options->without_settings},
        .source = options->source ? options->source : &restore->chunks,
        .peers = {core}};
    if (snprintf(restore->dir, sizeof(restore->dir), "%s", options->dir) >=
        (int)sizeof(restore->dir))
        client_fail(CLIENT_USAGE, "the path of the data directory is too long");
    if (gf_core_init(core, 0, 1, restore->peers) != GF_OK ||
        (!driver && gf_driver_epoll_create(&driver_options, &driver) != GF_OK))
        client_fail(CLIENT_FAILED, "the system gives no event queue");
    core->driver = driver;
    gf_core_enter(core);
    while (restore->chunks.node == 0)
        core->driver->ops->random(core->driver, &restore->chunks.node, sizeof(uint64_t));
    return restore;
}

void backup_restore_chunk(struct backup_restore *restore, struct gf_bytes chunk)
{
    must_read(backup_chunks_add(&restore->chunks, chunk));
}

bool backup_restore_finish(struct backup_restore *restore)
{
    bool was_linked;

    if (restore->source == &restore->chunks)
        must_read(backup_chunks_finish(&restore->chunks));
    for (uint16_t core = 0; core < restore->router.cores_count; core++) {
        log_write(&restore->core, restore->logs[core].wal);
        gf_wal_close(restore->logs[core].wal);
    }
    datadir_write(restore);
    was_linked = restore->source->link.size > 0;
    backup_chunks_deinit(&restore->chunks);
    gf_router_deinit(&restore->router);
    gf_core_deinit(&restore->core);
    gf_core_enter(NULL);
    gf_free(GF_MEMORY_OTHER, restore);
    return was_linked;
}
