/* Lists the nodes of a core's view. See topology.h. */
#include "shards/commands/topology.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/alloc.h"
#include "core/hash.h"
#include "shards/clients/conn.h"
#include "shards/server.h"
#include "shards/worker.h"

#define EPOCHS_PER_TERM 10000u /* more than there are cores, so a later leader's are all higher */

void gf_topology_id(const struct gf_server *server, uint32_t seat, uint16_t core,
                    char ret_id[GF_NODE_ID_SIZE + 1])
{
    uint64_t name[] = {server->charter.cluster, seat, core};

    if (name[0] == 0)
        name[0] = server->datadir.node;
    if (name[0] == 0)
        name[0] = gf_hash64(server->run_id, GF_RUN_ID_SIZE, 0);
    snprintf(ret_id, GF_NODE_ID_SIZE + 1, "%016" PRIx64 "%016" PRIx64 "%08" PRIx32,
             gf_hash64(name, sizeof(name), 1), gf_hash64(name, sizeof(name), 2),
             (uint32_t)gf_hash64(name, sizeof(name), 3));
}

bool gf_topology_is_down(const struct gf_worker *worker)
{
    const struct gf_view *view = &worker->view;

    if (view->leader != GF_NO_SEAT || view->role == GF_ROLE_YIELDING)
        return false;
    return view->last_leader == GF_NO_SEAT || !view->seats[view->last_leader].connected ||
           gf_core_now_ms(worker->core) >
               view->leader_since_ms + worker->settings.cluster_election_timeout;
}

static uint16_t ports_count(const struct gf_worker *worker, uint32_t seat)
{
    const struct gf_seat_view *node = &worker->view.seats[seat];

    if (seat == worker->view.self)
        return gf_cluster_nodes_count(worker->server);
    return node->core_ports_first != 0 && node->cores > 0 ? node->cores : 1;
}

static void seat_describe(struct gf_topology_node *node, const struct gf_seat_view *seat)
{
    node->port = gf_seat_core_port(seat, node->core);
    node->is_connected = seat->connected;
    node->is_loading = (seat->status.flags & (GF_NODE_LOADING | GF_NODE_BROKEN)) != 0;
    node->offset = seat->status.offset;
}

static void seat_add(struct gf_topology *topology, struct gf_conn *conn, uint32_t seat)
{
    const struct gf_worker *worker = conn->worker;
    const struct gf_view *view = &worker->view;
    bool is_master = topology->nodes_count == 0;

    if (gf_view_is_cluster(view))
        topology->hosts[seat] = gf_cluster_seat_host(worker, seat);
    else
        gf_cluster_host(conn, &topology->hosts[seat]);
    for (uint16_t core = 0; core < ports_count(worker, seat); core++) {
        struct gf_topology_node *node = &topology->nodes[topology->nodes_count++];

        *node = (struct gf_topology_node){
            .seat = seat,
            .core = core,
            .master = core % topology->masters_count,
            .port = gf_cluster_port(worker, core),
            .is_master = is_master,
            .is_connected = true,
            .host = &topology->hosts[seat],
        };
        gf_topology_id(worker->server, seat, core, node->id);
        if (gf_view_is_cluster(view))
            seat_describe(node, &view->seats[seat]);
        if (seat == view->self && core == gf_cluster_myself(conn))
            topology->myself = node;
    }
}

/* The last leader keeps its slots until there is a new one: clients refuse a map with holes. */
void gf_topology_init(struct gf_topology *topology, struct gf_conn *conn)
{
    const struct gf_view *view = &conn->worker->view;
    const struct gf_router *own = &conn->worker->server->router;
    uint32_t leader = view->last_leader == GF_NO_SEAT ? view->self : view->last_leader;
    size_t capacity = 0;

    for (uint32_t seat = 0; seat < GF_SEATS_MAX; seat++)
        capacity += ports_count(conn->worker, seat);
    *topology = (struct gf_topology){
        .nodes = gf_alloc(GF_MEMORY_OTHER, capacity * sizeof(*topology->nodes)),
        .masters_count = ports_count(conn->worker, leader),
        .epoch = view->seats[leader].status.term * EPOCHS_PER_TERM + 1,
        .router = own,
    };
    if (topology->masters_count != own->cores_count) {
        gf_router_init(&topology->foreign, own->partitions_count, topology->masters_count);
        topology->router = &topology->foreign;
    }
    seat_add(topology, conn, leader);
    for (uint32_t seat = 0; seat < view->seats_count; seat++) {
        if (seat != leader && gf_topology_lists(view, seat))
            seat_add(topology, conn, seat);
    }
}

void gf_topology_deinit(struct gf_topology *topology)
{
    gf_router_deinit(&topology->foreign);
    gf_free(GF_MEMORY_OTHER, topology->nodes);
}

const struct gf_topology_node *gf_topology_find(const struct gf_topology *topology,
                                                struct gf_bytes id)
{
    for (uint32_t i = 0; i < topology->nodes_count; i++) {
        if (gf_bytes_equal(id, gf_bytes_of(topology->nodes[i].id)))
            return &topology->nodes[i];
    }
    return NULL;
}
