/* Starts, ticks and stops the parts of this room, and answers questions about the nodes. */
#include "shards/cluster/peers/peers.h"

#include <stdio.h>

#include "core/beacon.h"
#include "shards/base/placement/directory.h"
#include "shards/cluster/peers/call.h"
#include "shards/cluster/peers/carrier.h"
#include "shards/cluster/peers/door.h"
#include "shards/cluster/peers/forming.h"
#include "shards/cluster/peers/host.h"
#include "shards/cluster/peers/links.h"
#include "shards/cluster/peers/seats.h"
#include "shards/cluster/peers/twins.h"
#include "shards/server.h"

#define TICK_MAX_NS 50000000u

static const struct gf_seat_rules node_seats = {
    .cover_all_nodes = true, .hold_partitions = true, .listen_max_ns = 500000000u};
static const struct gf_seat_rules voter_seats = {.can_move = true, .listen_max_ns = UINT64_MAX};

static void consider_lanes(struct gf_peers *peers)
{
    struct gf_links *links = peers->links;

    if (links && peers->has_logs && !links->takes_lanes && !links->are_closed &&
        gf_forming_end_alone(peers))
        gf_links_take_lanes(links);
}

static void peers_tick(struct gf_timer *timer)
{
    struct gf_peers *peers = gf_container(timer, struct gf_peers, tick);

    gf_timer_start(peers->core, timer, peers->tick_ns);
    gf_door_tick(peers);
    gf_carriers_tick(peers);
    consider_lanes(peers);
    if (peers->seats)
        gf_seats_tick(peers);
    if (peers->twins)
        gf_twins_tick(peers);
    if (peers->links)
        gf_links_tick(peers->links);
}

const struct gf_seat_rules *gf_seat_rules_of(const struct gf_membership *membership)
{
    return membership->is_spread ? &voter_seats : &node_seats;
}

void gf_peers_start(struct gf_worker *worker, struct gf_op *changed)
{
    struct gf_peers *peers = gf_alloc(GF_MEMORY_OTHER, sizeof(*peers));
    uint64_t election_ns = worker->settings.cluster_election_timeout * 1000000u;
    const struct gf_seat_rules *rules = gf_seat_rules_of(&worker->server->identity->membership);
    uint64_t listen_ns = election_ns < rules->listen_max_ns ? election_ns : rules->listen_max_ns;

    *peers = (struct gf_peers){
        .worker = worker,
        .core = worker->core,
        .identity = worker->server->identity,
        .seat_rules = rules,
        .membership = worker->server->identity->membership,
        .charter = &peers->membership.charter,
        .beacon = rules->cover_all_nodes ? worker->server->beacon : NULL,
        .election_ns = election_ns,
        .patience_ns = 2 * election_ns,
        .tick_ns = election_ns / 10 < TICK_MAX_NS ? election_ns / 10 : TICK_MAX_NS,
        .tick.fired = peers_tick,
        .founding_ns = gf_core_clock_ns(worker->core) + listen_ns,
    };
    worker->peers = peers;
    gf_ration_init(&peers->handshakes);
    gf_list_init(&peers->seat_calls);
    gf_list_init(&peers->map_carriers);
    for (uint32_t seat = 0; seat < GF_SEATS_MAX; seat++) {
        const char *host = gf_peers_name(peers, seat)->host;

        gf_list_init(&peers->carriers[seat]);
        if (seat < peers->charter->seats_count && gf_host_is_numeric(host))
            memcpy(peers->contacts[seat].ip, host, strlen(host) + 1);
    }
    if (worker->core->id == 0) {
        gf_seats_start(peers);
        gf_twins_start(peers);
    }
    if (worker->core->id == 0 && peers->charter->seat != GF_NO_SEAT)
        peers->links = gf_links_create(peers, changed);
    gf_door_open(peers);
    gf_timer_start(peers->core, &peers->tick, 0);
}

void gf_peers_watch(struct gf_worker *worker, struct gf_op *changed)
{
    GF_ASSERT(!worker->peers->links->changed);
    worker->peers->links->changed = changed;
}

void gf_peers_carry(struct gf_worker *worker, struct gf_replicas *replicas)
{
    worker->peers->replicas = replicas;
}

void gf_peers_open_lanes(struct gf_worker *worker)
{
    worker->peers->has_logs = true;
    consider_lanes(worker->peers);
}

void gf_peers_leave(struct gf_worker *worker)
{
    struct gf_peers *peers = worker->peers;

    if (peers->has_left)
        return;
    peers->has_left = true;
    gf_timer_stop(peers->core, &peers->tick);
    gf_door_close(peers);
    gf_carriers_leave(peers);
    if (peers->seats)
        gf_seats_leave(peers);
    if (peers->twins)
        gf_twins_leave(peers);
    if (peers->links)
        gf_links_close(peers->links);
    gf_peer_calls_leave(peers);
}

bool gf_peers_are_quiet(const struct gf_worker *worker)
{
    return worker->peers->has_left && worker->peers->busy_count == 0;
}

void gf_peers_stop(struct gf_worker *worker)
{
    GF_ASSERT(gf_peers_are_quiet(worker));
    gf_free(GF_MEMORY_OTHER, worker->peers->links);
    gf_free(GF_MEMORY_OTHER, worker->peers->seats);
    gf_free(GF_MEMORY_OTHER, worker->peers->twins);
    gf_free(GF_MEMORY_OTHER, worker->peers);
    worker->peers = NULL;
}

bool gf_peers_is_busy(const struct gf_worker *worker, uint32_t seat)
{
    const struct gf_peers *peers = worker->peers;

    if (!peers->beacon)
        return false;
    return seat == peers->charter->seat ? gf_beacon_is_busy(peers->beacon)
                                        : gf_beacon_hears_busy(peers->beacon, seat);
}

bool gf_peers_self_is_busy(const struct gf_worker *worker)
{
    return worker->server->beacon && gf_beacon_is_busy(worker->server->beacon);
}

bool gf_peers_any_is_busy(const struct gf_worker *worker)
{
    const struct gf_beacon *beacon = worker->peers->beacon;

    return gf_peers_self_is_busy(worker) || (beacon && gf_beacon_hears_any_busy(beacon));
}

bool gf_peers_life_is_busy(const struct gf_worker *worker, uint64_t life)
{
    const struct gf_beacon *beacon = worker->server->beacon;
    uint16_t node;

    if (!beacon || !gf_beacon_hears_any_busy(beacon))
        return false;
    node = gf_cluster_map_find_any_life(&worker->directory->map, life);
    return node != GF_NO_NODE && gf_beacon_hears_busy(beacon, node);
}

void gf_peers_tell(struct gf_worker *worker, const struct gf_node_status *status)
{
    struct gf_links *links = worker->peers->links;
    struct gf_node_status *own = &links->seats[worker->peers->charter->seat].view.status;
    bool is_news = own->flags != status->flags || own->first_leader != status->first_leader ||
                   own->access != status->access;

    *own = *status;
    atomic_store(&worker->server->identity->votes, (status->flags & GF_NODE_VOTES) != 0);
    links->untold_ns = 0;
    if (is_news)
        gf_links_pulse(links);
}

void gf_peers_look(const struct gf_worker *worker, struct gf_view *view)
{
    const struct gf_links *links = worker->peers->links;
    uint8_t own_links = 0;

    for (uint32_t seat = 0; seat < worker->peers->charter->seats_count; seat++) {
        view->seats[seat] = links->seats[seat].view;
        snprintf(view->seats[seat].ip, sizeof(view->seats[seat].ip), "%s",
                 gf_links_public_ip(links, seat));
        view->seats[seat].contested = gf_links_is_contested(links, seat);
        if (seat != view->self && view->seats[seat].connected)
            own_links |= (uint8_t)(1u << seat);
    }
    view->seats[view->self].links = own_links;
}

bool gf_peers_has_hung_up(const struct gf_worker *worker, const char *name)
{
    for (uint32_t seat = 0; seat < worker->peers->charter->seats_count; seat++) {
        const struct gf_peer *peer = &worker->peers->links->seats[seat];

        if (strcmp(gf_peers_name(worker->peers, seat)->text, name) == 0)
            return peer->has_hung_up && !peer->view.connected;
    }
    return false;
}

/* This end of a connection is newer than what the caches of the DNS have. */
void gf_peers_own_ip(const struct gf_worker *worker, const char *relay_ip,
                     char ret_ip[GF_ADDRESS_TEXT_MAX])
{
    const struct gf_peers *peers = worker->peers;
    const char *bind = worker->server->bind_numeric;
    bool has_seat = peers->charter->seat != GF_NO_SEAT;
    const char *ip = has_seat ? peers->links->reached_ip : "";

    if (!ip[0] && (!has_seat || peers->membership.voters_since != 0))
        ip = relay_ip;
    if (gf_host_is_numeric(peers->identity->self.host))
        ip = peers->identity->self.host;
    else if (has_seat && !ip[0])
        ip = gf_links_public_ip(peers->links, peers->charter->seat);
    else if (ip[0] && !gf_host_is_listened_on(ip, bind))
        ip = bind + strspn(bind, " -");
    snprintf(ret_ip, GF_ADDRESS_TEXT_MAX, "%.*s", (int)strcspn(ip, " "), ip);
}

uint32_t gf_peers_uncalled(const struct gf_worker *worker)
{
    uint32_t seats = 0;

    for (uint32_t seat = 0; seat < GF_SEATS_MAX; seat++) {
        const struct gf_peer *peer = &worker->peers->links->seats[seat];

        seats |= (uint32_t)(peer->view.connected && peer->recall.has_failed) << seat;
    }
    return seats;
}

bool gf_peers_has_answered(const struct gf_worker *worker, uint32_t seat)
{
    return worker->peers->links->seats[seat].recall.has_answered;
}

uint64_t gf_peers_time_us(const struct gf_worker *worker)
{
    const struct gf_core *core = worker->core;
    uint64_t sorted[GF_SEATS_MAX] = {core->driver->ops->wall_us(core->driver)};
    uint32_t count = 1;

    for (uint32_t seat = 0; seat < GF_SEATS_MAX; seat++) {
        const struct gf_peer *peer = &worker->peers->links->seats[seat];
        uint64_t time_us = peer->pulse.system_us + (core->now_ns - peer->pulse_ns) / 1000;
        uint32_t at;

        if (peer->pulse.system_us == 0) /* this node itself, or one that was never heard */
            continue;
        for (at = count++; at > 0 && sorted[at - 1] > time_us; at--)
            sorted[at] = sorted[at - 1];
        sorted[at] = time_us;
    }
    return sorted[(count - 1) / 2];
}

const char *gf_peers_form(struct gf_worker *worker)
{
    return worker->peers->charter->cluster != 0 ? NULL : gf_forming_found(worker->peers);
}

void gf_peers_rejoin(struct gf_worker *worker)
{
    struct gf_links *links = worker->peers->links;

    if (!links)
        (void)gf_forming_rejoin(worker->peers);
    else if (!links->are_closed && gf_forming_rejoin(worker->peers))
        gf_links_close(links);
}

void gf_peers_secede(struct gf_worker *worker)
{
    if (!worker->peers->links->are_closed && gf_forming_secede(worker->peers))
        gf_links_close(worker->peers->links);
}

bool gf_peers_have_spread(const struct gf_worker *worker)
{
    return worker->peers->links->has_met_spread;
}

bool gf_peers_spread(struct gf_worker *worker)
{
    if (worker->peers->links->are_closed || !gf_forming_spread(worker->peers))
        return false;
    gf_links_close(worker->peers->links);
    return true;
}
