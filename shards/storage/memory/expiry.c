/* Searching tables for what has expired. See expiry.h. */
#include "shards/storage/memory/expiry.h"

#include "core/core.h"
#include "modules/keyspace/catch_up.h"
#include "modules/keyspace/cursor.h"
#include "modules/keyspace/heap.h"
#include "modules/keyspace/keyspace.h"
#include "shards/storage/memory/background.h"
#include "shards/worker.h"

#define SLICE_BUCKETS 256u /* looked at in one database and slice */
#define BUCKETS_PER_KEY 4u /* a search goes on while it finds a key in so many */
#define ANNOUNCE_TICKS 10u
#define REPLAY_BUCKETS_MIN 8u
#define REPLAY_BUCKET_SIZE 256u /* bytes of the log that take about as long as a bucket */

bool gf_expiry_has_any(const struct gf_partition *partition)
{
    for (uint32_t db = 0; db < partition->databases_count; db++) {
        const struct gf_keyspace *keyspace = partition->databases[db];

        if (keyspace &&
            gf_keyspace_volatile_count(keyspace) + gf_keyspace_going_count(keyspace) > 0)
            return true;
    }
    return false;
}

/* How many keys with an expiry one slice meets, on average. */
static double keys_per_slice(const struct gf_keyspace *keyspace)
{
    uint32_t lines = gf_table_lines(gf_keyspace_table(keyspace));
    double count = (double)gf_keyspace_volatile_count(keyspace);

    return lines > SLICE_BUCKETS ? count * SLICE_BUCKETS / lines : count;
}

/* No command that is under way, or yet to be applied, sees a time before this one. */
static uint64_t safe_time_ms(const struct gf_worker *worker, uint16_t id)
{
    uint64_t until_ms = gf_locks_held_since(&worker->locks, id, gf_core_now_ms(worker->core));
    uint64_t limit_ms = worker->memory_hooks->expiry_limit_ms(worker, id);

    return limit_ms < until_ms ? limit_ms : until_ms;
}

static bool partition_search(struct gf_worker *worker, struct gf_partition *partition)
{
    uint64_t until_ms = safe_time_ms(worker, partition->id);
    uint64_t fields_before = worker->counters.fields_expired;
    /* A command that pauses may be in the middle of a hash. */
    bool purges = worker->heap->pinned == 0 || gf_locks_is_quiet(&worker->locks, partition->id);
    uint32_t removed = 0;
    bool more = false;

    for (uint32_t db = 0; db < partition->databases_count; db++) {
        struct gf_keyspace *keyspace = partition->databases[db];

        if (!keyspace)
            continue;
        worker->stats.expiry_checked += keys_per_slice(keyspace);
        removed += gf_keyspace_expire_slice(keyspace, SLICE_BUCKETS, until_ms);
        more |= purges && gf_keyspace_purge_slice(keyspace, SLICE_BUCKETS, until_ms);
    }
    worker->counters.keys_expired += removed;
    worker->stats.expiry_removed += removed;
    if (removed > 0 || worker->counters.fields_expired != fields_before)
        worker->memory_hooks->expired(worker, partition->id, until_ms);
    return more || removed > SLICE_BUCKETS / BUCKETS_PER_KEY;
}

bool gf_expiry_slice(struct gf_worker *worker, struct gf_partition *partition)
{
    uint64_t begin_ns;
    bool more;

    if (!gf_expiry_has_any(partition) || worker->memory_hooks->keeps_expired(worker))
        return false;
    begin_ns = gf_core_clock_ns(worker->core);
    more = partition_search(worker, partition);
    worker->counters.expiry_ns += gf_core_clock_ns(worker->core) - begin_ns;
    return more;
}

/* A number that changes whenever expired data may have left this core's partitions. What a command
 * drops in a borrowed partition is counted on another core, so every loan counts. */
static uint64_t activity_of(const struct gf_worker *worker)
{
    const struct gf_counters *counters = &worker->counters;
    uint64_t sum = 1 + counters->keys_evicted + counters->keys_expired + counters->fields_expired +
                   worker->key_counts.lookups.fields_expired;

    for (uint32_t i = 0; i < worker->owned_count; i++)
        sum += worker->locks.partitions[worker->owned[i]].whole_ms;
    return sum;
}

/* Followers can hold expired data that no search on the leader will find. The leader has evicted
 * it, or a command has dropped it in passing, or it was gone before this node took office. */
void gf_expiry_announce(struct gf_worker *worker)
{
    struct gf_background *background = worker->background;
    uint64_t now_ms = gf_core_now_ms(worker->core);
    uint64_t activity;

    if (!worker->layout.has_copies || !worker->memory_hooks->has_log(worker) ||
        worker->memory_hooks->follows(worker)) {
        background->announced = 0;
        return;
    }
    if (background->ticks % ANNOUNCE_TICKS != 0 || background->expire_paused ||
        worker->memory_hooks->keeps_expired(worker))
        return;
    activity = activity_of(worker);
    if (background->announced == activity)
        return;
    background->announced = activity;
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        uint16_t id = worker->owned[i];

        if (gf_locks_let_tidy(&worker->locks, id))
            worker->memory_hooks->expired(worker, id,
                                          gf_locks_held_since(&worker->locks, id, now_ms));
        if (gf_locks_held(&worker->locks, id) > 0)
            background->announced = 0;
    }
}

/* Returns how many keys it removed. */
static uint64_t buckets_sweep(struct gf_keyspace *keyspace, uint64_t until_ms, uint64_t buckets,
                              struct gf_pace *pace)
{
    uint64_t lines = gf_table_lines(gf_keyspace_table(keyspace));
    uint64_t removed = 0;

    for (uint64_t left = buckets < lines ? buckets : lines; left > 0;) {
        uint32_t count = left < SLICE_BUCKETS ? (uint32_t)left : SLICE_BUCKETS;

        while (gf_keyspace_purge_slice(keyspace, count, until_ms))
            gf_pace_step(pace, SLICE_BUCKETS);
        removed += gf_keyspace_expire_slice(keyspace, count, until_ms);
        gf_pace_step(pace, count);
        left -= count;
    }
    return removed;
}

/* The same, with the hashes that have lost their last field. */
static uint64_t keyspace_sweep(struct gf_keyspace *keyspace, uint64_t until_ms, uint64_t buckets,
                               struct gf_pace *pace)
{
    uint64_t count = gf_keyspace_count(keyspace);

    while (buckets > 0)
        buckets = BUCKETS_PER_KEY * buckets_sweep(keyspace, until_ms, buckets, pace);
    return count - gf_keyspace_count(keyspace);
}

/* A purge that has more to do may have stopped anywhere, so its whole round is repeated. */
uint64_t gf_expiry_finish(struct gf_partition *partition, uint64_t until_ms)
{
    uint64_t removed = 0;

    for (uint32_t db = 0; db < partition->databases_count; db++) {
        struct gf_keyspace *keyspace = partition->databases[db];

        while (keyspace && gf_keyspace_purge_slice(keyspace, UINT32_MAX, until_ms))
            continue;
        removed += keyspace ? gf_keyspace_expire_slice(keyspace, UINT32_MAX, until_ms) : 0;
    }
    return removed;
}

uint64_t gf_expiry_replay(struct gf_partition *partition, uint64_t until_ms, uint64_t read_size,
                          struct gf_pace *pace)
{
    struct gf_keyspace_context context = partition->context;
    uint64_t buckets = REPLAY_BUCKETS_MIN + read_size / REPLAY_BUCKET_SIZE;
    uint64_t removed = 0;

    partition->context.gone = NULL;
    partition->context.purged = NULL;
    for (uint32_t db = 0; db < partition->databases_count; db++) {
        if (partition->databases[db])
            removed += keyspace_sweep(partition->databases[db], until_ms, buckets, pace);
    }
    partition->context.gone = context.gone;
    partition->context.purged = context.purged;
    return removed;
}

void gf_expiry_replay_key(struct gf_partition *partition, uint32_t db, struct gf_bytes key,
                          uint64_t until_ms, struct gf_pace *pace)
{
    struct gf_keyspace_context context = partition->context;
    struct gf_keyspace *keyspace = gf_partition_keyspace(partition, db);
    uint64_t hash = gf_keyspace_hash(context.hash_seed, key);

    partition->context.gone = NULL;
    partition->context.purged = NULL;
    while (gf_keyspace_catch_up(keyspace, hash, key, until_ms) == GF_CATCH_UP_MORE)
        gf_pace_step(pace, SLICE_BUCKETS);
    partition->context.gone = context.gone;
    partition->context.purged = context.purged;
}
