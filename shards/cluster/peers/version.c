/* Raises the version of the cluster. See version.h. */
#include "shards/cluster/peers/version.h"

#include "shards/base/partitions/release.h"
#include "shards/cluster/peers/forming.h"
#include "shards/server.h"
#include "shards/worker.h"

#define WELL (GF_NODE_VOTES | GF_NODE_CURRENT)
#define UNWELL (GF_NODE_LOADING | GF_NODE_BROKEN | GF_NODE_STOPPING)
#define RETRY_REST_NS 1000000000u /* after the disk has refused it */

/* The highest version that all seats speak; 0 unless all are there and well, and none holds it. */
static uint8_t version_of_all(const struct gf_links *links)
{
    uint8_t version = UINT8_MAX;

    for (uint32_t seat = 0; seat < links->peers->charter->seats_count; seat++) {
        const struct gf_seat_view *view = &links->seats[seat].view;

        if (!view->connected || (view->status.flags & (WELL | UNWELL)) != WELL ||
            view->holds_version)
            return 0;
        version = view->speaks < version ? view->speaks : version;
    }
    return version;
}

/* After a recovery, or with forgotten nodes, the majority is not that of the seats. */
static bool has_majority(const struct gf_links *links)
{
    const struct gf_peers *peers = links->peers;
    uint32_t seats_count = peers->charter->seats_count, count = 0;

    if (peers->charter->alone ||
        links->seats[peers->charter->seat].view.status.first_leader != GF_NO_SEAT)
        return true;
    for (uint32_t seat = 0; seat < seats_count; seat++)
        count += links->seats[seat].view.connected || links->seats[seat].wire;
    return count > seats_count / 2;
}

bool gf_version_is_outdated(const struct gf_peers *peers, uint8_t version)
{
    return version < gf_release_of(&peers->worker->settings)->oldest;
}

uint8_t gf_version_to_found(const struct gf_links *links)
{
    uint8_t version = UINT8_MAX;

    for (uint32_t seat = 0; seat < links->peers->charter->seats_count; seat++) {
        const struct gf_seat_view *view = &links->seats[seat].view;

        if (view->holds_version) /* the oldest, unless this node's data needs more */
            return atomic_load(&links->peers->identity->version);
        version = view->speaks < version ? view->speaks : version;
    }
    return version;
}

bool gf_version_fits(const struct gf_peer *peer, uint8_t version)
{
    const struct gf_seat_view *own = &peer->links->seats[peer->links->peers->charter->seat].view;

    return version <= own->speaks && own->version <= peer->view.speaks;
}

void gf_version_raise(struct gf_peers *peers, uint8_t version)
{
    struct gf_links *links = peers->links;

    if (version <= atomic_load(&peers->identity->version) ||
        version > gf_release_of(&peers->worker->settings)->newest || peers->charter->cluster == 0 ||
        peers->core->now_ns < peers->raise_ns)
        return;
    /* Before a restart, the disk may have the next charter already. */
    if (atomic_load(&peers->worker->server->restarts) || (links && links->are_closed))
        return;
    if (!gf_forming_raise(peers, version)) {
        peers->raise_ns = peers->core->now_ns + RETRY_REST_NS;
    } else if (links && peers->charter->seat != GF_NO_SEAT) {
        links->seats[peers->charter->seat].view.version = version;
        gf_links_pulse(links);
    }
}

void gf_version_consider(struct gf_links *links)
{
    struct gf_peers *peers = links->peers;
    uint8_t version = peers->seat_rules->cover_all_nodes ? version_of_all(links) : 0;

    for (uint32_t seat = 0; seat < peers->charter->seats_count; seat++) {
        if (links->seats[seat].view.version > version)
            version = links->seats[seat].view.version;
    }
    if (gf_version_is_outdated(peers, version) && has_majority(links))
        version = gf_release_of(&peers->worker->settings)->oldest;
    gf_version_raise(peers, version);
}
