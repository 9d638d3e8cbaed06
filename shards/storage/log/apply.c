/* The loop that applies committed entries. With coroutines it would be:
 *
 *     for each thing that the groups play:
 *         if it empties a partition: await all cores refuse reads;
 *         await the partition is free;
 *         run it;                      // on a fiber; it may pause, or wait for values on disk
 *         if libraries or settings have changed: await all cores have them;
 *
 * Locks: an entry that runs in one go on a free partition takes none. One that pauses locks its
 * whole partition, so readers never see half of an entry.
 *
 * In a spread cluster no request sees the keys that it changes (serving.h). So it neither locks nor
 * hides anything there.
 *
 * Failure: the partition stays locked until all cores refuse reads. If the keys of the failed step
 * could be set aside (repair.h), the loop goes on. Otherwise the log is played again, and after a
 * second failure the partition's entries are discarded until its leader has sent a fresh copy. The
 * node still acknowledges and votes.
 *
 * On close: finishes the entry that has begun, and its round over the cores.
 */
#include "shards/storage/log/apply.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "core/extent.h"
#include "core/fiber.h"
#include "core/log.h"
#include "raft/replicas.h"
#include "shards/server.h"
#include "shards/storage/log/dispute.h"
#include "shards/storage/log/fanout.h"
#include "shards/storage/log/quarantine.h"
#include "shards/storage/log/repair.h"
#include "shards/storage/log/replay_cold.h"
#include "shards/storage/log/replay_steps.h"
#include "shards/storage/log/salvage.h"
#include "shards/storage/log/scrub.h"
#include "shards/storage/memory/background.h"
#include "shards/storage/memory/reclaim.h"
#include "shards/worker.h"

#define SLICE_NS 200000u
#define SLICE_NS_MAX 2000000u /* when others keep the core as long */
#define OVERTIME_NS 100000u   /* to finish an entry, so that it needs no lock */
#define LOOK_ELEMENTS 128u    /* between two looks at the clock */
#define ENTRY_ELEMENTS 2u     /* that take about as long as an empty entry */
#define WAITS_MAX 4u          /* for single partitions without catching up; then all are locked */
#define REBUILD_LOOK_NS 2000000u
#define PROBATION_NS UINT64_C(600000000000) /* 10 minutes */

enum lock_state { LOCK_NONE, LOCK_WANTED, LOCK_HELD };

struct gf_applier {
    struct gf_worker *worker;
    struct gf_play play;
    bool has_play; /* it was pulled, and has not run to its end */
    bool is_dry;   /* the last pull found nothing */
    bool is_paused;
    bool has_left;

    struct gf_fibers fibers;
    struct gf_fiber *fiber; /* NULL: no entry has begun */
    struct gf_replay_fiber replay;
    uint64_t end_ns; /* of the slice that runs, or ran last */
    bool is_over;    /* ... that time has come */

    struct gf_claim claim;
    enum lock_state lock;
    uint32_t waits;

    struct gf_fanout round; /* no entry runs during one */
    bool is_in_round;
    bool is_hidden;       /* all cores refuse reads for this core's sake */
    struct gf_timer look; /* ... and it looks whether that can end */

    bool has_failed;       /* the last entry; nothing has been done about it yet */
    bool is_passed_over;   /* ... but its keys are set aside */
    uint64_t probation_ns; /* a failure before this time is a second one */
};

static void applier_wake(struct gf_applier *applier)
{
    struct gf_worker *worker = applier->worker;

    gf_core_defer_once(worker->core, GF_PHASE_WORK, &worker->apply.playable);
}

/* ---- rounds over all cores ------------------------------------------------------------------- */

static void round_done(struct gf_worker *worker, struct gf_fanout *round)
{
    (void)round;
    worker->apply.applier->is_in_round = false;
    applier_wake(worker->apply.applier);
}

static void round_start(struct gf_applier *applier, struct gf_fanout round)
{
    applier->is_in_round = true;
    applier->round = round;
    gf_fanout_start(applier->worker, &applier->round);
}

/* Every core must know, because a command can run on partitions that it has borrowed. */
static void hide_on_core(struct gf_worker *worker, struct gf_fanout *round)
{
    if (round->home->apply.applier->is_hidden)
        worker->apply.hidden_count++;
    else
        worker->apply.hidden_count--;
    worker->attention &= ~(uint32_t)GF_ATTENTION_REBUILD;
    if (worker->apply.hidden_count > 0)
        worker->attention |= GF_ATTENTION_REBUILD;
}

static void set_hidden(struct gf_applier *applier, bool is_hidden)
{
    applier->is_hidden = is_hidden;
    round_start(applier, (struct gf_fanout){.on_core = hide_on_core, .done = round_done});
}

static void share_on_core(struct gf_worker *worker, struct gf_fanout *round)
{
    worker->library_hooks->adopt(worker, round->home);
}

static void share_done(struct gf_worker *worker, struct gf_fanout *round)
{
    worker->library_hooks->adopted(worker);
    worker->replay.has_news = false;
    round_done(worker, round);
}

static void alarm_on_core(struct gf_worker *worker, struct gf_fanout *round)
{
    (void)round;
    gf_scrub_soon(worker);
}

static bool has_news(const struct gf_worker *worker)
{
    return worker->replay.has_news || gf_scrub_has_alarm(worker);
}

/* ---- on the fiber ---------------------------------------------------------------------------- */

static void pace_pause(struct gf_pace *pace)
{
    struct gf_worker *worker = gf_worker_of(gf_core_here());
    struct gf_applier *applier = worker->apply.applier;
    uint64_t now_ns = gf_core_clock_ns(worker->core);
    struct gf_replay_step *step = worker->replay.step;
    bool is_forced = worker->settings.command_slice_elements > 0;

    pace->left = LOOK_ELEMENTS;
    applier->is_over = now_ns >= applier->end_ns;
    if (!applier->fiber || (!is_forced && now_ns < applier->end_ns + OVERTIME_NS))
        return;
    gf_heap_pin(worker->heap);
    worker->replay.step = NULL;
    gf_fiber_leave(applier->fiber);
    worker->replay.step = step;
    gf_heap_unpin(worker->heap);
}

static bool has_readers(const struct gf_applier *applier)
{
    return applier->worker->layout.reads_on_followers;
}

static void play_run(struct gf_applier *applier)
{
    struct gf_worker *worker = applier->worker;
    const struct gf_play *play = &applier->play;
    uint32_t steps = 0;

    if (GF_UNLIKELY(!gf_repair_admits(worker, play))) {
        gf_pace_step(&applier->replay.pace, ENTRY_ELEMENTS);
        return;
    }
    if (GF_UNLIKELY(play->kind != GF_PLAY_ENTRY)) {
        gf_replay_forget(worker, play->group, play->kind == GF_PLAY_CUT);
        return;
    }
    gf_pace_step(&applier->replay.pace,
                 ENTRY_ELEMENTS + (uint32_t)(play->entry.size / GF_PACE_STEP_SIZE));
    worker->replay.logs[play->group].index = play->index;
    if (play->entry.size > 0)
        applier->has_failed =
            gf_replay_steps(worker, play->group, play->entry, &steps) != GF_REPLAY_DONE;
    if (GF_UNLIKELY(gf_repair_lacks_keys(worker, play->group)) && !applier->has_failed &&
        !applier->is_hidden && has_readers(applier))
        applier->has_failed = applier->is_passed_over = true;
}

static bool play_pull(struct gf_applier *applier)
{
    if (!applier->has_play) {
        applier->has_play = gf_replicas_next(applier->worker->durable.replicas, &applier->play);
        applier->is_dry = !applier->has_play;
    }
    return applier->has_play;
}

static bool play_needs_hiding(const struct gf_applier *applier)
{
    return applier->play.kind != GF_PLAY_ENTRY && !applier->is_hidden && has_readers(applier);
}

static bool play_needs_lock(const struct gf_applier *applier)
{
    return applier->lock == LOCK_NONE && has_readers(applier) &&
           !gf_locks_free(&applier->worker->locks, applier->play.group);
}

static bool has_used_its_share(const struct gf_worker *worker)
{
    return gf_core_data_size(worker->core) > worker->memory_ceiling;
}

/* A node that has been full has more entries waiting than it may have room for. */
static bool may_overflow(const struct gf_worker *worker)
{
    return GF_UNLIKELY(worker->maxmemory.overflow.state == GF_OVERFLOW_CATCHING_UP) &&
           worker->memory_ceiling != INT64_MIN && has_used_its_share(worker);
}

static bool may_go_on(struct gf_applier *applier)
{
    if (applier->is_over || applier->has_failed || applier->has_left ||
        applier->replay.has_waited || may_overflow(applier->worker))
        return false;
    if (applier->lock == LOCK_HELD && applier->claim.partitions == &applier->play.group)
        return false;
    return play_pull(applier) && !play_needs_hiding(applier) && !play_needs_lock(applier);
}

static void fiber_main(void *context)
{
    struct gf_applier *applier = context;

    applier->replay.has_waited = false;
    applier->replay.offer.has_all =
        applier->lock == LOCK_HELD && applier->claim.partitions == applier->worker->owned;
    do {
        play_run(applier);
        applier->has_play = false;
    } while (may_go_on(applier));
}

/* ---- locks ----------------------------------------------------------------------------------- */

static void lock_granted(struct gf_claim *claim)
{
    struct gf_applier *applier = gf_container(claim, struct gf_applier, claim);

    applier->lock = LOCK_HELD;
    applier_wake(applier);
}

static void claim_init(struct gf_applier *applier)
{
    applier->claim = (struct gf_claim){
        .partitions = &applier->play.group, .count = 1, .holds = true, .granted = lock_granted};
}

/* Each wait costs a turn. Among many readers, one entry per turn would fall behind for ever. */
static void lock_ask(struct gf_applier *applier)
{
    struct gf_worker *worker = applier->worker;

    claim_init(applier);
    if (++applier->waits > WAITS_MAX) {
        applier->claim.partitions = worker->owned;
        applier->claim.count = worker->owned_count;
    }
    applier->lock = LOCK_WANTED;
    if (gf_locks_claim(&worker->locks, &applier->claim))
        lock_granted(&applier->claim);
}

/* The partition was free when the entry began, and nothing else has run since. */
static void lock_keep(struct gf_applier *applier)
{
    if (applier->lock == LOCK_HELD || !has_readers(applier))
        return;
    claim_init(applier);
    gf_locks_take(&applier->worker->locks, &applier->claim);
    applier->lock = LOCK_HELD;
}

/* Not on the fiber, because the commands that have waited run in here. */
static void lock_drop(struct gf_applier *applier)
{
    enum lock_state lock = applier->lock;

    applier->lock = LOCK_NONE;
    if (lock == LOCK_HELD)
        gf_locks_release(&applier->worker->locks, &applier->claim);
    else if (lock == LOCK_WANTED)
        gf_locks_cancel(&applier->worker->locks, &applier->claim);
}

/* ---- one turn -------------------------------------------------------------------------------- */

/* While entries wait, they get half of the core's time. */
static void slice_begin(struct gf_applier *applier)
{
    uint64_t now_ns = gf_core_clock_ns(applier->worker->core);
    uint64_t length_ns = SLICE_NS;

    if (applier->is_over && now_ns > applier->end_ns + SLICE_NS)
        length_ns = now_ns - applier->end_ns;
    applier->end_ns = now_ns + (length_ns < SLICE_NS_MAX ? length_ns : SLICE_NS_MAX);
    applier->is_over = false;
}

static void slice_run(struct gf_applier *applier)
{
    struct gf_worker *worker = applier->worker;

    slice_begin(applier);
    if (!applier->fiber) {
        if (!gf_fiber_start(&applier->fibers, fiber_main, applier, &applier->fiber))
            fiber_main(applier); /* without pauses */
    } else if (gf_fiber_enter(&applier->fibers, applier->fiber)) {
        applier->fiber = NULL;
    }
    if (applier->fiber || applier->has_failed)
        lock_keep(applier);
    else
        lock_drop(applier);
    if (gf_extent_settle() || gf_reclaim_is_pending(worker->server))
        gf_background_poke(worker);
    if (has_used_its_share(worker)) {
        gf_maxmemory_check(worker);
        gf_overflow_look(worker, worker->durable.replicas);
    }
    if (!applier->is_dry || applier->is_hidden || has_news(worker))
        applier_wake(applier);
}

static void failure_handle(struct gf_applier *applier)
{
    struct gf_worker *worker = applier->worker;
    char *why = worker->replay.refused;
    bool is_repeated;

    if (!applier->is_hidden && !applier->has_left && has_readers(applier)) {
        set_hidden(applier, true);
        return;
    }
    if (applier->is_passed_over) {
        if (applier->has_left)
            applier->probation_ns =
                UINT64_MAX; /* for gf_apply_may_go_on: readers are not refused */
        applier->has_failed = applier->is_passed_over = false;
        lock_drop(applier);
        applier_wake(applier);
        return;
    }
    is_repeated = gf_core_clock_ns(worker->core) < applier->probation_ns;
    gf_log_line(GF_LOG_WARNING, "cluster: an entry of partition %u cannot be applied: %s (%s)",
                applier->play.group, why[0] ? why : "it is damaged", worker->replay.culprit);
    gf_log_line(GF_LOG_WARNING, "cluster: this node %s",
                is_repeated ? "asks its leader for a fresh copy"
                            : "builds its data again from its log");
    why[0] = worker->replay.culprit[0] = '\0';
    worker->counters.copy_differences++;
    applier->has_failed = false;
    applier->probation_ns = UINT64_MAX;
    if (is_repeated && !applier->has_left)
        gf_repair_fail(worker, applier->play.group, applier->play.index);
    lock_drop(applier);
    if (!is_repeated && !applier->has_left && !has_readers(applier))
        gf_replicas_rewind_group(worker->durable.replicas, applier->play.group);
    else if (!is_repeated && !applier->has_left)
        gf_replicas_rewind(worker->durable.replicas);
    applier_wake(applier);
}

static bool rebuild_is_done(const struct gf_applier *applier)
{
    const struct gf_worker *worker = applier->worker;

    if (applier->has_play && applier->play.kind != GF_PLAY_ENTRY)
        return false;
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        if (worker->replay.logs[worker->owned[i]].state != GF_REPLAY_WHOLE ||
            gf_repair_lacks_keys(worker, worker->owned[i]))
            return false;
    }
    return !gf_replicas_standing(worker->durable.replicas).is_loading;
}

/* Starts a round if there is something to tell. A rebuild passes through old passwords and
 * libraries, so only its result is shared. */
static bool news_tell(struct gf_applier *applier)
{
    struct gf_worker *worker = applier->worker;

    if (applier->is_hidden && !rebuild_is_done(applier)) {
        if (gf_timer_is_idle(&applier->look) && !worker->apply.is_broken &&
            worker->maxmemory.overflow.state != GF_OVERFLOW_HALTED)
            gf_timer_start(worker->core, &applier->look, REBUILD_LOOK_NS);
    } else if (worker->replay.has_news) {
        round_start(applier, (struct gf_fanout){.on_core = share_on_core, .done = share_done});
    } else if (gf_scrub_take_alarm(worker)) {
        round_start(applier, (struct gf_fanout){.on_core = alarm_on_core, .done = round_done});
    } else if (applier->is_hidden) {
        if (applier->probation_ns == UINT64_MAX)
            applier->probation_ns = gf_core_clock_ns(worker->core) + PROBATION_NS;
        set_hidden(applier, false);
    }
    return applier->is_in_round;
}

static void play_begin(struct gf_applier *applier)
{
    if (applier->is_dry) {
        applier->waits = 0;
        applier->is_over = false;
    }
    (void)play_pull(applier);
    if (news_tell(applier) || !applier->has_play)
        return;
    if (play_needs_hiding(applier))
        set_hidden(applier, true);
    else if (play_needs_lock(applier))
        lock_ask(applier);
    else
        slice_run(applier);
}

static void playable_done(struct gf_op *op, int result)
{
    struct gf_applier *applier = gf_container(op, struct gf_apply, playable)->applier;

    (void)result; /* always GF_OK */
    if (applier->is_paused || applier->is_in_round || applier->lock == LOCK_WANTED ||
        applier->replay.is_waiting)
        return;
    if (applier->fiber)
        slice_run(applier);
    else if (applier->has_failed)
        failure_handle(applier);
    else if (applier->has_left)
        return;
    else
        play_begin(applier);
}

static void look_fired(struct gf_timer *timer)
{
    applier_wake(gf_container(timer, struct gf_applier, look));
}

/* ---- start and end --------------------------------------------------------------------------- */

bool gf_apply_is_idle(const struct gf_worker *worker)
{
    const struct gf_applier *applier = worker->apply.applier;

    if (!applier)
        return true;
    if (applier->lock != LOCK_NONE || applier->fiber || applier->is_in_round)
        return false;
    return applier->has_left || (!applier->has_play && (applier->is_hidden || !has_news(worker)));
}

bool gf_apply_is_at(const struct gf_worker *worker, uint16_t partition)
{
    const struct gf_applier *applier = worker->apply.applier;

    return (applier->has_play || applier->has_failed) && applier->play.group == partition;
}

bool gf_apply_is_whole(const struct gf_worker *worker)
{
    const struct gf_applier *applier = worker->apply.applier;

    return applier && !applier->is_hidden && !applier->has_failed;
}

void gf_apply_pause(struct gf_worker *worker)
{
    GF_ASSERT(gf_apply_is_idle(worker));
    worker->apply.applier->is_paused = true;
}

void gf_apply_resume(struct gf_worker *worker)
{
    worker->apply.applier->is_paused = false;
    applier_wake(worker->apply.applier);
}

void gf_apply_start(struct gf_worker *worker)
{
    struct gf_applier *applier = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*applier));

    applier->worker = worker;
    applier->replay = (struct gf_replay_fiber){.pace = {.left = LOOK_ELEMENTS, .pause = pace_pause},
                                               .stack = &applier->fiber,
                                               .wake = &worker->apply.playable};
    applier->look.fired = look_fired;
    gf_fibers_init(&applier->fibers);
    worker->apply.applier = applier;
    worker->apply.playable.done = playable_done;
    gf_replay_init(&worker->replay, worker);
    worker->replay.pace = &applier->replay.pace;
    worker->replay.skips_keys = worker->settings.cluster_witness;
    worker->replay.safe = UINT64_MAX; /* what is committed counts, whatever its epoch */
    worker->replay.compares = !worker->settings.cluster_witness;
    gf_salvage_start(worker);
    if (!worker->replay.salvage)
        gf_quarantine_start(&worker->replay, gf_repair_guard);
    gf_repair_start(worker);
    gf_disputes_start(worker);
    gf_scrub_start(worker);
}

void gf_apply_leave(struct gf_worker *worker)
{
    struct gf_applier *applier = worker->apply.applier;

    if (!applier)
        return;
    applier->has_left = true;
    gf_timer_stop(worker->core, &applier->look);
    if (!applier->fiber && !applier->has_failed)
        lock_drop(applier);
}

bool gf_apply_may_go_on(const struct gf_worker *worker)
{
    return gf_apply_is_whole(worker) && worker->apply.applier->probation_ns != UINT64_MAX &&
           !worker->apply.is_broken && !worker->replay.has_news;
}

void gf_apply_go_on(struct gf_worker *worker)
{
    GF_ASSERT(gf_apply_is_idle(worker));
    GF_ASSERT(gf_apply_may_go_on(worker));
    worker->apply.applier->has_left = false;
    applier_wake(worker->apply.applier);
}

void gf_apply_stop(struct gf_worker *worker)
{
    struct gf_applier *applier = worker->apply.applier;

    if (!applier)
        return;
    gf_timer_stop(worker->core, &applier->look);
    gf_core_defer_cancel(worker->core, &worker->apply.playable);
    gf_fibers_deinit(&applier->fibers);
    gf_scrub_stop(worker);
    gf_disputes_stop(worker);
    gf_repair_stop(worker);
    gf_replay_deinit(&worker->replay);
    gf_free(GF_MEMORY_OTHER, applier);
    worker->apply.applier = NULL;
}
