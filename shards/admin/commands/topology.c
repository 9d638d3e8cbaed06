/* Lists the nodes of a core's view, or of its map. See topology.h. */
#include "shards/admin/commands/topology.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/alloc.h"
#include "core/hash.h"
#include "shards/admin/commands/cluster_kind.h"
#include "shards/base/placement/local_map.h"
#include "shards/cluster/peers/identity.h"
#include "shards/execution/clients/conn.h"
#include "shards/server.h"
#include "shards/worker.h"

#define EPOCHS_PER_TERM 10000u /* more than there are cores, so a later leader's are all higher */
#define EPOCHS_PER_MAP 100000u /* the same for the masters of a spread cluster */
#define MASTERS_MAX (UINT16_MAX - GF_NODES_MAX - 1) /* further nodes show one port each */

static void id_format(const void *name, size_t size, char ret_id[GF_NODE_ID_SIZE + 1])
{
    snprintf(ret_id, GF_NODE_ID_SIZE + 1, "%016" PRIx64 "%016" PRIx64 "%08" PRIx32,
             gf_hash64(name, size, 1), gf_hash64(name, size, 2),
             (uint32_t)gf_hash64(name, size, 3));
}

void gf_topology_id(const struct gf_server *server, uint32_t seat, uint16_t core,
                    char ret_id[GF_NODE_ID_SIZE + 1])
{
    uint64_t name[] = {server->charter.cluster, seat, core};

    if (name[0] == 0)
        name[0] = server->datadir.node;
    if (name[0] == 0)
        name[0] = gf_hash64(server->run_id, GF_RUN_ID_SIZE, 0);
    id_format(name, sizeof(name), ret_id);
}

bool gf_topology_is_down(const struct gf_worker *worker)
{
    const struct gf_view *view = &worker->view;

    if (worker->layout.needs_lease)
        return worker->core->now_ns >= gf_local_lease_end_ns(worker);
    if (view->leader != GF_NO_SEAT || view->role == GF_ROLE_YIELDING)
        return false;
    return view->last_leader == GF_NO_SEAT || !view->seats[view->last_leader].connected ||
           gf_core_now_ms(worker->core) >
               view->leader_since_ms + worker->settings.cluster_election_timeout;
}

/* ---- a single node, or one leader ------------------------------------------------------------ */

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
    node->is_witness = !node->is_master && (seat->status.flags & GF_NODE_WITNESS);
    node->is_connected = seat->connected;
    node->is_loading =
        (seat->status.flags & (GF_NODE_LOADING | GF_NODE_BROKEN | GF_NODE_FULL_MEMORY)) != 0;
    node->offset = seat->status.offset;
}

static void seat_add(struct gf_topology *topology, struct gf_conn *conn, uint32_t seat)
{
    const struct gf_worker *worker = conn->worker;
    const struct gf_view *view = &worker->view;
    bool is_master = topology->nodes_count == 0;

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
        if (seat == view->self && core == gf_cluster_myself(conn))
            topology->myself = node;
    }
}

/* The last leader keeps its slots until there is a new one: clients refuse a map with holes. */
static void seats_list(struct gf_topology *topology, struct gf_conn *conn)
{
    const struct gf_view *view = &conn->worker->view;
    const struct gf_router *own = &conn->worker->server->router;
    uint32_t leader = view->last_leader == GF_NO_SEAT ? view->self : view->last_leader;
    size_t capacity = 0;

    for (uint32_t seat = 0; seat < GF_SEATS_MAX; seat++)
        capacity += ports_count(conn->worker, seat);
    *topology = (struct gf_topology){
        .nodes = gf_alloc(GF_MEMORY_OTHER, capacity * sizeof(*topology->nodes)),
        .hosts = gf_alloc(GF_MEMORY_OTHER, GF_SEATS_MAX * sizeof(*topology->hosts)),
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
        bool is_hidden = seat != view->self && gf_view_is_witness(view, seat);

        if (seat != leader && !is_hidden && gf_topology_lists(view, seat))
            seat_add(topology, conn, seat);
    }
}

void gf_topology_init_alone(struct gf_topology *topology, struct gf_conn *conn)
{
    seats_list(topology, conn);
    gf_cluster_host(conn, &topology->hosts[0]);
}

void gf_topology_init_from_view(struct gf_topology *topology, struct gf_conn *conn)
{
    seats_list(topology, conn);
    for (uint32_t i = 0; i < topology->nodes_count; i++) {
        struct gf_topology_node *node = &topology->nodes[i];

        if (node->core == 0)
            topology->hosts[node->seat] = gf_cluster_seat_host(conn->worker, node->seat);
        seat_describe(node, &conn->worker->view.seats[node->seat]);
    }
}

/* ---- a spread cluster ------------------------------------------------------------------------ */

/* An id goes by the node's name, so it lasts through restarts, also without a directory. */
static void master_add(struct gf_topology *topology, const struct gf_map_node *from,
                       const struct gf_cluster_host *host, uint16_t core)
{
    uint64_t name[] = {gf_hash64(from->name, strlen(from->name), 0), core};
    struct gf_topology_node *node = &topology->nodes[topology->nodes_count++];

    *node = (struct gf_topology_node){
        .seat = GF_NO_SEAT,
        .core = core,
        .master = topology->masters_count++,
        .port = (uint16_t)(from->client_port + core),
        .is_master = true,
        .is_connected = true,
        .host = host,
    };
    id_format(name, sizeof(name), node->id);
}

/* A node that the map lacks still names itself. */
static void stranger_add(struct gf_topology *topology, struct gf_conn *conn,
                         struct gf_cluster_host *host)
{
    struct gf_map_node self = {.client_port = gf_cluster_port(conn->worker, 0)};

    snprintf(self.name, sizeof(self.name), "%s", conn->worker->server->identity->self.text);
    gf_cluster_host(conn, host);
    topology->myself = &topology->nodes[topology->nodes_count];
    master_add(topology, &self, host, gf_cluster_myself(conn));
}

/* `firsts` has each node's first master, and one more at the end. The planner leaves a partition
 * without an owner only in a map without nodes. */
static void slots_assign(struct gf_topology *topology, const struct gf_worker *worker,
                         const uint16_t *firsts)
{
    const struct gf_cluster_map *map = &worker->directory->map;
    struct gf_router *router = &topology->foreign;

    router->partitions_count = map->partitions_count;
    router->slot_shift = worker->server->router.slot_shift;
    router->owners = gf_alloc(GF_MEMORY_OTHER, map->partitions_count * sizeof(*router->owners));
    for (uint32_t id = 0; id < map->partitions_count; id++) {
        uint16_t owner = map->partitions[id].owner;

        if (owner == GF_NO_NODE)
            return;
        router->owners[id] =
            (uint16_t)(firsts[owner] + gf_directory_core_of(worker->directory, id) %
                                           (firsts[owner + 1] - firsts[owner]));
    }
    topology->router = router;
}

static uint16_t map_ports_count(const struct gf_map_node *node, uint32_t earlier_count)
{
    if (node->life == 0)
        return 0;
    return node->has_core_ports && earlier_count + node->cores <= MASTERS_MAX ? node->cores : 1;
}

void gf_topology_init_from_map(struct gf_topology *topology, struct gf_conn *conn)
{
    const struct gf_directory *directory = conn->worker->directory;
    const struct gf_cluster_map *map = &directory->map;
    uint16_t firsts[GF_NODES_MAX + 1] = {0};

    for (uint32_t i = 0; i < map->nodes_count; i++)
        firsts[i + 1] = firsts[i] + map_ports_count(&map->nodes[i], firsts[i]);
    *topology = (struct gf_topology){
        .nodes =
            gf_alloc(GF_MEMORY_OTHER, (firsts[map->nodes_count] + 1u) * sizeof(*topology->nodes)),
        .hosts = gf_alloc(GF_MEMORY_OTHER, (map->nodes_count + 1) * sizeof(*topology->hosts)),
        .epoch = map->version * EPOCHS_PER_MAP + 1,
    };
    for (uint32_t i = 0; i < map->nodes_count; i++) {
        const struct gf_map_node *node = &map->nodes[i];
        const char *endpoint = node->announced[0] ? node->announced : node->ip; /* as in MOVED */

        topology->hosts[i] =
            (struct gf_cluster_host){.ip = endpoint, .name = "", .endpoint = endpoint};
        for (uint16_t core = 0; core < firsts[i + 1] - firsts[i]; core++) {
            if (strcmp(node->name, conn->worker->server->identity->self.text) == 0 &&
                (core == 0 || core == gf_cluster_myself(conn)))
                topology->myself = &topology->nodes[topology->nodes_count];
            master_add(topology, node, &topology->hosts[i], core);
        }
    }
    if (!topology->myself)
        stranger_add(topology, conn, &topology->hosts[map->nodes_count]);
    slots_assign(topology, conn->worker, firsts);
}

/* ---- both ------------------------------------------------------------------------------------ */

void gf_topology_init(struct gf_topology *topology, struct gf_conn *conn)
{
    gf_cluster_kind_of(conn->worker)->topology_init(topology, conn);
}

void gf_topology_deinit(struct gf_topology *topology)
{
    gf_free(GF_MEMORY_OTHER, topology->hosts);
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
