/* Client-side caching on the key's core: a change sends invalidations to the readers' cores. */
#include "shards/execution/pubsub/tracking.h"

#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "modules/registry.h"
#include "shards/execution/pubsub/barrier.h"
#include "shards/execution/pubsub/pubsub.h"
#include "shards/server.h"
#include "shards/worker.h"

#define EVICTIONS_MAX 10000u /* keys that a tick makes its clients forget, at most  */

static void tracked_free(struct gf_partition *partition, struct gf_tracked *tracked)
{
    gf_key_table_remove(&partition->tracked, &tracked->node);
    partition->tracked_items -= tracked->readers_count;
    gf_free(GF_MEMORY_OTHER, tracked->readers);
    gf_free(GF_MEMORY_OTHER, tracked);
}

/* ---- telling ------------------------------------------------------------------------------- */

/* The readers of one core, as their ids behind each other. */
static void invalidate_on_core(struct gf_worker *worker, const struct gf_tracked *tracked,
                               uint16_t core, uint64_t writer)
{
    struct gf_bytes key = tracked->node.key;
    struct gf_publication *publication;
    uint64_t *clients;
    uint32_t count = 0;

    for (uint32_t i = 0; i < tracked->readers_count; i++)
        count += tracked->readers[i].core == core;
    if (count == 0)
        return;
    publication = gf_publication_create(worker, GF_PUBLICATION_INVALIDATE, core,
                                        count * sizeof(*clients) + key.size);
    if (!publication)
        return;
    clients = (uint64_t *)(void *)publication->bytes;
    for (uint32_t i = 0; i < tracked->readers_count; i++) {
        if (tracked->readers[i].core == core)
            *clients++ = tracked->readers[i].client;
    }
    publication->message =
        (struct gf_bytes){.data = publication->bytes, .size = count * sizeof(*clients)};
    publication->channel = (struct gf_bytes){.data = (char *)clients, .size = key.size};
    if (key.size > 0)
        memcpy(clients, key.data, key.size);
    gf_barrier_note(worker, publication, writer);
    gf_publication_start(worker, publication);
}

static void invalidate(struct gf_worker *worker, struct gf_partition *partition,
                       struct gf_tracked *tracked, uint64_t writer)
{
    for (uint16_t core = 0; core < worker->core->count; core++)
        invalidate_on_core(worker, tracked, core, writer);
    tracked_free(partition, tracked);
}

static void broadcast(struct gf_worker *worker, const struct gf_event *event)
{
    struct gf_bytes key = event->key;
    struct gf_publication *publication =
        gf_publication_create(worker, GF_PUBLICATION_BCAST, GF_ALL_CORES, key.size);

    if (!publication)
        return;
    if (key.size > 0)
        memcpy(publication->bytes, key.data, key.size);
    publication->channel = (struct gf_bytes){.data = publication->bytes, .size = key.size};
    gf_barrier_note(worker, publication, event->client);
    publication->db = event->db;
    gf_publication_start(worker, publication);
}

static bool any_core_has(const struct gf_worker *worker, bool bcast)
{
    for (uint16_t core = 0; core < worker->core->count; core++) {
        const struct gf_audience *audience = &worker->server->workers[core].audience;

        if (atomic_load_explicit(bcast ? &audience->bcast_trackers : &audience->trackers,
                                 memory_order_seq_cst) > 0)
            return true;
    }
    return false;
}

static void tracking_take(struct gf_event_sink *sink, const struct gf_event *event)
{
    struct gf_worker *worker = gf_container(sink, struct gf_trackings, sink)->worker;
    const struct gf_server *server = worker->server;
    struct gf_partition *partition =
        worker->partitions[gf_router_partition(&server->router, event->key)];

    if (partition->tracked.count > 0) {
        struct gf_key_node *found = gf_key_table_find(
            &partition->tracked, 0, gf_keyspace_hash(server->hash_seed, event->key), event->key);

        if (found)
            invalidate(worker, partition, gf_container(found, struct gf_tracked, node),
                       event->client);
    }
    if (any_core_has(worker, true))
        broadcast(worker, event);
}

/* The table is not empty. */
static struct gf_tracked *tracked_from(const struct gf_partition *partition, uint32_t *bucket)
{
    return gf_container(gf_key_table_at(&partition->tracked, bucket), struct gf_tracked, node);
}

static void forget_all(struct gf_partition *partition)
{
    for (uint32_t bucket = 0; partition->tracked.count > 0;)
        tracked_free(partition, tracked_from(partition, &bucket));
}

/* Told for every partition and database of a command; one null is enough for all of them. */
static void tracking_cleared(struct gf_event_sink *sink, struct gf_partition *partition,
                             uint32_t db)
{
    struct gf_worker *worker = gf_container(sink, struct gf_trackings, sink)->worker;
    struct gf_publication *publication;

    (void)db;
    forget_all(partition);
    if (worker->tracking->flush_seed == worker->seed || !any_core_has(worker, false))
        return;
    worker->tracking->flush_seed = worker->seed; /* every command draws a new one */
    publication = gf_publication_create(worker, GF_PUBLICATION_FLUSH, GF_ALL_CORES, 0);
    if (!publication)
        return;
    gf_barrier_note(worker, publication, worker->events.client);
    gf_publication_start(worker, publication);
}

static void tracking_swapped(struct gf_event_sink *sink, struct gf_partition *partition, uint32_t a,
                             uint32_t b)
{
    (void)b;
    tracking_cleared(sink, partition, a);
}

/* ---- limits and life ----------------------------------------------------------------------- */

uint64_t gf_tracking_keys(const struct gf_worker *worker)
{
    uint64_t count = 0;

    for (uint32_t i = 0; i < worker->owned_count; i++) {
        const struct gf_partition *partition = worker->partitions[worker->owned[i]];

        if (partition->owner == worker->core->id)
            count += partition->tracked.count;
    }
    return count;
}

uint64_t gf_tracking_items(const struct gf_worker *worker)
{
    uint64_t count = 0;

    for (uint32_t i = 0; i < worker->owned_count; i++) {
        const struct gf_partition *partition = worker->partitions[worker->owned[i]];

        if (partition->owner == worker->core->id)
            count += partition->tracked_items;
    }
    return count;
}

/* Up to `excess` keys are forgotten, their readers told. From any partition on. */
static void evict(struct gf_worker *worker, uint64_t excess)
{
    uint64_t seed = worker->core->turns;
    uint32_t start = (uint32_t)(gf_random_next(&seed) % worker->owned_count);
    uint32_t bucket = (uint32_t)gf_random_next(&seed);

    for (uint32_t i = 0; i < worker->owned_count && excess > 0; i++) {
        uint16_t id = worker->owned[(start + i) % worker->owned_count];
        struct gf_partition *partition = worker->partitions[id];

        if (partition->owner != worker->core->id)
            continue;
        for (; partition->tracked.count > 0 && excess > 0; excess--)
            invalidate(worker, partition, tracked_from(partition, &bucket), 0);
    }
}

void gf_tracking_tick(struct gf_worker *worker)
{
    uint64_t limit = worker->settings.tracking_table_max_keys;
    /* The sink wants changes as soon as a key is tracked. */
    uint64_t count = worker->tracking->sink.wanted != 0 ? gf_tracking_keys(worker) : 0;
    bool wanted = count > 0 || any_core_has(worker, true);

    gf_events_want(&worker->events, &worker->tracking->sink, wanted ? GF_EVENT_CHANGED : 0);
    if (limit == 0)
        return;
    limit = limit / worker->core->count > 0 ? limit / worker->core->count : 1;
    if (count > limit)
        evict(worker, count - limit < EVICTIONS_MAX ? count - limit : EVICTIONS_MAX);
}

void gf_tracking_init(struct gf_worker *worker)
{
    struct gf_trackings *trackings = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*trackings));

    worker->tracking = trackings;
    worker->readers.sink = &trackings->sink;
    trackings->worker = worker;
    trackings->sink = (struct gf_event_sink){
        .wanted_lent = GF_EVENT_CHANGED,
        .take = tracking_take,
        .cleared = tracking_cleared,
        .swapped = tracking_swapped,
    };
    gf_list_init(&trackings->list);
    gf_list_init(&trackings->undelivered);
    gf_list_init(&trackings->detained);
    gf_events_add(&worker->events, &trackings->sink);
}

void gf_tracking_deinit(struct gf_worker *worker)
{
    GF_ASSERT(gf_list_empty(&worker->tracking->list));
    GF_ASSERT(worker->tracking->clients.count == 0);
    GF_ASSERT(worker->tracking->targets.count == 0);
    for (uint32_t i = 0; i < worker->owned_count; i++)
        forget_all(worker->partitions[worker->owned[i]]);
    gf_events_remove(&worker->events, &worker->tracking->sink);
    gf_free(GF_MEMORY_OTHER, worker->tracking);
    worker->tracking = NULL;
}
