/* Takes a later list of seats, stores it, and tells the other cores. See seats.h. */
#include "shards/cluster/peers/seats.h"

#include <inttypes.h>

#include "core/log.h"
#include "shards/base/placement/cluster_map.h"
#include "shards/cluster/peers/forming.h"
#include "shards/cluster/peers/call.h"
#include "shards/cluster/peers/greeting.h"
#include "shards/cluster/peers/links.h"
#include "shards/cluster/peers/version.h"
#include "shards/cluster/peers/welcome.h"
#include "shards/server.h"
#include "shards/worker.h"

#define RETRY_REST_NS 1000000000u /* after the disk has refused the list */

struct gf_seats {
    struct gf_peers *peers;
    uint64_t stored_since;
    uint64_t declined_cluster; /* it has invited this node, whose options say one leader */
    uint64_t store_ns;         /* nothing is stored before */
    struct gf_peer_call *call; /* to a voter that has invited this node; or NULL */
    struct gf_fanout fanout;   /* brings `told` to the other cores */
    struct gf_membership told;
    bool is_telling;
};

/* Before a restart, the disk may have the next charter already. */
static bool is_ending(const struct gf_peers *peers)
{
    return peers->has_left || atomic_load(&peers->worker->server->restarts) ||
           (peers->links && peers->links->are_closed);
}

/* ---- the disk and the other cores ------------------------------------------------------------ */

/* The version comes first: an older release would pass over the list, and must refuse the file. */
static void store(struct gf_seats *seats)
{
    struct gf_peers *peers = seats->peers;

    if (seats->stored_since == peers->membership.voters_since ||
        peers->core->now_ns < seats->store_ns)
        return;
    gf_version_raise(peers, GF_MAP_VERSIONED);
    if (atomic_load(&peers->identity->version) >= GF_MAP_VERSIONED && gf_forming_store_seats(peers))
        seats->stored_since = peers->membership.voters_since;
    else
        seats->store_ns = peers->core->now_ns + RETRY_REST_NS;
}

static void tell(struct gf_seats *seats)
{
    struct gf_peers *peers = seats->peers;

    if (seats->is_telling || seats->told.voters_since == peers->membership.voters_since)
        return;
    seats->told = peers->membership;
    seats->is_telling = true;
    peers->busy_count++;
    gf_fanout_start(peers->worker, &seats->fanout);
}

static void tell_arrive(struct gf_worker *worker, struct gf_fanout *fanout)
{
    if (worker->core->id != 0)
        worker->peers->membership = gf_container(fanout, struct gf_seats, fanout)->told;
}

static void tell_done(struct gf_worker *worker, struct gf_fanout *fanout)
{
    struct gf_seats *seats = gf_container(fanout, struct gf_seats, fanout);

    GF_ASSERT(seats->is_telling);
    seats->is_telling = false;
    worker->peers->busy_count--;
}

void gf_seats_tick(struct gf_peers *peers)
{
    if (is_ending(peers))
        return;
    store(peers->seats);
    tell(peers->seats);
}

/* ---- a later list ---------------------------------------------------------------------------- */

/* This node's membership, with an empty list of that number. */
static struct gf_membership next_begin(const struct gf_peers *peers, uint64_t since)
{
    struct gf_membership next = peers->membership;

    next.founders = *gf_membership_founders(&peers->membership);
    if (gf_membership_is_listed(&peers->membership))
        next.name = peers->identity->self;
    next.voters_since = since;
    next.list = (struct gf_peer_list){0};
    memset(next.ips, 0, sizeof(next.ips));
    return next;
}

static void next_take(struct gf_peers *peers, struct gf_membership *next)
{
    struct gf_identity *identity = peers->worker->server->identity;

    GF_ASSERT(peers->core->id == 0 && next->voters_since > peers->membership.voters_since);
    if (next->list.count - next->has_leaver != next->founders.count || is_ending(peers))
        return;
    next->charter.seats_count = next->list.count;
    next->charter.seat = gf_peer_list_find(&next->list, &identity->self);
    if (next->charter.seat != peers->charter->seat)
        atomic_store(&identity->needs_vote, false);
    if (next->charter.seat == GF_NO_SEAT)
        atomic_store(&identity->votes, false);
    if (peers->links)
        gf_links_reseat(peers->links, next);
    else
        peers->membership = *next;
    if (!peers->links && next->charter.seat != GF_NO_SEAT)
        peers->links = gf_links_create(peers, NULL);
    gf_seats_tick(peers);
}

static bool voter_add(struct gf_membership *next, const struct gf_map_voter *voter)
{
    return gf_membership_add_seat(next, gf_bytes_of(voter->name), gf_bytes_of(voter->ip));
}

/* Five voters have no seat for the leaver. The other four can spare it, and one more. */
void gf_seats_follow_map(struct gf_peers *peers, const struct gf_map_voters *voters)
{
    struct gf_membership next;

    if (voters->since <= peers->membership.voters_since)
        return;
    next = next_begin(peers, voters->since);
    for (uint32_t seat = 0; seat < voters->count; seat++) {
        if (!voter_add(&next, &voters->seats[seat]))
            return;
    }
    next.has_leaver = gf_map_voters_change(voters) && voter_add(&next, &voters->leaver);
    next_take(peers, &next);
}

void gf_seats_follow_node(struct gf_peers *peers, const struct gf_membership *other)
{
    struct gf_membership next;

    if (other->voters_since <= peers->membership.voters_since || !peers->seat_rules->can_move ||
        other->charter.cluster != peers->charter->cluster)
        return;
    next = next_begin(peers, other->voters_since);
    next.list = other->list;
    next.has_leaver = other->has_leaver;
    memcpy(next.ips, other->ips, sizeof(next.ips));
    next_take(peers, &next);
}

/* ---- invitations ----------------------------------------------------------------------------- */

bool gf_seats_have_declined(const struct gf_peers *peers, uint64_t cluster)
{
    return peers->seats && peers->seats->declined_cluster == cluster;
}

/* A member with one leader has missed CLUSTER SPREAD. */
static bool is_to_join(const struct gf_peers *peers, uint64_t cluster)
{
    const struct gf_membership *own = &peers->membership;

    if (gf_membership_is_empty(own))
        return cluster != peers->seats->declined_cluster;
    return !own->is_spread && own->charter.cluster == cluster;
}

static void decline(struct gf_peers *peers, uint64_t cluster)
{
    peers->seats->declined_cluster = cluster;
    gf_log_line(GF_LOG_WARNING,
                "cluster: spread cluster %" PRIu64 " takes this node for one of its founders; "
                "without the option spread, this node does not join it",
                cluster);
}

static void call_done(void *owner, const struct gf_peer_call_result *result)
{
    struct gf_peers *peers = ((struct gf_seats *)owner)->peers;
    const struct gf_membership *other = result->membership;

    peers->seats->call = NULL;
    gf_wire_close(result->wire);
    if (!other || other->voters_since == 0 || is_ending(peers))
        return;
    if (!is_to_join(peers, other->charter.cluster))
        gf_seats_follow_node(peers, other);
    else if (!peers->membership.is_spread && !other->is_converted)
        decline(peers, other->charter.cluster);
    else if (atomic_load(&peers->worker->server->stopping) == 0 && gf_forming_join(peers, other) &&
             peers->links)
        gf_links_close(peers->links);
}

bool gf_seats_hear_invitation(struct gf_peers *peers, const struct gf_visit *visit)
{
    const struct gf_greeting *greeting = &visit->greeting;
    struct gf_callee callee = {
        .purpose = GF_PURPOSE_RELAY, .ip = visit->ip, .port = greeting->port};
    bool joins = is_to_join(peers, greeting->cluster);
    bool is_behind = greeting->cluster == peers->charter->cluster &&
                     greeting->voters_since > peers->membership.voters_since;

    if ((joins || is_behind) && !peers->seats->call && !is_ending(peers))
        peers->seats->call = gf_peer_call_start(peers, &callee, call_done, peers->seats);
    return joins;
}

/* ---- start and end --------------------------------------------------------------------------- */

void gf_seats_start(struct gf_peers *peers)
{
    GF_ASSERT(peers->core->id == 0 && !peers->seats);
    peers->seats = gf_alloc(GF_MEMORY_OTHER, sizeof(*peers->seats));
    *peers->seats = (struct gf_seats){.peers = peers,
                                      .stored_since = peers->membership.voters_since,
                                      .fanout = {.on_core = tell_arrive, .done = tell_done},
                                      .told = peers->membership};
    atomic_store(&peers->worker->server->identity->needs_vote,
                 gf_membership_votes(&peers->membership));
}

void gf_seats_leave(struct gf_peers *peers)
{
    gf_peer_call_cancel(peers->seats->call);
    peers->seats->call = NULL;
}
