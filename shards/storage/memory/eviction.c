/* Keys are evicted one by one, and the core's account says what each has freed: the size of an
 * object does not include the structure that it points to. */
#include "shards/storage/memory/eviction.h"

#include "core/core.h"
#include "modules/keyspace/heap.h"
#include "modules/keyspace/merit.h"
#include "modules/keyspace/stub.h"
#include "modules/keyspace/uses.h"
#include "shards/base/stats/bounds.h"
#include "shards/base/settings/destinations.h"
#include "shards/server.h"
#include "shards/storage/memory/activity.h"
#include "shards/storage/memory/background.h"
#include "shards/storage/memory/expiry.h"
#include "shards/storage/memory/shortage.h"
#include "shards/worker.h"

#define STUBS_PART 8           /* of maxmemory: fewer stubs are not worth their keys */
#define UPKEEP_TICKS 10        /* a second */
#define UPKEEP_PARTITIONS 128u /* in that time, at most */
#define STEP_TRIES 64          /* candidates of one step, about 0.1 ms */
#define STEP_SIZE 16384        /* bytes of one step at most: then pages are looked for */
#define REST_FACTOR 16u /* after a search in vain, the next waits so many times its duration */
#define REST_NS_MAX 20000000u
#define STEP_SLACK 4096 /* bytes more than needed, so that not every write evicts */

static bool policy_is_allkeys(const struct gf_worker *worker)
{
    enum gf_eviction_policy policy = worker->maxmemory.evictor.policy;

    return policy == GF_ALLKEYS_LRU || policy == GF_ALLKEYS_LFU || policy == GF_ALLKEYS_RANDOM ||
           policy == GF_ALLKEYS_LRM || policy == GF_ALLKEYS_HITS;
}

bool gf_eviction_takes_all(const struct gf_worker *worker)
{
    return !worker->maxmemory.spared.has_any && policy_is_allkeys(worker);
}

/* After one eviction, a site takes every new key for an evicted one. That is right only in a cache:
 * beside a volatile policy, it would cost the other keys their concurrent additions. */
bool gf_eviction_keeps(const struct gf_worker *worker, struct gf_bytes key)
{
    return worker->destinations &&
           gf_destinations_keep(worker->destinations, key, policy_is_allkeys(worker));
}

bool gf_eviction_spares(const struct gf_worker *worker, uint32_t db)
{
    return db >= worker->settings.databases ||
           (worker->maxmemory.spared.bits[db / 64] >> db % 64 & 1);
}

void gf_eviction_include(struct gf_worker *worker, uint16_t partition,
                         struct gf_keyspace *const *databases)
{
    struct gf_background *background = worker->background;

    if (!background->included)
        background->included = (struct gf_keyspace *const **)gf_alloc_zero(
            GF_MEMORY_OTHER, worker->server->router.partitions_count * sizeof(void *));
    background->included[partition] = databases;
}

static struct gf_keyspace *const *included_of(const struct gf_worker *worker, uint16_t partition)
{
    return worker->background->included ? worker->background->included[partition] : NULL;
}

static uint32_t own_count(const struct gf_worker *worker)
{
    return worker->owned_count * worker->background->databases.count;
}

/* Keyspaces of this core by number, database by database. The included ones follow in the same
 * order. */
static struct gf_keyspace *evict_at(void *context, uint32_t index)
{
    struct gf_worker *worker = context;
    const struct gf_databases *used = &worker->background->databases;
    uint16_t id = worker->owned[index % worker->owned_count];
    uint32_t place = index / worker->owned_count;
    struct gf_keyspace *const *databases =
        place < used->count ? worker->partitions[id]->databases : included_of(worker, id);

    if (gf_shortage_spares(worker, id) || !gf_locks_let_tidy(&worker->locks, id) || !databases ||
        place >= 2 * used->count || gf_eviction_spares(worker, used->numbers[place % used->count]))
        return NULL;
    return databases[used->numbers[place % used->count]];
}

static bool evict_is_used(void *context, uint32_t index, uint64_t hash)
{
    const struct gf_worker *worker = context;

    return !gf_locks_free_key(&worker->locks, worker->owned[index % worker->owned_count], hash);
}

/* An included key is not the partition's yet, so its expiry is not this core's to tell. */
static size_t evict_expire(void *context, uint32_t index, const struct gf_victim *victim)
{
    struct gf_worker *worker = context;

    if (index >= own_count(worker))
        return 0;
    return gf_expiry_reclaim_key(worker, worker->owned[index % worker->owned_count], victim);
}

uint64_t gf_eviction_count_in(const struct gf_worker *worker, uint32_t db,
                              const struct gf_keyspace *keyspace)
{
    if (!keyspace || gf_eviction_spares(worker, db) || (db == 0 && worker->maxmemory.keeps_db_0))
        return 0;
    return gf_evictor_count(&worker->maxmemory.evictor, keyspace);
}

static uint64_t keys_count(struct gf_worker *worker, struct gf_keyspace *const *databases)
{
    uint64_t sum = 0;

    for (uint32_t db = 0; databases && db < worker->settings.databases; db++) {
        uint64_t count = gf_eviction_count_in(worker, db, databases[db]);

        if (count > 0)
            (void)gf_databases_add(&worker->background->databases, db);
        sum += count;
    }
    return sum;
}

static void partition_count(struct gf_worker *worker, struct gf_partition *partition)
{
    partition->evictable = keys_count(worker, partition->databases) +
                           keys_count(worker, included_of(worker, partition->id));
}

/* Evicting a stub frees its place in the file, but next to no memory. */
static bool spares_stubs(const struct gf_worker *worker)
{
    const struct gf_stub_store *store = worker->heap->stubs;

    return store && !store->is_full &&
           gf_stubs_size(store) < worker->settings.maxmemory / STUBS_PART / worker->core->count;
}

/* Under other policies, it is not known how many of the stubs were counted. */
static uint64_t less_stubs(const struct gf_worker *worker, uint64_t keys)
{
    if (!spares_stubs(worker) || !gf_eviction_takes_all(worker) || worker->maxmemory.shortage)
        return keys;
    return gf_less(keys, gf_figure_load(&worker->heap->stubs->keys_count));
}

static void keys_publish(struct gf_worker *worker)
{
    gf_figure_store(&worker->maxmemory.keys,
                    (int64_t)less_stubs(worker, worker->background->evictable));
    gf_figure_store(&worker->maxmemory.counted,
                    gf_core_data_size(worker->core) - gf_figure_load(&worker->maxmemory.storing));
}

/* A partition that is away counts as it did the last time: another core may be changing it. */
static void keys_count_all(struct gf_worker *worker)
{
    uint64_t keys = 0;
    bool has_all = true;

    for (uint32_t i = 0; i < worker->owned_count && has_all; i++)
        has_all = !gf_locks_is_away(&worker->locks, worker->owned[i]);
    if (has_all)
        gf_databases_clear(&worker->background->databases);
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        struct gf_partition *partition = worker->partitions[worker->owned[i]];

        if (!gf_locks_is_away(&worker->locks, worker->owned[i]))
            partition_count(worker, partition);
        keys += partition->evictable;
    }
    worker->background->evictable = keys;
    keys_publish(worker);
}

/* Returns whether that has changed. */
static bool database_0_probe(struct gf_worker *worker)
{
    bool kept = worker->maxmemory.keeps_db_0;

    worker->maxmemory.keeps_db_0 =
        !worker->memory_hooks->is_replaying(worker) && gf_ledger_keeps_database_0(worker);
    if (kept != worker->maxmemory.keeps_db_0)
        gf_activity_stir_all(worker);
    return kept != worker->maxmemory.keeps_db_0;
}

void gf_eviction_count(struct gf_worker *worker)
{
    (void)database_0_probe(worker);
    keys_count_all(worker);
}

bool gf_eviction_has_keys(const struct gf_worker *worker)
{
    return worker->maxmemory.shortage ? gf_shortage_has_keys(worker)
                                      : gf_pressure_has_keys(worker->server);
}

static bool has_keys(const struct gf_worker *worker)
{
    return atomic_load_explicit(&worker->maxmemory.keys, memory_order_relaxed) > 0;
}

void gf_eviction_count_active(struct gf_worker *worker)
{
    uint64_t *keys = &worker->background->evictable;

    if (database_0_probe(worker) || gf_activity_count(worker) == worker->owned_count) {
        keys_count_all(worker);
        return;
    }
    for (uint32_t i = 0; (i = gf_activity_next(worker, i)) < worker->owned_count; i++) {
        struct gf_partition *partition = worker->partitions[worker->owned[i]];

        if (gf_locks_is_away(&worker->locks, worker->owned[i]))
            continue;
        *keys -= partition->evictable;
        partition_count(worker, partition);
        *keys += partition->evictable;
    }
    keys_publish(worker);
}

static void partition_upkeep(const struct gf_partition *partition, uint64_t now_ms,
                             uint32_t seconds)
{
    for (uint32_t db = 0; partition && db < partition->databases_count; db++) {
        for (uint32_t i = 0; i < seconds && partition->databases[db]; i++)
            gf_merit_upkeep(partition->databases[db], now_ms);
    }
}

/* A share of the partitions, and the copies that this core follows in their place. Among many, each
 * gets the upkeep of several seconds at once. */
static void partitions_upkeep(struct gf_worker *worker)
{
    uint64_t now_ms = gf_core_now_ms(worker->core);
    uint32_t seconds = 1 + worker->owned_count / UPKEEP_PARTITIONS;
    uint32_t ticks = seconds * UPKEEP_TICKS;

    for (uint32_t i = worker->maxmemory.upkeep_ticks++ % ticks; i < worker->owned_count;
         i += ticks) {
        uint16_t id = worker->owned[i];

        if (!gf_locks_let_tidy(&worker->locks, id))
            continue;
        partition_upkeep(worker->partitions[id], now_ms, seconds);
        partition_upkeep(worker->memory_hooks->followed(worker, id), now_ms, seconds);
    }
}

void gf_eviction_tick(struct gf_worker *worker)
{
    struct gf_maxmemory *memory = &worker->maxmemory;

    partitions_upkeep(worker);
    if (worker->settings.maxmemory == 0)
        return;
    gf_eviction_count_active(worker);
    memory->is_stuck = memory->lacks_values = false;
}

int64_t gf_eviction_data_size(const struct gf_worker *worker)
{
    const struct gf_stub_store *store = worker->heap->stubs;

    return gf_core_data_size(worker->core) +
           (store ? (int64_t)atomic_load_explicit(&store->live_size, memory_order_relaxed) : 0);
}

/* Stubs go for the sake of memory only where they fill it, or no other key is found. */
static enum gf_victims victims_wanted(const struct gf_worker *worker)
{
    const struct gf_stub_store *store = worker->heap->stubs;

    if (!store || store->is_full)
        return GF_VICTIMS_ALL;
    if (spares_stubs(worker) && !worker->maxmemory.shortage)
        return GF_VICTIMS_IN_MEMORY;
    return worker->maxmemory.lacks_values ||
                   (int64_t)gf_stubs_size(store) > gf_core_data_size(worker->core) / 2
               ? GF_VICTIMS_ALL
               : GF_VICTIMS_IN_MEMORY;
}

static struct gf_evict_source source_of(struct gf_worker *worker)
{
    return (struct gf_evict_source){
        .at = evict_at,
        .is_used = gf_locks_idle(&worker->locks) ? NULL : evict_is_used,
        .expire = evict_expire,
        .context = worker,
        .count = own_count(worker) * (worker->background->included ? 2 : 1),
    };
}

/* Keys count as evictable also while a feed has no room for their hints. Then each write would
 * search them in vain, and so would each step of the courier that they wait for. */
static bool is_resting(const struct gf_worker *worker)
{
    return worker->core->now_ns < worker->maxmemory.search_ns;
}

static void rest_begin(struct gf_worker *worker, uint64_t began_ns)
{
    uint64_t now_ns = gf_core_clock_ns(worker->core);

    worker->maxmemory.search_ns =
        now_ns + gf_lesser(REST_FACTOR * (now_ns - began_ns), REST_NS_MAX);
}

uint64_t gf_eviction_coldness_ms(struct gf_worker *worker)
{
    struct gf_evictor *evictor = &worker->maxmemory.evictor;
    struct gf_evict_source source = source_of(worker);
    uint64_t now_ms = gf_core_now_ms(worker->core), seed = gf_worker_seed(worker);
    struct gf_victim victim;

    if (is_resting(worker))
        return 0;
    gf_evictor_want(evictor, GF_VICTIMS_IN_MEMORY);
    for (uint32_t i = 0;
         i < STEP_TRIES && gf_evictor_next(evictor, &source, &seed, now_ms, &victim); i++) {
        struct gf_table_place place;
        const struct gf_object *object = gf_victim_object(&victim, evictor->policy, now_ms, &place);

        if (object && !gf_object_is_stub(object)) {
            gf_evictor_put_back(evictor);
            return gf_object_coldness_ms(gf_keyspace_context_of(victim.keyspace), object, now_ms);
        }
    }
    return 0;
}

/* Bytes of what is short: the memory, and the file too if it is full. The copies that evictions
 * leave in feeds are excused (ledger.h). */
static int64_t short_size(const struct gf_worker *worker)
{
    bool is_full = worker->heap->stubs && worker->heap->stubs->is_full;

    return (is_full ? gf_eviction_data_size(worker) : gf_core_data_size(worker->core)) -
           worker->maxmemory.ledger.queued.unpaid_size;
}

/* Returns how many keys went. */
static uint32_t evict(struct gf_worker *worker, int64_t size)
{
    int64_t goal = short_size(worker) - size;
    struct gf_evictor *evictor = &worker->maxmemory.evictor;
    uint32_t evictions = evictor->evictions;
    struct gf_evict_source source = source_of(worker);
    struct gf_evict_goal one = {.size = 1, .budget = 1, .now_ms = gf_core_now_ms(worker->core)};

    gf_evictor_want(evictor, victims_wanted(worker));
    for (uint32_t i = 0; i < STEP_TRIES; i++) {
        uint32_t tries = evictor->tries;

        one.seed = gf_worker_seed(worker);
        (void)gf_evictor_run(evictor, &source, &one);
        if (evictor->tries == tries || gf_heap_has_retired(worker->heap) ||
            short_size(worker) <= goal)
            break;
    }
    return evictor->evictions - evictions;
}

bool gf_eviction_step(struct gf_worker *worker, int64_t size)
{
    uint64_t expired = worker->counters.keys_expired;
    uint64_t began_ns;
    uint32_t count;

    /* What goes while the log is read is missed by its commands, and written down by nobody. */
    if (worker->memory_hooks->is_replaying(worker) || is_resting(worker))
        return false;
    if (!has_keys(worker))
        gf_eviction_count(worker);
    if (!has_keys(worker))
        return false;
    began_ns = gf_core_clock_ns(worker->core);
    count = evict(worker, (size < STEP_SIZE ? size : STEP_SIZE) + STEP_SLACK);
    if (count == 0 && worker->destinations)
        rest_begin(worker, began_ns);
    worker->maxmemory.is_stuck = count == 0;
    worker->maxmemory.lacks_values |= count == 0;
    worker->counters.keys_evicted += count - (worker->counters.keys_expired - expired);
    atomic_fetch_sub_explicit(&worker->maxmemory.keys, count, memory_order_relaxed);
    if (count == 0 || !has_keys(worker))
        gf_eviction_count(worker);
    return count > 0;
}

void gf_eviction_set_access(const struct gf_worker *worker, struct gf_partition *const *partitions,
                            const uint16_t *ids, uint32_t count)
{
    enum gf_eviction_policy policy = (enum gf_eviction_policy)worker->settings.maxmemory_policy;

    for (uint32_t i = 0; i < count; i++) {
        struct gf_keyspace_context *context = &partitions[ids[i]]->context;

        if (partitions[ids[i]]->owner != worker->core->id)
            continue;
        context->hits = gf_eviction_is_hits(policy);
        context->lfu = policy == GF_ALLKEYS_LFU || policy == GF_VOLATILE_LFU || context->hits;
        context->lrm = gf_eviction_is_lrm(policy);
        context->lfu_log_factor = (uint32_t)worker->settings.lfu_log_factor;
        context->lfu_decay_min = (uint32_t)worker->settings.lfu_decay_time;
    }
}

void gf_eviction_apply_settings(struct gf_worker *worker)
{
    gf_eviction_set_access(worker, worker->partitions, worker->owned, worker->owned_count);
    (void)gf_settings_spared(&worker->settings, &worker->maxmemory.spared); /* it was checked */
    gf_activity_stir_all(worker);
}
