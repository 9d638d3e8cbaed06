/* A sink of key events that notes the core's logical clock. See stamps.h. */
#include "shards/execution/txn/stamps.h"

#include "core/alloc.h"
#include "core/core.h"
#include "shards/server.h"
#include "shards/worker.h"

#define KEY_STAMPS 8192u /* a power of two */
#define IDLE_NS 1000000000u

/* A place knows which of its keys has changed last. So a false alarm needs changes of two other
 * keys there, and a hot key raises none for its neighbours. */
struct gf_key_stamp {
    uint64_t stamp;
    uint32_t tag; /* the high half of that key's hash */
    uint32_t gap; /* the stamps of all other keys are lower by at least so much */
};

static uint64_t stamp_of(const struct gf_stamps *stamps, uint64_t hash)
{
    const struct gf_key_stamp *place = &stamps->keys[hash % KEY_STAMPS];

    return place->tag == hash >> 32 ? place->stamp : place->stamp - place->gap;
}

static struct gf_worker *worker_of(struct gf_event_sink *sink)
{
    return gf_container(sink, struct gf_worker, stamps.sink);
}

void gf_stamps_note_partition(struct gf_worker *worker, uint16_t partition)
{
    struct gf_stamps *stamps = &worker->stamps;

    if (stamps->keys && !stamps->knows_keys)
        stamps->partitions[partition] = stamps->last = stamps->advanced;
}

void gf_stamps_note_keys(struct gf_worker *worker, const uint64_t *hashes, uint32_t count)
{
    struct gf_stamps *stamps = &worker->stamps;

    for (uint32_t i = 0; i < count && stamps->keys; i++) {
        struct gf_key_stamp *place = &stamps->keys[hashes[i] % KEY_STAMPS];
        uint32_t tag = (uint32_t)(hashes[i] >> 32);
        uint64_t now = stamps->last = stamps->advanced;
        uint64_t gap = now - place->stamp + (place->tag == tag ? place->gap : 0);

        *place = (struct gf_key_stamp){now, tag, gap < UINT32_MAX ? (uint32_t)gap : UINT32_MAX};
    }
}

static void key_changed(struct gf_event_sink *sink, const struct gf_event *event)
{
    struct gf_worker *worker = worker_of(sink);
    uint64_t hash = gf_keyspace_hash(worker->server->hash_seed, event->key);

    gf_stamps_note_keys(worker, &hash, 1);
}

static void database_cleared(struct gf_event_sink *sink, struct gf_partition *partition,
                             uint32_t db)
{
    (void)db;
    gf_stamps_note_partition(worker_of(sink), partition->id);
}

static void databases_swapped(struct gf_event_sink *sink, struct gf_partition *partition,
                              uint32_t a, uint32_t b)
{
    (void)b;
    database_cleared(sink, partition, a);
}

static void stamps_use(struct gf_worker *worker)
{
    struct gf_stamps *stamps = &worker->stamps;

    stamps->used_ns = worker->core->now_ns;
    if (stamps->keys)
        return;
    stamps->sink = (struct gf_event_sink){
        .take = key_changed, .cleared = database_cleared, .swapped = databases_swapped};
    stamps->keys = gf_alloc_zero(GF_MEMORY_OTHER, KEY_STAMPS * sizeof(*stamps->keys));
    stamps->partitions =
        gf_alloc_zero(GF_MEMORY_OTHER, worker->server->router.partitions_count * sizeof(uint64_t));
    stamps->first = stamps->last = stamps->advanced;
    gf_events_add(&worker->events, &stamps->sink);
    gf_events_want(&worker->events, &stamps->sink, GF_EVENT_CHANGED);
}

uint64_t gf_stamps_advance(struct gf_worker *worker)
{
    stamps_use(worker);
    return ++worker->stamps.advanced;
}

/* A follower applies its leader's changes without events. */
bool gf_stamps_are_below(struct gf_worker *worker, const uint16_t *partitions,
                         const uint64_t *hashes, uint32_t count, uint64_t stamp)
{
    const struct gf_stamps *stamps = &worker->stamps;

    if (worker->view.role != GF_ROLE_LEADER)
        return false;
    stamps_use(worker);
    for (uint32_t i = 0; i < count && stamps->last >= stamp; i++) {
        if (stamp_of(stamps, hashes[i]) >= stamp || stamps->partitions[partitions[i]] >= stamp)
            return false;
    }
    return stamps->first < stamp;
}

void gf_stamps_tick(struct gf_worker *worker)
{
    if (worker->core->now_ns - worker->stamps.used_ns > IDLE_NS)
        gf_stamps_stop(worker);
}

void gf_stamps_stop(struct gf_worker *worker)
{
    struct gf_stamps *stamps = &worker->stamps;

    if (!stamps->keys)
        return;
    gf_events_remove(&worker->events, &stamps->sink);
    gf_free(GF_MEMORY_OTHER, stamps->keys);
    gf_free(GF_MEMORY_OTHER, stamps->partitions);
    stamps->keys = NULL;
}
