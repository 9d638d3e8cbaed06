/* Writes extents, finds them by id, and frees them. See extents.h. */
#include "shards/storage/cold/extents.h"

#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "core/log.h"
#include "modules/keyspace/heap.h"
#include "modules/keyspace/stub.h"
#include "modules/lists/deque_paging.h"
#include "modules/streams/stream_paging.h"
#include "shards/base/stats/bounds.h"
#include "shards/storage/cold/state.h"
#include "shards/worker.h"

#define SEGMENT_EXTENTS_MIN 4u
#define MAXMEMORY_PART 512u /* for an extent of each core: a walk has several in memory */
#define SIZE_MIN (16u << 10)
#define OVERHEAD_SIZE (GF_COLD_HEADER_SIZE + sizeof(uint64_t))
#define LONG_PART 64u /* of maxmemory: a structure with less in memory is not relieved */
#define SHORT_PART 4u /* of maxmemory: with more free, none is */

struct gf_cold *gf_extent_home(const struct gf_disk_extent *extent)
{
    return gf_container(extent->store, struct gf_cold, extents.store);
}

static uintptr_t *slot_of(const struct gf_extents *extents, uint64_t id)
{
    GF_ASSERT(id < extents->slots.size / sizeof(uintptr_t));
    return (uintptr_t *)(void *)extents->slots.data + id;
}

/* Needs the lock. */
static uint64_t id_take(struct gf_extents *extents, struct gf_disk_extent *extent)
{
    uint64_t id = extents->free_id;
    uintptr_t next = 2 * (id + 1) + 1;

    if (id == extents->slots.size / sizeof(uintptr_t))
        gf_buf_add(&extents->slots, (struct gf_bytes){(const char *)&next, sizeof(next)});
    extents->free_id = *slot_of(extents, id) / 2;
    *slot_of(extents, id) = (uintptr_t)extent;
    extents->count++;
    return id;
}

static struct gf_cold_record record_of(const struct gf_disk_extent *extent, struct gf_bytes bytes)
{
    return (struct gf_cold_record){.key = {(const char *)&extent->id, sizeof(extent->id)},
                                   .payload = bytes,
                                   .is_extent = true};
}

struct gf_disk_extent *gf_extent_write(struct gf_cold *cold, struct gf_bytes bytes,
                                       size_t table_size)
{
    struct gf_disk_extent *extent = gf_alloc(GF_MEMORY_DATA, sizeof(*extent) + table_size);

    *extent = (struct gf_disk_extent){
        .references = 1, .size = (uint32_t)bytes.size, .store = &cold->extents.store};
    gf_cold_file_lock(&cold->file);
    extent->id = id_take(&cold->extents, extent);
    gf_cold_file_unlock(&cold->file);
    extent->place = gf_cold_file_append(&cold->file, record_of(extent, bytes));
    cold->counts.spilled_size += gf_stub_place_size(extent->place);
    return extent;
}

static struct gf_disk_extent *store_write(struct gf_bytes bytes, size_t table_size)
{
    struct gf_cold *cold = gf_cold_here();

    return gf_cold_file_state(cold) == GF_SPILL_DONE ? gf_extent_write(cold, bytes, table_size)
                                                     : NULL;
}

static void cold_release(struct gf_cold *cold)
{
    if (atomic_fetch_sub(&cold->extents.count, 1) > 1)
        return;
    gf_cold_file_deinit(&cold->file);
    gf_buf_deinit(&cold->extents.slots);
    gf_free(GF_MEMORY_OTHER, cold);
}

static void store_destroy(struct gf_disk_extent *extent)
{
    struct gf_cold *cold = gf_extent_home(extent);
    struct gf_extents *extents = &cold->extents;

    gf_cold_file_lock(&cold->file);
    if (!extents->is_closed)
        gf_cold_file_release(&cold->file, extent->place);
    *slot_of(extents, extent->id) = 2 * extents->free_id + 1;
    extents->free_id = extent->id;
    gf_cold_file_unlock(&cold->file);
    gf_free(GF_MEMORY_DATA, extent);
    cold_release(cold);
}

/* Needs the lock. NULL: the record is dead. An extent without references is about to be. */
static struct gf_disk_extent *extent_at(const struct gf_extents *extents, uint64_t id,
                                        uint64_t place)
{
    uintptr_t slot = *slot_of(extents, id);
    struct gf_disk_extent *extent = slot % 2 == 0 ? (struct gf_disk_extent *)slot : NULL;

    return extent && extent->place == place ? extent : NULL;
}

/* Another core may free the extent while its record is copied. */
void gf_extent_rescue(struct gf_cold *cold, uint64_t place, struct gf_cold_record record)
{
    struct gf_disk_extent *extent;
    uint64_t id, copy;

    memcpy(&id, record.key.data, sizeof(id));
    gf_cold_file_lock(&cold->file);
    extent = extent_at(&cold->extents, id, place);
    gf_cold_file_unlock(&cold->file);
    if (!extent)
        return;
    copy = gf_cold_file_append(&cold->file, record);
    gf_cold_file_lock(&cold->file);
    extent = extent_at(&cold->extents, id, place);
    if (extent)
        extent->place = copy;
    gf_cold_file_release(&cold->file, extent ? place : copy);
    gf_cold_file_unlock(&cold->file);
    cold->counts.cleaned_size += gf_stub_place_size(place);
}

/* ---- structures that no search can reach ----------------------------------------------------- */

uint64_t gf_extents_long_size(const struct gf_worker *worker)
{
    return worker->settings.maxmemory / LONG_PART;
}

/* It begins early: no search would find such a value, and the node would count as full. */
static bool is_short(struct gf_worker *worker)
{
    return worker->settings.maxmemory != 0 && worker->shutdown.since_ms == 0 &&
           gf_maxmemory_free_size(worker) < worker->settings.maxmemory / SHORT_PART;
}

/* false: more is to go, once the disk has caught up. */
static bool relieve(const struct gf_pager *pager, void *value, bool in_key)
{
    struct gf_cold *cold = gf_cold_here();
    struct gf_worker *worker = cold->worker;
    uint32_t ends_count = 0;

    while (cold->extents.store.size > 0 && ends_count < 2 &&
           pager->memory_size(value) > gf_extents_long_size(worker) && is_short(worker)) {
        enum gf_spill state = gf_cold_file_state(cold);

        if (state == GF_SPILL_DONE)
            ends_count += pager->page_out(value, &cold->extents.store) < 0;
        else if (state != GF_SPILL_BUSY || !gf_stall_may_wait_for_core(cold))
            return true;
        else if (!cold->rest || !cold->rest(worker, in_key))
            return false;
    }
    return true;
}

static void store_relieve(const struct gf_pager *pager, void *value)
{
    (void)relieve(pager, value, true);
}

bool gf_cold_relieve(struct gf_worker *worker, const struct gf_value *draft)
{
    const struct gf_pager *pager =
        worker->cold && draft->pointer ? worker->cold->file.store.pagers[draft->type] : NULL;

    return !pager || relieve(pager, draft->pointer, false);
}

void gf_cold_set_rest(struct gf_worker *worker, bool (*rest)(struct gf_worker *worker, bool in_key))
{
    worker->cold->rest = rest;
}

/* ---- start and end --------------------------------------------------------------------------- */

static void store_give_up(void)
{
    struct gf_core *core = gf_core_here();

    gf_log_line(GF_LOG_WARNING,
                "core %u: a part of a list or stream cannot be read: stopping. Check the disk of "
                "cold-dir",
                core->id);
    core->driver->ops->end(core->driver, 1);
}

/* With its header, a full extent fills whole blocks of the file. */
static size_t size_choose(const struct gf_cold *cold)
{
    const struct gf_worker *worker = cold->worker;
    uint64_t size =
        gf_lesser(cold->file.buffer_size, cold->file.segment_size / SEGMENT_EXTENTS_MIN);
    uint64_t share = worker->settings.maxmemory / MAXMEMORY_PART / worker->core->count;

    if (share > 0)
        size = gf_lesser(size, share > SIZE_MIN ? share : SIZE_MIN);
    return size / GF_FILE_BLOCK * GF_FILE_BLOCK - OVERHEAD_SIZE;
}

void gf_extents_init(struct gf_cold *cold)
{
    cold->extents.store = (struct gf_extent_store){
        .write = store_write,
        .destroy = store_destroy,
        .read = gf_extent_read,
        .read_ahead = gf_extent_read_ahead,
        .relieve = store_relieve,
        .give_up = store_give_up,
        .size = size_choose(cold),
        .size_max = cold->file.store.size_max,
    };
    cold->extents.count = 1;
    cold->file.store.pagers[GF_TYPE_LIST] = &gf_deque_pager;
    cold->file.store.pagers[GF_TYPE_STREAM] = &gf_stream_pager;
    gf_extent_cache_init(cold);
}

void gf_extents_close(struct gf_cold *cold)
{
    gf_extent_cache_deinit(cold);
    gf_cold_file_lock(&cold->file);
    cold->extents.is_closed = true;
    gf_cold_file_unlock(&cold->file);
}

void gf_extents_leave(struct gf_cold *cold)
{
    cold_release(cold);
}
