/* Keeps keys before they are written, and puts them back. See undo.h. */
#include "shards/cluster/routing/undo.h"

#include "core/alloc.h"
#include "modules/keyspace/stub.h"
#include "modules/registry.h"
#include "shards/base/placement/wire_format.h"
#include "shards/cluster/ownership/move_notes.h"
#include "shards/cluster/routing/job.h"
#include "shards/cluster/routing/where.h"
#include "shards/cluster/transport/resp.h"
#include "shards/execution/scripts/batch.h"
#include "shards/execution/scripts/cold_keys.h"
#include "shards/execution/scripts/late_keys.h"
#include "shards/server.h"
#include "shards/storage/cold/page_in.h"
#include "shards/storage/hints/departure.h"
#include "shards/storage/hints/feed_hint.h"
#include "shards/storage/hints/hints.h"
#include "shards/storage/memory/background.h"
#include "shards/storage/memory/eviction.h"
#include "shards/worker.h"

#define PARCEL_INSIDE 1024u /* bytes of a parcel that need no chunk */

enum kind {
    KEY,
    FEED,  /* a key's hint for one feed */
    SWAP,  /* of two databases in all partitions */
    FLUSH, /* of one database in one partition */
};

struct gf_undo_record {
    struct gf_key_node keyed; /* first */
    struct gf_undo_record *before;
    enum kind kind;
    uint64_t length;                /* FEED */
    uint32_t other_db;              /* SWAP */
    struct gf_partition *partition; /* FLUSH */
    struct gf_keyspace *keyspace;   /* ... and what it had; NULL once that is back; owned */
    bool is_listed;                 /* in gf_undo.keys */
    bool is_changed;
    bool had_value;
    bool is_lost;         /* an abort could not put that value back */
    size_t size;          /* bytes of memory of that value, about */
    struct gf_buf parcel; /* empty: the value was too large */
};

struct gf_parcel_place gf_undo_place_of(struct gf_hold *hold, uint32_t db, struct gf_bytes key)
{
    struct gf_hold_key place = gf_hold_key_of(hold->worker, key);

    return (struct gf_parcel_place){
        .keyspace = gf_partition_keyspace(hold->worker->partitions[place.partition], db),
        .db = db,
        .key = key,
        .now_ms = hold->slice.now_ms,
    };
}

struct gf_edit_cause gf_undo_cause_of(struct gf_hold *hold)
{
    return (struct gf_edit_cause){.worker = hold->worker,
                                  .staged = &hold->txn.terms.joint.staged,
                                  .now_ms = hold->slice.now_ms};
}

static struct gf_undo_record *record_add(struct gf_undo *undo, uint32_t db, struct gf_bytes key)
{
    struct gf_undo_record *record = gf_key_node_create(sizeof(*record), db, 0, key);

    record->before = undo->last;
    undo->last = record;
    return record;
}

static void records_unlist(struct gf_undo *undo)
{
    for (struct gf_undo_record *it = undo->last; it && it->is_listed; it = it->before) {
        gf_key_table_remove(&undo->keys, &it->keyed);
        it->is_listed = false;
    }
}

/* kept_size  bytes of the records so far */
static bool has_room(const struct gf_worker *worker, size_t kept_size, size_t size, bool may_lose)
{
    return size + (may_lose ? kept_size : 0) <= GF_UNDO_SIZE_MAX &&
           (!worker->cold || size + kept_size <= gf_page_in_limit(worker, false));
}

/* In all databases. A lock has only the hash, and a keyspace begins with its table. */
static size_t values_size(const struct gf_worker *worker, struct gf_hold_key key)
{
    struct gf_keyspace *const *databases = worker->partitions[key.partition]->databases;
    size_t size = 0;

    for (uint32_t db = 0; db < worker->settings.databases; db++) {
        const struct gf_table *table = (const void *)databases[db];
        struct gf_table_place place;
        const struct gf_object *object = table ? gf_table_find_hash(table, key.hash, &place) : NULL;

        if (object)
            size += gf_parcel_memory(&(struct gf_parcel_place){.keyspace = databases[db]}, object);
    }
    return size;
}

/* The partition in a lock is only its sender's word. */
static bool is_held(const struct gf_hold *hold, struct gf_hold_key key)
{
    return hold->uses[key.partition].is_listed && gf_touched_find(&hold->touched, key.hash);
}

static void keys_prefetch(const struct gf_hold *hold, const struct gf_hold_key *keys,
                          uint32_t count,
                          void (*prefetch)(const struct gf_keyspace *keyspace, uint64_t hash))
{
    for (const struct gf_hold_key *key = keys; key < keys + count; key++) {
        const struct gf_keyspace *keyspace =
            hold->uses[key->partition].is_listed
                ? hold->worker->partitions[key->partition]->databases[0]
                : NULL;

        if (keyspace)
            prefetch(keyspace, key->hash);
    }
}

void gf_undo_list_large(const struct gf_undo *undo, const struct gf_hold_key *keys, uint32_t count,
                        struct gf_chain *hashes)
{
    const struct gf_hold *hold = &undo->batch->hold;
    size_t kept_size = undo->size;

    keys_prefetch(hold, keys, count, gf_keyspace_prefetch_bucket);
    keys_prefetch(hold, keys, count, gf_keyspace_prefetch_object);
    for (uint32_t i = 0; i < count; i++) {
        size_t size = is_held(hold, keys[i]) ? values_size(hold->worker, keys[i]) : 0;

        if (has_room(hold->worker, kept_size, size, false))
            kept_size += size;
        else
            gf_save_u64(&(struct gf_saver){.chain = hashes}, keys[i].hash);
    }
}

/* NULL: the key has a record already. */
static struct gf_undo_record *key_record_add(struct gf_undo *undo, uint32_t db, struct gf_bytes key)
{
    uint64_t hash = gf_keyspace_hash(undo->batch->hold.worker->server->hash_seed, key);
    struct gf_undo_record *record;

    if (gf_key_table_find(&undo->keys, db, hash, key))
        return NULL;
    record = record_add(undo, db, key);
    record->keyed.named.hash = hash;
    record->is_listed = true;
    gf_key_table_add(&undo->keys, &record->keyed);
    return record;
}

/* An expired key that needs a hint comes back too, since that hint is taken back. */
static const struct gf_object *old_find(const struct gf_worker *worker,
                                        struct gf_parcel_place place)
{
    if (place.db == 0 && gf_hints_covering(worker, place.key) != 0)
        place.now_ms = 0;
    return gf_parcel_find(&place);
}

static void value_keep(struct gf_undo *undo, uint32_t db, struct gf_bytes key, bool may_lose)
{
    struct gf_hold *hold = &undo->batch->hold;
    struct gf_parcel_place place = gf_undo_place_of(hold, db, key);
    struct gf_undo_record *record = key_record_add(undo, db, key);
    _Alignas(struct gf_chunk) char inside[sizeof(struct gf_chunk) + PARCEL_INSIDE];
    struct gf_chain parcel;
    const struct gf_object *object;

    if (!record)
        return;
    object = old_find(hold->worker, place);
    record->had_value = object != NULL;
    record->size = object ? gf_parcel_memory(&place, object) : 0;
    if (object && !has_room(hold->worker, undo->size, record->size, may_lose))
        return;
    if (object && gf_object_is_stub(object)) {
        if (!gf_batch_page_in(undo->batch, db, key))
            return;
        object = old_find(hold->worker, place);
        record->had_value = object != NULL; /* a cache may have lost it */
    }
    gf_chain_init_inside(&parcel, (struct gf_chunk *)(void *)inside, PARCEL_INSIDE);
    gf_parcel_save(&parcel, &place, object);
    gf_buf_take_chain(&record->parcel, &parcel);
    undo->size += record->parcel.size;
}

static void feed_hint_keep(struct gf_undo *undo, uint32_t index, struct gf_key_edit *edit)
{
    struct gf_undo_record *record =
        key_record_add(undo, gf_hints_db(edit->cause.worker, index), edit->key);

    if (!record)
        return;
    record->kind = FEED;
    record->length = gf_feed_hint_length(edit, index);
}

/* Also those of no destination: one may be defined while the write pauses. */
static void hints_keep(struct gf_undo *undo, struct gf_bytes key)
{
    const struct gf_edit_cause cause = gf_undo_cause_of(&undo->batch->hold);
    uint32_t first_db = gf_hints_db(cause.worker, 0);
    struct gf_key_edit edit;

    gf_key_edit_init(&edit, &cause, key);
    for (uint32_t hidden = 0; hidden < GF_HIDDEN_COUNT; hidden++) {
        if (hidden == GF_HIDDEN_STATE || !gf_key_edit_peek(&edit, first_db + hidden, 0))
            continue;
        if (hidden < GF_FEEDS_MAX)
            feed_hint_keep(undo, hidden, &edit);
        else
            value_keep(undo, first_db + hidden, key, false);
    }
    gf_key_edit_deinit(&edit);
}

/* A write in any database removes what has expired of a late key in database 0, with hints. */
static void key_keep(struct gf_undo *undo, uint32_t db, struct gf_bytes key, bool may_lose)
{
    const struct gf_hold *hold = &undo->batch->hold;

    value_keep(undo, db, key, may_lose);
    if (db != 0 && !(gf_late_keys_possible(hold) && gf_hints_covering(hold->worker, key) != 0))
        return;
    if (db != 0)
        value_keep(undo, 0, key, may_lose);
    hints_keep(undo, key);
}

/* A change without a record may be the first hint of a kept key. */
static void new_hint_note(struct gf_undo *undo, const struct gf_event *event, uint64_t hash)
{
    uint32_t hidden = event->db - gf_hints_db(undo->batch->hold.worker, 0);
    struct gf_undo_record *record;

    if (hidden >= GF_HIDDEN_COUNT || hidden == GF_HIDDEN_STATE ||
        !gf_key_table_find(&undo->keys, 0, hash, event->key))
        return;
    record = key_record_add(undo, event->db, event->key);
    record->kind = hidden < GF_FEEDS_MAX ? FEED : KEY;
    record->is_changed = true;
}

static struct gf_undo *undo_of(struct gf_event_sink *sink)
{
    return gf_container(sink, struct gf_undo, sink);
}

static void sink_take(struct gf_event_sink *sink, const struct gf_event *event)
{
    struct gf_undo *undo = undo_of(sink);
    uint64_t hash = gf_keyspace_hash(undo->batch->hold.worker->server->hash_seed, event->key);
    struct gf_key_node *found = gf_key_table_find(&undo->keys, event->db, hash, event->key);

    if (found)
        gf_container(found, struct gf_undo_record, keyed)->is_changed = true;
    else
        new_hint_note(undo, event, hash);
}

static struct gf_undo_record *database_record_add(struct gf_undo *undo, enum kind kind, uint32_t db)
{
    records_unlist(undo);
    record_add(undo, db, GF_BYTES(""))->kind = kind;
    undo->last->is_changed = true;
    return undo->last;
}

/* It is told for each partition. Only a hold with all keys can have swapped. */
static void sink_swapped(struct gf_event_sink *sink, struct gf_partition *partition, uint32_t a,
                         uint32_t b)
{
    struct gf_undo *undo = undo_of(sink);

    if (partition->id == 0 && undo->batch->hold.all_since_ms != 0)
        database_record_add(undo, SWAP, a)->other_db = b;
}

/* This sink is the last one, so the others have seen the keyspace. */
static void sink_cleared(struct gf_event_sink *sink, struct gf_partition *partition, uint32_t db)
{
    struct gf_undo *undo = undo_of(sink);
    struct gf_undo_record *record;

    if (!partition->databases[db] || undo->batch->hold.all_since_ms == 0)
        return;
    record = database_record_add(undo, FLUSH, db);
    record->partition = partition;
    record->keyspace = partition->databases[db];
    partition->databases[db] = NULL;
}

static void sink_add(struct gf_undo *undo)
{
    struct gf_event_bus *bus = &undo->batch->hold.worker->events;

    undo->sink = (struct gf_event_sink){
        .sees_hidden = true, .take = sink_take, .cleared = sink_cleared, .swapped = sink_swapped};
    gf_events_add(bus, &undo->sink);
    gf_events_want(bus, &undo->sink, GF_EVENT_CHANGED);
}

void gf_undo_before_key(struct gf_undo *undo, uint32_t db, struct gf_bytes key)
{
    key_keep(undo, db, key, false);
    sink_add(undo);
}

/* MOVE and COPY name another database. */
static bool may_write_db(const struct gf_call *call, uint32_t db)
{
    struct gf_bytes number = GF_WORD_OF(db);

    for (uint32_t i = 2; i < call->words_count; i++) {
        if (gf_bytes_equal(call->words[i], number))
            return true;
    }
    return db == call->caller.db;
}

static bool may_lose_keys(const struct gf_undo *undo, const struct gf_call *call)
{
    const struct gf_worker *worker = undo->batch->hold.worker;

    return !worker->layout.has_copies && worker->settings.maxmemory != 0 &&
           worker->maxmemory.evictor.policy != GF_NOEVICTION && gf_command_is_sum(call->command) &&
           (call->command->key_flags & GF_KEY_RM) && !gf_eviction_spares(worker, call->caller.db);
}

void gf_undo_before_call(struct gf_undo *undo, const struct gf_call *call)
{
    bool has_two = (call->command->flags & GF_TWO_DATABASES) || gf_bytes_is(call->words[0], "COPY");
    uint32_t end =
        has_two ? (uint32_t)undo->batch->hold.worker->settings.databases : call->caller.db + 1;
    struct gf_keys keys;

    gf_keys_init(&keys, call->command, call->words, call->words_count);
    for (uint32_t db = has_two ? 0 : call->caller.db; db < end; db++) {
        for (uint32_t i = 0; i < keys.count && (!has_two || may_write_db(call, db)); i++)
            key_keep(undo, db, call->words[keys.indexes[i]], may_lose_keys(undo, call));
    }
    gf_keys_deinit(&keys);
    sink_add(undo);
}

void gf_undo_after(struct gf_undo *undo)
{
    gf_events_remove(&undo->batch->hold.worker->events, &undo->sink);
}

bool gf_undo_has_changes(const struct gf_undo *undo)
{
    for (const struct gf_undo_record *it = undo->last; it; it = it->before) {
        if (it->is_changed)
            return true;
    }
    return false;
}

/* ---- taking back ----------------------------------------------------------------------------- */

static void command_run(struct gf_undo *undo, uint32_t db, const struct gf_bytes *words,
                        uint32_t count)
{
    struct gf_chain reply = {0};
    struct gf_call call = {
        .command = gf_registry_find(undo->batch->hold.worker->plugins->registry, words[0]),
        .words = words,
        .words_count = count,
        .caller = gf_call_caller(undo->batch, db, 2, GF_BUDGET_NONE),
        .reply = &reply,
    };

    (void)gf_call_on_keys_here(undo->batch, &call); /* it has all keys */
    gf_chain_clear(&reply);
}

static void swap_undo(struct gf_undo *undo, const struct gf_undo_record *record, bool restores)
{
    if (restores) {
        command_run(undo, 0,
                    GF_WORDS(GF_BYTES("SWAPDB"), GF_WORD_OF(record->keyed.db),
                             GF_WORD_OF(record->other_db)));
        return;
    }
    command_run(undo, record->keyed.db, &GF_BYTES("FLUSHDB"), 1);
    command_run(undo, record->other_db, &GF_BYTES("FLUSHDB"), 1);
}

static void flush_undo(struct gf_undo_record *record)
{
    gf_partition_clear(record->partition, record->keyed.db);
    record->partition->databases[record->keyed.db] = record->keyspace;
    record->keyspace = NULL;
    gf_move_notes_rewind(record->partition);
}

static void feed_hint_undo(struct gf_undo *undo, const struct gf_undo_record *record)
{
    const struct gf_edit_cause cause = gf_undo_cause_of(&undo->batch->hold);
    struct gf_key_edit edit;

    gf_key_edit_init(&edit, &cause, record->keyed.key);
    gf_feed_hint_truncate(&edit, record->keyed.db - gf_hints_db(cause.worker, 0), record->length);
    gf_key_edit_deinit(&edit);
}

/* Returns whether a value is lost. A move under way must hear of the change. */
static bool key_undo(struct gf_undo *undo, const struct gf_undo_record *record, bool restores)
{
    struct gf_hold *hold = &undo->batch->hold;
    struct gf_parcel_place place = gf_undo_place_of(hold, record->keyed.db, record->keyed.key);
    struct gf_loader loader = gf_loader_of(gf_buf_bytes(&record->parcel));
    struct gf_parcel parcel;
    bool is_lost, is_evicted;

    if (!restores || !gf_parcel_load(&loader, UINT32_MAX, &parcel))
        parcel = (struct gf_parcel){.key = place.key};
    restores = gf_parcel_store(&parcel, &place, NULL) && parcel.kind == GF_PARCEL_WHOLE;
    is_lost = record->had_value && !restores;
    is_evicted = is_lost && !hold->worker->layout.has_copies;
    hold->worker->counters.keys_evicted += is_evicted;
    if (is_evicted && place.db == 0)
        gf_departure_note_loss(hold->worker, place.key);
    gf_events_gone(&hold->worker->events, place.db, place.key, is_evicted ? GF_EVENT_EVICTED : 0,
                   is_evicted ? "evicted" : NULL);
    return is_lost;
}

static uint64_t undo_all(struct gf_undo *undo, bool restores)
{
    struct gf_hold *hold = &undo->batch->hold;
    uint64_t lost_count = 0;

    for (struct gf_undo_record *it = undo->last; it; it = it->before) {
        if (gf_slice_is_over(&hold->slice))
            gf_hold_yield(hold, 0);
        if (it->kind == SWAP)
            swap_undo(undo, it, restores);
        else if (it->kind == FLUSH && restores)
            flush_undo(it);
        else if (it->kind == FEED && it->is_changed)
            feed_hint_undo(undo, it);
        else if (it->kind == KEY && it->is_changed)
            it->is_lost = key_undo(undo, it, restores);
        lost_count += it->is_lost;
        gf_buf_deinit(&it->parcel);
    }
    if (lost_count > 0 && !hold->worker->layout.has_copies)
        gf_incident_log(hold->worker, GF_INCIDENT_PEER,
                        "cluster: a command over several nodes was cut short; %llu of its keys "
                        "could not be restored, and are deleted",
                        (unsigned long long)lost_count);
    return lost_count;
}

uint64_t gf_undo_restore(struct gf_undo *undo)
{
    return undo_all(undo, true);
}

uint64_t gf_undo_delete(struct gf_undo *undo)
{
    return undo_all(undo, false);
}

bool gf_undo_take_lost(struct gf_undo *undo, uint16_t *ret_partition, struct gf_buf *keys)
{
    const struct gf_worker *worker = undo->batch->hold.worker;
    const struct gf_router *router = &worker->server->router;
    uint64_t size = 0, size_max = worker->cold ? gf_page_in_limit(worker, false) : UINT64_MAX;

    keys->size = 0;
    for (struct gf_undo_record *it = undo->last; it && size < size_max; it = it->before) {
        if (!it->is_lost)
            continue;
        if (keys->size == 0)
            *ret_partition = (uint16_t)gf_router_partition(router, it->keyed.key);
        if (gf_router_partition(router, it->keyed.key) != *ret_partition)
            continue;
        gf_buf_add(keys, (struct gf_bytes){(const char *)&it->keyed.key, sizeof(it->keyed.key)});
        it->is_lost = false;
        size += it->size;
    }
    return keys->size > 0;
}

void gf_undo_init(struct gf_undo *undo, struct gf_batch *batch)
{
    *undo = (struct gf_undo){.batch = batch};
}

void gf_undo_deinit(struct gf_undo *undo)
{
    records_unlist(undo);
    while (undo->last) {
        struct gf_undo_record *record = undo->last;

        undo->last = record->before;
        if (record->keyspace) {
            gf_partition_retire(record->partition, record->keyspace);
            gf_background_poke(undo->batch->hold.worker);
        }
        gf_buf_deinit(&record->parcel);
        gf_free(GF_MEMORY_OTHER, record);
    }
}
