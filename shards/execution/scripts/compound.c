/* See compound.h. */
#include "shards/execution/scripts/compound.h"

#include "core/text.h"
#include "modules/trait.h"
#include "shards/base/partitions/keys.h"
#include "shards/execution/clients/permit.h"
#include "shards/execution/clients/slow_event.h"
#include "shards/execution/jobs/request_run.h"
#include "shards/execution/scripts/call_reply.h"
#include "shards/execution/scripts/job.h"
#include "shards/execution/scripts/over_nodes.h"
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

/* A job of its own that names no keys. */
static bool is_query(const struct gf_compound *compound)
{
    const struct gf_batch *batch = compound->batch;

    return !gf_command_has_keys(compound->call->command) && !batch->run && !batch->job->transaction;
}

/* Gives its keys back at once. */
static enum gf_txn_verdict read_alone(struct gf_batch *batch, struct gf_call *call)
{
    struct gf_hold *hold = &batch->hold;
    const struct gf_over_nodes_hooks *hooks = hold->worker->scripts->over_nodes;
    enum gf_txn_verdict verdict;
    uint64_t position;

    if (hooks)
        return hooks->read_alone(batch, call);
    verdict = gf_call_on_keys(batch, call);
    position = gf_hold_commit(hold);
    if (hold->worker->durable.sync && !call->caller.hasty)
        gf_request_wait_for(batch->job->request, position);
    return verdict == GF_TXN_GO ? gf_hold_lock(hold, NULL, 0) : verdict;
}

/* After a write it cannot begin again. A script sees to that; over nodes, writes are undone. */
static void call_run(struct gf_compound *compound, struct gf_call *call)
{
    struct gf_batch *batch = compound->batch;

    if (gf_slice_is_over(&batch->hold.slice))
        gf_hold_yield(&batch->hold, 0);
    if (compound->verdict != GF_TXN_GO)
        return;
    call->in_compound = true;
    compound->verdict = is_query(compound) ? read_alone(batch, call) : gf_call_on_keys(batch, call);
    if (compound->verdict == GF_TXN_GO && (call->command->flags & GF_WRITE) && !batch->run &&
        !batch->job->is_over_nodes)
        batch->hold.may_restart = false;
}

static struct gf_bytes calls_call(struct gf_calls *calls, const struct gf_bytes *words,
                                  uint32_t count)
{
    struct gf_compound *compound = gf_compound_of(&calls->exec);
    const struct gf_command *caller = compound->call->command;
    struct gf_chain chain = {0};
    struct gf_call call = {
        .command =
            gf_calls_row(compound->batch->hold.worker->plugins->registry, caller, words, count),
        .words = words,
        .words_count = count,
        .caller = gf_call_caller(compound->batch, compound->call->caller.db, 2, GF_BUDGET_CLIENT),
        .reply = &chain,
    };

    if (!call.command)
        return GF_BYTES("-ERR this command cannot call that one with these arguments\r\n");
    call.caller.one_core = false;
    call.caller.tracks &= (caller->flags & GF_READ) && gf_command_has_keys(caller);
    call_run(compound, &call);
    gf_buf_deinit(&compound->result);
    result_take(compound, &chain);
    return compound->verdict == GF_TXN_GO ? gf_buf_bytes(&compound->result) : GF_BYTES("");
}

static void calls_run_plain(struct gf_calls *calls)
{
    struct gf_compound *compound = gf_compound_of(&calls->exec);
    struct gf_call call = *compound->call;

    compound->has_run_plain = true;
    call_run(compound, &call);
}

static bool calls_may_read(struct gf_calls *calls, struct gf_bytes key)
{
    const struct gf_compound *compound = gf_compound_of(&calls->exec);
    const struct gf_worker *worker = compound->batch->hold.worker;
    const struct gf_call *call = compound->call;
    struct gf_user *user = gf_permit_limits_of(worker, compound->batch->job->user);
    struct gf_rights_request request =
        gf_permit_request(worker, call->command, call->words, call->words_count);

    request.db = call->caller.db;
    return !user || gf_rights_allow_finding(user, &request, key);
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

enum gf_txn_verdict gf_compound_perform(struct gf_batch *batch, struct gf_call *call)
{
    struct gf_hold *hold = &batch->hold;
    uint64_t before_ns = gf_slice_duration_ns(hold->worker, &hold->slice);
    struct gf_reply reply;
    struct gf_args args;
    struct gf_compound compound = {
        .calls = {.exec = {.args = &args, .reply = &reply, .command = call->command},
                  .call = calls_call,
                  .run_plain = calls_run_plain,
                  .may_read = calls_may_read},
        .batch = batch,
        .call = call,
    };

    compound.calls.exec.now_ms = hold->slice.now_ms;
    compound.calls.exec.db = call->caller.db;
    (void)gf_hold_pace_init(&compound.calls.exec.pace, hold);
    gf_args_init(&args, call->words, call->words_count);
    gf_caller_reply(&call->caller, &reply, call->reply);
    call->command->run(&compound.calls.exec);
    gf_buf_deinit(&compound.result);
    call->duration_ns = gf_slice_duration_ns(hold->worker, &hold->slice) - before_ns;
    if (compound.verdict == GF_TXN_GO && !compound.has_run_plain)
        gf_eval_book(hold->worker, &(struct gf_eval){.command = call->command}, &reply,
                     call->duration_ns);
    return compound.verdict;
}

enum gf_txn_verdict gf_compound_run(struct gf_batch *batch, const struct gf_call *call,
                                    struct gf_conn *conn)
{
    struct gf_call timed = *call;
    enum gf_txn_verdict verdict = gf_compound_perform(batch, &timed);

    if (verdict == GF_TXN_GO)
        gf_call_report(&timed, conn);
    return verdict;
}

static enum gf_txn_verdict calling_run(struct gf_batch *batch, struct gf_job *job)
{
    struct gf_call call = gf_job_call(job);
    enum gf_txn_verdict verdict = gf_compound_perform(batch, &call);

    job->request->duration_ns = call.duration_ns;
    if (verdict != GF_TXN_GO)
        gf_request_drop_reply(job->request);
    return verdict;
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

static struct gf_job *job_make(struct gf_conn *conn, const struct gf_command *command,
                               const struct gf_bytes *words, uint32_t count)
{
    struct gf_request *request = gf_request_acquire(conn, command);
    struct gf_keys keys;
    struct gf_job *job;

    gf_keys_init(&keys, command, words, count);
    job = gf_job_create(request, keys.count);
    for (uint32_t i = 0; i < keys.count; i++)
        job->keys[job->keys_count++] = gf_hold_key_of(conn->worker, words[keys.indexes[i]]);
    gf_keys_deinit(&keys);
    gf_request_keep_words(request, words, count);
    job->script.read_only = !(command->flags & GF_WRITE);
    conn->worker->scripts->writers += !job->script.read_only;
    return job;
}

static void job_start(struct gf_conn *conn, struct gf_job *job)
{
    if (job->is_over_nodes || (job->keys_count == 0 && conn->worker->layout.splits_keys))
        gf_request_retire(conn->worker, job->request);
    gf_request_line_up(job->request);
    if (!job->errand.pipelined)
        gf_conn_hold(conn);
    gf_request_arrive(conn->worker, job->request);
}

void gf_compound_start(struct gf_conn *conn, const struct gf_command *command,
                       const struct gf_bytes *words, uint32_t count)
{
    struct gf_job *job = job_make(conn, command, words, count);

    job->run = job_run;
    job->is_sort = !(command->traits & (GF_COMPOUND | GF_FLUSHES));
    job->is_over_nodes = conn->worker->scripts->over_nodes != NULL;
    job_start(conn, job);
}

void gf_compound_start_calling(struct gf_conn *conn, const struct gf_command *command,
                               const struct gf_bytes *words, uint32_t count,
                               struct gf_calling_way way)
{
    struct gf_job *job = job_make(conn, command, words, count);

    job->run = calling_run;
    job->is_over_nodes = way.is_over_nodes;
    job->errand.pipelined = job->shares = !way.is_alone;
    job_start(conn, job);
}
