/* A sink of key events that notes the core's turn. See stamps.h. */
#include "shards/txn/stamps.h"

#include "core/alloc.h"
#include "core/core.h"
#include "shards/server.h"
#include "shards/worker.h"

#define KEY_STAMPS 8192u /* a power of two */
#define IDLE_NS 1000000000u

static uint64_t turn_now(const struct gf_worker *worker)
{
    return atomic_load_explicit(&worker->core->turns, memory_order_relaxed);
}

static struct gf_worker *worker_of(struct gf_event_sink *sink)
{
    return gf_container(sink, struct gf_worker, stamps.sink);
}

void gf_stamps_note_partition(struct gf_worker *worker, uint16_t partition)
{
    if (worker->stamps.turns)
        worker->stamps.turns[KEY_STAMPS + partition] = turn_now(worker);
}

static void key_changed(struct gf_event_sink *sink, const struct gf_event *event)
{
    struct gf_worker *worker = worker_of(sink);
    uint64_t hash = gf_keyspace_hash(worker->server->hash_seed, event->key);

    worker->stamps.turns[hash % KEY_STAMPS] = turn_now(worker);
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

static void stamps_start(struct gf_worker *worker)
{
    struct gf_stamps *stamps = &worker->stamps;
    size_t count = KEY_STAMPS + worker->server->router.partitions_count;

    *stamps = (struct gf_stamps){
        .sink = {.take = key_changed, .cleared = database_cleared, .swapped = databases_swapped},
        .turns = gf_alloc_zero(GF_MEMORY_OTHER, count * sizeof(*stamps->turns)),
        .first_turn = turn_now(worker),
    };
    gf_events_add(&worker->events, &stamps->sink);
    gf_events_want(&worker->events, &stamps->sink, GF_EVENT_CHANGED);
}

/* A follower applies its leader's changes without events. */
bool gf_stamps_are_before(struct gf_worker *worker, const uint16_t *partitions,
                          const uint64_t *hashes, uint32_t count, uint64_t turn)
{
    struct gf_stamps *stamps = &worker->stamps;

    if (worker->view.role != GF_ROLE_LEADER)
        return false;
    if (!stamps->turns)
        stamps_start(worker);
    stamps->used_ns = worker->core->now_ns;
    for (uint32_t i = 0; i < count; i++) {
        if (stamps->turns[hashes[i] % KEY_STAMPS] >= turn ||
            stamps->turns[KEY_STAMPS + partitions[i]] >= turn)
            return false;
    }
    return stamps->first_turn < turn;
}

void gf_stamps_tick(struct gf_worker *worker)
{
    if (worker->core->now_ns - worker->stamps.used_ns > IDLE_NS)
        gf_stamps_stop(worker);
}

void gf_stamps_stop(struct gf_worker *worker)
{
    struct gf_stamps *stamps = &worker->stamps;

    if (!stamps->turns)
        return;
    gf_events_remove(&worker->events, &stamps->sink);
    gf_free(GF_MEMORY_OTHER, stamps->turns);
    stamps->turns = NULL;
}
