/* The parts of split commands, on the core that has their keys. See multi.h. */
#include "core/core.h"
#include "protocol/reply_budget.h"
#include "shards/execution/requests/execute.h"
#include "shards/execution/requests/loan.h"
#include "shards/execution/requests/multi.h"
#include "shards/execution/requests/request.h"
#include "shards/execution/requests/waiters.h"
#include "shards/worker.h"

/* All parts run at the time of the last lock, which may be this participant's own. Only locks on
 * keys keep what was alive then. */
static uint64_t time_of(const struct gf_participant *participant)
{
    uint64_t locked_ms = participant->taken_us / 1000;
    uint64_t since_ms = participant->terms->since_ms;

    if (participant->keys_locked == 0)
        return 0;
    return locked_ms > since_ms ? locked_ms : since_ms;
}

/* Its memory was checked for by the coordinator. Returns the position of the log that its answer
 * waits for. */
static uint64_t part_run(struct gf_worker *worker, struct gf_participant *participant,
                         struct gf_part *part)
{
    const struct gf_request *request = part->request;
    struct gf_reply reply;
    struct gf_run run = {
        .command = request->command,
        .words = part->words,
        .words_count = part->words_count,
        .db = request->db,
        .space = &worker->space.space,
        .reply = &reply,
        .client = request->client,
        .now_ms = time_of(participant),
        .no_touch = request->no_touch || part->has_run,
        .imports = request->imports,
        .tracker = request->tracks ? participant->outgoing.message.home + 1u : 0,
        .part = true,
        .postponed = part->has_run, /* its hits and misses have been counted */
        .staged = participant->terms->is_logged ? &participant->staged : NULL,
        .partition = part->keys_count > 0 ? part->key_partitions[0] : GF_NO_PARTITION,
        .key_hash = part->keys_count > 0 ? part->key_hashes[0] : 0,
    };

    gf_chain_init_inside(&part->reply, (struct gf_chunk *)(void *)part->reply_inside,
                         GF_PART_REPLY);
    gf_reply_init_budgeted(&reply, &part->reply, request->resp, GF_BUDGET_CLIENT);
    worker->readers.flush = part->flush;
    worker->readers.changed = &part->changed;
    gf_run_command(worker, &run);
    worker->readers.changed = NULL;
    worker->readers.flush = (struct gf_tracking_flush){0};
    part->has_run = true;
    part->duration_ns = run.duration_ns;
    part->failure = run.failure;
    return run.position;
}

static uint64_t parts_run(struct gf_worker *worker, struct gf_participant *participant)
{
    uint64_t last = 0;

    for (struct gf_part *part = participant->work; part; part = part->behind) {
        uint64_t position = part_run(worker, participant, part);

        last = position > last ? position : last;
    }
    return last;
}

static void waiters_serve(struct gf_worker *worker)
{
    gf_waiters_after(worker);
}

const struct gf_txn_hooks gf_multi_txn_hooks = {
    .run = parts_run,
    .lend = gf_loan_begin,
    .take_back = gf_loan_end,
    .stepped = waiters_serve,
};
