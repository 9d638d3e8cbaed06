/* The connections under the lanes. See carrier.h. */
#include "shards/cluster/peers/carrier.h"

#include "shards/base/partitions/router.h"
#include "shards/base/placement/directory.h"
#include "shards/cluster/peers/call.h"
#include "shards/cluster/peers/greeting.h"
#include "shards/cluster/peers/peers.h"
#include "shards/cluster/peers/recall.h"
#include "shards/worker.h"

#define SILENCE_TIMEOUTS 3 /* a lane says something once in every election timeout */

/* One core of another node. */
struct remote {
    struct gf_lane_end end;
    uint32_t seat; /* GF_NO_SEAT: it is a node of the map ... */
    uint64_t life; /* ... in this life */
};

/* It has a call, or a wire, or neither. */
struct carrier {
    struct gf_peers *peers;
    struct gf_link link; /* in gf_peers.carriers[to.seat] or .map_carriers */
    struct remote to;
    struct gf_peer_call *call;
    struct gf_wire *wire;
    struct gf_lane *lane; /* whenever there is a wire */
    uint32_t groups_count;
    uint16_t groups[];
};

static bool has_seat(const struct carrier *carrier)
{
    return carrier->to.seat != GF_NO_SEAT;
}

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

/* The groups of this core that live on `core` over there. Returns how many.
 *
 * owners   the core of each partition over there
 * groups   may be NULL
 */
static uint32_t groups_find(const struct gf_worker *worker, const uint16_t *owners, uint16_t core,
                            uint16_t *groups)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < worker->owned_count; i++) {
        if (owners[worker->owned[i]] == core && groups)
            groups[count] = worker->owned[i];
        count += owners[worker->owned[i]] == core;
    }
    return count;
}

/* `owners` as in groups_find; NULL: it carries group 0 of gf_peers.replicas. */
static struct carrier *carrier_create(struct gf_peers *peers, struct remote to,
                                      const uint16_t *owners)
{
    uint32_t count = owners ? groups_find(peers->worker, owners, to.end.core, NULL) : 1;
    struct carrier *carrier =
        gf_alloc(GF_MEMORY_OTHER, sizeof(*carrier) + count * sizeof(*carrier->groups));

    *carrier = (struct carrier){.peers = peers, .to = to, .groups_count = count};
    if (owners)
        groups_find(peers->worker, owners, to.end.core, carrier->groups);
    else
        carrier->groups[0] = 0;
    gf_list_push_back(has_seat(carrier) ? &peers->carriers[to.seat] : &peers->map_carriers,
                      &carrier->link);
    return carrier;
}

/* ---- the connection -------------------------------------------------------------------------- */

static const char *carrier_take_bytes(void *owner, struct gf_bytes bytes)
{
    struct carrier *carrier = owner;
    const char *fault = gf_lane_receive(carrier->lane, bytes);

    if (fault && has_seat(carrier))
        gf_incident_log(carrier->peers->worker, GF_INCIDENT_PEER, "cluster: %s is cut off: %s",
                        gf_peers_name(carrier->peers, carrier->to.seat)->text, fault);
    else if (fault)
        gf_incident_log(carrier->peers->worker, GF_INCIDENT_PEER,
                        "cluster: the node with id %llu is cut off: %s",
                        (unsigned long long)carrier->to.end.id, fault);
    return fault;
}

static void carrier_sent(void *owner)
{
    struct carrier *carrier = owner;

    gf_lane_refill(carrier->lane);
}

static void carrier_broken(void *owner, const char *why)
{
    struct carrier *carrier = owner;

    if (has_seat(carrier)) /* the map's leader tells of the other nodes that are lost */
        gf_incident_log(carrier->peers->worker, GF_INCIDENT_CONNECTION,
                        "cluster: the lane to core %u of %s has ended: %s", carrier->to.end.core,
                        gf_peers_name(carrier->peers, carrier->to.seat)->text, why);
    if (has_seat(carrier))
        gf_recall_soon(carrier->peers, carrier->to.seat);
    else
        gf_directory_suspect(carrier->peers->worker->directory, carrier->to.life);
    carrier_disconnect(carrier);
}

static const struct gf_wire_hooks carrier_hooks = {
    .bytes = carrier_take_bytes,
    .sent = carrier_sent,
    .broken = carrier_broken,
};

static void carrier_connect(struct carrier *carrier, struct gf_wire *wire)
{
    struct gf_peers *peers = carrier->peers;
    struct gf_replicas *replicas =
        has_seat(carrier) && peers->replicas ? peers->replicas : peers->worker->durable.replicas;

    GF_ASSERT(!carrier->call && !carrier->wire);
    carrier->wire = wire;
    gf_wire_own(wire, &carrier_hooks, carrier);
    carrier->lane = gf_lane_open(replicas, &wire->output, carrier->to.end.id, carrier->groups,
                                 carrier->groups_count);
}

static void carrier_call_done(void *owner, const struct gf_peer_call_result *result)
{
    struct carrier *carrier = owner;

    carrier->call = NULL;
    if (result->wire)
        carrier_connect(carrier, result->wire);
    else if (!has_seat(carrier))
        gf_directory_suspect(carrier->peers->worker->directory, carrier->to.life);
}

/* These two complete the callee. false: this node is not to call. */
static bool seat_locate(const struct carrier *carrier, struct gf_callee *callee)
{
    const struct gf_contact *contact = &carrier->peers->contacts[carrier->to.seat];

    callee->seat = carrier->to.seat;
    callee->token = contact->token;
    return carrier->peers->has_logs && contact->is_called;
}

static bool node_locate(const struct carrier *carrier, struct gf_callee *callee)
{
    const struct gf_cluster_map *map = &carrier->peers->worker->directory->map;
    uint16_t node = gf_cluster_map_find_any_life(map, carrier->to.life);

    if (node == GF_NO_NODE || carrier->to.end.id < carrier->peers->charter->id)
        return false;
    callee->ip = map->nodes[node].ip;
    callee->port = map->nodes[node].port;
    callee->life = carrier->to.life;
    return true;
}

/* May destroy the carrier: a node of the map gets a new one when it calls. */
static void carrier_call(struct carrier *carrier)
{
    struct gf_callee callee = {.purpose = GF_PURPOSE_LANE, .core = carrier->to.end.core};

    if (carrier->wire || carrier->call)
        return;
    if (has_seat(carrier) ? seat_locate(carrier, &callee) : node_locate(carrier, &callee))
        carrier->call = gf_peer_call_start(carrier->peers, &callee, carrier_call_done, carrier);
    else if (!has_seat(carrier))
        carrier_destroy(carrier);
}

static void carrier_tick(struct carrier *carrier)
{
    const struct gf_peers *peers = carrier->peers;
    bool is_busy = has_seat(carrier) ? gf_peers_is_busy(peers->worker, carrier->to.seat)
                                     : gf_peers_life_is_busy(peers->worker, carrier->to.life);

    if (carrier->lane && is_busy)
        gf_lane_excuse(carrier->lane);
    if (carrier->wire)
        gf_wire_tick(carrier->wire, SILENCE_TIMEOUTS * peers->election_ns, is_busy);
    carrier_call(carrier);
}

/* `visit` may destroy the carrier. */
static void carriers_each(const struct gf_list *list, void (*visit)(struct carrier *carrier))
{
    struct gf_link *at = gf_list_peek_front(list);

    while (at) {
        struct carrier *carrier = gf_container(at, struct carrier, link);

        at = gf_list_next(list, at);
        visit(carrier);
    }
}

/* ---- to seats -------------------------------------------------------------------------------- */

static struct carrier *carrier_find(const struct gf_list *list, uint16_t core)
{
    for (struct gf_link *at = gf_list_peek_front(list); at; at = gf_list_next(list, at)) {
        struct carrier *carrier = gf_container(at, struct carrier, link);

        if (carrier->to.end.core == core)
            return carrier;
    }
    return NULL;
}

/* Where a partition lives over there follows from the number of cores. */
static void carriers_create(struct gf_peers *peers, uint32_t seat)
{
    const struct gf_contact *contact = &peers->contacts[seat];
    struct remote to = {.end = {.id = contact->id, .cores = contact->cores}, .seat = seat};
    struct gf_router router;

    GF_ASSERT(gf_list_empty(&peers->carriers[seat]));
    if (peers->replicas) {
        carrier_create(peers, to, NULL);
        return;
    }
    gf_router_init(&router, (uint32_t)peers->membership.partitions, to.end.cores);
    for (; to.end.core < to.end.cores; to.end.core++) {
        if (groups_find(peers->worker, router.owners, to.end.core, NULL) > 0)
            carrier_create(peers, to, router.owners);
    }
    gf_router_deinit(&router);
}

void gf_carriers_follow(struct gf_peers *peers, const struct gf_contact contacts[GF_SEATS_MAX])
{
    for (uint32_t seat = 0; seat < GF_SEATS_MAX && !peers->has_left; seat++) {
        const struct gf_contact *old = &peers->contacts[seat];
        bool is_new = contacts[seat].token != old->token || contacts[seat].id != old->id;

        peers->contacts[seat] = contacts[seat];
        if (is_new)
            carriers_each(&peers->carriers[seat], carrier_destroy);
        if (is_new && contacts[seat].token != 0)
            carriers_create(peers, seat);
        carriers_each(&peers->carriers[seat], carrier_call);
    }
}

enum gf_refusal gf_carriers_judge(const struct gf_peers *peers, const struct gf_card *card)
{
    const struct gf_charter *caller = &card->membership.charter;
    const struct gf_contact *contact = &peers->contacts[caller->seat];

    if (!peers->has_logs || contact->token != card->intent.token || contact->id != caller->id ||
        !carrier_find(&peers->carriers[caller->seat], card->core))
        return GF_REFUSAL_NOT_NOW;
    return GF_REFUSAL_NONE;
}

void gf_carriers_accept(struct gf_peers *peers, const struct gf_card *card, struct gf_wire *wire)
{
    struct carrier *carrier =
        carrier_find(&peers->carriers[card->membership.charter.seat], card->core);

    GF_ASSERT(carrier != NULL);
    carrier_disconnect(carrier);
    carrier_connect(carrier, wire);
}

/* ---- to the nodes of the map ----------------------------------------------------------------- */

/* The new carrier replaces those to an earlier life, and an earlier one to the same core. */
static struct carrier *carrier_replace(struct gf_peers *peers, struct gf_lane_end end,
                                       uint64_t life)
{
    for (struct gf_link *at = gf_list_peek_front(&peers->map_carriers), *next; at; at = next) {
        struct carrier *old = gf_container(at, struct carrier, link);

        next = gf_list_next(&peers->map_carriers, at);
        if (old->to.end.id == end.id && (old->to.life != life || old->to.end.cores != end.cores ||
                                         old->to.end.core == end.core))
            carrier_destroy(old);
    }
    return carrier_create(peers, (struct remote){.end = end, .seat = GF_NO_SEAT, .life = life},
                          gf_directory_owners(peers->worker->directory, end.cores));
}

void gf_carriers_open_map(struct gf_peers *peers)
{
    GF_ASSERT(!peers->called_lives && !peers->has_left);
    peers->called_lives = gf_alloc_zero(GF_MEMORY_OTHER, GF_NODES_MAX * sizeof(uint64_t));
    gf_carriers_follow_map(peers);
}

bool gf_carriers_have_map(const struct gf_peers *peers)
{
    return peers->called_lives != NULL;
}

void gf_carriers_follow_map(struct gf_peers *peers)
{
    struct gf_directory *directory = peers->worker->directory;

    for (uint32_t i = 0; peers->called_lives && i < directory->map.nodes_count; i++) {
        const struct gf_map_node *node = &directory->map.nodes[i];
        uint64_t life = node->life != 0 ? node->life : node->cut_life; /* that one still votes */
        bool is_new = life != 0 && life != peers->called_lives[i];
        struct gf_lane_end end = {.id = node->id, .cores = node->cores};

        peers->called_lives[i] = life;
        for (; is_new && end.id > peers->charter->id && end.core < end.cores; end.core++) {
            const uint16_t *owners = gf_directory_owners(directory, end.cores);

            if (groups_find(peers->worker, owners, end.core, NULL) > 0)
                carrier_call(carrier_replace(peers, end, life));
        }
    }
}

void gf_carriers_accept_node(struct gf_peers *peers, const struct gf_greeting *greeting,
                             struct gf_wire *wire)
{
    GF_ASSERT(gf_carriers_have_map(peers));
    if (greeting->lane.id >= peers->charter->id ||
        greeting->lane.cores > peers->membership.partitions)
        gf_wire_close(wire);
    else
        carrier_connect(carrier_replace(peers, greeting->lane, greeting->from_life), wire);
}

/* ---- all of a core --------------------------------------------------------------------------- */

void gf_carriers_tick(struct gf_peers *peers)
{
    for (uint32_t seat = 0; seat < GF_SEATS_MAX; seat++)
        carriers_each(&peers->carriers[seat], carrier_tick);
    carriers_each(&peers->map_carriers, carrier_tick);
}

void gf_carriers_leave(struct gf_peers *peers)
{
    for (uint32_t seat = 0; seat < GF_SEATS_MAX; seat++)
        carriers_each(&peers->carriers[seat], carrier_destroy);
    carriers_each(&peers->map_carriers, carrier_destroy);
    gf_free(GF_MEMORY_OTHER, peers->called_lives);
    peers->called_lives = NULL;
}
