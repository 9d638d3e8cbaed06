/* What ran once runs again. See replay.h. */
#include "shards/log/replay.h"

#include <stdio.h>
#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "core/extent.h"
#include "modules/keyspace/cursor.h"
#include "modules/keyspace/keyspace.h"
#include "modules/keyspace/payload.h"
#include "modules/registry.h"
#include "shards/log/joint_commit.h"
#include "shards/log/record.h"
#include "shards/memory/expiry.h"
#include "shards/server.h"
#include "shards/worker.h"

#define TIDY_BUDGET 1024u /* of gf_partition_work */

/* Returns whether it did what it had done: no error. */
static bool replay_command(struct gf_worker *worker, const struct gf_entry_reader *reader,
                           const struct gf_command *command, struct gf_partition_space *space)
{
    struct gf_events nobody = {0};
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

        x.keyspace = gf_partition_keyspace(worker->partitions[*space->given], x.db);
        x.key_hash = gf_keyspace_hash(worker->server->hash_seed, key);
    }
    gf_args_init(&args, reader->words, reader->words_count);
    gf_reply_init(&reply, &nowhere, 2);
    reply.discard = true;
    command->run(&x);
    gf_reply_end(&reply);
    if (!reply.failed)
        return true;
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
             (int)(what.size < 32 ? what.size : 32), what.data, db);
}

/* A key holds a value. */
static bool replay_value(struct gf_worker *worker, const struct gf_entry_reader *reader,
                         uint16_t partition)
{
    const struct gf_entry_value *entry = &reader->value;
    const struct gf_replay_log *log = &worker->replay.logs[partition];
    uint64_t hash = gf_keyspace_hash(worker->server->hash_seed, entry->key);
    struct gf_keyspace *keyspace;
    struct gf_value value;

    if (reader->seen.db >= worker->partitions[partition]->databases_count) {
        refuse(worker, (struct gf_bytes)GF_BYTES("a key"), reader->seen.db);
        return false;
    }
    if (entry->anew ? log->state == GF_REPLAY_CUT
                    : !counts(worker, log, reader->seen.db, &entry->key))
        return true;
    worker->replay.commands++;
    gf_clock_watch_logged(&worker->clock_watch, reader->seen.now_ms);
    keyspace = gf_partition_keyspace(worker->partitions[partition], reader->seen.db);
    if (!gf_payload_read(gf_keyspace_context_of(keyspace), entry->bytes, NULL, &value)) {
        refuse(worker, (struct gf_bytes)GF_BYTES("a value"), reader->seen.db);
        return false;
    }
    if (gf_keyspace_give(keyspace, hash, entry->key, &value, entry->expire_ms, reader->seen.now_ms))
        return true;
    gf_value_deinit(&value, gf_keyspace_context_of(keyspace));
    return false;
}

static bool command_counts(const struct gf_worker *worker, const struct gf_entry_reader *reader,
                           const struct gf_command *command, uint16_t partition)
{
    uint32_t first;
    bool keyed = gf_command_keys(command, reader->words, reader->words_count, &first, 1) > 0;

    return counts(worker, &worker->replay.logs[partition], reader->seen.db,
                  keyed ? &reader->words[first] : NULL);
}

/* Runs the command that was read last. */
static bool replay_read(struct gf_worker *worker, const struct gf_entry_reader *reader,
                        struct gf_partition_space *space)
{
    const struct gf_partition *partition = worker->partitions[*space->given];
    const struct gf_command *container;
    const struct gf_command *command = gf_registry_find_words(
        worker->plugins->registry, reader->words, reader->words_count, &container);

    if (!command || !(command->flags & GF_WRITE) ||
        !gf_command_arity_ok(command, reader->words_count) ||
        reader->seen.db >= partition->databases_count) {
        refuse(worker, reader->words[0], reader->seen.db);
        return false;
    }
    if (!command_counts(worker, reader, command, *space->given))
        return true;
    worker->replay.commands++;
    gf_clock_watch_logged(&worker->clock_watch, reader->seen.now_ms);
    return replay_command(worker, reader, command, space);
}

/* SWAPDB: the walk no longer says which keys are there. The rewrite begins again, but only behind
 * the rest of the transaction. */
static void space_swap(struct gf_space *space, uint32_t a, uint32_t b)
{
    struct gf_worker *worker = gf_worker_of(gf_core_here());

    worker->space.space.swap(space, a, b);
    worker->replay.logs[worker->replay.partition].walk = (struct gf_entry_walk){0};
}

/* What commands of this partition's log see. */
static void space_init(struct gf_worker *worker, uint16_t partition,
                       struct gf_partition_space *ret_space)
{
    worker->replay.partition = partition;
    *ret_space = worker->space;
    ret_space->space.swap = space_swap;
    ret_space->given = &worker->replay.partition;
    ret_space->given_count = 1;
    ret_space->events = NULL;
}

/* ---- commands over several cores ----------------------------------------------------------- */

/* The part of one partition, of which it is not known whether it counts. */
struct aside {
    struct gf_link link;
    uint64_t number;
    uint16_t partition;
    uint32_t partitions_count;
    uint16_t *partitions; /* that have a part; owned */
    struct gf_buf entry;  /* owned */
    bool ran;             /* in the end: it counts */
};

static struct aside *aside_of(struct gf_link *link)
{
    return gf_container(link, struct aside, link);
}

static void aside_add(struct gf_replay *replay, uint16_t partition,
                      const struct gf_entry_joint *joint)
{
    struct aside *aside = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*aside));
    size_t size = joint->partitions_count * sizeof(*aside->partitions);

    aside->number = joint->number;
    aside->partition = partition;
    aside->partitions_count = joint->partitions_count;
    aside->partitions = gf_alloc(GF_MEMORY_OTHER, size);
    memcpy(aside->partitions, joint->partitions, size);
    gf_buf_add(&aside->entry, joint->entry);
    gf_list_push_back(&replay->aside, &aside->link);
}

static void aside_free(struct aside *aside)
{
    gf_buf_deinit(&aside->entry);
    gf_free(GF_MEMORY_OTHER, aside->partitions);
    gf_free(GF_MEMORY_OTHER, aside);
}

static struct aside *aside_find(const struct gf_replay *replay, uint16_t partition, uint64_t number)
{
    for (struct gf_link *link = gf_list_peek_front(&replay->aside); link;
         link = gf_list_next(&replay->aside, link)) {
        struct aside *aside = aside_of(link);

        if (aside->number == number && aside->partition == partition)
            return aside;
    }
    return NULL;
}

/* It counts: runs its commands, of which none is about several cores. */
static bool aside_run(struct gf_worker *worker, const struct aside *aside)
{
    struct gf_replay *replay = &worker->replay;
    struct gf_bytes entry = {.data = aside->entry.data, .size = aside->entry.size};
    struct gf_limits limits = replay->logs[aside->partition].limits;
    struct gf_partition_space space;
    enum gf_entry_result result;

    space_init(worker, aside->partition, &space);
    gf_entry_read(&replay->inner, entry, &limits);
    while ((result = gf_entry_next(&replay->inner)) == GF_ENTRY_RAN || result == GF_ENTRY_VALUE) {
        if (result == GF_ENTRY_RAN ? !replay_read(worker, &replay->inner, &space)
                                   : !replay_value(worker, &replay->inner, aside->partition))
            return false;
    }
    return result == GF_ENTRY_END;
}

static bool joints_have(const struct gf_buf *joints, uint64_t number)
{
    for (size_t place = 0; place < joints->size; place += sizeof(number)) {
        if (memcmp(joints->data + place, &number, sizeof(number)) == 0)
            return true;
    }
    return false;
}

static bool done_has(const struct gf_replay *replay, uint64_t number)
{
    return joints_have(&replay->done, number) || joints_have(&replay->earlier, number);
}

/* The latest joints of a log are remembered: of each one. */
void gf_replay_next_log(struct gf_replay *replay)
{
    gf_buf_add(&replay->earlier,
               (struct gf_bytes){.data = replay->done.data, .size = replay->done.size});
    replay->done.size = 0;
    replay->safe = 0; /* of that log: another may say void what this one says is safe */
}

static bool joint_done(struct gf_worker *worker, uint16_t partition, uint64_t number)
{
    struct aside *aside = aside_find(&worker->replay, partition, number);
    bool ran;

    gf_joints_add(&worker->replay.done, number);
    if (!aside)
        return true; /* its part was made superfluous by a later state of the partition */
    gf_list_remove(&aside->link);
    ran = aside_run(worker, aside);
    aside_free(aside);
    return ran;
}

/* Every partition that has a part has written it down; or one knows that all have. */
static bool aside_counts(const struct gf_server *server, const struct aside *aside)
{
    for (uint16_t core = 0; core < server->cores_count; core++) {
        if (done_has(&server->workers[core].replay, aside->number))
            return true;
    }
    for (uint32_t i = 0; i < aside->partitions_count; i++) {
        uint16_t partition = aside->partitions[i];

        if (partition >= server->router.partitions_count ||
            !aside_find(&server->workers[server->router.owners[partition]].replay, partition,
                        aside->number))
            return false;
    }
    return true;
}

/* ---- partitions that were written anew ----------------------------------------------------- */

void gf_replay_cut(struct gf_worker *worker, uint16_t partition)
{
    worker->replay.logs[partition].state = GF_REPLAY_CUT;
}

void gf_replay_restarted(struct gf_worker *worker, uint16_t partition)
{
    worker->replay.logs[partition].restarted = true;
}

/* A rewrite begins, or was given up: the keys of an incomplete one are of no use. A partition that
 * is whole stays so. */
static void partition_reset(struct gf_worker *worker, uint16_t partition,
                            enum gf_replay_state state)
{
    struct gf_replay_log *log = &worker->replay.logs[partition];

    if (log->state == GF_REPLAY_WHOLE)
        return;
    log->state = state;
    log->walk = (struct gf_entry_walk){0};
    for (uint32_t db = 0; db < worker->partitions[partition]->databases_count; db++)
        gf_partition_clear(worker->partitions[partition], db);
}

/* What a log says of an epoch. */
static void epoch_note(struct gf_replay *replay, enum gf_entry_result what, uint64_t epoch)
{
    if (what == GF_ENTRY_EPOCH && epoch > replay->seen)
        replay->seen = epoch;
    if ((what == GF_ENTRY_SAFE || what == GF_ENTRY_VOID) && epoch > replay->safe)
        replay->safe = epoch;
}

/* ---- entries ------------------------------------------------------------------------------- */

enum run {
    RUN_DONE,
    RUN_HELD, /* what follows may not count */
    RUN_DAMAGED,
};

/* Does what was read last. */
static bool step_run(struct gf_worker *worker, struct gf_partition_space *space,
                     enum gf_entry_result what)
{
    struct gf_replay *replay = &worker->replay;
    const struct gf_entry_reader *reader = &replay->reader;
    uint16_t partition = *space->given;

    switch (what) {
    case GF_ENTRY_RAN:
        return replay_read(worker, reader, space);
    case GF_ENTRY_VALUE:
        return replay_value(worker, reader, partition);
    case GF_ENTRY_EXPIRED:
        gf_clock_watch_logged(&worker->clock_watch, reader->seen.now_ms);
        worker->stats.expired_at_start += gf_expiry_replay(
            worker->partitions[partition], reader->seen.now_ms, replay->logs[partition].read_size);
        replay->logs[partition].read_size = 0;
        return true;
    case GF_ENTRY_JOINT:
        aside_add(replay, partition, &reader->joint);
        return true;
    case GF_ENTRY_DONE:
        return joint_done(worker, partition, reader->joint.number);
    case GF_ENTRY_ANEW:
        partition_reset(worker, partition, GF_REPLAY_ANEW);
        return true;
    case GF_ENTRY_WALKED:
        replay->logs[partition].walk = reader->walk;
        return true;
    case GF_ENTRY_WRITTEN:
        /* Unless the file with its ANEW is gone: then there is another one further on. */
        if (replay->logs[partition].state == GF_REPLAY_ANEW)
            replay->logs[partition].state = GF_REPLAY_WHOLE;
        return true;
    case GF_ENTRY_EPOCH:
    case GF_ENTRY_SAFE:
    case GF_ENTRY_VOID:
        epoch_note(replay, what, reader->epoch);
        return true;
    case GF_ENTRY_END:
    case GF_ENTRY_DAMAGED:
        break;
    }
    return false;
}

/* Frees what was flushed, deleted or overwritten. The run had time for that between its commands;
 * a start would outrun any background work. */
static void partition_tidy(struct gf_partition *partition)
{
    while (gf_partition_work(partition, TIDY_BUDGET) || gf_extent_settle())
        continue;
}

/* Runs an entry, but for the first *steps steps, which have run. */
static enum run entry_run(struct gf_worker *worker, uint16_t partition, struct gf_bytes entry,
                          uint32_t *steps)
{
    struct gf_replay *replay = &worker->replay;
    struct gf_replay_log *log = &replay->logs[partition];
    struct gf_entry_reader *reader = &replay->reader;
    struct gf_partition_space space;

    space_init(worker, partition, &space);
    gf_entry_read(reader, entry, &log->limits);
    gf_read_ahead_begin(worker, partition, entry);
    for (uint32_t step = 0;; step++) {
        enum gf_entry_result what;

        gf_read_ahead_next(worker);
        what = gf_entry_next(reader);
        if (what == GF_ENTRY_END) {
            log->read_size += entry.size;
            partition_tidy(worker->partitions[partition]);
            return RUN_DONE;
        }
        if (what == GF_ENTRY_EPOCH && reader->epoch > replay->safe) {
            log->epoch = reader->epoch;
            *steps = step;
            return RUN_HELD;
        }
        if (what == GF_ENTRY_DAMAGED || (step >= *steps && !step_run(worker, &space, what)))
            return RUN_DAMAGED;
    }
}

/* ---- epochs -------------------------------------------------------------------------------- */

/* An entry, or the end of one, of an epoch that may not count. */
struct held {
    struct gf_link link;
    struct gf_buf entry; /* owned */
};

/* Forgets the first one. Returns false: there was none. */
static bool held_pop(struct gf_replay *replay, struct gf_replay_log *log)
{
    struct gf_link *link = gf_list_pop_front(&log->held);

    if (!link)
        return false;
    gf_buf_deinit(&gf_container(link, struct held, link)->entry);
    gf_free(GF_MEMORY_OTHER, gf_container(link, struct held, link));
    log->steps = 0;
    replay->held_count -= gf_list_empty(&log->held);
    return true;
}

static void held_free(struct gf_replay *replay, struct gf_replay_log *log)
{
    while (held_pop(replay, log))
        continue;
}

/* Runs what is held, as far as it is known to count. */
static bool held_run(struct gf_worker *worker, uint16_t partition)
{
    struct gf_replay_log *log = &worker->replay.logs[partition];
    struct gf_link *link;

    while (log->epoch <= worker->replay.safe && (link = gf_list_peek_front(&log->held))) {
        const struct gf_buf *entry = &gf_container(link, struct held, link)->entry;
        struct gf_bytes bytes = {.data = entry->data, .size = entry->size};

        switch (entry_run(worker, partition, bytes, &log->steps)) {
        case RUN_DONE:
            (void)held_pop(&worker->replay, log);
            break;
        case RUN_HELD:
            break;
        case RUN_DAMAGED:
            return false;
        }
    }
    return true;
}

/* It waits, and tells already what it knows of epochs. */
static bool entry_hold(struct gf_worker *worker, uint16_t partition, struct gf_bytes entry)
{
    struct gf_replay *replay = &worker->replay;
    struct gf_replay_log *log = &replay->logs[partition];
    struct held *held = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*held));
    struct gf_limits limits;
    enum gf_entry_result what;

    gf_entry_read(&replay->inner, entry, &limits);
    while ((what = gf_entry_next(&replay->inner)) != GF_ENTRY_END) {
        if (what == GF_ENTRY_DAMAGED)
            break;
        epoch_note(replay, what, replay->inner.epoch);
    }
    gf_buf_add(&held->entry, entry);
    replay->held_count += gf_list_empty(&log->held);
    gf_list_push_back(&log->held, &held->link);
    return what == GF_ENTRY_END && held_run(worker, partition);
}

/* After a crash it was decided what counts of all that is held. */
static bool is_decision(struct gf_replay *replay, struct gf_bytes entry)
{
    struct gf_limits limits;

    gf_entry_read(&replay->inner, entry, &limits);
    if (gf_entry_next(&replay->inner) != GF_ENTRY_VOID)
        return false;
    epoch_note(replay, GF_ENTRY_VOID, replay->inner.epoch);
    return true;
}

/* Ends what the run before has left open. `first`, the first entry of the next run, says how much
 * counts of what is held. If it says nothing, all of it does: that start read a SAFE which has gone
 * with its file since. */
static bool run_end(struct gf_worker *worker, uint16_t partition, struct gf_bytes first)
{
    struct gf_replay *replay = &worker->replay;
    struct gf_replay_log *log = &replay->logs[partition];
    bool all_counts = !is_decision(replay, first);

    do {
        if (all_counts && !gf_list_empty(&log->held))
            epoch_note(replay, GF_ENTRY_SAFE, log->epoch);
        if (!held_run(worker, partition))
            return false;
    } while (all_counts && !gf_list_empty(&log->held));
    held_free(replay, log);
    partition_reset(worker, partition, GF_REPLAY_CUT);
    log->restarted = false;
    return true;
}

static bool entry_take(struct gf_worker *worker, uint16_t partition, struct gf_bytes entry)
{
    struct gf_replay_log *log = &worker->replay.logs[partition];
    uint32_t steps = 0;

    worker->replay.partition = partition;
    if (GF_UNLIKELY(log->restarted) && !run_end(worker, partition, entry))
        return false;
    if (GF_UNLIKELY(!gf_list_empty(&log->held)))
        return entry_hold(worker, partition, entry);
    switch (entry_run(worker, partition, entry, &steps)) {
    case RUN_DONE:
        return true;
    case RUN_HELD:
        log->steps = steps;
        return entry_hold(worker, partition, entry);
    case RUN_DAMAGED:
        break;
    }
    return false;
}

bool gf_replay_entry(struct gf_worker *worker, uint16_t partition, struct gf_bytes entry)
{
    struct gf_replay *replay = &worker->replay;
    uint64_t safe_before = replay->safe;
    bool ran = entry_take(worker, partition, entry);

    /* What other partitions hold may be a flush, and their next entry far away. */
    for (uint32_t i = 0; ran && replay->safe > safe_before && i < worker->owned_count; i++)
        ran = held_run(worker, worker->owned[i]);
    return ran;
}

/* ---- the end of all logs -------------------------------------------------------------------- */

/* What no log says is safe was under way. */
static bool held_finish(struct gf_worker *worker)
{
    struct gf_replay *replay = &worker->replay;

    replay->safe = atomic_load(&worker->server->epochs.safe);
    for (uint32_t partition = 0; partition < replay->logs_count; partition++) {
        struct gf_replay_log *log = &replay->logs[partition];

        if (gf_list_empty(&log->held))
            continue;
        if (!held_run(worker, (uint16_t)partition))
            return false;
        held_free(replay, log);
        log->decided = true;
    }
    return true;
}

/* Old files go only when a rewrite is complete. Better no start than one with keys missing. */
static bool all_are_whole(struct gf_replay *replay)
{
    for (uint32_t partition = 0; partition < replay->logs_count; partition++) {
        if (replay->logs[partition].state == GF_REPLAY_WHOLE)
            continue;
        replay->partition = (uint16_t)partition;
        snprintf(replay->refused, sizeof(replay->refused),
                 "it has only a part of its keys; restore the data directory from a backup");
        return false;
    }
    return true;
}

bool gf_replay_finish(struct gf_worker *worker)
{
    const struct gf_list *list = &worker->replay.aside;
    bool ran = held_finish(worker) && all_are_whole(&worker->replay);

    for (struct gf_link *link = gf_list_peek_front(list); link && ran;
         link = gf_list_next(list, link)) {
        if (!aside_counts(worker->server, aside_of(link)))
            continue;
        ran = aside_run(worker, aside_of(link));
        aside_of(link)->ran = true;
    }
    return ran;
}

void gf_replay_conclude(struct gf_worker *worker)
{
    const struct gf_list *list = &worker->replay.aside;
    const struct gf_buf *done = &worker->replay.done;

    for (uint32_t partition = 0; partition < worker->replay.logs_count; partition++) {
        if (worker->replay.logs[partition].decided)
            gf_record_void(worker, (uint16_t)partition, worker->replay.safe);
    }
    gf_buf_add(&worker->record.joints, (struct gf_bytes){.data = done->data, .size = done->size});
    for (struct gf_link *link = gf_list_peek_front(list); link; link = gf_list_next(list, link)) {
        if (aside_of(link)->ran)
            gf_record_done(worker, aside_of(link)->partition, aside_of(link)->number);
    }
}

void gf_replay_init(struct gf_replay *replay, const struct gf_worker *worker)
{
    *replay = (struct gf_replay){0};
    gf_list_init(&replay->aside);
    replay->logs_count = worker->server->router.partitions_count;
    replay->logs = gf_alloc_zero(GF_MEMORY_OTHER, replay->logs_count * sizeof(*replay->logs));
    for (uint32_t i = 0; i < replay->logs_count; i++)
        gf_list_init(&replay->logs[i].held);
}

void gf_replay_deinit(struct gf_replay *replay)
{
    struct gf_link *link;

    while (replay->logs && (link = gf_list_pop_front(&replay->aside)))
        aside_free(aside_of(link));
    for (uint32_t i = 0; i < replay->logs_count; i++)
        held_free(replay, &replay->logs[i]);
    gf_buf_deinit(&replay->done);
    gf_buf_deinit(&replay->earlier);
    gf_entry_reader_deinit(&replay->reader);
    gf_entry_reader_deinit(&replay->inner);
    gf_read_ahead_deinit(&replay->read_ahead);
    gf_free(GF_MEMORY_OTHER, replay->logs);
    *replay = (struct gf_replay){0};
}
