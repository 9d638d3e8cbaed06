/* The nodes that cluster clients see, and their slots.
 *
 * To them, each core with its own port is a node. The leader's cores are the masters. Core N of a
 * follower is a replica of master N, modulo the number of masters. Every port serves every key, so
 * this also works between processes with different numbers of cores.
 *
 * A witness is nobody's replica. Only it lists itself, because CLUSTER NODES must have `myself`.
 *
 * A single node is the leader in seat 0, without followers. In a spread cluster all are masters,
 * and the map says whose slots are whose.
 */
#pragma once

#include "shards/base/partitions/router.h"
#include "shards/base/partitions/view.h"
#include "shards/execution/clients/cluster.h"

#define GF_NODE_ID_SIZE 40 /* hex digits */

struct gf_topology_node {
    uint32_t seat; /* in a spread cluster: GF_NO_SEAT */
    uint16_t core;
    uint16_t master; /* its index in gf_topology.nodes; a master's own */
    uint16_t port;
    bool is_master;
    bool is_witness; /* and no master */
    bool is_connected;
    bool is_loading;
    uint64_t offset;
    const struct gf_cluster_host *host;
    char id[GF_NODE_ID_SIZE + 1];
};

/* Valid during one command. */
struct gf_topology {
    struct gf_topology_node *nodes; /* the masters come first; owned */
    uint32_t nodes_count;
    uint16_t masters_count;
    const struct gf_topology_node *myself;
    uint64_t epoch;                 /* of master 0; the others count on from it */
    const struct gf_router *router; /* for gf_cluster_first_range; NULL: there is no map yet */
    struct gf_router foreign;       /* where the masters are not this node's cores */
    struct gf_cluster_host *hosts;  /* of each process; owned */
};

void gf_topology_init(struct gf_topology *topology, struct gf_conn *conn);
void gf_topology_deinit(struct gf_topology *topology);

/* gf_topology_init for each kind of cluster (cluster_kind.h). */
void gf_topology_init_alone(struct gf_topology *topology, struct gf_conn *conn);
void gf_topology_init_from_view(struct gf_topology *topology, struct gf_conn *conn);
void gf_topology_init_from_map(struct gf_topology *topology, struct gf_conn *conn);

/* gf_topology_find - NULL: no node has this id. */
const struct gf_topology_node *gf_topology_find(const struct gf_topology *topology,
                                                struct gf_bytes id);

/* gf_topology_id - it lasts as long as the cluster, or a single node's data directory.
 * GF_NO_SEAT gives an id that all seats share. */
void gf_topology_id(const struct gf_server *server, uint32_t seat, uint16_t core,
                    char ret_id[GF_NODE_ID_SIZE + 1]);

/* gf_topology_lists - the seat is worth naming to clients: its node was not forgotten. */
static inline bool gf_topology_lists(const struct gf_view *view, uint32_t seat)
{
    return seat == view->self || view->seats[seat].connected || (view->voters & (1u << seat));
}

/* gf_topology_is_down - there is no leader, and this is not just the moment of a hand-over. In a
 * spread cluster: this node has no lease. */
bool gf_topology_is_down(const struct gf_worker *worker);
