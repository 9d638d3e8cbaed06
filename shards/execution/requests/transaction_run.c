/* Running a transaction's commands, on the core that has all of its partitions. */
#include "shards/execution/requests/transaction_run.h"

#include "core/assert.h"
#include "core/core.h"
#include "modules/trait.h"
#include "shards/base/stats/timing.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/clients/slow_event.h"
#include "shards/execution/requests/execute.h"
#include "shards/execution/requests/multi.h"
#include "shards/execution/requests/plan.h"
#include "shards/execution/requests/readers.h"
#include "shards/execution/requests/request.h"
#include "shards/execution/requests/session.h"
#include "shards/execution/requests/slice.h"
#include "shards/execution/requests/transaction.h"
#include "shards/execution/requests/watch.h"
#include "shards/server.h"
#include "shards/storage/cold/command.h"
#include "shards/worker.h"

/* What a command over all keys, or with a cursor, may walk. Others find their keys in any. */
static void space_of(struct gf_worker *worker, const struct gf_request *request,
                     const struct gf_command *command, const uint16_t *partition,
                     struct gf_partition_space *ret_space)
{
    const struct gf_transaction *transaction = gf_transaction_of(request->errand);

    *ret_space = worker->space;
    if (command->flags & GF_CURSOR) {
        ret_space->given = partition;
        ret_space->given_count = 1;
    } else if ((command->flags & GF_ALL_KEYS) && transaction->all) {
        ret_space->given = transaction->all;
        ret_space->given_count = worker->server->router.partitions_count;
    }
}

void gf_transaction_show(struct gf_conn *conn, const struct gf_command *command,
                         const struct gf_bytes *words, uint32_t count)
{
    if ((conn->worker->attention & GF_ATTENTION_MONITOR) && gf_conn_is_open(conn) &&
        !(command->flags & (GF_ADMIN | GF_NO_MONITOR)))
        conn->worker->request_hooks->monitor(conn, words, count);
}

/* Where its commands write down what they change; NULL: the log. Of what runs in slices, the log is
 * to have all or nothing. */
static struct gf_staged_entry **staged_of(const struct gf_worker *worker,
                                          const struct gf_request *request)
{
    struct gf_transaction *transaction = gf_transaction_of(request->errand);

    if (request->multi)
        return gf_multi_staged(request->multi);
    return (worker->slicing.running || transaction->is_borrowed) && worker->record.on
               ? &transaction->staged
               : NULL;
}

/* The staged entries go to their owners' logs: in one batch, or in one epoch. */
static void transaction_keep(struct gf_worker *worker, struct gf_request *request)
{
    struct gf_transaction *transaction = gf_transaction_of(request->errand);

    for (const struct gf_staged_entry *entry = transaction->staged; entry; entry = entry->next) {
        struct gf_worker *owner =
            &worker->server->workers[worker->server->router.owners[entry->partition]];

        gf_core_enter(owner->core);
        gf_record_staged(owner, entry, &(struct gf_joint){0});
    }
    gf_core_enter(worker->core);
    gf_staged_entries_free(transaction->staged);
    transaction->staged = NULL;
    if (!worker->durable.sync)
        return;
    for (uint32_t i = 0; i < request->partitions_count; i++)
        gf_durable_changed(worker, request->hashes ? &request->hashes[i] : NULL);
    gf_request_wait_for(request, gf_durable_changes(worker));
}

/* A command on keys, or on none. */
static void run_on_keys(struct gf_worker *worker, struct gf_request *request,
                        struct gf_queued *queued)
{
    struct gf_transaction *transaction = gf_transaction_of(request->errand);
    struct gf_partition_space space;
    struct gf_reply reply;
    struct gf_plan plan;
    struct gf_run run = gf_run_of(&space.space, &request->caller, queued->command, queued->words,
                                  queued->words_count, &reply);

    run.now_ms = transaction->now_ms;
    run.staged = staged_of(worker, request);
    run.own_log = !request->multi && !transaction->is_borrowed;
    run.slice = worker->slicing.running;
    run.admitted = true;
    gf_plan_init(&plan, worker, queued->command);
    plan.one_core = request->caller.one_core;
    if (gf_plan_keys(&plan, queued->words, queued->words_count)) {
        run.partition = plan.first_partition;
        run.key_hash = plan.first_hash;
        if (gf_record_is_replicated(&worker->record) && (transaction->flags & GF_WRITE))
            GF_ASSERT(request->multi || run.partition == request->partition);
    }
    space_of(worker, request, queued->command, &plan.first_partition, &space);
    gf_caller_reply(&request->caller, &reply, &request->reply);
    gf_run_command(worker, &run);
    gf_request_wait_for(request, run.position);
    if (request->message.home == worker->core->id)
        gf_transaction_show(transaction->conn, queued->command, queued->words, queued->words_count);
    else
        queued->away_ns = run.duration_ns;
    if (run.duration_ns >= worker->notable_ns && request->message.home == worker->core->id)
        gf_slow_event_add(transaction->conn, queued->command, queued->words, queued->words_count,
                          run.duration_ns);
    gf_plan_deinit(&plan);
}

void gf_transaction_follow_conn(struct gf_request *request, struct gf_conn *conn)
{
    request->caller.db = conn->session.db;
    request->caller.resp = conn->session.resp;
    request->caller.budget = gf_conn_budget(conn);
    request->caller.tracks = gf_readers_end_queued(conn);
}

static void conn_returned(struct gf_request *request)
{
    struct gf_transaction *transaction = gf_transaction_of(request->errand);
    struct gf_conn *conn = transaction->conn;

    conn->reply.chain = &conn->out;
    gf_transaction_follow_conn(request, conn);
}

bool gf_transaction_skips(const struct gf_conn *conn, const struct gf_command *command)
{
    return !gf_conn_is_open(conn) && !(command->flags & (GF_WRITE | GF_MAY_REPLICATE)) &&
           !(command->traits & GF_SELECTS);
}

static void resume_done(struct gf_op *op, int result);

/* A command that runs with its connection, here at home. Returns false when it asks other cores:
 * resume_done follows. */
static bool run_with_conn(struct gf_request *request, const struct gf_queued *queued)
{
    struct gf_conn *conn = gf_transaction_of(request->errand)->conn;

    if (gf_transaction_skips(conn, queued->command))
        return true;
    GF_ASSERT(conn->held);
    conn->held = false;
    conn->reply.chain = &request->reply;
    gf_readers_begin_queued(conn, request->caller.tracks);
    conn->worker->embargo.cause = staged_of(conn->worker, request);
    gf_session_run_queued(conn, queued->command, queued->words, queued->words_count);
    conn->worker->embargo.cause = NULL;
    if (conn->held) {
        conn->executing = &gf_transaction_of(request->errand)->resume;
        conn->executing->done = resume_done;
        return false;
    }
    conn->held = true;
    conn_returned(request);
    return true;
}

bool gf_transaction_open_reply(struct gf_worker *worker, const struct gf_transaction *transaction,
                               struct gf_request *request)
{
    bool holds = gf_watch_holds(worker, &transaction->watches);
    struct gf_reply reply;

    gf_reply_init(&reply, &request->reply, request->caller.resp);
    if (holds)
        gf_reply_array(&reply, transaction->commands_count);
    else
        gf_reply_null_array(&reply);
    return holds;
}

/* Whether it runs as a session command. A transaction without GF_HOME may be on another core, where
 * its connection must not be read. */
static bool needs_conn(const struct gf_transaction *transaction, const struct gf_command *command)
{
    return (command->flags & GF_HOME) ||
           ((transaction->flags & GF_HOME) &&
            gf_session_is_subscribed_ping(transaction->conn, command));
}

/* Runs what is left. Returns false when it is suspended. */
static bool commands_run(struct gf_worker *worker, struct gf_request *request)
{
    struct gf_transaction *transaction = gf_transaction_of(request->errand);

    if (!transaction->begun) {
        transaction->begun = true;
        transaction->now_ms = gf_core_now_ms(worker->core);
        gf_epoch_refresh(worker);
        if (!gf_transaction_open_reply(worker, transaction, request)) {
            if (worker->record.on) /* the abort tells of a change */
                gf_request_wait_for(request, gf_durable_seen(worker));
            return true;
        }
    }
    while (transaction->next < transaction->commands_count) {
        struct gf_queued *queued = &transaction->commands[transaction->next++];

        if (!needs_conn(transaction, queued->command))
            run_on_keys(worker, request, queued);
        else if (!run_with_conn(request, queued))
            return false;
    }
    if (transaction->staged)
        transaction_keep(worker, request);
    return true;
}

/* A transaction without data waits for no commit: it also runs on a node without a majority. */
static bool uses_data(const struct gf_request *request)
{
    return request->partitions_count > 0 || request->multi ||
           (gf_transaction_of(request->errand)->flags & (GF_READ | GF_WRITE | GF_MAY_REPLICATE));
}

/* commands_run, timed. What runs between slices does not count. */
static bool transaction_run(struct gf_worker *worker, struct gf_request *request)
{
    struct gf_transaction *transaction = gf_transaction_of(request->errand);
    struct gf_slice *slice = worker->slicing.running;
    struct gf_timing_span span;
    bool is_done;

    gf_timing_begin(worker, &span);
    is_done = commands_run(worker, request);
    gf_timing_batch(worker);
    if (is_done && gf_embargo_is_on(worker) && uses_data(request)) {
        gf_embargo_logged(worker, &transaction->staged);
        gf_request_wait_for(request, gf_durable_seen(worker)); /* for WATCH and PUBLISH, too */
    }
    transaction->duration_ns +=
        slice ? gf_slice_duration_ns(worker, slice) : gf_timing_measure(worker, &span);
    return is_done;
}

bool gf_transaction_is_long(const struct gf_worker *worker,
                            const struct gf_transaction *transaction, uint32_t db)
{
    if ((transaction->flags & (GF_SLICED | GF_HOME | GF_ALL_KEYS | GF_CURSOR)) != GF_SLICED)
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

/* It never runs in slices with whole partitions, for which everybody would wait. */
static bool transaction_is_long(struct gf_worker *worker, const struct gf_request *request)
{
    const struct gf_transaction *transaction = gf_transaction_of(request->errand);

    return gf_request_has_keys(request) &&
           gf_transaction_is_long(worker, transaction, request->caller.db);
}

static void resume_done(struct gf_op *op, int result)
{
    struct gf_transaction *transaction = gf_container(op, struct gf_transaction, resume);
    struct gf_conn *conn = transaction->conn;
    struct gf_request *request = transaction->request;

    (void)result; /* always GF_OK */
    GF_ASSERT(request->errand == &transaction->errand);
    conn->executing = NULL;
    conn_returned(request);
    if (transaction_run(conn->worker, request))
        gf_request_ran(conn->worker, request);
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
    return (struct gf_errand){
        .run = transaction_run, .is_long = transaction_is_long, .done = transaction_done};
}
