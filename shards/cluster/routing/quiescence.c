/* See quiescence.h. */
#include "shards/cluster/routing/quiescence.h"

#include "shards/cluster/routing/blocked.h"
#include "shards/cluster/routing/state.h"
#include "shards/cluster/routing/writes.h"
#include "shards/execution/blocking/waiter.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/requests/request.h"
#include "shards/execution/scripts/scripts.h"
#include "shards/execution/transactions/transaction_run.h"
#include "shards/worker.h"

static bool may_write(const struct gf_command *command)
{
    return command && (command->flags & GF_WRITE);
}

/* Transactions that only read go on during a pause. One that is a job counts in `writers`. */
static bool is_writing_exec(const struct gf_request *request)
{
    return request->errand && request->errand->done == gf_transaction_errand().done &&
           (gf_transaction_of(request->errand)->flags & (GF_WRITE | GF_MAY_REPLICATE));
}

/* A retired request is blocked, is a job, or was passed on to a node that holds or counts it. */
static bool has_write_request(const struct gf_conn *conn)
{
    for (struct gf_link *link = gf_list_peek_front(&conn->requests); link;
         link = gf_list_next(&conn->requests, link)) {
        const struct gf_request *request = gf_container(link, struct gf_request, link);

        if (!request->answered && request->generation != 0 &&
            (may_write(request->command) || is_writing_exec(request)))
            return true;
    }
    return false;
}

/* Jobs and session commands pin their connection. A closed one has let go of its EXEC.
 * DELKEYS only waits: its writes come by another connection. */
static bool is_writing(const struct gf_conn *conn)
{
    const struct gf_command *last = conn->session.last_command;

    if (conn->remote && conn->remote->blocked)
        return gf_blocked_may_write(conn->remote->blocked);
    if (conn->batched_count > 0 || has_write_request(conn))
        return true;
    if (conn->waiter)
        return may_write(conn->waiter->command) &&
               (atomic_load(&conn->waiter->ticket) & (GF_TICKET_SPENT | GF_TICKET_ALL_KEYS));
    return conn->pins > 0 && conn->held && !conn->paused && !conn->in_waitaof &&
           (may_write(last) ||
            (last && gf_command_is_exec(last) && conn->state > GF_CONN_DRAINING));
}

void gf_quiescence_look(struct gf_quiescence *wave, const struct gf_worker *worker)
{
    bool is_busy = worker->scripts->writers > 0 || gf_waiters_have_turns(worker) ||
                   gf_writes_are_pending(worker);

    for (struct gf_link *link = gf_list_peek_front(&worker->conns); link && !is_busy;
         link = gf_list_next(&worker->conns, link))
        is_busy = is_writing(gf_container(link, struct gf_conn, link));
    if (is_busy)
        atomic_store(&wave->is_busy, true);
    atomic_fetch_add(&wave->changes, worker->key_counts.changes);
}

int64_t gf_quiescence_result(struct gf_quiescence *wave)
{
    int64_t changes = (int64_t)(atomic_exchange(&wave->changes, 0) & INT64_MAX);

    return atomic_exchange(&wave->is_busy, false) ? GF_QUIESCENCE_BUSY : changes;
}

/* ---- for another node ------------------------------------------------------------------------ */

static int64_t question_on_core(struct gf_worker *worker, uint64_t subject)
{
    struct gf_quiescence wave = {0};

    (void)subject;
    gf_quiescence_look(&wave, worker);
    return gf_quiescence_result(&wave);
}

void gf_quiescence_answer(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count)
{
    static const struct gf_poll_kind kind = {.look = question_on_core,
                                             .vetoed = GF_QUIESCENCE_BUSY};

    (void)words; /* there is only the name */
    (void)count;
    gf_spread_poll(conn, &kind, 0);
}
