/* The states of a partition that needs a fresh copy. See repair.h. */
#include "shards/storage/log/repair.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/log.h"
#include "raft/refresh.h"
#include "raft/replicas.h"
#include "shards/base/placement/directory.h"
#include "shards/server.h"
#include "shards/storage/log/dispute.h"
#include "shards/storage/log/quarantine.h"
#include "shards/storage/log/replay_fault.h"
#include "shards/storage/log/replay_steps.h"
#include "shards/storage/log/salvage.h"
#include "shards/storage/log/small_files.h"
#include "shards/storage/log/supply.h"
#include "shards/worker.h"

/* In election timeouts: */
#define PATIENCE_TIMEOUTS 10u /* for the leader to begin a copy */
#define HEARING_TIMEOUTS 2u   /* for the other copies to tell a suspect leader how they are */
#define VERDICT_TIMEOUTS 4u   /* for a verdict, before a dissenter asks its own log */
#define HEIR_TIMEOUTS 4u      /* for an outvoted leader to hand over */
#define DELAY_TIMEOUTS 4u     /* before the second request; four times as many before each next */
#define DELAY_TIMEOUTS_MAX 1024u

#define ASIDE_KEYS_MAX 4096u /* each step of a pass looks at all of them */

enum state {
    SOUND,
    DISSENTING, /* it differs from its leader, and waits to hear which of them is right */
    DOUBTED,    /* it is still served, and is to be rebuilt */
    REPLAYING,  /* it is being rebuilt from its own log, and compared with the digests there */
    INCOMPLETE, /* it has set keys aside, and asks for them or for a copy, until it can vote */
    SUSPECT,    /* it asks for a copy, and applies its entries meanwhile */
    KEPT,       /* it leads, and no copy is better: it is served, and rewritten for the others */
    FAILED,     /* it asks for a copy, and discards its entries */
    REWOUND,    /* the copy is in the log, and is about to be played */
    LOADING,    /* the copy is being played */
};

/* Why a partition is rebuilt from its own log. */
enum cause { CAUSE_DISSENT, CAUSE_TIE, CAUSE_OUTVOTED };

/* Of one partition. */
struct gf_repair {
    enum state state;
    bool is_broken;
    bool is_marked;          /* it has a file (repair.h) */
    uint32_t delay_timeouts; /* before it asks, the next time that it goes wrong */
    uint64_t index;          /* of the last bad entry */
    uint64_t flaw_index; /* the log needs a rewrite behind this entry, even if the data is good */
    bool has_failed;     /* at an entry, which a start would still play */
    uint64_t ask_ns;     /* when it asks next */
    uint64_t hope_ns;    /* when it failed, or last saw a copy under way */
    bool has_better;     /* it leads, and another copy may be good */
    uint64_t steady_ns;  /* since when it leads, and that has not changed */

    struct gf_opinion opinion;
    enum cause cause;
    bool differs;        /* by the digests and verdicts since it was last empty */
    bool has_voted;      /* DISSENTING: a pass has ended since */
    bool is_rebuilt;     /* DISSENTING, INCOMPLETE: its log gives it this data */
    bool has_heir;       /* DOUBTED: it has played an entry of a later leader */
    uint64_t rebuild_ns; /* DISSENTING, DOUBTED: when it waits no longer */
};

static enum gf_stance stance_of(const struct gf_repair *it)
{
    if (it->state == SOUND || it->state == KEPT)
        return GF_STANCE_CONTENT;
    if (it->state == DISSENTING)
        return it->is_rebuilt ? GF_STANCE_INSISTS : GF_STANCE_DISSENTS;
    return it->state == REPLAYING && it->cause == CAUSE_DISSENT ? GF_STANCE_DISSENTS
                                                                : GF_STANCE_ABSTAINS;
}

/* The opinion goes first: a complaint without one is that of an older release. */
static void leader_tell(struct gf_worker *worker, uint16_t partition)
{
    struct gf_repair *it = &worker->apply.repairs[partition];

    it->opinion.stance = stance_of(it);
    it->opinion.wish = it->state == INCOMPLETE ? gf_supply_wish(&worker->replay, partition) : 0;
    gf_refresh_tell(worker->durable.replicas, partition, gf_opinion_pack(it->opinion));
    gf_refresh_set_unsound(worker->durable.replicas, partition,
                           it->opinion.stance != GF_STANCE_CONTENT);
}

static void state_set(struct gf_worker *worker, uint16_t partition, enum state state)
{
    struct gf_repair *it = &worker->apply.repairs[partition];

    it->state = state;
    it->is_broken &= state != SOUND && state != KEPT && state != REPLAYING && state != DISSENTING;
    it->differs &= state != SOUND;
    worker->apply.is_sound = false;
    if (worker->durable.replicas)
        leader_tell(worker, partition);
}

static void copy_want(struct gf_worker *worker, uint16_t partition, uint64_t index)
{
    struct gf_repair *it = &worker->apply.repairs[partition];
    uint64_t now_ns = worker->core->now_ns;

    if (it->state == SUSPECT || it->state == KEPT ||
        (it->state == DISSENTING && it->has_failed)) { /* it has asked already */
        it->index = index > it->index ? index : it->index;
        return;
    }
    GF_ASSERT(it->state != FAILED);
    if (it->state != LOADING &&
        now_ns > it->ask_ns + gf_directory_timeouts_ns(worker, DELAY_TIMEOUTS_MAX))
        it->delay_timeouts = 0;
    it->index = index;
    it->steady_ns = now_ns;
    it->ask_ns = now_ns + gf_directory_timeouts_ns(worker, it->delay_timeouts);
    if (it->delay_timeouts < DELAY_TIMEOUTS_MAX)
        it->delay_timeouts = it->delay_timeouts > 0 ? 4 * it->delay_timeouts : DELAY_TIMEOUTS;
}

static void copy_ask(struct gf_worker *worker, uint16_t partition, uint64_t index)
{
    struct gf_repair *it = &worker->apply.repairs[partition];

    if (worker->core->now_ns < it->ask_ns)
        return;
    it->ask_ns = worker->core->now_ns + gf_directory_timeouts_ns(worker, 1);
    gf_refresh_ask(worker->durable.replicas, partition, index);
}

static void repair_end(struct gf_worker *worker, uint16_t partition)
{
    gf_log_line(GF_LOG_NOTICE, "cluster: partition %u is repaired", partition);
    worker->counters.copy_repairs++;
    state_set(worker, partition, SOUND);
}

static void broken_set(struct gf_worker *worker, uint16_t partition)
{
    if (!worker->apply.is_broken)
        gf_log_line(GF_LOG_WARNING,
                    "cluster: THIS NODE IS BROKEN: it still stores the log and votes, but until it "
                    "has a good copy of partition %u, it will not %s. Remove the cause, and "
                    "restart it. If no node has a good copy, " GF_SALVAGE_ADVICE,
                    partition,
                    worker->layout.splits_keys ? "serve that partition" : "lead or answer reads");
    worker->apply.repairs[partition].is_broken = true;
    worker->apply.is_broken = true;
}

void gf_repair_suspect(struct gf_worker *worker, uint16_t partition, uint64_t index)
{
    bool is_kept = worker->apply.repairs[partition].state == KEPT ||
                   gf_refresh_status(worker->durable.replicas, partition).serves;

    copy_want(worker, partition, index);
    state_set(worker, partition, is_kept ? KEPT : SUSPECT);
}

void gf_repair_fail(struct gf_worker *worker, uint16_t partition, uint64_t index)
{
    struct gf_repair *it = &worker->apply.repairs[partition];

    if (!worker->durable.replicas ||
        (it->state == LOADING && worker->replay.logs[partition].state != GF_REPLAY_WHOLE))
        broken_set(worker, partition);
    copy_want(worker, partition, index);
    it->opinion = (struct gf_opinion){0};
    state_set(worker, partition, FAILED);
    it->hope_ns = worker->core->now_ns;
    gf_replay_forget(worker, partition, true);
}

void gf_repair_doubt(struct gf_worker *worker, uint16_t partition, bool is_outvoted)
{
    struct gf_repair *it = &worker->apply.repairs[partition];

    worker->counters.copy_differences += is_outvoted;
    it->has_heir = false;
    it->steady_ns = worker->core->now_ns;
    it->cause = is_outvoted ? CAUSE_OUTVOTED : CAUSE_TIE;
    it->rebuild_ns =
        worker->core->now_ns + gf_directory_timeouts_ns(worker, is_outvoted ? HEIR_TIMEOUTS : 0);
    state_set(worker, partition, DOUBTED);
}

void gf_repair_take_back_doubt(struct gf_worker *worker, uint16_t partition)
{
    if (worker->apply.repairs[partition].state == DOUBTED)
        state_set(worker, partition, SOUND);
}

/* It is emptied, for whatever reason, and its log is played again. */
static void replay_begin(struct gf_worker *worker, uint16_t partition)
{
    struct gf_repair *it = &worker->apply.repairs[partition];

    it->opinion = (struct gf_opinion){0};
    it->differs = false;
    if (it->state == REWOUND)
        it->state = LOADING;
    else if (it->state == DISSENTING || it->state == DOUBTED)
        state_set(worker, partition, REPLAYING);
}

bool gf_repair_admits(struct gf_worker *worker, const struct gf_play *play)
{
    struct gf_repair *it = &worker->apply.repairs[play->group];

    if (GF_UNLIKELY(play->kind != GF_PLAY_ENTRY))
        replay_begin(worker, play->group);
    else if (GF_UNLIKELY(it->state == DOUBTED))
        it->has_heir |= play->entry.size > 0;
    return it->state != FAILED && it->state != REWOUND;
}

bool gf_repair_is_sound(const struct gf_worker *worker, uint16_t partition)
{
    return worker->apply.repairs[partition].state == SOUND;
}

bool gf_repair_lacks_keys(const struct gf_worker *worker, uint16_t partition)
{
    return !worker->replay.salvage && gf_quarantine_count(&worker->replay, partition) > 0;
}

bool gf_repair_bars_serving(const struct gf_worker *worker, uint16_t partition)
{
    enum state state = worker->apply.repairs[partition].state;

    return state == DISSENTING || state == DOUBTED || state == REPLAYING || state == SUSPECT ||
           state == INCOMPLETE || gf_repair_lacks_keys(worker, partition);
}

bool gf_repair_bars_any(const struct gf_worker *worker)
{
    if (worker->apply.is_sound)
        return false;
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        if (gf_repair_bars_serving(worker, worker->owned[i]))
            return true;
    }
    return false;
}

bool gf_repair_rebuilds_any(const struct gf_worker *worker)
{
    for (uint32_t i = 0; worker->apply.repairs && i < worker->owned_count; i++) {
        const struct gf_repair *it = &worker->apply.repairs[worker->owned[i]];

        if (it->state == DOUBTED || it->state == REPLAYING || stance_of(it) == GF_STANCE_DISSENTS)
            return true;
    }
    return false;
}

bool gf_repair_awaits_copy(const struct gf_worker *worker)
{
    if (worker->apply.is_sound)
        return false;
    for (uint32_t i = 0; worker->apply.repairs && i < worker->owned_count; i++) {
        struct gf_refresh_status status;

        if (gf_repair_is_sound(worker, worker->owned[i]))
            continue;
        status = gf_refresh_status(worker->durable.replicas, worker->owned[i]);
        if (!status.serves && status.last_index > 1)
            return true;
    }
    return false;
}

/* ---- through a restart ----------------------------------------------------------------------- */

static const char *mark_path(const struct gf_worker *worker, uint16_t partition,
                             char path[GF_DATADIR_PATH_MAX])
{
    snprintf(path, GF_DATADIR_PATH_MAX, "%s/differs-%u", worker->settings.dir, partition);
    return path;
}

static void mark_write(struct gf_worker *worker, uint16_t partition)
{
    struct gf_driver *driver = worker->core->driver;
    char path[GF_DATADIR_PATH_MAX];
    int error = driver->ops->file_replace(driver, mark_path(worker, partition, path), GF_BYTES(""));

    worker->apply.repairs[partition].is_marked = true;
    worker->apply.is_sound = false;
    if (error != GF_OK)
        gf_log_line(GF_LOG_WARNING, "cannot write %s: %s; run CLUSTER COMPARE after the next start",
                    path, gf_error_text(error));
}

static void mark_read(struct gf_worker *worker, uint16_t partition)
{
    char path[GF_DATADIR_PATH_MAX];
    int error =
        gf_small_file_read(worker->core->driver, NULL, mark_path(worker, partition, path), NULL);

    worker->apply.repairs[partition].is_marked = error != GF_ENOENT;
}

/* The mark goes when a start would build the same data that the partition has now. */
static void mark_look(struct gf_worker *worker, uint16_t partition)
{
    struct gf_refresh_status status = gf_refresh_status(worker->durable.replicas, partition);
    struct gf_repair *it = &worker->apply.repairs[partition];
    struct gf_driver *driver = worker->core->driver;
    char path[GF_DATADIR_PATH_MAX];

    if (status.copy_index < it->flaw_index && it->flaw_index <= status.last_index) {
        copy_ask(worker, partition, it->flaw_index);
        return;
    }
    if (!status.has_caught_up || status.has_old_base || gf_apply_is_at(worker, partition))
        return;
    it->is_marked = false;
    it->has_failed = false;
    it->flaw_index = 0;
    (void)driver->ops->file_remove(driver, mark_path(worker, partition, path)); /* it is harmless */
}

/* ---- entries that fail ----------------------------------------------------------------------- */

static void incomplete_begin(struct gf_worker *worker, uint16_t partition)
{
    struct gf_repair *it = &worker->apply.repairs[partition];

    it->is_rebuilt = gf_refresh_status(worker->durable.replicas, partition).is_loading;
    it->hope_ns = worker->core->now_ns;
    it->opinion = (struct gf_opinion){0};
    state_set(worker, partition, INCOMPLETE);
}

/* SUSPECT and KEPT have been judged, and keep their state. An INCOMPLETE partition takes the first
 * copy behind its first failure, or it would ask for ever. */
static void failure_note(struct gf_worker *worker, uint16_t partition)
{
    struct gf_repair *it = &worker->apply.repairs[partition];

    GF_ASSERT(it->state != FAILED);
    it->has_failed = true;
    it->flaw_index = worker->replay.logs[partition].index;
    if (it->state == INCOMPLETE || it->state == REWOUND)
        return;
    copy_want(worker, partition, it->flaw_index);
    if (it->state == SUSPECT || it->state == KEPT)
        return;
    gf_log_line(GF_LOG_WARNING,
                "cluster: an entry of partition %u cannot be applied: %s (%s); this node asks its "
                "leader for those keys, and compares all others",
                partition, worker->replay.refused, worker->replay.culprit);
    worker->counters.copy_differences++;
    mark_write(worker, partition);
    incomplete_begin(worker, partition);
}

/* The leader's keys are no help without room or a module, or if its values do not load. No pass
 * goes over the hidden databases. */
static bool may_be_supplied(const struct gf_worker *worker)
{
    const struct gf_replay *replay = &worker->replay;
    const struct gf_entry_reader *reader = replay->step->reader;
    const struct gf_command *container;

    if (gf_replay_lacks_memory(worker) || replay->has_strayed ||
        reader->seen.db >= worker->settings.databases)
        return false;
    if (replay->step->what != GF_ENTRY_RAN)
        return replay->step->what == GF_ENTRY_VALUE && !reader->value.anew;
    return gf_registry_find_words(worker->plugins->registry, reader->words, reader->words_count,
                                  &container) != NULL;
}

/* A replay that is not sliced is that of gf_replay_joint_done_served, on a leader. */
bool gf_repair_guard(struct gf_worker *worker, struct gf_partition_space *space, gf_replay_run *run)
{
    struct gf_replay *replay = &worker->replay;
    enum gf_quarantine_result result = gf_quarantine_try(worker, space, run);

    if (result == GF_QUARANTINE_RAN)
        return true;
    if (!worker->durable.replicas || !gf_replay_is_sliced(replay) ||
        gf_quarantine_count(replay, replay->partition) >= ASIDE_KEYS_MAX ||
        (result == GF_QUARANTINE_FAILED && !may_be_supplied(worker)) ||
        !gf_quarantine_add_step(worker))
        return false;
    if (result == GF_QUARANTINE_FAILED) {
        gf_replay_blame(worker);
        failure_note(worker, replay->partition);
        replay->culprit[0] = replay->refused[0] = '\0';
    }
    return true;
}

/* ---- digests and verdicts -------------------------------------------------------------------- */

/* A node that loads has seen these steps before, or has no time for them, unless one differed. */
bool gf_repair_may_compare(const struct gf_worker *worker, uint16_t partition)
{
    const struct gf_repair *it = &worker->apply.repairs[partition];

    if (worker->replay.logs[partition].state != GF_REPLAY_WHOLE)
        return false;
    if (it->state != SOUND)
        return it->state == DISSENTING || it->state == REPLAYING || it->state == INCOMPLETE;
    return it->is_marked || !gf_refresh_status(worker->durable.replicas, partition).is_loading;
}

struct gf_opinion *gf_repair_opinion(struct gf_worker *worker, uint16_t partition)
{
    return &worker->apply.repairs[partition].opinion;
}

static void dissent_begin(struct gf_worker *worker, uint16_t partition)
{
    struct gf_repair *it = &worker->apply.repairs[partition];

    GF_ASSERT(it->state == SOUND || it->state == REPLAYING || it->state == INCOMPLETE);
    mark_write(worker, partition);
    worker->counters.copy_differences += it->state == SOUND;
    it->index = worker->replay.logs[partition].index;
    it->cause = CAUSE_DISSENT;
    it->has_voted = false;
    if (it->state != INCOMPLETE)
        it->is_rebuilt = it->state == REPLAYING ||
                         gf_refresh_status(worker->durable.replicas, partition).is_loading;
    it->steady_ns = worker->core->now_ns;
    state_set(worker, partition, DISSENTING);
}

static void dissent_end(struct gf_worker *worker, uint16_t partition)
{
    GF_ASSERT(worker->apply.repairs[partition].state == DISSENTING);
    if (worker->apply.repairs[partition].has_failed) {
        repair_end(worker, partition);
        return;
    }
    gf_log_line(GF_LOG_NOTICE, "cluster: partition %u is good on this node", partition);
    state_set(worker, partition, SOUND);
}

void gf_repair_note_step(struct gf_worker *worker, uint16_t partition, uint32_t db, bool differs)
{
    struct gf_repair *it = &worker->apply.repairs[partition];
    bool agrees = gf_opinion_covers(it->opinion, it->opinion.pass) && it->opinion.deviation == 0;

    it->differs = differs || (it->differs && !agrees);
    if (it->state == SOUND && differs) {
        dissent_begin(worker, partition);
        gf_log_line(GF_LOG_WARNING,
                    "cluster: partition %u differs from its leader's at entry %" PRIu64
                    ", in database %u; the majority of the copies decides",
                    partition, it->index, db);
    } else if (it->state == INCOMPLETE) {
        it->hope_ns = worker->core->now_ns;
        if (gf_opinion_covers(it->opinion, it->opinion.pass) &&
            !gf_repair_lacks_keys(worker, partition))
            dissent_begin(worker, partition);
    }
    if (it->state == DISSENTING && agrees)
        dissent_end(worker, partition);
    if (!it->has_voted)
        it->rebuild_ns = worker->core->now_ns + gf_directory_timeouts_ns(worker, VERDICT_TIMEOUTS);
    if (!it->opinion.is_complete || it->state == REPLAYING)
        return;
    it->has_voted = true;
    worker->counters.copy_comparisons++;
    leader_tell(worker, partition);
}

/* A copy that has agreed with an outvoted leader is wrong too. */
void gf_repair_note_verdict(struct gf_worker *worker, uint16_t partition, uint32_t pass,
                            uint32_t deviation)
{
    struct gf_repair *it = &worker->apply.repairs[partition];

    if (gf_opinion_covers(it->opinion, pass))
        it->differs = it->opinion.deviation != deviation;
    if (it->state == SOUND && it->differs)
        dissent_begin(worker, partition);
    if (it->state != DISSENTING)
        return;
    if (!it->differs) {
        if (deviation != 0) /* an earlier rewrite may have put the leader's damage into the log */
            it->flaw_index = worker->replay.logs[partition].index;
        dissent_end(worker, partition);
        return;
    }
    gf_log_line(GF_LOG_WARNING,
                "cluster: partition %u is wrong on this node, which asks for a fresh copy",
                partition);
    gf_repair_suspect(worker, partition, worker->replay.logs[partition].index);
}

/* ---- each tick ------------------------------------------------------------------------------- */

/* A replay mends what has gone wrong only in memory. A salvage has just made one. */
static void copy_keep(struct gf_worker *worker, uint16_t partition)
{
    gf_log_line(GF_LOG_WARNING,
                "cluster: partition %u keeps this node's data, as its log has it: no running node "
                "has a good copy",
                partition);
    state_set(worker, partition, KEPT);
    worker->apply.repairs[partition].ask_ns = worker->core->now_ns;
    if (!worker->replay.salvage)
        gf_replicas_rewind_group(worker->durable.replicas, partition);
}

static bool has_better_copy(const struct gf_worker *worker, uint16_t partition)
{
    uint32_t witnesses = gf_view_witnesses(&worker->view);

    return (gf_refresh_sound_seats(worker->durable.replicas, partition) & ~witnesses) != 0;
}

/* It leads, and what the other copies say of themselves has been steady. Sets `has_better`. */
static bool hearing_is_over(struct gf_worker *worker, uint16_t partition, bool leads)
{
    struct gf_repair *it = &worker->apply.repairs[partition];
    bool has_better = leads && has_better_copy(worker, partition);

    if (!leads || has_better != it->has_better)
        it->steady_ns = worker->core->now_ns;
    it->has_better = has_better;
    return worker->core->now_ns >=
           it->steady_ns + gf_directory_timeouts_ns(worker, HEARING_TIMEOUTS);
}

/* In either kind of cluster, a broken node hands over what it leads. */
static void suspect_look(struct gf_worker *worker, uint16_t partition, bool leads)
{
    struct gf_repair *it = &worker->apply.repairs[partition];
    bool has_heard = hearing_is_over(worker, partition, leads);

    it->is_broken &= it->has_better;
    if (it->is_broken || !has_heard)
        return;
    it->is_broken = it->has_better;
    if (it->has_better)
        gf_log_line(GF_LOG_WARNING,
                    "cluster: partition %u waits for a node with a better copy. If none takes "
                    "over, remove the file differs-%u and restart this node",
                    partition, partition);
    else
        copy_keep(worker, partition);
}

/* No leader has helped. The entry may have failed only on this node's memory, so its log comes
 * next. With all keys and without a leader, it is a dissenter like any other. */
static void hope_end(struct gf_worker *worker, uint16_t partition, bool follows)
{
    struct gf_repair *it = &worker->apply.repairs[partition];
    bool lacks_keys = gf_repair_lacks_keys(worker, partition);

    if (it->state == INCOMPLETE && lacks_keys && !it->is_rebuilt) {
        it->is_rebuilt = true;
        gf_replicas_rewind_group(worker->durable.replicas, partition);
    } else if (it->state == INCOMPLETE && !lacks_keys && !follows) {
        dissent_begin(worker, partition);
    } else {
        broken_set(worker, partition);
    }
}

static void copy_await(struct gf_worker *worker, uint16_t partition,
                       const struct gf_refresh_status *status)
{
    struct gf_repair *it = &worker->apply.repairs[partition];
    uint64_t now_ns = worker->core->now_ns;

    leader_tell(worker, partition);
    if (it->state == SUSPECT)
        suspect_look(worker, partition, status->leads);
    copy_ask(worker, partition, it->index);
    if (status->follows && status->begun_index >= it->index)
        it->hope_ns = now_ns;
    if (it->state == INCOMPLETE && status->is_loading)
        it->hope_ns = now_ns; /* the keys may come further on */
    else if ((it->state == FAILED || it->state == INCOMPLETE) &&
             (status->leads ||
              now_ns > it->hope_ns + gf_directory_timeouts_ns(worker, PATIENCE_TIMEOUTS)))
        hope_end(worker, partition, status->follows);
}

/* It asks for no copy, because a leader of release 0.3.0 would send one without a vote. */
static void dissent_look(struct gf_worker *worker, uint16_t partition,
                         const struct gf_refresh_status *status)
{
    struct gf_repair *it = &worker->apply.repairs[partition];

    leader_tell(worker, partition);
    if (status->leads && gf_dispute_is_won(worker, partition, it->opinion))
        dissent_end(worker, partition);
    else if (status->follows && !it->is_rebuilt && worker->core->now_ns >= it->rebuild_ns)
        gf_replicas_rewind_group(worker->durable.replicas, partition);
    else
        suspect_look(worker, partition, status->leads);
}

/* The winners may fail at its last entries, and need its keys. So an outvoted leader keeps its data
 * until one of them serves. If it is elected again and all of them complain, it serves again. */
static void doubt_look(struct gf_worker *worker, uint16_t partition,
                       const struct gf_refresh_status *status)
{
    struct gf_repair *it = &worker->apply.repairs[partition];
    bool is_due = worker->core->now_ns >= it->rebuild_ns;
    bool has_heard = hearing_is_over(worker, partition, status->leads && !status->serves);

    it->is_broken = status->serves && !is_due;
    worker->apply.must_resign |= status->serves && is_due;
    if (status->serves)
        return;
    if (it->cause != CAUSE_OUTVOTED || it->has_heir || (has_heard && it->has_better))
        gf_replicas_rewind_group(worker->durable.replicas, partition);
    else if (has_heard)
        state_set(worker, partition, SOUND);
}

/* After a tie, a leader's log has no verdict, and the digests there are of its former data. */
static void replay_look(struct gf_worker *worker, uint16_t partition, bool is_loaded)
{
    struct gf_repair *it = &worker->apply.repairs[partition];

    if (!is_loaded || gf_apply_is_at(worker, partition)) {
        leader_tell(worker, partition);
    } else if (it->cause == CAUSE_TIE) {
        gf_dispute_note_rebuild(worker, partition);
        worker->counters.copy_differences += it->differs;
        if (it->differs)
            repair_end(worker, partition);
        else
            state_set(worker, partition, SOUND);
    } else if (it->differs) {
        gf_log_line(GF_LOG_WARNING,
                    "cluster: partition %u still differs after a rebuild from this node's log, "
                    "and awaits a verdict. If its leader runs 0.3.0, update that node next",
                    partition);
        dissent_begin(worker, partition);
    } else {
        repair_end(worker, partition);
    }
}

static void repair_look(struct gf_worker *worker, uint16_t partition)
{
    struct gf_refresh_status status = gf_refresh_status(worker->durable.replicas, partition);
    struct gf_repair *it = &worker->apply.repairs[partition];
    bool is_dropped = !status.serves && status.last_index < it->index;
    bool is_loaded = !status.is_loading && worker->replay.logs[partition].state == GF_REPLAY_WHOLE;

    if (it->state == KEPT && !status.leads && !status.serves)
        state_set(worker, partition, SUSPECT);
    if (it->state == KEPT && is_loaded && gf_repair_lacks_keys(worker, partition))
        incomplete_begin(worker, partition);
    if (it->state == DISSENTING) {
        dissent_look(worker, partition, &status);
    } else if (it->state == DOUBTED) {
        doubt_look(worker, partition, &status);
    } else if (it->state == REPLAYING) {
        replay_look(worker, partition, is_loaded);
    } else if (it->state == LOADING) {
        if (is_loaded)
            repair_end(worker, partition);
    } else if (status.copy_index < it->index && !is_dropped) {
        copy_await(worker, partition, &status);
    } else if (it->state == KEPT) {
        state_set(worker, partition, SOUND);
    } else {
        GF_ASSERT(!status.serves);
        it->state = REWOUND;
        gf_replicas_rewind_group(worker->durable.replicas, partition);
    }
}

void gf_repair_tick(struct gf_worker *worker)
{
    bool is_broken = false;

    if (!worker->durable.replicas || !worker->apply.repairs || worker->shutdown.since_ms != 0)
        return;
    worker->apply.must_resign = false;
    if (worker->apply.is_sound && !worker->apply.is_broken)
        return;
    worker->apply.is_sound = true;
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        const struct gf_repair *it = &worker->apply.repairs[worker->owned[i]];

        if (it->state != SOUND && it->state != REWOUND)
            repair_look(worker, worker->owned[i]);
        else if (it->state == SOUND && it->is_marked && worker->durable.open)
            mark_look(worker, worker->owned[i]);
        is_broken |= it->is_broken;
        worker->apply.is_sound &= it->state == SOUND && !it->is_marked;
    }
    if (worker->apply.is_broken && !is_broken && !gf_op_is_deferred(&worker->apply.playable))
        gf_core_defer(worker->core, GF_PHASE_WORK, &worker->apply.playable);
    worker->apply.is_broken = is_broken;
}

void gf_repair_start(struct gf_worker *worker)
{
    worker->apply.repairs = gf_alloc_zero(GF_MEMORY_OTHER, worker->server->router.partitions_count *
                                                               sizeof(struct gf_repair));
    for (uint32_t i = 0; i < worker->owned_count; i++)
        mark_read(worker, worker->owned[i]);
}

void gf_repair_stop(struct gf_worker *worker)
{
    gf_free(GF_MEMORY_OTHER, worker->apply.repairs);
    worker->apply.repairs = NULL;
    worker->apply.is_sound = false;
}
