/* One row for each kind of node. See engine.h. */
#include "shards/engine.h"

#include "shards/cluster/one_leader/node.h"
#include "shards/cluster/ownership/nodes.h"
#include "shards/cluster/peers/identity.h"
#include "shards/cluster/routing/spread.h"
#include "shards/server.h"
#include "shards/spreading.h"
#include "shards/worker.h"

static void alone_start(struct gf_worker *worker)
{
    gf_durable_start(worker);
    if (!worker->durable.journal)
        gf_listeners_accept(worker); /* else: loading.h */
}

static bool alone_is_done(const struct gf_worker *worker)
{
    (void)worker;
    return true;
}

static void alone_leave(struct gf_worker *worker, bool is_urgent)
{
    (void)worker;
    (void)is_urgent;
}

static void alone_stop(struct gf_worker *worker)
{
    (void)worker;
}

const struct gf_engine gf_engine_alone = {
    .layout = {.logs_shared_state = true},
    .start = alone_start,
    .may_stop = alone_is_done,
    .leave = alone_leave,
    .is_quiet = alone_is_done,
    .stop = alone_stop,
};

static void one_leader_start(struct gf_worker *worker)
{
    gf_node_start(worker, gf_spreading_start);
}

static const struct gf_engine one_leader = {
    .layout = {.has_copies = true,
               .reads_on_followers = true,
               .logs_shared_state = true,
               .replicates_settings = true},
    .start = one_leader_start,
    .may_stop = gf_node_has_left,
    .leave = gf_node_hang_up,
    .is_quiet = gf_node_is_quiet,
    .stop = gf_node_stop,
};

static void spread_start(struct gf_worker *worker)
{
    gf_spread_start(worker);
    gf_listeners_accept(worker);
}

static void spread_leave(struct gf_worker *worker, bool is_urgent)
{
    (void)is_urgent; /* its circuits are clients, and have had their replies */
    gf_spread_leave(worker);
}

static const struct gf_engine spread = {
    .layout = {.splits_keys = true, .needs_lease = true},
    .start = spread_start,
    .may_stop = gf_nodes_have_left,
    .leave = spread_leave,
    .is_quiet = gf_spread_is_quiet,
    .stop = gf_spread_stop,
};

/* A run that only moves its logs to other cores takes no part in the cluster. */
const struct gf_engine *gf_engine_of(const struct gf_server *server)
{
    if (gf_identity_is_spread(server) && server->move == GF_MOVE_NONE)
        return &spread;
    return server->charter.seats_count > 0 ? &one_leader : &gf_engine_alone;
}

struct gf_node_layout gf_engine_layout(const struct gf_server *server)
{
    struct gf_node_layout layout = gf_engine_of(server)->layout;

    layout.has_peers = server->identity != NULL;
    if (layout.splits_keys && gf_identity_has_copies(server))
        layout.has_copies = layout.mixes_leaders = true;
    return layout;
}
