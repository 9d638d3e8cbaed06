/* The parts of split commands, on the core that has their keys. See multi.h. */
#include "core/alloc.h"
#include "core/core.h"
#include "shards/execution/requests/execute.h"
#include "shards/execution/requests/loan.h"
#include "shards/execution/requests/multi.h"
#include "shards/execution/requests/request.h"
#include "shards/execution/requests/waiters.h"
#include "shards/execution/txn/txn.h"
#include "shards/storage/cold/command.h"
#include "shards/worker.h"

struct gf_parts_wait {
    struct gf_page_in in;
    struct gf_participant *participant;
};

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
    struct gf_run run = gf_run_of(&worker->space.space, &request->caller, request->command,
                                  part->words, part->words_count, &reply);

    if (part->has_run)
        gf_run_make_probe(&run);
    run.now_ms = time_of(participant);
    run.part = true;
    run.staged = participant->terms->is_logged ? &participant->staged : NULL;
    if (part->keys_count > 0) {
        run.partition = part->key_partitions[0];
        run.key_hash = part->key_hashes[0];
    }
    gf_chain_init_inside(&part->reply, (struct gf_chunk *)(void *)part->reply_inside,
                         GF_PART_REPLY);
    gf_caller_reply(&request->caller, &reply, &part->reply);
    if (GF_UNLIKELY(part->is_too_large)) {
        part->failure = GF_MSG_OOM;
        gf_reply_error(&reply, part->failure);
        gf_reply_end(&reply);
        return 0;
    }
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

/* The other cores are taken to need as much. A write cannot be refused: its other parts run. */
static void part_find_cold(struct gf_part *part, struct gf_page_in *in, uint32_t cores_count)
{
    const struct gf_cold_command command = {.row = part->request->command,
                                            .words = part->words,
                                            .words_count = part->words_count,
                                            .db = part->request->caller.db};
    uint64_t size = in->size;

    in->no_touch = part->request->caller.no_touch || part->has_run;
    gf_cold_command_page_in(command, in);
    if (!(command.row->flags & GF_WRITE) && !gf_page_in_fits(in, in->size * (cores_count - 1)))
        part->is_too_large = gf_page_in_trim(in, size);
}

static void parts_fetched(struct gf_fetch *fetch)
{
    const struct gf_parts_wait *wait = gf_container(fetch, struct gf_parts_wait, in.fetch);
    struct gf_worker *worker = wait->in.worker;

    gf_timing_begin(worker, &(struct gf_timing_span){0});
    gf_participant_run_again(worker, wait->participant);
    (void)gf_timing_batch(worker);
}

/* Returns whether the values of all parts are in memory. */
static bool parts_page_in(struct gf_worker *worker, struct gf_participant *participant)
{
    struct gf_part *first = participant->work;

    if (!first->wait) {
        first->wait = gf_alloc(GF_MEMORY_BUFFERS, sizeof(*first->wait));
        *first->wait = (struct gf_parts_wait){.in = {.worker = worker, .fetch.done = parts_fetched},
                                              .participant = participant};
        for (struct gf_part *part = first; part; part = part->behind)
            part_find_cold(part, &first->wait->in, participant->txn->count);
    }
    if (!gf_page_in_step(&first->wait->in))
        return false;
    gf_free(GF_MEMORY_BUFFERS, first->wait);
    first->wait = NULL;
    return true;
}

static uint64_t parts_run(struct gf_worker *worker, struct gf_participant *participant)
{
    uint64_t last = 0;

    if (worker->cold && participant->keys_count > 0 && !parts_page_in(worker, participant))
        return GF_TXN_RUNS_LATER;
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
