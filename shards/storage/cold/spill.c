/* Chooses the values that go out, and makes stubs of them.
 *
 * A second evictor samples only keys whose values can go. Those may be rare among stubs and small
 * values, so the search lives on credit: each sample costs some, and each byte that goes out earns
 * some. Without credit, nothing can go out until the next tick.
 *
 * Locked values can fill the memory, even those of the write that asks for room. A client is then
 * refused, and can try again. A copy of another server would stop. So there the search is *held
 * up*: as with a busy disk, this write runs, and the next ones wait.
 */
#include "core/assert.h"
#include "core/core.h"
#include "modules/keyspace/heap.h"
#include "modules/keyspace/type.h"
#include "modules/keyspace/uses.h"
#include "shards/server.h"
#include "shards/storage/cold/offer.h"
#include "shards/storage/cold/state.h"
#include "shards/worker.h"

#define SAMPLES 4u       /* values that are compared for each that goes out */
#define SAMPLE_COST 32   /* of gf_evictor.fills, which looks at up to 200 keys */
#define CREDIT_TICK 8192 /* about 1 ms of searching */
#define CREDIT_MAX 262144
#define STEP_SAMPLES 64u
#define STEP_SIZE 16384
#define RETRY_SIZE 65536  /* bytes of new data that pay for one more search */
#define MEAN_VALUES 64.0  /* in the moving mean of their last uses */
#define ROOMY_PART 8u     /* of maxmemory is free: every value that is used stays */
#define BYTES_PER_STEP 8u /* of gf_type_steps, at least */
#define PAYLOAD_INSIDE 4096
#define PAYLOAD_KEPT_MAX 65536u

/* ---- one value ------------------------------------------------------------------------------- */

static bool structure_is_small(const struct gf_cold *cold, const struct gf_keyspace *keyspace,
                               const struct gf_object *object)
{
    const struct gf_type *type = gf_keyspace_context_of(keyspace)->types[gf_object_type(object)];
    size_t size_max = cold->file.store.size_max;

    return gf_type_steps(type, object) <= size_max / BYTES_PER_STEP &&
           gf_type_memory(type, object, gf_type_samples(type, gf_object_pointer(object)), NULL) <=
               size_max;
}

bool gf_cold_record_of(struct gf_cold *cold, const struct gf_keyspace *keyspace,
                       const struct gf_object *object, struct gf_cold_record *ret_record)
{
    _Alignas(8) char inside[sizeof(struct gf_chunk) + PAYLOAD_INSIDE];
    struct gf_cold_record record = {.key = gf_object_key(object)};
    struct gf_chain chain;
    bool fits;

    if (!gf_stub_suits(keyspace, object) ||
        (gf_object_is_structure(object) && !structure_is_small(cold, keyspace, object)))
        return false;
    gf_chain_init_inside(&chain, (struct gf_chunk *)(void *)inside, PAYLOAD_INSIDE);
    (void)gf_stub_save(keyspace, object, &chain); /* it is no stub */
    record.payload.size = gf_chain_size(&chain);
    fits = gf_cold_file_fits(&cold->file, record);
    gf_chain_seal(&chain);
    cold->payload.size = 0;
    for (const struct gf_chunk *chunk = chain.first; fits && chunk; chunk = chunk->next)
        gf_buf_add(&cold->payload, gf_chunk_bytes(chunk));
    gf_chain_clear(&chain);
    record.payload.data = cold->payload.data;
    *ret_record = record;
    return fits;
}

/* GF_SPILL_DONE: a value may go out now. */
static enum gf_spill file_state(struct gf_cold *cold)
{
    enum gf_cold_room room = gf_cold_file_room(&cold->file, false);

    if (cold->is_leaving || room == GF_COLD_FAILED)
        return GF_SPILL_NONE;
    if (gf_cold_live_size(cold->worker) >=
        gf_cold_file_size(&cold->file) / 100 * GF_COLD_FULL_PERCENT)
        return GF_SPILL_FULL;
    if (room == GF_COLD_NO_SEGMENT && !gf_cleaner_start(cold) && cold->file.writing_count == 0)
        return GF_SPILL_FULL;
    return room == GF_COLD_ROOM ? GF_SPILL_DONE : GF_SPILL_BUSY;
}

uint32_t gf_cold_send_out(struct gf_cold *cold, struct gf_keyspace *keyspace, uint64_t hash,
                          struct gf_object *object)
{
    struct gf_cold_record record;
    uint64_t place;

    if (file_state(cold) != GF_SPILL_DONE || !gf_cold_record_of(cold, keyspace, object, &record))
        return 0;
    place = gf_cold_file_append(&cold->file, record);
    if (!gf_stub_make(keyspace, hash, object, place)) {
        cold->file.store.release(&cold->file.store, place);
        return 0;
    }
    cold->counts.spills++;
    cold->counts.spilled_size += gf_stub_place_size(place);
    return gf_stub_place_size(place);
}

void gf_cold_spill_key(struct gf_worker *worker, uint32_t db, struct gf_bytes key)
{
    struct gf_cold_key it = gf_cold_key_of(worker, key);
    struct gf_keyspace *keyspace = gf_cold_keyspace(worker, it.partition, db * GF_COLD_FORMS);
    struct gf_object *object;

    if (!worker->cold || !it.is_free || !keyspace)
        return;
    object = gf_keyspace_peek_key(keyspace, it.hash, key, 0);
    if (object && gf_cold_send_out(worker->cold, keyspace, it.hash, object) > 0)
        gf_cold_poke(worker->cold);
}

/* ---- the search ------------------------------------------------------------------------------ */

static struct gf_keyspace *source_at(void *context, uint32_t index)
{
    const struct gf_worker *worker = context;

    return gf_cold_keyspace(worker, worker->owned[index % worker->owned_count],
                            index / worker->owned_count);
}

static bool source_is_used(void *context, uint32_t index, uint64_t hash)
{
    const struct gf_worker *worker = context;
    uint16_t partition = worker->owned[index % worker->owned_count];
    bool is_used = !gf_cold_key_is_free(worker, partition, hash) &&
                   !gf_cold_is_second(worker, partition, source_at(context, index));

    worker->cold->has_met_locks |= is_used;
    return is_used;
}

/* Finds out how many of a partition's keyspaces the search must cover. Returns whether it grew. */
static bool keyspaces_count(struct gf_cold *cold)
{
    const struct gf_worker *worker = cold->worker;

    for (uint32_t count = (uint32_t)worker->settings.databases * GF_COLD_FORMS;
         count > cold->keyspaces_used; count--) {
        for (uint32_t i = 0; i < worker->owned_count; i++) {
            const struct gf_keyspace *it = gf_cold_keyspace(worker, worker->owned[i], count - 1);

            if (it && gf_keyspace_count(it) > 0) {
                cold->keyspaces_used = count;
                return true;
            }
        }
    }
    return false;
}

/* Every value may go out. The policy only says what the access fields mean. */
static void evictor_renew(struct gf_cold *cold)
{
    enum gf_eviction_policy policy =
        (enum gf_eviction_policy)cold->worker->settings.maxmemory_policy;

    if (gf_eviction_is_hits(policy))
        policy = GF_ALLKEYS_HITS;
    else if (policy == GF_ALLKEYS_LFU || policy == GF_VOLATILE_LFU)
        policy = GF_ALLKEYS_LFU;
    else
        policy = GF_ALLKEYS_LRU;
    if (cold->evictor.wants_values && cold->evictor.policy == policy)
        return;
    gf_evictor_init(&cold->evictor, policy, SAMPLES);
    cold->evictor.wants_values = true;
    cold->credit = CREDIT_MAX;
}

static uint32_t victim_send_out(struct gf_cold *cold, const struct gf_victim *victim,
                                uint64_t now_ms)
{
    struct gf_table_place slot;
    struct gf_object *object = gf_victim_object(victim, cold->evictor.policy, now_ms, &slot);
    double used_ms;
    uint32_t size;

    if (!object)
        return 0;
    used_ms = (double)now_ms -
              (double)gf_object_unused_ms(gf_keyspace_context_of(victim->keyspace), object, now_ms);
    size = gf_cold_send_out(cold, victim->keyspace, victim->hash, object);
    if (size > 0)
        cold->last_use_ms +=
            (used_ms - cold->last_use_ms) / (cold->last_use_ms > 0 ? MEAN_VALUES : 1);
    return size;
}

static void credit_add(struct gf_cold *cold, int64_t amount)
{
    cold->credit = cold->credit + amount < CREDIT_MAX ? cold->credit + amount : CREDIT_MAX;
}

static void search(struct gf_cold *cold, int64_t size)
{
    struct gf_worker *worker = cold->worker;
    const struct gf_evict_source source = {
        .at = source_at,
        .is_used = gf_locks_idle(&worker->locks) ? NULL : source_is_used,
        .context = worker,
        .count = worker->owned_count * cold->keyspaces_used,
    };
    uint64_t now_ms = gf_core_now_ms(worker->core), seed = gf_worker_seed(worker);
    uint32_t first = cold->evictor.fills;
    int64_t sent = 0;

    cold->has_met_locks = false;
    while (sent < size && cold->evictor.fills - first < STEP_SAMPLES &&
           file_state(cold) == GF_SPILL_DONE) {
        struct gf_victim victim;

        if (gf_evictor_next(&cold->evictor, &source, &seed, now_ms, &victim))
            sent += victim_send_out(cold, &victim, now_ms);
        else if (keyspaces_count(cold))
            return;
    }
    credit_add(cold, sent - (int64_t)(cold->evictor.fills - first) * SAMPLE_COST);
}

/* Not during a start or an end, when other cores may have no gf_worker.cold. */
static bool is_copying(const struct gf_worker *worker)
{
    return gf_source_clock_is_on(&worker->source_clock) && !gf_loading_is_on(worker) &&
           worker->shutdown.since_ms == 0 && !worker->cold->is_leaving &&
           !worker->memory_hooks->follows(worker);
}

/* After a search. One may miss a few large values, so those since it last gave up count too. */
static bool search_is_held_up(const struct gf_cold *cold)
{
    const struct gf_worker *worker = cold->worker;

    if (!is_copying(worker) || gf_locks_idle(&worker->locks))
        return false;
    if (cold->has_met_locks || (cold->is_held_up && worker->maxmemory.may_spill))
        return true;
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        if (!gf_locks_let_tidy(&worker->locks, worker->owned[i]))
            return true;
    }
    return false;
}

static bool node_is_held_up(const struct gf_worker *worker)
{
    if (!is_copying(worker))
        return false;
    for (uint16_t core = 0; core < worker->server->cores_count; core++) {
        if (gf_cold_is_held_up(&worker->server->workers[core]))
            return true;
    }
    return false;
}

enum gf_spill gf_cold_spill(struct gf_worker *worker)
{
    struct gf_cold *cold = worker->cold;
    enum gf_spill state;
    bool is_held_up;

    if (!cold)
        return GF_SPILL_NONE;
    if (gf_cold_guests_leave(cold))
        return GF_SPILL_DONE;
    evictor_renew(cold);
    state = cold->credit > 0 ? file_state(cold) : GF_SPILL_NONE;
    is_held_up = cold->is_held_up && cold->credit <= 0;
    if (state == GF_SPILL_DONE) {
        search(cold, STEP_SIZE);
        is_held_up = search_is_held_up(cold);
    }
    if (state == GF_SPILL_FULL)
        gf_incident_log(worker, GF_INCIDENT_COLD_FULL,
                        "cold-size is used up: maxmemory-policy applies");
    atomic_store_explicit(&worker->maxmemory.may_spill,
                          state == GF_SPILL_DONE || state == GF_SPILL_BUSY, memory_order_relaxed);
    cold->is_held_up = is_held_up; /* after may_spill, so that other cores see one of the two */
    if (state == GF_SPILL_NONE && node_is_held_up(worker))
        state = GF_SPILL_BUSY;
    cold->is_awaited = state == GF_SPILL_BUSY;
    return state;
}

void gf_spill_retry(struct gf_cold *cold)
{
    struct gf_worker *worker = cold->worker;
    int64_t size = gf_core_data_size(worker->core);

    if (size < cold->retried_size)
        cold->retried_size = size;
    if (size < cold->retried_size + RETRY_SIZE || atomic_load(&worker->maxmemory.may_spill))
        return;
    cold->retried_size = size;
    cold->credit = cold->credit > 0 ? cold->credit : 1;
    (void)gf_cold_spill(worker);
}

/* Half the idle time of the values that go out: with all of it, even reads of ten times the memory
 * would make every fourth value stay. Under LRM a read leaves no trace to go by. */
static uint64_t stay_idle_ms(const struct gf_cold *cold, bool is_roomy)
{
    const struct gf_settings *settings = &cold->worker->settings;
    double idle_ms = (double)gf_core_now_ms(cold->worker->core) - cold->last_use_ms;

    if (settings->cold_eager)
        return 0;
    if (is_roomy || gf_eviction_is_lrm((enum gf_eviction_policy)settings->maxmemory_policy))
        return GF_STUB_NOT_USED;
    return 1 + (idle_ms > 0 ? (uint64_t)idle_ms / 2 : 0);
}

void gf_spill_tick(struct gf_cold *cold)
{
    struct gf_worker *worker = cold->worker;
    uint64_t limit = worker->settings.maxmemory;
    bool is_roomy = limit == 0 || gf_maxmemory_free_size(worker) > limit / ROOMY_PART;
    uint64_t idle_ms = stay_idle_ms(cold, is_roomy);

    gf_cold_file_lock(&cold->file);
    cold->stay_idle_ms = idle_ms;
    gf_cold_file_unlock(&cold->file);
    credit_add(cold, CREDIT_TICK);
    (void)keyspaces_count(cold);
    if (cold->payload.capacity > PAYLOAD_KEPT_MAX)
        gf_buf_deinit(&cold->payload);
    if (is_roomy)
        atomic_store_explicit(&worker->maxmemory.may_spill, true, memory_order_relaxed);
    if (worker->settings.cold_eager) {
        evictor_renew(cold);
        search(cold, INT64_MAX);
    }
}
