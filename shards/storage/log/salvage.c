/* Which steps are passed over, and what becomes of their keys. See salvage.h. */
#include "shards/storage/log/salvage.h"

#include "core/alloc.h"
#include "core/hash.h"
#include "core/log.h"
#include "core/text.h"
#include "modules/keyspace/disposal.h"
#include "raft/refresh.h"
#include "shards/base/partitions/hidden.h"
#include "shards/server.h"
#include "shards/storage/log/quarantine.h"
#include "shards/storage/log/repair.h"
#include "shards/storage/log/replay_fault.h"
#include "shards/storage/log/replay_joint.h"
#include "shards/storage/log/salvage_folder.h"
#include "shards/worker.h"

#define ALL_STEPS UINT32_MAX /* a crash that no single step of its entry is to blame for */
#define LOGGED_MAX 1000u     /* lines of one core, about steps and again about keys */

struct salvage_partition {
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

/* ---- steps ----------------------------------------------------------------------------------- */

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

/* The others hold the log together. */
static bool can_pass_over(enum gf_entry_result what)
{
    return what == GF_ENTRY_RAN || what == GF_ENTRY_VALUE || what == GF_ENTRY_DRAFT ||
           what == GF_ENTRY_EXPIRED || what == GF_ENTRY_USED || what == GF_ENTRY_DIGEST;
}

static void step_give_up(struct gf_worker *worker, const char *why)
{
    struct gf_replay *replay = &worker->replay;
    enum gf_entry_result what = replay->step->what;

    gf_replay_blame(worker);
    if (replay->salvage->steps_logged++ < LOGGED_MAX)
        gf_log_line(GF_LOG_WARNING, "salvage: partition %u passes over %s: %s", replay->partition,
                    replay->culprit, why);
    if (!gf_quarantine_add_step(worker) &&
        (what == GF_ENTRY_DAMAGED || what == GF_ENTRY_RAN || what == GF_ENTRY_VALUE))
        gf_salvage_note_loss(worker, replay->partition, replay->culprit);
    if (worker->durable.replicas)
        gf_repair_suspect(worker, replay->partition, replay->logs[replay->partition].index);
    replay->culprit[0] = replay->refused[0] = '\0';
}

/* A lack of memory is no reason to give a key up. */
static bool step_guard(struct gf_worker *worker, struct gf_partition_space *space,
                       gf_replay_run *run)
{
    const char *refused = worker->replay.refused;

    if (can_pass_over(worker->replay.step->what) && has_crashed(worker)) {
        step_give_up(worker, "it has crashed the server");
        return true;
    }
    switch (gf_quarantine_try(worker, space, run)) {
    case GF_QUARANTINE_RAN:
        break;
    case GF_QUARANTINE_DEPENDS:
        step_give_up(worker, "it uses a key that is set aside");
        break;
    case GF_QUARANTINE_FAILED:
        if (gf_replay_lacks_memory(worker))
            return false;
        step_give_up(worker, refused[0] ? refused : "it is damaged");
        break;
    }
    return true;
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
static void key_give_up(struct gf_worker *worker, const struct gf_quarantined *lost,
                        struct gf_buf *lines)
{
    char *quoted = gf_alloc(GF_MEMORY_OTHER, GF_QUOTED_SIZE(lost->node.key.size));
    uint32_t db = gf_hidden_exchange(worker->settings.databases, lost->node.db);

    gf_text_format(lines, "%u %s\n", db, gf_replay_quote(lost->node.key, quoted));
    if (worker->replay.salvage->keys_logged++ < LOGGED_MAX)
        gf_log_line(GF_LOG_WARNING, "salvage: set aside in database %u: %s", db, quoted);
    if (worker->durable.replicas && lost->node.db < worker->settings.databases + GF_HIDDEN_COUNT)
        gf_record_evicted(worker, db, lost->node.key);
    gf_free(GF_MEMORY_OTHER, quoted);
}

void gf_salvage_conclude_partition(struct gf_worker *worker, uint16_t partition)
{
    const struct gf_replicas *replicas = worker->durable.replicas;
    const struct gf_quarantined *key = NULL;
    struct salvage_partition *it;

    if (!worker->replay.salvage)
        return;
    it = &worker->replay.salvage->partitions[partition];
    while ((key = gf_quarantine_next(&worker->replay, partition, key)))
        key_give_up(worker, key, &it->lines);
    if (it->lines.size == 0)
        return;
    if (gf_salvage_folder_add_keys(worker->server->salvage, worker->core->driver, worker->core->id,
                                   gf_buf_bytes(&it->lines)) != GF_OK)
        gf_durable_give_up(worker, "salvage: the list of keys cannot be written to its folder");
    if (replicas)
        gf_repair_suspect(worker, partition, gf_refresh_status(replicas, partition).last_index + 1);
    gf_quarantine_forget(&worker->replay, partition);
    it->lines.size = 0;
}

void gf_salvage_conclude(struct gf_worker *worker)
{
    for (uint32_t i = 0; i < worker->owned_count; i++)
        gf_salvage_conclude_partition(worker, worker->owned[i]);
}

void gf_salvage_forget(struct gf_replay *replay, uint16_t partition)
{
    if (replay->salvage)
        replay->salvage->partitions[partition].lines.size = 0;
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
    gf_quarantine_start(&worker->replay, gf_repair_guard);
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
    gf_quarantine_start(replay, step_guard);
}

void gf_salvage_stop(struct gf_replay *replay)
{
    if (!replay->salvage)
        return;
    gf_quarantine_stop(replay);
    for (uint32_t i = 0; i < replay->logs_count; i++)
        gf_buf_deinit(&replay->salvage->partitions[i].lines);
    gf_free(GF_MEMORY_OTHER, replay->salvage);
    replay->salvage = NULL;
}
