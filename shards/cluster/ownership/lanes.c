/* Calls, accepts and watches the connections of lanes. See lanes.h. */
#include "shards/cluster/ownership/lanes.h"

#include "core/alloc.h"
#include "shards/base/placement/directory.h"
#include "shards/cluster/ownership/state.h"
#include "shards/cluster/peers/call.h"
#include "shards/cluster/peers/greeting.h"
#include "shards/cluster/peers/peers.h"
#include "shards/cluster/peers/state.h"
#include "shards/cluster/peers/wire.h"
#include "shards/server.h"
#include "shards/worker.h"

#define SILENCE_TIMEOUTS 3u /* a lane says something once in every election timeout */

/* To one core of one life of a node. */
struct carrier {
    struct gf_link link;
    struct gf_worker *worker;
    struct gf_lane_end end;
    uint64_t life;
    struct gf_peer_call *call;
    struct gf_wire *wire;
    struct gf_lane *lane; /* whenever there is a wire */
};

struct gf_lanes {
    struct gf_worker *worker;
    struct gf_list carriers;             /* owned */
    uint64_t called_lives[GF_NODES_MAX]; /* by node: the life to which it has made carriers */
    struct gf_timer tick;
};

static void carrier_disconnect(struct carrier *carrier)
{
    if (carrier->lane)
        gf_lane_close(carrier->lane);
    gf_wire_close(carrier->wire);
    gf_peer_call_cancel(carrier->call);
    carrier->lane = NULL;
    carrier->wire = NULL;
    carrier->call = NULL;
}

static void carrier_destroy(struct carrier *carrier)
{
    carrier_disconnect(carrier);
    gf_list_remove(&carrier->link);
    gf_free(GF_MEMORY_OTHER, carrier);
}

/* It replaces those to an earlier life, and an earlier one to the same core. */
static struct carrier *carrier_create(struct gf_worker *worker, struct gf_lane_end end,
                                      uint64_t life)
{
    struct gf_list *carriers = &worker->nodes->lanes->carriers;
    struct carrier *carrier = gf_alloc(GF_MEMORY_OTHER, sizeof(*carrier));

    for (struct gf_link *link = gf_list_peek_front(carriers), *next; link; link = next) {
        struct carrier *old = gf_container(link, struct carrier, link);

        next = gf_list_next(carriers, link);
        if (old->end.id == end.id &&
            (old->life != life || old->end.cores != end.cores || old->end.core == end.core))
            carrier_destroy(old);
    }
    *carrier = (struct carrier){.worker = worker, .end = end, .life = life};
    gf_list_push_back(carriers, &carrier->link);
    return carrier;
}

/* ---- the connection -------------------------------------------------------------------------- */

static const char *wire_bytes(void *owner, struct gf_bytes bytes)
{
    struct carrier *carrier = owner;
    const char *fault = gf_lane_receive(carrier->lane, bytes);

    if (fault)
        gf_incident_log(carrier->worker, GF_INCIDENT_PEER,
                        "cluster: the node with id %llu is cut off: %s",
                        (unsigned long long)carrier->end.id, fault);
    return fault;
}

static void wire_sent(void *owner)
{
    struct carrier *carrier = owner;

    gf_lane_refill(carrier->lane);
}

static void wire_broken(void *owner, const char *why)
{
    (void)why; /* the map's leader tells of nodes that are lost */
    carrier_disconnect(owner);
}

static const struct gf_wire_hooks wire_hooks = {
    .bytes = wire_bytes,
    .sent = wire_sent,
    .broken = wire_broken,
};

/* The partitions of this core that live on that one. Returns how many; `groups` may be NULL. */
static uint32_t groups_find(struct gf_worker *worker, struct gf_lane_end end, uint16_t *groups)
{
    const uint16_t *owners = gf_directory_owners(worker->directory, end.cores);
    uint32_t count = 0;

    for (uint32_t i = 0; i < worker->owned_count; i++) {
        if (owners[worker->owned[i]] == end.core && groups)
            groups[count] = worker->owned[i];
        count += owners[worker->owned[i]] == end.core;
    }
    return count;
}

static void carrier_connect(struct carrier *carrier, struct gf_wire *wire)
{
    struct gf_worker *worker = carrier->worker;
    uint16_t *groups = gf_alloc(GF_MEMORY_OTHER, worker->owned_count * sizeof(*groups));
    uint32_t count = groups_find(worker, carrier->end, groups);

    carrier->wire = wire;
    gf_wire_own(wire, &wire_hooks, carrier);
    carrier->lane =
        gf_lane_open(worker->durable.replicas, &wire->output, carrier->end.id, groups, count);
    gf_free(GF_MEMORY_OTHER, groups);
}

static void call_done(void *owner, const struct gf_peer_call_result *result)
{
    struct carrier *carrier = owner;

    carrier->call = NULL;
    if (result->wire)
        carrier_connect(carrier, result->wire);
    else
        gf_directory_suspect(carrier->worker->directory, carrier->life);
}

static void lane_accept(struct gf_worker *worker, struct gf_wire *wire,
                        const struct gf_greeting *greeting)
{
    if (greeting->lane.id >= worker->peers->charter->id ||
        greeting->lane.cores > worker->server->router.partitions_count)
        gf_wire_close(wire);
    else
        carrier_connect(carrier_create(worker, greeting->lane, greeting->from_life), wire);
}

/* ---- all of a core --------------------------------------------------------------------------- */

static void carrier_call(struct carrier *carrier)
{
    struct gf_worker *worker = carrier->worker;
    const struct gf_cluster_map *map = &worker->directory->map;
    uint16_t node = gf_cluster_map_find_any_life(map, carrier->life);
    struct gf_callee callee = {
        .purpose = GF_PURPOSE_LANE, .core = carrier->end.core, .life = carrier->life};

    if (node == GF_NO_NODE || carrier->end.id < worker->peers->charter->id) {
        carrier_destroy(carrier);
        return;
    }
    callee.ip = map->nodes[node].ip;
    callee.port = map->nodes[node].port;
    carrier->call = gf_peer_call_start(worker->peers, &callee, call_done, carrier);
}

static void carrier_watch(struct carrier *carrier)
{
    bool is_busy = gf_peers_life_is_busy(carrier->worker, carrier->life);

    if (is_busy)
        gf_lane_excuse(carrier->lane);
    gf_wire_tick(carrier->wire, SILENCE_TIMEOUTS * carrier->worker->peers->election_ns, is_busy);
}

static void tick_fired(struct gf_timer *timer)
{
    struct gf_lanes *lanes = gf_container(timer, struct gf_lanes, tick);
    const struct gf_peers *peers = lanes->worker->peers;

    gf_timer_start(peers->core, timer, peers->tick_ns);
    for (struct gf_link *link = gf_list_peek_front(&lanes->carriers), *next; link; link = next) {
        struct carrier *carrier = gf_container(link, struct carrier, link);

        next = gf_list_next(&lanes->carriers, link);
        if (carrier->wire)
            carrier_watch(carrier);
        else if (!carrier->call)
            carrier_call(carrier);
    }
}

void gf_lanes_follow(struct gf_worker *worker)
{
    const struct gf_cluster_map *map = &worker->directory->map;
    struct gf_lanes *lanes = worker->nodes->lanes;

    for (uint32_t i = 0; lanes && i < map->nodes_count; i++) {
        const struct gf_map_node *node = &map->nodes[i];
        uint64_t life = node->life != 0 ? node->life : node->cut_life; /* that one still votes */
        bool is_new = life != 0 && life != lanes->called_lives[i];
        struct gf_lane_end end = {.id = node->id, .cores = node->cores};

        lanes->called_lives[i] = life;
        for (; is_new && end.id > worker->peers->charter->id && end.core < end.cores; end.core++) {
            if (groups_find(worker, end, NULL) > 0)
                carrier_call(carrier_create(worker, end, life));
        }
    }
}

void gf_lanes_start(struct gf_worker *worker)
{
    struct gf_lanes *lanes = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*lanes));

    lanes->worker = worker;
    lanes->tick.fired = tick_fired;
    gf_list_init(&lanes->carriers);
    worker->nodes->lanes = lanes;
    worker->peers->accept_lane = lane_accept;
    gf_timer_start(worker->core, &lanes->tick, 0);
    gf_lanes_follow(worker);
}

void gf_lanes_stop(struct gf_worker *worker)
{
    struct gf_lanes *lanes = worker->nodes->lanes;

    if (!lanes)
        return;
    worker->peers->accept_lane = NULL;
    gf_timer_stop(worker->core, &lanes->tick);
    while (!gf_list_empty(&lanes->carriers))
        carrier_destroy(gf_container(gf_list_peek_front(&lanes->carriers), struct carrier, link));
    gf_free(GF_MEMORY_OTHER, lanes);
    worker->nodes->lanes = NULL;
}
