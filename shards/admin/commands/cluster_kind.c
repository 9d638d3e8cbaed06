/* The table of the kinds of cluster, and their refusals. See cluster_kind.h. */
#include "shards/admin/commands/cluster_kind.h"

#include "shards/admin/commands/cluster_health.h"
#include "shards/admin/commands/each_command.h"
#include "shards/admin/commands/figures_command.h"
#include "shards/admin/commands/info.h"
#include "shards/admin/commands/office_command.h"
#include "shards/admin/commands/spread_partitions.h"
#include "shards/admin/commands/spread_status.h"
#include "shards/admin/commands/topology.h"
#include "shards/execution/dispatch/session.h"
#include "shards/worker.h"

static void refuse_alone(struct gf_exec *x)
{
    gf_reply_error(x->reply, GF_MSG_CLUSTER_ALONE);
}

static void refuse_fixed(struct gf_exec *x)
{
    gf_reply_error(x->reply, GF_MSG_CLUSTER_FIXED);
}

static void refuse_not_spread(struct gf_exec *x)
{
    gf_reply_error(x->reply, GF_MSG_NOT_SPREAD);
}

static void refuse_planned(struct gf_exec *x)
{
    if (gf_session_of(x)->worker->layout.has_copies)
        gf_reply_error_explain(x->reply, GF_MSG_OFFICE_FAILED, "CLUSTER",
                               "a spread cluster places its slots and their copies itself. Start a "
                               "node with --join to add it; CLUSTER DRAIN empties one, or replaces "
                               "one that is down");
    else
        gf_reply_error_explain(x->reply, GF_MSG_OFFICE_FAILED, "CLUSTER",
                               "a spread cluster places its slots itself, and has no replicas. "
                               "Start a node with --join to add it; CLUSTER DRAIN empties one, "
                               "and SIGTERM removes it");
}

/* A client may ask again after it has lost its connection. */
static void spread_again(struct gf_exec *x)
{
    gf_reply_ok(x->reply);
}

static const struct gf_status_part no_parts[] = {{0}};

static const struct gf_status_part seats_parts[] = {
    {.name = "own_node"},
    {.name = "leader_node"},
    {.name = "leader_since_seconds"},
    {.name = "term"},
    {.name = "cluster_version"},
    {.name = "nodes", .lines = "node[0-9]"},
    {0},
};

static const struct gf_status_part map_parts[] = {
    {.name = "map"},
    {.name = "founders", .lines = "founder"},
    {.name = "voters", .lines = "voter"},
    {.name = "nodes", .lines = "node"},
    {.name = "reports", .lines = "report"},
    {.name = "moves", .lines = "move"},
    {.name = "copies", .lines = "copy"},
    {.name = "short", .lines = "short"},
    {.name = "lost", .lines = "lost"},
    {0},
};

static const struct gf_cluster_kind single = {
    .name = "single",
    .status_command = "INFO replication",
    .status_parts = no_parts,
    .topology_init = gf_topology_init_alone,
    .health = gf_cluster_health_of_seats,
    .figures = gf_cluster_figures_of_seats,
    .each = gf_cluster_each_of_seats,
    .status = refuse_not_spread,
    .partitions = refuse_not_spread,
    .move = refuse_not_spread,
    .drain = refuse_not_spread,
    .failover = refuse_alone,
    .forget = refuse_alone,
    .recover = refuse_alone,
    .spread = refuse_alone,
    .reshape = refuse_alone,
};

static const struct gf_cluster_kind one_leader = {
    .name = "one-leader",
    .status_command = "INFO replication",
    .status_parts = seats_parts,
    .topology_init = gf_topology_init_from_view,
    .info_replication = gf_info_seats,
    .health = gf_cluster_health_of_seats,
    .figures = gf_cluster_figures_of_seats,
    .each = gf_cluster_each_of_seats,
    .status = refuse_not_spread,
    .partitions = refuse_not_spread,
    .move = refuse_not_spread,
    .drain = refuse_not_spread,
    .failover = gf_cluster_failover_run,
    .forget = gf_cluster_forget_run,
    .recover = gf_cluster_recover_run,
    .spread = gf_cluster_spread_run,
    .reshape = refuse_fixed,
};

static const struct gf_cluster_kind spread = {
    .name = "spread",
    .status_command = "CLUSTER STATUS",
    .status_parts = map_parts,
    .topology_init = gf_topology_init_from_map,
    .info_replication = gf_info_version,
    .info_cluster = gf_info_map,
    .health = gf_cluster_health_of_self,
    .figures = gf_cluster_figures_of_self,
    .each = gf_cluster_each_prepare,
    .status = gf_cluster_status_run,
    .partitions = gf_cluster_partitions_run,
    .move = gf_cluster_move_run,
    .drain = gf_cluster_drain_run,
    .failover = refuse_planned,
    .forget = refuse_planned,
    .recover = gf_cluster_recover_spread_run,
    .spread = spread_again,
    .reshape = refuse_planned,
};

const struct gf_cluster_kind *gf_cluster_kind_of(const struct gf_worker *worker)
{
    if (worker->directory)
        return &spread;
    return gf_view_is_cluster(&worker->view) ? &one_leader : &single;
}
