/* Replays the steps of one entry. */
#include "shards/storage/log/replay_steps.h"

#include "core/extent.h"
#include "core/reserve.h"
#include "modules/keyspace/expired.h"
#include "shards/base/settings/destinations.h"
#include "shards/storage/log/compact_room.h"
#include "shards/storage/log/quarantine.h"
#include "shards/storage/log/replay_cold.h"
#include "shards/storage/log/replay_command.h"
#include "shards/storage/log/replay_fault.h"
#include "shards/storage/log/replay_joint.h"
#include "shards/storage/log/replay_pieces.h"
#include "shards/storage/log/salvage.h"
#include "shards/storage/log/scrub.h"
#include "shards/storage/log/upkeep.h"
#include "shards/storage/memory/expiry.h"
#include "shards/worker.h"

#define TIDY_BUDGET 1024u /* of gf_partition_work */
#define RECENT_MS 3000u   /* a follower that is no further behind keeps up with its leader */

void gf_replay_reset(struct gf_worker *worker, uint16_t partition, enum gf_replay_state state)
{
    struct gf_replay_log *log = &worker->replay.logs[partition];

    gf_replay_drop_draft(worker, partition, GF_REWRITE_DRAFT);
    if (log->state == GF_REPLAY_WHOLE)
        return;
    gf_quarantine_forget(&worker->replay, partition);
    gf_salvage_forget(&worker->replay, partition);
    log->state = state;
    log->walk = (struct gf_entry_walk){0};
    log->expired_ms = 0; /* the new keyspace does not know which fields to spare */
    for (uint32_t db = 0; db < worker->replay.partitions[partition]->databases_count; db++)
        gf_partition_clear(worker->replay.partitions[partition], db);
    if (partition != GF_LIBRARIES_PARTITION || !worker->layout.logs_shared_state)
        return;
    worker->library_hooks->forget(worker);
    worker->replay.has_news = true;
}

void gf_replay_forget(struct gf_worker *worker, uint16_t partition, bool is_cut)
{
    struct gf_replay_log *log = &worker->replay.logs[partition];

    *log = (struct gf_replay_log){.state = GF_REPLAY_CUT};
    gf_list_init(&log->held);
    gf_replay_reset(worker, partition, is_cut ? GF_REPLAY_CUT : GF_REPLAY_WHOLE);
    gf_replay_joints_forget(worker, partition);
    gf_replay_drop_drafts(worker, partition);
}

void gf_replay_note_epoch(struct gf_replay *replay, enum gf_entry_result what, uint64_t epoch)
{
    if (what == GF_ENTRY_EPOCH && epoch > replay->seen)
        replay->seen = epoch;
    if ((what == GF_ENTRY_SAFE || what == GF_ENTRY_VOID) && epoch > replay->safe)
        replay->safe = epoch;
}

/* Only its leader may free a field that a feed covers. A start or a follower may not know the
 * feeds of the log yet, and then spares all fields. */
static enum gf_spared fields_spare(const struct gf_worker *worker, struct gf_partition *partition,
                                   uint64_t feeds_mark)
{
    enum gf_spared spared = GF_SPARES_NONE;

    for (uint32_t db = 0; db < partition->databases_count; db++) {
        if (partition->databases[db]) /* it may have been database 0 before a SWAPDB */
            gf_keyspace_spare_parts(partition->databases[db], spared);
    }
    if (feeds_mark != 0) {
        spared = feeds_mark == gf_destinations_mark(worker->destinations) ? GF_SPARES_KEPT
                                                                          : GF_SPARES_ALL;
        gf_keyspace_spare_parts(gf_partition_keyspace(partition, 0), spared);
    }
    return spared;
}

/* A follower leaves expiry to the background, as its leader does. Old entries would outrun that. */
static void expired_run(struct gf_worker *worker, uint16_t partition, uint64_t until_ms,
                        uint64_t feeds_mark)
{
    struct gf_replay *replay = &worker->replay;
    struct gf_replay_log *log = &replay->logs[partition];
    enum gf_spared spared = fields_spare(worker, replay->partitions[partition], feeds_mark);

    gf_clock_watch_logged(&worker->clock_watch, until_ms);
    if (!gf_replay_is_sliced(replay) || until_ms + RECENT_MS < gf_core_now_ms(worker->core))
        worker->stats.expired_at_start += gf_expiry_replay(worker->replay.partitions[partition],
                                                           until_ms, log->read_size, replay->pace);
    /* The background of a follower spares only what its own feeds cover. */
    log->expired_ms = spared == GF_SPARES_ALL && gf_worker_follows(worker) ? 0 : until_ms;
    log->read_size = 0;
}

static void written_run(struct gf_worker *worker, struct gf_replay_log *log, uint64_t ratio_ppm)
{
    /* Unless the file with its ANEW is gone: then there is another one further on. */
    if (log->state == GF_REPLAY_ANEW)
        log->state = GF_REPLAY_WHOLE;
    if (log->begun.mark != 0)
        log->written = (struct gf_replay_span){.mark = log->begun.mark,
                                               .size = log->begun.size + log->entry.size};
    log->begun.mark = 0;
    gf_compact_learn_ratio(worker, ratio_ppm);
}

/* Does what was read last. */
static bool step_run(struct gf_worker *worker, struct gf_partition_space *space,
                     enum gf_entry_result what)
{
    struct gf_replay *replay = &worker->replay;
    const struct gf_entry_reader *reader = &replay->reader;
    uint16_t partition = *space->given;

    switch (what) {
    case GF_ENTRY_RAN:
        return gf_replay_command(worker, reader, space);
    case GF_ENTRY_VALUE:
        return gf_replay_value(worker, reader, partition);
    case GF_ENTRY_DRAFT:
        return gf_replay_draft_step(worker, partition, &reader->value);
    case GF_ENTRY_EXPIRED:
        expired_run(worker, partition, reader->seen.now_ms, reader->seen.seed);
        return true;
    case GF_ENTRY_JOINT:
        gf_replay_joint_add(replay, partition, &reader->joint);
        return true;
    case GF_ENTRY_DONE:
        return gf_replay_joint_done(worker, partition, reader->joint.number);
    case GF_ENTRY_ABORT:
        gf_replay_joint_abort(replay, partition, reader->joint.number);
        return true;
    case GF_ENTRY_FORGET:
        if (reader->joint.number == 0) /* of a spread cluster; a sole leader names a floor */
            gf_outcomes_age(gf_replay_outcomes(replay, partition));
        else
            gf_outcomes_forget(gf_replay_outcomes(replay, partition), reader->joint.number);
        return true;
    case GF_ENTRY_ANEW:
        gf_replay_reset(worker, partition, GF_REPLAY_ANEW);
        replay->logs[partition].begun =
            (struct gf_replay_span){.mark = replay->logs[partition].entry.mark};
        return true;
    case GF_ENTRY_CLOCK:
        replay->logs[partition].promised_ms = reader->epoch;
        return true;
    case GF_ENTRY_USED:
        return gf_heat_replay(worker, partition, &reader->seen, reader->value.bytes);
    case GF_ENTRY_DIGEST:
        return gf_scrub_replay(worker, partition, reader);
    case GF_ENTRY_WALKED:
        gf_replay_drop_draft(worker, partition, GF_REWRITE_DRAFT);
        replay->logs[partition].walk = reader->walk;
        return true;
    case GF_ENTRY_WRITTEN:
        gf_replay_drop_draft(worker, partition, GF_REWRITE_DRAFT);
        written_run(worker, &replay->logs[partition], reader->seen.seed);
        return true;
    case GF_ENTRY_EPOCH:
    case GF_ENTRY_SAFE:
    case GF_ENTRY_VOID:
        gf_replay_note_epoch(replay, what, reader->epoch);
        return true;
    case GF_ENTRY_END:
    case GF_ENTRY_DAMAGED:
        break;
    }
    return false;
}

/* Frees what was flushed, deleted or overwritten. The run had time for that between its commands;
 * a start that never pauses would outrun any background work. */
static void partition_tidy(struct gf_partition *partition)
{
    while (gf_partition_work(partition, TIDY_BUDGET) || gf_extent_settle())
        continue;
}

static enum gf_replay_result steps_run(struct gf_worker *worker, struct gf_partition_space *space,
                                       struct gf_replay_step *step, uint32_t *steps)
{
    struct gf_replay *replay = &worker->replay;

    for (; step->what != GF_ENTRY_DAMAGED; step->number++) {
        step->what = GF_ENTRY_END;
        gf_read_ahead_next(worker);
        step->what = gf_entry_next(&replay->reader);
        if (step->what == GF_ENTRY_END)
            break;
        if (step->what == GF_ENTRY_EPOCH && replay->reader.epoch > replay->safe) {
            replay->logs[replay->partition].epoch = replay->reader.epoch;
            *steps = step->number;
            return GF_REPLAY_HELD;
        }
        if (step->number >= *steps && !(replay->guard ? replay->guard(worker, space, step_run)
                                                      : step_run(worker, space, step->what))) {
            gf_replay_blame(worker);
            return GF_REPLAY_DAMAGED;
        }
        gf_pace_step(replay->pace, GF_REPLAY_STEP_ELEMENTS);
        if (GF_UNLIKELY(worker->cold != NULL))
            gf_replay_await_room(worker);
    }
    return GF_REPLAY_DONE;
}

enum gf_replay_result gf_replay_steps(struct gf_worker *worker, uint16_t partition,
                                      struct gf_bytes entry, uint32_t *steps)
{
    struct gf_replay *replay = &worker->replay;
    struct gf_replay_log *log = &replay->logs[partition];
    struct gf_replay_step step = {.entry = entry,
                                  .reader = &replay->reader,
                                  .what = GF_ENTRY_END,
                                  .refusals = gf_reserve_refusals()};
    struct gf_partition_space space;
    enum gf_replay_result result;

    gf_replay_space_init(worker, partition, &space);
    log->entry.size = entry.size;
    replay->step = &step;
    replay->reader.databases = (uint32_t)worker->settings.databases;
    gf_entry_read(&replay->reader, entry, &log->limits);
    gf_read_ahead_begin(worker, partition, entry);
    result = steps_run(worker, &space, &step, steps);
    if (result == GF_REPLAY_DONE) {
        log->read_size += entry.size;
        log->begun.size += entry.size;
        if (!gf_replay_is_sliced(replay))
            partition_tidy(replay->partitions[partition]);
    }
    if (GF_UNLIKELY(worker->cold != NULL))
        gf_replay_drop_values(worker);
    replay->step = NULL;
    return result;
}
