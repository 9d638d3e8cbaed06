/* Making jobs, choosing their core, and keeping those of a connection in order. See job.h. */
#include "shards/execution/scripts/job.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"
#include "modules/trait.h"
#include "shards/base/partitions/keys.h"
#include "shards/base/placement/directory.h"
#include "shards/execution/batches/batching.h"
#include "shards/execution/batches/order.h"
#include "shards/execution/dispatch/handover.h"
#include "shards/execution/jobs/request_run.h"
#include "shards/execution/pubsub/monitor.h"
#include "shards/execution/pubsub/publish.h"
#include "shards/execution/requests/answer.h"
#include "shards/execution/requests/pipeline.h"
#include "shards/execution/requests/words.h"
#include "shards/execution/run/execute.h"
#include "shards/execution/scripts/compound.h"
#include "shards/execution/scripts/job_queue.h"
#include "shards/execution/scripts/over_nodes.h"
#include "shards/execution/scripts/scripts.h"
#include "shards/execution/transactions/transaction.h"
#include "shards/server.h"
#include "shards/worker.h"

/* ---- on the core that runs it -------------------------------------------------------------- */

static bool job_arrive(struct gf_worker *worker, struct gf_request *request)
{
    struct gf_job *job = gf_container(request->errand, struct gf_job, errand);
    struct gf_job *before = job->conn ? job->conn->last_job : NULL;

    if (job->conn)
        job->conn->last_job = job;
    job->arriving = true;
    if (before)
        before->behind = job;
    else
        gf_job_queue_submit(worker, job);
    job->arriving = false;
    return job->finished;
}

struct gf_job *gf_job_pass_turn(struct gf_job *job)
{
    GF_ASSERT(!job->has_passed_turn);
    job->has_passed_turn = true;
    if (!job->behind && job->conn)
        job->conn->last_job = NULL;
    return job->behind;
}

static void delivery_done(struct gf_op *op, int result)
{
    struct gf_job *job = gf_container(op, struct gf_job, delivery);

    (void)result; /* always GF_OK */
    gf_request_ran(&job->conn->worker->server->workers[job->request->owner], job->request);
}

/* Held messages leave with the commit. The client's next one may leave from another node, so the
 * answer waits until they have arrived. */
void gf_job_finish(struct gf_worker *worker, struct gf_job *job, uint64_t position)
{
    if (job->has_published && worker->layout.splits_keys && gf_embargo_is_on(worker)) {
        GF_ASSERT(job->request->owner == worker->core->id);
        job->delivery.done = delivery_done;
        gf_publish_await(worker, position, &job->delivery);
        return;
    }
    job->finished = true;
    if (!job->arriving)
        gf_request_ran(worker, job->request);
}

/* In a spread cluster, only a job over nodes can have the cluster's token. */
bool gf_job_is_timed(const struct gf_worker *worker, const struct gf_job *job)
{
    return job->script.program && (gf_eval_habits(&job->script) & GF_HABIT_TIMED) &&
           (job->is_over_nodes || !worker->layout.splits_keys) &&
           gf_eval_needs_token(worker, &job->script);
}

struct gf_call gf_job_call(const struct gf_job *job)
{
    struct gf_request *request = job->request;

    return (struct gf_call){
        .command = request->command,
        .words = request->words,
        .words_count = request->words_count,
        .caller = request->caller,
        .reply = &request->reply,
    };
}

static enum gf_txn_verdict job_run_script(struct gf_batch *batch, struct gf_job *job)
{
    struct gf_request *request = job->request;

    return gf_eval_run(batch, &job->script, request, &request->duration_ns);
}

/* ---- at home ------------------------------------------------------------------------------- */

static void job_done(struct gf_worker *worker, struct gf_errand *errand)
{
    struct gf_job *job = gf_container(errand, struct gf_job, errand);
    struct gf_conn *conn = job->conn;

    if (job->is_in_doubt)
        conn->is_in_doubt = true;
    if (job->transaction)
        job->transaction->errand.done(worker, &job->transaction->errand);
    else if (job->script.program)
        gf_program_release(job->script.program);
    if (job->ended)
        job->ended(job->owner);
    worker->scripts->writers -= !job->script.read_only;
    gf_free(GF_MEMORY_OTHER, job);
    if (!conn)
        return;
    if (--conn->jobs_count == 0)
        conn->attention &= ~(uint32_t)GF_ATTENTION_SCRIPTS;
    gf_conn_unpin(conn);
}

struct gf_job *gf_job_create(struct gf_request *request, uint32_t keys_max)
{
    struct gf_job *job = gf_alloc(GF_MEMORY_OTHER, sizeof(*job) + keys_max * sizeof(job->keys[0]));
    struct gf_conn *conn = request->conn;

    *job = (struct gf_job){.errand = {.run = job_arrive, .done = job_done},
                           .request = request,
                           .conn = conn,
                           .use.changes = true};
    request->errand = &job->errand;
    if (!conn)
        return job;
    if (conn->state > GF_CONN_DRAINING) /* its rows were turned back after the close */
        request->conn = NULL;
    job->user = conn->session.user;
    job->follows = conn->jobs_count++ > 0;
    conn->jobs_core = request->owner;
    conn->attention |= GF_ATTENTION_SCRIPTS;
    gf_conn_pin(conn);
    return job;
}

void gf_job_add_tag(struct gf_job *job, const struct gf_eval *script)
{
    uint64_t slot;
    uint16_t partition;

    if (!script->tagged || script->read_only)
        return;
    slot = gf_slot_of(script->words[GF_EVAL_KEY_FIRST]);
    partition = (uint16_t)(slot >> job->conn->worker->server->router.slot_shift);
    job->keys[job->keys_count++] =
        (struct gf_hold_key){.hash = gf_random_next(&slot), .partition = partition};
}

static uint16_t key_core(const struct gf_worker *worker, const struct gf_eval *script, uint32_t i)
{
    const struct gf_router *router = &worker->server->router;

    return router->owners[gf_router_partition(router, script->words[GF_EVAL_KEY_FIRST + i])];
}

/* A gathered core can visit the others, and they cannot visit it (batches/balance.h). */
static bool stays_gathered(const struct gf_worker *worker, const struct gf_eval *script)
{
    for (uint32_t i = 1; i < script->keys_count && gf_balance_is_gathered(&worker->balance); i++) {
        if (key_core(worker, script, i) == worker->core->id)
            return true;
    }
    return false;
}

/* Scripts that roam all need the token, so they meet on one core and share batches there. */
static uint16_t core_for(const struct gf_conn *conn, const struct gf_eval *script)
{
    const struct gf_worker *worker = conn->worker;

    if (worker->core->count == 1 || gf_order_stays_home(conn))
        return worker->core->id;
    if (gf_eval_habits(script) & GF_HABIT_ROAMS)
        return worker->core->count - 1;
    if (script->keys_count == 0)
        return conn->jobs_count > 0 ? conn->jobs_core : worker->core->id;
    if (conn->jobs_count > 0 && script->keys_count > 1 && !script->tagged)
        return conn->jobs_core; /* it is likely to borrow anyway, and the pipeline need not wait */
    return stays_gathered(worker, script) ? worker->core->id : key_core(worker, script, 0);
}

/* A script that may write waits for a slow disk and for eviction, as any write does. */
static bool is_throttled(struct gf_conn *conn, const struct gf_eval *script)
{
    struct gf_worker *worker = conn->worker;

    if (worker->attention == 0 || script->read_only)
        return false;
    if ((worker->attention & GF_ATTENTION_DISK) &&
        gf_durable_admits(worker, GF_WRITE) == GF_DURABLE_LATER) {
        gf_throttle_hold(conn);
        return true;
    }
    return (worker->attention & GF_ATTENTION_MEMORY) &&
           gf_maxmemory_delays(worker, conn->requests_count > 0);
}

static bool may_start(struct gf_conn *conn, const struct gf_eval *script, uint16_t core,
                      bool is_over_nodes)
{
    struct gf_worker *worker = conn->worker;

    if (conn->requests_count > 0 &&
        (conn->jobs_count == 0 || conn->jobs_core != core || is_over_nodes)) {
        gf_conn_drain(conn);
        return false;
    }
    if (!script->read_only && gf_pause_applies(worker, script->command, GF_WRITE)) {
        gf_pause_hold(conn);
        return false;
    }
    return !is_throttled(conn, script);
}

/* Its participants take all its keys, and nothing of its connection runs beside it. */
static void job_go_over_nodes(struct gf_job *job)
{
    job->is_over_nodes = true;
    job->errand.pipelined = false;
    job->shares = false;
    job->roams = gf_eval_habits(&job->script) & GF_HABIT_ROAMS;
    /* The token comes before the keys, or its holder would wait for those who wait for it. */
    job->wants_token = !job->script.read_only && (gf_eval_habits(&job->script) & GF_HABIT_WRITES) &&
                       gf_eval_needs_token(job->conn->worker, &job->script);
    gf_request_retire(job->conn->worker, job->request);
    gf_conn_hold(job->conn);
}

static void job_start(struct gf_conn *conn, struct gf_request *request,
                      const struct gf_eval *script, bool is_over_nodes)
{
    struct gf_worker *worker = conn->worker;
    struct gf_job *job = gf_job_create(request, script->keys_count + 1);
    uint32_t habits = gf_eval_habits(script);
    bool is_replicated = gf_record_is_replicated(&worker->record);
    bool spread = false;

    request->command = script->command;
    gf_request_keep_words(request, script->words, script->words_count);
    gf_request_line_up(request);
    job->errand.pipelined = true;
    job->run = job_run_script;
    job->script = *script;
    worker->scripts->writers += !script->read_only;
    job->script.words = request->words;
    job->script.keys = job->keys;
    job->keys_count = script->keys_count;
    for (uint32_t i = 0; i < job->keys_count; i++) {
        job->keys[i] = gf_hold_key_of(worker, script->words[GF_EVAL_KEY_FIRST + i]);
        spread |= worker->server->router.owners[job->keys[i].partition] != request->owner;
        spread |= is_replicated && job->keys[i].partition != job->keys[0].partition;
    }
    gf_job_add_tag(job, script);
    job->is_proven = gf_program_is_proven(script->program, worker->plugins->registry);
    job->roams = (habits & GF_HABIT_ROAMS) && (worker->core->count > 1 || is_replicated);
    job->shares = (spread || job->roams) && (habits & GF_HABIT_QUICK);
    if (is_over_nodes)
        job_go_over_nodes(job);
    gf_conn_note_owner(conn, request->owner);
    gf_batching_start(worker, request);
}

/* A command with GF_CALLS. One with GF_CALLS_IF_LINKED is pipelined like a script. */
static bool calling_dispatch(struct gf_conn *conn, const struct gf_command *command,
                             const struct gf_bytes *words, uint32_t count)
{
    struct gf_worker *worker = conn->worker;
    struct gf_eval eval = {.command = command, .read_only = !(command->flags & GF_WRITE)};
    struct gf_keys keys;
    bool is_over_nodes = false, is_alone;

    gf_keys_init(&keys, command, words, count);
    for (uint32_t i = 0; i < keys.count && worker->layout.splits_keys; i++)
        is_over_nodes |=
            worker->homes[gf_hold_key_of(worker, words[keys.indexes[i]]).partition] == GF_NOT_HERE;
    gf_keys_deinit(&keys);
    is_alone = is_over_nodes || conn->tracking || !(command->more_flags & GF_CALLS_IF_LINKED);
    if (!may_start(conn, &eval, worker->core->id, is_alone))
        return false;
    if (!(command->flags & GF_GROWS) || is_over_nodes ||
        gf_worker_has_room(worker, gf_words_size(words, count))) {
        gf_compound_start_calling(conn, command, words, count,
                                  (struct gf_calling_way){is_over_nodes, is_alone});
        return true;
    }
    gf_answer_error(conn, GF_MSG_OOM, NULL);
    gf_worker_stats_of(worker, command)->rejected++;
    return true;
}

static bool script_dispatch(struct gf_conn *conn, const struct gf_command *command,
                            const struct gf_bytes *words, uint32_t count)
{
    struct gf_eval script = {.command = command, .words = words, .words_count = count};
    struct gf_reply reply;
    struct gf_request *request = gf_answer_park(conn, &reply);
    const struct gf_over_nodes_hooks *hooks = conn->worker->scripts->over_nodes;
    enum gf_script_place place;

    if (!gf_eval_open(conn, &script, &reply)) {
        gf_answer_confirm(conn); /* a later leader may have that program */
        gf_eval_book(conn->worker, &script, &reply, 0);
        gf_answer_parked(conn, request);
        gf_conn_complete(conn, request);
        return true;
    }
    place = hooks ? hooks->place(conn, &script) : GF_SCRIPT_HERE;
    request->owner = place == GF_SCRIPT_HERE ? core_for(conn, &script) : conn->worker->core->id;
    if (place > GF_SCRIPT_OVER_NODES ||
        !may_start(conn, &script, request->owner, place == GF_SCRIPT_OVER_NODES)) {
        gf_program_release(script.program);
        gf_request_release(conn->worker, request);
        return place == GF_SCRIPT_PASSED;
    }
    if (conn->worker->attention & GF_ATTENTION_MONITOR)
        gf_monitor_feed(conn, words, count);
    job_start(conn, request, &script, place == GF_SCRIPT_OVER_NODES);
    return true;
}

bool gf_scripts_dispatch(struct gf_conn *conn, const struct gf_command *command,
                         const struct gf_bytes *words, uint32_t count)
{
    if (command->traits & GF_RUNS_SCRIPT)
        return script_dispatch(conn, command, words, count);
    if (command->more_flags & GF_CALLS)
        return calling_dispatch(conn, command, words, count);
    gf_compound_start(conn, command, words, count);
    return true;
}
