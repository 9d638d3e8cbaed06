/* A part of a command over several cores, on the core whose partitions it needs. See multi.h. */
#include "core/assert.h"
#include "core/core.h"
#include "modules/keyspace/heap.h"
#include "protocol/reply_budget.h"
#include "shards/map/detached.h"
#include "shards/requests/execute.h"
#include "shards/requests/joint_parts.h"
#include "shards/requests/loan.h"
#include "shards/requests/multi.h"
#include "shards/requests/plan.h"
#include "shards/requests/readers.h"
#include "shards/requests/request.h"
#include "shards/server.h"
#include "shards/worker.h"

static void part_finish(struct gf_worker *worker, struct gf_part *part)
{
    if (part->outgoing.message.home == worker->core->id)
        gf_part_home(worker, part);
    else
        gf_detached_return(worker, &part->outgoing.message, GF_MESSAGE_PART);
}

/* Runs what one split command does here. Its memory was checked for by the coordinator. Returns the
 * position of the log that its answer waits for.
 *
 * part       that it belongs to, or itself
 */
static uint64_t part_run_one(struct gf_worker *worker, struct gf_part *part, struct gf_part *one)
{
    const struct gf_request *request = one->request;
    struct gf_reply reply;
    struct gf_run run = {
        .command = request->command,
        .words = one->words,
        .words_count = one->words_count,
        .db = request->db,
        .space = &worker->space.space,
        .reply = &reply,
        .client = request->client,
        .no_touch = request->no_touch,
        .tracker = request->tracks ? part->outgoing.message.home + 1u : 0,
        .part = true,
        .staged = part->kept ? &part->staged : NULL,
        .partition = GF_NO_PARTITION,
    };

    if (request->command->key_first > 0) {
        struct gf_bytes key = one->words[request->command->key_first];

        run.partition = gf_router_partition(&worker->server->router, key);
        run.key_hash = gf_keyspace_hash(worker->server->hash_seed, key);
    }
    gf_reply_init_budgeted(&reply, &one->reply, request->resp, GF_BUDGET_CLIENT);
    worker->readers.flush = one->flush;
    worker->readers.changed = &one->changed;
    gf_run_command(worker, &run);
    worker->readers.changed = NULL;
    worker->readers.flush = (struct gf_tracking_flush){0};
    one->duration_ns = run.duration_ns;
    one->failure = run.failure;
    return run.position;
}

static uint64_t part_run(struct gf_worker *worker, struct gf_part *part)
{
    uint64_t last = 0;

    for (struct gf_part *one = part->runs; one; one = one->behind) {
        uint64_t position = part_run_one(worker, part, one);

        last = position > last ? position : last;
    }
    return last;
}

/* The partitions are the home core's for some time. */
static void part_lend(struct gf_worker *worker, struct gf_part *part)
{
    gf_heap_lend(worker->heap);
    gf_loan_begin(worker, part->partitions, part->partitions_count, part->outgoing.message.home);
    part->away = true;
    part->lent_us = worker->core->wall_us;
}

static void part_return(struct gf_worker *worker, struct gf_part *part)
{
    part->away = false;
    gf_heap_return(worker->heap);
    gf_loan_end(worker, part->partitions, part->partitions_count);
}

static void part_settled(struct gf_worker *worker, struct gf_settle *settle)
{
    struct gf_part *part = gf_container(settle, struct gf_part, settle);

    gf_detached_end(worker, &part->outgoing.message);
    part_finish(worker, part);
}

/* It goes home when the log is on the disk up to there. */
static void part_finish_after(struct gf_worker *worker, struct gf_part *part, uint64_t position)
{
    part->settle = (struct gf_settle){.position = position, .done = part_settled};
    if (position > 0 && gf_durable_wait(worker, &part->settle))
        gf_detached_begin(worker, &part->outgoing.message);
    else
        part_finish(worker, part);
}

/* What is kept waits when it is written. */
static uint64_t part_waits_for(const struct gf_part *part, uint64_t position)
{
    return part->kept || part->request->hasty ? 0 : position;
}

static void part_run_locked(struct gf_worker *worker, struct gf_part *part)
{
    uint64_t position = part_run(worker, part);

    if (!part->kept)
        gf_locks_release(&worker->locks, &part->claim);
    part_finish_after(worker, part, part_waits_for(part, position));
    gf_waiters_after(worker);
}

static void part_go(struct gf_worker *worker, struct gf_part *part)
{
    GF_ASSERT(part->core == worker->core->id);
    if (part->step == GF_PART_LOCK_RUN) {
        part_run_locked(worker, part);
        return;
    }
    if (part->lend) {
        part_lend(worker, part);
        if (part->keeps)
            gf_heap_unpin(worker->heap);
    }
    part_finish(worker, part);
    gf_waiters_after(worker);
}

static void part_granted(struct gf_claim *claim)
{
    struct gf_part *part = gf_container(claim, struct gf_part, claim);
    struct gf_worker *worker = gf_worker_of(gf_core_here());

    gf_detached_end(worker, &part->outgoing.message);
    part_go(worker, part);
}

static void part_refuse(struct gf_part *part, enum gf_claim_refusal why)
{
    struct gf_worker *worker = gf_worker_of(gf_core_here());

    part->refused = true;
    part->refusal = why;
    gf_detached_end(worker, &part->outgoing.message);
    part_finish(worker, part);
}

static void part_refused(struct gf_claim *claim, enum gf_claim_refusal why)
{
    part_refuse(gf_container(claim, struct gf_part, claim), why);
}

static void part_claim(struct gf_worker *worker, struct gf_part *part)
{
    if (gf_locks_claim(&worker->locks, &part->claim))
        part_go(worker, part);
    else
        gf_detached_begin(worker, &part->outgoing.message);
}

/* Partitions to be lent, if they are free. */
static void part_try(struct gf_worker *worker, struct gf_part *part)
{
    part->claim = (struct gf_claim){
        .partitions = part->partitions,
        .count = part->partitions_count,
        .holds = true,
    };
    part->refused = !gf_locks_would(&worker->locks, &part->claim);
    if (part->refused) {
        part_finish(worker, part);
        return;
    }
    (void)gf_locks_claim(&worker->locks, &part->claim); /* it would, so it has */
    part_go(worker, part);
}

/* A split command with keys holds those, what is lent are partitions. */
static void part_lock(struct gf_worker *worker, struct gf_part *part)
{
    bool by_key = !part->lend && part->keys_count > 0;

    part->claim = (struct gf_claim){
        .partitions = by_key ? part->key_partitions : part->partitions,
        .hashes = by_key ? part->key_hashes : NULL,
        .count = by_key ? part->keys_count : part->partitions_count,
        .holds = true,
        .names = !part->lend && gf_command_sees_names(part->request->command),
        .changes = by_key && part->changes,
        .reads = by_key && part->reads,
        .holds_elsewhere = part->holds_elsewhere,
        .granted = part_granted,
        .refused = part_refused,
    };
    part_claim(worker, part);
}

static void part_returned(struct gf_claim *claim)
{
    struct gf_part *part = gf_container(claim, struct gf_part, keys);
    struct gf_worker *worker = gf_worker_of(gf_core_here());

    gf_detached_end(worker, &part->outgoing.message);
    part_run_locked(worker, part);
}

/* It holds its keys, or names, but the partitions may be with another command for a slice of that
 * one. */
static void part_run_when_here(struct gf_worker *worker, struct gf_part *part)
{
    part->keys = (struct gf_claim){
        .partitions = part->partitions,
        .count = part->partitions_count,
        .takes = true,
        .granted = part_returned,
    };
    if ((!part->claim.hashes && !part->claim.names) || gf_locks_claim(&worker->locks, &part->keys))
        part_run_locked(worker, part);
    else
        gf_detached_begin(worker, &part->outgoing.message);
}

/* What it keeps while its partitions are back; without keys: that nobody changes anything. */
static struct gf_claim keys_of(const struct gf_part *part)
{
    bool by_key = part->keys_count > 0;

    return (struct gf_claim){
        .partitions = by_key ? part->key_partitions : part->partitions,
        .hashes = by_key ? part->key_hashes : NULL,
        .count = by_key ? part->keys_count : part->partitions_count,
        .holds = true,
        .changes = by_key && part->changes,
        .reads = !by_key || part->reads,
    };
}

/* The keys are locked, and objects stay where they are, until the partitions are taken. */
static void part_keep(struct gf_worker *worker, struct gf_part *part)
{
    part->keeps = true;
    gf_heap_pin(worker->heap);
}

/* The partitions come back: others may use them, but not its keys. */
static void part_return_partitions(struct gf_worker *worker, struct gf_part *part)
{
    part_return(worker, part);
    if (part->keeps) {
        gf_locks_release(&worker->locks, &part->claim);
        return;
    }
    part->keeps = true;
    part->keys = keys_of(part);
    gf_locks_keep_keys(&worker->locks, &part->claim, &part->keys);
}

/* The same, until it takes them again. */
static void part_hold(struct gf_worker *worker, struct gf_part *part)
{
    gf_heap_pin(worker->heap);
    part_return_partitions(worker, part);
}

static void part_keys_locked(struct gf_worker *worker, struct gf_part *part)
{
    part_keep(worker, part);
    part_finish(worker, part);
}

static void part_keys_granted(struct gf_claim *claim)
{
    struct gf_part *part = gf_container(claim, struct gf_part, keys);
    struct gf_worker *worker = gf_worker_of(gf_core_here());

    gf_detached_end(worker, &part->outgoing.message);
    part_keys_locked(worker, part);
}

static void part_keys_refused(struct gf_claim *claim, enum gf_claim_refusal why)
{
    part_refuse(gf_container(claim, struct gf_part, keys), why);
}

static void part_lock_keys(struct gf_worker *worker, struct gf_part *part)
{
    part->keys = keys_of(part);
    part->keys.granted = part_keys_granted;
    part->keys.holds_elsewhere = part->holds_elsewhere;
    if (part->holds_elsewhere || !part->request->waiter) /* a stand-in only ever backs off */
        part->keys.refused = part_keys_refused;
    if (gf_locks_claim(&worker->locks, &part->keys))
        part_keys_locked(worker, part);
    else
        gf_detached_begin(worker, &part->outgoing.message);
}

static void part_take(struct gf_worker *worker, struct gf_part *part)
{
    part->claim = (struct gf_claim){
        .partitions = part->partitions,
        .count = part->partitions_count,
        .holds = true,
        .takes = true,
        .granted = part_granted,
    };
    part_claim(worker, part);
}

/* Everything that was seen here is on the disk before what it led to is on another, so it is a
 * part without staged entries that waits first (multi.c). */
static void part_keep_staged(struct gf_worker *worker, struct gf_part *part)
{
    uint64_t position = gf_joint_keep(worker, part->joint, part->staged);

    if (part->away && part->keys_count > 0)
        part_return_partitions(worker, part); /* while the disk works */
    part_finish_after(worker, part, position);
}

static void part_unlock(struct gf_worker *worker, struct gf_part *part)
{
    bool away = part->away;

    if (part->kept) {
        gf_joint_done(worker, part->joint, part->staged);
        gf_embargo_lift(worker, &part->staged);
    }
    if (away)
        part_return(worker, part);
    if (away || !part->lend)
        gf_locks_release(&worker->locks, &part->claim);
    if (part->keeps)
        gf_locks_release(&worker->locks, &part->keys);
}

/* Nothing has run. Afterwards the part can be locked again. */
static void part_back_off(struct gf_worker *worker, struct gf_part *part)
{
    if (part->keeps && !part->away)
        gf_heap_unpin(worker->heap);
    part_unlock(worker, part);
    part->keeps = false;
}

void gf_part_arrive(struct gf_worker *worker, struct gf_part *part)
{
    GF_ASSERT(part->core == worker->core->id);
    switch (part->step) {
    case GF_PART_LOCK:
    case GF_PART_LOCK_RUN:
        part_lock(worker, part);
        return;
    case GF_PART_TRY:
        part_try(worker, part);
        return;
    case GF_PART_KEYS:
        part_lock_keys(worker, part);
        return;
    case GF_PART_TAKE:
        part_take(worker, part);
        return;
    case GF_PART_RUN:
        part_run_when_here(worker, part);
        return;
    case GF_PART_KEEP:
        part_keep_staged(worker, part);
        gf_waiters_after(worker);
        return;
    case GF_PART_KEEP_UNLOCK:
        (void)gf_joint_keep(worker, part->joint, part->staged);
        part_unlock(worker, part);
        break;
    case GF_PART_UNLOCK:
        part_unlock(worker, part);
        part_finish_after(worker, part, part_waits_for(part, gf_durable_seen(worker)));
        gf_waiters_after(worker);
        return;
    case GF_PART_BACK_OFF:
        part_back_off(worker, part);
        break;
    case GF_PART_HOLD:
        part_hold(worker, part);
        break;
    }
    part_finish(worker, part);
    gf_waiters_after(worker);
}
