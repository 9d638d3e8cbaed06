/* Makes the jobs of this room. See job.h. */
#include "shards/cluster/routing/job.h"

#include "modules/registry.h"
#include "modules/trait.h"
#include "shards/cluster/routing/coordinator.h"
#include "shards/cluster/routing/read_batch.h"
#include "shards/execution/jobs/request_run.h"
#include "shards/worker.h"

static struct gf_job *job_create(struct gf_conn *conn, const struct gf_command *command,
                                 gf_spread_job_run *run)
{
    struct gf_job *job = gf_job_create(gf_request_acquire(conn, command), 0);

    job->run = run;
    job->script.read_only = true; /* it counts as no writer of this core */
    return job;
}

bool gf_spread_job_runs_here(const struct gf_command *command)
{
    return (command->flags & GF_HOME) && !(command->traits & GF_WATCHES);
}

void gf_spread_job_start(struct gf_conn *conn, const struct gf_command *command,
                         const struct gf_bytes *words, uint32_t count, gf_spread_job_run *run)
{
    struct gf_request *request = job_create(conn, command, run)->request;

    if (!gf_spread_job_runs_here(command))
        request->passed_ns = conn->worker->core->now_ns;
    if (command->flags & GF_NO_TOUCH) /* the copies that it fetches from other nodes are no uses */
        request->caller.no_touch = true;
    gf_request_keep_words(request, words, count);
    gf_request_retire(conn->worker, request);
    gf_request_line_up(request);
    gf_conn_hold(conn);
    gf_request_arrive(conn->worker, request);
}

struct gf_job *gf_spread_job_aside(struct gf_conn *conn, gf_spread_job_run *run,
                                   void (*ended)(void *owner), void *owner)
{
    const struct gf_registry *registry = conn->worker->plugins->registry;
    struct gf_job *job = job_create(conn, gf_registry_find(registry, GF_BYTES("PING")), run);

    job->request->conn = NULL;
    job->ended = ended;
    job->owner = owner;
    return job;
}

enum gf_txn_verdict gf_spread_job_command(struct gf_batch *batch, struct gf_job *job)
{
    struct gf_call call = gf_job_call(job);

    gf_coordinator_begin(batch, false)->only_reads = gf_read_batch_takes(call.command);
    return gf_coordinator_end(batch, gf_call_on_keys(batch, &call));
}

void gf_call_reply_with(const struct gf_call *call, struct gf_bytes reply)
{
    struct gf_reply to;

    gf_caller_reply(&call->caller, &to, call->reply);
    gf_reply_raw(&to, reply, 1);
}
