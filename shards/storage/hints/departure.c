/* See departure.h. */
#include "shards/storage/hints/departure.h"

#include "modules/keyspace/catch_up.h"
#include "modules/keyspace/freed.h"
#include "modules/keyspace/stub.h"
#include "modules/subkeys.h"
#include "shards/base/stats/bounds.h"
#include "shards/server.h"
#include "shards/storage/hints/expiry_share.h"
#include "shards/storage/hints/feed_hint.h"
#include "shards/storage/hints/hints.h"
#include "shards/storage/hints/linked_key.h"
#include "shards/storage/hints/survey.h"
#include "shards/storage/log/upkeep.h"
#include "shards/storage/memory/eviction.h"
#include "shards/worker.h"

#define OVERDUE_SIZE_MAX (16u << 10) /* the search finds the others again */
#define OVERDUE_PART 32u             /* of the hints' limit, for the overdue keys of all cores */
#define BARE_HINT_SIZE 80u           /* bytes of a hint beside its key and value, about */

static uint16_t partition_of(const struct gf_worker *worker, struct gf_bytes key)
{
    return (uint16_t)gf_router_partition(&worker->server->router, key);
}

/* A follower removes only what its leader has. */
static bool is_followed(const struct gf_worker *worker, uint16_t partition)
{
    return gf_worker_follows(worker) || !gf_record_is_served(worker, partition);
}

/* The holder of a key may have staged hints, or may take them back. */
static bool is_free(const struct gf_worker *worker, struct gf_bytes key)
{
    uint16_t partition = partition_of(worker, key);

    return gf_hints_is_served(worker, partition) &&
           !gf_locks_key_is_held(&worker->locks, partition,
                                 gf_keyspace_hash(worker->server->hash_seed, key));
}

static bool has_expired(const struct gf_object *object, uint64_t now_ms)
{
    return gf_object_expire_ms(object) != 0 && gf_object_expire_ms(object) <= now_ms;
}

/* The replay of an eviction would pass over such a key, and it would leave a second time. */
static bool is_absent(const struct gf_worker *worker, const struct gf_keyspace *keyspace,
                      struct gf_bytes key)
{
    return !gf_keyspace_peek_key(keyspace, gf_keyspace_hash(worker->server->hash_seed, key), key,
                                 gf_core_now_ms(worker->core));
}

/* What frees room may use the disk's reserve, as DEL does. */
static bool log_has_room(struct gf_worker *worker)
{
    return worker->shutdown.since_ms == 0 && (!(worker->attention & GF_ATTENTION_DISK) ||
                                              gf_durable_admits(worker, GF_WRITE) == GF_DURABLE_GO);
}

/* A key's last value in a hint would free none of it. */
static bool disk_is_full(const struct gf_worker *worker)
{
    return gf_figure_load(&worker->server->disk[GF_DISK_FULL]) > 0;
}

/* The event classes that an expiry can make: of the key, or with GF_EVENT_HASH, of its parts. */
static uint32_t expiry_classes(const struct gf_object *object, uint32_t class)
{
    return class == GF_EVENT_HASH ? gf_purge_event_of(object).class | GF_EVENT_GENERIC : class;
}

/* Writers stop at the limit. Evictions go a little further, without values, or a storm of writes
 * would take the node beyond maxmemory while nothing can go. */
static bool evictions_wait(const struct gf_worker *worker, uint32_t covering)
{
    uint64_t limit = gf_survey_limit(worker);

    return gf_feed_hints_wanted(worker, covering & gf_survey_above(worker, limit + limit / 4),
                                GF_EVENT_EVICTED);
}

/* The sweeper reaps all overdue keys, whatever room the feed has by then. */
static void overdue_add(struct gf_worker *worker, const struct gf_object *stub, uint32_t covering)
{
    uint64_t share = gf_survey_limit(worker) / OVERDUE_PART / worker->server->cores_count;
    struct gf_buf *overdue = &worker->hints->overdue;
    struct gf_bytes key = gf_object_key(stub);
    uint64_t size = BARE_HINT_SIZE + key.size + gf_object_cold_size(stub);

    if (overdue->size >= OVERDUE_SIZE_MAX || worker->hints->overdue_size > share)
        return;
    worker->hints->overdue_size += size;
    gf_expiry_share_spend(worker, covering, size);
    gf_buf_add(overdue, (struct gf_bytes){(const char *)&key.size, sizeof(key.size)});
    gf_buf_add(overdue, key);
}

static void edit_begin(struct gf_key_edit *edit, struct gf_worker *worker, struct gf_bytes key)
{
    const struct gf_edit_cause cause = {
        .worker = worker, .now_ms = gf_core_now_ms(worker->core), .is_background = true};

    gf_key_edit_init(edit, &cause, key);
}

/* While the other site is away, a cache goes on: it will delete the key there, too. */
static bool awaits_site(struct gf_worker *worker, struct gf_bytes key)
{
    struct gf_linked_key linked;
    struct gf_key_edit edit;
    bool is_settled;

    if (!gf_hints_site_of(worker, key) || gf_survey_site_is_away(worker))
        return false;
    edit_begin(&edit, worker, key);
    is_settled = gf_site_is_settled(gf_linked_key_open(&linked, &edit));
    gf_key_edit_deinit(&edit);
    return !is_settled;
}

/* Keys that a move is still bringing are in no database yet. They could leave no hint. */
bool gf_departure_keeps(const struct gf_keyspace *keyspace, const struct gf_object *object,
                        uint32_t class)
{
    struct gf_worker *worker = gf_worker_of(gf_core_here());
    struct gf_bytes key = gf_object_key(object);
    uint32_t covering = gf_hints_covering(worker, key);
    bool evicts = class == GF_EVENT_EVICTED;
    uint16_t partition;

    if (class == GF_EVENT_HASH && !gf_keyspace_context_of(keyspace)->purged)
        return covering & GF_ALL_FEEDS; /* a replay, or a copy in a spread cluster */
    if (covering == 0 && !(evicts && gf_eviction_keeps(worker, key)))
        return false;
    partition = partition_of(worker, key);
    if (is_followed(worker, partition))
        return class == GF_EVENT_HASH && (covering & GF_ALL_FEEDS) &&
               worker->partitions[partition]->databases[0] == keyspace;
    if (worker->partitions[partition]->databases[0] != keyspace)
        return evicts && !gf_hints_is_served(worker, partition);
    if (covering == 0 || !is_free(worker, key))
        return true;
    if (evicts)
        return gf_eviction_keeps(worker, key) || evictions_wait(worker, covering) ||
               is_absent(worker, keyspace, key) || awaits_site(worker, key);
    if (gf_expiry_share_is_spent(worker, covering, expiry_classes(object, class)))
        return true;
    if (!gf_object_is_stub(object) || gf_object_is_long_stub(object) || disk_is_full(worker) ||
        !gf_feed_hints_want_values(worker, covering, class))
        return !log_has_room(worker);
    overdue_add(worker, object, covering);
    return true;
}

struct gf_buf gf_departure_take_overdue(struct gf_worker *worker)
{
    struct gf_buf keys = worker->hints->overdue;

    worker->hints->overdue = (struct gf_buf){0};
    worker->hints->overdue_size = 0;
    return keys;
}

/* ---- hints ----------------------------------------------------------------------------------- */

static void expiry_note(struct gf_key_edit *edit, uint64_t deadline_ms)
{
    const struct gf_feed_change change = {.class = GF_EVENT_EXPIRED,
                                          .event = GF_BYTES("expired"),
                                          .is_bare = disk_is_full(edit->cause.worker),
                                          .alive_ms = deadline_ms - 1};
    struct gf_linked_key linked;

    gf_expiry_share_add(edit, &change);
    gf_key_edit_log_expiry(edit);
    if (gf_hints_site_of(edit->cause.worker, edit->key))
        gf_site_expired(gf_linked_key_open(&linked, edit), deadline_ms);
}

static bool eviction_affords_value(struct gf_key_edit *edit)
{
    struct gf_worker *worker = edit->cause.worker;
    const struct gf_object *object = gf_key_edit_peek(edit, 0, 0);
    uint32_t feeds = gf_hints_covering(worker, edit->key) & GF_ALL_FEEDS;

    if (!object || gf_object_is_stub(object) || (feeds & gf_survey_full(worker)) ||
        !gf_feed_hints_want_values(worker, feeds, GF_EVENT_EVICTED))
        return false;
    return gf_ledger_may_queue_copy(worker, gf_object_is_structure(object)
                                                ? gf_hint_memory(worker, object)
                                                : gf_object_bytes(object).size);
}

static void eviction_note(struct gf_worker *worker, struct gf_bytes key)
{
    const struct gf_destination *site = gf_hints_site_of(worker, key);
    struct gf_feed_change change = {.class = GF_EVENT_EVICTED, .event = GF_BYTES("evicted")};
    struct gf_linked_key linked;
    struct gf_key_edit edit;

    edit_begin(&edit, worker, key);
    change.is_bare = !eviction_affords_value(&edit);
    change.alive_ms = edit.cause.now_ms;
    (void)gf_feed_hints_add(&edit, gf_hints_covering(worker, key), &change);
    if (site && site->version > 1)
        gf_gaps_add_evicted(&edit, gf_site_evicted(gf_linked_key_open(&linked, &edit)));
    gf_key_edit_deinit(&edit);
}

void gf_departure_note(struct gf_worker *worker, const struct gf_object *object, uint32_t class)
{
    struct gf_bytes key = gf_object_key(object);
    struct gf_key_edit edit;

    if (gf_hints_covering(worker, key) == 0 || is_followed(worker, partition_of(worker, key)))
        return;
    if (class == GF_EVENT_EVICTED) {
        eviction_note(worker, key);
        return;
    }
    edit_begin(&edit, worker, key);
    expiry_note(&edit, gf_object_expire_ms(object));
    gf_key_edit_deinit(&edit);
}

void gf_departure_note_loss(struct gf_worker *worker, struct gf_bytes key)
{
    GF_ASSERT(!worker->record.on);
    eviction_note(worker, key);
}

static void event_note(struct gf_key_edit *edit, uint32_t class, const char *event)
{
    gf_expiry_share_add(edit, &(struct gf_feed_change){.class = class,
                                                       .event = gf_bytes_of(event),
                                                       .is_bare = true,
                                                       .alive_ms = edit->cause.now_ms});
}

/* The removal is logged, or a start or the next leader could tell of it again. */
static void fields_note(struct gf_key_edit *edit, struct gf_purge_event event, bool ended)
{
    event_note(edit, event.class, event.name);
    if (ended)
        event_note(edit, GF_EVENT_GENERIC, "del");
    gf_key_edit_log_expiry(edit);
}

/* A search may lag behind the clock. With a later time, a replay would free more than was told. */
static uint64_t search_time_ms(struct gf_keyspace *keyspace)
{
    uint64_t freed_ms = gf_keyspace_take_freed_ms(keyspace);

    gf_keyspace_note_freed(keyspace, freed_ms);
    return freed_ms;
}

/* A start does not know which hashes are covered, so it frees fields only as the log says. */
static bool logs_fields(struct gf_worker *worker, struct gf_bytes key)
{
    return (gf_hints_defined(worker) & GF_ALL_FEEDS) && is_free(worker, key) &&
           (gf_hints_covering(worker, key) != 0 || log_has_room(worker));
}

void gf_departure_note_fields(struct gf_worker *worker, const struct gf_object *object, bool ended)
{
    struct gf_bytes key = gf_object_key(object);
    struct gf_key_edit edit;

    if (worker->hints->reaping) {
        fields_note(worker->hints->reaping, gf_purge_event_of(object), ended);
    } else if (logs_fields(worker, key)) {
        edit_begin(&edit, worker, key);
        edit.cause.now_ms = search_time_ms(edit.partition->databases[0]);
        fields_note(&edit, gf_purge_event_of(object), ended);
        gf_key_edit_deinit(&edit);
    }
}

/* One entry stands for all fields that have expired, so the rest of a large hash may stay. */
static void fields_reap(struct gf_key_edit *edit)
{
    struct gf_hints *hints = edit->cause.worker->hints;

    hints->reaping = edit;
    (void)gf_keyspace_catch_up(edit->partition->databases[0], edit->hash, edit->key,
                               edit->cause.now_ms);
    hints->reaping = NULL;
}

void gf_departure_reap(struct gf_key_edit *edit)
{
    struct gf_worker *worker = edit->cause.worker;
    struct gf_object *object = gf_key_edit_peek(edit, 0, 0);

    if (!object)
        return;
    if (!has_expired(object, edit->cause.now_ms)) {
        if (gf_object_goes(object))
            fields_reap(edit);
        return;
    }
    expiry_note(edit, gf_object_expire_ms(object));
    gf_events_gone(&worker->events, 0, edit->key, GF_EVENT_EXPIRED, "expired");
    gf_keyspace_remove(edit->partition->databases[0], edit->hash, object);
    worker->counters.keys_expired++;
}
