/* Runs an EXEC at once, or makes it rows or a job. See transaction_start.h. */
#include "shards/execution/dispatch/transaction_start.h"

#include "core/core.h"
#include "modules/registry.h"
#include "shards/base/stats/timing.h"
#include "shards/execution/batches/batching.h"
#include "shards/execution/batches/order.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/dispatch/session.h"
#include "shards/execution/jobs/request_run.h"
#include "shards/execution/requests/answer.h"
#include "shards/execution/requests/plan.h"
#include "shards/execution/requests/request.h"
#include "shards/execution/requests/words.h"
#include "shards/execution/run/execute.h"
#include "shards/execution/transactions/transaction.h"
#include "shards/execution/transactions/transaction_run.h"
#include "shards/execution/transactions/watch.h"
#include "shards/storage/cold/command.h"
#include "shards/worker.h"

static struct gf_request *request_make(struct gf_conn *conn, const struct gf_command *exec)
{
    struct gf_request *request;

    conn->transaction->exec = exec;
    request = gf_transaction_request(conn, gf_transaction_detach(conn));
    gf_request_line_up(request);
    return request;
}

static void answer_error(struct gf_conn *conn, const struct gf_command *exec,
                         enum gf_message_id message)
{
    if (message == GF_MSG_EXEC_ABORTED_FOR)
        gf_reply_error_explain(&conn->reply, message,
                               "OOM command not allowed when used memory > 'maxmemory'.", "");
    else
        gf_reply_error(&conn->reply, message);
    gf_answer_end(conn, exec);
    gf_timing_book(conn->worker, exec, 0);
    gf_transaction_show(conn, exec, conn->transaction->exec_word, 1);
    gf_transaction_end(conn);
}

/* With its keys at hand: it would have to pause, for slices or for the disk. */
static bool must_pause(const struct gf_conn *conn)
{
    struct gf_page_in in;

    if (gf_transaction_is_long(conn->worker, conn->transaction, conn->session.db))
        return true;
    if (!conn->worker->cold)
        return false;
    in = (struct gf_page_in){.worker = conn->worker};
    gf_transaction_find_cold(conn->transaction, conn->session.db, &in);
    return gf_page_in_trim(&in, 0);
}

/* Its answer may still wait for the disk. */
static void exec_here(struct gf_conn *conn, const struct gf_command *exec)
{
    gf_request_run_here(conn->worker, request_make(conn, exec));
    if (conn->requests_count > 0 && !conn->held)
        gf_conn_hold(conn);
}

/* Of plain commands. A job runs on the core of its keys, if that is one: its commit is cheapest
 * there. */
static void exec_route(struct gf_conn *conn, const struct gf_command *exec, struct gf_plan *plan)
{
    struct gf_worker *worker = conn->worker;
    bool spans = gf_plan_spans(plan, conn->transaction->flags);
    bool is_here = !spans && (plan->keys_count == 0 || plan->core == worker->core->id);
    uint16_t owner = is_here || spans || gf_order_stays_home(conn) ? worker->core->id : plan->core;
    struct gf_request *request;

    if (is_here && (plan->keys_count == 0 || gf_plan_is_free(plan, &worker->locks)) &&
        !must_pause(conn)) {
        exec_here(conn, exec);
        return;
    }
    conn->has_hopped |= plan->cores_count > 1;
    request = request_make(conn, exec);
    request->owner = owner;
    gf_conn_hold(conn);
    worker->request_hooks->start_command(request, plan);
}

void gf_transaction_exec(struct gf_conn *conn, const struct gf_command *exec, struct gf_bytes word)
{
    struct gf_worker *worker = conn->worker;
    struct gf_transaction *transaction = conn->transaction;
    struct gf_plan plan;

    if (!transaction->exec_word)
        transaction->exec_word = gf_words_copy(&word, 1);
    if (transaction->broken) {
        answer_error(conn, exec, GF_MSG_EXEC_ABORTED);
        return;
    }
    if ((transaction->flags & GF_GROWS) && !transaction->is_over_nodes &&
        !gf_worker_has_room(worker, transaction->size)) {
        gf_obstacle_note(worker, GF_OBSTACLE_MEMORY);
        answer_error(conn, exec, GF_MSG_EXEC_ABORTED_FOR);
        return;
    }
    gf_list_splice_back(&transaction->watches, &conn->watches);
    if (transaction->needs_job || transaction->is_over_nodes) {
        gf_conn_hold(conn);
        (void)request_make(conn, exec);
        gf_transaction_start_job(transaction);
        return;
    }
    if (gf_batching_add_exec(conn, exec))
        return;
    gf_plan_init(&plan, worker, exec);
    gf_transaction_plan(&plan, transaction);
    exec_route(conn, exec, &plan);
    gf_plan_deinit(&plan);
}
