/* The locks and loans of a participant. See participant.h. */
#include "core/assert.h"
#include "core/core.h"
#include "core/multicast.h"
#include "modules/keyspace/heap.h"
#include "shards/execution/txn/participant_parts.h"
#include "shards/storage/cold/cold.h"
#include "shards/storage/cold/offer.h"
#include "shards/storage/log/archive.h"
#include "shards/storage/memory/background.h"
#include "shards/worker.h"

#define GRAB_EVERY_NS 500000u
#define PICK_NS 2000000u /* for a loan to end */
#define GRAB_CROWD 64u   /* claims; a look costs a step for each, so with more it is rarer */

static struct gf_claim keys_claim(const struct gf_participant *p, uint32_t from, uint32_t to)
{
    return (struct gf_claim){
        .partitions = p->key_partitions + from,
        .hashes = p->hashes + from,
        .count = to - from,
        .holds = true,
        .changes = p->terms->changes,
        .reads = p->terms->reads,
        .is_placed = p->terms->is_placed && p->is_in_set,
    };
}

static struct gf_claim whole_claim(const struct gf_participant *p)
{
    return (struct gf_claim){
        .partitions = p->partitions,
        .count = p->partitions_count,
        .holds = true,
        .names = p->terms->names,
        .reads = p->is_shared,
        .is_placed = p->terms->is_placed && p->is_in_set,
    };
}

static struct gf_claim wanted_claim(const struct gf_participant *p)
{
    return p->terms->is_whole ? whole_claim(p) : keys_claim(p, p->keys_had, p->keys_count);
}

static struct gf_claim takes_claim(const uint16_t *partitions, uint32_t count)
{
    return (struct gf_claim){
        .partitions = partitions, .count = count, .holds = true, .takes = true};
}

uint64_t gf_participant_filter(const struct gf_participant *p, uint32_t from, uint32_t to)
{
    uint64_t filter = p->terms->is_whole ? GF_LOCK_ANY_KEY : 0;

    for (uint32_t i = from; i < to && filter != GF_LOCK_ANY_KEY; i++)
        filter |= UINT64_C(1) << p->hashes[i] % 64;
    return filter;
}

/* ---- loans ----------------------------------------------------------------------------------- */

/* The partitions from the index `from` on go to the coordinator. */
static void loan_begin(struct gf_worker *worker, struct gf_participant *p, uint32_t from)
{
    p->taken_us = worker->core->wall_us;
    if (!gf_participant_is_remote(p))
        return;
    if (from == 0)
        gf_heap_lend(worker->heap);
    worker->txn_hooks->lend(worker, p->partitions + from, p->partitions_count - from,
                            p->message.home);
}

/* In a spread cluster, the keys that it has used stay locked until release_stamp. */
static void loan_end(struct gf_worker *worker, const struct gf_participant *p)
{
    if (!gf_participant_is_remote(p))
        return;
    gf_heap_return(worker->heap);
    worker->stamps.knows_keys = worker->layout.splits_keys && !p->has_all && !p->has_whole;
    worker->txn_hooks->take_back(worker, p->partitions, p->partitions_count);
    worker->stamps.knows_keys = false;
}

/* ---- what it has ----------------------------------------------------------------------------- */

static void partition_list(struct gf_participant *p, uint16_t id)
{
    if (!p->uses || p->uses[id].is_listed)
        return;
    p->uses[id].is_listed = true;
    p->partitions[p->partitions_count++] = id;
}

/* Only partitions with locked keys stay on the list. */
static void partitions_sift(struct gf_participant *p)
{
    uint32_t count = p->partitions_count;

    p->partitions_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        struct gf_partition_use *use = &p->uses[p->partitions[i]];

        *use = (struct gf_partition_use){.keys_locked = p->keys_locked ? use->keys_locked : 0};
        if (use->keys_locked > 0)
            partition_list(p, p->partitions[i]);
    }
}

/* The locks hold the keys up to `count` for it. The first key in a partition keeps the expiry cycle
 * from removing what a running script still sees there. */
static void keys_locked(struct gf_worker *worker, struct gf_participant *p, uint32_t count)
{
    uint64_t dated_ms = p->step == GF_STEP_LOCK ? worker->locks.now_ms : p->terms->since_ms;

    if (p->keys_locked == 0 || dated_ms > p->dated_ms)
        p->dated_ms = dated_ms;
    for (uint32_t i = p->keys_locked; p->uses && i < count; i++) {
        uint16_t id = p->key_partitions[i];

        partition_list(p, id);
        if (p->uses[id].keys_locked++ == 0 && p->step != GF_STEP_LOCK)
            gf_locks_backdate(&worker->locks, id, p->hashes[i], p->terms->since_ms);
    }
    p->keys_locked = count;
    p->keys_had = count;
}

/* A transaction over nodes learns its time after its first locks, and that time may be earlier. */
static void keys_backdate(struct gf_worker *worker, struct gf_participant *p)
{
    if (!p->uses || p->terms->since_ms >= p->dated_ms)
        return;
    p->dated_ms = p->terms->since_ms;
    for (uint32_t i = 0; i < p->keys_locked; i++)
        gf_locks_backdate(&worker->locks, p->key_partitions[i], p->hashes[i], p->dated_ms);
}

/* The locks hold wanted_claim for it. */
static void wanted_locked(struct gf_worker *worker, struct gf_participant *p)
{
    if (!p->terms->is_whole) {
        p->taken_us = worker->core->wall_us;
        keys_locked(worker, p, p->keys_count);
        return;
    }
    p->has_whole = true;
    if (p->terms->names) /* names are taken later, like keys */
        return;
    gf_archive_note_ends(worker);
    loan_begin(worker, p, 0);
}

/* The locks hold its partitions from the index `from` on for it. */
static void partitions_taken(struct gf_worker *worker, struct gf_participant *p, uint32_t from)
{
    p->has_taken = true;
    loan_begin(worker, p, from);
}

void gf_participant_find_open(struct gf_worker *worker, struct gf_participant *p,
                              bool has_caught_up)
{
    if (!p->has_taken || p->terms->is_closed || !gf_participant_is_remote(p))
        return;
    p->open_position = has_caught_up ? gf_multicast_position(worker->core) : 0;
    for (uint32_t i = 0; i < p->partitions_count; i++) {
        uint16_t id = p->partitions[i];

        p->uses[id].is_open = gf_locks_held(&worker->locks, id) == p->uses[id].keys_locked + 1 &&
                              !gf_locks_has_placed(&worker->locks, id, NULL);
    }
}

static void partitions_take(struct gf_worker *worker, struct gf_participant *p, uint32_t from)
{
    struct gf_claim claim = takes_claim(p->partitions + from, p->partitions_count - from);

    if (claim.count == 0)
        return;
    gf_locks_take(&worker->locks, &claim);
    partitions_taken(worker, p, from);
}

/* A round of background work ends if it finds all partitions held. */
static void background_resume(struct gf_worker *worker, const struct gf_participant *p)
{
    if (p->partitions_count > worker->owned_count / 2)
        gf_background_catch_up(worker);
}

/* Blocked clients queue for what has changed before other claims are granted. */
static void locks_release(struct gf_worker *worker, struct gf_claim *held)
{
    if (!gf_list_empty(&worker->locks.waiting))
        worker->txn_hooks->stepped(worker);
    gf_locks_release(&worker->locks, held);
}

/* keep: the keys up to this index are locked before anybody else can have them. */
static void partitions_return(struct gf_worker *worker, struct gf_participant *p, uint32_t keep)
{
    struct gf_claim taken = takes_claim(p->partitions, p->partitions_count);

    loan_end(worker, p);
    background_resume(worker, p);
    p->has_taken = false;
    if (keep > p->keys_locked) {
        struct gf_claim keys = keys_claim(p, p->keys_locked, keep);

        gf_locks_keep_keys(&worker->locks, &taken, &keys);
        keys_locked(worker, p, keep);
    } else {
        locks_release(worker, &taken);
    }
}

/* ---- without waiting ------------------------------------------------------------------------- */

static bool key_is_free(const struct gf_locks *locks, const struct gf_participant *p, uint32_t i)
{
    struct gf_claim key = keys_claim(p, i, i + 1);
    struct gf_claim partition = takes_claim(&p->key_partitions[i], 1);

    if (p->uses && p->uses[p->key_partitions[i]].is_listed)
        return !gf_locks_has_holder(locks, p->hashes[i]) &&
               !gf_locks_has_placed(locks, p->key_partitions[i], &p->hashes[i]);
    return gf_locks_would(locks, &key) && gf_locks_would(locks, &partition);
}

/* Whoever has a partition needs no lock on its keys, as long as he does not pause. */
bool gf_participant_try(struct gf_worker *worker, struct gf_participant *p)
{
    uint32_t from = p->has_taken ? p->partitions_count : 0;
    bool is_wide = p->terms->is_wide && gf_participant_is_remote(p);

    GF_ASSERT(!p->terms->is_whole);
    GF_ASSERT(p->has_taken || p->keys_locked == 0);
    if (!gf_locks_idle(&worker->locks) && p->keys_had < p->keys_count) {
        struct gf_claim keys = wanted_claim(p);

        for (uint32_t i = p->keys_had; i < p->keys_count; i++) {
            if (!key_is_free(&worker->locks, p, i))
                return false;
        }
        gf_locks_pass_names(&worker->locks, &keys);
    }
    for (; p->keys_had < p->keys_count; p->keys_had++)
        partition_list(p, p->key_partitions[p->keys_had]);
    for (uint32_t i = 0; is_wide && i < worker->owned_count; i++) {
        if (gf_locks_free(&worker->locks, worker->owned[i]))
            partition_list(p, worker->owned[i]);
    }
    partitions_take(worker, p, from);
    p->taken_us = worker->core->wall_us;
    return true;
}

/* ---- pauses ---------------------------------------------------------------------------------- */

/* Of a paused script. A participant that waits may have been granted its claim afterwards. */
static void say_busy(struct gf_worker *worker, const struct gf_participant *p)
{
    static const enum gf_claim_refusal refusals[] = {
        [GF_TXN_BUSY_SCRIPT] = GF_CLAIM_BUSY_SCRIPT,
        [GF_TXN_BUSY_FUNCTION] = GF_CLAIM_BUSY_FUNCTION,
        [GF_TXN_DOWN] = GF_CLAIM_DOWN,
    };
    enum gf_txn_verdict busy = p->terms->busy;
    struct gf_claim held;

    if (busy == GF_TXN_GO || !gf_participant_holds(p))
        return;
    held = p->has_all ? takes_claim(p->partitions, p->partitions_count)
                      : keys_claim(p, 0, p->keys_locked);
    gf_locks_refuse(&worker->locks, &held, refusals[busy]);
}

/* A refusal may end the wait of `p`, and then its transaction. */
bool gf_participant_back_off(struct gf_worker *worker, const struct gf_participant *p)
{
    uint64_t grabbed = p->terms->grabbed;

    say_busy(worker, p);
    return gf_locks_back_off(&worker->locks, grabbed);
}

void gf_participant_unborrow(struct gf_worker *worker, struct gf_participant *p)
{
    if (!p->has_taken || p->has_all)
        return;
    keys_backdate(worker, p);
    partitions_return(worker, p, p->keys_had);
    if (p->uses)
        partitions_sift(p);
}

/* A command that only reads whole partitions lets other readers in. */
static void whole_share(struct gf_worker *worker, struct gf_participant *p)
{
    struct gf_claim whole = whole_claim(p);
    struct gf_claim shared;

    loan_end(worker, p);
    p->is_shared = true;
    shared = whole_claim(p);
    gf_locks_keep_keys(&worker->locks, &whole, &shared);
}

/* The transaction has lowered keys_count: it will not use the keys behind that. */
static void keys_drop(struct gf_worker *worker, struct gf_participant *p)
{
    struct gf_claim unused;

    if (p->keys_count == 0)
        gf_participant_release(worker, p);
    p->keys_had = p->keys_count;
    if (p->keys_locked <= p->keys_count)
        return;
    unused = keys_claim(p, p->keys_count, p->keys_locked);
    while (p->keys_locked > p->keys_count)
        p->uses[p->key_partitions[--p->keys_locked]].keys_locked--;
    locks_release(worker, &unused);
}

void gf_participant_pause(struct gf_worker *worker, struct gf_participant *p)
{
    if (p->keys_count < p->keys_had)
        keys_drop(worker, p);
    if (!p->is_pinned && (p->has_all || p->has_whole || p->keys_had > 0)) {
        p->is_pinned = true;
        gf_heap_pin(worker->heap);
    }
    if (p->has_whole && p->terms->reads && !p->is_shared)
        whole_share(worker, p);
    else
        gf_participant_unborrow(worker, p);
    say_busy(worker, p);
}

/* Returns whether the offer has ended. */
static bool offer_step(struct gf_worker *worker, struct gf_participant *p)
{
    if (gf_cold_offer_step(worker, p->offer)) {
        gf_timer_start(worker->core, &p->timer, GF_COLD_LOOK_NS);
        return false;
    }
    gf_cold_offer_close(p->offer);
    if (p->offer->has_all)
        loan_begin(worker, p, 0);
    return true;
}

static void offer_fired(struct gf_timer *timer)
{
    struct gf_participant *p = gf_container(timer, struct gf_participant, timer);
    struct gf_worker *worker = gf_worker_of(gf_core_here());

    if (offer_step(worker, p))
        gf_participant_go_on(worker, p);
}

/* Only a partition's own core can write its values to disk. So a loan of all rests meanwhile. */
bool gf_participant_offer(struct gf_worker *worker, struct gf_participant *p)
{
    GF_ASSERT(!p->terms->reads);
    GF_ASSERT(p->has_taken == p->has_all);
    p->offer->has_all = p->has_all || p->has_whole;
    if (p->offer->has_all)
        loan_end(worker, p);
    p->timer.fired = offer_fired;
    gf_cold_offer_open(worker, p->offer);
    return offer_step(worker, p);
}

/* A transaction may have written here long before it got its last key on another node. For a read
 * over nodes, its keys change now (routing/README.md). */
static void release_stamp(struct gf_worker *worker, const struct gf_participant *p)
{
    gf_stamps_note_keys(worker, p->hashes, p->keys_had);
    for (uint32_t i = 0; i < p->partitions_count && p->has_all; i++)
        gf_stamps_note_partition(worker, p->partitions[i]);
}

void gf_participant_release(struct gf_worker *worker, struct gf_participant *p)
{
    struct gf_claim held = p->has_whole ? whole_claim(p) : keys_claim(p, 0, p->keys_locked);
    bool holds = p->has_whole || p->keys_locked > 0;

    if (worker->layout.splits_keys && !p->terms->reads)
        release_stamp(worker, p);
    if (p->is_pinned)
        gf_heap_unpin(worker->heap);
    if (p->offer || gf_cold_is_held_up(worker))
        gf_cold_search_again(worker);
    if (worker->cold)
        gf_cold_keys_released(worker);
    p->offer = NULL;
    if (p->has_taken)
        partitions_return(worker, p, 0);
    else if (p->has_whole && !p->is_shared && !p->terms->names)
        loan_end(worker, p);
    if (p->has_whole && !p->terms->reads && !p->terms->names)
        gf_background_poke(worker); /* a flush leaves memory to free */
    else if (p->has_whole)
        background_resume(worker, p);
    if (holds)
        locks_release(worker, &held);
    p->keys_locked = 0;
    p->keys_had = 0;
    if (p->uses)
        partitions_sift(p);
    p->has_whole = false;
    p->is_shared = false;
    p->has_all = false;
    p->is_pinned = false;
}

/* ---- waiting --------------------------------------------------------------------------------- */

/* The others are not wanted any more. */
static void free_keys_lock(struct gf_worker *worker, struct gf_participant *p)
{
    uint32_t count = p->keys_had;
    struct gf_claim keys;

    for (uint32_t i = p->keys_had; i < p->keys_count; i++) {
        keys = keys_claim(p, i, i + 1);
        if (!gf_locks_would(&worker->locks, &keys))
            continue;
        p->hashes[count] = p->hashes[i];
        p->key_partitions[count++] = p->key_partitions[i];
    }
    p->keys_count = count;
    if (count == p->keys_had)
        return;
    keys = wanted_claim(p);
    gf_locks_pass_names(&worker->locks, &keys);
    gf_locks_take(&worker->locks, &keys);
    wanted_locked(worker, p);
}

static void claim_use(struct gf_worker *worker, struct gf_participant *p)
{
    if (p->step == GF_STEP_TAKE) {
        partitions_taken(worker, p, 0);
    } else if (p->step == GF_STEP_PICK) {
        free_keys_lock(worker, p);
    } else if (p->step == GF_STEP_GRAB_ALL) {
        for (uint32_t i = 0; i < worker->owned_count; i++)
            partition_list(p, worker->owned[i]);
        partitions_take(worker, p, 0);
        p->has_all = true;
        gf_archive_note_ends(worker);
    } else if (p->step != GF_STEP_AWAIT) {
        wanted_locked(worker, p);
    }
}

static void claim_granted(struct gf_claim *claim)
{
    struct gf_participant *p = gf_container(claim, struct gf_participant, claim);
    struct gf_worker *worker = gf_worker_of(gf_core_here());

    if (p->step == GF_STEP_LOCK && p->placed_us == 0) /* rows may have passed it */
        p->moment = gf_moment_next(worker);
    claim_use(worker, p);
    gf_participant_go_on(worker, p);
}

static void claim_refused(struct gf_claim *claim, enum gf_claim_refusal refusal)
{
    static const enum gf_txn_verdict verdicts[] = {
        [GF_CLAIM_BACK_OFF] = GF_TXN_RESTART,
        [GF_CLAIM_BUSY_SCRIPT] = GF_TXN_BUSY_SCRIPT,
        [GF_CLAIM_BUSY_FUNCTION] = GF_TXN_BUSY_FUNCTION,
        [GF_CLAIM_DOWN] = GF_TXN_DOWN,
    };
    struct gf_participant *p = gf_container(claim, struct gf_participant, claim);

    p->verdict = verdicts[refusal];
    gf_participant_go_on(gf_worker_of(gf_core_here()), p);
}

/* Takes what p->claim wants if nobody else holds any of it, or is placed there. */
static bool claim_force(struct gf_worker *worker, struct gf_participant *p)
{
    const struct gf_claim *claim = &p->claim;

    for (uint32_t i = 0; i < claim->count; i++) {
        uint16_t id = claim->partitions[i];

        if (gf_locks_has_placed(&worker->locks, id, claim->hashes ? &claim->hashes[i] : NULL))
            return false;
        if (claim->hashes ? gf_locks_key_is_held(&worker->locks, id, claim->hashes[i])
                          : gf_locks_held(&worker->locks, id) > p->uses[id].keys_locked)
            return false;
    }
    if (claim->holds)
        gf_locks_take(&worker->locks, claim);
    claim_use(worker, p);
    return true;
}

/* The claim stays in its queue meanwhile, so that newcomers cannot starve it. */
static void grab_fired(struct gf_timer *timer)
{
    struct gf_participant *p = gf_container(timer, struct gf_participant, timer);
    struct gf_worker *worker = gf_worker_of(gf_core_here());
    uint64_t crowds = worker->locks.busy / GRAB_CROWD;

    p->verdict = atomic_load(&p->terms->give_up);
    if (p->verdict != GF_TXN_GO || claim_force(worker, p)) {
        gf_locks_cancel(&worker->locks, &p->claim);
        gf_participant_go_on(worker, p);
        return;
    }
    gf_timer_start(worker->core, timer, GRAB_EVERY_NS * (crowds < 64 ? 1 + crowds : 64));
    (void)gf_participant_back_off(worker, p);
    worker->txn_hooks->stepped(worker);
}

/* Whoever has all keys of this core keeps its partitions, and may wait for this transaction. */
static void pick_fired(struct gf_timer *timer)
{
    struct gf_participant *p = gf_container(timer, struct gf_participant, timer);
    struct gf_worker *worker = gf_worker_of(gf_core_here());

    gf_locks_cancel(&worker->locks, &p->claim);
    free_keys_lock(worker, p);
    gf_participant_go_on(worker, p);
}

static bool may_be_refused(const struct gf_participant *p)
{
    if (p->step == GF_STEP_LOCK || p->step == GF_STEP_AWAIT)
        return p->held_elsewhere != 0 || !p->terms->is_patient;
    return p->step != GF_STEP_TAKE && p->step != GF_STEP_PICK && p->terms->may_restart;
}

bool gf_participant_claim(struct gf_worker *worker, struct gf_participant *p)
{
    bool grabs = p->step == GF_STEP_GRAB || p->step == GF_STEP_GRAB_ALL;

    GF_ASSERT(!p->has_taken);
    if (p->step == GF_STEP_TAKE)
        p->claim = takes_claim(p->partitions, p->partitions_count);
    else if (p->step == GF_STEP_PICK)
        p->claim = (struct gf_claim){.partitions = p->key_partitions + p->keys_had,
                                     .count = p->keys_count - p->keys_had,
                                     .takes = true};
    else if (p->step == GF_STEP_GRAB_ALL)
        p->claim = (struct gf_claim){.partitions = worker->owned, .count = worker->owned_count};
    else
        p->claim = wanted_claim(p);
    p->claim.holds &= p->step != GF_STEP_AWAIT;
    p->claim.granted = claim_granted;
    p->claim.refused = may_be_refused(p) ? claim_refused : NULL;
    p->claim.held_elsewhere = p->step == GF_STEP_LOCK ? p->held_elsewhere : 0;
    if (grabs && claim_force(worker, p))
        return true;
    if (gf_locks_claim(&worker->locks, &p->claim)) {
        claim_use(worker, p);
        return true;
    }
    p->timer.fired = grabs ? grab_fired : pick_fired;
    if (grabs || p->step == GF_STEP_PICK)
        gf_timer_start(worker->core, &p->timer, grabs ? GRAB_EVERY_NS : PICK_NS);
    return false;
}

bool gf_participant_lock(struct gf_worker *worker, struct gf_participant *p)
{
    p->placed_us = worker->core->wall_us;
    p->moment = gf_moment_next(worker);
    if ((!p->terms->is_whole && gf_participant_try(worker, p)) || gf_participant_claim(worker, p))
        return true;
    if (!gf_claim_is_placed(&p->claim))
        p->placed_us = 0;
    return false;
}
