/* The start of EXEC: find what the transaction must lock, and make it one request. */
#include "core/alloc.h"
#include "core/core.h"
#include "modules/registry.h"
#include "modules/trait.h"
#include "shards/base/partitions/outbox.h"
#include "shards/base/settings/scope.h"
#include "shards/base/stats/timing.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/requests/batching.h"
#include "shards/execution/requests/borrow.h"
#include "shards/execution/requests/execute.h"
#include "shards/execution/requests/multi.h"
#include "shards/execution/requests/plan.h"
#include "shards/execution/requests/request.h"
#include "shards/execution/requests/session.h"
#include "shards/execution/requests/transaction.h"
#include "shards/execution/requests/transaction_run.h"
#include "shards/execution/requests/watch.h"
#include "shards/execution/requests/words.h"
#include "shards/server.h"
#include "shards/storage/cold/command.h"
#include "shards/storage/log/draft.h"
#include "shards/worker.h"

/* Adds what one command needs to the union: partitions of `plan`, each once. */
static void union_add(struct gf_plan *all, const struct gf_plan *plan, uint8_t *seen)
{
    for (uint32_t i = 0; i < plan->partitions_count; i++)
        gf_plan_add_once(all, plan->partitions[i], seen);
}

/* The partitions of all commands and of the watched keys. */
static void union_find(struct gf_plan *all, const struct gf_transaction *transaction)
{
    uint8_t seen[GF_PARTITIONS_MAX / 8] = {0};

    gf_plan_reserve(all, all->worker->server->router.partitions_count);
    for (uint32_t i = 0; i < transaction->commands_count; i++) {
        const struct gf_queued *queued = &transaction->commands[i];
        struct gf_plan plan;

        if (!gf_command_has_keys(queued->command))
            continue;
        gf_plan_init(&plan, all->worker, queued->command);
        plan.one_core = all->one_core;
        if (gf_plan_keys(&plan, queued->words, queued->words_count))
            union_add(all, &plan, seen);
        gf_plan_deinit(&plan);
    }
    for (struct gf_link *link = gf_list_peek_front(&transaction->watches); link;
         link = gf_list_next(&transaction->watches, link))
        gf_plan_add_once(all, gf_container(link, struct gf_watch, link)->partition, seen);
}

/* Keys of one command. false: it needs whole partitions. */
static bool keys_add(struct gf_plan *all, const struct gf_queued *queued)
{
    const uint64_t *hashes;
    struct gf_plan plan;
    bool has_keys = true;

    gf_plan_init(&plan, all->worker, queued->command);
    if (gf_plan_keys(&plan, queued->words, queued->words_count)) {
        hashes = gf_plan_hashes(&plan);
        for (uint32_t i = 0; hashes && i < plan.keys_count; i++)
            gf_plan_add_key(all, plan.partitions[i], hashes[i]);
        has_keys = hashes != NULL;
    }
    gf_plan_deinit(&plan);
    return has_keys;
}

uint32_t gf_transaction_keys_max(const struct gf_transaction *transaction)
{
    const struct gf_list *watches = &transaction->watches;
    uint32_t count = 0;

    for (uint32_t i = 0; i < transaction->commands_count; i++)
        count += transaction->commands[i].words_count;
    for (struct gf_link *link = gf_list_peek_front(watches); link;
         link = gf_list_next(watches, link))
        count++;
    return count;
}

/* The keys of all commands, and the watched ones. false: keys are not enough. */
static bool keys_find(struct gf_plan *all, const struct gf_transaction *transaction)
{
    const struct gf_list *watches = &transaction->watches;

    if (transaction->flags & (GF_ALL_KEYS | GF_CURSOR))
        return false;
    gf_plan_reserve_keys(all, gf_transaction_keys_max(transaction));
    for (uint32_t i = 0; i < transaction->commands_count; i++) {
        const struct gf_queued *queued = &transaction->commands[i];

        if (gf_command_has_keys(queued->command) && !keys_add(all, queued))
            return false;
    }
    for (struct gf_link *link = gf_list_peek_front(watches); link;
         link = gf_list_next(watches, link)) {
        const struct gf_watch *watch = gf_container(link, struct gf_watch, link);

        gf_plan_add_key(all, watch->partition, watch->hash);
    }
    return true;
}

/* What EXEC locks: keys if they are all there is, partitions otherwise. */
static void transaction_plan(struct gf_conn *conn, const struct gf_command *exec,
                             struct gf_plan *ret_plan)
{
    gf_plan_init(ret_plan, conn->worker, exec);
    ret_plan->one_core = gf_conn_sees_one_core(conn);
    if (keys_find(ret_plan, conn->transaction))
        return;
    gf_plan_deinit(ret_plan);
    gf_plan_init(ret_plan, conn->worker, exec);
    ret_plan->one_core = gf_conn_sees_one_core(conn);
    union_find(ret_plan, conn->transaction);
}

static struct gf_request *request_make(struct gf_conn *conn, const struct gf_command *exec,
                                       struct gf_transaction *transaction)
{
    struct gf_request *request = gf_request_acquire(conn->worker, conn);
    struct gf_bytes word = GF_BYTES("EXEC");

    request->command = exec;
    request->owner = conn->worker->core->id;
    request->errand = &transaction->errand;
    gf_request_set_words(request, &word, 1);
    gf_list_push_back(&conn->requests, &request->link);
    conn->requests_count++;
    transaction->errand = gf_transaction_errand();
    transaction->conn = conn;
    transaction->request = request;
    transaction->exec = exec;
    gf_conn_pin(conn);
    return request;
}

/* Everything on one core, or nowhere: as one request. */
static void start_on_one_core(struct gf_conn *conn, struct gf_request *request,
                              struct gf_plan *plan)
{
    struct gf_worker *worker = conn->worker;
    bool with_conn = gf_transaction_of(request->errand)->flags & GF_HOME;

    if (plan->partitions_count > 0) {
        request->owner = plan->core;
        gf_request_set_partitions(request, plan->partitions, gf_plan_hashes(plan),
                                  plan->partitions_count);
    }
    if (with_conn)
        gf_conn_hold(conn);
    gf_request_start(worker, request);
    if (conn->requests_count > 0 && !conn->held)
        gf_conn_hold(conn);
}

static void start_on_several(struct gf_conn *conn, struct gf_request *request, struct gf_plan *plan)
{
    struct gf_transaction *transaction = gf_transaction_of(request->errand);
    uint32_t count = conn->worker->server->router.partitions_count;

    if (transaction->flags & GF_ALL_KEYS) {
        transaction->all = gf_alloc(GF_MEMORY_OTHER, count * sizeof(*transaction->all));
        for (uint32_t i = 0; i < count; i++)
            transaction->all[i] = (uint16_t)i;
    }
    gf_conn_hold(conn);
    gf_multi_start(conn->worker, request, plan);
}

static void answer_error(struct gf_conn *conn, const struct gf_command *exec,
                         enum gf_message_id message)
{
    if (message == GF_MSG_EXEC_ABORTED_FOR)
        gf_reply_error_explain(&conn->reply, message,
                               "OOM command not allowed when used memory > 'maxmemory'.", "");
    else
        gf_reply_error(&conn->reply, message);
    gf_session_end_reply(conn, exec);
    gf_timing_book(conn->worker, exec, 0);
    gf_transaction_show(conn, exec, conn->transaction->exec_word, 1);
    gf_transaction_end(conn);
}

/* Wherever its keys are: it needs the connection, or is shown to monitors. */
static bool runs_at_home(const struct gf_conn *conn, const struct gf_transaction *transaction)
{
    return (transaction->flags & GF_HOME) || (conn->worker->attention & GF_ATTENTION_MONITOR);
}

static void exec_start(struct gf_conn *conn, const struct gf_command *exec, struct gf_plan *plan)
{
    bool at_home = runs_at_home(conn, conn->transaction);
    struct gf_transaction *transaction = gf_transaction_detach(conn);
    struct gf_request *request = request_make(conn, exec, transaction);

    if (plan->partitions_count > 0) {
        request->partition = plan->partitions[0];
        plan->first_partition = plan->partitions[0];
    }
    if (plan->partitions_count == 0 || !(at_home || gf_plan_needs_multi(plan, transaction->flags)))
        start_on_one_core(conn, request, plan);
    else if (!at_home && gf_hot_keys_meet(conn, plan))
        conn->worker->request_hooks->take_hot(request, plan);
    else
        start_on_several(conn, request, plan);
}

static bool is_cold(const struct gf_conn *conn)
{
    struct gf_page_in in;

    if (!conn->worker->cold)
        return false;
    in = (struct gf_page_in){.worker = conn->worker};
    gf_transaction_find_cold(conn->transaction, conn->session.db, &in);
    return gf_page_in_trim(&in, 0);
}

static enum gf_borrow_result exec_borrowed(struct gf_conn *conn, const struct gf_command *exec,
                                           const struct gf_plan *plan)
{
    struct gf_worker *worker = conn->worker;
    struct gf_transaction *transaction = conn->transaction;
    struct gf_borrow borrow;
    enum gf_borrow_result result =
        gf_borrow_begin(&borrow, conn, plan, transaction->flags & GF_WRITE);

    if (result != GF_BORROW_DONE)
        return result;
    if (gf_transaction_is_long(worker, transaction, conn->session.db) || is_cold(conn)) {
        result = GF_BORROW_NEVER;
    } else { /* without slices and session commands, it is answered within the call */
        transaction->is_borrowed = true;
        worker->balance.stalls += !gf_batching_takes_exec(transaction);
        worker->counters.commands_multi++;
        gf_request_run_here(worker, request_make(conn, exec, gf_transaction_detach(conn)));
    }
    gf_borrow_end(&borrow);
    return result;
}

/* Returns false: not now. */
static bool exec_route(struct gf_conn *conn, const struct gf_command *exec, struct gf_plan *plan)
{
    struct gf_worker *worker = conn->worker;
    enum gf_borrow_result borrowed = GF_BORROW_NEVER;
    bool at_home = runs_at_home(conn, conn->transaction);

    conn->has_hopped |= plan->cores_count > 1;
    if (!at_home && plan->cores_count > 1)
        borrowed = exec_borrowed(conn, exec, plan);
    if (borrowed != GF_BORROW_NEVER)
        return borrowed == GF_BORROW_DONE;
    if (!at_home && plan->cores_count == 1 && plan->core != worker->core->id &&
        !gf_outbox_room_for_request(worker, plan->core))
        return false;
    exec_start(conn, exec, plan);
    return true;
}

/* RENAME, COPY, the commands that store a result, and SET of a large value. */
static bool may_log_draft(const struct gf_worker *worker, const struct gf_queued *queued)
{
    const struct gf_command *command = queued->command;

    if ((command->flags & (GF_WRITE | GF_SLICED | GF_BLOCKING)) != (GF_WRITE | GF_SLICED))
        return false;
    return !gf_command_has_one_key(command) || (command->flags & GF_TWO_DATABASES) ||
           gf_draft_words_are_large(worker, queued->words, queued->words_count);
}

/* The source's many commands may have been grouped into it (from_redis/group.h), so it must pause
 * between them too. And it must end at its first error. */
static bool is_of_source(const struct gf_conn *conn)
{
    return (conn->attention & GF_ATTENTION_SOURCE) && (conn->transaction->flags & GF_WRITE);
}

/* Of libraries, indexes, users or shared settings (scripts/changes.h). */
static bool logs_change(const struct gf_worker *worker, const struct gf_queued *queued)
{
    const struct gf_command *command = queued->command;

    return (command->flags & GF_HOME) && worker->layout.logs_shared_state &&
           ((command->flags & GF_WRITE) || (command->traits & GF_CHANGES_USERS) ||
            ((gf_bytes_is(queued->words[0], "CONFIG") ||
              gf_bytes_is(queued->words[0], "FT.CONFIG")) &&
             gf_config_set_is_shared(queued->words, queued->words_count)));
}

/* With SORT BY or SWAPDB, it learns only on its way which values it needs. One of another server
 * may need more than fit at once. */
static bool may_meet_cold(const struct gf_worker *worker, const struct gf_transaction *transaction)
{
    if (worker->cold && gf_cold_is_copying(worker, transaction->flags))
        return true;
    for (uint32_t i = 0; worker->cold && i < transaction->commands_count; i++) {
        const struct gf_queued *queued = &transaction->commands[i];
        const struct gf_command *command = queued->command;

        if ((command->finds_more && command->finds_more(queued->words, queued->words_count)) ||
            ((command->flags & GF_ALL_KEYS) && (command->traits & GF_NAMES_DATABASES)))
            return true;
    }
    return false;
}

static bool walks_cold(const struct gf_conn *conn)
{
    const struct gf_transaction *transaction = conn->transaction;

    for (uint32_t i = 0; (transaction->flags & GF_ALL_KEYS) && i < transaction->commands_count;
         i++) {
        if (gf_cold_is_walked_by(conn->worker, transaction->commands[i].command))
            return true;
    }
    return false;
}

/* With a session command, or one on all keys, only the scripts' way lets a transaction pause. A
 * draft cannot be logged without pauses. Only that way knows strict commands and guards. */
static bool goes_as_script(const struct gf_worker *worker, const struct gf_transaction *transaction)
{
    bool needs_pauses = false;

    if (transaction->is_over_nodes || transaction->has_strict || may_meet_cold(worker, transaction))
        return true;
    for (uint32_t i = 0; (transaction->flags & GF_ALL_KEYS) && i < transaction->commands_count;
         i++) {
        const struct gf_command *command = transaction->commands[i].command;

        if (gf_may_drop_indexes(worker, command) || (command->traits & GF_MAKES_INDEX))
            return true;
    }
    if (!worker->record.on || !(transaction->flags & (GF_HOME | GF_ALL_KEYS | GF_CURSOR)))
        return transaction->has_scripts;
    for (uint32_t i = 0; i < transaction->commands_count; i++)
        needs_pauses |= may_log_draft(worker, &transaction->commands[i]) ||
                        logs_change(worker, &transaction->commands[i]);
    return transaction->has_scripts || needs_pauses;
}

bool gf_transaction_exec(struct gf_conn *conn, const struct gf_command *exec, struct gf_bytes word)
{
    struct gf_worker *worker = conn->worker;
    struct gf_transaction *transaction = conn->transaction;
    enum gf_batching_result joined;
    bool started;
    struct gf_plan plan;
    struct gf_link *link;

    if (!transaction->exec_word)
        transaction->exec_word = gf_words_copy(&word, 1);
    if (transaction->broken) {
        answer_error(conn, exec, GF_MSG_EXEC_ABORTED);
        return true;
    }
    if ((transaction->flags & GF_GROWS) && !transaction->is_over_nodes &&
        !gf_worker_has_room(worker, transaction->size)) {
        gf_obstacle_note(worker, GF_OBSTACLE_MEMORY);
        answer_error(conn, exec, GF_MSG_EXEC_ABORTED_FOR);
        return true;
    }
    while ((link = gf_list_pop_front(&conn->watches)))
        gf_list_push_back(&transaction->watches, link);
    if (is_of_source(conn) || walks_cold(conn) || goes_as_script(worker, transaction)) {
        worker->request_hooks->script_exec(request_make(conn, exec, gf_transaction_detach(conn)));
        return true;
    }
    if (!gf_borrow_is_usual(worker) &&
        (joined = gf_batching_add_exec(conn, exec)) != GF_BATCHING_NEVER)
        return joined == GF_BATCHING_JOINED;
    transaction_plan(conn, exec, &plan);
    started = exec_route(conn, exec, &plan);
    gf_plan_deinit(&plan);
    return started;
}
