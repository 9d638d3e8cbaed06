/* Which keys are set aside, and which steps depend on them. See quarantine.h. */
#include "shards/storage/log/quarantine.h"

#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/text.h"
#include "modules/keyspace/stub.h"
#include "modules/registry.h"
#include "modules/row.h"
#include "shards/base/partitions/hidden.h"
#include "shards/base/partitions/keys.h"
#include "shards/server.h"
#include "shards/storage/log/replay_fault.h"
#include "shards/storage/log/replay_pieces.h"
#include "shards/worker.h"

/* Of one partition. */
struct gf_quarantine {
    struct gf_name_table by_hash;
    struct gf_list keys; /* gf_quarantined.link; owned */
};

/* ---- the keys -------------------------------------------------------------------------------- */

static struct gf_quarantine *current_of(const struct gf_worker *worker)
{
    return &worker->replay.quarantines[worker->replay.partition];
}

static struct gf_quarantined *lost_find(const struct gf_worker *worker, uint32_t db,
                                        struct gf_bytes key)
{
    uint64_t hash = gf_keyspace_hash(worker->server->hash_seed, key);
    struct gf_key_node *node = gf_key_table_find(&current_of(worker)->by_hash, db, hash, key);

    return node ? gf_container(node, struct gf_quarantined, node) : NULL;
}

static void lost_free(struct gf_quarantine *partition, struct gf_quarantined *lost)
{
    if (!lost)
        return;
    gf_key_table_remove(&partition->by_hash, &lost->node);
    gf_list_remove(&lost->link);
    gf_free(GF_MEMORY_OTHER, lost);
}

static void key_remove(struct gf_worker *worker, const struct gf_quarantined *lost)
{
    const struct gf_partition *partition = worker->replay.partitions[worker->replay.partition];
    struct gf_keyspace *keyspace =
        lost->node.db < partition->databases_count ? partition->databases[lost->node.db] : NULL;
    struct gf_object *object =
        keyspace ? gf_keyspace_peek_key(keyspace, lost->node.named.hash, lost->node.key, 0) : NULL;

    if (object)
        gf_keyspace_remove(keyspace, lost->node.named.hash, object);
}

/* Returns false if it is no key of this partition. */
static bool key_set_aside(struct gf_worker *worker, uint32_t db, struct gf_bytes key)
{
    struct gf_quarantined *lost = lost_find(worker, db, key);

    if (gf_router_partition(&worker->server->router, key) != worker->replay.partition)
        return false;
    if (!lost) {
        lost = gf_key_node_create(sizeof(*lost), db,
                                  gf_keyspace_hash(worker->server->hash_seed, key), key);
        gf_key_table_add(&current_of(worker)->by_hash, &lost->node);
        gf_list_push_back(&current_of(worker)->keys, &lost->link);
    }
    key_remove(worker, lost);
    return true;
}

/* ---- commands -------------------------------------------------------------------------------- */

/* The command of the current step. */
struct call {
    const struct gf_command *command; /* NULL: it is not known here, and has no `keys` */
    const struct gf_bytes *words;
    uint32_t count;
    uint32_t db;
    uint32_t target_db; /* of its last key: MOVE and COPY can name another */
    struct gf_keys keys;
};

/* Gives the number that a client's database has in memory. */
static bool db_parse(const struct gf_worker *worker, struct gf_bytes word, uint32_t *ret_db)
{
    uint64_t db;

    if (!gf_bytes_parse_u64(word, &db))
        return false;
    *ret_db = gf_hidden_exchange(worker->settings.databases, (uint32_t)db);
    return true;
}

static void call_init(const struct gf_worker *worker, struct call *call)
{
    const struct gf_entry_reader *reader = worker->replay.step->reader;
    const struct gf_command *container;
    const struct gf_command *command = gf_registry_find_words(
        worker->plugins->registry, reader->words, reader->words_count, &container);

    *call = (struct call){.words = reader->words,
                          .count = reader->words_count,
                          .db = reader->seen.db,
                          .target_db = reader->seen.db,
                          .keys.indexes = call->keys.inside};
    if (!command || !gf_command_arity_ok(command, call->count))
        return;
    call->command = command;
    gf_keys_init(&call->keys, command, call->words, call->count);
    if (!gf_bytes_is(call->words[0], "MOVE") && !gf_bytes_is(call->words[0], "COPY"))
        return;
    for (uint32_t i = 1 + call->keys.count; i < call->count; i++) {
        uint32_t db;

        if (db_parse(worker, call->words[i], &db))
            call->target_db = db;
    }
}

static struct gf_bytes call_key(const struct call *call, uint32_t i)
{
    return call->words[call->keys.indexes[i]];
}

static uint32_t call_key_flags(const struct call *call, uint32_t i)
{
    return gf_command_key_flags(call->command, call->words, call->count, call->keys.indexes[i]);
}

/* It gets a value that is made of other keys, as by RENAME or SUNIONSTORE. */
static bool call_key_is_target(const struct call *call, uint32_t i)
{
    return call->command->key_specs_count > 1 && (call_key_flags(call, i) & GF_KEY_OW);
}

/* What its keys hold afterwards does not depend on what they held before. A command is logged only
 * if it has changed something, so NX has held. */
static bool call_replaces(const struct call *call)
{
    static const char *const names[] = {"DEL",    "UNLINK", "GETDEL", "MSET",   "SETEX",
                                        "PSETEX", "SETNX",  "GETSET", "RESTORE"};

    for (size_t i = 0; i < GF_COUNT(names); i++) {
        if (gf_bytes_is(call->words[0], names[i]))
            return true;
    }
    for (uint32_t i = 3; i < call->count; i++) {
        struct gf_bytes word = call->words[i];

        if (gf_bytes_is(word, "XX") || gf_bytes_is(word, "KEEPTTL") || gf_text_take(&word, "IF"))
            return false;
    }
    return gf_bytes_is(call->words[0], "SET");
}

static bool call_needs_lost_key(const struct gf_worker *worker, const struct call *call)
{
    for (uint32_t i = 0; i < call->keys.count; i++) {
        if (lost_find(worker, i == 0 ? call->db : call->target_db, call_key(call, i)) &&
            !call_key_is_target(call, i))
            return !call_replaces(call);
    }
    return false;
}

static bool call_set_aside(struct gf_worker *worker, const struct call *call)
{
    bool has_key = false;

    if (!call->command)
        return call->count > 1 && key_set_aside(worker, call->db, call->words[1]);
    for (uint32_t i = 0; i < call->keys.count; i++) {
        if (call_key_flags(call, i) & GF_KEY_RO)
            continue;
        has_key |= key_set_aside(worker, call->target_db, call_key(call, i));
        if (i == 0)
            (void)key_set_aside(worker, call->db, call_key(call, i));
    }
    return has_key;
}

/* FLUSHDB and SWAPDB also act on the keys that are set aside. */
static void databases_follow(const struct gf_worker *worker, const struct call *call)
{
    struct gf_quarantine *partition = current_of(worker);
    bool flushes = gf_bytes_is(call->words[0], "FLUSHDB");
    uint32_t a = 0, b = 0;

    if (!flushes && !(call->command && gf_bytes_is(call->words[0], "SWAPDB") &&
                      db_parse(worker, call->words[1], &a) && db_parse(worker, call->words[2], &b)))
        return;
    for (struct gf_link *link = gf_list_peek_front(&partition->keys), *next; link; link = next) {
        struct gf_quarantined *lost = gf_container(link, struct gf_quarantined, link);

        next = gf_list_next(&partition->keys, link);
        if (flushes && lost->node.db == call->db)
            lost_free(partition, lost);
        else if (lost->node.db == a || lost->node.db == b)
            lost->node.db = a + b - lost->node.db;
    }
}

/* ---- steps ----------------------------------------------------------------------------------- */

/* The keys that the step has written are good again. */
static void step_succeed(struct gf_worker *worker, const struct call *call)
{
    const struct gf_entry_reader *reader = worker->replay.step->reader;
    struct gf_quarantine *partition = current_of(worker);

    if (worker->replay.step->what == GF_ENTRY_RAN) {
        for (uint32_t i = 0; i < call->keys.count; i++) {
            if (!(call_key_flags(call, i) & GF_KEY_RO))
                lost_free(partition, lost_find(worker, call->target_db, call_key(call, i)));
        }
        databases_follow(worker, call);
    } else if (worker->replay.step->what == GF_ENTRY_VALUE) {
        const struct gf_partition *data = worker->replay.partitions[worker->replay.partition];
        struct gf_quarantined *lost = lost_find(worker, reader->seen.db, reader->value.key);
        const struct gf_keyspace *keyspace = lost ? data->databases[lost->node.db] : NULL;

        if (keyspace && gf_keyspace_peek_key(keyspace, lost->node.named.hash, lost->node.key, 0))
            lost_free(partition, lost);
    }
}

enum gf_quarantine_result gf_quarantine_try(struct gf_worker *worker,
                                            struct gf_partition_space *space, gf_replay_run *run)
{
    enum gf_entry_result what = worker->replay.step->what;
    struct call call = {.keys.indexes = call.keys.inside};
    enum gf_quarantine_result result = GF_QUARANTINE_RAN;

    if (gf_list_empty(&current_of(worker)->keys))
        return run(worker, space, what) ? GF_QUARANTINE_RAN : GF_QUARANTINE_FAILED;
    if (what == GF_ENTRY_RAN)
        call_init(worker, &call);
    if (call_needs_lost_key(worker, &call))
        result = GF_QUARANTINE_DEPENDS;
    else if (run(worker, space, what))
        step_succeed(worker, &call);
    else
        result = GF_QUARANTINE_FAILED;
    gf_keys_deinit(&call.keys);
    return result;
}

/* A draft has no key yet. Its STORE will fail. */
bool gf_quarantine_add_step(struct gf_worker *worker)
{
    const struct gf_entry_reader *reader = worker->replay.step->reader;
    enum gf_entry_result what = worker->replay.step->what;
    struct call call;
    bool has_key;

    if ((what == GF_ENTRY_VALUE || what == GF_ENTRY_DRAFT) &&
        (reader->value.is_piece || reader->value.draft != 0))
        gf_replay_drop_draft(worker, worker->replay.partition, reader->value.draft);
    if (what != GF_ENTRY_RAN)
        return what == GF_ENTRY_VALUE && key_set_aside(worker, reader->seen.db, reader->value.key);
    call_init(worker, &call);
    has_key = call_set_aside(worker, &call);
    gf_keys_deinit(&call.keys);
    return has_key;
}

/* ---- of a partition -------------------------------------------------------------------------- */

uint32_t gf_quarantine_count(const struct gf_replay *replay, uint16_t partition)
{
    return replay->quarantines ? replay->quarantines[partition].by_hash.count : 0;
}

struct gf_quarantined *gf_quarantine_next(const struct gf_replay *replay, uint16_t partition,
                                          const struct gf_quarantined *key)
{
    const struct gf_list *keys;
    struct gf_link *link;

    if (!replay->quarantines)
        return NULL;
    keys = &replay->quarantines[partition].keys;
    link = key ? gf_list_next(keys, &key->link) : gf_list_peek_front(keys);
    return link ? gf_container(link, struct gf_quarantined, link) : NULL;
}

void gf_quarantine_release(struct gf_replay *replay, uint16_t partition, struct gf_quarantined *key)
{
    lost_free(&replay->quarantines[partition], key);
}

void gf_quarantine_forget(struct gf_replay *replay, uint16_t partition)
{
    struct gf_quarantined *key;

    while ((key = gf_quarantine_next(replay, partition, NULL)))
        gf_quarantine_release(replay, partition, key);
}

void gf_quarantine_start(struct gf_replay *replay, gf_replay_guard *guard)
{
    GF_ASSERT(!replay->guard);
    replay->guard = guard;
    replay->quarantines =
        gf_alloc_zero(GF_MEMORY_OTHER, replay->logs_count * sizeof(struct gf_quarantine));
    for (uint32_t i = 0; i < replay->logs_count; i++)
        gf_list_init(&replay->quarantines[i].keys);
}

void gf_quarantine_stop(struct gf_replay *replay)
{
    for (uint32_t i = 0; replay->quarantines && i < replay->logs_count; i++) {
        gf_quarantine_forget(replay, (uint16_t)i);
        gf_name_table_deinit(&replay->quarantines[i].by_hash);
    }
    gf_free(GF_MEMORY_OTHER, replay->quarantines);
    replay->quarantines = NULL;
    replay->guard = NULL;
}
