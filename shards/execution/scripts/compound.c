/* See compound.h. */
#include "shards/execution/scripts/compound.h"

#include "core/text.h"
#include "modules/registry.h"
#include "modules/trait.h"
#include "shards/base/partitions/keys.h"
#include "shards/execution/clients/slow_event.h"
#include "shards/execution/jobs/request_run.h"
#include "shards/execution/scripts/call_reply.h"
#include "shards/execution/scripts/job.h"
#include "shards/execution/scripts/scripts.h"
#include "shards/execution/scripts/sort_job.h"
#include "shards/worker.h"

static void result_take(struct gf_compound *compound, struct gf_chain *chain)
{
    struct gf_buf *result = &compound->result;
    struct gf_pace hold_pace;
    struct gf_pace *pace = gf_hold_pace_init(&hold_pace, &compound->batch->hold);

    if (gf_chain_is_cut(chain) || gf_buf_try_reserve(result, gf_chain_size(chain)) != GF_OK) {
        gf_call_reply_drain(chain, NULL, pace);
        gf_text_format(result, "-%s\r\n", gf_message_text(GF_MSG_OOM));
        return;
    }
    result->size = gf_chain_size(chain);
    gf_call_reply_drain(chain, result->data, pace);
}

struct gf_bytes gf_compound_call(struct gf_compound *compound, const struct gf_bytes *words,
                                 uint32_t count)
{
    struct gf_hold *hold = &compound->batch->hold;
    struct gf_chain chain = {0};
    struct gf_call call = {
        .command = gf_registry_find(hold->worker->plugins->registry, words[0]),
        .words = words,
        .words_count = count,
        .caller = gf_call_caller(compound->batch, compound->call->caller.db, 2, GF_BUDGET_CLIENT),
        .in_compound = true,
        .reply = &chain,
    };

    gf_buf_deinit(&compound->result);
    if (gf_slice_is_over(&hold->slice))
        gf_hold_yield(hold, 0);
    if (compound->verdict == GF_TXN_GO)
        compound->verdict = gf_call_on_keys(compound->batch, &call);
    result_take(compound, &chain);
    return compound->verdict == GF_TXN_GO ? gf_buf_bytes(&compound->result) : GF_BYTES("");
}

bool gf_compound_begin_effects(struct gf_compound *compound)
{
    struct gf_batch *batch = compound->batch;

    GF_ASSERT(compound->verdict == GF_TXN_GO);
    if (batch->hold.may_restart && !gf_list_empty(&batch->ran))
        compound->verdict = GF_TXN_RESTART; /* the jobs before it need not wait */
    else if (batch->run)
        compound->verdict = gf_eval_before_call(batch->run, compound->call);
    if (compound->verdict != GF_TXN_GO)
        return false;
    batch->hold.may_restart = false;
    gf_batch_set_long(batch);
    return true;
}

enum gf_txn_verdict gf_compound_run(struct gf_batch *batch, const struct gf_call *call,
                                    struct gf_conn *conn)
{
    struct gf_hold *hold = &batch->hold;
    uint64_t before_ns = gf_slice_duration_ns(hold->worker, &hold->slice);
    struct gf_call timed = *call;
    struct gf_reply reply;
    struct gf_args args;
    struct gf_compound compound = {
        .exec = {.args = &args, .reply = &reply, .command = call->command},
        .batch = batch,
        .call = call,
    };

    gf_args_init(&args, call->words, call->words_count);
    gf_caller_reply(&call->caller, &reply, call->reply);
    call->command->run(&compound.exec);
    gf_buf_deinit(&compound.result);
    if (compound.verdict != GF_TXN_GO)
        return compound.verdict;
    timed.duration_ns = gf_slice_duration_ns(hold->worker, &hold->slice) - before_ns;
    gf_eval_book(hold->worker, &(struct gf_eval){.command = call->command}, &reply,
                 timed.duration_ns);
    gf_call_report(&timed, conn);
    return GF_TXN_GO;
}

static enum gf_txn_verdict job_run(struct gf_batch *batch, struct gf_job *job)
{
    struct gf_call call = gf_job_call(job);
    enum gf_txn_verdict verdict;

    if (call.command->traits & GF_COMPOUND)
        return gf_compound_run(batch, &call, job->conn);
    verdict = job->is_sort ? gf_sort_job_run(batch, &call) : gf_call_on_keys(batch, &call);
    if (verdict == GF_TXN_GO && call.duration_ns >= batch->hold.worker->notable_ns)
        gf_slow_event_add(job->conn, call.command, call.words, call.words_count, call.duration_ns);
    return verdict;
}

void gf_compound_start(struct gf_conn *conn, const struct gf_command *command,
                       const struct gf_bytes *words, uint32_t count)
{
    struct gf_worker *worker = conn->worker;
    struct gf_request *request = gf_request_acquire(conn, command);
    struct gf_keys keys;
    struct gf_job *job;

    gf_keys_init(&keys, command, words, count);
    job = gf_job_create(request, keys.count);
    for (uint32_t i = 0; i < keys.count; i++)
        job->keys[job->keys_count++] = gf_hold_key_of(worker, words[keys.indexes[i]]);
    gf_keys_deinit(&keys);
    gf_request_keep_words(request, words, count);
    job->run = job_run;
    job->is_sort = !(command->traits & (GF_COMPOUND | GF_FLUSHES));
    job->script.read_only = !(command->flags & GF_WRITE);
    job->is_over_nodes = worker->scripts->over_nodes != NULL;
    if (job->is_over_nodes)
        gf_request_retire(worker, request);
    worker->scripts->writers += !job->script.read_only;
    gf_request_line_up(request);
    gf_conn_hold(conn);
    gf_request_arrive(worker, request);
}
