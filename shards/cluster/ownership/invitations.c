/* Calls the nodes that may not know the voters. See invitations.h. */
#include "shards/cluster/ownership/invitations.h"

#include "core/alloc.h"
#include "shards/base/placement/directory.h"
#include "shards/cluster/ownership/joining.h"
#include "shards/cluster/ownership/map_group.h"
#include "shards/cluster/ownership/state.h"
#include "shards/cluster/peers/call.h"
#include "shards/cluster/peers/state.h"
#include "shards/cluster/peers/wire.h"
#include "shards/worker.h"

#define TICKS_PER_TIMEOUT 3u
#define ROUND_TICKS 6u /* between two invitations to any node but the first founder */
#define CALLS_MAX 32u  /* a call that nobody answers lasts two election timeouts */

struct gf_invitations {
    struct gf_worker *worker;
    struct gf_peer_call *calls[CALLS_MAX]; /* or NULL */
    uint32_t ticks;
    uint16_t node; /* that was last invited because it is down */
    struct gf_timer tick;
};

static void call_done(void *owner, const struct gf_peer_call_result *result)
{
    *(struct gf_peer_call **)owner = NULL;
    gf_wire_close(result->wire);
}

/* It does not wait for earlier calls: a machine that has just started must get one in time. */
static void invite(struct gf_invitations *invitations, const char *ip, uint16_t port)
{
    struct gf_callee callee = {
        .purpose = GF_PURPOSE_RELAY, .ip = ip, .port = port, .is_invitation = true};

    for (uint32_t i = 0; i < CALLS_MAX && ip[0]; i++) {
        if (invitations->calls[i])
            continue;
        invitations->calls[i] = gf_peer_call_start(invitations->worker->peers, &callee, call_done,
                                                   &invitations->calls[i]);
        return;
    }
}

static void founders_invite(struct gf_invitations *invitations, bool is_round)
{
    struct gf_worker *worker = invitations->worker;
    const struct gf_membership *own = &worker->peers->membership;

    for (uint32_t i = 0; i < (is_round ? own->founders.count : 1); i++) {
        const struct gf_peer_name *name = &own->founders.seats[i];
        uint32_t seat = gf_peer_list_find(&own->list, name);

        if (seat == GF_NO_SEAT)
            invite(invitations, gf_joining_founder_address(worker, i), name->port);
    }
}

/* Each tick, because a blank one may have a list of peers that begins with itself. */
static void seats_invite(struct gf_invitations *invitations)
{
    const struct gf_peers *peers = invitations->worker->peers;
    const struct gf_view *view = gf_map_group_view(invitations->worker);

    for (uint32_t seat = 0; seat < peers->charter->seats_count; seat++) {
        if (seat != peers->charter->seat && !view->seats[seat].connected)
            invite(invitations, peers->contacts[seat].ip, gf_peers_name(peers, seat)->port);
    }
}

static void absent_invite(struct gf_invitations *invitations)
{
    const struct gf_cluster_map *map = &invitations->worker->directory->map;

    for (uint32_t left = map->nodes_count; left > 0; left--) {
        const struct gf_map_node *node;

        invitations->node = (uint16_t)((invitations->node + 1u) % map->nodes_count);
        node = &map->nodes[invitations->node];
        if (gf_map_node_exists(node) && node->life == 0) {
            invite(invitations, node->ip, node->port);
            return;
        }
    }
}

static void tick_fired(struct gf_timer *timer)
{
    struct gf_invitations *invitations = gf_container(timer, struct gf_invitations, tick);
    struct gf_worker *worker = invitations->worker;
    bool is_round = invitations->ticks++ % ROUND_TICKS == 0;

    gf_timer_start(worker->core, timer, gf_directory_timeouts_ns(worker, 1) / TICKS_PER_TIMEOUT);
    if (worker->peers->membership.voters_since == 0 || worker->peers->charter->seat == GF_NO_SEAT ||
        !worker->nodes->group)
        return;
    founders_invite(invitations, is_round);
    seats_invite(invitations);
    if (is_round && worker->nodes->registrar)
        absent_invite(invitations);
}

void gf_invitations_start(struct gf_worker *worker)
{
    struct gf_invitations *invitations = gf_alloc(GF_MEMORY_OTHER, sizeof(*invitations));

    GF_ASSERT(!worker->nodes->invitations);
    *invitations = (struct gf_invitations){.worker = worker, .tick.fired = tick_fired};
    worker->nodes->invitations = invitations;
    gf_timer_start(worker->core, &invitations->tick, 0);
}

void gf_invitations_stop(struct gf_worker *worker)
{
    struct gf_invitations *invitations = worker->nodes->invitations;

    gf_timer_stop(worker->core, &invitations->tick);
    for (uint32_t i = 0; i < CALLS_MAX; i++)
        gf_peer_call_cancel(invitations->calls[i]);
    gf_free(GF_MEMORY_OTHER, invitations);
    worker->nodes->invitations = NULL;
}
