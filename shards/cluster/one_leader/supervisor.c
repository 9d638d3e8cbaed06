/* What a node that is not ready tells its supervisor. See supervisor.h. */
#include "shards/cluster/one_leader/supervisor.h"

#include "core/daemon.h"
#include "shards/server.h"
#include "shards/worker.h"

#define REST_NS 1000000000u

/* NULL: the node hangs. */
static const char *status_of(const struct gf_worker *worker, struct gf_supervisor_notes *notes)
{
    uint64_t before = notes->read_size;
    struct gf_progress_sum sum;

    if (worker->server->charter.cluster == 0)
        return "Waiting for all nodes, to form the cluster";
    if (worker->view.awaits_copy)
        return "Waiting for a second node to copy the data";
    if (atomic_load(&worker->server->reading) == 0)
        return "Waiting for a leader";
    gf_progress_sum(worker, &sum);
    notes->read_size = sum.read;
    return sum.read != before ? "Reading the log" : NULL;
}

void gf_supervisor_tell(const struct gf_worker *worker, struct gf_supervisor_notes *notes)
{
    const char *status;

    if (!gf_loading_is_on(worker) || worker->core->now_ns < notes->next_ns)
        return;
    notes->next_ns = worker->core->now_ns + REST_NS;
    status = status_of(worker, notes);
    if (status)
        gf_daemon_loading(worker->server->daemon, status);
}
