/* Writes, reads and answers greetings. See greeting.h. */
#include "shards/cluster/peers/greeting.h"

#include <inttypes.h>

#include "shards/base/placement/wire_format.h"
#include "shards/cluster/peers/call.h"
#include "shards/cluster/peers/carrier.h"
#include "shards/cluster/peers/seats.h"
#include "shards/cluster/peers/state.h"
#include "shards/cluster/peers/twins.h"
#include "shards/cluster/peers/version.h"
#include "shards/cluster/peers/welcome.h"
#include "shards/cluster/peers/wire.h"
#include "shards/server.h"
#include "shards/worker.h"

#define RELAY_VERSION 1u   /* of all that nodes say on relays */
#define LINE_MARK 0        /* in the place of a lane's id; an invitation goes on after it */
#define MEMBER_TIMEOUTS 6u /* in which a node without a lease calls every founder again */

void gf_greeting_put(struct gf_wire *wire, const struct gf_callee *callee,
                     const struct gf_nonces *nonces)
{
    const struct gf_peers *peers = wire->peers;
    struct gf_chain chain = {0};
    struct gf_saver saver = {.chain = &chain};
    struct gf_buf body = {0};

    GF_ASSERT(callee->purpose != GF_PURPOSE_LINK);
    gf_save_u64(&saver, RELAY_VERSION);
    gf_save_u64(&saver, peers->charter->cluster);
    gf_save_u64(&saver, peers->identity->life);
    gf_save_u64(&saver, callee->life);
    gf_save_u64(&saver, callee->core);
    if (callee->purpose == GF_PURPOSE_LANE) {
        gf_save_u64(&saver, peers->charter->id);
        gf_save_u64(&saver, peers->core->count);
        gf_save_u64(&saver, peers->core->id);
    }
    if (callee->purpose == GF_PURPOSE_LINE || callee->is_invitation)
        gf_save_u64(&saver, LINE_MARK);
    if (callee->is_invitation) {
        gf_save_u64(&saver, gf_settings_main_port(&peers->worker->settings));
        gf_save_u64(&saver, peers->membership.voters_since);
    }
    gf_buf_take_chain(&body, &chain);
    gf_frame_put_proved(gf_wire_out(wire),
                        (struct gf_frame){GF_FRAME_RELAY_CALL, gf_buf_bytes(&body)},
                        &peers->identity->key, nonces);
    gf_buf_deinit(&body);
}

int gf_greeting_parse(struct gf_greeting *greeting, const struct gf_frame *frame,
                      const struct gf_proof_key *key, const struct gf_nonces *nonces)
{
    struct gf_bytes body;
    struct gf_loader loader;
    int error = gf_frame_verify(frame, key, nonces, &body);

    if (error != GF_OK)
        return error;
    loader = gf_loader_of(body);
    if (gf_load_u64(&loader) != RELAY_VERSION)
        return GF_EINVAL;
    greeting->cluster = gf_load_u64(&loader);
    greeting->from_life = gf_load_u64(&loader);
    greeting->to_life = gf_load_u64(&loader);
    greeting->core = (uint16_t)gf_load_up_to(&loader, GF_CORES_MAX);
    greeting->lane = (struct gf_lane_end){0};
    greeting->is_line = gf_loader_left(&loader) == 1 && *loader.at == LINE_MARK;
    greeting->port = 0;
    greeting->voters_since = 0;
    if (gf_loader_left(&loader) > 1 && *loader.at == LINE_MARK) {
        (void)gf_load_u64(&loader); /* the mark */
        greeting->port = (uint16_t)gf_load_up_to(&loader, UINT16_MAX);
        greeting->voters_since = gf_load_u64(&loader);
        if (greeting->port == 0 || greeting->voters_since == 0 || gf_loader_left(&loader) > 0)
            return GF_EINVAL;
    } else if (gf_loader_left(&loader) > 0 && !greeting->is_line) {
        greeting->lane.id = gf_load_u64(&loader);
        greeting->lane.cores = (uint16_t)gf_load_up_to(&loader, GF_CORES_MAX);
        greeting->lane.core = (uint16_t)gf_load_up_to(&loader, GF_CORES_MAX);
        if (greeting->lane.id == 0 || greeting->lane.core >= greeting->lane.cores)
            return GF_EINVAL;
    }
    return gf_loader_ok(&loader) ? GF_OK : GF_EINVAL;
}

static void founding_put_off(struct gf_peers *peers, uint64_t cluster)
{
    struct gf_peers *first = peers->worker->server->workers[0].peers;

    atomic_store(&first->is_called_by_member, true);
    atomic_store(&first->founding_ns, peers->core->now_ns + MEMBER_TIMEOUTS * peers->election_ns);
    gf_incident_log(
        peers->worker, GF_INCIDENT_PEER,
        "cluster: a node of cluster %" PRIu64 " calls, so no new cluster forms; give "
        "the founders their directories back, or run gofish-cluster recover --force on that node",
        cluster);
}

static void stranger_hear(struct gf_peers *peers, const struct gf_visit *visit)
{
    if (peers->charter->cluster != 0)
        gf_twins_hear_call(peers, visit);
    else if (peers->charter->seat == 0 && !gf_membership_is_cache(&peers->membership) &&
             !gf_seats_have_declined(peers, visit->greeting.cluster))
        founding_put_off(peers, visit->greeting.cluster);
}

void gf_greeting_answer(struct gf_peers *peers, const struct gf_visit *visit)
{
    const struct gf_greeting *greeting = &visit->greeting;
    struct gf_membership membership = gf_peers_membership(peers);
    struct gf_wire *wire = gf_wire_open(peers, visit->socket);
    bool is_lane = greeting->lane.id != 0;
    void (*take)(struct gf_worker *, struct gf_wire *, uint64_t) =
        greeting->is_line ? peers->accept_line : peers->accept_relay;
    bool accepts = (is_lane ? gf_carriers_have_map(peers) : take != NULL) && greeting->port == 0 &&
                   !gf_version_is_outdated(peers, membership.version) && greeting->cluster != 0 &&
                   greeting->cluster == membership.charter.cluster &&
                   (greeting->to_life == 0 || greeting->to_life == peers->identity->life);
    char body[1 + GF_MEMBERSHIP_TEXT_MAX] = {(char)accepts};
    size_t size =
        1 + (membership.list.count > 0 ? gf_membership_format(&membership, body + 1).size : 0);

    gf_frame_put_proved(gf_wire_out(wire),
                        (struct gf_frame){GF_FRAME_RELAY_ANSWER, {.data = body, .size = size}},
                        visit->key, &visit->opening.nonces);
    if (greeting->port != 0 && peers->seats && gf_seats_hear_invitation(peers, visit))
        atomic_store(&peers->founding_ns,
                     peers->core->now_ns + MEMBER_TIMEOUTS * peers->election_ns);
    else if (greeting->cluster != 0 && greeting->cluster != membership.charter.cluster)
        stranger_hear(peers, visit);
    if (accepts && is_lane)
        gf_carriers_accept_node(peers, greeting, wire);
    else if (accepts)
        take(peers->worker, wire, greeting->from_life);
    else
        gf_wire_finish(wire);
}
