/* The steps of a leg, on the core of its keys. See hold_leg.h. */
#include "shards/scripts/hold_leg.h"

#include "core/assert.h"
#include "core/core.h"
#include "modules/keyspace/heap.h"
#include "shards/map/detached.h"
#include "shards/map/message.h"
#include "shards/memory/background.h"
#include "shards/requests/joint_parts.h"
#include "shards/requests/loan.h"
#include "shards/scripts/scripts.h"
#include "shards/worker.h"

#define GRAB_EVERY_NS 500000u

static bool is_remote(const struct gf_hold_leg *leg)
{
    return leg->outgoing.to != leg->outgoing.message.home;
}

static void leg_finish(struct gf_worker *worker, struct gf_hold_leg *leg)
{
    if (is_remote(leg))
        gf_detached_return(worker, &leg->outgoing.message, GF_MESSAGE_HOLD_LEG);
    else
        gf_hold_leg_home(worker, leg);
}

static void leg_finish_wait(struct gf_worker *worker, struct gf_hold_leg *leg)
{
    gf_timer_stop(worker->core, &leg->timer);
    gf_detached_end(worker, &leg->outgoing.message);
    leg_finish(worker, leg);
}

/* ---- keys and partitions ------------------------------------------------------------------- */

static struct gf_claim keys_claim(const struct gf_hold_leg *leg, uint32_t from, uint32_t to)
{
    return (struct gf_claim){
        .partitions = leg->key_partitions + from,
        .hashes = leg->hashes + from,
        .count = to - from,
        .holds = true,
        .changes = true,
    };
}

static struct gf_claim partitions_claim(const uint16_t *partitions, uint32_t count)
{
    return (struct gf_claim){
        .partitions = partitions, .count = count, .holds = true, .takes = true};
}

static void partition_list(struct gf_hold_leg *leg, uint16_t id)
{
    if (leg->hold->partitions[id].listed)
        return;
    leg->hold->partitions[id].listed = true;
    leg->partitions[leg->partitions_count++] = id;
}

/* The locks hold the keys up to `count` for it. The first key in a partition keeps the expiry cycle
 * from removing what a running script still sees there. */
static void keys_locked(struct gf_worker *worker, struct gf_hold_leg *leg, uint32_t count)
{
    struct gf_hold *hold = leg->hold;

    for (; leg->keys_locked < count; leg->keys_locked++) {
        uint16_t id = leg->key_partitions[leg->keys_locked];

        partition_list(leg, id);
        if (hold->partitions[id].keys_locked++ == 0 && leg->step != GF_LEG_LOCK)
            gf_locks_backdate(&worker->locks, id, leg->hashes[leg->keys_locked],
                              hold->slice.now_ms);
    }
    leg->keys_had = count;
}

/* The locks hold its partitions from the index `from` on for it. */
static void partitions_taken(struct gf_worker *worker, struct gf_hold_leg *leg, uint32_t from)
{
    for (uint32_t i = from; i < leg->partitions_count; i++) {
        struct gf_hold_partition *partition = &leg->hold->partitions[leg->partitions[i]];

        partition->open =
            gf_locks_held(&worker->locks, leg->partitions[i]) == partition->keys_locked + 1;
    }
    if (is_remote(leg)) {
        if (!leg->taken)
            gf_heap_lend(worker->heap);
        gf_loan_begin(worker, leg->partitions + from, leg->partitions_count - from,
                      leg->outgoing.message.home);
    }
    leg->taken = true;
    leg->taken_us = worker->core->wall_us;
}

static void partitions_take(struct gf_worker *worker, struct gf_hold_leg *leg, uint32_t from)
{
    struct gf_claim claim = partitions_claim(leg->partitions + from, leg->partitions_count - from);

    if (claim.count == 0)
        return;
    gf_locks_take(&worker->locks, &claim);
    partitions_taken(worker, leg, from);
}

/* keep: the keys up to this index are locked before anybody else can have them. */
static void partitions_return(struct gf_worker *worker, struct gf_hold_leg *leg, uint32_t keep)
{
    struct gf_claim whole = partitions_claim(leg->partitions, leg->partitions_count);

    if (is_remote(leg)) {
        gf_heap_return(worker->heap);
        gf_loan_end(worker, leg->partitions, leg->partitions_count);
        if (leg->partitions_count > worker->owned_count / 2)
            gf_background_catch_up(worker);
    }
    leg->taken = false;
    if (keep > leg->keys_locked) {
        struct gf_claim keys = keys_claim(leg, leg->keys_locked, keep);

        gf_locks_keep_keys(&worker->locks, &whole, &keys);
        keys_locked(worker, leg, keep);
    } else {
        gf_locks_release(&worker->locks, &whole);
    }
}

/* Only partitions with locked keys stay on the list. */
static void partitions_sift(struct gf_hold_leg *leg)
{
    uint32_t count = leg->partitions_count;

    leg->partitions_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        struct gf_hold_partition *partition = &leg->hold->partitions[leg->partitions[i]];

        partition->open = false;
        partition->listed = false;
        if (partition->keys_locked > 0)
            partition_list(leg, leg->partitions[i]);
    }
}

/* ---- without waiting ----------------------------------------------------------------------- */

static bool key_is_free(const struct gf_locks *locks, const struct gf_hold_leg *leg, uint32_t i)
{
    struct gf_claim key = keys_claim(leg, i, i + 1);
    struct gf_claim partition = partitions_claim(&leg->key_partitions[i], 1);

    if (leg->hold->partitions[leg->key_partitions[i]].listed)
        return !gf_locks_has_holder(locks, leg->hashes[i]);
    return gf_locks_would(locks, &key) && gf_locks_would(locks, &partition);
}

bool gf_hold_leg_try(struct gf_worker *worker, struct gf_hold_leg *leg)
{
    uint32_t from = leg->partitions_count;

    GF_ASSERT(leg->taken || from == 0);
    for (uint32_t i = leg->keys_had; i < leg->keys_count && !gf_locks_idle(&worker->locks); i++) {
        if (!key_is_free(&worker->locks, leg, i))
            return false;
    }
    for (; leg->keys_had < leg->keys_count; leg->keys_had++)
        partition_list(leg, leg->key_partitions[leg->keys_had]);
    for (uint32_t i = 0; i < worker->owned_count && is_remote(leg) && leg->hold->wide; i++) {
        if (gf_locks_free(&worker->locks, worker->owned[i]))
            partition_list(leg, worker->owned[i]);
    }
    partitions_take(worker, leg, from);
    leg->taken_us = worker->core->wall_us;
    return true;
}

/* Of a paused hold. A leg that waits may have been granted its claim afterwards. */
static void leg_say_busy(struct gf_worker *worker, const struct gf_hold_leg *leg)
{
    enum gf_hold_verdict busy = leg->hold->busy;
    struct gf_claim held;

    if (busy == GF_HOLD_GO || leg->partitions_count == 0)
        return;
    held = leg->whole ? partitions_claim(leg->partitions, leg->partitions_count)
                      : keys_claim(leg, 0, leg->keys_locked);
    gf_locks_refuse(&worker->locks, &held,
                    busy == GF_HOLD_BUSY_SCRIPT ? GF_CLAIM_BUSY_SCRIPT : GF_CLAIM_BUSY_FUNCTION);
}

static void leg_pause(struct gf_worker *worker, struct gf_hold_leg *leg)
{
    if (!leg->pinned && (leg->whole || leg->keys_had > 0)) {
        leg->pinned = true;
        gf_heap_pin(worker->heap);
    }
    if (leg->taken && !leg->whole) {
        partitions_return(worker, leg, leg->keys_had);
        partitions_sift(leg);
    }
    leg_say_busy(worker, leg);
}

/* ---- waiting ------------------------------------------------------------------------------- */

static void claim_use(struct gf_worker *worker, struct gf_hold_leg *leg)
{
    if (leg->step == GF_LEG_TAKE) {
        partitions_taken(worker, leg, 0);
    } else if (leg->step == GF_LEG_GRAB_ALL) {
        for (uint32_t i = 0; i < worker->owned_count; i++)
            partition_list(leg, worker->owned[i]);
        partitions_take(worker, leg, 0);
        leg->whole = true;
    } else {
        keys_locked(worker, leg, leg->keys_count);
    }
}

static void claim_granted(struct gf_claim *claim)
{
    struct gf_hold_leg *leg = gf_container(claim, struct gf_hold_leg, claim);
    struct gf_worker *worker = gf_worker_of(gf_core_here());

    claim_use(worker, leg);
    leg_finish_wait(worker, leg);
}

static void claim_refused(struct gf_claim *claim, enum gf_claim_refusal refusal)
{
    static const enum gf_hold_verdict verdicts[] = {
        [GF_CLAIM_BACK_OFF] = GF_HOLD_RESTART,
        [GF_CLAIM_BUSY_SCRIPT] = GF_HOLD_BUSY_SCRIPT,
        [GF_CLAIM_BUSY_FUNCTION] = GF_HOLD_BUSY_FUNCTION,
    };
    struct gf_hold_leg *leg = gf_container(claim, struct gf_hold_leg, claim);

    leg->verdict = verdicts[refusal];
    leg_finish_wait(gf_worker_of(gf_core_here()), leg);
}

/* Takes what leg->claim wants if nobody else holds any of it. */
static bool claim_force(struct gf_worker *worker, struct gf_hold_leg *leg)
{
    const struct gf_claim *claim = &leg->claim;

    for (uint32_t i = 0; i < claim->count; i++) {
        uint16_t id = claim->partitions[i];

        if (claim->hashes
                ? gf_locks_key_is_held(&worker->locks, id, claim->hashes[i])
                : gf_locks_held(&worker->locks, id) > leg->hold->partitions[id].keys_locked)
            return false;
    }
    if (claim->holds)
        gf_locks_take(&worker->locks, claim);
    claim_use(worker, leg);
    return true;
}

/* The claim stays in its queue meanwhile, so that newcomers cannot starve it. */
static void grab_fired(struct gf_timer *timer)
{
    struct gf_hold_leg *leg = gf_container(timer, struct gf_hold_leg, timer);
    struct gf_worker *worker = gf_worker_of(gf_core_here());

    leg->verdict = atomic_load(&leg->hold->give_up);
    if (leg->verdict != GF_HOLD_GO || claim_force(worker, leg)) {
        gf_locks_cancel(&worker->locks, &leg->claim);
        leg_finish_wait(worker, leg);
    } else {
        gf_timer_start(worker->core, timer, GRAB_EVERY_NS);
        leg_say_busy(worker, leg);
        gf_locks_back_off(&worker->locks);
    }
    gf_waiters_after(worker);
}

/* Returns false: it waits. */
static bool leg_claim(struct gf_worker *worker, struct gf_hold_leg *leg)
{
    bool grabs = leg->step == GF_LEG_GRAB || leg->step == GF_LEG_GRAB_ALL;

    GF_ASSERT(!leg->taken);
    if (leg->step == GF_LEG_TAKE)
        leg->claim = partitions_claim(leg->partitions, leg->partitions_count);
    else if (leg->step == GF_LEG_GRAB_ALL)
        leg->claim = (struct gf_claim){.partitions = worker->owned, .count = worker->owned_count};
    else
        leg->claim = keys_claim(leg, leg->keys_had, leg->keys_count);
    leg->claim.granted = claim_granted;
    leg->claim.holds_elsewhere = leg->step == GF_LEG_LOCK && leg->holds_elsewhere;
    if (leg->step == GF_LEG_LOCK || (grabs && leg->hold->may_restart))
        leg->claim.refused = claim_refused;
    if (grabs && claim_force(worker, leg))
        return true;
    if (gf_locks_claim(&worker->locks, &leg->claim)) {
        claim_use(worker, leg);
        return true;
    }
    leg->timer.fired = grab_fired;
    if (grabs)
        gf_timer_start(worker->core, &leg->timer, GRAB_EVERY_NS);
    return false;
}

/* ---- the end ------------------------------------------------------------------------------- */

static void keep_settled(struct gf_worker *worker, struct gf_settle *settle)
{
    leg_finish_wait(worker, gf_container(settle, struct gf_hold_leg, settle));
}

/* Returns false: it waits. */
static bool leg_keep(struct gf_worker *worker, struct gf_hold_leg *leg)
{
    leg->logged = true;
    leg->settle = (struct gf_settle){
        .position = gf_joint_keep(worker, &leg->hold->joint, leg->staged), .done = keep_settled};
    return !gf_durable_wait(worker, &leg->settle);
}

/* With `sync`, the keys are released before the disk has their changes: readers wait for it. */
static void leg_mark_for_sync(struct gf_worker *worker, struct gf_hold_leg *leg)
{
    if (leg->whole && leg->staged)
        gf_durable_changed(worker, NULL);
    leg->position = leg->whole ? gf_durable_seen(worker) : 0;
    for (uint32_t i = 0; i < leg->keys_had; i++) {
        if (leg->staged)
            gf_durable_changed(worker, &leg->hashes[i]);
        if (leg->position < gf_durable_seen_key(worker, leg->hashes[i]))
            leg->position = gf_durable_seen_key(worker, leg->hashes[i]);
    }
}

static void leg_release(struct gf_worker *worker, struct gf_hold_leg *leg)
{
    if (leg->logged)
        gf_joint_done(worker, &leg->hold->joint, leg->staged);
    else if (leg->staged)
        (void)gf_joint_keep(worker, &leg->hold->joint, leg->staged);
    if (worker->durable.sync && !leg->logged)
        leg_mark_for_sync(worker, leg);
    if (leg->pinned)
        gf_heap_unpin(worker->heap);
    if (leg->taken)
        partitions_return(worker, leg, 0);
    if (leg->keys_locked > 0) {
        struct gf_claim keys = keys_claim(leg, 0, leg->keys_locked);

        gf_locks_release(&worker->locks, &keys);
    }
    while (leg->partitions_count > 0)
        leg->hold->partitions[leg->partitions[--leg->partitions_count]] =
            (struct gf_hold_partition){0};
    leg->keys_locked = 0;
    leg->keys_had = 0;
    leg->whole = false;
    leg->pinned = false;
    leg->logged = false;
}

void gf_hold_leg_arrive(struct gf_worker *worker, struct gf_hold_leg *leg)
{
    bool done = true;

    GF_ASSERT(leg->outgoing.to == worker->core->id);
    leg->verdict = GF_HOLD_GO;
    switch (leg->step) {
    case GF_LEG_REST:
        break;
    case GF_LEG_TRY:
        (void)gf_hold_leg_try(worker, leg); /* keys_had tells */
        break;
    case GF_LEG_LOCK:
    case GF_LEG_GRAB:
    case GF_LEG_GRAB_ALL:
    case GF_LEG_TAKE:
        done = leg_claim(worker, leg);
        break;
    case GF_LEG_PAUSE:
        leg_pause(worker, leg);
        break;
    case GF_LEG_BACK_OFF:
        leg_say_busy(worker, leg);
        gf_locks_back_off(&worker->locks);
        break;
    case GF_LEG_KEEP:
        done = leg_keep(worker, leg);
        break;
    case GF_LEG_RELEASE:
        leg_release(worker, leg);
        break;
    }
    if (done)
        leg_finish(worker, leg);
    else
        gf_detached_begin(worker, &leg->outgoing.message);
    gf_waiters_after(worker);
}
