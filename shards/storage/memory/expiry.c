/* Searching tables for what has expired. See expiry.h. */
#include "shards/storage/memory/expiry.h"

#include "core/core.h"
#include "modules/keyspace/catch_up.h"
#include "modules/keyspace/cursor.h"
#include "modules/keyspace/expired.h"
#include "modules/keyspace/freed.h"
#include "modules/keyspace/heap.h"
#include "modules/keyspace/keyspace.h"
#include "modules/subkeys.h"
#include "shards/base/stats/bounds.h"
#include "shards/storage/memory/background.h"
#include "shards/storage/memory/eviction.h"
#include "shards/storage/memory/shortage.h"
#include "shards/worker.h"

#define SLICE_BUCKETS 256u       /* looked at in one database and slice */
#define SLICE_KEYS 256u          /* removed in it */
#define SLICE_SIZE (1u << 20)    /* bytes of those */
#define BUCKETS_PER_KEY 4u       /* a search pays while it finds a key in so many ... */
#define SIZE_PER_BUCKET 64       /* ... or frees so many bytes for each */
#define RECLAIM_PARTITIONS 256u  /* looked at in one step */
#define RECLAIM_REST_NS 2000000u /* after a step that did not pay, which takes about 50 us */
#define STALE_BUCKETS 65536u     /* read in vain before eviction gets its turn: about 13 ms */
#define STALE_NS 1000000000u     /* without a step: those are forgotten */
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

/* A search through one or more partitions. */
struct search {
    struct gf_worker *worker;
    uint64_t limit_ms;      /* nothing goes that expires later */
    uint64_t buckets;       /* read for keys */
    uint64_t purge_buckets; /* read for fields, at most */
    uint64_t removed;       /* keys */
    int64_t size;           /* bytes freed, in memory and on disk */
    bool has_found;         /* a key or a field */
    bool has_large;         /* a value has more expired fields, or is freed in slices */
};

/* The keys of a partition that is not served may have gone to another node, which announces their
 * expiry. */
bool gf_expiry_is_active(const struct gf_worker *worker, uint16_t partition)
{
    return !(worker->attention & GF_ATTENTION_PAUSE) && !worker->background->expire_paused &&
           worker->homes[partition] == worker->core->id;
}

/* No command that is under way, or yet to be applied, sees a time before this one. */
static uint64_t safe_time_ms(const struct gf_worker *worker, uint16_t id)
{
    uint64_t until_ms = gf_locks_held_since(&worker->locks, id, gf_core_now_ms(worker->core));
    uint64_t limit_ms = worker->memory_hooks->expiry_limit_ms(worker, id);

    return limit_ms < until_ms ? limit_ms : until_ms;
}

static void keys_search(struct search *search, struct gf_keyspace *keyspace, uint64_t until_ms)
{
    static const struct gf_expired_work limit = {
        .buckets = SLICE_BUCKETS, .removed = SLICE_KEYS, .size = SLICE_SIZE};
    struct gf_worker *worker = search->worker;
    uint64_t count = gf_keyspace_volatile_count(keyspace);
    struct gf_expired_work work = gf_keyspace_remove_expired(keyspace, until_ms, &limit);

    search->buckets += work.buckets;
    search->removed += work.removed;
    worker->counters.keys_expired += work.removed;
    worker->stats.expiry_removed += work.removed;
    /* Once no segment is due, the search knows about all keys. */
    worker->stats.expiry_checked +=
        (double)(gf_keyspace_may_have_expired(keyspace, until_ms) ? work.checked : count);
}

/* Returns whether it has removed any. No counter hears of the fields of a followed partition. */
static bool fields_search(struct search *search, struct gf_keyspace *keyspace, uint64_t until_ms)
{
    uint64_t earlier_ms, freed_ms;

    if (gf_keyspace_going_count(keyspace) == 0)
        return false;
    earlier_ms = gf_keyspace_take_freed_ms(keyspace);
    search->purge_buckets += gf_lesser(gf_table_lines(gf_keyspace_table(keyspace)), SLICE_BUCKETS);
    gf_keyspace_name_parts(keyspace, search->worker->events.events.wanted & GF_EVENT_SUBKEYS);
    search->has_large |= gf_keyspace_purge_slice(keyspace, SLICE_BUCKETS, until_ms);
    freed_ms = gf_keyspace_take_freed_ms(keyspace);
    gf_keyspace_note_freed(keyspace, freed_ms > earlier_ms ? freed_ms : earlier_ms);
    return freed_ms != 0;
}

static void partition_search(struct search *search, struct gf_partition *partition)
{
    struct gf_worker *worker = search->worker;
    int64_t size = gf_eviction_data_size(worker);
    uint64_t removed_before = search->removed;
    bool has_purged = false;
    uint64_t until_ms = gf_lesser(safe_time_ms(worker, partition->id), search->limit_ms);
    /* A command that pauses may be in the middle of a hash. */
    bool purges = search->purge_buckets < SLICE_BUCKETS &&
                  (worker->heap->pinned == 0 || gf_locks_is_quiet(&worker->locks, partition->id));

    for (uint32_t db = 0; db < partition->databases_count; db++) {
        if (!partition->databases[db])
            continue;
        keys_search(search, partition->databases[db], until_ms);
        if (purges)
            has_purged |= fields_search(search, partition->databases[db], until_ms);
    }
    if (search->removed == removed_before && !has_purged)
        return;
    search->has_found = true;
    search->has_large |= gf_heap_has_retired(worker->heap);
    size -= gf_eviction_data_size(worker);
    search->size += size;
    gf_shortage_credit(worker, partition->id, size);
    worker->memory_hooks->expired(worker, partition->id, until_ms);
}

/* What the search has freed is worth reading so many buckets. */
static bool search_pays(const struct search *search, uint64_t buckets)
{
    return search->has_large || search->removed * BUCKETS_PER_KEY > buckets ||
           search->size > (int64_t)buckets * SIZE_PER_BUCKET;
}

/* Where all keys have an expiry, most segments are due for the sake of a key or two. Such a
 * partition rests, however often other work brings the round back to it. */
bool gf_expiry_slice(struct gf_worker *worker, struct gf_partition *partition)
{
    struct search search = {.worker = worker, .limit_ms = UINT64_MAX};
    uint64_t begin_ns;

    if (worker->core->now_ns < partition->expiry_rests_until_ns || !gf_expiry_has_any(partition) ||
        worker->memory_hooks->keeps_expired(worker))
        return false;
    begin_ns = gf_core_clock_ns(worker->core);
    partition_search(&search, partition);
    worker->counters.expiry_ns += gf_core_clock_ns(worker->core) - begin_ns;
    if (search_pays(&search, SLICE_BUCKETS))
        return true;
    if (search.buckets >= SLICE_BUCKETS)
        partition->expiry_rests_until_ns = begin_ns + GF_BACKGROUND_TICK_NS;
    return false;
}

static bool may_reclaim(const struct gf_worker *worker)
{
    return !worker->memory_hooks->is_replaying(worker) &&
           !worker->memory_hooks->keeps_expired(worker);
}

/* The served or the followed form of a partition, if its data may expire now; or NULL. */
static struct gf_partition *searchable_find(const struct gf_worker *worker, uint16_t id)
{
    struct gf_partition *partition;

    if (!gf_locks_let_tidy(&worker->locks, id))
        return NULL;
    partition = worker->memory_hooks->followed(worker, id);
    if (!partition && gf_expiry_is_active(worker, id))
        partition = worker->partitions[id];
    return partition && gf_expiry_has_any(partition) ? partition : NULL;
}

/* Goes round the partitions until it has found something, or has done the work of a slice. */
static void core_search(struct search *search)
{
    struct gf_worker *worker = search->worker;
    uint32_t *next = &worker->background->next_reclaimed;
    uint64_t left = gf_lesser(worker->owned_count, RECLAIM_PARTITIONS);
    uint64_t begin_ns = 0;

    for (; left > 0 && !search->has_found && search->buckets < SLICE_BUCKETS; left--) {
        struct gf_partition *partition =
            searchable_find(worker, worker->owned[(*next)++ % worker->owned_count]);

        if (!partition)
            continue;
        if (begin_ns == 0)
            begin_ns = gf_core_clock_ns(worker->core);
        partition_search(search, partition);
    }
    /* Fields are searched in the first partitions only, so the next round begins elsewhere. */
    *next += left == 0;
    if (begin_ns != 0)
        worker->counters.expiry_ns += gf_core_clock_ns(worker->core) - begin_ns;
}

static bool can_evict(const struct gf_worker *worker)
{
    return worker->maxmemory.evictor.policy != GF_NOEVICTION && gf_eviction_has_keys(worker);
}

static uint64_t core_buckets_count(const struct gf_worker *worker)
{
    uint64_t count = 0;

    for (uint32_t i = 0; i < worker->owned_count; i++) {
        const struct gf_partition *partition = searchable_find(worker, worker->owned[i]);

        for (uint32_t db = 0; partition && db < partition->databases_count; db++) {
            if (partition->databases[db])
                count += gf_table_lines(gf_keyspace_table(partition->databases[db]));
        }
    }
    return count;
}

/* A step has only renewed stale deadlines. Expired keys may lie behind them. But clients that renew
 * short expiries can make deadlines stale as fast, so the search must give way: soon to eviction,
 * and to the refusal of writes after a whole pass. */
static bool stale_search_goes_on(struct gf_worker *worker, uint64_t buckets)
{
    uint64_t stale_buckets = worker->background->stale_buckets += buckets;

    return stale_buckets < STALE_BUCKETS ||
           (!can_evict(worker) && stale_buckets < STALE_BUCKETS + core_buckets_count(worker));
}

bool gf_expiry_reclaim(struct gf_worker *worker)
{
    struct gf_background *background = worker->background;
    struct search search = {.worker = worker, .limit_ms = background->between_commands_ms};
    uint64_t now_ns = worker->core->now_ns;
    bool has_caught_up, goes_on;

    if (now_ns < background->reclaim_rests_until_ns || !may_reclaim(worker))
        return false;
    core_search(&search);
    has_caught_up = !search.has_found && search.buckets < SLICE_BUCKETS;
    if (has_caught_up || now_ns > background->reclaim_rests_until_ns + STALE_NS)
        background->stale_buckets = 0;
    if (!search.has_found)
        goes_on = !has_caught_up && stale_search_goes_on(worker, search.buckets);
    else /* Where the other choice is to refuse writes, every key is worth its search. */
        goes_on = !can_evict(worker) || search_pays(&search, search.buckets + search.purge_buckets);
    background->reclaim_rests_until_ns = now_ns + (goes_on ? 0 : RECLAIM_REST_NS);
    return search.has_found || goes_on;
}

size_t gf_expiry_reclaim_key(struct gf_worker *worker, uint16_t partition,
                             const struct gf_victim *victim)
{
    uint64_t until_ms;
    size_t size;

    GF_ASSERT(gf_locks_let_tidy(&worker->locks, partition));
    if (!may_reclaim(worker) || !gf_expiry_is_active(worker, partition))
        return 0;
    until_ms = gf_lesser(safe_time_ms(worker, partition), worker->background->between_commands_ms);
    size = gf_keyspace_remove_if_expired(victim->keyspace, victim->hash, until_ms);
    if (size > 0) {
        worker->counters.keys_expired++;
        worker->memory_hooks->expired(worker, partition, until_ms);
    }
    return size;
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
            worker->memory_hooks->announce(worker, id,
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
