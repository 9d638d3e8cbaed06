/* The server as a running script sees it: redis.call, pauses, and being aborted. See eval.h. */
#include "core/assert.h"
#include "core/core.h"
#include "core/log.h"
#include "modules/registry.h"
#include "modules/trait.h"
#include "protocol/reply_budget.h"
#include "shards/execution/clients/permit.h"
#include "shards/execution/dispatch/admission.h"
#include "shards/execution/requests/request.h"
#include "shards/execution/requests/words.h"
#include "shards/execution/run/execute.h"
#include "shards/execution/script_store/catalog.h"
#include "shards/execution/scripts/call.h"
#include "shards/execution/scripts/call_reply.h"
#include "shards/execution/scripts/eval.h"
#include "shards/execution/scripts/job.h"
#include "shards/execution/scripts/over_nodes.h"
#include "shards/execution/scripts/scripts.h"
#include "shards/server.h"
#include "shards/worker.h"

#define QUICK_PAUSES 10u            /* a run with more is long */
#define WRITTEN_SIZE_MAX (1u << 30) /* its changes wait in memory for the commit */
#define WORD_LOG_SIZE 4u            /* about, beside its bytes */
#define CALL_STEPS 16u

static struct gf_eval_run *run_of(struct gf_lua_host *host)
{
    return gf_container(host, struct gf_eval_run, host);
}

static void run_abort_unless_go(struct gf_eval_run *run, enum gf_txn_verdict verdict)
{
    if (verdict == GF_TXN_GO || run->host.abort)
        return;
    run->verdict = verdict;
    run->host.abort = gf_message_text(gf_txn_verdict_message(verdict));
}

/* ---- pauses -------------------------------------------------------------------------------- */

static void run_watch_time(struct gf_eval_run *run)
{
    struct gf_hold *hold = &run->batch->hold;
    const struct gf_program *program = run->script->program;
    uint64_t ran_ms = (hold->worker->core->now_ns - run->since_ns - hold->waited_ns) / 1000000u;
    uint64_t threshold_ms = (uint64_t)hold->worker->settings.busy_reply_threshold;

    if (++run->pauses == QUICK_PAUSES) {
        gf_eval_unlearn(run->script, GF_HABIT_QUICK);
        gf_batch_set_long(run->batch);
        if (hold->txn.terms.is_placed) /* rows that queued behind it could not get BUSY */
            gf_txn_announce_keys(&hold->txn);
        if (hold->may_restart && !gf_list_empty(&run->batch->ran))
            run_abort_unless_go(run, GF_TXN_RESTART); /* the jobs before it need not wait */
    }
    if (hold->txn.terms.busy != GF_TXN_GO || !hold->slice.is_long || threshold_ms == 0 ||
        ran_ms < threshold_ms)
        return;
    hold->txn.terms.busy = program->is_function ? GF_TXN_BUSY_FUNCTION : GF_TXN_BUSY_SCRIPT;
    gf_log_line(GF_LOG_WARNING, "script %.*s has run for %llu ms: commands on its keys get BUSY",
                (int)program->name.size, program->name.data, (unsigned long long)ran_ms);
}

void gf_eval_yield(struct gf_slice *slice, uint64_t rest_ns)
{
    struct gf_hold *hold = gf_container(slice, struct gf_hold, slice);
    struct gf_eval_run *run = gf_container(hold, struct gf_batch, hold)->run;

    if (run)
        run_watch_time(run);
    else
        gf_batch_set_long(gf_container(hold, struct gf_batch, hold));
    gf_hold_yield(hold, rest_ns);
    gf_catalog_limit_lua(hold->worker);
    if (run && hold->killed)
        run_abort_unless_go(run, GF_TXN_KILLED);
}

/* A wait for another node renews the slice, so a script that makes calls there may never use one
 * up.
 */
static void host_pause(struct gf_pace *pace)
{
    struct gf_eval_run *run = run_of(gf_container(pace, struct gf_lua_host, pace));
    struct gf_hold *hold = &run->batch->hold;
    bool spans_nodes = run->batch->coordinator != NULL;

    if (gf_slice_is_over(&hold->slice) ||
        (spans_nodes && hold->worker->core->now_ns - run->paused_ns > GF_SLICE_NS)) {
        gf_eval_yield(&hold->slice, 0);
        run->paused_ns = hold->worker->core->now_ns;
    }
    if (spans_nodes && hold->txn.terms.busy != GF_TXN_GO)
        hold->worker->scripts->over_nodes->say_busy(run->batch);
    gf_slice_wind(hold->worker, pace);
}

/* ---- redis.call ---------------------------------------------------------------------------- */

static const struct gf_command *command_find(const struct gf_worker *worker,
                                             const struct gf_bytes *words, uint32_t count)
{
    const struct gf_registry *registry = worker->plugins->registry;
    const struct gf_command *command = gf_registry_find_public(registry, words[0]);
    const struct gf_command *container;

    if (command && command->subcommands_count > 0 && count >= 2)
        return gf_registry_find_words(registry, words, count, &container);
    return command;
}

/* With a whole line of CLIENT LIST, because clients parse that. */
static void refusal_log(struct gf_eval_run *run, const struct gf_call *call,
                        struct gf_permit_refusal *refusal)
{
    struct gf_job *job = run->batch->job;

    if (++run->denials_count <= job->denials_logged)
        return;
    job->denials_logged++;
    refusal->conn = gf_call_conn(run->batch, call);
    refusal->conn->session.last_command = run->script->command;
    gf_permit_log(refusal);
}

/* false: the call's reply has the error. */
static bool call_admit(struct gf_eval_run *run, const struct gf_call *call)
{
    const struct gf_eval *script = run->script;
    struct gf_permit_refusal refusal;
    struct gf_reply reply;
    struct gf_admission a = {
        .worker = run->batch->hold.worker,
        .command = call->command,
        .words = call->words,
        .words_count = call->words_count,
        .reply = &reply,
        .script.limits = run->limits,
        .script.refusal = &refusal,
        .script.db = call->caller.db,
        .script.read_only = script->read_only,
        .script.has_begun = run->wrote || script->admitted,
        .script.lacks_memory = !run->had_memory && (script->program->flags & GF_SCRIPT_LEGACY),
    };

    gf_reply_init(&reply, call->reply, call->caller.resp);
    refusal.denial.reason = GF_DENIED_NOTHING;
    if (gf_admit_call(&a))
        return true;
    if (refusal.denial.reason != GF_DENIED_NOTHING)
        refusal_log(run, call, &refusal);
    gf_stats_count_error(a.worker, reply.failure);
    if (call->command)
        gf_worker_stats_of(a.worker, call->command)->rejected++;
    return false;
}

enum gf_txn_verdict gf_eval_before_call(struct gf_eval_run *run, const struct gf_call *call)
{
    struct gf_hold *hold = &run->batch->hold;
    uint32_t flags = call->command->flags;
    enum gf_txn_verdict verdict = GF_TXN_GO;

    if (!(flags & (GF_WRITE | GF_MAY_REPLICATE)))
        return GF_TXN_GO;
    if (run->verdict != GF_TXN_GO)
        return run->verdict; /* a pause within this call has ended the run */
    if (hold->may_restart && gf_eval_needs_token(hold->worker, run->script))
        verdict = run->batch->coordinator
                      ? hold->worker->scripts->over_nodes->want_token(run->batch)
                      : gf_hold_want_token(hold);
    if (hold->killed || verdict != GF_TXN_GO)
        return hold->killed ? GF_TXN_KILLED : verdict;
    hold->may_restart = false;
    run->had_effect = true;
    run->wrote |= (flags & GF_WRITE) && !gf_command_is_strict_read(call->command);
    if (hold->worker->record.on && (flags & GF_WRITE))
        run->written_size += gf_words_size(call->words, call->words_count) +
                             (size_t)call->words_count * WORD_LOG_SIZE;
    if (run->written_size > WRITTEN_SIZE_MAX)
        run->host.abort = gf_message_text(GF_MSG_SCRIPT_WROTE_TOO_MUCH);
    return GF_TXN_GO;
}

/* A script that turns out to be timed begins again, if it still can. */
static enum gf_txn_verdict time_note(const struct gf_eval_run *run)
{
    const struct gf_batch *batch = run->batch;

    gf_eval_learn(run->script, GF_HABIT_TIMED);
    return batch->hold.may_restart && !batch->job->wants_token &&
                   gf_job_is_timed(batch->hold.worker, batch->job)
               ? GF_TXN_RESTART
               : GF_TXN_GO;
}

static enum gf_txn_verdict call_run(struct gf_eval_run *run, struct gf_call *call)
{
    struct gf_batch *batch = run->batch;
    struct gf_worker *worker = batch->hold.worker;
    bool at_home = (call->command->flags & GF_HOME) != 0;
    enum gf_txn_verdict verdict;

    if (call->command->traits & GF_COMPOUND) /* it gets its keys before it has an effect */
        return gf_call_on_conn(batch, call, gf_call_conn(batch, call));
    verdict = at_home ? gf_eval_before_call(run, call) : gf_call_on_keys(batch, call);
    if (verdict == GF_TXN_GO && at_home && strcmp(call->command->name, "TIME") == 0)
        verdict = time_note(run);
    if (verdict != GF_TXN_GO)
        return verdict;
    if (at_home) {
        verdict = gf_call_on_conn(batch, call, gf_call_conn(batch, call));
        run->db = batch->lua_conn->session.db;
    } else if ((worker->attention & GF_ATTENTION_MONITOR) ||
               call->duration_ns >= worker->notable_ns) {
        gf_call_report(call, gf_call_conn(batch, call));
    }
    return verdict;
}

static void host_release_reply(struct gf_lua_host *host)
{
    gf_call_reply_clear(run_of(host)->call_reply);
}

static struct gf_bytes host_call(struct gf_lua_host *host, const struct gf_bytes *words,
                                 uint32_t count, uint8_t resp)
{
    struct gf_eval_run *run = run_of(host);
    struct gf_worker *worker = run->batch->hold.worker;
    struct gf_call call = {
        .in_script = true,
        .command = command_find(worker, words, count),
        .words = words,
        .words_count = count,
        .caller = gf_call_caller(run->batch, run->db, resp, GF_BUDGET_CHAIN),
        .reply = &run->call_reply->budget.chain,
    };
    struct gf_bytes reply;

    call.caller.one_core = false; /* a script may run on any core, and sees the keys of all */
    gf_call_reply_clear(run->call_reply);
    if (call_admit(run, &call))
        run_abort_unless_go(run, call_run(run, &call));
    reply = gf_call_reply_finish(run->call_reply, &host->pace);
    gf_pace_step(&host->pace, CALL_STEPS);
    return host->abort ? GF_BYTES("$-1\r\n") : reply;
}

/* ---- the other callbacks ------------------------------------------------------------------- */

static bool host_knows(struct gf_lua_host *host, const struct gf_bytes *words, uint32_t count,
                       bool *ret_is_allowed)
{
    const struct gf_eval_run *run = run_of(host);
    const struct gf_worker *worker = run->batch->hold.worker;
    struct gf_rights_request request =
        gf_permit_request(worker, command_find(worker, words, count), words, count);

    if (!request.command)
        return false;
    request.db = run->db;
    *ret_is_allowed =
        !run->limits || (gf_command_arity_ok(request.command, count) &&
                         gf_rights_check(run->limits, &request).reason == GF_DENIED_NOTHING);
    return true;
}

static void host_log(struct gf_lua_host *host, int level, struct gf_bytes text)
{
    gf_incident_log_script(run_of(host)->batch->hold.worker, level, text);
}

static uint64_t host_clock_ns(struct gf_lua_host *host)
{
    return gf_core_clock_ns(run_of(host)->batch->hold.worker->core);
}

/* ---- a run --------------------------------------------------------------------------------- */

void gf_eval_note_keys(const struct gf_eval_run *run, const struct gf_hold_key *keys,
                       uint32_t count)
{
    const struct gf_hold *hold = &run->batch->hold;

    for (uint32_t i = 0; i < count && hold->all_since_ms == 0; i++) {
        const struct gf_touched_key *key;

        if (run->script->tagged && keys[i].partition == run->partition)
            continue;
        key = gf_touched_find(&hold->touched, keys[i].hash);
        if (!key || key->declared_by != run->number)
            gf_eval_learn(run->script, GF_HABIT_ROAMS);
    }
}

static void run_declare_keys(struct gf_eval_run *run)
{
    const struct gf_hold *hold = &run->batch->hold;
    const struct gf_eval *script = run->script;

    for (uint32_t i = 0; i < script->keys_count; i++) {
        struct gf_touched_key *key = gf_touched_find(&hold->touched, script->keys[i].hash);

        if (key)
            key->declared_by = run->number;
    }
    if (script->keys_count > 0)
        run->partition = script->keys[0].partition;
}

/* A run with all keys cannot tell whether it would have had to ask for some. */
static void run_learn(const struct gf_eval_run *run, bool failed)
{
    const struct gf_hold *hold = &run->batch->hold;

    if (run->pauses < QUICK_PAUSES)
        gf_eval_learn(run->script, GF_HABIT_QUICK);
    if (run->had_effect && !failed && hold->all_since_ms == 0)
        gf_eval_learn(run->script, GF_HABIT_WRITES);
    if (run->verdict != GF_TXN_DEADLOCK)
        return;
    gf_eval_learn(run->script, GF_HABIT_ROAMS);
    gf_log_line(GF_LOG_WARNING, "script %.*s was stopped: it deadlocked on an undeclared key",
                (int)run->script->program->name.size, run->script->program->name.data);
}

/* After the answer, the SHA must work on every connection, and with the next leader. */
static void program_await(struct gf_hold *hold, struct gf_program *program)
{
    const uint64_t commit_look_ns = 250000;

    while (!atomic_load(&program->everywhere))
        gf_hold_yield(hold, hold->worker->layout.replicates_settings ? commit_look_ns : 0);
}

enum gf_txn_verdict gf_eval_run(struct gf_batch *batch, const struct gf_eval *script,
                                struct gf_request *request, uint64_t *ret_duration_ns)
{
    struct gf_call_reply call_reply;
    struct gf_hold *hold = &batch->hold;
    struct gf_worker *worker = hold->worker;
    uint64_t before_ns = gf_slice_duration_ns(worker, &hold->slice);
    struct gf_reply reply;
    struct gf_eval_run run = {
        .host.pace.pause = host_pause,
        .host.call = host_call,
        .host.release_reply = host_release_reply,
        .host.knows = host_knows,
        .host.log = host_log,
        .host.clock_ns = host_clock_ns,
        .host.seed = gf_worker_seed(worker),
        .batch = batch,
        .script = script,
        .number = ++worker->scripts->runs,
        .db = request->caller.db,
        .limits = gf_permit_limits_of(worker, batch->job->user),
        .had_memory = script->read_only || batch->job->is_over_nodes ||
                      gf_worker_has_room(worker, gf_words_size(script->words, script->words_count)),
        .since_ns = worker->core->now_ns,
        .call_reply = &call_reply,
    };

    if (run.limits)
        run.limits->refs++;
    run_declare_keys(&run);
    gf_slice_wind(worker, &run.host.pace);
    gf_caller_reply(&request->caller, &reply, &request->reply);
    gf_call_reply_init(&call_reply, gf_catalog_lua(worker));
    batch->run = &run;
    hold->waited_ns = 0;
    gf_program_run(worker, script->program, script->words + GF_EVAL_KEY_FIRST, script->keys_count,
                   script->words_count - GF_EVAL_KEY_FIRST, &run.host, &reply);
    batch->run = NULL;
    gf_user_release(run.limits);
    hold->killed = false;
    gf_call_reply_clear(&call_reply);
    if (hold->may_restart && run.verdict != GF_TXN_GO && run.verdict != GF_TXN_KILLED) {
        gf_request_drop_reply(request);
        return run.verdict;
    }
    batch->job->denials_logged = 0; /* an EXEC may have another script */
    run_learn(&run, reply.failed);
    *ret_duration_ns = gf_slice_duration_ns(worker, &hold->slice) - before_ns;
    if (run.host.has_error && !run.host.error_of_call)
        gf_stats_count_error_text(worker, gf_bytes_of(run.host.error_head));
    if (run.host.has_error)
        reply.failure = GF_MSG_NONE; /* errorstats has it already */
    gf_eval_book(worker, script, &reply, *ret_duration_ns);
    program_await(hold, script->program);
    return GF_TXN_GO;
}
