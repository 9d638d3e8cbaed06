/* The parts of split commands, on the core that has their keys. See multi.h. */
#include "core/core.h"
#include "protocol/reply_budget.h"
#include "shards/requests/execute.h"
#include "shards/requests/loan.h"
#include "shards/requests/multi.h"
#include "shards/requests/request.h"
#include "shards/requests/waiters.h"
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

static bool key_has_expired(struct gf_worker *worker, const struct gf_part *part, uint32_t index,
                            uint64_t since_ms)
{
    const struct gf_command *command = part->request->command;
    struct gf_bytes key = part->words[command->key_first + (int)index * command->key_step];
    const struct gf_keyspace *keyspace =
        worker->partitions[part->key_partitions[index]]->databases[part->request->db];
    uint64_t hash = part->key_hashes[index];

    if (!keyspace || gf_keyspace_volatile_count(keyspace) + gf_keyspace_going_count(keyspace) == 0)
        return false;
    return !gf_keyspace_peek(keyspace, hash, key, gf_core_now_ms(worker->core)) &&
           gf_keyspace_peek(keyspace, hash, key, since_ms);
}

static bool parts_have_expired(struct gf_worker *worker, const struct gf_participant *participant)
{
    for (const struct gf_part *part = participant->work; part; part = part->behind) {
        for (uint32_t i = 0; i < part->keys_count; i++) {
            if (key_has_expired(worker, part, i, participant->terms->since_ms))
                return true;
        }
    }
    return false;
}

static void waiters_serve(struct gf_worker *worker)
{
    gf_waiters_after(worker);
}

const struct gf_txn_hooks gf_multi_txn_hooks = {
    .run = parts_run,
    .has_expired = parts_have_expired,
    .lend = gf_loan_begin,
    .take_back = gf_loan_end,
    .stepped = waiters_serve,
};
