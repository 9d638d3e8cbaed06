/* Puts the parts of a cluster together on one core. See node.h. */
#include "shards/cluster/node.h"

#include "core/log.h"
#include "raft/replicas.h"
#include "shards/cluster/office.h"
#include "shards/forward/gate.h"
#include "shards/log/ahead.h"
#include "shards/peers/peers.h"
#include "shards/server.h"
#include "shards/worker.h"

void gf_node_init(struct gf_worker *worker)
{
    const struct gf_charter *charter = &worker->server->charter;

    if (charter->seats_count == 0)
        return;
    worker->view = (struct gf_view){
        .seats_count = charter->seats_count,
        .self = charter->seat,
        .role = GF_ROLE_FOLLOWER,
        .leader = GF_NO_SEAT,
        .last_leader = GF_NO_SEAT,
        .leader_since_ms = gf_core_now_ms(worker->core),
    };
    if (worker->settings.cluster_witness)
        worker->view.seats[charter->seat].status.flags = GF_NODE_WITNESS;
    worker->core->follow_ns = UINT64_MAX; /* the office sets the clock */
}

static void log_opened(struct gf_journal_owner *owner, int error, const char *reason)
{
    struct gf_worker *worker = gf_container(owner, struct gf_worker, durable.owner);

    worker->loading.told = true;
    gf_progress_stop(worker);
    if (worker->loading.left)
        return;
    if (error == GF_ECORRUPT) {
        gf_log_line(GF_LOG_WARNING, "%s", reason);
        reason = GF_DATADIR_MEMBER_ADVICE;
    }
    if (error != GF_OK) {
        gf_durable_give_up(worker, reason);
        return;
    }
    if (reason[0])
        gf_log_line(GF_LOG_NOTICE, "%s", reason);
    worker->durable.open = true;
    atomic_fetch_sub(&worker->server->reading, 1);
}

static void replicas_start(struct gf_worker *worker, struct gf_op *changed)
{
    const struct gf_server *server = worker->server;
    struct gf_replicas_options replicas = {
        .id = server->charter.id,
        .election_timeout_ms = (uint32_t)worker->settings.cluster_election_timeout,
        .entry_size_max = server->memory_size > 0 ? server->memory_size : UINT32_MAX,
        .alone = server->charter.alone,
        .changes_data = gf_ahead_entry_changes,
        .playable = &worker->apply.playable,
        .changed = changed,
    };

    memcpy(replicas.founders, server->charter.founders, sizeof(replicas.founders));
    worker->durable.owner.opened = log_opened;
    gf_loading_open_log(worker, &replicas);
    worker->durable.replicas = gf_journal_replicas(worker->durable.journal);
    gf_progress_start(worker);
}

void gf_node_start(struct gf_worker *worker)
{
    struct gf_op *changed = worker->core->id == 0 ? gf_office_start(worker) : NULL;

    if (worker->core->id == 0 && worker->settings.cluster_witness)
        gf_log_line(GF_LOG_NOTICE, "cluster: this node is a witness: it stores the log and votes, "
                                   "but holds no keys");
    worker->attention |= GF_ATTENTION_LOADING;
    gf_durable_init(worker);
    gf_gate_start(worker);
    gf_apply_start(worker);
    gf_peers_start(worker, changed);
    gf_listeners_accept(worker);
    if (worker->server->charter.cluster != 0)
        replicas_start(worker, changed);
}

/* A node that lost a log and began an empty one would vote as if it had promised nothing. */
void gf_node_logs_opened(struct gf_worker *worker)
{
    struct gf_datadir datadir = worker->server->datadir;
    char why[512];

    if (datadir.has_logs)
        return;
    datadir.has_logs = true;
    if (gf_datadir_change(&worker->settings, &datadir, worker->core->driver, why, sizeof(why)) !=
        GF_OK)
        gf_durable_give_up(worker, why);
}

void gf_node_leave(struct gf_worker *worker)
{
    if (!worker->gate || worker->shutdown.has_left)
        return;
    worker->shutdown.has_left = true;
    if (worker->office)
        gf_office_halt(worker);
    gf_peers_leave(worker);
    gf_apply_leave(worker);
}

bool gf_node_is_quiet(const struct gf_worker *worker)
{
    return !worker->gate ||
           (worker->shutdown.has_left && gf_peers_are_quiet(worker) && gf_apply_is_idle(worker));
}

void gf_node_stop(struct gf_worker *worker)
{
    if (!worker->gate)
        return;
    gf_peers_stop(worker);
    gf_apply_stop(worker);
    gf_gate_stop(worker);
    if (worker->office)
        gf_office_stop(worker);
}
