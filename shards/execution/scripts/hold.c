/* A hold's memory, and its calls of the coordinator. See hold.h. */
#include "shards/execution/scripts/hold.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "shards/execution/jobs/job_fiber.h"
#include "shards/execution/scripts/hold_parts.h"
#include "shards/execution/scripts/scripts.h"
#include "shards/server.h"
#include "shards/storage/cold/cold.h"
#include "shards/worker.h"

/* ---- the fiber ----------------------------------------------------------------------------- */

/* Values from disk are booked at their own cores anyway. */
static int64_t data_size(const struct gf_worker *worker)
{
    return atomic_load_explicit(&worker->core->memory.bytes[GF_MEMORY_DATA], memory_order_relaxed) -
           gf_cold_loaded_size(worker);
}

static struct gf_hold *hold_of(struct gf_slice *slice)
{
    return gf_container(slice, struct gf_hold, slice);
}

static void fiber_around(struct gf_slice *slice, bool enters)
{
    struct gf_hold *hold = hold_of(slice);
    struct gf_worker *worker = hold->worker;

    if (enters)
        hold->borrows = hold->txn.has_travelled;
    if (!hold->borrows)
        return;
    hold->grown += enters ? -data_size(worker) : data_size(worker);
    (enters ? gf_events_lend : gf_events_return)(&worker->events);
}

static void action_run(struct gf_slice *slice)
{
    hold_of(slice)->action(hold_of(slice));
}

void gf_hold_await(struct gf_hold *hold, void (*action)(struct gf_hold *hold))
{
    hold->action = action;
    gf_slice_await(&hold->slice, action_run);
}

/* ---- the transaction ------------------------------------------------------------------------- */

static void call_done(struct gf_txn *txn)
{
    gf_slice_go_on(&gf_container(txn, struct gf_hold, txn)->slice);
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
    hold->slice.pending++;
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
    hold->slice.around = fiber_around;
    hold->slice.stacks = &worker->scripts->fibers;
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
    GF_ASSERT(!hold->slice.fiber && hold->backdated.size == 0);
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
