/* Puts the parts of a cluster together on one core. See node.h. */
#include "shards/cluster/one_leader/node.h"

#include "core/log.h"
#include "shards/cluster/one_leader/gate.h"
#include "shards/cluster/one_leader/office.h"
#include "shards/cluster/peers/peers.h"
#include "shards/cluster/transport/relay.h"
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
    (void)gf_loading_member_opened(gf_container(owner, struct gf_worker, durable.owner), error,
                                   reason);
}

void gf_node_start(struct gf_worker *worker, void (*spread)(struct gf_worker *worker))
{
    struct gf_op *changed = worker->core->id == 0 ? gf_office_start(worker, spread) : NULL;

    if (worker->core->id == 0 && worker->settings.cluster_witness)
        gf_log_line(GF_LOG_NOTICE, "cluster: this node is a witness: it stores the log and votes, "
                                   "but holds no keys");
    worker->attention |= GF_ATTENTION_LOADING;
    gf_tenure_start(worker);
    gf_gate_start(worker);
    gf_peers_start(worker, changed);
    gf_relays_start_seats(worker);
    gf_listeners_accept(worker);
    worker->durable.owner.opened = log_opened;
    if (worker->server->charter.cluster != 0)
        gf_loading_open_member(worker, &worker->server->charter, changed);
}

void gf_node_leave(struct gf_worker *worker)
{
    if (worker->shutdown.has_left)
        return;
    worker->shutdown.has_left = true;
    if (worker->office)
        gf_office_halt(worker);
    gf_peers_leave(worker);
    gf_apply_leave(worker);
}

bool gf_node_has_left(const struct gf_worker *worker)
{
    return atomic_load(&worker->server->has_left);
}

void gf_node_hang_up(struct gf_worker *worker, bool is_urgent)
{
    gf_node_leave(worker);
    if (is_urgent || gf_relays_have_answered(worker))
        gf_relays_leave(worker);
}

bool gf_node_is_quiet(const struct gf_worker *worker)
{
    return worker->shutdown.has_left && gf_relays_are_quiet(worker) && gf_peers_are_quiet(worker) &&
           gf_apply_is_idle(worker);
}

void gf_node_retire(struct gf_worker *worker)
{
    GF_ASSERT(gf_node_is_quiet(worker));
    gf_relays_stop(worker);
    gf_peers_stop(worker);
    if (worker->office)
        gf_office_stop(worker);
    worker->view = (struct gf_view){.version = worker->view.version};
    worker->core->follow_ns = 0;
    worker->access.is_unconfirmed = false;
}

void gf_node_stop(struct gf_worker *worker)
{
    gf_relays_stop(worker);
    gf_peers_stop(worker);
    gf_tenure_stop(worker);
    gf_gate_stop(worker);
    if (worker->office)
        gf_office_stop(worker);
}
