/* Chooses the values that go out, and makes stubs of them.
 *
 * A second evictor samples only keys whose values can go. Those may be rare among stubs and small
 * values, so the search lives on credit: each sample costs some, and each byte that goes out earns
 * some. Without credit, nothing can go out until the next tick, unless the data grows or locks that
 * the search has met are released.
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
#define PAGING_TRIES 4u   /* steps over blocks that are on disk already */
#define LARGE_LOOKS 4u    /* at large keys, in one search */
#define DUE_MARGIN_MS 1000u
#define PAYLOAD_INSIDE 4096
#define PAYLOAD_KEPT_MAX 65536u

/* ---- one value ------------------------------------------------------------------------------- */

/* It fits into one record, and none of it has to be read for that. */
static bool is_small(const struct gf_cold *cold, const struct gf_keyspace *keyspace,
                     const struct gf_object *object)
{
    const struct gf_type *type = gf_keyspace_context_of(keyspace)->types[gf_object_type(object)];
    const struct gf_pager *pager = gf_stub_pager_of(&cold->file.store, object);
    size_t size_max = cold->file.store.size_max;

    if (pager && pager->disk_size(gf_object_pointer(object)) > 0)
        return false;
    if (!gf_object_is_structure(object))
        return gf_object_bytes(object).size <= size_max;
    return gf_type_steps(type, object) <= size_max / BYTES_PER_STEP &&
           gf_type_memory(type, object, gf_type_samples(type, gf_object_pointer(object)), NULL) <=
               size_max;
}

/* It would have to come back at once, for a field that expires. */
static bool is_due_soon(const struct gf_cold *cold, const struct gf_object *object)
{
    uint64_t margin_ms = cold->worker->settings.cold_eager ? 0 : DUE_MARGIN_MS;

    return gf_object_goes(object) && cold->file.store.deadlines_of(object).first_ms <=
                                         gf_core_now_ms(cold->worker->core) + margin_ms;
}

bool gf_cold_record_of(struct gf_cold *cold, const struct gf_keyspace *keyspace,
                       const struct gf_object *object, struct gf_cold_record *ret_record)
{
    _Alignas(8) char inside[sizeof(struct gf_chunk) + PAYLOAD_INSIDE];
    struct gf_cold_record record = {.key = gf_object_key(object)};
    struct gf_chain chain;
    bool fits;

    if (!gf_stub_suits(keyspace, object) || !is_small(cold, keyspace, object) ||
        is_due_soon(cold, object))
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

enum gf_spill gf_cold_file_state(struct gf_cold *cold)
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

/* Returns the bytes of the blocks that went. */
static uint32_t blocks_send_out(struct gf_cold *cold, const struct gf_pager *pager, void *value)
{
    int64_t size = 0;

    for (uint32_t i = 0; i < PAGING_TRIES && size <= 0 && cold->extents.store.size > 0; i++)
        size = pager->page_out(value, &cold->extents.store);
    return size > 0 ? (uint32_t)size : 0;
}

static uint32_t large_send_out(struct gf_cold *cold, struct gf_keyspace *keyspace, uint64_t hash,
                               struct gf_object *object)
{
    const struct gf_pager *pager = gf_stub_pager_of(&cold->file.store, object);
    size_t size = object->flags & GF_OBJECT_POINTER ? 0 : gf_object_bytes(object).size;

    if (pager)
        return blocks_send_out(cold, pager, gf_object_pointer(object));
    if (size <= cold->file.store.size_max || !gf_stub_suits(keyspace, object) ||
        !gf_long_value_send_out(cold, keyspace, hash, object))
        return 0;
    cold->counts.spills++;
    return (uint32_t)size;
}

uint32_t gf_cold_send_out(struct gf_cold *cold, struct gf_keyspace *keyspace, uint64_t hash,
                          struct gf_object *object)
{
    struct gf_cold_record record;
    uint64_t place;

    if (gf_cold_file_state(cold) != GF_SPILL_DONE)
        return 0;
    if (!gf_cold_record_of(cold, keyspace, object, &record))
        return large_send_out(cold, keyspace, hash, object);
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
    struct gf_keyspace *const *databases = gf_cold_databases(worker, it.partition, 0);
    struct gf_keyspace *keyspace = databases ? databases[db] : NULL;
    struct gf_object *object;

    if (!worker->cold || !it.is_free || !keyspace)
        return;
    object = gf_keyspace_peek_key(keyspace, it.hash, key, 0);
    if (object && gf_cold_send_out(worker->cold, keyspace, it.hash, object) > 0)
        gf_cold_poke(worker->cold);
}

/* ---- the search ------------------------------------------------------------------------------ */

/* Keyspaces are numbered by partition, then by form, then by the place of their database. */
static struct gf_keyspace *source_at(void *context, uint32_t index)
{
    const struct gf_worker *worker = context;
    const struct gf_cold *cold = worker->cold;
    uint32_t rest = index / worker->owned_count;
    struct gf_keyspace *const *databases =
        rest < cold->forms_count * cold->databases.count
            ? gf_cold_databases(worker, worker->owned[index % worker->owned_count],
                                rest % cold->forms_count)
            : NULL;

    return databases ? databases[cold->databases.numbers[rest / cold->forms_count]] : NULL;
}

/* The index of source_at for this keyspace; UINT32_MAX if it has none yet. */
static uint32_t source_index_of(const struct gf_cold *cold, struct gf_large_key key, uint32_t form)
{
    const struct gf_worker *worker = cold->worker;
    uint32_t own = 0, place = 0;

    while (own < worker->owned_count && worker->owned[own] != key.partition)
        own++;
    while (place < cold->databases.count && cold->databases.numbers[place] != key.db)
        place++;
    if (own == worker->owned_count || place == cold->databases.count || form >= cold->forms_count)
        return UINT32_MAX;
    return (place * cold->forms_count + form) * worker->owned_count + own;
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

/* Returns whether the search has to cover more than before. */
static bool partition_count(struct gf_cold *cold, uint16_t partition)
{
    bool has_grown = false;

    for (uint32_t form = 0; form < GF_COLD_FORMS; form++) {
        struct gf_keyspace *const *databases = gf_cold_databases(cold->worker, partition, form);

        for (uint32_t db = 0; databases && db < cold->worker->settings.databases; db++) {
            if (!databases[db] || gf_keyspace_count(databases[db]) == 0)
                continue;
            has_grown |= gf_databases_add(&cold->databases, db) || form >= cold->forms_count;
            cold->forms_count = form >= cold->forms_count ? form + 1 : cold->forms_count;
        }
    }
    return has_grown;
}

/* The same for all. A partition that is locked or lent may have keys in any database so far. */
static bool keyspaces_count(struct gf_cold *cold, bool forgets)
{
    const struct gf_worker *worker = cold->worker;
    bool has_grown = false;

    for (uint32_t i = 0; i < worker->owned_count && forgets; i++)
        forgets = gf_locks_let_tidy(&worker->locks, worker->owned[i]);
    if (forgets)
        gf_databases_clear(&cold->databases);
    for (uint32_t i = 0; i < worker->owned_count; i++)
        has_grown |= partition_count(cold, worker->owned[i]);
    return has_grown;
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
    if (cold->evictor.victims == GF_VICTIMS_FOR_DISK && cold->evictor.policy == policy)
        return;
    gf_evictor_init(&cold->evictor, policy, SAMPLES);
    gf_evictor_want(&cold->evictor, GF_VICTIMS_FOR_DISK);
    cold->credit = CREDIT_MAX;
}

static uint32_t victim_send_out(struct gf_cold *cold, const struct gf_victim *victim,
                                uint64_t now_ms)
{
    struct gf_table_place slot;
    struct gf_object *object = gf_victim_object(victim, cold->evictor.policy, now_ms, &slot);
    double used_ms;
    uint32_t size;

    if (!object || gf_object_is_stub(object))
        return 0;
    cold->has_met_hot = gf_object_coldness_ms(gf_keyspace_context_of(victim->keyspace), object,
                                              now_ms) < cold->coldness_ms;
    if (cold->has_met_hot)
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

/* The middle of a long queue is cold, however busy its ends are, so it goes at once. Other large
 * values become candidates. Returns the bytes that went. */
static int64_t large_keys_look(struct gf_cold *cold, uint64_t now_ms)
{
    struct gf_large_key key;
    struct gf_object *object;
    int64_t sent = 0;
    uint32_t form;

    cold->large.has_met_lock = false;
    for (uint32_t i = 0; i < LARGE_LOOKS && i < cold->large.count && sent == 0 &&
                         (object = gf_large_keys_next(cold, &key, &form));
         i++) {
        const struct gf_pager *pager = gf_stub_pager_of(&cold->file.store, object);
        uint32_t index = source_index_of(cold, key, form);

        if (pager &&
            pager->memory_size(gf_object_pointer(object)) > gf_extents_long_size(cold->worker))
            sent = blocks_send_out(cold, pager, gf_object_pointer(object));
        else if (index != UINT32_MAX)
            gf_evictor_offer(&cold->evictor, source_at(cold->worker, index), index, object, now_ms);
    }
    return sent;
}

/* Returns whether it has found nothing, but for a large value that is in use. */
static bool search(struct gf_cold *cold, int64_t size)
{
    struct gf_worker *worker = cold->worker;
    const struct gf_evict_source source = {
        .at = source_at,
        .is_used = gf_locks_idle(&worker->locks) ? NULL : source_is_used,
        .context = worker,
        .count = worker->owned_count * cold->forms_count * cold->databases.count,
    };
    uint64_t now_ms = gf_core_now_ms(worker->core), seed = gf_worker_seed(worker);
    uint32_t first = cold->evictor.fills;
    int64_t sent = large_keys_look(cold, now_ms);

    cold->has_met_locks = cold->has_met_hot = false;
    while (sent < size && cold->evictor.fills - first < STEP_SAMPLES && !cold->has_met_hot &&
           !cold->longs.outgoing && gf_cold_file_state(cold) == GF_SPILL_DONE) {
        struct gf_victim victim;

        if (gf_evictor_next(&cold->evictor, &source, &seed, now_ms, &victim))
            sent += victim_send_out(cold, &victim, now_ms);
        else if (keyspaces_count(cold, false))
            return false;
    }
    if (sent == 0 && !cold->has_met_hot && cold->large.has_met_lock)
        return true;
    if (sent > 0 || !cold->has_met_hot) /* it has found values, and they may go later */
        credit_add(cold, sent - (int64_t)(cold->evictor.fills - first) * SAMPLE_COST);
    cold->has_met_hot &= sent == 0;
    return false;
}

/* Not during a start or an end, when other cores may have no gf_worker.cold. */
static bool is_copying(const struct gf_worker *worker)
{
    return gf_source_clock_is_on(&worker->source_clock) && !gf_loading_is_on(worker) &&
           worker->shutdown.since_ms == 0 && !worker->cold->is_leaving &&
           !worker->memory_hooks->follows(worker);
}

static bool has_locked_partition(const struct gf_worker *worker)
{
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        if (!gf_locks_let_tidy(&worker->locks, worker->owned[i]))
            return true;
    }
    return false;
}

/* After a search. One may miss a few large values, so those since it last gave up count too. */
static bool search_is_held_up(const struct gf_cold *cold)
{
    const struct gf_worker *worker = cold->worker;

    if (!is_copying(worker) || gf_locks_idle(&worker->locks))
        return false;
    return cold->has_met_locks || (cold->is_held_up && worker->maxmemory.may_spill) ||
           has_locked_partition(worker);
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

/* The string that is on its way out frees its memory only with its last extent. */
static enum gf_spill outgoing_state(struct gf_cold *cold)
{
    enum gf_cold_room room = gf_cold_file_room(&cold->file, false);

    if (cold->is_leaving || room == GF_COLD_FAILED)
        return GF_SPILL_NONE;
    if (gf_long_value_write(cold))
        return GF_SPILL_DONE;
    return room == GF_COLD_NO_SEGMENT && !gf_cleaner_start(cold) && cold->file.writing_count == 0
               ? GF_SPILL_FULL
               : GF_SPILL_BUSY;
}

/* Returns whether new data has paid for one more search. */
static bool retry_pay(struct gf_cold *cold)
{
    int64_t size = gf_core_data_size(cold->worker->core);

    if (size < cold->retried_size)
        cold->retried_size = size;
    if (size < cold->retried_size + RETRY_SIZE || atomic_load(&cold->worker->maxmemory.may_spill))
        return false;
    cold->retried_size = size;
    cold->credit = cold->credit > 0 ? cold->credit : 1;
    return true;
}

enum gf_spill gf_cold_spill(struct gf_worker *worker, uint64_t coldness_ms)
{
    struct gf_cold *cold = worker->cold;
    enum gf_spill state;
    bool is_held_up;

    if (!cold)
        return GF_SPILL_NONE;
    if (gf_cold_guests_leave(cold))
        return GF_SPILL_DONE;
    evictor_renew(cold);
    (void)retry_pay(cold); /* the credit tells */
    state = cold->credit > 0 ? gf_cold_file_state(cold) : GF_SPILL_NONE;
    is_held_up = cold->is_held_up && cold->credit <= 0;
    cold->coldness_ms = coldness_ms;
    cold->has_met_hot = false;
    if (cold->longs.outgoing) {
        state = outgoing_state(cold);
    } else if (state == GF_SPILL_DONE) {
        state = search(cold, STEP_SIZE) ? GF_SPILL_BUSY : GF_SPILL_DONE;
        is_held_up = search_is_held_up(cold);
        cold->has_met_locks |= cold->credit <= 0 && has_locked_partition(worker);
    }
    cold->file.store.is_full = state == GF_SPILL_FULL;
    if (state == GF_SPILL_FULL)
        gf_incident_log(worker, GF_INCIDENT_COLD_FULL,
                        "cold-size is used up: maxmemory-policy applies");
    atomic_store_explicit(&worker->maxmemory.may_spill,
                          state == GF_SPILL_DONE || state == GF_SPILL_BUSY, memory_order_relaxed);
    cold->is_held_up = is_held_up; /* after may_spill, so that other cores see one of the two */
    if (state == GF_SPILL_NONE && node_is_held_up(worker))
        state = GF_SPILL_BUSY;
    cold->is_awaited = state == GF_SPILL_BUSY;
    return cold->has_met_hot ? GF_SPILL_HOT : state;
}

void gf_spill_expect(struct gf_cold *cold)
{
    cold->credit = cold->credit > CREDIT_TICK ? cold->credit : CREDIT_TICK;
    if (!cold->file.store.is_full)
        atomic_store_explicit(&cold->worker->maxmemory.may_spill, true, memory_order_relaxed);
}

void gf_spill_retry(struct gf_cold *cold)
{
    if (retry_pay(cold))
        (void)gf_cold_spill(cold->worker, 0);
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
    (void)keyspaces_count(cold, true);
    cold->coldness_ms = 0;
    if (cold->file.store.is_full && gf_cold_file_state(cold) == GF_SPILL_DONE)
        cold->file.store.is_full = false;
    if (cold->payload.capacity > PAYLOAD_KEPT_MAX)
        gf_buf_deinit(&cold->payload);
    if (is_roomy)
        atomic_store_explicit(&worker->maxmemory.may_spill, true, memory_order_relaxed);
    if (worker->settings.cold_eager) {
        evictor_renew(cold);
        if (gf_cold_file_state(cold) == GF_SPILL_DONE)
            (void)search(cold, INT64_MAX);
    }
}
