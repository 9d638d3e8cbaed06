/* A command as a job: one on several cores or over all keys, a blocked client's stand-in, or an
 * EXEC of plain commands that cannot run at once. All its keys are known, so it is closed. */
#include "modules/row.h"
#include "shards/execution/batches/batching.h"
#include "shards/execution/blocking/waiter.h"
#include "shards/execution/jobs/request_run.h"
#include "shards/execution/requests/plan.h"
#include "shards/execution/scripts/call.h"
#include "shards/execution/scripts/job.h"
#include "shards/execution/scripts/scripts.h"
#include "shards/execution/transactions/transaction_run.h"
#include "shards/worker.h"

/* ---- on the fiber -------------------------------------------------------------------------- */

static enum gf_txn_verdict stand_in_run(struct gf_batch *batch, struct gf_job *job)
{
    struct gf_hold *hold = &batch->hold;
    struct gf_call call = gf_job_call(job);

    gf_call_note_strict(batch, &call);
    hold->may_restart = false;
    job->request->row.now_ms = hold->slice.now_ms;
    gf_waiter_run_held(job->request, &hold->slice, gf_hold_staged(hold));
    return GF_TXN_GO;
}

/* In company, a long one begins again, so that the others need not wait for it. */
static enum gf_txn_verdict transaction_run(struct gf_batch *batch, struct gf_job *job)
{
    if (batch->has_company &&
        gf_transaction_is_long(batch->hold.worker, job->transaction, job->request->caller.db))
        return GF_TXN_RESTART;
    return gf_job_run_exec(batch, job);
}

static enum gf_txn_verdict command_run(struct gf_batch *batch, struct gf_job *job)
{
    struct gf_request *request = job->request;
    struct gf_call call = gf_job_call(job);

    if (batch->has_company && gf_request_is_worth_slices(batch->hold.worker, request))
        return GF_TXN_RESTART;
    call.may_postpone = batch->has_company && gf_command_may_postpone(call.command);
    call.postponed = request->is_counted;
    batch->hold.may_restart = false;
    if (job->use.is_whole)
        (void)gf_call_on_keys_here(batch, &call); /* it has them all */
    else
        gf_call_on_held_keys(batch, &call, job->keys);
    request->is_counted = call.postponed;
    request->duration_ns = call.duration_ns;
    return call.postponed ? GF_TXN_RESTART : GF_TXN_GO;
}

/* ---- at home ------------------------------------------------------------------------------- */

/* What runs in slices changes one key, in the end. RENAME also deletes another. */
static bool changes_several(const struct gf_command *command)
{
    bool moves = command->key_specs_count > 1 && (command->key_specs[0].flags & GF_KEY_DELETE);

    return (command->flags & GF_WRITE) && (!(command->flags & GF_SLICED) || moves);
}

/* It may look at any key, and names none to write to: SORT without STORE. */
static bool only_reads(const struct gf_request *request)
{
    const struct gf_command *command = request->command;
    uint32_t first;

    return command->finds_more &&
           gf_command_keys(command, request->words, request->words_count, &first, 1) == 1;
}

static struct gf_hold_use use_of(const struct gf_request *request, const struct gf_plan *plan)
{
    const struct gf_command *command = request->command;

    if (plan->keys_count == 0)
        return (struct gf_hold_use){
            .is_whole = true,
            .names = command->merge != GF_MERGE_NONE && gf_command_sees_names(command),
            .reads = only_reads(request),
        };
    return (struct gf_hold_use){.reads = (command->flags & GF_READ) != 0,
                                .changes = changes_several(command)};
}

/* A caching client must get its answer before a later job's invalidation. A read that need not wait
 * for the disk does not wait with those that must. */
static bool may_share(const struct gf_job *job)
{
    const struct gf_conn *conn = job->conn;

    return conn && !conn->tracking && !job->use.is_whole && job->keys_count <= GF_BATCH_KEYS_MAX &&
           !(job->use.reads && conn->session.hasty && conn->worker->durable.sync);
}

static void job_make_plain(struct gf_worker *worker, struct gf_job *job, const struct gf_plan *plan)
{
    const struct gf_transaction *transaction = job->transaction;
    const struct gf_request *request = job->request;
    bool spans = !transaction || gf_plan_spans(plan, transaction->flags);

    job->errand.pipelined = !transaction || transaction->errand.pipelined;
    job->run = transaction ? transaction_run : request->waiter ? stand_in_run : command_run;
    job->is_plain = true;
    if (!transaction)
        job->use = use_of(request, plan);
    job->shares = spans && may_share(job);
    job->has_own_log = !spans && (plan->keys_count == 0 || plan->core == request->owner);
    worker->counters.commands_multi += spans;
}

void gf_scripts_start_command(struct gf_request *request, struct gf_plan *plan)
{
    struct gf_worker *worker = gf_worker_of(gf_core_here());
    struct gf_transaction *transaction =
        request->errand ? gf_transaction_of(request->errand) : NULL;
    uint32_t flags = transaction ? transaction->flags : request->command->flags;
    bool is_plain = !transaction || !(transaction->needs_job || transaction->is_over_nodes);
    struct gf_job *job =
        gf_job_create(request, plan->keys_count + (is_plain ? 0 : transaction->commands_count));
    const uint64_t *hashes = gf_plan_hashes(plan);

    /* A core that still reads its log could not log their changes. */
    GF_VERIFY(plan->keys_count == 0 || worker->durable.open || !gf_loading_is_on(worker));
    for (uint32_t i = 0; i < plan->keys_count; i++)
        job->keys[i] = (struct gf_hold_key){.hash = hashes[i], .partition = plan->partitions[i]};
    job->keys_count = plan->keys_count;
    job->transaction = transaction;
    job->script.read_only = !(flags & (GF_WRITE | GF_MAY_REPLICATE));
    worker->scripts->writers += !job->script.read_only;
    if (is_plain)
        job_make_plain(worker, job, plan);
    else
        gf_job_complete_exec(worker, job);
    gf_batching_start(worker, request);
}
