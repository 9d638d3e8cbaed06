/* Makes keys that a script got late look the same at the time of its start. See late_keys.h. */
#include "shards/execution/scripts/late_keys.h"

#include "core/text.h"
#include "modules/hashes/hashes.h"
#include "modules/keyspace/stub.h"
#include "modules/row.h"
#include "shards/base/partitions/keys.h"
#include "shards/server.h"
#include "shards/storage/hints/departure.h"
#include "shards/storage/hints/hints.h"
#include "shards/worker.h"

struct late_key {
    struct gf_bytes name;
    uint64_t hash;
    const struct gf_partition *partition;
    uint64_t since_ms; /* when the hold got it; not before the script's time */
};

/* In gf_hold.backdated, the key's name follows each. */
struct backdated {
    uint64_t deadline_ms; /* the real one */
    size_t name_size;
};

/* Returns whether the key is late. */
static bool key_locate(const struct gf_hold *hold, struct gf_bytes name, struct late_key *key)
{
    struct gf_hold_key place = gf_hold_key_of(hold->worker, name);
    const struct gf_touched_key *touched = gf_touched_find(&hold->touched, place.hash);
    uint64_t since_ms = touched ? touched->since_ms : hold->all_since_ms;
    bool is_late =
        since_ms > hold->slice.now_ms && !gf_source_clock_is_on(&hold->worker->source_clock);

    *key = (struct late_key){
        .name = name,
        .hash = place.hash,
        .partition = hold->worker->partitions[place.partition],
        .since_ms = is_late ? since_ms : hold->slice.now_ms,
    };
    return is_late;
}

static bool fields_backdate(const struct gf_hold *hold, const struct late_key *key,
                            struct gf_keyspace *keyspace, struct gf_object *object)
{
    struct gf_purge purge = {
        .keyspace = keyspace, .hash = key->hash, .object = object, .now_ms = key->since_ms};

    if (!object || gf_type_is_plugin(gf_object_type(object)) || !gf_object_goes(object))
        return false;
    purge.object = gf_stub_load_due(keyspace, key->hash, object, key->since_ms);
    if (!purge.object)
        return true;
    gf_hash_backdate_fields(&purge, hold->slice.now_ms);
    gf_object_access_rewind(&key->partition->context, purge.object, hold->slice.now_ms,
                            key->since_ms);
    return true;
}

/* An expired key that needs a hint cannot be removed by a read. It gets an earlier deadline, which
 * hides it from the script as well. So do fields. Returns whether it is such a key. */
static bool key_backdate(struct gf_hold *hold, const struct late_key *key,
                         struct gf_keyspace *keyspace)
{
    struct gf_object *object;
    uint64_t deadline_ms;

    if (keyspace != key->partition->databases[0] || gf_hints_covering(hold->worker, key->name) == 0)
        return false;
    object = gf_keyspace_peek_key(keyspace, key->hash, key->name, 0);
    deadline_ms = object ? gf_object_expire_ms(object) : 0;
    if (deadline_ms == 0 || deadline_ms > key->since_ms)
        return fields_backdate(hold, key, keyspace, object);
    if (deadline_ms > hold->slice.now_ms) {
        const struct backdated head = {.deadline_ms = deadline_ms, .name_size = key->name.size};

        gf_buf_add(&hold->backdated, (struct gf_bytes){(const char *)&head, sizeof(head)});
        gf_buf_add(&hold->backdated, key->name);
        (void)gf_keyspace_set_expire(keyspace, key->hash, object, hold->slice.now_ms);
    }
    return true;
}

/* The other site hears the deadline of an expired key. It would take its own, later one for a
 * renewal. A reader that shares the key may have made the deadline earlier still. */
static void deadlines_restore(struct gf_hold *hold)
{
    struct gf_bytes rest = gf_buf_bytes(&hold->backdated);

    while (rest.size > 0) {
        struct gf_keyspace *keyspace;
        struct gf_object *object;
        struct backdated head;
        struct late_key key;

        memcpy(&head, rest.data, sizeof(head));
        (void)key_locate(hold, (struct gf_bytes){rest.data + sizeof(head), head.name_size}, &key);
        rest = gf_text_skip(rest, sizeof(head) + head.name_size);
        keyspace = key.partition->databases[0];
        object = keyspace ? gf_keyspace_peek_key(keyspace, key.hash, key.name, 0) : NULL;
        if (object && gf_object_expire_ms(object) != 0 &&
            gf_object_expire_ms(object) <= hold->slice.now_ms)
            (void)gf_keyspace_set_expire(keyspace, key.hash, object, head.deadline_ms);
    }
    gf_buf_deinit(&hold->backdated);
}

/* The log is about to lose what has expired of the key, so its hints must come along. That holds
 * even if the write only reads the key, or runs in another database. */
static void key_reap(struct gf_hold *hold, const struct late_key *key)
{
    const struct gf_edit_cause cause = {
        .worker = hold->worker, .staged = &hold->txn.terms.joint.staged, .now_ms = key->since_ms};
    struct gf_embargo *embargo = &hold->worker->embargo;
    const void *outer = embargo->cause;
    struct gf_key_edit edit;

    embargo->cause = cause.staged;
    gf_key_edit_init(&edit, &cause, key->name);
    gf_departure_reap(&edit);
    gf_key_edit_deinit(&edit);
    embargo->cause = outer;
}

/* Returns true: a large value needs another call. */
static bool key_catch_up(struct gf_hold *hold, const struct late_key *key,
                         struct gf_keyspace *keyspace)
{
    struct gf_embargo *embargo = &hold->worker->embargo;
    const void *cause = embargo->cause;
    struct gf_object *object;
    enum gf_catch_up result;

    if (key_backdate(hold, key, keyspace))
        return false;
    embargo->cause =
        &hold->txn.terms.joint.staged; /* "expired" stays ahead of the script's own events */
    result = gf_keyspace_catch_up(keyspace, key->hash, key->name, key->since_ms);
    embargo->cause = cause;
    object = gf_keyspace_peek_key(keyspace, key->hash, key->name, key->since_ms);
    hold->worker->counters.keys_expired += result == GF_CATCH_UP_EXPIRED;
    if (object)
        gf_object_access_rewind(&key->partition->context, object, hold->slice.now_ms,
                                key->since_ms);
    return result == GF_CATCH_UP_MORE;
}

/* ---- keys that a command names ------------------------------------------------------------- */

static void key_before(struct gf_hold *hold, const struct gf_call *call, const struct late_key *key)
{
    bool writes = call->command->flags & GF_WRITE;

    if (writes && gf_hints_covering(hold->worker, key->name) != 0)
        key_reap(hold, key);
    for (uint32_t db = 0; db < key->partition->databases_count; db++) {
        if (!key->partition->databases[db] || (db >= hold->worker->settings.databases &&
                                               db != gf_hints_db(hold->worker, GF_HIDDEN_STAMPS)))
            continue;
        while (key_catch_up(hold, key, key->partition->databases[db])) {
            if (gf_slice_is_over(&hold->slice))
                hold->slice.yield(&hold->slice, 0);
        }
        if (hold->worker->record.on && writes)
            gf_record_caught_up(hold->worker, &hold->txn.terms.joint.staged, db, key->name,
                                key->since_ms, hold->slice.now_ms);
    }
}

/* Whether catching up again could remove what the script has written. */
static bool key_is_at_risk(const struct gf_hold *hold, const struct late_key *key)
{
    for (uint32_t db = 0; db < key->partition->databases_count; db++) {
        const struct gf_keyspace *keyspace = key->partition->databases[db];
        const struct gf_object *object =
            keyspace ? gf_keyspace_peek_key(keyspace, key->hash, key->name, hold->slice.now_ms)
                     : NULL;

        if (object && (gf_object_goes(object) ||
                       !gf_keyspace_peek_key(keyspace, key->hash, key->name, key->since_ms)))
            return true;
    }
    return false;
}

/* A hold with all keys may write millions, so it remembers only those that it must. */
static void key_after(struct gf_hold *hold, const struct gf_call *call, const struct late_key *key)
{
    struct gf_touched_key *touched = gf_touched_find(&hold->touched, key->hash);

    (void)call;
    if (touched)
        touched->since_ms = hold->slice.now_ms;
    else if (key_is_at_risk(hold, key))
        gf_touched_add(&hold->touched, key->hash, hold->slice.now_ms);
}

static void late_keys_visit(struct gf_hold *hold, const struct gf_call *call,
                            void (*visit)(struct gf_hold *hold, const struct gf_call *call,
                                          const struct late_key *key))
{
    struct gf_keys keys;

    gf_keys_init(&keys, call->command, call->words, call->words_count);
    for (uint32_t i = 0; i < keys.count; i++) {
        struct late_key key;

        if (key_locate(hold, call->words[keys.indexes[i]], &key))
            visit(hold, call, &key);
    }
    gf_keys_deinit(&keys);
}

void gf_late_keys_before(struct gf_hold *hold, const struct gf_call *call)
{
    late_keys_visit(hold, call, key_before);
}

void gf_late_keys_after(struct gf_hold *hold, const struct gf_call *call)
{
    deadlines_restore(hold);
    if (call->command->flags & GF_WRITE)
        late_keys_visit(hold, call, key_after);
}

/* ---- keys that a command finds ------------------------------------------------------------- */

static struct gf_keyspace *view_find(struct gf_space *space, uint32_t db, struct gf_bytes name)
{
    struct gf_hold *hold = gf_container(space, struct gf_late_view, space.space)->hold;
    struct gf_keyspace *keyspace = hold->worker->space.space.find(space, db, name);
    struct late_key key;
    bool more = key_locate(hold, name, &key);

    while (more)
        more = key_catch_up(hold, &key, keyspace);
    return keyspace;
}

static uint64_t view_time_of(const struct gf_walk_clock *clock, struct gf_bytes name)
{
    struct late_key key;

    (void)key_locate(gf_container(clock, struct gf_late_view, clock)->hold, name, &key);
    return key.since_ms;
}

static void view_set_clock(const struct gf_late_view *view, const struct gf_walk_clock *clock)
{
    const struct gf_worker *worker = view->hold->worker;

    if (view->call->command->flags & GF_WRITE)
        return; /* it lists no keys, and may replace the keyspaces */
    if (view->hold->all_since_ms == 0)
        return; /* a SORT, which has only some partitions */
    for (uint32_t id = 0; id < worker->server->router.partitions_count; id++) {
        struct gf_keyspace *keyspace = worker->partitions[id]->databases[view->call->caller.db];

        if (keyspace)
            gf_keyspace_set_walk_clock(keyspace, clock);
    }
}

void gf_late_view_open(struct gf_late_view *view, struct gf_hold *hold, const struct gf_call *call)
{
    *view = (struct gf_late_view){
        .space = hold->worker->space, .clock.time_of = view_time_of, .hold = hold, .call = call};
    if (!gf_late_keys_possible(hold))
        return;
    view->space.space.find = view_find;
    view_set_clock(view, &view->clock);
}

void gf_late_view_close(struct gf_late_view *view)
{
    if (view->space.space.find != view_find)
        return;
    view_set_clock(view, NULL);
    deadlines_restore(view->hold);
}
