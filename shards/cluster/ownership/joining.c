/* Looks up the voters, and asks for the charter or for later seats. See joining.h. */
#include "shards/cluster/ownership/joining.h"

#include <stdio.h>

#include "core/alloc.h"
#include "shards/base/placement/directory.h"
#include "shards/cluster/ownership/state.h"
#include "shards/cluster/peers/forming.h"
#include "shards/cluster/peers/call.h"
#include "shards/cluster/peers/host.h"
#include "shards/cluster/peers/location.h"
#include "shards/cluster/peers/seats.h"
#include "shards/cluster/peers/state.h"
#include "shards/cluster/peers/wire.h"
#include "shards/server.h"
#include "shards/worker.h"

#define TICKS_PER_TIMEOUT 10u
#define REPORT_TICKS 60u
#define SEARCH_TICKS 20u /* without a lease, until a member looks for later seats */
#define SEARCH_REST_TICKS 3u
#define UNRECORDED_TICKS 100u /* until a silent node in `join` counts as outdated */

/* The names that a node knows, in one row. */
enum place {
    FIRST_SEAT = 0,
    JOIN_PLACE = FIRST_SEAT + GF_SEATS_MAX,
    FIRST_FOUNDER,                              /* once the seats have changed */
    FIRST_GIVEN = FIRST_FOUNDER + GF_SEATS_MAX, /* the option `peers` */
    PLACES_COUNT = FIRST_GIVEN + GF_SEATS_MAX,
};

struct gf_joining {
    struct gf_worker *worker;
    uint64_t voters_since; /* of the seats that the next three are for */
    char ips[PLACES_COUNT][GF_ADDRESS_TEXT_MAX];
    bool has_used_known[PLACES_COUNT]; /* for the last address */
    uint64_t clusters[GF_SEATS_MAX];   /* that the seats' nodes last named */
    uint32_t place;                    /* that it asks */
    uint32_t searches;
    uint32_t node;   /* of the map, that it has last asked */
    uint32_t ticks;  /* without a lease */
    const char *why; /* it is still blank, or in doubt */
    enum gf_join_trust trust;
    struct gf_peer_call *call;
    struct gf_timer tick;
};

/* Its port is 0 if the place is empty. */
static const struct gf_peer_name *name_of(const struct gf_worker *worker, uint32_t place)
{
    const struct gf_peers *peers = worker->peers;

    if (place >= FIRST_GIVEN)
        return &peers->identity->given.seats[place - FIRST_GIVEN];
    if (place >= FIRST_FOUNDER)
        return &peers->membership.founders.seats[place - FIRST_FOUNDER];
    return place == JOIN_PLACE ? &peers->identity->join : gf_peers_name(peers, place);
}

static void seats_follow(struct gf_joining *joining)
{
    uint64_t since = joining->worker->peers->membership.voters_since;

    if (joining->voters_since == since)
        return;
    joining->voters_since = since;
    memset(joining->ips, 0, GF_SEATS_MAX * sizeof(*joining->ips));
    memset(joining->clusters, 0, sizeof(joining->clusters));
}

/* A voter may restart at a new address, which the map has long before the caches of the DNS. A
 * node without a lease may have an old map, and tries the two in turn. NULL: ask the DNS. */
static const char *address_known(struct gf_joining *joining, uint32_t place)
{
    struct gf_worker *worker = joining->worker;
    const struct gf_cluster_map *map = &worker->directory->map;
    uint16_t number = gf_cluster_map_find(map, name_of(worker, place)->text);
    const char *ip =
        number != GF_NO_NODE ? map->nodes[number].ip : worker->peers->membership.ips[place];

    joining->has_used_known[place] = !joining->has_used_known[place] || gf_directory_look(worker);
    return ip[0] && joining->has_used_known[place] ? ip : NULL;
}

static const char *address_of(struct gf_joining *joining, uint32_t place)
{
    struct gf_worker *worker = joining->worker;
    struct gf_driver *driver = worker->core->driver;
    const char *host = name_of(worker, place)->host;
    const char *known;
    char ip[GF_ADDRESS_TEXT_MAX];

    seats_follow(joining);
    if (gf_host_is_numeric(host))
        return host;
    if (place < JOIN_PLACE && (known = address_known(joining, place)))
        return known;
    if (!driver->ops->look_up || !driver->ops->look_up(driver, host, ip))
        return joining->ips[place];
    for (uint32_t same = 0; same < PLACES_COUNT; same++) {
        if (strcmp(name_of(worker, same)->host, host) == 0)
            memcpy(joining->ips[same], ip, sizeof(ip));
    }
    return joining->ips[place];
}

const char *gf_joining_address(struct gf_worker *worker, uint32_t seat)
{
    if (worker->peers->charter->seat != GF_NO_SEAT)
        return worker->peers->contacts[seat].ip;
    if (worker->nodes->joining->trust != GF_JOIN_TRUSTED)
        return "";
    return address_of(worker->nodes->joining, FIRST_SEAT + seat);
}

const char *gf_joining_founder_address(struct gf_worker *worker, uint32_t index)
{
    return address_of(worker->nodes->joining, FIRST_FOUNDER + index);
}

static void join(const struct gf_joining *joining, const struct gf_membership *membership)
{
    if (atomic_load(&joining->worker->server->stopping) == 0)
        (void)gf_forming_join(joining->worker->peers, membership);
}

void gf_joining_hear(struct gf_worker *worker, uint32_t seat,
                     const struct gf_membership *membership)
{
    const struct gf_membership *own = &worker->peers->membership;
    struct gf_joining *joining = worker->nodes->joining;
    uint32_t count = 0;

    if (!membership)
        return;
    gf_seats_follow_node(worker->peers, membership);
    if (own->charter.seat != GF_NO_SEAT || own->copies != 0)
        return;
    seats_follow(joining);
    joining->clusters[seat] = membership->is_spread ? membership->charter.cluster : 0;
    for (uint32_t i = 0; i < own->list.count; i++)
        count += joining->clusters[i] == joining->clusters[seat];
    if (count > own->list.count / 2 && joining->clusters[seat] != 0 &&
        joining->clusters[seat] != own->charter.cluster)
        join(joining, membership);
}

static void doubt_end(struct gf_joining *joining)
{
    struct gf_worker *worker = joining->worker;

    GF_ASSERT(joining->trust != GF_JOIN_TRUSTED);
    joining->trust = GF_JOIN_TRUSTED;
    gf_location_store(worker->peers->identity, &worker->settings, worker->core->driver);
}

static void doubt_hear(struct gf_joining *joining, const struct gf_membership *other)
{
    const struct gf_membership *own = &joining->worker->peers->membership;

    joining->why = "it belongs to another cluster; empty this directory, or start it with that "
                   "cluster's --peers and --cluster-copied-from or --cluster-moved-from";
    if (other->charter.cluster == own->charter.cluster)
        doubt_end(joining);
    else if (other->hash_seed == own->hash_seed)
        joining->trust = GF_JOIN_DOUBTED;
}

static void call_done(void *owner, const struct gf_peer_call_result *result)
{
    struct gf_joining *joining = owner;
    const struct gf_membership *membership = result->membership;

    joining->call = NULL;
    gf_wire_close(result->wire);
    if (!membership)
        joining->why = result->why;
    else if (joining->trust != GF_JOIN_TRUSTED)
        doubt_hear(joining, membership);
    else if (joining->worker->peers->charter->cluster != 0)
        gf_seats_follow_node(joining->worker->peers, membership);
    else if (!membership->is_spread)
        joining->why = "it has cluster-leaders one, and cannot grow until CLUSTER SPREAD";
    else if (membership->charter.cluster == 0)
        joining->why = "its cluster has not formed yet";
    else
        join(joining, membership);
}

/* The beats of a member go to the seats. */
static bool is_to_call(const struct gf_joining *joining, uint32_t place)
{
    const struct gf_membership *own = &joining->worker->peers->membership;
    const struct gf_peer_name *name = name_of(joining->worker, place);

    if (joining->trust != GF_JOIN_TRUSTED)
        return place == JOIN_PLACE;
    return name->port != 0 &&
           (own->charter.cluster == 0 || gf_peer_list_find(&own->list, name) == GF_NO_SEAT);
}

static void call_next(struct gf_joining *joining)
{
    struct gf_worker *worker = joining->worker;
    struct gf_callee callee = {.purpose = GF_PURPOSE_RELAY};

    for (uint32_t left = PLACES_COUNT; left > 0 && !joining->call; left--) {
        joining->place = (joining->place + 1) % PLACES_COUNT;
        if (!is_to_call(joining, joining->place))
            continue;
        if (joining->place == JOIN_PLACE) /* a call without a life would claim a founder */
            callee.life = worker->peers->identity->life;
        callee.ip = address_of(joining, joining->place);
        callee.port = name_of(worker, joining->place)->port;
        joining->call = gf_peer_call_start(worker->peers, &callee, call_done, joining);
    }
}

/* All the names that it knows may be gone, and some node of its last map may know their heirs. */
static void search(struct gf_joining *joining)
{
    const struct gf_cluster_map *map = &joining->worker->directory->map;
    struct gf_callee callee = {.purpose = GF_PURPOSE_RELAY};

    if (joining->call)
        return;
    if (joining->searches++ % 2 == 0)
        call_next(joining);
    if (joining->call || map->nodes_count == 0)
        return;
    joining->node = (joining->node + 1) % map->nodes_count;
    callee.ip = map->nodes[joining->node].ip;
    callee.port = map->nodes[joining->node].port;
    callee.life = map->nodes[joining->node].life; /* another life still tells its seats */
    if (callee.life != 0)
        joining->call = gf_peer_call_start(joining->worker->peers, &callee, call_done, joining);
}

static void tick_fired(struct gf_timer *timer)
{
    struct gf_joining *joining = gf_container(timer, struct gf_joining, tick);
    struct gf_worker *worker = joining->worker;

    gf_timer_start(worker->core, timer, gf_directory_timeouts_ns(worker, 1) / TICKS_PER_TIMEOUT);
    joining->ticks++;
    if (joining->trust == GF_JOIN_UNRECORDED && joining->ticks > UNRECORDED_TICKS)
        doubt_end(joining);
    if (worker->peers->charter->cluster != 0 && joining->trust == GF_JOIN_TRUSTED) {
        if (worker->core->now_ns < worker->directory->lease_end_ns)
            joining->ticks = 0;
        else if (joining->ticks >= SEARCH_TICKS && joining->ticks % SEARCH_REST_TICKS == 0)
            search(joining);
        return;
    }
    if (joining->ticks % REPORT_TICKS == 0 && joining->why)
        gf_log_line(GF_LOG_NOTICE, "cluster: waiting to join through %s: %s",
                    name_of(worker, joining->place)->text, joining->why);
    call_next(joining);
}

void gf_joining_start(struct gf_worker *worker)
{
    struct gf_joining *joining = gf_alloc(GF_MEMORY_OTHER, sizeof(*joining));

    *joining = (struct gf_joining){.worker = worker,
                                   .place = JOIN_PLACE - 1,
                                   .trust = worker->peers->identity->join_trust,
                                   .tick.fired = tick_fired};
    worker->nodes->joining = joining;
    if (worker->peers->charter->cluster != 0 || worker->peers->charter->seat == GF_NO_SEAT)
        gf_timer_start(worker->core, &joining->tick, 0);
}

void gf_joining_leave(struct gf_worker *worker)
{
    struct gf_joining *joining = worker->nodes->joining;

    gf_timer_stop(worker->core, &joining->tick);
    gf_peer_call_cancel(joining->call);
    joining->call = NULL;
}
