/* Keeps a link to every other node. See links.h. */
#include "shards/cluster/peers/links.h"

#include <stdio.h>

#include "shards/base/partitions/release.h"
#include "shards/cluster/peers/call.h"
#include "shards/cluster/peers/card.h"
#include "shards/cluster/peers/carrier.h"
#include "shards/cluster/peers/forming.h"
#include "shards/cluster/peers/host.h"
#include "shards/cluster/peers/peers.h"
#include "shards/cluster/peers/version.h"
#include "shards/execution/clients/cluster.h"
#include "shards/server.h"

#define SECOND_NS UINT64_C(1000000000)
#define REFUSED_REST_NS (SECOND_NS / 2)
#define LOOK_UP_MISSING_NS (SECOND_NS / 10)
#define LOOK_UP_CONNECTED_NS SECOND_NS
#define REPORT_URGENT_NS (3 * SECOND_NS)
#define REPORT_CALM_NS (60 * SECOND_NS) /* while there is a leader */

/* ---- telling the cores --------------------------------------------------------------------- */

/* A copy of a directory may run under the name of another seat. A group takes one lane for an
 * id. */
static bool has_twin(const struct gf_peer *peer)
{
    for (uint32_t seat = 0; seat < GF_SEATS_MAX; seat++) {
        const struct gf_peer *other = &peer->links->seats[seat];

        if (other != peer && other->view.id == peer->view.id &&
            (other->wire || other->view.connected))
            return true;
    }
    return false;
}

static struct gf_contact contact_of(const struct gf_peer *peer)
{
    bool has_lanes = peer->wire && peer->is_member && peer->links->takes_lanes && !has_twin(peer);
    struct gf_contact contact = {
        .token = has_lanes ? peer->token : 0,
        .id = peer->view.id,
        .cores = peer->view.cores,
        .is_called = peer->view.connected && peer->is_called && peer->pulse.takes_lanes,
    };

    memcpy(contact.ip, peer->view.ip, sizeof(contact.ip));
    return contact;
}

static void publish(struct gf_links *links)
{
    links->has_news = links->is_publishing;
    if (links->is_publishing || links->peers->has_left)
        return;
    for (uint32_t seat = 0; seat < GF_SEATS_MAX; seat++)
        links->contacts[seat] = contact_of(&links->seats[seat]);
    if (!links->peers->seat_rules->hold_partitions) {
        gf_carriers_follow(links->peers, links->contacts);
        return;
    }
    links->is_publishing = true;
    links->peers->busy_count++;
    gf_fanout_start(links->peers->worker, &links->fanout);
}

static void publish_arrive(struct gf_worker *worker, struct gf_fanout *fanout)
{
    gf_carriers_follow(worker->peers, gf_container(fanout, struct gf_links, fanout)->contacts);
}

static void publish_done(struct gf_worker *worker, struct gf_fanout *fanout)
{
    struct gf_links *links = gf_container(fanout, struct gf_links, fanout);

    worker->peers->busy_count--;
    links->is_publishing = false;
    if (links->has_news)
        publish(links);
}

static void tell_office(const struct gf_links *links)
{
    if (links->changed && !links->peers->has_left && !gf_op_is_deferred(links->changed))
        gf_core_defer(links->peers->core, GF_PHASE_WORK, links->changed);
}

/* ---- one link ------------------------------------------------------------------------------ */

static const char *name_of(const struct gf_peer *peer)
{
    return gf_peers_name(peer->links->peers, peer->seat)->text;
}

static void peer_set_connected(struct gf_peer *peer, bool connected)
{
    peer->view.connected = connected;
    peer->view.since_ms = gf_core_now_ms(peer->links->peers->core);
    tell_office(peer->links);
}

/* In a spread cluster, nodes come and go all the time. */
static bool has_left_politely(const struct gf_peer *peer)
{
    return !peer->links->peers->seat_rules->cover_all_nodes &&
           (peer->view.status.flags & GF_NODE_STOPPING);
}

static void peer_disconnect(void *owner, const char *why)
{
    struct gf_peer *peer = owner;

    gf_peer_call_cancel(peer->call);
    gf_wire_close(peer->wire);
    gf_line_close(&peer->line);
    gf_recall_stop(peer);
    peer->call = NULL;
    peer->wire = NULL;
    peer->has_sure_ip = false;
    peer->look_up_ns = 0;
    snprintf(peer->why, sizeof(peer->why), "%s", why);
    if (peer->view.connected && peer->is_member && !peer->links->are_closed &&
        !has_left_politely(peer))
        gf_incident_log(peer->links->peers->worker, GF_INCIDENT_PEER, "cluster: %s is gone: %s",
                        name_of(peer), why);
    if (peer->view.connected) {
        peer->has_hung_up = strcmp(why, GF_WIRE_HUNG_UP) == 0;
        peer_set_connected(peer, false);
    }
    publish(peer->links);
}

static const char *peer_take_pulse(void *owner, const struct gf_frame *frame)
{
    struct gf_peer *peer = owner;
    struct gf_links *links = peer->links;
    const struct gf_membership *own = &links->peers->membership;
    struct gf_pulse pulse;
    bool is_news;

    if (frame->kind != GF_FRAME_PULSE ||
        !gf_pulse_parse(&pulse, frame->body,
                        links->peers->seat_rules->can_move ? GF_PULSE_ANY_SEATS
                                                           : own->list.count) ||
        pulse.ids[peer->seat] != peer->view.id || pulse.version > peer->view.speaks)
        return "it has sent a malformed message";
    if (!gf_version_fits(peer, pulse.version))
        return "the cluster's version has risen, and one of the two releases does not speak it";
    if (pulse.status.flags != peer->view.status.flags ||
        pulse.status.first_leader != peer->view.status.first_leader ||
        pulse.status.access != peer->view.status.access)
        tell_office(links);
    is_news = !peer->view.connected || pulse.takes_lanes != peer->pulse.takes_lanes;
    peer->pulse = pulse;
    peer->pulse_ns = links->peers->core->now_ns;
    peer->view.status = pulse.status;
    peer->view.version = pulse.version;
    peer->view.holds_version = pulse.holds_version;
    peer->view.links = 0;
    for (uint32_t seat = 0; seat < GF_SEATS_MAX; seat++)
        peer->view.links |= (uint8_t)((pulse.ids[seat] != 0 && seat != peer->seat) << seat);
    peer->view.announced_port = pulse.announced_port;
    snprintf(peer->view.announced, sizeof(peer->view.announced), "%s", pulse.announced);
    if (!peer->view.connected) {
        gf_log_line(GF_LOG_NOTICE, "cluster: %s is connected", name_of(peer));
        peer_set_connected(peer, true);
    }
    if (is_news)
        publish(links);
    gf_forming_consider(links->peers);
    gf_version_consider(links);
    return NULL;
}

static const struct gf_wire_hooks peer_hooks = {
    .frame = peer_take_pulse,
    .broken = peer_disconnect,
};

/* A node that has moved calls long before the caches of the DNS know its new address. */
static void peer_learn_ip(struct gf_peer *peer, const struct gf_card *card)
{
    struct gf_driver *driver = peer->links->peers->core->driver;
    struct gf_address local, remote;
    char ip[GF_ADDRESS_TEXT_MAX];

    driver->ops->addresses(driver, peer->wire->socket.handle, &local, &remote);
    gf_host_of(&remote, ip);
    peer->has_sure_ip = ip[0] && !gf_host_is_numeric(peer->view.host) &&
                        (peer->is_called || strcmp(ip, card->ip) == 0);
    if (peer->has_sure_ip)
        snprintf(peer->view.ip, sizeof(peer->view.ip), "%s", ip);
}

/* An address on loopback never replaces one that other machines reach. */
static void own_ip_learn(struct gf_links *links, const struct gf_wire *wire)
{
    struct gf_card own;

    gf_card_init(&own, links->peers, wire->socket.handle);
    if (own.ip[0] && (!gf_host_is_loopback(own.ip) || !links->reached_ip[0] ||
                      gf_host_is_loopback(links->reached_ip)))
        memcpy(links->reached_ip, own.ip, sizeof(links->reached_ip));
}

/* Debian's hosts file maps the machine's own name to 127.0.1.1. Any other answer of the resolver is
 * kept: behind NAT, it is better than this node's end of a link. */
const char *gf_links_public_ip(const struct gf_links *links, uint32_t seat)
{
    const struct gf_seat_view *own = &links->seats[links->peers->charter->seat].view;
    const struct gf_seat_view *view = &links->seats[seat].view;

    if (strcmp(view->host, own->host) != 0 || gf_host_is_numeric(view->host) ||
        !gf_host_is_loopback(view->ip))
        return view->ip;
    return links->reached_ip[0] || links->peers->identity->has_secret ? links->reached_ip
                                                                      : view->ip;
}

static void say_module(const char *who, const char *what, const struct gf_listed_module *module)
{
    gf_log_line(GF_LOG_WARNING,
                "cluster: %s %s the module %s; all nodes need the same --load-module", who, what,
                module->name);
}

/* A difference is no reason to refuse: modules are changed one node at a time. */
static void peer_compare_modules(struct gf_peer *peer, const struct gf_module_list *theirs)
{
    struct gf_module_list own = gf_module_list_of(peer->links->peers->worker->plugins);

    peer->view.lacked_modules = 0;
    peer->view.lacked_writes = theirs->is_known ? gf_module_list_lacked_writes(&own, theirs) : 0;
    peer->view.other_module[0] = '\0';
    if (!theirs->is_known)
        return;
    for (uint32_t i = 0; i < own.count; i++) {
        if (gf_module_list_find(theirs, &own.modules[i]))
            continue;
        peer->view.lacked_modules |= 1u << i;
        say_module(name_of(peer), "lacks", &own.modules[i]);
    }
    for (uint32_t i = 0; i < theirs->count; i++) {
        const struct gf_listed_module *module = &theirs->modules[i];
        const struct gf_listed_module *same = gf_module_list_find(&own, module);

        if (same && same->commands == module->commands)
            continue;
        memcpy(peer->view.other_module, module->name, sizeof(module->name));
        if (same)
            say_module(name_of(peer), "has other commands in", module);
        else
            say_module("this node", "lacks", module);
    }
}

static void peer_connect(struct gf_peer *peer, const struct gf_card *card, struct gf_wire *wire)
{
    struct gf_links *links = peer->links;

    GF_ASSERT(peer->wire == NULL);
    if (!gf_forming_confirm_relocation(links->peers)) {
        gf_wire_close(wire);
        return;
    }
    peer->is_member = card->membership.charter.cluster != 0;
    if (peer->is_member && links->peers->charter->cluster == 0) {
        gf_wire_close(wire);
        if (gf_forming_join(links->peers, &card->membership))
            gf_links_close(links);
        return;
    }
    gf_wire_own(wire, &peer_hooks, peer);
    peer->wire = wire;
    peer->contested_ns = 0;
    peer->view.is_rival = false;
    peer->view.is_unasked = false;
    peer->has_data = !gf_membership_is_empty(&card->membership);
    peer->view.id = card->membership.charter.id;
    peer->view.version = peer->is_member ? card->membership.version : 0;
    peer->view.speaks = card->newest;
    peer->view.cores = card->cores;
    peer->view.core_ports_first = card->core_ports_first;
    peer_learn_ip(peer, card);
    own_ip_learn(links, wire);
    peer_compare_modules(peer, &card->modules);
    gf_recall_start(peer);
    gf_version_consider(links);
    publish(links);
    gf_links_pulse(links);
}

/* Only a link to that seat ends the note. A rival that falls silent may still take writes. */
void gf_links_note_rival(struct gf_links *links, const struct gf_card *card)
{
    struct gf_peer *peer = &links->seats[card->membership.charter.seat];

    if (!gf_card_is_of_rival(card, links->peers) || peer->wire || peer->view.is_rival)
        return;
    peer->view.is_rival = true;
    gf_log_line(GF_LOG_WARNING,
                "cluster: THERE ARE TWO DATABASES: a recovery has split %s from this cluster. Stop "
                "the nodes whose data is not wanted, and keep a copy of their directories: their "
                "writes are LOST when they join with empty ones",
                name_of(peer));
    tell_office(links);
}

/* A node that is prepared has all that it needs, and does without the restart. */
static void spread_follow(struct gf_links *links, const struct gf_card *card)
{
    if (atomic_load(&links->peers->identity->is_prepared)) {
        links->has_met_spread = true;
        tell_office(links);
    } else if (gf_forming_join(links->peers, &card->membership)) {
        gf_links_close(links);
    }
}

/* Before version 4, a node also gave this refusal for a link that had fallen silent. */
static void duplicate_consider(struct gf_peer *peer, const struct gf_card *card)
{
    const struct gf_peers *peers = peer->links->peers;

    if (card->refusal == GF_REFUSAL_CONNECTED && card->newest >= 4 && peer->view.id == 0 &&
        peers->charter->cluster != 0 && card->membership.charter.cluster != 0)
        gf_duplicate_note(&peer->duplicate_signs, peers->worker);
}

static void peer_call_done(void *owner, const struct gf_peer_call_result *result)
{
    struct gf_peer *peer = owner;
    const struct gf_peers *peers = peer->links->peers;

    peer->call = NULL;
    peer->view.is_unasked = false;
    if (!result->why) {
        peer->is_called = true;
        peer_connect(peer, result->card, result->wire);
        return;
    }
    if (result->card && gf_card_is_to_follow(result->card, peers))
        spread_follow(peer->links, result->card);
    if (peer->links->are_closed)
        return;
    if (result->card)
        gf_links_note_rival(peer->links, result->card);
    if (result->card)
        duplicate_consider(peer, result->card);
    if (result->lasts)
        peer->call_ns = peers->core->now_ns + REFUSED_REST_NS;
    if (result->lasts && strcmp(peer->why, result->why) != 0)
        gf_incident_log(peers->worker, GF_INCIDENT_PEER, "cluster: %s refuses this node: %s",
                        name_of(peer), result->why);
    snprintf(peer->why, sizeof(peer->why), "%s", result->why);
}

static void peer_call(struct gf_peer *peer)
{
    struct gf_peers *peers = peer->links->peers;
    struct gf_driver *driver = peers->core->driver;
    struct gf_callee callee = {.purpose = GF_PURPOSE_LINK, .seat = peer->seat};

    if (peers->membership.ips[peer->seat][0]) {
        peer->tries_stored_ip = !peer->tries_stored_ip || !peer->found_ip[0];
        memcpy(peer->view.ip,
               peer->tries_stored_ip ? peers->membership.ips[peer->seat] : peer->found_ip,
               sizeof(peer->view.ip));
        publish(peer->links);
    }
    while (callee.token == 0)
        driver->ops->random(driver, &callee.token, sizeof(callee.token));
    peer->token = callee.token;
    peer->call = gf_peer_call_start(peers, &callee, peer_call_done, peer);
}

enum gf_refusal gf_links_judge(const struct gf_links *links, const struct gf_card *card)
{
    const struct gf_charter *caller = &card->membership.charter;
    const struct gf_peer *peer = &links->seats[caller->seat];
    bool crosses = peer->call && gf_peer_call_awaits_answer(peer->call);
    bool is_silent = links->peers->core->now_ns > peer->pulse_ns + GF_DUPLICATE_HEARD_NS;

    if (peer->wire && peer->view.id != caller->id)
        return GF_REFUSAL_NAME_IN_USE;
    if (peer->wire)
        return is_silent && peer->is_member ? GF_REFUSAL_NOT_NOW : GF_REFUSAL_CONNECTED;
    if (links->are_closed || links->peers->core->now_ns < peer->accept_ns ||
        (crosses && links->peers->charter->seat < caller->seat))
        return GF_REFUSAL_NOT_NOW;
    return GF_REFUSAL_NONE;
}

void gf_links_accept(struct gf_links *links, const struct gf_card *card, struct gf_wire *wire)
{
    struct gf_peer *peer = &links->seats[card->membership.charter.seat];

    gf_peer_call_cancel(peer->call);
    peer->call = NULL;
    peer->token = card->intent.token;
    peer->is_called = false;
    peer_connect(peer, card, wire);
}

/* ---- at every tick ------------------------------------------------------------------------- */

/* Several seats may have the same host. */
static void take_address(struct gf_links *links, const char *host, const char *ip)
{
    for (uint32_t seat = 0; seat < links->peers->charter->seats_count; seat++) {
        struct gf_seat_view *view = &links->seats[seat].view;

        if (strcmp(view->host, host) != 0)
            continue;
        snprintf(links->seats[seat].found_ip, sizeof(view->ip), "%s", ip);
        if (links->seats[seat].has_sure_ip || links->peers->membership.ips[seat][0] ||
            strcmp(view->ip, ip) == 0)
            continue;
        snprintf(view->ip, sizeof(view->ip), "%s", ip);
        publish(links);
    }
}

static void peer_look_up(struct gf_peer *peer)
{
    const struct gf_core *core = peer->links->peers->core;
    struct gf_driver *driver = core->driver;
    bool is_fine = peer->view.connected && peer->view.ip[0];
    char ip[GF_ADDRESS_TEXT_MAX];

    if (peer->has_sure_ip || core->now_ns < peer->look_up_ns || !driver->ops->look_up ||
        gf_host_is_numeric(peer->view.host))
        return;
    peer->look_up_ns = core->now_ns + (is_fine ? LOOK_UP_CONNECTED_NS : LOOK_UP_MISSING_NS);
    if (driver->ops->look_up(driver, peer->view.host, ip))
        take_address(peer->links, peer->view.host, ip);
}

bool gf_links_is_contested(const struct gf_links *links, uint32_t seat)
{
    for (uint32_t other = 0; other < links->peers->charter->seats_count; other++) {
        const struct gf_peer *witness = &links->seats[other];
        uint64_t id = witness->pulse.ids[seat];

        if (witness->view.connected && id != 0 && id != links->seats[seat].view.id)
            return true;
    }
    return false;
}

/* Two live processes may each have got a seat from some of the nodes. The one at the seat's address
 * keeps it: a node that was called hangs up, and for a while only calls. */
static void peer_settle_contest(struct gf_peer *peer)
{
    const struct gf_peers *peers = peer->links->peers;
    bool is_doubtful = !peer->is_called && gf_links_is_contested(peer->links, peer->seat);

    peer->contested_ns = is_doubtful ? peer->contested_ns + peers->tick_ns : 0;
    if (peer->contested_ns <= 2 * peers->patience_ns)
        return;
    peer->accept_ns = peers->core->now_ns + peers->patience_ns;
    peer_disconnect(peer, "this name is in use by two nodes");
}

/* The node that has opened the link opens its line too. */
static void line_tick(struct gf_peer *peer)
{
    struct gf_callee callee = {
        .purpose = GF_PURPOSE_LINE, .seat = peer->seat, .token = peer->token};

    if (peer->wire && peer->is_member && peer->is_called && gf_line_is_missing(&peer->line))
        gf_line_call(&peer->line, peer->links->peers, &callee);
}

static void peer_tick(struct gf_peer *peer)
{
    const struct gf_peers *peers = peer->links->peers;

    peer_look_up(peer);
    if (peer->seat == peers->charter->seat)
        return;
    line_tick(peer);
    gf_recall_tick(peer);
    if (peer->wire)
        gf_wire_tick(peer->wire, peers->patience_ns, gf_peers_is_busy(peers->worker, peer->seat));
    if (peer->wire)
        peer_settle_contest(peer);
    else if (!peer->call && peers->core->now_ns >= peer->call_ns)
        peer_call(peer);
}

static void report_missing(struct gf_links *links)
{
    const struct gf_peers *peers = links->peers;
    bool is_blank = peers->charter->cluster == 0;
    bool is_urgent = is_blank || peers->worker->view.leader == GF_NO_SEAT;

    if (peers->core->now_ns - links->report_ns < (is_urgent ? REPORT_URGENT_NS : REPORT_CALM_NS))
        return;
    links->report_ns = peers->core->now_ns;
    for (uint32_t seat = 0; seat < peers->charter->seats_count; seat++) {
        const struct gf_peer *peer = &links->seats[seat];

        if (!peer->view.connected)
            gf_log_line(GF_LOG_NOTICE, "cluster: %s%s is missing: %s",
                        is_blank ? "waiting to form; " : "", name_of(peer), peer->why);
    }
}

void gf_links_pulse(struct gf_links *links)
{
    const struct gf_peers *peers = links->peers;
    const struct gf_settings *settings = &peers->worker->settings;
    struct gf_seat_view *own = &links->seats[peers->charter->seat].view;
    struct gf_driver *driver = peers->core->driver;
    struct gf_pulse pulse = {
        .status = own->status,
        .system_us = driver->ops->wall_us(driver),
        .takes_lanes = links->takes_lanes,
        .version = own->version,
        .holds_version = own->holds_version,
    };

    /* A status needs all cores, so one of them hangs. The others would keep their groups, and no
     * node could lead them all. Silence makes the peers close the link, and all lanes with it. */
    if (links->untold_ns > peers->election_ns)
        return;
    snprintf(own->announced, sizeof(own->announced), "%s",
             settings->cluster_announce_ip[0] ? settings->cluster_announce_ip
                                              : settings->cluster_announce_hostname);
    own->announced_port =
        gf_cluster_announced_port(settings) ? gf_cluster_port(peers->worker, 0) : 0;
    pulse.announced_port = own->announced_port;
    memcpy(pulse.announced, own->announced, sizeof(pulse.announced));
    for (uint32_t seat = 0; seat < GF_SEATS_MAX; seat++)
        pulse.ids[seat] = links->seats[seat].view.connected ? links->seats[seat].view.id : 0;
    for (uint32_t seat = 0; seat < GF_SEATS_MAX; seat++) {
        if (links->seats[seat].wire)
            gf_pulse_put(gf_wire_out(links->seats[seat].wire), &pulse);
    }
}

void gf_links_tick(struct gf_links *links)
{
    if (links->are_closed || links->peers->charter->seat == GF_NO_SEAT)
        return;
    for (uint32_t seat = 0; seat < links->peers->charter->seats_count; seat++)
        peer_tick(&links->seats[seat]);
    links->untold_ns += links->peers->tick_ns;
    if (gf_peers_is_busy(links->peers->worker, links->peers->charter->seat))
        links->untold_ns = 0;
    gf_version_consider(links);
    gf_links_pulse(links);
    report_missing(links);
}

/* ---- start and end ------------------------------------------------------------------------- */

static void peer_init(struct gf_links *links, uint32_t seat)
{
    const struct gf_peers *peers = links->peers;
    const struct gf_peer_name *name = gf_peers_name(peers, seat);
    struct gf_peer *peer = &links->seats[seat];
    struct gf_seat_view *view = &peer->view;

    *peer = (struct gf_peer){.links = links, .seat = seat, .why = "it does not answer"};
    peer->line = (struct gf_line){.beacon = peers->beacon, .number = seat, .name = name->text};
    memcpy(view->host, name->host, sizeof(view->host));
    snprintf(view->ip, sizeof(view->ip), "%.*s", GF_ADDRESS_TEXT_MAX - 1,
             gf_host_is_numeric(name->host) ? name->host : peers->membership.ips[seat]);
    view->port = name->port;
    view->since_ms = gf_core_now_ms(peers->core);
    view->status.first_leader = GF_NO_SEAT;
    view->is_unasked = seat != peers->charter->seat;
    if (seat != peers->charter->seat)
        return;
    view->connected = true;
    view->id = peers->charter->id;
    view->version = peers->charter->cluster != 0 ? atomic_load(&peers->identity->version) : 0;
    view->speaks = gf_release_of(&peers->worker->settings)->newest;
    view->holds_version = gf_release_is_held(&peers->worker->settings);
    view->cores = peers->core->count;
    view->core_ports_first = peers->worker->server->core_ports_first;
    view->status.flags = GF_NODE_LOADING;
}

struct gf_links *gf_links_create(struct gf_peers *peers, struct gf_op *changed)
{
    struct gf_links *links = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*links));

    links->peers = peers;
    links->changed = changed;
    links->report_ns = peers->core->now_ns;
    links->fanout = (struct gf_fanout){.on_core = publish_arrive, .done = publish_done};
    for (uint32_t seat = 0; seat < peers->charter->seats_count; seat++)
        peer_init(links, seat);
    return links;
}

void gf_links_reseat(struct gf_links *links, const struct gf_membership *next)
{
    struct gf_membership *own = &links->peers->membership;
    uint32_t kept = 0; /* a bit for each seat */

    GF_ASSERT(links->peers->seat_rules->can_move && next->voters_since > own->voters_since &&
              !links->are_closed);
    for (uint32_t seat = 0; seat < own->list.count; seat++) {
        if (own->charter.seat == next->charter.seat &&
            gf_peer_list_find(&next->list, &own->list.seats[seat]) == seat) {
            kept |= 1u << seat;
        } else if (seat != own->charter.seat) {
            links->seats[seat].is_member = false; /* this is no incident */
            peer_disconnect(&links->seats[seat], "the seats have changed");
        }
    }
    *own = *next;
    for (uint32_t seat = 0; seat < GF_SEATS_MAX; seat++) {
        if (seat >= own->list.count)
            links->seats[seat] = (struct gf_peer){0};
        else if (!(kept >> seat & 1))
            peer_init(links, seat);
    }
    links->report_ns = links->peers->core->now_ns;
    links->untold_ns = 0;
    publish(links);
    tell_office(links);
}

void gf_links_take_lanes(struct gf_links *links)
{
    links->takes_lanes = true;
    publish(links);
    if (links->peers->charter->seat != GF_NO_SEAT)
        gf_links_pulse(links);
}

void gf_links_close(struct gf_links *links)
{
    links->are_closed = true;
    for (uint32_t seat = 0; seat < links->peers->charter->seats_count; seat++) {
        if (seat != links->peers->charter->seat)
            peer_disconnect(&links->seats[seat], "this node is stopping");
    }
}
