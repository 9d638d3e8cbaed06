/* Asks whether this node is known, and answers that question. See announcement.h. */
#include "shards/cluster/routing/announcement.h"

#include "modules/trait.h"
#include "shards/base/placement/directory.h"
#include "shards/cluster/routing/events.h"
#include "shards/cluster/routing/job.h"
#include "shards/cluster/routing/round.h"
#include "shards/cluster/routing/state.h"
#include "shards/cluster/transport/resp.h"
#include "shards/cluster/transport/served.h"
#include "shards/execution/jobs/request_run.h"
#include "shards/execution/transactions/transaction.h"
#include "shards/worker.h"

#define REST_PART 50u /* of an election timeout, between two rounds */

/* ---- answering ------------------------------------------------------------------------------- */

static int64_t question_on_core(struct gf_worker *worker, uint64_t life)
{
    return gf_events_reach(worker, life) ? 0 : -1;
}

void gf_announcement_answer(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count)
{
    static const struct gf_poll_kind kind = {.look = question_on_core, .base = 1, .vetoed = 0};

    (void)words; /* it has no arguments */
    (void)count;
    gf_spread_poll(conn, &kind, gf_served_caller(conn));
}

/* ---- asking ---------------------------------------------------------------------------------- */

static bool is_known(struct gf_batch *batch, uint64_t patience_ns)
{
    struct gf_round_of_nodes round;
    bool all_know = true;

    gf_round_init(&round, batch);
    gf_round_add_all(&round, false);
    gf_round_ask(&round, &GF_BYTES("@known"), 1, patience_ns);
    for (uint32_t i = 0; i < round.count; i++)
        all_know &= gf_bytes_equal(gf_party_reply(round.parties[i]), GF_BYTES(":1\r\n"));
    gf_round_deinit(&round);
    return all_know;
}

static enum gf_txn_verdict announce(struct gf_batch *batch, struct gf_job *job)
{
    struct gf_worker *worker = batch->hold.worker;
    uint64_t end_ns = worker->core->now_ns + gf_directory_timeouts_ns(worker, GF_LEASE_TIMEOUTS);

    (void)job; /* it has no request */
    while (worker->core->now_ns < end_ns && !gf_spread_is_down(worker) &&
           !is_known(batch, end_ns - worker->core->now_ns))
        gf_hold_yield(&batch->hold, gf_directory_timeouts_ns(worker, 1) / REST_PART);
    return GF_TXN_GO;
}

static void announce_ended(void *owner)
{
    struct gf_spread *spread = owner;

    spread->announcement = GF_ANNOUNCED;
    gf_conn_wake_all(&spread->waiting);
}

static bool subscribes(const struct gf_conn *conn, const struct gf_command *command)
{
    if (conn->transaction && gf_command_is_exec(command))
        return conn->transaction->flags & GF_PUBSUB;
    return command->traits & GF_SUBSCRIBES;
}

/* Nobody would get to know a node that its own map lacks. */
enum gf_admission_verdict gf_announcement_admit(struct gf_conn *conn,
                                                const struct gf_command *command)
{
    struct gf_worker *worker = conn->worker;
    struct gf_request *request;

    if (worker->spread->announcement == GF_ANNOUNCED || !subscribes(conn, command) ||
        conn->session.is_circuit || worker->directory->self == GF_NO_NODE)
        return GF_ADMIT_GO;
    if (worker->spread->announcement == GF_UNANNOUNCED) {
        worker->spread->announcement = GF_ANNOUNCING;
        request = gf_spread_job_aside(conn, announce, announce_ended, worker->spread)->request;
        gf_request_retire(worker, request);
        gf_request_arrive(worker, request);
    }
    return gf_spread_hold(conn);
}
