/* Which keys are set aside, and which steps are passed over. See salvage.h. */
#include "shards/storage/log/salvage.h"

#include <string.h>

#include "core/alloc.h"
#include "core/hash.h"
#include "core/log.h"
#include "core/text.h"
#include "modules/keyspace/disposal.h"
#include "modules/keyspace/stub.h"
#include "modules/registry.h"
#include "modules/row.h"
#include "raft/refresh.h"
#include "shards/base/partitions/hidden.h"
#include "shards/base/partitions/keys.h"
#include "shards/base/partitions/name_table.h"
#include "shards/server.h"
#include "shards/storage/log/repair.h"
#include "shards/storage/log/replay_fault.h"
#include "shards/storage/log/replay_joint.h"
#include "shards/storage/log/replay_pieces.h"
#include "shards/storage/log/salvage_folder.h"
#include "shards/worker.h"

#define ALL_STEPS UINT32_MAX /* a crash that no single step of its entry is to blame for */
#define LOGGED_MAX 1000u     /* lines of one core, about steps and again about keys */

/* A key that is set aside. */
struct lost_key {
    struct gf_named named; /* first */
    struct gf_link link;
    uint64_t db;
    struct gf_bytes key; /* lies behind this struct */
};

struct salvage_partition {
    struct gf_name_table by_hash;
    struct gf_list keys; /* lost_key.link; owned */
    struct gf_buf lines; /* for the folder */
    uint64_t leak_index; /* of the last entry that may need a leak; 0: not known yet */
};

/* Of one core. */
struct gf_salvage {
    uint32_t steps_logged;
    uint32_t keys_logged;
    uint32_t settled_count; /* of the owned partitions, in their order: they need it no more */
    struct salvage_partition partitions[];
};

/* ---- the keys -------------------------------------------------------------------------------- */

static struct salvage_partition *current_of(const struct gf_worker *worker)
{
    return &worker->replay.salvage->partitions[worker->replay.partition];
}

static struct lost_key *lost_find(const struct gf_worker *worker, uint64_t db, struct gf_bytes key)
{
    uint64_t hash = gf_keyspace_hash(worker->server->hash_seed, key);

    for (struct gf_named *at = gf_name_table_find(&current_of(worker)->by_hash, hash); at;
         at = gf_name_table_next(at)) {
        struct lost_key *lost = gf_container(at, struct lost_key, named);

        if (lost->db == db && gf_bytes_equal(lost->key, key))
            return lost;
    }
    return NULL;
}

static void lost_free(struct salvage_partition *partition, struct lost_key *lost)
{
    if (!lost)
        return;
    gf_name_table_remove(&partition->by_hash, &lost->named);
    gf_list_remove(&lost->link);
    gf_free(GF_MEMORY_OTHER, lost);
}

static struct gf_salvage_crash crash_of(struct gf_replay_step *step, uint32_t number)
{
    if (step->hash == 0)
        step->hash = gf_hash64(step->entry.data, step->entry.size, 0);
    return (struct gf_salvage_crash){.hash = step->hash, .step = number};
}

static bool has_crashed(const struct gf_worker *worker)
{
    const struct gf_salvage_folder *folder = worker->server->salvage;
    struct gf_replay_step *step = worker->replay.step;

    return gf_salvage_folder_has_crash(folder, crash_of(step, step->number)) ||
           gf_salvage_folder_has_crash(folder, crash_of(step, ALL_STEPS));
}

static void key_remove(struct gf_worker *worker, const struct lost_key *lost)
{
    const struct gf_partition *partition = worker->replay.partitions[worker->replay.partition];
    struct gf_keyspace *keyspace =
        lost->db < partition->databases_count ? partition->databases[lost->db] : NULL;
    struct gf_object *object =
        keyspace ? gf_keyspace_peek_key(keyspace, lost->named.hash, lost->key, 0) : NULL;

    if (object)
        gf_keyspace_remove(keyspace, lost->named.hash, object);
}

/* Returns false if it is no key of this partition. */
static bool key_set_aside(struct gf_worker *worker, uint64_t db, struct gf_bytes key)
{
    struct lost_key *lost = lost_find(worker, db, key);

    if (gf_router_partition(&worker->server->router, key) != worker->replay.partition)
        return false;
    if (!lost) {
        lost = gf_alloc(GF_MEMORY_OTHER, sizeof(*lost) + key.size);
        *lost = (struct lost_key){.db = db, .key = {(const char *)(lost + 1), key.size}};
        memcpy(lost + 1, key.data, key.size);
        gf_name_table_add(&current_of(worker)->by_hash, &lost->named,
                          gf_keyspace_hash(worker->server->hash_seed, key));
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
    uint64_t db;
    uint64_t target_db; /* of its last key: MOVE and COPY can name another */
    struct gf_keys keys;
};

/* Gives the number that a client's database has in memory. */
static bool db_parse(const struct gf_worker *worker, struct gf_bytes word, uint64_t *ret_db)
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
        uint64_t db;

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

/* Returns whether it has found a key. That of an unknown command is taken to come first. */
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
    struct salvage_partition *partition = current_of(worker);
    bool flushes = gf_bytes_is(call->words[0], "FLUSHDB");
    uint64_t a = 0, b = 0;

    if (!flushes && !(call->command && gf_bytes_is(call->words[0], "SWAPDB") &&
                      db_parse(worker, call->words[1], &a) && db_parse(worker, call->words[2], &b)))
        return;
    for (struct gf_link *link = gf_list_peek_front(&partition->keys), *next; link; link = next) {
        struct lost_key *lost = gf_container(link, struct lost_key, link);

        next = gf_list_next(&partition->keys, link);
        if (flushes && lost->db == call->db)
            lost_free(partition, lost);
        else if (lost->db == a || lost->db == b)
            lost->db = a + b - lost->db;
    }
}

/* ---- steps ----------------------------------------------------------------------------------- */

/* The others hold the log together. */
static bool can_pass_over(enum gf_entry_result what)
{
    return what == GF_ENTRY_RAN || what == GF_ENTRY_VALUE || what == GF_ENTRY_DRAFT ||
           what == GF_ENTRY_EXPIRED || what == GF_ENTRY_USED || what == GF_ENTRY_DIGEST;
}

/* The keys that the step has written are good again. */
static void step_succeed(struct gf_worker *worker, const struct call *call)
{
    const struct gf_entry_reader *reader = worker->replay.step->reader;
    struct salvage_partition *partition = current_of(worker);

    if (worker->replay.step->what == GF_ENTRY_RAN) {
        for (uint32_t i = 0; i < call->keys.count; i++) {
            if (!(call_key_flags(call, i) & GF_KEY_RO))
                lost_free(partition, lost_find(worker, call->target_db, call_key(call, i)));
        }
        databases_follow(worker, call);
    } else if (worker->replay.step->what == GF_ENTRY_VALUE) {
        const struct gf_partition *data = worker->replay.partitions[worker->replay.partition];
        struct lost_key *lost = lost_find(worker, reader->seen.db, reader->value.key);
        const struct gf_keyspace *keyspace = lost ? data->databases[lost->db] : NULL;

        if (keyspace && gf_keyspace_peek_key(keyspace, lost->named.hash, lost->key, 0))
            lost_free(partition, lost);
    }
}

/* A draft has no key yet. Its STORE will fail. */
static void step_give_up(struct gf_worker *worker, const struct call *call, const char *why)
{
    struct gf_replay *replay = &worker->replay;
    const struct gf_entry_reader *reader = replay->step->reader;
    enum gf_entry_result what = replay->step->what;

    gf_replay_blame(worker);
    if (replay->salvage->steps_logged++ < LOGGED_MAX)
        gf_log_line(GF_LOG_WARNING, "salvage: partition %u passes over %s: %s", replay->partition,
                    replay->culprit, why);
    if ((what == GF_ENTRY_VALUE || what == GF_ENTRY_DRAFT) &&
        (reader->value.is_piece || reader->value.draft != 0))
        gf_replay_drop_draft(worker, replay->partition, reader->value.draft);
    if (what == GF_ENTRY_DAMAGED || (what == GF_ENTRY_RAN && !call_set_aside(worker, call)) ||
        (what == GF_ENTRY_VALUE && !key_set_aside(worker, reader->seen.db, reader->value.key)))
        gf_salvage_note_loss(worker, replay->partition, replay->culprit);
    if (worker->durable.replicas)
        gf_repair_suspect(worker, replay->partition, replay->logs[replay->partition].index);
    replay->culprit[0] = replay->refused[0] = '\0';
}

bool gf_salvage_step(struct gf_worker *worker, struct gf_partition_space *space,
                     bool (*run)(struct gf_worker *worker, struct gf_partition_space *space,
                                 enum gf_entry_result what))
{
    enum gf_entry_result what = worker->replay.step->what;
    const char *refused = worker->replay.refused;
    struct call call = {.keys.indexes = call.keys.inside};
    bool has_memory = true;

    if (what == GF_ENTRY_RAN)
        call_init(worker, &call);
    if (can_pass_over(what) && has_crashed(worker))
        step_give_up(worker, &call, "it has crashed the server");
    else if (call_needs_lost_key(worker, &call))
        step_give_up(worker, &call, "it uses a key that is set aside");
    else if (run(worker, space, what))
        step_succeed(worker, &call);
    else if (gf_replay_lacks_memory(worker))
        has_memory = false;
    else
        step_give_up(worker, &call, refused[0] ? refused : "it is damaged");
    gf_keys_deinit(&call.keys);
    return has_memory;
}

void gf_salvage_note_loss(struct gf_worker *worker, uint16_t partition, const char *what)
{
    gf_text_format(&worker->replay.salvage->partitions[partition].lines,
                   "# partition %u has lost %s\n", partition, what);
}

bool gf_salvage_note_crash(struct gf_worker *worker)
{
    const struct gf_salvage_folder *folder = worker->server->salvage;
    struct gf_replay_step *step = worker->replay.step;
    struct gf_salvage_crash crash =
        crash_of(step, can_pass_over(step->what) ? step->number : ALL_STEPS);

    return !gf_salvage_folder_has_crash(folder, crash) &&
           gf_salvage_folder_add_crash(folder, worker->core->driver, crash,
                                       worker->replay.culprit) == GF_OK;
}

/* ---- the result ------------------------------------------------------------------------------ */

/* The DEL ends the key's time aside for all who replay this log with a salvage. */
static void key_give_up(struct gf_worker *worker, const struct lost_key *lost, struct gf_buf *lines)
{
    char *quoted = gf_alloc(GF_MEMORY_OTHER, GF_QUOTED_SIZE(lost->key.size));
    uint32_t db = gf_hidden_exchange(worker->settings.databases, (uint32_t)lost->db);

    gf_text_format(lines, "%u %s\n", db, gf_replay_quote(lost->key, quoted));
    if (worker->replay.salvage->keys_logged++ < LOGGED_MAX)
        gf_log_line(GF_LOG_WARNING, "salvage: set aside in database %u: %s", db, quoted);
    if (worker->durable.replicas && lost->db < worker->settings.databases + GF_HIDDEN_COUNT)
        gf_record_evicted(worker, db, lost->key);
    gf_free(GF_MEMORY_OTHER, quoted);
}

void gf_salvage_conclude_partition(struct gf_worker *worker, uint16_t partition)
{
    const struct gf_replicas *replicas = worker->durable.replicas;
    struct salvage_partition *it;

    if (!worker->replay.salvage)
        return;
    it = &worker->replay.salvage->partitions[partition];
    for (struct gf_link *link = gf_list_peek_front(&it->keys); link;
         link = gf_list_next(&it->keys, link))
        key_give_up(worker, gf_container(link, struct lost_key, link), &it->lines);
    if (it->lines.size == 0)
        return;
    if (gf_salvage_folder_add_keys(worker->server->salvage, worker->core->driver, worker->core->id,
                                   gf_buf_bytes(&it->lines)) != GF_OK)
        gf_durable_give_up(worker, "salvage: the list of keys cannot be written to its folder");
    if (replicas)
        gf_repair_suspect(worker, partition, gf_refresh_status(replicas, partition).last_index + 1);
    gf_salvage_forget(&worker->replay, partition);
}

void gf_salvage_conclude(struct gf_worker *worker)
{
    for (uint32_t i = 0; i < worker->owned_count; i++)
        gf_salvage_conclude_partition(worker, worker->owned[i]);
}

void gf_salvage_forget(struct gf_replay *replay, uint16_t partition)
{
    struct salvage_partition *it;
    struct gf_link *link;

    if (!replay->salvage)
        return;
    it = &replay->salvage->partitions[partition];
    while ((link = gf_list_peek_front(&it->keys)))
        lost_free(it, gf_container(link, struct lost_key, link));
    it->lines.size = 0;
}

/* ---- start and end --------------------------------------------------------------------------- */

static bool is_settled(const struct gf_worker *worker, uint16_t partition)
{
    struct gf_refresh_status status = gf_refresh_status(worker->durable.replicas, partition);

    return gf_repair_is_sound(worker, partition) && status.has_caught_up && !status.has_old_base &&
           !gf_replay_first_aside(&worker->replay, partition);
}

/* A leak makes no partition suspect, and nobody knows which log has the value. So all need a
 * rewrite. Returns whether they have had it. */
static bool rewrites_ask(struct gf_worker *worker)
{
    bool is_done = true;

    for (uint32_t i = 0; i < worker->owned_count; i++) {
        uint16_t id = worker->owned[i];
        struct gf_refresh_status status = gf_refresh_status(worker->durable.replicas, id);
        uint64_t *index = &worker->replay.salvage->partitions[id].leak_index;

        if (*index == 0 && status.has_caught_up)
            *index = status.last_index;
        if (status.last_index == 1 || (*index != 0 && status.copy_index >= *index))
            continue;
        is_done = false;
        if (*index != 0)
            gf_refresh_ask(worker->durable.replicas, id, *index);
    }
    return is_done;
}

void gf_salvage_tick(struct gf_worker *worker)
{
    struct gf_salvage *salvage = worker->replay.salvage;
    struct gf_salvage_folder *folder = worker->server->salvage;

    if (!salvage || !worker->durable.replicas || !worker->durable.open)
        return;
    if (gf_disposal_leaks() && !rewrites_ask(worker))
        return;
    for (; salvage->settled_count < worker->owned_count; salvage->settled_count++) {
        if (!is_settled(worker, worker->owned[salvage->settled_count]))
            return;
    }
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        if (!gf_repair_is_sound(worker, worker->owned[i]) ||
            gf_apply_is_at(worker, worker->owned[i]))
            return;
    }
    gf_salvage_stop(&worker->replay);
    if (atomic_fetch_add(&folder->done_count, 1) + 1 == worker->server->cores_count)
        (void)gf_salvage_folder_finish(folder, worker->core->driver);
}

void gf_salvage_start(struct gf_worker *worker)
{
    struct gf_replay *replay = &worker->replay;

    if (!worker->server->salvage)
        return;
    replay->salvage =
        gf_alloc_zero(GF_MEMORY_OTHER, sizeof(struct gf_salvage) +
                                           replay->logs_count * sizeof(struct salvage_partition));
    for (uint32_t i = 0; i < replay->logs_count; i++)
        gf_list_init(&replay->salvage->partitions[i].keys);
}

void gf_salvage_stop(struct gf_replay *replay)
{
    for (uint32_t i = 0; replay->salvage && i < replay->logs_count; i++) {
        gf_salvage_forget(replay, (uint16_t)i);
        gf_name_table_deinit(&replay->salvage->partitions[i].by_hash);
        gf_buf_deinit(&replay->salvage->partitions[i].lines);
    }
    gf_free(GF_MEMORY_OTHER, replay->salvage);
    replay->salvage = NULL;
}
