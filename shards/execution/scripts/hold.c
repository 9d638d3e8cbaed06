/* The fiber of a hold, and its calls of the coordinator. See hold.h. */
#include "shards/execution/scripts/hold.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "shards/execution/scripts/hold_parts.h"
#include "shards/execution/scripts/scripts.h"
#include "shards/server.h"
#include "shards/worker.h"
#include "shards/storage/cold/cold.h"

/* ---- the fiber ----------------------------------------------------------------------------- */

/* Values from disk are booked at their own cores anyway. */
static int64_t data_size(const struct gf_worker *worker)
{
    return atomic_load_explicit(&worker->core->memory.bytes[GF_MEMORY_DATA], memory_order_relaxed) -
           gf_cold_loaded_size(worker);
}

/* end_ns: of the slice that goes on; 0: a new one begins. */
static void fiber_enter(struct gf_hold *hold, uint64_t end_ns)
{
    struct gf_worker *worker = hold->worker;
    bool borrows = hold->txn.has_travelled;

    if (borrows) {
        gf_events_lend(&worker->events);
        hold->grown -= data_size(worker);
    }
    gf_slice_begin(&hold->slice);
    if (end_ns != 0)
        hold->slice.end_ns = end_ns;
    if (gf_fiber_enter(&worker->scripts->fibers, hold->fiber))
        hold->fiber = NULL;
    gf_slice_end(&hold->slice);
    if (borrows) {
        hold->grown += data_size(worker);
        gf_events_return(&worker->events);
    }
}

/* The fiber has left or ended. It is entered again as long as its actions are done at once. */
static void fiber_left(struct gf_hold *hold)
{
    while (hold->fiber) {
        hold->pending++;
        if (hold->action)
            hold->action(hold);
        if (--hold->pending > 0)
            return;
        fiber_enter(hold, hold->slice.end_ns);
    }
    hold->ended(hold);
}

bool gf_hold_start(struct gf_hold *hold, void (*main)(void *hold),
                   void (*ended)(struct gf_hold *hold))
{
    bool started;

    hold->ended = ended;
    hold->grown = 0;
    hold->slice.duration_ns = 0;
    gf_slice_begin(&hold->slice);
    started = gf_fiber_start(&hold->worker->scripts->fibers, main, hold, &hold->fiber);
    gf_slice_end(&hold->slice);
    if (started)
        fiber_left(hold);
    return started;
}

void gf_hold_await(struct gf_hold *hold, void (*action)(struct gf_hold *hold))
{
    GF_ASSERT(hold->worker->slicing.running == &hold->slice);
    hold->action = action;
    gf_fiber_leave(hold->fiber);
}

static void fiber_wake(struct gf_hold *hold)
{
    GF_ASSERT(hold->pending > 0);
    if (--hold->pending > 0)
        return;
    fiber_enter(hold, hold->in_session ? hold->slice.end_ns : 0);
    fiber_left(hold);
}

static void turn_done(struct gf_op *op, int result)
{
    (void)result; /* always GF_OK */
    fiber_wake(gf_container(op, struct gf_hold, turn));
}

static void sleep_fired(struct gf_timer *timer)
{
    fiber_wake(gf_container(timer, struct gf_hold, timer));
}

void gf_hold_sleep(struct gf_hold *hold, uint64_t delay_ns)
{
    hold->timer.fired = sleep_fired;
    if (delay_ns > 0)
        gf_timer_start(hold->worker->core, &hold->timer, delay_ns);
    else
        gf_core_defer(hold->worker->core, GF_PHASE_WORK, &hold->turn);
    hold->pending++;
    gf_hold_await(hold, NULL);
}

void gf_hold_set_long(struct gf_hold *hold, bool is_long)
{
    if (hold->is_long != is_long)
        atomic_fetch_add(&hold->worker->server->slices_count, is_long ? 1u : -1u);
    hold->is_long = is_long;
}

/* ---- the transaction ------------------------------------------------------------------------- */

static void call_done(struct gf_txn *txn)
{
    fiber_wake(gf_container(txn, struct gf_hold, txn));
}

/* A core's log is sized by the data in its account. So each books its keys' share of the growth. */
static void growth_share(struct gf_hold *hold)
{
    struct gf_participant *first = hold->txn.participants, *end = first + hold->txn.count;
    int64_t keys_count = 0;

    for (const struct gf_participant *p = first; p < end; p++)
        keys_count += p->keys_had;
    for (struct gf_participant *p = first; p < end; p++) {
        if (!gf_participant_is_remote(p) || p->keys_had == 0)
            continue;
        p->grown = hold->grown * p->keys_had / keys_count;
        gf_memory_add(GF_MEMORY_DATA, -p->grown);
    }
    hold->grown = 0;
}

static void call_begin(struct gf_hold *hold)
{
    if (hold->call == gf_txn_commit && hold->grown != 0)
        growth_share(hold);
    hold->pending++;
    hold->call(&hold->txn, call_done);
}

enum gf_txn_verdict gf_hold_call(struct gf_hold *hold, gf_txn_call *call)
{
    hold->txn.terms.is_wide = hold->wide;
    hold->txn.terms.may_restart = hold->may_restart;
    hold->txn.terms.since_ms = hold->slice.now_ms;
    hold->call = call;
    gf_hold_await(hold, call_begin);
    return hold->txn.verdict;
}

void gf_hold_keep_first(struct gf_hold *hold, const struct gf_hold_key *keys, uint32_t count)
{
    const uint16_t *owners = hold->worker->server->router.owners;

    GF_ASSERT(hold->txn.terms.is_closed);
    for (uint32_t i = 0; i < hold->txn.count; i++)
        hold->txn.participants[i].keys_count = 0;
    for (uint32_t i = 0; i < count; i++)
        hold->txn.participants[owners[keys[i].partition]].keys_count++;
    (void)gf_hold_call(hold, gf_txn_pause);
    gf_hold_resume(hold);
}

struct gf_staged_entry **gf_hold_staged(struct gf_hold *hold)
{
    return hold->worker->record.on ? &hold->txn.terms.joint.staged : NULL;
}

/* ---- memory -------------------------------------------------------------------------------- */

void gf_hold_init(struct gf_hold *hold, struct gf_worker *worker)
{
    uint32_t partitions = worker->server->router.partitions_count;
    uint16_t cores = worker->core->count;
    uint32_t share = (partitions + cores - 1) / cores; /* no core owns more */

    hold->worker = worker;
    hold->slice.worker = worker;
    hold->turn.done = turn_done;
    hold->uses = gf_alloc_zero(GF_MEMORY_OTHER, partitions * sizeof(*hold->uses));
    hold->txn = (struct gf_txn){
        .worker = worker,
        .participants = gf_alloc_zero(GF_MEMORY_OTHER, cores * sizeof(struct gf_participant)),
        .count = cores,
        .terms = {.changes = true, .is_logged = true},
    };
    for (uint16_t i = 0; i < cores; i++) {
        struct gf_participant *participant = &hold->txn.participants[i];

        gf_txn_enlist(&hold->txn, participant, i);
        participant->partitions = gf_alloc(GF_MEMORY_OTHER, share * sizeof(uint16_t));
        participant->uses = hold->uses;
    }
}

void gf_hold_deinit(struct gf_hold *hold)
{
    GF_ASSERT(!hold->fiber && hold->backdated.size == 0);
    for (uint32_t i = 0; i < hold->worker->core->count; i++) {
        gf_free(GF_MEMORY_OTHER, hold->txn.participants[i].hashes);
        gf_free(GF_MEMORY_OTHER, hold->txn.participants[i].key_partitions);
        gf_free(GF_MEMORY_OTHER, hold->txn.participants[i].partitions);
    }
    gf_free(GF_MEMORY_OTHER, hold->txn.participants);
    gf_free(GF_MEMORY_OTHER, hold->uses);
    gf_touched_deinit(&hold->touched);
    gf_intent_list_deinit(&hold->txn.intent);
}
