/* Sends beats to the voters in turn, until one leads. See heartbeat.h. */
#include "shards/cluster/ownership/heartbeat.h"

#include <stdio.h>

#include "core/alloc.h"
#include "shards/base/partitions/release.h"
#include "shards/base/placement/directory.h"
#include "shards/base/placement/wire_format.h"
#include "shards/cluster/ownership/adoption.h"
#include "shards/cluster/ownership/beat.h"
#include "shards/cluster/ownership/joining.h"
#include "shards/cluster/ownership/lines.h"
#include "shards/cluster/ownership/map_group.h"
#include "shards/cluster/ownership/ownership.h"
#include "shards/cluster/ownership/reach.h"
#include "shards/cluster/ownership/state.h"
#include "shards/cluster/ownership/strays.h"
#include "shards/cluster/peers/duplicate.h"
#include "shards/cluster/peers/forming.h"
#include "shards/cluster/peers/identity.h"
#include "shards/cluster/peers/peers.h"
#include "shards/cluster/peers/recall.h"
#include "shards/cluster/peers/seats.h"
#include "shards/cluster/peers/twins.h"
#include "shards/cluster/peers/version.h"
#include "shards/cluster/transport/circuit.h"
#include "shards/cluster/transport/relay.h"
#include "shards/cluster/transport/resp.h"
#include "shards/execution/clients/cluster.h"
#include "shards/server.h"
#include "shards/worker.h"

#define TICKS_PER_TIMEOUT 10u
#define BEAT_TICKS 5u
#define ANSWER_TICKS 12u   /* without a lease: another voter is asked */
#define STUCK_TIMEOUTS 20u /* without progress: a node that leaves goes with its keys */
#define SAYING_TIMEOUTS 4u /* between two lines about a lease that does not come */
#define PARTING_TICKS 4u   /* for requests that were sent by the last map but one */
#define REDIRECT_TICKS 18u /* the same with cluster clients, which must each get a MOVED */
#define FAREWELL_TICKS 20u /* for the leader to hear that the node has gone */
#define DISMISS_TICKS 40u  /* after that, for the last requests of its own clients */

struct gf_heartbeat {
    struct gf_worker *worker;
    uint32_t seat;              /* of the voter that is asked */
    uint32_t next_seat;         /* it has refused: ask this one; or GF_NO_SEAT */
    struct gf_relay *relay;     /* to it, unless that is this node; or NULL; owned */
    struct gf_circuit *circuit; /* or NULL */
    uint32_t beat_ticks;        /* since the last beat */
    uint32_t unanswered_ticks;
    struct gf_beat beat; /* the last one */
    uint64_t map_version;
    uint64_t lease_end_ns;
    uint64_t said_ns; /* the start, or the last line about a refusal */
    uint64_t map_heard_ns;
    bool is_leased; /* as the log was told */
    bool goes;      /* it waits for no move any more */
    bool has_left;
    char own_ip[GF_ADDRESS_TEXT_MAX]; /* this end of a relay to a voter */
    uint64_t progress;                /* of leaving ... */
    uint64_t progress_ns;             /* ... and when it last changed */
    uint32_t parting_ticks;
    struct gf_duplicate_signs duplicate_signs;
    struct gf_timer tick;
};

static const struct gf_identity *identity_of(const struct gf_heartbeat *heartbeat)
{
    return heartbeat->worker->server->identity;
}

/* ---- what the leader says -------------------------------------------------------------------- */

static void map_take(struct gf_heartbeat *heartbeat, struct gf_bytes bytes)
{
    struct gf_worker *worker = heartbeat->worker;
    struct gf_cluster_map map = {0};
    uint16_t self;

    if (!gf_forming_confirm_relocation(worker->peers) ||
        !gf_cluster_map_parse(&map, bytes, heartbeat->worker->server->router.partitions_count)) {
        heartbeat->next_seat = heartbeat->seat + 1;
        return;
    }
    self = gf_cluster_map_find_life(&map, identity_of(heartbeat)->life);
    if (map.version > heartbeat->map_version && self != GF_NO_NODE)
        gf_identity_keep_drained(worker->server, worker->core->driver, map.nodes[self].is_drained);
    if (map.version > heartbeat->map_version)
        heartbeat->map_version = map.version;
    gf_version_raise(worker->peers, map.cluster_version);
    gf_seats_follow_map(worker->peers, &map.voters);
    gf_map_group_follow(worker);
    gf_ownership_follow(heartbeat->worker, &map);
    gf_cluster_map_deinit(&map);
}

static bool has_lapsed(const struct gf_worker *worker)
{
    return gf_ownership_report(worker)->lease_end_ns <= worker->core->now_ns;
}

/* A node that was without a lease may have missed a change of the password, so it runs the shared
 * commands first. For any other node, the client of that change waits. */
static void lease_pass_on(struct gf_heartbeat *heartbeat)
{
    struct gf_worker *worker = heartbeat->worker;

    if ((gf_adoption_is_whole(worker) || !has_lapsed(worker)) && !heartbeat->beat.is_gone)
        gf_ownership_lease(worker, heartbeat->lease_end_ns);
}

/* A new connection begins with a whole list. */
static void change_take(struct gf_heartbeat *heartbeat, struct gf_bytes change)
{
    if (!gf_adoption_take_change(heartbeat->worker, change))
        heartbeat->next_seat = heartbeat->seat + 1;
}

static void lease_take(struct gf_heartbeat *heartbeat, struct gf_bytes rest)
{
    struct gf_worker *worker = heartbeat->worker;
    uint64_t asked_ns, wave;

    if (!gf_bytes_parse_u64(gf_resp_next_text(&rest), &asked_ns) ||
        asked_ns > heartbeat->beat.asked_ns)
        return;
    if (gf_bytes_parse_u64(gf_resp_next_text(&rest), &wave))
        gf_ownership_wave(worker, (struct gf_wave_news){wave, asked_ns});
    gf_twins_hear_leader(worker->peers, gf_bytes_is(gf_resp_next_text(&rest), "1"));
    heartbeat->unanswered_ticks = 0;
    heartbeat->map_heard_ns = worker->core->now_ns;
    heartbeat->lease_end_ns = asked_ns + gf_directory_timeouts_ns(worker, GF_LEASE_TIMEOUTS);
    lease_pass_on(heartbeat);
}

/* A founder may be down, and a restarted node waits for its old lease. Only a longer wait is
 * told. */
static void waiting_say(struct gf_heartbeat *heartbeat, struct gf_bytes why)
{
    struct gf_worker *worker = heartbeat->worker;
    uint64_t since_ns =
        heartbeat->lease_end_ns > heartbeat->said_ns ? heartbeat->lease_end_ns : heartbeat->said_ns;

    if (worker->core->now_ns < since_ns + gf_directory_timeouts_ns(worker, SAYING_TIMEOUTS))
        return;
    heartbeat->said_ns = worker->core->now_ns;
    gf_incident_log(worker, GF_INCIDENT_PEER, "cluster: the founder %s gives no lease: %.*s",
                    gf_peers_name(worker->peers, heartbeat->seat)->text, (int)why.size, why.data);
}

static void refusal_take(struct gf_heartbeat *heartbeat, struct gf_bytes rest)
{
    struct gf_bytes seat = gf_resp_next_text(&rest);
    struct gf_bytes why = gf_resp_next_text(&rest);
    uint64_t leader;

    if (why.size > 0)
        waiting_say(heartbeat, why);
    if (heartbeat->lease_end_ns == 0 && gf_bytes_equal(why, GF_BYTES(GF_DUPLICATE_REFUSAL)))
        gf_duplicate_note(&heartbeat->duplicate_signs, heartbeat->worker);
    heartbeat->next_seat = gf_bytes_parse_u64(seat, &leader) && leader < GF_SEATS_MAX
                               ? (uint32_t)leader
                               : heartbeat->seat + 1;
    if (why.size > 0 || (gf_bytes_parse_u64(seat, &leader) && leader < GF_SEATS_MAX))
        heartbeat->map_heard_ns = heartbeat->worker->core->now_ns;
}

static void out_take(struct gf_heartbeat *heartbeat)
{
    heartbeat->unanswered_ticks = 0;
    heartbeat->map_heard_ns = heartbeat->worker->core->now_ns;
    waiting_say(heartbeat,
                GF_BYTES("this node and some others cannot call each other, or it flaps"));
}

static void circuit_replied(void *owner, struct gf_bytes reply)
{
    struct gf_heartbeat *heartbeat = owner;
    struct gf_bytes rest = gf_resp_body(reply);
    struct gf_bytes name = gf_resp_next_text(&rest);

    if (heartbeat->next_seat != GF_NO_SEAT)
        return;
    if (gf_bytes_is(name, "map"))
        map_take(heartbeat, gf_resp_next_text(&rest));
    else if (gf_bytes_is(name, "shared"))
        gf_adoption_take(heartbeat->worker, gf_resp_next_text(&rest));
    else if (gf_bytes_is(name, "change"))
        change_take(heartbeat, gf_resp_next_text(&rest));
    else if (gf_bytes_is(name, "lease"))
        lease_take(heartbeat, rest);
    else if (gf_bytes_is(name, "out"))
        out_take(heartbeat);
    else
        refusal_take(heartbeat, rest);
}

static void circuit_ended(void *owner, bool may_have_run)
{
    struct gf_heartbeat *heartbeat = owner;

    (void)may_have_run; /* a beat may be repeated */
    heartbeat->circuit = NULL;
    if (heartbeat->next_seat == GF_NO_SEAT)
        heartbeat->next_seat = heartbeat->seat + 1;
}

static const struct gf_circuit_hooks circuit_hooks = {circuit_replied, circuit_ended};

/* ---- beats ----------------------------------------------------------------------------------- */

/* Where cluster clients are sent; empty: to the address that the nodes use. */
static const char *announced_of(const struct gf_heartbeat *heartbeat)
{
    const struct gf_settings *settings = &heartbeat->worker->settings;

    if (settings->cluster_announce_ip[0])
        return settings->cluster_announce_ip;
    if (settings->cluster_announce_hostname[0] ||
        settings->cluster_preferred_endpoint_type != GF_ENDPOINT_HOSTNAME)
        return settings->cluster_announce_hostname;
    return identity_of(heartbeat)->self.host;
}

static void copies_tell(struct gf_worker *worker, struct gf_beat *beat)
{
    const struct gf_ownership_report *report = gf_ownership_report(worker);

    beat->node.id = worker->server->identity->membership.charter.id;
    snprintf(beat->node.zone, sizeof(beat->node.zone), "%s", worker->settings.cluster_zone);
    beat->node.is_loading = !report->has_caught_up;
    beat->node.is_full = atomic_load(&worker->server->disk[GF_DISK_FULL]) > 0 ||
                         (beat->memory.is_limited && beat->memory.free_size == 0);
    beat->node.lacks_index_room = report->is_full;
    beat->asks_to_stop =
        atomic_load(&worker->server->is_leaving) && !gf_map_group_needs_self(worker);
    beat->deposed_version = gf_copies_deposed_version(worker);
    beat->wave = report->copies.wave;
    beat->agreements_count = report->copies.agreements_count;
    memcpy(beat->agreements, report->copies.agreements, sizeof(beat->agreements));
}

static struct gf_beat beat_of(const struct gf_heartbeat *heartbeat)
{
    struct gf_worker *worker = heartbeat->worker;
    const struct gf_settings *settings = &worker->settings;
    const struct gf_pause_wish *wish = &gf_ownership_report(worker)->wish;
    struct gf_beat beat = {
        .node = {.life = identity_of(heartbeat)->life,
                 .port = gf_settings_main_port(settings),
                 .cores = worker->core->count,
                 .limit = gf_node_limit_measure(worker),
                 .timeout_ms = (uint16_t)settings->cluster_election_timeout,
                 .is_drained = identity_of(heartbeat)->is_drained,
                 .client_port = gf_cluster_port(worker, 0),
                 .has_core_ports = worker->server->core_ports_first != 0,
                 .is_full = gf_ownership_report(worker)->is_full,
                 .is_leaving = atomic_load(&worker->server->stopping) != 0},
        .asked_ns = worker->core->now_ns,
        .map_version = heartbeat->map_version,
        .shared_version = gf_adoption_version(worker),
        .handed = wish->handed,
        .handed_partition = wish->partition,
        .is_gone = heartbeat->beat.is_gone,
        .memory = gf_node_room_measure(worker),
        .holdings = gf_buf_bytes(&gf_ownership_report(worker)->holdings),
        .rates = gf_buf_bytes(&gf_ownership_report(worker)->rates),
        .work = gf_ownership_report(worker)->work,
        .missed = gf_reach_missed(worker),
        .has_strays = gf_strays_are_several(worker),
        .speaks = gf_release_of(settings)->newest,
        .holds_version = gf_release_is_held(settings),
        .flags = gf_ownership_report(worker)->flags,
        .modules = gf_module_list_of(worker->plugins),
    };

    if (worker->nodes->copies)
        copies_tell(worker, &beat);
    snprintf(beat.node.name, sizeof(beat.node.name), "%s", identity_of(heartbeat)->self.text);
    gf_peers_own_ip(worker, heartbeat->own_ip, beat.node.ip);
    snprintf(beat.node.announced, sizeof(beat.node.announced), "%s", announced_of(heartbeat));
    return beat;
}

static void beat_send(struct gf_heartbeat *heartbeat)
{
    struct gf_beat beat = beat_of(heartbeat);

    /* Other cores may have seen the lease until the last round. */
    if (!heartbeat->circuit || !beat.node.ip[0] ||
        (beat.is_gone && gf_ownership_report(heartbeat->worker)->lease_end_ns != 0))
        return;
    heartbeat->beat = beat;
    heartbeat->beat_ticks = 0;
    gf_beat_put(&beat, gf_circuit_out(heartbeat->circuit));
}

static void relay_greeted(void *owner, const struct gf_relay_news *news)
{
    struct gf_heartbeat *heartbeat = owner;

    gf_joining_hear(heartbeat->worker, heartbeat->seat, news->membership);
    if (news->why) {
        waiting_say(heartbeat, gf_bytes_of(news->why));
        return;
    }
    snprintf(heartbeat->own_ip, sizeof(heartbeat->own_ip), "%s", news->own_ip);
    beat_send(heartbeat);
}

static void voter_drop(struct gf_heartbeat *heartbeat)
{
    gf_circuit_close(heartbeat->circuit);
    heartbeat->circuit = NULL;
    gf_relay_destroy(heartbeat->relay);
    heartbeat->relay = NULL;
}

static void voter_ask(struct gf_heartbeat *heartbeat, uint32_t seat)
{
    struct gf_worker *worker = heartbeat->worker;
    const struct gf_membership *membership = &worker->peers->membership;
    struct gf_relay_address address = {.greeted = relay_greeted, .owner = heartbeat};

    voter_drop(heartbeat);
    heartbeat->seat = seat % membership->list.count;
    heartbeat->next_seat = GF_NO_SEAT;
    heartbeat->unanswered_ticks = 0;
    address.ip = gf_joining_address(worker, heartbeat->seat);
    address.port = membership->list.seats[heartbeat->seat].port;
    if (heartbeat->seat != membership->charter.seat)
        heartbeat->relay = gf_relay_create(worker, &address);
    heartbeat->circuit =
        gf_circuit_open(heartbeat->relay ? heartbeat->relay : gf_relay_to_self(worker),
                        &(struct gf_circuit_terms){0}, &circuit_hooks, heartbeat);
    if (!heartbeat->relay)
        beat_send(heartbeat);
}

static bool has_new_agreements(const struct gf_beat *beat, const struct gf_copies_report *report)
{
    for (uint32_t i = 0; i < report->agreements_count; i++) {
        if (i >= beat->agreements_count ||
            beat->agreements[i].change != report->agreements[i].change ||
            beat->agreements[i].partition != report->agreements[i].partition)
            return true;
    }
    return false;
}

void gf_heartbeat_look(struct gf_worker *worker)
{
    struct gf_heartbeat *heartbeat = worker->nodes->heartbeat;
    const struct gf_ownership_report *report = gf_ownership_report(worker);

    if (heartbeat->has_left)
        return;
    gf_adoption_look(worker);
    if (has_lapsed(worker) && heartbeat->lease_end_ns > worker->core->now_ns)
        lease_pass_on(heartbeat);
    if (report->wish.handed != heartbeat->beat.handed ||
        has_new_agreements(&heartbeat->beat, &report->copies) ||
        gf_adoption_version(worker) != heartbeat->beat.shared_version)
        beat_send(heartbeat);
}

uint64_t gf_heartbeat_map_heard_ns(const struct gf_worker *worker)
{
    return worker->nodes->heartbeat->map_heard_ns;
}

void gf_heartbeat_own_ip(const struct gf_worker *worker, char ret_ip[GF_ADDRESS_TEXT_MAX])
{
    gf_peers_own_ip(worker, worker->nodes->heartbeat->own_ip, ret_ip);
}

/* ---- leaving --------------------------------------------------------------------------------- */

static bool has_taker(const struct gf_directory *directory)
{
    for (uint16_t i = 0; i < directory->map.nodes_count; i++) {
        if (i != directory->self && gf_map_node_stays(&directory->map.nodes[i]))
            return true;
    }
    return false;
}

/* Without copies, moves that are refused and begun anew make versions without end. */
static uint64_t progress_of(const struct gf_cluster_map *map)
{
    uint64_t version = map->copies_count > 0 ? map->version : 0;

    for (uint32_t id = 0; id < map->partitions_count; id++)
        version = map->partitions[id].since > version ? map->partitions[id].since : version;
    return version;
}

/* Other nodes' moves count as progress, because this node's may wait for their end. */
static bool may_go(struct gf_heartbeat *heartbeat)
{
    struct gf_worker *worker = heartbeat->worker;
    const struct gf_directory *directory = worker->directory;
    const struct gf_ownership_report *report = gf_ownership_report(worker);
    uint64_t progress = report->sent_size + progress_of(&directory->map);
    uint64_t now_ns = worker->core->now_ns;
    bool stays =
        worker->settings.sigterm_keeps_majority && !worker->nodes->copies && report->holds_keys;
    uint32_t leaseless_timeouts = stays ? GF_SILENCE_TIMEOUTS : GF_LEASE_TIMEOUTS;

    if (heartbeat->progress_ns == 0 || progress != heartbeat->progress)
        heartbeat->progress_ns = now_ns;
    heartbeat->progress = progress;
    if (directory->self == GF_NO_NODE || !has_taker(directory) ||
        atomic_load(&worker->server->restarts) ||
        now_ns > heartbeat->lease_end_ns + gf_directory_timeouts_ns(worker, leaseless_timeouts))
        return true;
    if (now_ns > heartbeat->progress_ns + gf_directory_timeouts_ns(worker, STUCK_TIMEOUTS)) {
        gf_log_line(GF_LOG_WARNING, "cluster: no move goes on, so this node %s",
                    stays ? "goes on serving: make room for its keys" : "stops with its keys");
        heartbeat->progress_ns = now_ns;
        return !stays;
    }
    return directory->map.nodes[directory->self].is_leaving && !report->holds_keys &&
           !report->has_guests && gf_cluster_map_owned(&directory->map, directory->self) == 0;
}

/* For sigterm-keeps-majority. With copies the map's leader decides, so that nodes which ask at the
 * same time do not count on each other. */
static bool is_needed(const struct gf_heartbeat *heartbeat)
{
    const struct gf_worker *worker = heartbeat->worker;
    const struct gf_directory *directory = worker->directory;
    uint64_t silence_ns = gf_directory_timeouts_ns(worker, GF_SILENCE_TIMEOUTS);

    if (!worker->nodes->copies || directory->self == GF_NO_NODE ||
        worker->core->now_ns > heartbeat->lease_end_ns + silence_ns)
        return gf_map_group_needs_self(worker);
    return !directory->map.nodes[directory->self].is_leaving;
}

static void leaving_tick(struct gf_heartbeat *heartbeat)
{
    struct gf_worker *worker = heartbeat->worker;
    uint32_t parting_ticks = heartbeat->beat.node.has_core_ports ? REDIRECT_TICKS : PARTING_TICKS;
    bool is_forgotten = worker->directory->self == GF_NO_NODE && !gf_map_group_hands_over(worker);

    if (!heartbeat->beat.is_gone) {
        heartbeat->goes = heartbeat->goes || may_go(heartbeat);
        if (heartbeat->goes && worker->nodes->copies)
            gf_ownership_give_up(worker);
        heartbeat->beat.is_gone = heartbeat->goes && (!worker->nodes->copies ||
                                                      gf_ownership_report(worker)->has_given_up);
        if (heartbeat->beat.is_gone)
            gf_ownership_lease(worker, 0);
    } else if (++heartbeat->parting_ticks > FAREWELL_TICKS + (is_forgotten ? DISMISS_TICKS : 0) ||
               gf_ownership_report(worker)->has_dismissed) {
        atomic_store(&worker->server->has_left, true);
    } else if (is_forgotten && heartbeat->parting_ticks > parting_ticks) {
        gf_ownership_dismiss(worker);
    }
    beat_send(heartbeat);
}

/* ---- each tick ------------------------------------------------------------------------------- */

/* A node that joins does not get the limit that the others have in their options. */
static bool lacks_limit(const struct gf_worker *worker)
{
    const struct gf_cluster_map *map = &worker->directory->map;

    for (uint16_t node = 0; node < map->nodes_count; node++) {
        if (node != worker->directory->self && map->nodes[node].life != 0 &&
            map->nodes[node].limit.size != 0)
            return worker->settings.maxmemory == 0;
    }
    return false;
}

static void lease_say(struct gf_heartbeat *heartbeat)
{
    struct gf_worker *worker = heartbeat->worker;
    bool is_leased = gf_directory_look(worker);

    if (is_leased && !heartbeat->is_leased) {
        gf_log_line(GF_LOG_NOTICE, "cluster: this node serves, as %s",
                    identity_of(heartbeat)->self.text);
        if (lacks_limit(worker))
            gf_log_line(GF_LOG_WARNING, "maxmemory: other nodes have a limit, and this one has "
                                        "none; start it with their memory options");
    } else if (!is_leased && heartbeat->is_leased && !heartbeat->beat.is_gone) {
        gf_log_line(GF_LOG_WARNING,
                    "cluster: this node has no lease: it reaches no leader of the map");
    }
    heartbeat->is_leased = is_leased;
}

static void tick_fired(struct gf_timer *timer)
{
    struct gf_heartbeat *heartbeat = gf_container(timer, struct gf_heartbeat, tick);
    struct gf_worker *worker = heartbeat->worker;
    uint32_t leader = gf_map_group_leader(worker);

    gf_timer_start(worker->core, timer, gf_directory_timeouts_ns(worker, 1) / TICKS_PER_TIMEOUT);
    gf_map_group_follow(worker);
    lease_say(heartbeat);
    gf_reach_tick(worker);
    gf_lines_tick(worker);
    /* The disk may have refused it. */
    gf_version_raise(worker->peers, worker->directory->map.cluster_version);
    atomic_store(&worker->server->is_needed, is_needed(heartbeat));
    atomic_store(&worker->server->is_needed_by_map, gf_map_group_needs_self(worker));
    if (++heartbeat->unanswered_ticks > ANSWER_TICKS && heartbeat->next_seat == GF_NO_SEAT) {
        gf_recall_soon(worker->peers, heartbeat->seat);
        heartbeat->next_seat = heartbeat->seat + 1;
    }
    if (leader != GF_NO_SEAT && (leader != heartbeat->seat || heartbeat->next_seat != GF_NO_SEAT))
        heartbeat->next_seat = leader;
    if (heartbeat->next_seat != GF_NO_SEAT)
        voter_ask(heartbeat, heartbeat->next_seat);
    else if (atomic_load(&worker->server->stopping) == 0 && ++heartbeat->beat_ticks >= BEAT_TICKS)
        beat_send(heartbeat);
    if (atomic_load(&worker->server->stopping) != 0)
        leaving_tick(heartbeat);
}

void gf_heartbeat_start(struct gf_worker *worker)
{
    struct gf_heartbeat *heartbeat = gf_alloc(GF_MEMORY_OTHER, sizeof(*heartbeat));

    *heartbeat = (struct gf_heartbeat){.worker = worker,
                                       .said_ns = worker->core->now_ns,
                                       .map_heard_ns = gf_core_clock_ns(worker->core),
                                       .tick.fired = tick_fired};
    worker->nodes->heartbeat = heartbeat;
    gf_timer_start(worker->core, &heartbeat->tick, 0);
}

void gf_heartbeat_leave(struct gf_worker *worker)
{
    struct gf_heartbeat *heartbeat = worker->nodes->heartbeat;

    heartbeat->has_left = true;
    gf_timer_stop(worker->core, &heartbeat->tick);
    voter_drop(heartbeat);
}
