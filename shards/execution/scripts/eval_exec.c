/* EXEC as a job: how it runs each of its commands, and what it locks if it has more than plain
 * commands with declared keys. Such an EXEC runs on its connection's core. */
#include "core/assert.h"
#include "core/core.h"
#include "modules/calls.h"
#include "modules/row.h"
#include "modules/trait.h"
#include "shards/execution/clients/slow_event.h"
#include "shards/execution/dispatch/session.h"
#include "shards/execution/pubsub/monitor.h"
#include "shards/execution/run/execute.h"
#include "shards/execution/run/readers.h"
#include "shards/execution/script_store/caseless.h"
#include "shards/execution/script_store/catalog.h"
#include "shards/execution/scripts/call.h"
#include "shards/execution/scripts/job.h"
#include "shards/execution/scripts/scripts.h"
#include "shards/execution/transactions/transaction_run.h"
#include "shards/storage/memory/eviction.h"
#include "shards/worker.h"
#include "modules/keys/sort.h"

#define LIBRARIES_HASH UINT64_C(0x6c69627261726965) /* of a key that stands for them (changes.h) */

static struct gf_eval script_of(const struct gf_queued *queued)
{
    return (struct gf_eval){
        .command = queued->command, .words = queued->words, .words_count = queued->words_count};
}

static bool is_script(const struct gf_queued *queued)
{
    return queued->command->traits & GF_RUNS_SCRIPT;
}

/* ---- on the fiber -------------------------------------------------------------------------- */

struct runner {
    struct gf_transaction_runner runner;
    struct gf_batch *batch;
    bool admitted; /* as in struct gf_eval */
};

static void script_run(struct gf_batch *batch, struct gf_job *job, const struct gf_queued *queued,
                       bool admitted)
{
    struct gf_worker *worker = batch->hold.worker;
    struct gf_eval script = script_of(queued);
    uint64_t duration_ns = 0;
    struct gf_reply reply;

    script.admitted = admitted;
    gf_reply_init(&reply, &job->request->reply, job->request->caller.resp);
    if (!gf_eval_open(job->conn, &script, &reply)) {
        gf_eval_book(worker, &script, &reply, 0);
        return;
    }
    script.keys = job->keys + queued->keys_index;
    if ((worker->attention & GF_ATTENTION_MONITOR) && gf_conn_is_open(job->conn))
        gf_monitor_feed(job->conn, queued->words, queued->words_count);
    (void)gf_eval_run(batch, &script, job->request, &duration_ns); /* it cannot restart */
    if (duration_ns >= worker->notable_ns)
        gf_slow_event_add(job->conn, queued->command, queued->words, queued->words_count,
                          duration_ns);
    gf_program_release(script.program);
}

/* Without GF_HOME, the job may be on another core, where its connection must not be read. */
static bool needs_conn(const struct gf_job *job, const struct gf_command *command)
{
    return (command->flags & GF_HOME) || ((job->transaction->flags & GF_HOME) &&
                                          gf_session_is_subscribed_ping(job->conn, command));
}

/* The client has gone, and this session command matters to nobody else. */
static bool is_skipped(const struct gf_conn *conn, const struct gf_command *command)
{
    return !gf_conn_is_open(conn) && !(command->flags & (GF_WRITE | GF_MAY_REPLICATE)) &&
           !(command->traits & GF_SELECTS);
}

/* A session command may change what holds for the commands behind it. */
static enum gf_txn_verdict session_run(struct gf_batch *batch, const struct gf_call *call)
{
    struct gf_caller *caller = &batch->job->request->caller;
    struct gf_conn *conn = batch->job->conn;
    enum gf_txn_verdict verdict;

    gf_readers_begin_queued(conn, caller->tracks);
    verdict = gf_call_on_conn(batch, call, conn);
    caller->db = conn->session.db;
    caller->resp = conn->session.resp;
    caller->budget = gf_conn_budget(conn);
    caller->tracks = gf_readers_end_queued(conn);
    for (uint32_t i = 0; verdict == GF_TXN_GO && i < batch->hold.txn.count; i++) {
        const struct gf_participant *p = &batch->hold.txn.participants[i];

        gf_eviction_set_access(batch->hold.worker, batch->hold.worker->partitions, p->partitions,
                               p->partitions_count);
    }
    return verdict;
}

static void command_run(struct gf_transaction_runner *base, struct gf_queued *queued,
                        struct gf_chain *reply)
{
    const struct runner *runner = gf_container(base, struct runner, runner);
    struct gf_batch *batch = runner->batch;
    struct gf_job *job = batch->job;
    enum gf_txn_verdict verdict = GF_TXN_GO;
    struct gf_call call = {
        .command = queued->command,
        .words = queued->words,
        .words_count = queued->words_count,
        .caller = job->request->caller,
        .reply = reply,
    };

    if (queued != job->transaction->commands && gf_slice_is_over(&batch->hold.slice))
        gf_eval_yield(&batch->hold.slice, 0);
    if (is_script(queued)) {
        script_run(batch, job, queued, runner->admitted);
    } else if (!needs_conn(job, call.command)) {
        verdict = gf_call_on_keys(batch, &call);
        gf_transaction_report(batch->hold.worker, job->transaction, queued, call.duration_ns);
    } else if (!is_skipped(job->conn, call.command)) {
        verdict = session_run(batch, &call);
    }
    GF_ASSERT(verdict == GF_TXN_GO); /* it has the keys, or the token */
}

/* Decided once, so that a transaction is not refused halfway. EXEC has already checked one whose
 * plain commands need room. Over nodes, the coordinator asks the nodes of the keys. */
static bool exec_has_room(struct gf_worker *worker, const struct gf_transaction *transaction)
{
    if ((transaction->flags & GF_GROWS) || transaction->is_over_nodes)
        return true;
    if ((worker->attention & GF_ATTENTION_DISK) &&
        gf_durable_admits(worker, GF_WRITE | GF_GROWS) == GF_DURABLE_FULL)
        return false;
    return gf_worker_has_room(worker, transaction->size);
}

enum gf_txn_verdict gf_job_run_exec(struct gf_batch *batch, struct gf_job *job)
{
    struct gf_transaction *transaction = job->transaction;
    struct gf_hold *hold = &batch->hold;
    enum gf_txn_verdict verdict =
        job->roams && !job->is_over_nodes ? gf_batch_want_token(batch) : GF_TXN_GO;
    uint64_t before_ns = gf_slice_duration_ns(hold->worker, &hold->slice);
    struct runner runner = {
        .runner = {.run = command_run, .is_of_source = GF_USER_IS_SOURCE(job->user)},
        .batch = batch,
        .admitted = transaction->has_scripts && exec_has_room(hold->worker, transaction),
    };

    if (verdict != GF_TXN_GO || !gf_transaction_open_reply(hold->worker, transaction))
        return verdict;
    hold->may_restart = false;
    gf_transaction_run(transaction, &runner.runner);
    transaction->duration_ns = gf_slice_duration_ns(hold->worker, &hold->slice) - before_ns;
    return GF_TXN_GO;
}

/* ---- missing scripts ----------------------------------------------------------------------- */

/* The texts that a transaction adds to the cache. The limit keeps the search linear. */
struct new_scripts {
    uint32_t count;
    char shas[64][GF_SHA_TEXT_SIZE];
};

static bool sha_is_known(const struct gf_worker *worker, const struct new_scripts *added,
                         struct gf_bytes sha)
{
    for (uint32_t i = 0; i < added->count; i++) {
        if (gf_caseless_equal(sha, (struct gf_bytes){added->shas[i], GF_SHA_TEXT_SIZE}))
            return true;
    }
    return gf_script_cache_find_sha(&worker->catalog->scripts, sha) != NULL;
}

/* Of EVAL and SCRIPT LOAD; otherwise NULL. */
static const struct gf_bytes *text_of(const struct gf_queued *queued)
{
    if (is_script(queued))
        return gf_eval_source_of(queued->command) == GF_PROGRAM_BY_TEXT ? &queued->words[1] : NULL;
    return gf_bytes_is(queued->words[0], "SCRIPT") && gf_bytes_is(queued->words[1], "LOAD")
               ? &queued->words[2]
               : NULL;
}

bool gf_scripts_is_missing(const struct gf_conn *conn)
{
    const struct gf_transaction *transaction = conn->transaction;
    struct new_scripts added = {0};

    for (uint32_t i = 0; i < transaction->commands_count && added.count < GF_COUNT(added.shas);
         i++) {
        const struct gf_queued *queued = &transaction->commands[i];
        const struct gf_bytes *text = text_of(queued);
        char *sha = added.shas[added.count];

        if (text) {
            gf_lua_sha(*text, sha);
            added.count +=
                !sha_is_known(conn->worker, &added, (struct gf_bytes){sha, GF_SHA_TEXT_SIZE});
        } else if (is_script(queued) && gf_eval_source_of(queued->command) == GF_PROGRAM_BY_SHA &&
                   !sha_is_known(conn->worker, &added, queued->words[1])) {
            return true;
        }
    }
    return false;
}

/* ---- the start ----------------------------------------------------------------------------- */

/* A transaction cannot begin again, so it takes the token first if any script may need it. An
 * unknown script may be loaded by a command before it. A function may be replaced meanwhile. */
static void job_add_script(struct gf_job *job, const struct gf_queued *queued)
{
    struct gf_eval script = script_of(queued);
    struct gf_chain error = {0};
    struct gf_reply reply;

    script.cached_only = true; /* earlier commands of the transaction must not find it */
    gf_reply_init(&reply, &error, 2);
    if (gf_eval_open(job->conn, &script, &reply)) {
        job->roams |=
            script.program->is_function || gf_eval_needs_token(job->conn->worker, &script);
        gf_program_release(script.program);
    } else {
        job->roams = true;
    }
    gf_job_add_tag(job, &script);
    gf_chain_clear(&error);
}

static bool changes_libraries(const struct gf_command *command)
{
    return (command->flags & GF_HOME) && (command->flags & GF_WRITE) &&
           strcmp(command->group, "scripting") == 0;
}

/* Returns whether it needs the token, even without a script. */
static bool job_add_command(struct gf_job *job, const struct gf_queued *queued)
{
    const struct gf_worker *worker = job->conn->worker;

    if (is_script(queued))
        job_add_script(job, queued);
    if (changes_libraries(queued->command) && worker->layout.logs_shared_state) {
        job->keys[job->keys_count++] =
            (struct gf_hold_key){.hash = LIBRARIES_HASH, .partition = GF_LIBRARIES_PARTITION};
        return true;
    }
    if (gf_command_may_call(queued->command, queued->words, queued->words_count))
        return true;
    return worker->cold && /* sort_job.h */
           gf_sort_has_patterns(queued->command, queued->words, queued->words_count);
}

/* Beside a script, or over nodes: INFO counts keys, or a function may be replaced. The plan has
 * decided about GF_COUNTS_KEYS. */
static bool any_roams(const struct gf_transaction *transaction)
{
    for (uint32_t i = 0; i < transaction->commands_count; i++) {
        const struct gf_queued *queued = &transaction->commands[i];
        const struct gf_command *command = queued->command;

        if (command->traits & GF_COUNTS_KEYS)
            continue;
        if (gf_call_counts_keys(command, queued->words, queued->words_count) ||
            ((command->flags & GF_NOSCRIPT) && !(command->traits & (GF_RUNS_SCRIPT | GF_SEARCHES))))
            return true;
    }
    return false;
}

void gf_job_complete_exec(struct gf_worker *worker, struct gf_job *job)
{
    const struct gf_transaction *transaction = job->transaction;
    bool needs_token = false;

    job->run = gf_job_run_exec;
    for (uint32_t i = 0; i < transaction->commands_count; i++)
        needs_token |= job_add_command(job, &transaction->commands[i]);
    job->is_over_nodes = transaction->is_over_nodes;
    if (job->is_over_nodes)
        gf_request_retire(worker, job->request);
    job->is_plain = !transaction->has_scripts && !job->is_over_nodes && !needs_token;
    if (job->is_plain)
        job->use.is_whole = transaction->needs_all_keys;
    else
        job->roams |= transaction->needs_all_keys || needs_token || any_roams(transaction);
}
