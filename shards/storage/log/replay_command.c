/* Replays one command or one value. */
#include "shards/storage/log/replay_command.h"

#include <stdio.h>

#include "core/core.h"
#include "modules/keyspace/cursor.h"
#include "modules/keyspace/keyspace.h"
#include "modules/keyspace/payload.h"
#include "modules/keyspace/rewind.h"
#include "modules/keyspace/stub.h"
#include "shards/base/partitions/hidden.h"
#include "shards/server.h"
#include "shards/storage/log/archive_format.h"
#include "shards/storage/log/compact_room.h"
#include "shards/storage/log/replay_cold.h"
#include "shards/storage/log/replay_pieces.h"
#include "shards/storage/log/replay_steps.h"
#include "shards/storage/memory/expiry.h"
#include "shards/worker.h"

#define TIME_MS_MAX (UINT64_C(1) << 48) /* beyond the year 10000 */

/* A single node has written its log itself, and saves the time. */
static bool is_foreign(const struct gf_worker *worker, uint16_t partition, struct gf_bytes key)
{
    return gf_replay_is_sliced(&worker->replay) &&
           gf_router_partition(&worker->server->router, key) != partition;
}

/* Commands rely on the ranges of the clock and of the options. */
static bool is_in_range(const struct gf_entry_reader *reader)
{
    const struct gf_limits *limits = reader->limits;

    return reader->seen.now_ms < TIME_MS_MAX && limits->bulk_size_max <= UINT32_MAX &&
           limits->list_max_listpack_size >= INT32_MIN &&
           limits->list_max_listpack_size <= INT32_MAX;
}

/* See gf_record_caught_up. */
static bool is_purge(const struct gf_bytes *words, uint32_t count)
{
    return count == 4 && gf_bytes_is(words[0], "PEXPIREAT") && gf_bytes_is(words[2], "0") &&
           gf_bytes_is(words[3], "GT");
}

/* A restored log ends with SWAPDB 0 0, which no server logs, and older versions pass over. */
static void restore_note(const struct gf_entry_reader *reader, struct gf_partition *partition)
{
    const struct gf_bytes *words = reader->words;

    if (reader->words_count != 3 || !gf_bytes_is(words[0], "SWAPDB") ||
        !gf_bytes_equal(words[1], words[2]))
        return;
    for (uint32_t db = 0; db < partition->databases_count; db++)
        gf_rewind_keyspace(partition->databases[db]);
}

/* Returns whether it did what it had done: no error. */
static bool command_run(struct gf_worker *worker, const struct gf_entry_reader *reader,
                        const struct gf_command *command, struct gf_partition_space *space)
{
    struct gf_events nobody = {.wanted = worker->events.stamps & GF_EVENT_STAMP};
    struct gf_chain nowhere = {0};
    struct gf_reply reply;
    struct gf_args args;
    struct gf_exec x = {
        .args = &args,
        .reply = &reply,
        .now_ms = reader->seen.now_ms,
        .seed = reader->seen.seed,
        .db = reader->seen.db,
        .space = &space->space,
        .command = command,
        .limits = reader->limits,
        .registry = worker->plugins->registry,
        .events = &nobody,
        .at_once = UINT32_MAX,
    };
    uint32_t first;

    if (gf_command_keys(command, reader->words, reader->words_count, &first, 1) > 0) {
        struct gf_bytes key = reader->words[first];

        if (is_foreign(worker, *space->given, key))
            return false;
        x.keyspace = gf_partition_keyspace(worker->replay.partitions[*space->given], x.db);
        x.key_hash = gf_keyspace_hash(worker->server->hash_seed, key);
        x.strict = &worker->replay.partitions[*space->given]->strict;
        x.strict->is_full = false;
        if (GF_UNLIKELY(is_purge(reader->words, reader->words_count)))
            gf_expiry_replay_key(worker->replay.partitions[*space->given], x.db, key, x.now_ms,
                                 worker->replay.pace);
    } else if (command->flags & GF_ALL_KEYS) {
        restore_note(reader, worker->replay.partitions[*space->given]);
    } else {
        return false;
    }
    if (worker->replay.pace)
        x.pace = *worker->replay.pace;
    worker->replay.has_strayed = false;
    gf_args_init(&args, reader->words, reader->words_count);
    gf_reply_init(&reply, &nowhere, 2);
    reply.discard = true;
    command->run(&x);
    gf_reply_end(&reply);
    if (worker->replay.pace)
        worker->replay.pace->left = x.pace.left;
    if (!reply.failed)
        return !worker->replay.has_strayed;
    snprintf(worker->replay.refused, sizeof(worker->replay.refused), "%s answers: %s",
             command->name, gf_message_text(reply.failure));
    return false;
}

/* The key has been written since the log was begun anew. */
static bool was_written(const struct gf_worker *worker, const struct gf_entry_walk *walk,
                        uint32_t db, struct gf_bytes key)
{
    uint64_t hash = gf_keyspace_hash(worker->server->hash_seed, key);

    return db < walk->db || (db == walk->db && gf_cursor_of(hash) < walk->cursor);
}

/* Whether everything that is looked at is there. In a partition that is written anew, all commands
 * have one key, or are about databases (record.h). */
static bool counts(const struct gf_worker *worker, const struct gf_replay_log *log, uint32_t db,
                   const struct gf_bytes *key)
{
    if (log->state == GF_REPLAY_WHOLE)
        return true;
    if (log->state == GF_REPLAY_CUT)
        return false;
    return !key || was_written(worker, &log->walk, db, *key);
}

/* Why the log cannot go on: it names what there is not. */
static void refuse(struct gf_worker *worker, struct gf_bytes what, uint32_t db)
{
    snprintf(worker->replay.refused, sizeof(worker->replay.refused),
             "%.*s in database %u is not known here; start with the --load-module and --databases "
             "of before, and call BGREWRITEAOF to forget what was deleted",
             (int)(what.size < 32 ? what.size : 32), what.data,
             gf_hidden_exchange(worker->settings.databases, db));
}

static bool value_give(const struct gf_entry_reader *reader, struct gf_keyspace *keyspace,
                       uint64_t hash, struct gf_value *value)
{
    if (gf_keyspace_give(keyspace, hash, reader->value.key, value, reader->value.expire_ms,
                         reader->seen.now_ms))
        return true;
    gf_value_deinit(value, gf_keyspace_context_of(keyspace));
    return false;
}

static bool draft_give(struct gf_worker *worker, const struct gf_entry_reader *reader,
                       uint16_t partition, uint64_t hash)
{
    struct gf_keyspace *keyspace =
        gf_partition_keyspace(worker->replay.partitions[partition], reader->seen.db);
    struct gf_value value;

    return gf_replay_take_draft(worker, partition, reader->value.draft, &value) &&
           value_give(reader, keyspace, hash, &value);
}

/* Who has all keys passes over the pieces of a value that it has. */
static bool piece_load(struct gf_worker *worker, const struct gf_entry_reader *reader,
                       uint16_t partition, uint64_t hash)
{
    const struct gf_entry_value *entry = &reader->value;
    bool is_whole = worker->replay.logs[partition].state == GF_REPLAY_WHOLE;
    struct gf_keyspace *keyspace =
        gf_partition_keyspace(worker->replay.partitions[partition], reader->seen.db);

    if (entry->is_first)
        gf_replay_drop_draft(worker, partition, entry->draft);
    else if (!gf_replay_has_draft(worker, partition, entry->draft))
        return is_whole;
    if (entry->is_first && is_whole &&
        gf_keyspace_peek_key(keyspace, hash, entry->key, reader->seen.now_ms))
        return true;
    return gf_replay_piece(worker, partition, entry) &&
           (!entry->is_last || draft_give(worker, reader, partition, hash));
}

bool gf_replay_value(struct gf_worker *worker, const struct gf_entry_reader *reader,
                     uint16_t partition)
{
    const struct gf_entry_value *entry = &reader->value;
    const struct gf_replay_log *log = &worker->replay.logs[partition];
    uint64_t hash = gf_keyspace_hash(worker->server->hash_seed, entry->key);
    struct gf_pace *pace = worker->replay.pace;
    struct gf_keyspace *keyspace;
    struct gf_value value;

    if (GF_UNLIKELY(worker->replay.skips_keys))
        return true;
    if (reader->seen.db >= worker->replay.partitions[partition]->databases_count) {
        refuse(worker, (struct gf_bytes)GF_BYTES("a key"), reader->seen.db);
        return false;
    }
    if (!is_in_range(reader) || entry->expire_ms > INT64_MAX ||
        is_foreign(worker, partition, entry->key))
        return false;
    if (entry->anew ? log->state == GF_REPLAY_CUT
                    : !counts(worker, log, reader->seen.db, &entry->key)) {
        if (entry->draft != 0)
            gf_replay_drop_draft(worker, partition, entry->draft);
        return true;
    }
    worker->replay.commands++;
    gf_clock_watch_logged(&worker->clock_watch, reader->seen.now_ms);
    if (entry->is_piece)
        return piece_load(worker, reader, partition, hash);
    if (entry->draft != 0)
        return draft_give(worker, reader, partition, hash);
    keyspace = gf_partition_keyspace(worker->replay.partitions[partition], reader->seen.db);
    /* A follower has every key that its leader rewrites. */
    if (gf_replay_is_sliced(&worker->replay) && entry->anew && log->state == GF_REPLAY_WHOLE &&
        gf_keyspace_peek_key(keyspace, hash, entry->key, reader->seen.now_ms))
        return true;
    if (!gf_payload_read(gf_keyspace_context_of(keyspace), entry->bytes, pace, &value)) {
        refuse(worker, (struct gf_bytes)GF_BYTES("a value"), reader->seen.db);
        return false;
    }
    return value_give(reader, keyspace, hash, &value);
}

static bool command_counts(const struct gf_worker *worker, const struct gf_entry_reader *reader,
                           const struct gf_command *command, uint16_t partition)
{
    uint32_t first;
    bool has_key = gf_command_keys(command, reader->words, reader->words_count, &first, 1) > 0;

    return counts(worker, &worker->replay.logs[partition], reader->seen.db,
                  has_key ? &reader->words[first] : NULL);
}

/* The words lie one behind the other in their entry. */
static size_t words_size(const struct gf_entry_reader *reader)
{
    return (size_t)(reader->loader.at - reader->words[0].data);
}

bool gf_replay_command(struct gf_worker *worker, const struct gf_entry_reader *reader,
                       struct gf_partition_space *space)
{
    const struct gf_partition *partition = worker->replay.partitions[*space->given];
    const struct gf_command *container;
    const struct gf_command *command = gf_registry_find_words(
        worker->plugins->registry, reader->words, reader->words_count, &container);

    if (GF_UNLIKELY(worker->replay.skips_keys) && !(command && (command->flags & GF_HOME)))
        return true;
    if (GF_UNLIKELY(!command) && gf_archive_is_restart(reader->words, reader->words_count)) {
        bool is_cut = gf_bytes_is(reader->words[1], GF_ARCHIVE_AT_REWRITE);

        gf_replay_forget(worker, partition->id, is_cut);
        return true;
    }
    if (!command || !(command->flags & (GF_WRITE | GF_HOME)) ||
        !gf_command_arity_ok(command, reader->words_count) ||
        reader->seen.db >= partition->databases_count) {
        refuse(worker, reader->words[0], reader->seen.db);
        return false;
    }
    if (!is_in_range(reader))
        return false;
    if (GF_UNLIKELY(words_size(reader) > GF_COMPACT_LONG_SIZE))
        gf_compact_note_command(worker, partition->id, words_size(reader));
    if (worker->replay.logs[partition->id].state != GF_REPLAY_WHOLE &&
        !command_counts(worker, reader, command, partition->id))
        return true;
    worker->replay.commands++;
    gf_clock_watch_logged(&worker->clock_watch, reader->seen.now_ms);
    if (GF_UNLIKELY(worker->cold != NULL))
        gf_replay_await_values(worker, reader, command);
    if (GF_LIKELY(!(command->flags & GF_HOME)))
        return command_run(worker, reader, command, space);
    if (partition->id != GF_LIBRARIES_PARTITION)
        return false;
    if (!worker->layout.logs_shared_state)
        return true; /* it is from before CLUSTER SPREAD, and the map has what it made */
    worker->replay.has_news = true;
    return worker->library_hooks->replay(worker, reader->words, reader->words_count);
}

/* Another partition may belong to another core. The command gets this one, and its entry fails. */
static struct gf_keyspace *space_find(struct gf_space *space, uint32_t db, struct gf_bytes key)
{
    struct gf_worker *worker = gf_worker_of(gf_core_here());
    struct gf_replay *replay = &worker->replay;

    (void)space;
    replay->has_strayed |= gf_router_partition(&worker->server->router, key) != replay->partition;
    return gf_partition_keyspace(worker->replay.partitions[replay->partition], db);
}

/* SWAPDB: the walk no longer says which keys are there. The rewrite begins again, but only behind
 * the rest of the transaction. */
static void space_swap(struct gf_space *space, uint32_t a, uint32_t b)
{
    struct gf_worker *worker = gf_worker_of(gf_core_here());

    worker->space.space.swap(space, a, b);
    worker->replay.logs[worker->replay.partition].walk = (struct gf_entry_walk){0};
}

void gf_replay_space_init(struct gf_worker *worker, uint16_t partition,
                          struct gf_partition_space *ret_space)
{
    worker->replay.partition = partition;
    *ret_space = worker->space;
    ret_space->partitions = worker->replay.partitions;
    ret_space->space.find = space_find;
    ret_space->space.swap = space_swap;
    ret_space->space.value_mib_max = 0;
    ret_space->given = &worker->replay.partition;
    ret_space->given_count = 1;
    ret_space->events = NULL;
}
