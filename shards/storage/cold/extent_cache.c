/* See extent_cache.h. */
#include "shards/storage/cold/extent_cache.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "shards/base/stats/bounds.h"
#include "shards/storage/cold/state.h"
#include "shards/worker.h"

#define ENTRIES_MAX 64u /* of the usual size; they are searched one by one */
#define MAXMEMORY_PART 32u
#define IDLE_TICKS 10u

struct entry {
    struct gf_link link;           /* gf_extent_cache.entries */
    struct gf_disk_extent *extent; /* a reference */
    struct gf_fetch fetch;         /* until it is read */
    char *record;                  /* owned; NULL until then */
    char *bytes;                   /* in it; NULL if they are lost */
    uint32_t pins;
    uint32_t used_ticks;
    bool is_for_rewrite;
};

static struct entry *entry_of(struct gf_link *link)
{
    return link ? gf_container(link, struct entry, link) : NULL;
}

static void entry_destroy(struct gf_extent_cache *cache, struct entry *entry)
{
    GF_ASSERT(entry->pins == 0);
    gf_list_remove(&entry->link);
    cache->size -= entry->extent->size;
    gf_fetch_end(&entry->fetch);
    gf_disk_extent_release(entry->extent);
    gf_free(GF_MEMORY_BUFFERS, entry->record);
    gf_free(GF_MEMORY_BUFFERS, entry);
}

/* It takes the record, so that the segment is not pinned. */
static void entry_fill(struct entry *entry, struct gf_cold_read *read)
{
    GF_ASSERT(!entry->record);
    entry->record = read->data;
    entry->bytes = read->error == GF_OK ? (char *)read->record.payload.data : NULL;
    read->data = NULL;
    gf_cold_read_release(read);
}

static void entry_fetched(struct gf_fetch *fetch)
{
    struct gf_cold_read *read = fetch->reads;

    read->references++; /* nobody looks for an extent's record */
    gf_fetch_hand_over(fetch);
    gf_fetch_end(fetch);
    entry_fill(gf_container(fetch, struct entry, fetch), read);
}

static void cache_trim(struct gf_cold *cold, uint64_t size_max)
{
    struct gf_extent_cache *cache = &cold->cache;
    struct entry *next;

    for (struct entry *it = entry_of(gf_list_peek_front(&cache->entries));
         it && (cache->size > size_max || cold->ticks - it->used_ticks > IDLE_TICKS); it = next) {
        next = entry_of(gf_list_next(&cache->entries, &it->link));
        if (it->pins == 0)
            entry_destroy(cache, it);
    }
}

/* A walk in each direction must fit, with what it reads ahead. */
static uint64_t cache_size_max(const struct gf_cold *cold, uint64_t extent_size)
{
    const struct gf_worker *worker = cold->worker;
    uint64_t size = gf_lesser(worker->settings.maxmemory / MAXMEMORY_PART / worker->core->count,
                              ENTRIES_MAX * cold->extents.store.size);
    uint64_t size_min = 2 * (GF_EXTENTS_AHEAD + 1) * extent_size;

    return size > size_min ? size : size_min;
}

/* Finds it, or begins to read it. */
static struct entry *entry_want(struct gf_cold *cold, struct gf_disk_extent *extent)
{
    struct gf_extent_cache *cache = &cold->cache;
    struct entry *it = entry_of(gf_list_peek_front(&cache->entries));

    while (it && it->extent != extent)
        it = entry_of(gf_list_next(&cache->entries, &it->link));
    if (it) {
        gf_list_remove(&it->link);
    } else {
        cache_trim(cold, cache_size_max(cold, extent->size));
        it = gf_alloc(GF_MEMORY_BUFFERS, sizeof(*it));
        *it = (struct entry){
            .extent = extent, .fetch.done = entry_fetched, .is_for_rewrite = cache->is_rewriting};
        gf_disk_extent_acquire(extent);
        cache->size += extent->size;
        gf_fetch_add_place(gf_extent_home(extent), &it->fetch, &extent->place);
        if (gf_fetch_start(cold->worker, &it->fetch))
            entry_fetched(&it->fetch);
    }
    it->used_ticks = cold->ticks;
    gf_list_push_back(&cache->entries, &it->link);
    return it;
}

bool gf_extent_read_ahead(struct gf_disk_extent *extent)
{
    return entry_want(gf_cold_here(), extent)->record != NULL;
}

static void pins_end(struct gf_stack_local *local)
{
    for (size_t i = 0; i < GF_COUNT(local->slots); i++) {
        if (local->slots[i])
            ((struct entry *)local->slots[i])->pins--;
        local->slots[i] = NULL;
    }
}

static void entry_await(struct gf_cold *cold, struct entry *entry)
{
    while (!entry->record && cold->rest && cold->rest(cold->worker, true))
        continue;
    if (entry->record)
        return;
    gf_fetch_end(&entry->fetch);
    entry_fill(entry, gf_cold_read_now(gf_extent_home(entry->extent), &entry->extent->place));
}

char *gf_extent_read(struct gf_disk_extent *extent, bool *ret_is_new)
{
    struct gf_cold *cold = gf_cold_here();
    struct gf_fiber *fiber = cold->worker->core->fiber;
    struct gf_stack_local *local = fiber ? gf_fiber_local(fiber) : &cold->cache.pinned;
    struct entry *entry = local->slots[0], *oldest = local->slots[1];

    if (entry && entry->extent == extent)
        return entry->bytes;
    entry = entry_want(cold, extent);
    entry->pins++;
    if (oldest)
        oldest->pins--;
    *local = (struct gf_stack_local){.slots = {entry, local->slots[0]}, .end = pins_end};
    *ret_is_new = true;
    entry_await(cold, entry);
    return entry->bytes;
}

void gf_cold_set_rewriting(struct gf_worker *worker, bool is_rewriting)
{
    if (worker->cold)
        worker->cold->cache.is_rewriting = is_rewriting;
}

/* Only the furthest may be missing, so that the next piece finds its extent. */
bool gf_cold_rewrite_awaits_extents(const struct gf_worker *worker)
{
    const struct gf_list *entries = worker->cold ? &worker->cold->cache.entries : NULL;
    uint32_t count = 0;

    for (const struct entry *it = entries ? entry_of(gf_list_peek_front(entries)) : NULL; it;
         it = entry_of(gf_list_next(entries, &it->link)))
        count += it->is_for_rewrite && !it->record;
    return count > 1;
}

void gf_extent_cache_tick(struct gf_cold *cold)
{
    pins_end(&cold->cache.pinned);
    cache_trim(cold, UINT64_MAX);
}

void gf_extent_cache_init(struct gf_cold *cold)
{
    gf_list_init(&cold->cache.entries);
}

void gf_extent_cache_deinit(struct gf_cold *cold)
{
    pins_end(&cold->cache.pinned);
    cache_trim(cold, 0);
    GF_ASSERT(gf_list_empty(&cold->cache.entries));
}
