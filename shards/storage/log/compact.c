/* Rewrites partitions in slices, with rests between them. See compact.h. */
#include "shards/storage/log/compact.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "modules/keyspace/keyspace.h"
#include "raft/journal.h"
#include "raft/replicas.h"
#include "raft/spread.h"
#include "shards/base/stats/bounds.h"
#include "shards/server.h"
#include "shards/storage/cold/cold.h"
#include "shards/storage/cold/fetch.h"
#include "shards/storage/log/compact_keys.h"
#include "shards/storage/log/compact_resume.h"
#include "shards/storage/log/compact_room.h"
#include "shards/storage/log/promise.h"
#include "shards/storage/log/record.h"
#include "shards/worker.h"

#define SLICE_NS 50000u               /* of one turn */
#define LATE_SLICE_NS 200000u         /* ... when there is no time to lose */
#define SHARE 4u                      /* one in so many of a core's time, while others use it */
#define WAITING_SIZE_MAX (1u << 20)   /* bytes for the disk: then the disk's turn comes first */
#define WAITING_SIZE_MIN (128u << 10) /* ... under a small maxmemory */
#define COPIED_PART 256u              /* of that */
#define PRESSED_SIZE_MAX (8u << 20)   /* ... while writers are about to outrun the round */
#define EPOCH_LOOK_NS 1000000u        /* between two looks at whether an epoch is safe */
#define EXEC_LOOK_NS 1000000u         /* ... whether staged libraries count */
#define FLOW_LOOK_NS 1000000u         /* ... and at whether a slow follower allows more */
#define FLOW_YIELD_NS 20000000u       /* ... if writers may go first: they look twice as often */

/* Who decides when a partition is rewritten. */
struct schedule {
    /* The core rewrites all of its partitions in a round, and then releases its old files. */
    bool has_rounds;
    uint16_t (*next)(const struct gf_worker *worker);
    void (*tick)(struct gf_worker *worker);    /* only with copies */
    void (*hurry)(struct gf_worker *worker);   /* the next tick may be too late; may be NULL */
    void (*request)(struct gf_worker *worker); /* of all partitions */
    void (*refused)(struct gf_claim *claim, enum gf_claim_refusal why); /* NULL: it waits on */
};

static const struct schedule *schedule_of(const struct gf_worker *worker);

static void compact_defer(struct gf_worker *worker)
{
    gf_core_defer_once(worker->core, GF_PHASE_WORK, &worker->compact.op);
}

/* The partition whose beginning is the oldest. */
static uint16_t round_next(const struct gf_worker *worker)
{
    const uint64_t *marks = worker->compact.marks;
    uint16_t oldest = worker->owned[0];

    for (uint32_t i = 1; i < worker->owned_count; i++) {
        if (marks[worker->owned[i]] < marks[oldest])
            oldest = worker->owned[i];
    }
    return oldest;
}

static void log_rewrite(struct gf_worker *worker, const char *event)
{
    if (schedule_of(worker)->has_rounds)
        gf_incident_log(worker, GF_INCIDENT_REWRITE, "rewrite %s: this core's log has %.1f MiB",
                        event, (double)gf_journal_size(worker->durable.journal) / (1 << 20));
}

static void libraries_write(struct gf_worker *worker)
{
    uint64_t start = gf_journal_appended(worker->durable.journal);

    worker->library_hooks->rewrite(worker);
    worker->compact.written += gf_journal_appended(worker->durable.journal) - start;
}

static void partition_begin(struct gf_worker *worker, uint16_t partition)
{
    struct gf_compact *compact = &worker->compact;

    compact->active = true;
    compact->partition = partition;
    compact->walk = (struct gf_entry_walk){0};
    compact->is_in_pieces = false;
    compact->mark = gf_journal_begin_anew(worker->durable.journal, partition);
    if (!compact->is_running) {
        compact->first_mark = compact->mark;
        gf_compact_measure_begin(worker);
        log_rewrite(worker, compact->asked ? "begins on request" : "begins");
    }
    compact->data_before = compact->data;
    compact->before = compact->written;
    compact->pieces = 0;
    compact->pieces_data = 0;
    gf_record_anew(worker, partition);
    if (worker->durable.replicas)
        gf_promise_restate(worker, partition);
    if (partition == GF_LIBRARIES_PARTITION && worker->layout.logs_shared_state)
        libraries_write(worker);
}

static void partition_end(struct gf_worker *worker)
{
    struct gf_compact *compact = &worker->compact;

    gf_record_written(worker, compact->partition);
    gf_journal_end_anew(worker->durable.journal, compact->partition);
    compact->active = false;
    compact->marks[compact->partition] = compact->mark;
    if (compact->written - compact->before > compact->most)
        compact->most = compact->written - compact->before;
    if (++compact->rounds % gf_compact_round_length(worker) != 0)
        return;
    compact->last_mark = compact->mark;
    compact->keys = compact->written;
    compact->written = 0;
}

/* What BGSAVE asked for is on the disk, and no start will read what was before. */
static void compact_asked(struct gf_worker *worker)
{
    struct gf_server *server = worker->server;
    int64_t took_ms = (int64_t)(gf_core_now_ms(worker->core) - atomic_load(&server->saving_ms));

    worker->compact.asked = false;
    gf_stats_saved(worker);
    if (atomic_fetch_sub(&server->saving, 1) > 1)
        return;
    atomic_store(&server->saving_took_s, took_ms / 1000);
    gf_durable_saved(worker);
}

/* The disk has what was written anew: not before that is what came before it superfluous. */
static void partitions_release(struct gf_worker *worker)
{
    if (worker->durable.replicas)
        return; /* they release by themselves */
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        uint16_t partition = worker->owned[i];

        if (worker->compact.marks[partition] != 0)
            gf_journal_release(worker->durable.journal, partition,
                               worker->compact.marks[partition]);
    }
    gf_journal_trim(worker->durable.journal);
}

/* A round that was asked for, or is to remove a long command, begins with a file: then all that is
 * old goes. Returns false: what is old has to be on the disk first. */
static bool file_begin(struct gf_worker *worker)
{
    struct gf_compact *compact = &worker->compact;
    bool rolls = (compact->asked || gf_compact_has_long_command(worker)) &&
                 !gf_compact_is_scarce(worker) && schedule_of(worker)->has_rounds &&
                 gf_compact_partitions_left(worker) == worker->owned_count;

    if (rolls && !compact->rolls) {
        compact->rolls = true;
        return false;
    }
    if (rolls)
        gf_journal_roll(worker->durable.journal);
    compact->rolls = false;
    return true;
}

enum step {
    STEP_GO,      /* there is more                         */
    STEP_NOTHING, /* it is small enough, or does not fit   */
    STEP_DISK,    /* the disk has to catch up              */
    STEP_BEGIN,   /* ... with what is old                  */
    STEP_END,     /* ... and to have all that was written  */
    STEP_LOCK,    /* a command has the key that is next    */
    STEP_EXEC,    /* ... or has staged libraries           */
    STEP_FETCH,   /* the next values are being read        */
    STEP_EXTENTS, /* ... or the next blocks of a long value */
};

static bool round_is_over(const struct gf_worker *worker)
{
    return !worker->compact.active && worker->compact.rounds % gf_compact_round_length(worker) == 0;
}

/* Some file holds nothing that a partition needs, once the disk has what was written. */
static bool file_can_go(const struct gf_worker *worker)
{
    uint64_t oldest = worker->compact.marks[schedule_of(worker)->next(worker)];

    return gf_journal_before(worker->durable.journal, oldest) > 0;
}

/* With spread copies, each node holds what all leaders' rounds write at once. */
static uint64_t unpressed_limit(const struct gf_worker *worker)
{
    uint64_t size = worker->settings.maxmemory / COPIED_PART / worker->core->count;

    if (worker->settings.maxmemory == 0 || !worker->layout.mixes_leaders)
        return WAITING_SIZE_MAX;
    return gf_lesser(WAITING_SIZE_MAX, size > WAITING_SIZE_MIN ? size : WAITING_SIZE_MIN);
}

/* Writers share the limit on what waits for the disk, so the round leaves them a part of it. */
static uint64_t waiting_limit(const struct gf_worker *worker)
{
    uint64_t size = worker->durable.waiting_max / 4 * 3, least = unpressed_limit(worker);

    if (size < least || !gf_compact_is_pressed(worker))
        return least;
    return size < PRESSED_SIZE_MAX ? size : PRESSED_SIZE_MAX;
}

static enum step compact_step(struct gf_worker *worker)
{
    struct gf_compact *compact = &worker->compact;
    uint64_t stop;

    if (!compact->is_running) /* another core may just have claimed the room */
        gf_compact_measure(worker);
    if (!gf_compact_may_write(worker))
        return STEP_NOTHING;
    if (!compact->active) {
        if ((worker->attention & GF_ATTENTION_LIBRARIES) &&
            schedule_of(worker)->next(worker) == GF_LIBRARIES_PARTITION)
            return STEP_EXEC;
        if (!file_begin(worker))
            return STEP_BEGIN;
        partition_begin(worker, schedule_of(worker)->next(worker));
        compact->wanted -= compact->wanted > 0;
    }
    /* One slice for each batch at least: what waits may be that of clients. */
    if (!compact->has_waited && gf_journal_waiting(worker->durable.journal) > waiting_limit(worker))
        return STEP_DISK;
    if (compact->is_in_pieces && gf_cold_rewrite_awaits_extents(worker))
        return STEP_EXTENTS;
    stop = gf_compact_keys_stop(worker);
    if (stop == compact->walk.cursor)
        return STEP_LOCK;
    compact->has_waited = false;
    if (gf_compact_keys_write(worker, stop)) {
        gf_journal_end_if_long(worker->durable.journal, compact->partition);
        return gf_compact_keys_are_fetching(worker) ? STEP_FETCH : STEP_GO;
    }
    partition_end(worker);
    gf_journal_end_if_long(worker->durable.journal, compact->partition);
    return round_is_over(worker) || file_can_go(worker) ? STEP_END : STEP_GO;
}

/* The rewrite contains this core's latest writes. They must count before the files go that could
 * tell them apart. A later epoch may be waiting for the room of those very files. */
static bool waits_for_epoch(struct gf_worker *worker)
{
    struct gf_compact *compact = &worker->compact;

    if (compact->epoch == 0)
        compact->epoch = worker->epoch.tied;
    if (!gf_epochs_are_safe(worker, compact->epoch) || gf_epochs_need_old_files(worker)) {
        gf_epochs_close(worker);
        gf_timer_start(worker->core, &compact->tied, EPOCH_LOOK_NS);
        return true;
    }
    compact->epoch = 0;
    return false;
}

static void compact_settled(struct gf_worker *worker, struct gf_settle *settle)
{
    struct gf_compact *compact = &worker->compact;
    const struct gf_journal *journal = worker->durable.journal;

    if (compact->rolls) {
        compact_defer(worker);
        return;
    }
    if (!compact->active && !compact->released && schedule_of(worker)->has_rounds) {
        uint64_t start = gf_journal_appended(journal);

        if (waits_for_epoch(worker))
            return;
        partitions_release(worker);
        compact->released = true;
        if (round_is_over(worker) || !compact->has_listed) /* else the last list stays */
            gf_record_joints(worker, compact->partition);
        compact->has_listed = true;
        if (round_is_over(worker))
            gf_compact_measure_keys(worker);
        gf_record_safe(worker, compact->partition);
        gf_record_written(worker, compact->partition); /* said twice: files go with a write */
        compact->own += gf_journal_appended(journal) - start;
        settle->position = gf_journal_position(journal);
        if (gf_durable_wait(worker, settle))
            return;
    }
    if (round_is_over(worker)) {
        gf_compact_measure_log(worker);
        log_rewrite(worker, "is done");
    }
    if (round_is_over(worker) && compact->asked && compact->wanted == 0 &&
        schedule_of(worker)->has_rounds)
        compact_asked(worker);
    compact->released = false;
    compact->has_waited = true;
    compact_defer(worker);
}

static bool waits_for_follower(struct gf_worker *worker)
{
    if (!gf_journal_outruns_follower(worker->durable.journal))
        return false;
    gf_timer_start(worker->core, &worker->compact.rest,
                   gf_compact_is_pressed(worker) ? FLOW_LOOK_NS : FLOW_YIELD_NS);
    return true;
}

/* Another slice: at once when nobody else has wanted the core meanwhile, or there is no time to
 * lose. */
static void compact_go_on(struct gf_worker *worker, bool is_late)
{
    struct gf_compact *compact = &worker->compact;
    uint64_t commands = worker->counters.commands_processed + worker->core->visits_count;

    if (waits_for_follower(worker))
        return;
    if (commands == compact->commands || is_late)
        compact_defer(worker);
    else /* counted from the turn's beginning, as the slice is */
        gf_timer_start(worker->core, &compact->rest, SHARE * SLICE_NS);
    compact->commands = commands;
}

static void compact_granted(struct gf_claim *claim)
{
    struct gf_compact *compact = gf_container(claim, struct gf_compact, claim);

    if (compact->active) /* not stopped meanwhile; now, before the next in line has the key */
        compact->op.done(&compact->op, GF_OK);
}

static void compact_refused(struct gf_claim *claim, enum gf_claim_refusal why)
{
    struct gf_worker *worker = gf_container(claim, struct gf_worker, compact.claim);

    (void)why;
    gf_compact_leave_partition(worker, worker->compact.partition);
}

static void compact_queue(struct gf_worker *worker)
{
    struct gf_compact *compact = &worker->compact;
    bool is_free;

    compact->claim = (struct gf_claim){
        .partitions = &compact->partition,
        .hashes = &compact->claimed,
        .count = 1,
        .reads = true,
        .granted = compact_granted,
        .refused = schedule_of(worker)->refused,
    };
    is_free = gf_locks_claim(&worker->locks, &compact->claim);
    GF_ASSERT(!is_free);
}

static void compact_done(struct gf_op *op, int result)
{
    struct gf_compact *compact = gf_container(op, struct gf_compact, op);
    struct gf_worker *worker = gf_container(compact, struct gf_worker, compact);
    bool is_late = gf_compact_is_late(worker);
    uint64_t end_ns = gf_core_clock_ns(worker->core) + (is_late ? LATE_SLICE_NS : SLICE_NS);
    uint64_t start = gf_journal_appended(worker->durable.journal);
    enum step step;

    (void)result; /* always GF_OK */
    gf_cold_set_rewriting(worker, true);
    do {
        step = compact_step(worker);
    } while (step == STEP_GO && worker->settings.command_slice_elements == 0 &&
             gf_core_clock_ns(worker->core) < end_ns);
    gf_cold_set_rewriting(worker, false);
    compact->own += gf_journal_appended(worker->durable.journal) - start;
    if (step == STEP_GO) {
        compact_go_on(worker, is_late);
        return;
    }
    /* To catch up, it needs the batch that it is writing; meanwhile the next one is collected. */
    compact->settle.position = step == STEP_DISK ? gf_journal_settled(worker->durable.journal) + 1
                                                 : gf_journal_position(worker->durable.journal);
    if (step == STEP_LOCK)
        compact_queue(worker);
    else if (step == STEP_EXEC)
        gf_timer_start(worker->core, &compact->rest, EXEC_LOOK_NS);
    else if (step == STEP_EXTENTS)
        gf_timer_start(worker->core, &compact->rest, GF_COLD_LOOK_NS);
    else if (step != STEP_NOTHING && step != STEP_FETCH &&
             !gf_durable_wait(worker, &compact->settle))
        compact_settled(worker, &compact->settle);
    gf_durable_look(worker);
}

static void compact_fetched(struct gf_fetch *fetch)
{
    struct gf_worker *worker = gf_worker_of(gf_core_here());

    GF_ASSERT(fetch == gf_cold_rewrite_fetch(worker));
    compact_go_on(worker, true); /* the reads were its rest */
}

static void compact_rested(struct gf_timer *timer)
{
    struct gf_compact *compact = gf_container(timer, struct gf_compact, rest);
    struct gf_worker *worker = gf_container(compact, struct gf_worker, compact);

    if (!waits_for_follower(worker))
        compact_defer(worker);
}

static void compact_epoch_look(struct gf_timer *timer)
{
    struct gf_compact *compact = gf_container(timer, struct gf_compact, tied);

    compact_settled(gf_container(compact, struct gf_worker, compact), &compact->settle);
}

void gf_compact_restart(struct gf_worker *worker, uint16_t partition)
{
    struct gf_compact *compact = &worker->compact;
    uint64_t start;

    if (!gf_compact_is_writing(compact, partition))
        return;
    start = gf_journal_appended(worker->durable.journal);
    gf_compact_lose(compact, compact->written - compact->before,
                    compact->data - compact->data_before);
    partition_begin(worker, partition);
    compact->own += gf_journal_appended(worker->durable.journal) - start;
}

void gf_compact_leave_partition(struct gf_worker *worker, uint16_t partition)
{
    struct gf_compact *compact = &worker->compact;

    if (!gf_compact_is_writing(compact, partition))
        return;
    gf_compact_keys_abandon(worker);
    compact->active = compact->is_running = false;
    compact->written = 0;
    if (!gf_link_is_free(&compact->claim.link))
        gf_locks_cancel(&worker->locks, &compact->claim);
}

static bool compact_is_idle(const struct gf_compact *compact)
{
    return !gf_op_is_deferred(&compact->op) && gf_link_is_free(&compact->settle.link) &&
           gf_link_is_free(&compact->claim.link) && gf_timer_is_idle(&compact->rest) &&
           gf_timer_is_idle(&compact->tied) &&
           !gf_compact_keys_are_fetching(gf_container(compact, struct gf_worker, compact));
}

void gf_compact_look(struct gf_worker *worker)
{
    if (worker->durable.replicas) {
        bool needs_files = worker->record.on && gf_compact_needs_old_files(worker);

        gf_replicas_need_room(worker->durable.replicas, needs_files);
        if (needs_files && schedule_of(worker)->hurry)
            schedule_of(worker)->hurry(worker);
    }
    if (worker->record.on && compact_is_idle(&worker->compact) && gf_compact_may_write(worker))
        compact_defer(worker);
}

static void round_tick(struct gf_worker *worker)
{
    struct gf_replicas *replicas = worker->durable.replicas;

    if (!worker->record.on && gf_compact_is_overdue(worker))
        gf_replicas_ask_rewrite(replicas);
    if (gf_replicas_rewrite_asked(replicas) && worker->record.on && round_is_over(worker) &&
        compact_is_idle(&worker->compact))
        worker->compact.wanted = worker->owned_count;
}

static void round_request(struct gf_worker *worker)
{
    /* One that runs already is enough, and ends with all of them. */
    worker->compact.wanted = (uint32_t)gf_compact_partitions_left(worker) - worker->compact.active;
    if (worker->compact.is_running && worker->compact.is_resumed) /* that keeps older entries */
        worker->compact.wanted += worker->owned_count;
    if (compact_is_idle(&worker->compact))
        compact_defer(worker);
}

static uint16_t groups_next(const struct gf_worker *worker)
{
    return (uint16_t)gf_compact_asked_partition(worker);
}

static void groups_tick(struct gf_worker *worker)
{
    struct gf_replicas *replicas = worker->durable.replicas;
    uint64_t old_size = gf_compact_old_size(worker);

    gf_groups_ask_rewrites(replicas, old_size);
    if (old_size > 0)
        gf_groups_carry(replicas, gf_compact_room_for_round(worker));
    if (worker->compact.asked && round_is_over(worker) && !gf_compact_may_write(worker))
        compact_asked(worker);
}

static void groups_hurry(struct gf_worker *worker)
{
    const struct gf_compact *compact = &worker->compact;

    if (compact->asking_ns == 0 && compact->log_size != gf_journal_size(worker->durable.journal))
        gf_groups_ask_rewrites(worker->durable.replicas, gf_compact_old_size(worker));
}

static void groups_request(struct gf_worker *worker)
{
    gf_groups_ask_rewrites(worker->durable.replicas, UINT64_MAX);
}

/* A core that leads only some of the partitions in its log cannot rewrite them all. Each group
 * then asks its own leader. */
static const struct schedule *schedule_of(const struct gf_worker *worker)
{
    static const struct schedule in_rounds = {
        .has_rounds = true, .next = round_next, .tick = round_tick, .request = round_request};
    static const struct schedule by_groups = {.next = groups_next,
                                              .tick = groups_tick,
                                              .hurry = groups_hurry,
                                              .request = groups_request,
                                              .refused = compact_refused};

    return worker->layout.mixes_leaders ? &by_groups : &in_rounds;
}

void gf_compact_tick(struct gf_worker *worker)
{
    if (worker->durable.replicas)
        schedule_of(worker)->tick(worker);
}

/* Starts the figures that INFO shows of a save. */
static void save_begin(struct gf_worker *worker)
{
    struct gf_compact *compact = &worker->compact;

    if (atomic_fetch_add(&worker->server->saving, 1) == 0)
        atomic_store(&worker->server->saving_ms, gf_core_now_ms(worker->core));
    compact->save_keys_written = 0;
    compact->save_keys_total = 0;
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        const struct gf_partition *partition = worker->partitions[worker->owned[i]];

        if (partition->owner != worker->core->id)
            continue;
        for (uint32_t db = 0; db < partition->databases_count; db++) {
            if (partition->databases[db])
                compact->save_keys_total += gf_keyspace_count(partition->databases[db]);
        }
    }
}

void gf_compact_now(struct gf_worker *worker)
{
    if (!worker->record.on)
        return;
    if (!worker->compact.asked)
        save_begin(worker);
    worker->compact.asked = true;
    schedule_of(worker)->request(worker);
}

bool gf_compact_cancel(struct gf_worker *worker)
{
    struct gf_compact *compact = &worker->compact;

    if (!compact->asked || worker->loading.moves)
        return false;
    compact->asked = false;
    if (!compact->rolls) /* else the round only waits for its new file */
        compact->wanted = 0;
    atomic_fetch_sub(&worker->server->saving, 1);
    return true;
}

void gf_compact_start(struct gf_worker *worker)
{
    struct gf_compact *compact = &worker->compact;

    compact->op.done = compact_done;
    compact->base = gf_journal_size(worker->durable.journal);
    compact->settle.done = compact_settled;
    compact->rest.fired = compact_rested;
    compact->tied.fired = compact_epoch_look;
    if (worker->cold)
        gf_cold_rewrite_fetch(worker)->done = compact_fetched;
    compact->marks = gf_alloc_zero(GF_MEMORY_OTHER, worker->server->router.partitions_count *
                                                        sizeof(*compact->marks));
    gf_compact_measure_start(worker);
    if (schedule_of(worker)->has_rounds)
        gf_compact_resume(worker);
    gf_compact_measure(worker);
    if (!compact->is_running || !round_is_over(worker))
        return;
    compact->partition = worker->owned[0]; /* only the old files are left to be released */
    gf_timer_start(worker->core, &compact->tied, EPOCH_LOOK_NS);
}

void gf_compact_stop(struct gf_worker *worker)
{
    struct gf_compact *compact = &worker->compact;

    gf_core_defer_cancel(worker->core, &compact->op);
    gf_timer_stop(worker->core, &compact->rest);
    gf_timer_stop(worker->core, &compact->tied);
    gf_durable_cancel(&compact->settle);
    gf_compact_keys_abandon(worker);
    gf_free(GF_MEMORY_OTHER, compact->marks);
    compact->marks = NULL;
    compact->active = false;
    if (!worker->durable.replicas)
        return;
    /* The node may lead again. A rewrite belongs to the office in which it began. */
    if (!gf_link_is_free(&compact->claim.link))
        gf_locks_cancel(&worker->locks, &compact->claim);
    atomic_fetch_sub(&worker->server->saving, compact->asked);
    *compact = (struct gf_compact){.misbooked = compact->misbooked, .ratio = compact->ratio};
    gf_compact_measure(worker);
}
