/* See pause_call.h. */
#include "shards/cluster/routing/pause_call.h"

#include "shards/base/placement/directory.h"
#include "shards/cluster/routing/admin_request.h"
#include "shards/cluster/routing/quiescence.h"
#include "shards/cluster/routing/round.h"
#include "shards/cluster/routing/state.h"
#include "shards/cluster/transport/resp.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/clients/conn_log.h"
#include "shards/execution/jobs/request_run.h"
#include "shards/execution/requests/pipeline.h"
#include "shards/storage/log/fanout.h"
#include "shards/worker.h"

struct cores_wave {
    struct gf_fanout fanout;
    struct gf_quiescence wave;
    struct gf_hold *hold;
    bool is_done;
};

static void cores_wave_on_core(struct gf_worker *worker, struct gf_fanout *fanout)
{
    gf_quiescence_look(&gf_container(fanout, struct cores_wave, fanout)->wave, worker);
}

static void cores_wave_done(struct gf_worker *worker, struct gf_fanout *fanout)
{
    struct cores_wave *cores = gf_container(fanout, struct cores_wave, fanout);

    (void)worker;
    cores->is_done = true;
    gf_hold_wake(cores->hold);
}

static int64_t cores_wave_run(struct gf_hold *hold)
{
    struct cores_wave cores = {.fanout = {.on_core = cores_wave_on_core, .done = cores_wave_done},
                               .hold = hold};

    gf_fanout_start(hold->worker, &cores.fanout);
    while (!cores.is_done)
        gf_hold_wait(hold);
    return gf_quiescence_result(&cores.wave);
}

/* A silent node counts as busy until others have its partitions. */
static int64_t nodes_wave_run(struct gf_batch *batch)
{
    struct gf_worker *worker = batch->hold.worker;
    struct gf_quiescence wave = {0};
    struct gf_round_of_nodes round;

    gf_round_init(&round, batch);
    gf_round_add_all(&round, true);
    gf_round_ask(&round, &GF_BYTES("@writes"), 1,
                 gf_directory_timeouts_ns(worker, GF_LEASE_TIMEOUTS));
    for (uint32_t i = 0; i < round.count; i++) {
        struct gf_party *party = round.parties[i];
        struct gf_bytes reply = gf_party_reply(party);

        if (gf_resp_is(reply, ':') && gf_resp_number(reply) != GF_QUIESCENCE_BUSY)
            wave.changes += (uint64_t)gf_resp_number(reply);
        else if (reply.size > 0 || gf_cluster_map_owned(&worker->directory->map, party->node) > 0)
            wave.is_busy = true;
    }
    gf_round_deinit(&round);
    return gf_quiescence_result(&wave);
}

/* A later write of the job's client was admitted, so its pause has ended, even if another has begun
 * since. That write waits for the job. */
static bool is_followed_by_write(const struct gf_job *job)
{
    const struct gf_command *last = job->conn->session.last_command;

    while ((job = job->behind)) {
        if (!job->script.read_only)
            return true;
    }
    return last && (last->flags & GF_WRITE);
}

static enum gf_message_id writes_await(struct gf_batch *batch)
{
    struct gf_worker *worker = batch->hold.worker;
    bool asks_nodes = worker->layout.splits_keys;
    int64_t last = GF_QUIESCENCE_BUSY;

    while (worker->pause.until_ms != 0 && batch->job->conn->state <= GF_CONN_DRAINING &&
           !is_followed_by_write(batch->job)) {
        int64_t result = asks_nodes ? nodes_wave_run(batch) : cores_wave_run(&batch->hold);

        if (asks_nodes && gf_spread_is_down(worker))
            return GF_MSG_CLUSTER_DOWN;
        if (result == GF_QUIESCENCE_BUSY)
            gf_hold_yield(&batch->hold, GF_QUIESCENCE_REST_NS);
        else if (result == last)
            break;
        last = result;
    }
    return GF_MSG_NONE;
}

void gf_pause_call_share(struct gf_batch *batch, const struct gf_call *call,
                         const struct gf_proposal *proposal)
{
    bool ends = gf_bytes_is(call->words[1], "UNPAUSE");
    enum gf_message_id error = GF_MSG_NONE;
    struct gf_reply reply;

    if (proposal->kind != GF_PROPOSAL_NONE &&
        gf_admin_request_propose(batch, proposal, 0) != GF_MSG_NONE)
        error = GF_MSG_NOT_SHARED;
    else if (!ends && !batch->job->transaction) /* see gf_pause_call_delay_exec */
        error = writes_await(batch);
    gf_caller_reply(&call->caller, &reply, call->reply);
    if (error == GF_MSG_NONE)
        gf_reply_ok(&reply);
    else
        gf_reply_error(&reply, error);
}

/* ---- in a transaction ------------------------------------------------------------------------ */

static enum gf_txn_verdict delay_run(struct gf_batch *batch, struct gf_job *job)
{
    struct gf_request *plug = job->owner;

    if (writes_await(batch) == GF_MSG_NONE)
        plug->state = GF_REQUEST_DONE;
    return GF_TXN_GO;
}

/* EXEC's reply already says OK, so after a failure it must not leave. */
static void delay_ended(void *owner)
{
    struct gf_request *plug = owner;

    if (plug->conn && plug->state != GF_REQUEST_DONE)
        gf_conn_cut_off(plug->conn, GF_INCIDENT_CLOSED,
                        "writes from before its CLIENT PAUSE may be under way");
    plug->answered = true;
    if (plug->conn)
        gf_conn_complete(plug->conn, plug);
    else
        gf_request_release(gf_worker_of(gf_core_here()), plug);
}

/* The plug is a request with an empty reply, in front of EXEC's. */
void gf_pause_call_delay_exec(struct gf_conn *conn)
{
    struct gf_request *plug = gf_request_acquire(conn, NULL);
    struct gf_job *job = gf_spread_job_aside(conn, delay_run, delay_ended, plug);

    GF_ASSERT(conn->executing);
    GF_ASSERT(conn->requests_count > 0);
    gf_request_retire(conn->worker, plug);
    gf_list_push_front(&conn->requests, &plug->link);
    conn->requests_count++;
    gf_request_retire(conn->worker, job->request);
    gf_request_arrive(conn->worker, job->request);
}
