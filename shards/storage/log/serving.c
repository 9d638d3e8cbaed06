/* Passes partitions between the applier and the requests. See serving.h. */
#include "shards/storage/log/serving.h"

#include "core/alloc.h"
#include "raft/spread.h"
#include "shards/base/partitions/hidden.h"
#include "shards/server.h"
#include "shards/storage/log/ahead.h"
#include "shards/storage/log/cut.h"
#include "shards/storage/log/open_joints.h"
#include "shards/storage/log/repair.h"
#include "shards/storage/log/replay_joint.h"
#include "shards/storage/log/replay_pieces.h"
#include "shards/storage/log/salvage.h"
#include "shards/storage/memory/eviction.h"
#include "shards/storage/memory/expiry.h"
#include "shards/worker.h"

static struct gf_serving_partition *serving_of(const struct gf_worker *worker, uint16_t partition)
{
    return &worker->durable.serving->partitions[partition];
}

static void keys_exchange(struct gf_worker *worker, uint16_t id)
{
    struct gf_partition *sides[] = {worker->partitions[id], worker->replay.partitions[id]};
    struct gf_keyspace **databases = sides[0]->databases;
    struct gf_strict strict = sides[0]->strict;

    sides[0]->strict = sides[1]->strict;
    sides[1]->strict = strict;
    sides[0]->databases = sides[1]->databases;
    sides[1]->databases = databases;
    for (size_t i = 0; i < GF_COUNT(sides); i++) {
        for (uint32_t db = 0; db < sides[i]->databases_count; db++) {
            if (sides[i]->databases[db])
                gf_keyspace_set_context(sides[i]->databases[db], &sides[i]->context);
        }
    }
}

static void journal_open(struct gf_worker *worker)
{
    struct gf_serving *serving = worker->durable.serving;

    GF_ASSERT(serving->mode == GF_SERVING_FOLLOWING);
    GF_ASSERT(worker->record.on);
    serving->mode = GF_SERVING_OPEN;
    serving->first_joint = atomic_load(&worker->server->next_joint);
    worker->durable.promise = (struct gf_promise){0};
    gf_journal_serve(worker->durable.journal);
}

/* An abandoned journal counts batches as settled that no majority has. */
static struct gf_serving_commit commit_of(const struct gf_worker *worker)
{
    const struct gf_durable *durable = &worker->durable;

    if (durable->serving->mode >= GF_SERVING_FROZEN)
        return durable->serving->frozen;
    return (struct gf_serving_commit){durable->settled, durable->promise.committed_ms};
}

/* The first entries of a new leader clear up after the last one. */
static void partition_begin(struct gf_worker *worker, uint16_t partition)
{
    struct gf_serving_partition *it = serving_of(worker, partition);

    GF_ASSERT(worker->durable.serving->mode == GF_SERVING_OPEN);
    GF_ASSERT(it->state == GF_SERVING_FOLLOWED);
    it->state = GF_SERVING_SERVED;
    it->is_fresh = true;
    worker->durable.serving->served_count++;
    worker->durable.serving->promises[partition] = (struct gf_partition_promise){.is_served = true};
    it->position = gf_durable_written(worker);
    gf_replay_discard_drafts_of(worker, partition);
    gf_salvage_conclude_partition(worker, partition);
}

/* Its last entry has been appended. `freed_ms` is as of gf_ahead_take_freed_ms. */
static void partition_end(struct gf_worker *worker, uint16_t partition, uint64_t freed_ms)
{
    struct gf_serving_partition *it = serving_of(worker, partition);
    struct gf_serving_commit commit = commit_of(worker);
    bool is_covered = it->position <= commit.position && freed_ms <= commit.promised_ms;

    GF_ASSERT(it->state == GF_SERVING_SERVED);
    *it = (struct gf_serving_partition){.state = GF_SERVING_ENDING,
                                        .position = gf_durable_written(worker),
                                        .freed_ms = is_covered ? 0 : freed_ms};
    worker->durable.serving->served_count--;
    worker->durable.serving->may_be_ending = true;
    worker->durable.serving->promises[partition].is_served = false;
    gf_journal_flush(worker->durable.journal);
}

bool gf_serving_has_any(const struct gf_worker *worker)
{
    return worker->durable.serving->served_count > 0;
}

/* ---- all partitions at once ------------------------------------------------------------------ */

/* These steps take no locks. Of a partition that a reader has borrowed, they assume the worst. */
static uint64_t freed_take_ms(const struct gf_worker *worker, uint16_t partition)
{
    if (gf_locks_is_away(&worker->locks, partition))
        return UINT64_MAX;
    return gf_ahead_take_freed_ms(worker->partitions[partition]);
}

void gf_serving_begin_all(struct gf_worker *worker, bool sync)
{
    GF_ASSERT(!worker->layout.mixes_leaders);
    GF_ASSERT(!worker->replay.skips_keys);
    gf_apply_pause(worker);
    worker->durable.sync = sync;
    gf_record_start(worker);
    journal_open(worker);
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        uint16_t id = worker->owned[i];

        (void)freed_take_ms(worker, id);
        gf_outcomes_deinit(gf_replay_outcomes(&worker->replay, id)); /* no joint is open */
        partition_begin(worker, id);
    }
    gf_heat_tick(worker);
    gf_compact_start(worker);
}

void gf_serving_end_all(struct gf_worker *worker)
{
    struct gf_serving *serving = worker->durable.serving;

    GF_ASSERT(!worker->layout.mixes_leaders);
    GF_ASSERT(serving->mode == GF_SERVING_OPEN || serving->mode == GF_SERVING_ABANDONED);
    gf_heat_tick(worker);
    gf_promise_end(worker);
    gf_durable_end(worker);
    worker->durable.sync = false;
    for (uint32_t i = 0; i < worker->owned_count; i++)
        partition_end(worker, worker->owned[i], freed_take_ms(worker, worker->owned[i]));
    if (serving->mode == GF_SERVING_OPEN)
        serving->mode = GF_SERVING_CLOSED;
}

/* ---- one at a time --------------------------------------------------------------------------- */

bool gf_serving_is_applied(const struct gf_worker *worker, uint16_t partition)
{
    return serving_of(worker, partition)->state == GF_SERVING_FOLLOWED &&
           gf_group_standing(worker->durable.replicas, partition).may_serve &&
           !gf_apply_is_at(worker, partition) &&
           worker->replay.logs[partition].state == GF_REPLAY_WHOLE;
}

bool gf_serving_may_begin(struct gf_worker *worker, uint16_t partition)
{
    return gf_groups_are_steady(worker->durable.replicas) &&
           gf_serving_is_applied(worker, partition) && !gf_repair_bars_serving(worker, partition) &&
           gf_promise_is_reached(worker, partition);
}

/* A partition's last CLOCK divides the expiries between two leaders: the old one announces all up
 * to that time, and the new one none of those. */
static bool announces_expiry(const struct gf_worker *worker)
{
    return worker->settings.notify_keyspace_events[0] != '\0' &&
           !gf_source_clock_is_on(&worker->source_clock) &&
           (worker->events.events.wanted &
            (GF_EVENT_EXPIRED | GF_EVENT_HASH | GF_EVENT_SET | GF_EVENT_GENERIC));
}

void gf_serving_begin(struct gf_worker *worker, uint16_t partition)
{
    const struct gf_replay_log *log = &worker->replay.logs[partition];
    uint64_t announced_ms = gf_hidden_keeps_expired(worker, 0) ? log->expired_ms : log->promised_ms;

    /* An undecided part may still see a key that has expired. */
    if (announces_expiry(worker) && !gf_replay_first_aside(&worker->replay, partition))
        (void)gf_expiry_finish(worker->replay.partitions[partition], announced_ms);
    gf_cut_spoil(worker); /* its last server may not have held its writes */
    gf_group_serve(worker->durable.replicas, partition);
    keys_exchange(worker, partition);
    (void)gf_ahead_take_freed_ms(worker->partitions[partition]);
    worker->record.states[partition] = (struct gf_entry_state){0};
    gf_promise_extend(worker, partition);
    partition_begin(worker, partition);
}

/* Returns the last time that the partition has seen. */
static uint64_t expiry_end(struct gf_worker *worker, uint16_t partition)
{
    uint64_t last_ms = gf_core_clock_ms(worker->core);

    if (announces_expiry(worker) && worker->view.role != GF_ROLE_DEPOSED) {
        worker->counters.keys_expired += gf_expiry_finish(worker->partitions[partition], last_ms);
        gf_record_expired(worker, partition, last_ms);
    }
    return last_ms;
}

void gf_serving_end(struct gf_worker *worker, uint16_t partition)
{
    uint64_t last_ms = expiry_end(worker, partition);

    gf_compact_leave_partition(worker, partition);
    gf_promise_withdraw(worker, partition, last_ms);
    partition_end(worker, partition, gf_ahead_take_freed_ms(worker->partitions[partition]));
    keys_exchange(worker, partition);
}

bool gf_serving_look(struct gf_worker *worker)
{
    bool is_ending = false;

    gf_eviction_set_access(worker, worker->replay.partitions, worker->owned, worker->owned_count);
    if (!worker->durable.serving->may_be_ending)
        return false;
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        uint16_t id = worker->owned[i];
        struct gf_serving_partition *it = serving_of(worker, id);

        if (it->state == GF_SERVING_ENDING && it->position <= worker->durable.settled &&
            gf_groups_are_steady(worker->durable.replicas)) {
            it->state = GF_SERVING_FOLLOWED;
            gf_group_release(worker->durable.replicas, id);
        }
        is_ending |= it->state == GF_SERVING_ENDING;
    }
    worker->durable.serving->may_be_ending = is_ending;
    return is_ending;
}

struct gf_partition *gf_serving_followed(const struct gf_worker *worker, uint16_t partition)
{
    if (!worker->layout.mixes_leaders || !worker->durable.replicas ||
        serving_of(worker, partition)->state != GF_SERVING_FOLLOWED ||
        gf_apply_is_at(worker, partition))
        return NULL;
    return worker->replay.partitions[partition];
}

/* ---- the end of a tenure --------------------------------------------------------------------- */

void gf_serving_freeze(struct gf_worker *worker)
{
    struct gf_serving *serving = worker->durable.serving;

    if (serving->mode != GF_SERVING_OPEN && serving->mode != GF_SERVING_CLOSED)
        return;
    serving->frozen = commit_of(worker);
    serving->mode = GF_SERVING_FROZEN;
    worker->view.role = GF_ROLE_DEPOSED;
    gf_journal_freeze(worker->durable.journal);
}

void gf_serving_abandon(struct gf_worker *worker)
{
    GF_ASSERT(worker->view.role == GF_ROLE_DEPOSED);
    if (worker->durable.serving->mode != GF_SERVING_FROZEN)
        return;
    worker->durable.serving->mode = GF_SERVING_ABANDONED;
    gf_journal_abandon(worker->durable.journal);
}

static void partition_resign(struct gf_worker *worker, uint16_t partition, bool is_abandoned)
{
    struct gf_serving_partition *it = serving_of(worker, partition);

    GF_ASSERT(it->state != GF_SERVING_SERVED);
    if (is_abandoned && it->state == GF_SERVING_ENDING && it->freed_ms > 0)
        gf_replicas_rewind_group(worker->durable.replicas, partition);
    it->state = GF_SERVING_FOLLOWED;
}

void gf_serving_resign(struct gf_worker *worker)
{
    struct gf_serving *serving = worker->durable.serving;
    struct gf_journal *journal = worker->durable.journal;
    bool is_abandoned = serving->mode == GF_SERVING_ABANDONED;

    GF_ASSERT(serving->mode != GF_SERVING_FROZEN);
    if (!is_abandoned && serving->mode != GF_SERVING_CLOSED)
        return;
    gf_journal_flush(journal);
    if (is_abandoned && gf_journal_settled(journal) != gf_journal_position(journal))
        return;
    gf_journal_resign(journal);
    for (uint32_t i = 0; i < worker->owned_count; i++)
        partition_resign(worker, worker->owned[i], is_abandoned);
    serving->mode = GF_SERVING_FOLLOWING;
    if (worker->record.on) {
        worker->view.role = GF_ROLE_LEADER;
        journal_open(worker);
    } else {
        gf_apply_resume(worker);
    }
}

/* ---- joints ---------------------------------------------------------------------------------- */

/* Whoever asks about such a joint has taken one of its partitions, so this office is about to end.
 * Until then, a part may still be on its way between two cores. */
static bool is_of_this_office(const struct gf_worker *worker, uint64_t number)
{
    uint64_t first = worker->durable.serving->first_joint;

    return number - first < atomic_load(&worker->server->next_joint) - first;
}

enum gf_evidence gf_serving_evidence(struct gf_worker *worker, uint16_t partition, uint64_t number)
{
    bool is_followed = serving_of(worker, partition)->state == GF_SERVING_FOLLOWED;
    uint64_t position;

    if (!worker->durable.open || !gf_groups_are_steady(worker->durable.replicas) ||
        (is_followed && !gf_serving_is_applied(worker, partition)))
        return GF_EVIDENCE_LATER;
    if (gf_outcomes_have(gf_replay_outcomes(&worker->replay, partition), number))
        return GF_EVIDENCE_DONE;
    if (gf_replay_has_aside(&worker->replay, partition, number))
        return GF_EVIDENCE_PART;
    if (is_followed)
        return GF_EVIDENCE_NONE;
    position = gf_open_joints_position(worker, partition, number);
    if (position != 0)
        return position <= worker->durable.settled ? GF_EVIDENCE_PART : GF_EVIDENCE_LATER;
    return is_of_this_office(worker, number) ? GF_EVIDENCE_LATER : GF_EVIDENCE_NONE;
}

void gf_serving_age_outcomes(struct gf_worker *worker)
{
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        uint16_t id = worker->owned[i];
        struct gf_outcomes *outcomes = gf_replay_outcomes(&worker->replay, id);
        struct gf_serving_partition *it = serving_of(worker, id);

        if (it->state == GF_SERVING_SERVED && !it->is_fresh && outcomes->count > 0) {
            gf_cut_spoil(worker); /* another node's cut may lack a DONE that it forgets */
            gf_outcomes_age(outcomes);
            gf_record_outcome(worker, id, GF_ENTRY_FORGET, 0);
        }
        it->is_fresh = false;
    }
}

bool gf_serving_has_outcomes(struct gf_worker *worker, uint16_t partition)
{
    return gf_serving_has(worker->durable.serving, partition) &&
           gf_replay_outcomes(&worker->replay, partition)->count > 0;
}

/* ---- start and end --------------------------------------------------------------------------- */

void gf_serving_start(struct gf_worker *worker)
{
    uint32_t count = worker->server->router.partitions_count;
    size_t size =
        count * (sizeof(struct gf_serving_partition) + sizeof(struct gf_partition_promise));

    worker->durable.serving = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(struct gf_serving) + size);
    worker->durable.serving->promises = (void *)&worker->durable.serving->partitions[count];
}

void gf_serving_hide(struct gf_worker *worker)
{
    uint32_t count = worker->server->router.partitions_count;
    struct gf_partition **followed =
        (struct gf_partition **)gf_alloc_zero(GF_MEMORY_OTHER, count * sizeof(void *));

    GF_ASSERT(worker->durable.serving->mode == GF_SERVING_FOLLOWING);
    for (uint32_t i = 0; i < worker->owned_count; i++) {
        const struct gf_partition *served = worker->partitions[worker->owned[i]];
        struct gf_keyspace_context context = served->context;

        context.gone = NULL;
        context.purged = NULL;
        followed[served->id] = gf_alloc(GF_MEMORY_OTHER, sizeof(*served));
        gf_partition_init(followed[served->id], served->id, worker->core->id,
                          served->databases_count, &context, served->node_garbage);
    }
    worker->replay.partitions = followed;
    for (uint32_t i = 0; i < worker->owned_count; i++)
        keys_exchange(worker, worker->owned[i]);
}

void gf_serving_open(struct gf_worker *worker)
{
    GF_ASSERT(worker->layout.mixes_leaders);
    worker->durable.sync = worker->settings.durability == GF_DURABILITY_SYNC;
    gf_record_start(worker);
    journal_open(worker);
    gf_compact_start(worker);
}

static void hidden_free(struct gf_worker *worker)
{
    const struct gf_server *server = worker->server;

    for (uint32_t i = 0; i < worker->owned_count; i++) {
        struct gf_partition *followed = worker->replay.partitions[worker->owned[i]];

        if (!server->leaves_data || atomic_load(&server->restarts))
            gf_partition_deinit(followed);
        gf_free(GF_MEMORY_OTHER, followed);
    }
    gf_free(GF_MEMORY_OTHER, (void *)worker->replay.partitions);
    worker->replay.partitions = worker->partitions;
}

void gf_serving_stop(struct gf_worker *worker)
{
    if (worker->layout.mixes_leaders)
        hidden_free(worker);
    gf_free(GF_MEMORY_OTHER, worker->durable.serving);
    worker->durable.serving = NULL;
}
