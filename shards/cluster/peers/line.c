/* Brings sockets to the beacon. See line.h. */
#include "shards/cluster/peers/line.h"

#include "core/beacon.h"
#include "core/log.h"
#include "core/tls_stream.h"
#include "shards/cluster/peers/call.h"

static void line_released(void *owner, struct gf_socket socket)
{
    struct gf_peer *peer = owner;
    const struct gf_peers *peers = peer->links->peers;

    peer->line_wire = NULL;
    gf_beacon_connect(peers->beacon, peer->seat, socket.handle,
                      socket.tls ? gf_tls_stream_dissolve(socket.tls) : NULL);
    gf_log_line(GF_LOG_INFO, "cluster: the beacon is connected to %s",
                gf_peers_name(peers, peer->seat)->text);
}

static void line_broken(void *owner, const char *why)
{
    (void)why; /* the peer calls again */
    gf_line_close(owner);
}

static const struct gf_wire_hooks line_hooks = {.broken = line_broken, .released = line_released};

static void line_connect(struct gf_peer *peer, struct gf_wire *wire)
{
    gf_line_close(peer);
    peer->line_wire = wire;
    gf_wire_own(wire, &line_hooks, peer);
    gf_wire_release(wire);
}

static void line_call_done(void *owner, const struct gf_peer_call_result *result)
{
    struct gf_peer *peer = owner;

    peer->line_call = NULL;
    if (!result->why)
        line_connect(peer, result->wire);
}

void gf_line_tick(struct gf_peer *peer)
{
    struct gf_peers *peers = peer->links->peers;
    struct gf_callee callee = {
        .purpose = GF_PURPOSE_LINE, .seat = peer->seat, .token = peer->token};

    if (peers->beacon && peer->wire && peer->is_member && peer->is_called && !peer->line_call &&
        !peer->line_wire && !gf_beacon_is_connected(peers->beacon, peer->seat))
        peer->line_call = gf_peer_call_start(peers, &callee, line_call_done, peer);
}

void gf_line_close(struct gf_peer *peer)
{
    gf_peer_call_cancel(peer->line_call);
    gf_wire_close(peer->line_wire);
    peer->line_call = NULL;
    peer->line_wire = NULL;
    if (peer->links->peers->beacon)
        gf_beacon_connect(peer->links->peers->beacon, peer->seat, -1, NULL);
}

enum gf_refusal gf_line_judge(const struct gf_links *links, const struct gf_card *card)
{
    const struct gf_peer *peer = &links->seats[card->membership.charter.seat];
    bool has_link = peer->wire && peer->token == card->intent.token;

    return links->peers->beacon && has_link ? GF_REFUSAL_NONE : GF_REFUSAL_NOT_NOW;
}

void gf_line_accept(struct gf_links *links, const struct gf_card *card, struct gf_wire *wire)
{
    line_connect(&links->seats[card->membership.charter.seat], wire);
}
