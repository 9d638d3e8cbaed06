/* A command or EXEC on hot keys (requests/hot_keys.h) is a job whose keys are all declared. */
#include "shards/execution/requests/plan.h"
#include "shards/execution/requests/transaction_run.h"
#include "shards/execution/scripts/call.h"
#include "shards/execution/scripts/job.h"
#include "shards/execution/scripts/scripts.h"
#include "shards/worker.h"

static bool is_long(const struct gf_worker *worker, const struct gf_job *job)
{
    const struct gf_request *request = job->request;

    if (job->transaction)
        return gf_transaction_is_long(worker, job->transaction, request->caller.db);
    return gf_request_is_worth_slices(worker, request);
}

static enum gf_txn_verdict hot_run(struct gf_batch *batch, struct gf_job *job)
{
    struct gf_request *request = job->request;
    struct gf_call call = gf_job_call(job);

    if (!gf_list_empty(&batch->ran) && is_long(batch->hold.worker, job))
        return GF_TXN_RESTART; /* the jobs before it need not wait */
    if (job->transaction)
        return gf_job_run_exec(batch, job);
    batch->hold.may_restart = false;
    gf_call_on_held_keys(batch, &call, job->keys);
    request->duration_ns = call.duration_ns;
    return GF_TXN_GO;
}

void gf_scripts_take_hot(struct gf_request *request, struct gf_plan *plan)
{
    struct gf_worker *worker = request->conn->worker;
    struct gf_errand *exec = request->errand;
    struct gf_job *job = gf_job_create(request, plan->keys_count);
    const uint64_t *hashes = gf_plan_hashes(plan);
    uint32_t flags;

    for (uint32_t i = 0; i < plan->keys_count; i++)
        job->keys[i] = (struct gf_hold_key){.hash = hashes[i], .partition = plan->partitions[i]};
    job->keys_count = plan->keys_count;
    job->transaction = exec ? gf_transaction_of(exec) : NULL;
    job->errand.pipelined = true;
    job->run = hot_run;
    job->shares = true;
    job->is_hot = true;
    gf_hot_keys_enter(worker, &job->hot, plan);
    flags = exec ? job->transaction->flags : request->command->flags;
    job->script.read_only = !(flags & (GF_WRITE | GF_MAY_REPLICATE));
    worker->scripts->writers += !job->script.read_only;
    worker->counters.commands_multi++;
    gf_request_start(worker, request);
}
