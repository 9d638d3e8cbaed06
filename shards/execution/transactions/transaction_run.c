/* Running a transaction's commands, on the core that has all of its keys. */
#include "shards/execution/transactions/transaction_run.h"

#include "core/assert.h"
#include "core/core.h"
#include "modules/trait.h"
#include "shards/base/stats/timing.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/clients/slow_event.h"
#include "shards/execution/requests/plan.h"
#include "shards/execution/requests/request.h"
#include "shards/execution/run/execute.h"
#include "shards/execution/run/slice.h"
#include "shards/execution/run/source_mode.h"
#include "shards/execution/transactions/transaction.h"
#include "shards/execution/transactions/watch.h"
#include "shards/storage/cold/command.h"
#include "shards/worker.h"

/* ---- the loop -------------------------------------------------------------------------------- */

void gf_transaction_show(struct gf_conn *conn, const struct gf_command *command,
                         const struct gf_bytes *words, uint32_t count)
{
    if ((conn->worker->attention & GF_ATTENTION_MONITOR) && gf_conn_is_open(conn) &&
        !(command->flags & (GF_ADMIN | GF_NO_MONITOR)))
        conn->worker->request_hooks->monitor(conn, words, count);
}

void gf_transaction_report(struct gf_worker *worker, const struct gf_transaction *transaction,
                           struct gf_queued *queued, uint64_t duration_ns)
{
    if (transaction->request->message.home != worker->core->id) {
        queued->away_ns = duration_ns;
        return;
    }
    gf_transaction_show(transaction->conn, queued->command, queued->words, queued->words_count);
    if (duration_ns >= worker->notable_ns)
        gf_slow_event_add(transaction->conn, queued->command, queued->words, queued->words_count,
                          duration_ns);
}

bool gf_transaction_open_reply(struct gf_worker *worker, const struct gf_transaction *transaction)
{
    struct gf_request *request = transaction->request;
    bool holds = gf_watch_holds(worker, &transaction->watches);
    struct gf_reply reply;

    gf_reply_init(&reply, &request->reply, request->caller.resp);
    if (holds)
        gf_reply_array(&reply, transaction->commands_count);
    else
        gf_reply_null_array(&reply);
    return holds;
}

/* Only the reply tells whether a guard has passed, because it may come from another node. The
 * source has had no error, so its later commands build on what a failed one was to do.
 *
 * Returns    the reply of all later commands, which do not run; or NULL
 */
static const char *run_checked(struct gf_transaction *transaction,
                               struct gf_transaction_runner *runner, struct gf_queued *queued)
{
    struct gf_chain reply = {0};
    const char *rest = NULL;

    runner->run(runner, queued, &reply);
    gf_chain_seal(&reply);
    if (queued->command->traits & GF_GUARDS) {
        if (!reply.first || !gf_bytes_equal(gf_chunk_bytes(reply.first), GF_BYTES("+OK\r\n")))
            rest = "-FENCED not run, because a REV.CHECK has failed\r\n";
    } else if (gf_source_mode_has_failed(queued->command, &reply)) {
        transaction->is_halted = true;
        rest = "-ERR not run, because of an earlier error\r\n";
    }
    gf_chain_splice(&transaction->request->reply, &reply);
    gf_chain_clear(&reply);
    return rest;
}

void gf_transaction_run(struct gf_transaction *transaction, struct gf_transaction_runner *runner)
{
    struct gf_chain *reply = &transaction->request->reply;
    const char *rest = NULL;

    transaction->is_halted = false;
    for (uint32_t i = 0; i < transaction->commands_count; i++) {
        struct gf_queued *queued = &transaction->commands[i];
        uint32_t traits = queued->command->traits;

        if (rest)
            gf_chain_append(reply, gf_bytes_of(rest));
        else if ((traits & GF_GUARDS) || (runner->is_of_source && !(traits & GF_RUNS_SCRIPT)))
            rest = run_checked(transaction, runner, queued);
        else
            runner->run(runner, queued, reply);
    }
}

/* ---- at once --------------------------------------------------------------------------------- */

struct at_once {
    struct gf_transaction_runner runner;
    struct gf_worker *worker;
    struct gf_transaction *transaction;
    uint64_t now_ms; /* the time of all its commands */
};

static void command_run(struct gf_transaction_runner *runner, struct gf_queued *queued,
                        struct gf_chain *out)
{
    struct at_once *at_once = gf_container(runner, struct at_once, runner);
    struct gf_transaction *transaction = at_once->transaction;
    struct gf_request *request = transaction->request;
    struct gf_worker *worker = at_once->worker;
    struct gf_reply reply;
    struct gf_plan plan;
    struct gf_run run = gf_run_of(&worker->space.space, &request->caller, queued->command,
                                  queued->words, queued->words_count, &reply);

    run.now_ms = at_once->now_ms;
    run.own_log = true;
    run.admitted = true;
    gf_plan_init(&plan, worker, queued->command);
    if (gf_plan_keys(&plan, queued->words, queued->words_count)) {
        run.partition = plan.first_partition;
        run.key_hash = plan.first_hash;
    }
    gf_plan_deinit(&plan);
    gf_caller_reply(&request->caller, &reply, out);
    gf_run_command(worker, &run);
    gf_request_wait_for(request, run.position);
    gf_transaction_report(worker, transaction, queued, run.duration_ns);
}

static bool run_at_once(struct gf_worker *worker, struct gf_request *request)
{
    struct gf_transaction *transaction = gf_transaction_of(request->errand);
    struct at_once at_once = {.runner.run = command_run,
                              .worker = worker,
                              .transaction = transaction,
                              .now_ms = gf_core_now_ms(worker->core)};
    bool awaits_all = gf_embargo_is_on(worker) && gf_transaction_uses_data(transaction); /* WATCH */
    struct gf_timing_span span;

    GF_ASSERT(!transaction->needs_job);
    gf_timing_begin(worker, &span);
    gf_epoch_refresh(worker);
    if (gf_transaction_open_reply(worker, transaction))
        gf_transaction_run(transaction, &at_once.runner);
    else
        awaits_all = worker->record.on; /* the abort tells of a change */
    gf_timing_batch(worker);
    if (awaits_all && !request->caller.hasty)
        gf_request_wait_for(request, gf_durable_seen(worker));
    transaction->duration_ns = gf_timing_measure(worker, &span);
    return true;
}

/* ---- before and after ------------------------------------------------------------------------ */

bool gf_transaction_is_long(const struct gf_worker *worker,
                            const struct gf_transaction *transaction, uint32_t db)
{
    if (!(transaction->flags & GF_SLICED))
        return false;
    for (uint32_t i = 0; i < transaction->commands_count; i++) {
        const struct gf_queued *queued = &transaction->commands[i];

        if ((queued->command->flags & GF_SLICED) &&
            gf_slice_is_worth(worker, queued->command, db, queued->words, queued->words_count))
            return true;
    }
    return false;
}

/* EXEC has locked the keys that the command names. */
static bool has_locked_keys(const struct gf_worker *worker, const struct gf_queued *queued)
{
    struct gf_plan plan;
    bool has_keys;

    gf_plan_init(&plan, worker, queued->command);
    has_keys = gf_command_has_keys(queued->command) &&
               gf_plan_keys(&plan, queued->words, queued->words_count) && plan.keys_count > 0;
    gf_plan_deinit(&plan);
    return has_keys;
}

void gf_transaction_find_cold(const struct gf_transaction *transaction, uint32_t db,
                              struct gf_page_in *in)
{
    for (uint32_t i = 0; i < transaction->commands_count; i++) {
        const struct gf_queued *queued = &transaction->commands[i];
        const struct gf_cold_command command = {.row = queued->command,
                                                .words = queued->words,
                                                .words_count = queued->words_count,
                                                .db = db};
        int64_t selected;

        if (has_locked_keys(in->worker, queued))
            gf_cold_command_page_in(command, in);
        else if ((queued->command->traits & GF_SELECTS) && queued->words_count == 2 &&
                 gf_bytes_parse_i64(queued->words[1], &selected) &&
                 (uint64_t)selected < in->worker->settings.databases)
            db = (uint32_t)selected;
    }
}

/* EXEC is counted after its commands. Those that ran on another core reach the slow log only here,
 * where their client is. */
static void transaction_book(struct gf_worker *worker, const struct gf_transaction *transaction)
{
    gf_timing_book(worker, transaction->exec, transaction->duration_ns);
    if (GF_LIKELY(transaction->duration_ns < worker->notable_ns))
        return;
    for (uint32_t i = 0; i < transaction->commands_count; i++) {
        const struct gf_queued *queued = &transaction->commands[i];

        if (queued->away_ns >= worker->notable_ns)
            gf_slow_event_add(transaction->conn, queued->command, queued->words,
                              queued->words_count, queued->away_ns);
    }
    gf_slow_event_add(transaction->conn, transaction->exec, transaction->exec_word, 1,
                      transaction->duration_ns);
}

static void transaction_done(struct gf_worker *worker, struct gf_errand *errand)
{
    struct gf_transaction *transaction = gf_transaction_of(errand);
    struct gf_conn *conn = transaction->conn;

    transaction_book(worker, transaction);
    gf_transaction_show(conn, transaction->exec, transaction->exec_word, 1);
    gf_transaction_free(worker, transaction);
    gf_conn_unpin(conn);
}

struct gf_errand gf_transaction_errand(void)
{
    return (struct gf_errand){.run = run_at_once, .done = transaction_done};
}
