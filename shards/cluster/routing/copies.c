/* A space of copies, and the events of a command that runs in it. See copies.h. */
#include "shards/cluster/routing/copies.h"

#include "core/alloc.h"
#include "modules/keyspace/heap.h"
#include "modules/keyspace/stub.h"
#include "modules/registry.h"
#include "modules/subcall.h"
#include "shards/base/placement/wire_format.h"
#include "shards/base/stats/stats.h"
#include "shards/cluster/ownership/parcel.h"
#include "shards/cluster/routing/locks.h"
#include "shards/cluster/routing/steps.h"
#include "shards/cluster/transport/resp.h"
#include "shards/execution/run/execute.h"
#include "shards/server.h"
#include "shards/storage/cold/command.h"
#include "shards/storage/memory/background.h"
#include "shards/storage/memory/footprint.h"
#include "shards/worker.h"

#define ALL_EVENTS (GF_EVENT_CHANGED | (GF_EVENT_CHANGED - 1) | GF_EVENT_ARRAY)
#define PURGE_PART 64   /* of maxmemory: larger copies go back to the system at once */
#define FETCHES_MAX 16u /* in one round trip; their bytes are in memory beside the copies */
#define PIECES_SIZE_MAX (4 * (size_t)GF_COPY_SIZE_MAX) /* bytes; no honest node sends as many */
#define COLD_LIMITS 2u   /* times gf_page_in_limit: a copy has no record beside it */
#define WORK_PER_COPY 4u /* buckets, so that the table grows with the copies */

/* One key that the command has asked for. */
struct copy {
    struct gf_key_node keyed; /* first */
    struct copy *next_changed;
    struct gf_chain events; /* as @put has them; empty: it has not changed */
};

struct copies {
    struct gf_space space;
    struct gf_remote_events remote;
    struct gf_coordinator *c;
    const struct gf_call *call;
    bool fetches;    /* otherwise all keys are missing */
    bool has_values; /* some key has not been missing */
    bool has_sent_write;
    uint64_t now_ms; /* of the command */
    struct gf_apart apart;
    struct gf_run run;
    struct gf_reply reply;
    struct gf_reply_budget answer; /* the bytes of `reply` */
    struct gf_keyspace_context context;
    struct gf_keyspace **databases; /* owned */
    struct gf_name_table table;
    struct copy *changed;
    struct copy **changed_end;
    int64_t size;        /* its share of gf_maxmemory.copied */
    uint64_t cold_size;  /* bytes of those values that may come from a disk */
    struct gf_buf error; /* of a @get or @put: the reply of the command */
};

static struct gf_parcel_place place_of(struct copies *copies, uint32_t db, struct gf_bytes key)
{
    if (!copies->databases[db])
        copies->databases[db] = gf_keyspace_create(&copies->context);
    return (struct gf_parcel_place){
        .keyspace = copies->databases[db], .db = db, .key = key, .now_ms = copies->now_ms};
}

static struct copy *copy_find(struct copies *copies, uint32_t db, struct gf_bytes key,
                              bool *ret_is_new)
{
    uint64_t hash = gf_keyspace_hash(copies->context.hash_seed, key);
    struct gf_key_node *found = gf_key_table_find(&copies->table, db, hash, key);
    struct copy *copy;

    *ret_is_new = !found;
    if (found)
        return gf_container(found, struct copy, keyed);
    copy = gf_key_node_create(sizeof(*copy), db, hash, key);
    gf_key_table_add(&copies->table, &copy->keyed);
    return copy;
}

/* Returns false for an error, which is kept, and for a failure. */
static bool is_good(struct copies *copies, struct gf_bytes reply)
{
    if (gf_resp_is(reply, '-') && copies->error.size == 0)
        gf_buf_add(&copies->error, reply);
    return reply.size > 0 && !gf_resp_is(reply, '-');
}

/* ---- fetching -------------------------------------------------------------------------------- */

/* A caching client is recorded by a command that reads the key. */
static void reader_note(struct copies *copies, uint32_t db, struct gf_bytes key)
{
    struct gf_call call = *copies->call;
    struct gf_bytes words[] = {GF_BYTES("TYPE"), key};

    call.caller.db = db;
    if (call.caller.tracks && (call.command->flags & GF_READ))
        (void)gf_coordinator_probe(copies->c, &call, words, GF_COUNT(words));
}

static void copy_ask(struct copies *copies, uint32_t db, struct gf_bytes key, bool is_piece)
{
    struct gf_coordinator *c = copies->c;
    struct gf_party *party = gf_coordinator_party(c, key);
    struct gf_bytes words[] = {gf_bytes_of(is_piece ? "@piece" : "@get"), GF_WORD_OF(db), key,
                               GF_BYTES("1")};
    bool only_small = !is_piece && party != c->own;

    gf_resp_put_request(gf_party_request(party), words, 3 + only_small);
}

/* No key is to be evicted for them. */
static void copies_book(struct copies *copies, int64_t size)
{
    copies->size += size;
    atomic_fetch_add(&copies->c->batch->hold.worker->maxmemory.copied, size);
}

/* Owners may have kept times of their own (time.h). By the earliest, no copy has expired. */
static void clock_follow(struct copies *copies, uint64_t owner_ms)
{
    if (copies->has_values && owner_ms >= copies->now_ms)
        return;
    copies->has_values = true;
    copies->now_ms = owner_ms;
    copies->apart.x.now_ms = owner_ms;
}

/* Without values on disk, the memory of their nodes bounds the copies. */
static bool cold_copies_fit(struct copies *copies, size_t size)
{
    const struct gf_worker *worker = copies->c->batch->hold.worker;
    bool must_run = gf_cold_is_copying(worker, copies->call->command->flags);

    if (!worker->cold || size > worker->heap->stubs->size_max)
        return true;
    copies->cold_size += size;
    return copies->cold_size / (must_run ? 1 : COLD_LIMITS) <= gf_page_in_limit(worker, must_run);
}

static bool whole_store(struct copies *copies, const struct gf_parcel *parcel,
                        struct gf_parcel_place place)
{
    const struct gf_object *object;
    struct gf_pace pace;

    place.pace = gf_hold_pace_init(&pace, &copies->c->batch->hold);
    if (!gf_parcel_store(parcel, &place, NULL))
        return false;
    object = gf_parcel_find(&place);
    copies_book(copies, object ? (int64_t)gf_parcel_memory(&place, object) : 0);
    return cold_copies_fit(copies, parcel->bytes.size);
}

/* It does not pause, so all that the core allocates meanwhile is the copy's. */
static bool piece_store(struct copies *copies, const struct gf_parcel *parcel,
                        struct gf_parcel_place place, struct gf_piece_draft *draft)
{
    struct gf_worker *worker = copies->c->batch->hold.worker;
    const _Atomic int64_t *data_size = &worker->core->memory.bytes[GF_MEMORY_DATA];
    int64_t before = atomic_load(data_size);
    bool is_stored =
        draft && gf_parcel_store_piece(parcel, &place, worker->plugins->registry, draft);

    copies_book(copies, atomic_load(data_size) - before);
    return is_stored;
}

/* `draft` is NULL for the reply to @get. Returns whether pieces of the value are still to come. */
static bool copy_take(struct copies *copies, uint32_t db, struct gf_bytes key,
                      struct gf_piece_draft *draft)
{
    struct gf_coordinator *c = copies->c;
    struct gf_bytes reply = gf_coordinator_reply(c, gf_coordinator_party(c, key));
    struct gf_parcel_place place = place_of(copies, db, key);
    struct gf_loader loader;
    struct gf_parcel parcel;

    if (!is_good(copies, reply))
        return false;
    if (!draft && gf_resp_is(reply, ':'))
        return true;
    loader = gf_loader_of(gf_resp_body(reply));
    (void)gf_keyspace_work_slice(place.keyspace, WORK_PER_COPY);
    if (!gf_parcel_load(&loader, copies->space.databases, &parcel) ||
        !(parcel.kind == GF_PARCEL_PIECE ? piece_store(copies, &parcel, place, draft)
                                         : whole_store(copies, &parcel, place)) ||
        !gf_footprint_allows_copies(c->batch->hold.worker, copies->size))
        return gf_coordinator_fail(c, GF_TXN_NO_MEMORY);
    if (parcel.kind != GF_PARCEL_MISSING)
        clock_follow(copies, gf_load_up_to(&loader, INT64_MAX));
    return parcel.kind == GF_PARCEL_PIECE && !parcel.is_last;
}

/* One piece at a time, so that neither node has the value's bytes beside the value. */
static void large_fetch(struct copies *copies, uint32_t db, struct gf_bytes key)
{
    struct gf_coordinator *c = copies->c;
    struct gf_worker *worker = c->batch->hold.worker;
    struct gf_piece_draft draft = {0};
    bool has_more = copies->error.size == 0;

    for (size_t size = 0; has_more && c->failure == GF_TXN_GO;) {
        copy_ask(copies, db, key, true);
        (void)gf_coordinator_await(c);
        size += gf_coordinator_party(c, key)->replies.size;
        has_more = size <= PIECES_SIZE_MAX ? copy_take(copies, db, key, &draft)
                                           : gf_coordinator_fail(c, GF_TXN_NO_MEMORY);
    }
    gf_draft_drop(&draft, worker->heap, copies->context.types);
    gf_background_poke(worker);
}

/* Small values take one round trip together. The transaction has these keys. */
static void copies_fetch(struct copies *copies, uint32_t db, const struct gf_bytes *keys,
                         uint32_t count)
{
    bool is_large[FETCHES_MAX];

    if (copies->error.size > 0 || copies->c->failure != GF_TXN_GO)
        return;
    for (uint32_t i = 0; i < count; i++)
        reader_note(copies, db, keys[i]);
    for (uint32_t i = 0; i < count; i++)
        copy_ask(copies, db, keys[i], false);
    (void)gf_coordinator_await(copies->c);
    for (uint32_t i = 0; i < count; i++)
        is_large[i] = copy_take(copies, db, keys[i], NULL);
    for (uint32_t i = 0; i < count; i++) {
        if (is_large[i])
            large_fetch(copies, db, keys[i]);
    }
}

static void copies_fetch_named(struct copies *copies, const struct gf_keys *keys)
{
    const struct gf_call *call = copies->call;
    struct gf_bytes wanted[FETCHES_MAX];
    uint32_t count = 0;

    for (uint32_t i = 0; i < keys->count; i++) {
        bool is_new;

        wanted[count] = call->words[keys->indexes[i]];
        (void)copy_find(copies, call->caller.db, wanted[count], &is_new);
        count += is_new;
        if (count < FETCHES_MAX && i + 1 < keys->count)
            continue;
        copies_fetch(copies, call->caller.db, wanted, count);
        count = 0;
    }
}

static struct gf_keyspace *space_find(struct gf_space *space, uint32_t db, struct gf_bytes key)
{
    struct copies *copies = gf_container(space, struct copies, space);
    struct gf_hold_key place = gf_hold_key_of(copies->c->batch->hold.worker, key);
    bool is_new;

    (void)copy_find(copies, db, key, &is_new);
    if (is_new && copies->fetches && copies->error.size == 0 &&
        gf_node_locks_want(copies->c, &place, 1))
        copies_fetch(copies, db, &key, 1);
    return place_of(copies, db, key).keyspace;
}

/* ---- writing back ---------------------------------------------------------------------------- */

static void event_save(struct copy *copy, uint32_t classes, const char *name)
{
    gf_save_u64(&(struct gf_saver){.chain = &copy->events}, classes);
    gf_save_bytes(&(struct gf_saver){.chain = &copy->events}, gf_bytes_of(name));
}

/* An event of a key that has not changed, such as "keymiss", is this node's to emit. */
static void events_emit(struct gf_events *events, struct gf_exec *x, uint32_t classes,
                        const char *name, uint32_t db, struct gf_bytes key)
{
    struct copies *copies = gf_container(events, struct copies, remote.events);
    bool is_new;
    struct copy *copy = copy_find(copies, db, key, &is_new);
    struct gf_events *real = &copies->c->batch->hold.worker->events.events;

    if (gf_chain_empty(&copy->events) && !(classes & (GF_EVENT_CHANGED | GF_EVENT_NEW))) {
        if (copies->fetches && (real->wanted & classes))
            real->emit(real, x, classes, name, db, key);
        return;
    }
    if (gf_chain_empty(&copy->events)) {
        *copies->changed_end = copy;
        copies->changed_end = &copy->next_changed;
    }
    if (!name && x && x->command)
        event_save(copy, 0, x->command->name);
    event_save(copy, classes, name ?: "");
}

static void copy_put(struct copies *copies, struct copy *copy)
{
    struct gf_coordinator *c = copies->c;
    struct gf_parcel_place place = place_of(copies, copy->keyed.db, copy->keyed.key);
    struct gf_party *party = gf_coordinator_party(c, place.key);
    struct gf_object *object =
        gf_keyspace_peek_key(place.keyspace, copy->keyed.named.hash, place.key, place.now_ms);
    struct gf_chain parcel = {0};
    struct gf_pace pace;
    struct gf_chain *out;

    if (object && copies->context.lrm) /* the change is its use, and @get was none */
        gf_object_set_idle_ms(object, 0, place.now_ms);
    place.pace = gf_hold_pace_init(&pace, &c->batch->hold);
    gf_parcel_save(&parcel, &place, object);
    out = gf_party_request(party);
    gf_resp_put_header(out, '*', 3);
    gf_resp_put_word(out, GF_BYTES("@put"));
    gf_resp_put_chain(out, &parcel);
    gf_resp_put_chain(out, &copy->events);
    c->has_written = c->is_admitted = true;
    (void)gf_coordinator_await(c);
    if (gf_resp_is(gf_coordinator_reply(c, party), '-'))
        (void)gf_coordinator_fail(c, GF_TXN_NO_MEMORY);
}

/* Deletions come last. If a node refuses a value, a large source could not be restored. */
static void copies_put(struct copies *copies)
{
    for (uint32_t deletes = 0; deletes <= 1; deletes++) {
        for (struct copy *copy = copies->changed; copy && copies->c->failure == GF_TXN_GO;
             copy = copy->next_changed) {
            struct gf_parcel_place place = place_of(copies, copy->keyed.db, copy->keyed.key);

            if ((gf_parcel_find(&place) == NULL) == deletes)
                copy_put(copies, copy);
        }
    }
}

/* ---- the run --------------------------------------------------------------------------------- */

/* An error after a write must undo that write. */
static struct gf_bytes subcall_send(struct gf_remote_events *remote, bool writes,
                                    const struct gf_bytes *words, uint32_t count)
{
    struct copies *copies = gf_container(remote, struct copies, remote);
    struct gf_call call = *copies->call;
    struct gf_bytes reply;

    call.caller.resp = 2;
    call.is_probe = !writes;
    reply = gf_coordinator_call(copies->c, words[1], &call, words, count);
    if (gf_resp_is(reply, '-') && copies->has_sent_write)
        (void)gf_coordinator_fail(copies->c, GF_TXN_NO_MEMORY);
    copies->has_sent_write |= writes;
    return is_good(copies, reply) ? reply : GF_BYTES("");
}

static void copies_init(struct copies *copies, struct gf_coordinator *c, const struct gf_call *call)
{
    struct gf_worker *worker = c->batch->hold.worker;
    const struct gf_keyspace_context *real = &worker->partitions[worker->owned[0]]->context;

    *copies = (struct copies){
        .space = {.find = space_find,
                  .databases = (uint32_t)worker->settings.databases,
                  .value_mib_max = worker->space.space.value_mib_max},
        .remote = {.events = {.wanted = ALL_EVENTS, .emit = events_emit}, .call = subcall_send},
        .c = c,
        .call = call,
        .now_ms = c->batch->hold.slice.now_ms,
        .context = {.types = gf_registry_types(worker->plugins->registry),
                    .hash_seed = worker->server->hash_seed,
                    .lfu = real->lfu,
                    .untouched = true, /* @get has counted the use */
                    .hits = real->hits,
                    .lrm = real->lrm,
                    .lfu_log_factor = real->lfu_log_factor,
                    .lfu_decay_min = real->lfu_decay_min},
        .databases = (struct gf_keyspace **)gf_alloc_zero(
            GF_MEMORY_OTHER, worker->settings.databases * sizeof(void *)),
        .changed_end = &copies->changed,
    };
}

/* Freed memory that stays resident would count towards maxmemory. */
static void copies_deinit(struct copies *copies)
{
    uint64_t limit = copies->c->batch->hold.worker->settings.maxmemory;
    uint32_t cursor = 0;

    for (struct gf_key_node *node; (node = gf_key_table_at(&copies->table, &cursor));) {
        struct copy *copy = gf_container(node, struct copy, keyed);

        gf_key_table_remove(&copies->table, &copy->keyed);
        gf_chain_clear(&copy->events);
        gf_free(GF_MEMORY_OTHER, copy);
    }
    for (uint32_t db = 0; db < copies->space.databases; db++) {
        if (copies->databases[db])
            gf_keyspace_destroy(copies->databases[db]);
    }
    gf_free(GF_MEMORY_OTHER, (void *)copies->databases);
    gf_buf_deinit(&copies->error);
    gf_chain_clear(&copies->answer.chain);
    if (limit != 0 && copies->size > (int64_t)(limit / PURGE_PART))
        gf_memory_purge();
    copies_book(copies, -copies->size);
}

/* The reply is built beside the call's, because a node may still refuse a key. */
static bool answer_may_grow(struct gf_reply_budget *answer, size_t size)
{
    const struct copies *copies = gf_container(answer, struct copies, answer);
    const struct gf_call *call = copies->call;
    struct gf_reply_budget *outer;

    size += gf_chain_size(call->reply);
    if (call->caller.budget != GF_BUDGET_CHAIN)
        return gf_conn_may_buffer(copies->c->batch->hold.worker->core, call->caller.budget, size);
    outer = gf_container(call->reply, struct gf_reply_budget, chain);
    return outer->allows(outer, size);
}

static void command_run(struct copies *copies, struct gf_wait *wait)
{
    const struct gf_call *call = copies->call;
    struct gf_worker *worker = copies->c->batch->hold.worker;
    struct gf_run *run = &copies->run;

    *run = gf_run_of(&copies->space, &call->caller, call->command, call->words, call->words_count,
                     &copies->reply);
    run->caller.budget = GF_BUDGET_CHAIN;
    run->now_ms = copies->now_ms;
    run->in_script = call->in_script;
    run->wait = wait;
    copies->answer.allows = answer_may_grow;
    copies->apart = (struct gf_apart){.events = &copies->remote.events, .pause = gf_hold_pause};
    gf_caller_reply(&run->caller, &copies->reply, &copies->answer.chain);
    gf_run_apart(worker, run, &copies->apart);
}

void gf_copies_rehearse(struct gf_coordinator *c, const struct gf_call *call, struct gf_wait *wait,
                        struct gf_buf *ret_reply)
{
    struct copies copies;

    copies_init(&copies, c, call);
    command_run(&copies, wait);
    if (copies.reply.failed)
        gf_run_count(c->batch->hold.worker, &copies.run, &copies.apart);
    gf_buf_take_chain(ret_reply, &copies.answer.chain);
    copies_deinit(&copies);
}

static void answer_count(const struct copies *copies)
{
    struct gf_worker *worker = copies->c->batch->hold.worker;

    if (copies->error.size == 0) {
        gf_run_count(worker, &copies->run, &copies->apart);
        return;
    }
    gf_timing_book(worker, copies->call->command, 0);
    gf_worker_stats_of(worker, copies->call->command)->failed++;
    gf_stats_count_error_text(worker, gf_resp_error_text(gf_buf_bytes(&copies->error)));
}

void gf_copies_run(struct gf_coordinator *c, const struct gf_call *call, const struct gf_keys *keys)
{
    struct copies copies;

    copies_init(&copies, c, call);
    copies.fetches = !(call->command->more_flags & GF_COMPOSED);
    if (copies.fetches)
        copies_fetch_named(&copies, keys);
    else
        copies.remote.events.wanted |= GF_EVENTS_REMOTE;
    if (copies.error.size == 0 && c->failure == GF_TXN_GO)
        command_run(&copies, c->wait);
    if (copies.error.size == 0)
        copies_put(&copies);
    if (copies.error.size > 0)
        gf_call_reply_with(call, gf_buf_bytes(&copies.error));
    else
        gf_chain_splice(call->reply, &copies.answer.chain);
    if (c->failure == GF_TXN_GO)
        answer_count(&copies);
    copies_deinit(&copies);
}
