/* Raises the version of the cluster. See version.h. */
#include "shards/peers/version.h"

#include "shards/peers/forming.h"

#define WELL (GF_NODE_VOTES | GF_NODE_CURRENT)
#define UNWELL (GF_NODE_LOADING | GF_NODE_BROKEN | GF_NODE_STOPPING)
#define RETRY_REST_NS 1000000000u /* after the disk has refused it */

/* The highest version that all seats speak; 0 unless all are there and well. */
static uint8_t version_of_all(const struct gf_links *links)
{
    uint8_t version = UINT8_MAX;

    for (uint32_t seat = 0; seat < links->peers->charter->seats_count; seat++) {
        const struct gf_seat_view *view = &links->seats[seat].view;

        if (!view->connected || (view->status.flags & (WELL | UNWELL)) != WELL)
            return 0;
        version = view->speaks < version ? view->speaks : version;
    }
    return version;
}

bool gf_version_fits(const struct gf_peer *peer, uint8_t version)
{
    const struct gf_seat_view *own = &peer->links->seats[peer->links->peers->charter->seat].view;

    return version <= own->speaks && own->version <= peer->view.speaks;
}

void gf_version_consider(struct gf_links *links)
{
    struct gf_peers *peers = links->peers;
    struct gf_seat_view *own = &links->seats[peers->charter->seat].view;
    uint8_t version = version_of_all(links);

    for (uint32_t seat = 0; seat < peers->charter->seats_count; seat++) {
        if (links->seats[seat].view.version > version)
            version = links->seats[seat].view.version;
    }
    if (version <= own->version || version > own->speaks || peers->charter->cluster == 0 ||
        links->are_closed || peers->core->now_ns < links->raise_ns)
        return;
    if (!gf_forming_raise(peers, version)) {
        links->raise_ns = peers->core->now_ns + RETRY_REST_NS;
        return;
    }
    own->version = version;
    gf_links_pulse(links);
}
