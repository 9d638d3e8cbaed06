/* The connections under the lanes. See carrier.h. */
#include "shards/cluster/peers/carrier.h"

#include "shards/base/partitions/router.h"
#include "shards/cluster/peers/call.h"
#include "shards/cluster/peers/peers.h"
#include "shards/worker.h"

#define SILENCE_TIMEOUTS 3 /* a lane says something once in every election timeout */

struct carrier {
    struct gf_peers *peers;
    struct gf_link link; /* in gf_peers.carriers[seat] */
    uint32_t seat;
    uint16_t core; /* of the peer */
    struct gf_peer_call *call;
    struct gf_wire *wire;
    struct gf_lane *lane; /* whenever there is a wire */
    uint32_t groups_count;
    uint16_t groups[];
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

static const char *carrier_take_bytes(void *owner, struct gf_bytes bytes)
{
    struct carrier *carrier = owner;
    const char *fault = gf_lane_receive(carrier->lane, bytes);

    if (fault)
        gf_incident_log(carrier->peers->worker, GF_INCIDENT_PEER, "cluster: %s is cut off: %s",
                        gf_peers_name(carrier->peers, carrier->seat)->text, fault);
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

    gf_incident_log(carrier->peers->worker, GF_INCIDENT_CONNECTION,
                    "cluster: the lane to core %u of %s has ended: %s", carrier->core,
                    gf_peers_name(carrier->peers, carrier->seat)->text, why);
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

    carrier_disconnect(carrier);
    carrier->wire = wire;
    gf_wire_own(wire, &carrier_hooks, carrier);
    carrier->lane = gf_lane_open(
        peers->replicas ? peers->replicas : peers->worker->durable.replicas, &wire->output,
        peers->contacts[carrier->seat].id, carrier->groups, carrier->groups_count);
}

static void carrier_call_done(void *owner, const struct gf_peer_call_result *result)
{
    struct carrier *carrier = owner;

    carrier->call = NULL;
    if (!result->why)
        carrier_connect(carrier, result->wire);
}

static void carrier_call(struct carrier *carrier)
{
    const struct gf_contact *contact = &carrier->peers->contacts[carrier->seat];
    struct gf_callee callee = {
        .purpose = GF_PURPOSE_LANE,
        .seat = carrier->seat,
        .core = carrier->core,
        .token = contact->token,
    };

    if (carrier->peers->has_logs && contact->is_called && !carrier->wire && !carrier->call)
        carrier->call = gf_peer_call_start(carrier->peers, &callee, carrier_call_done, carrier);
}

static void carrier_tick(struct carrier *carrier)
{
    bool is_busy = gf_peers_is_busy(carrier->peers->worker, carrier->seat);

    if (carrier->lane && is_busy)
        gf_lane_excuse(carrier->lane);
    if (carrier->wire)
        gf_wire_tick(carrier->wire, SILENCE_TIMEOUTS * carrier->peers->election_ns, is_busy);
    carrier_call(carrier);
}

static void carrier_destroy(struct carrier *carrier)
{
    carrier_disconnect(carrier);
    gf_list_remove(&carrier->link);
    gf_free(GF_MEMORY_OTHER, carrier);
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

static struct carrier *carrier_find(const struct gf_list *list, uint16_t core)
{
    for (struct gf_link *at = gf_list_peek_front(list); at; at = gf_list_next(list, at)) {
        struct carrier *carrier = gf_container(at, struct carrier, link);

        if (carrier->core == core)
            return carrier;
    }
    return NULL;
}

static void carrier_add_group(struct gf_peers *peers, uint32_t seat, uint16_t core, uint16_t group)
{
    struct carrier *carrier = carrier_find(&peers->carriers[seat], core);

    if (!carrier) {
        carrier = gf_alloc(GF_MEMORY_OTHER, sizeof(*carrier) + peers->worker->owned_count *
                                                                   sizeof(*carrier->groups));
        *carrier = (struct carrier){.peers = peers, .seat = seat, .core = core};
        gf_list_push_back(&peers->carriers[seat], &carrier->link);
    }
    carrier->groups[carrier->groups_count++] = group;
}

/* Where a partition lives over there follows from the number of cores. A spread cluster has only
 * the map's group, on core 0. */
static void carriers_create(struct gf_peers *peers, uint32_t seat)
{
    const struct gf_worker *worker = peers->worker;
    struct gf_router router;

    if (peers->identity->membership.is_spread) {
        if (peers->core->id == 0)
            carrier_add_group(peers, seat, 0, 0);
        return;
    }
    gf_router_init(&router, (uint32_t)peers->identity->membership.partitions,
                   peers->contacts[seat].cores);
    for (uint32_t i = 0; i < worker->owned_count; i++)
        carrier_add_group(peers, seat, router.owners[worker->owned[i]], worker->owned[i]);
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
    carrier_connect(carrier, wire);
}

void gf_carriers_tick(struct gf_peers *peers)
{
    for (uint32_t seat = 0; seat < GF_SEATS_MAX; seat++)
        carriers_each(&peers->carriers[seat], carrier_tick);
}

void gf_carriers_leave(struct gf_peers *peers)
{
    for (uint32_t seat = 0; seat < GF_SEATS_MAX; seat++)
        carriers_each(&peers->carriers[seat], carrier_destroy);
}
