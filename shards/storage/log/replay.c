/* Decides which entries of a log run, and holds back those whose epoch may not count. */
#include "shards/storage/log/replay.h"

#include <stdio.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/log.h"
#include "shards/server.h"
#include "shards/storage/log/quarantine.h"
#include "shards/storage/log/record.h"
#include "shards/storage/log/replay_joint.h"
#include "shards/storage/log/replay_pieces.h"
#include "shards/storage/log/replay_steps.h"
#include "shards/storage/log/salvage.h"
#include "shards/worker.h"

/* The latest joints of a log are remembered: of each one. */
void gf_replay_next_log(struct gf_replay *replay)
{
    gf_buf_add(&replay->earlier,
               (struct gf_bytes){.data = replay->done.data, .size = replay->done.size});
    replay->done.size = 0;
    replay->safe = 0; /* of that log: another may say void what this one says is safe */
}

void gf_replay_cut(struct gf_worker *worker, uint16_t partition)
{
    worker->replay.logs[partition].state = GF_REPLAY_CUT;
}

void gf_replay_restarted(struct gf_worker *worker, uint16_t partition)
{
    worker->replay.logs[partition].restarted = true;
}

/* An entry, or the end of one, of an epoch that may not count. */
struct held {
    struct gf_link link;
    struct gf_buf entry; /* owned */
    uint64_t mark;       /* see entry_mark */
    uint64_t index;
};

/* Where the partition's latest rewrite begins, as far as the log has been read. */
static uint64_t entry_mark(const struct gf_worker *worker, uint16_t partition)
{
    return worker->durable.journal ? gf_journal_begun(worker->durable.journal, partition) : 0;
}

static uint64_t entry_index(const struct gf_worker *worker, uint16_t partition)
{
    return worker->durable.journal ? gf_journal_read_index(worker->durable.journal, partition) : 0;
}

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

        log->entry.mark = gf_container(link, struct held, link)->mark;
        log->index = gf_container(link, struct held, link)->index;
        switch (gf_replay_steps(worker, partition, bytes, &log->steps)) {
        case GF_REPLAY_DONE:
            (void)held_pop(&worker->replay, log);
            break;
        case GF_REPLAY_HELD:
            break;
        case GF_REPLAY_DAMAGED:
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
        gf_replay_note_epoch(replay, what, replay->inner.epoch);
    }
    gf_buf_add(&held->entry, entry);
    held->mark = entry_mark(worker, partition);
    held->index = entry_index(worker, partition);
    replay->held_count += gf_list_empty(&log->held);
    gf_list_push_back(&log->held, &held->link);
    return (what == GF_ENTRY_END || replay->salvage) && held_run(worker, partition);
}

/* After a crash it was decided what counts of all that is held. */
static bool is_decision(struct gf_replay *replay, struct gf_bytes entry)
{
    struct gf_limits limits;

    gf_entry_read(&replay->inner, entry, &limits);
    if (gf_entry_next(&replay->inner) != GF_ENTRY_VOID)
        return false;
    gf_replay_note_epoch(replay, GF_ENTRY_VOID, replay->inner.epoch);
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
            gf_replay_note_epoch(replay, GF_ENTRY_SAFE, log->epoch);
        if (!held_run(worker, partition))
            return false;
    } while (all_counts && !gf_list_empty(&log->held));
    held_free(replay, log);
    gf_replay_reset(worker, partition, GF_REPLAY_CUT);
    log->begun.mark = 0;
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
    log->entry.mark = entry_mark(worker, partition);
    log->index = entry_index(worker, partition);
    switch (gf_replay_steps(worker, partition, entry, &steps)) {
    case GF_REPLAY_DONE:
        return true;
    case GF_REPLAY_HELD:
        log->steps = steps;
        return entry_hold(worker, partition, entry);
    case GF_REPLAY_DAMAGED:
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
static bool all_are_whole(struct gf_worker *worker)
{
    struct gf_replay *replay = &worker->replay;

    for (uint32_t partition = 0; partition < replay->logs_count; partition++) {
        if (replay->logs[partition].state == GF_REPLAY_WHOLE)
            continue;
        if (replay->salvage) {
            gf_log_line(GF_LOG_WARNING, "salvage: partition %u has only a part of its keys",
                        partition);
            gf_salvage_note_loss(worker, (uint16_t)partition, "keys whose names are not known");
            continue;
        }
        replay->partition = (uint16_t)partition;
        snprintf(replay->refused, sizeof(replay->refused),
                 "it has only a part of its keys; restore the data directory from a backup");
        return false;
    }
    return true;
}

bool gf_replay_finish(struct gf_worker *worker)
{
    return held_finish(worker) && all_are_whole(worker) && gf_replay_joints_finish(worker);
}

void gf_replay_conclude(struct gf_worker *worker)
{
    for (uint32_t partition = 0; partition < worker->replay.logs_count; partition++) {
        if (worker->replay.logs[partition].decided)
            gf_record_void(worker, (uint16_t)partition, worker->replay.safe);
    }
    gf_replay_joints_conclude(worker);
    gf_replay_discard_drafts(worker);
}

void gf_replay_init(struct gf_replay *replay, const struct gf_worker *worker)
{
    *replay = (struct gf_replay){.partitions = worker->partitions};
    gf_list_init(&replay->aside);
    replay->logs_count = worker->server->router.partitions_count;
    replay->logs = gf_alloc_zero(GF_MEMORY_OTHER, replay->logs_count * sizeof(*replay->logs));
    for (uint32_t i = 0; i < replay->logs_count; i++)
        gf_list_init(&replay->logs[i].held);
}

void gf_replay_deinit(struct gf_replay *replay)
{
    gf_salvage_stop(replay);
    gf_quarantine_stop(replay);
    gf_replay_joints_deinit(replay);
    for (uint32_t i = 0; i < replay->logs_count; i++) {
        held_free(replay, &replay->logs[i]);
        gf_replay_drop_drafts(gf_container(replay, struct gf_worker, replay), (uint16_t)i);
    }
    gf_buf_deinit(&replay->done);
    gf_buf_deinit(&replay->earlier);
    gf_entry_reader_deinit(&replay->reader);
    gf_entry_reader_deinit(&replay->inner);
    gf_read_ahead_deinit(&replay->read_ahead);
    gf_free(GF_MEMORY_OTHER, replay->logs);
    *replay = (struct gf_replay){0};
}
