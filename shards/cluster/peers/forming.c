/* Changes the charter. See forming.h. */
#include "shards/cluster/peers/forming.h"

#include <inttypes.h>

#include "shards/cluster/peers/links.h"
#include "shards/cluster/peers/location.h"
#include "shards/cluster/peers/version.h"
#include "shards/server.h"
#include "shards/worker.h"

#define REMIND_NS UINT64_C(60000000000)

static bool store(struct gf_peers *peers, const struct gf_membership *membership)
{
    const char *dir = peers->worker->settings.dir;
    int error = gf_membership_write(membership, peers->core->driver, dir);

    if (error != GF_OK)
        gf_incident_log(peers->worker, GF_INCIDENT_PEER, "cluster: cannot write %s/cluster: %s",
                        dir, gf_error_text(error));
    if (error == GF_OK && peers->identity->is_tentative) {
        peers->worker->server->identity->is_tentative = false;
        gf_location_store(peers->identity, &peers->worker->settings, peers->core->driver);
    }
    return error == GF_OK;
}

static bool restart_as(struct gf_peers *peers, const struct gf_membership *membership,
                       enum gf_log_level level, const char *event)
{
    if (!store(peers, membership))
        return false;
    gf_log_line(level, "cluster: %s cluster %" PRIu64, event, membership->charter.cluster);
    gf_shutdown_restart(peers->worker->server);
    return true;
}

/* The founders may have lost their directories, while other nodes keep copies or the map. A second
 * cluster would answer that all keys are missing. So seat 0 first listens for calls of such nodes.
 * It does so with the options for one leader, too: they may date from before CLUSTER SPREAD. */
static bool may_have_members(const struct gf_peers *peers)
{
    return peers->charter->seat == 0 && !peers->charter->alone &&
           peers->core->now_ns < atomic_load(&peers->founding_ns);
}

/* Blank nodes have links only to blank nodes, and one with data only to empty ones. */
static const char *why_not_found(const struct gf_peers *peers)
{
    const struct gf_charter *charter = peers->charter;

    GF_ASSERT(charter->cluster == 0);
    if (charter->seat != 0 && !charter->alone)
        return "ask the first of the peers, or the one that brings data";
    if (may_have_members(peers))
        return atomic_load(&peers->is_called_by_member)
                   ? "an earlier cluster still calls this node, and may have data; see the log"
                   : "this node has only just started; ask again";
    for (uint32_t seat = 0; seat < charter->seats_count; seat++) {
        if (!peers->links->seats[seat].view.connected)
            return "not all peers are connected; see the log";
        if (peers->links->seats[seat].has_data)
            return "another peer brings data; ask that one";
    }
    return NULL;
}

static bool found(struct gf_peers *peers, const uint64_t founders[GF_SEATS_MAX], uint8_t version)
{
    struct gf_membership next = gf_peers_membership(peers);

    gf_membership_found(&next, peers->core->driver);
    next.version = version;
    next.charter.has_grown = next.charter.alone;
    if (!next.charter.alone) /* the others lack its log, so they join as learners */
        memcpy(next.charter.founders, founders, sizeof(next.charter.founders));
    return restart_as(peers, &next, GF_LOG_NOTICE, "all nodes are here; they form");
}

const char *gf_forming_found(struct gf_peers *peers)
{
    struct gf_links *links = peers->links;
    const char *why = why_not_found(peers);
    uint64_t founders[GF_SEATS_MAX] = {0};

    if (why)
        return why;
    for (uint32_t seat = 0; seat < peers->charter->seats_count; seat++)
        founders[seat] = links->seats[seat].view.id;
    if (!found(peers, founders, gf_version_to_found(links)))
        return "the data directory cannot be written; see the log";
    gf_links_close(links);
    return NULL;
}

void gf_forming_consider(struct gf_peers *peers)
{
    if (peers->charter->cluster != 0 || why_not_found(peers))
        return;
    if (peers->worker->settings.cluster_auto_form) {
        (void)gf_forming_found(peers);
    } else if (peers->core->now_ns >= peers->links->remind_ns) {
        peers->links->remind_ns = peers->core->now_ns + REMIND_NS;
        gf_log_line(
            GF_LOG_NOTICE,
            "cluster: all founders are new, and wait for gofish-cluster form. That starts a "
            "NEW database: if there was one before, see \"A twin\" in the runbook first");
    }
}

/* The item that names a node without a list of its own; or NULL. */
static const struct gf_peer_name *self_find(struct gf_peers *peers, const struct gf_peer_list *list)
{
    uint32_t seat =
        gf_peer_list_find_proven_self(list, &peers->worker->settings, peers->core->driver);

    return seat != GF_NO_SEAT ? &list->seats[seat] : NULL;
}

static void seat_choose(struct gf_peers *peers, struct gf_membership *next)
{
    const struct gf_membership *own = &peers->membership;
    const struct gf_peer_name *self = &peers->identity->self;
    const struct gf_peer_name *listed = gf_membership_is_listed(own) ? self : NULL;

    if (own->list.count == 0)
        listed = self_find(peers, gf_membership_founders(next));
    next->name = listed && next->voters_since != 0 ? *listed : (struct gf_peer_name){0};
    if (own->list.count > 0 && own->voters_since == 0 && next->voters_since == 0)
        next->charter.seat = own->charter.seat; /* the addresses in the two lists may differ */
    else if (listed || next->voters_since != 0)
        next->charter.seat = gf_peer_list_find(&next->list, listed ? listed : self);
    else
        next->charter.seat = GF_NO_SEAT;
}

bool gf_forming_join(struct gf_peers *peers, const struct gf_membership *member)
{
    struct gf_membership next = *member;

    next.charter.id = peers->charter->id;
    seat_choose(peers, &next);
    if (next.voters_since == 0 && next.charter.seat != gf_seat_of(next.charter.id))
        gf_membership_renew_id(&next, peers->core->driver);
    next.charter.alone = false;
    next.is_stale = false;
    return restart_as(peers, &next, GF_LOG_NOTICE, "this node joins");
}

bool gf_forming_rejoin(struct gf_peers *peers)
{
    struct gf_membership next = gf_peers_membership(peers);

    gf_membership_renew_id(&next, peers->core->driver);
    next.is_stale = true;
    return restart_as(peers, &next, GF_LOG_WARNING,
                      "this directory is an old copy; the node gets a new id and all data from");
}

bool gf_forming_secede(struct gf_peers *peers)
{
    struct gf_membership next = gf_peers_membership(peers);

    gf_membership_found(&next, peers->core->driver);
    next.charter.alone = true;
    next.charter.has_grown = false;
    next.recoveries++;
    return restart_as(peers, &next, GF_LOG_WARNING, "this node goes on alone, as the new");
}

bool gf_forming_spread(struct gf_peers *peers)
{
    struct gf_membership next = gf_identity_as_spread(peers->identity);

    if (!store(peers, &next))
        return false;
    gf_log_line(GF_LOG_NOTICE,
                "cluster: this node becomes a founder of the spread cluster %" PRIu64,
                next.charter.cluster);
    return true;
}

bool gf_forming_end_alone(struct gf_peers *peers)
{
    struct gf_membership next = gf_peers_membership(peers);

    next.charter.alone = false;
    return !peers->charter->alone || store(peers, &next);
}

bool gf_forming_raise(struct gf_peers *peers, uint8_t version)
{
    struct gf_membership next = gf_peers_membership(peers);

    next.version = version;
    if (peers->links && peers->links->takes_lanes) /* gf_forming_end_alone has come before */
        next.charter.alone = false;
    if (!store(peers, &next))
        return false;
    atomic_store(&peers->worker->server->identity->version, version);
    gf_log_line(GF_LOG_NOTICE, "cluster: its version is now %u; older releases are refused",
                version);
    return true;
}

bool gf_forming_store_seats(struct gf_peers *peers)
{
    struct gf_membership next = gf_peers_membership(peers);

    GF_ASSERT(next.voters_since != 0);
    return store(peers, &next);
}

bool gf_forming_confirm_relocation(struct gf_peers *peers)
{
    struct gf_membership next = gf_peers_membership(peers);

    return !peers->identity->is_tentative || store(peers, &next);
}
