/* Looks up the founders, and asks them for the charter. See joining.h. */
#include "shards/cluster/ownership/joining.h"

#include <stdio.h>

#include "core/alloc.h"
#include "shards/base/placement/directory.h"
#include "shards/cluster/ownership/state.h"
#include "shards/cluster/peers/forming.h"
#include "shards/cluster/peers/greeting.h"
#include "shards/cluster/peers/host.h"
#include "shards/cluster/peers/state.h"
#include "shards/cluster/peers/wire.h"
#include "shards/server.h"
#include "shards/worker.h"

#define JOIN_SEAT GF_SEATS_MAX /* the address of `join` comes after the founders */
#define TICKS_PER_TIMEOUT 10u
#define REPORT_TICKS 60u

struct gf_joining {
    struct gf_worker *worker;
    char ips[JOIN_SEAT + 1][GF_ADDRESS_TEXT_MAX];
    bool has_used_map[JOIN_SEAT + 1]; /* for the last address */
    uint64_t clusters[GF_SEATS_MAX];  /* that the founders last named */
    uint32_t seat;                    /* that a blank node asks */
    uint32_t ticks;
    const char *why; /* it is still blank */
    struct gf_relay_call *call;
    struct gf_timer tick;
};

static const struct gf_peer_name *name_of(const struct gf_worker *worker, uint32_t seat)
{
    const struct gf_identity *identity = worker->server->identity;

    return seat == JOIN_SEAT ? &identity->join : &identity->membership.list.seats[seat];
}

/* A founder may restart at a new address, which the map has long before the caches of the DNS. A
 * node without a lease may have an old map, and tries the two in turn. NULL: ask the DNS. */
static const char *address_in_map(struct gf_joining *joining, uint32_t seat)
{
    struct gf_worker *worker = joining->worker;
    const struct gf_cluster_map *map = &worker->directory->map;
    uint16_t number = gf_cluster_map_find(map, name_of(worker, seat)->text);

    joining->has_used_map[seat] = !joining->has_used_map[seat] || gf_directory_look(worker);
    return number != GF_NO_NODE && joining->has_used_map[seat] ? map->nodes[number].ip : NULL;
}

const char *gf_joining_address(struct gf_worker *worker, uint32_t seat)
{
    struct gf_joining *joining = worker->nodes->joining;
    struct gf_driver *driver = worker->core->driver;
    const char *host = name_of(worker, seat)->host;
    const char *known;
    char ip[GF_ADDRESS_TEXT_MAX];

    if (!joining)
        return worker->peers->contacts[seat].ip;
    if (gf_host_is_numeric(host))
        return host;
    if ((known = address_in_map(joining, seat)))
        return known;
    if (!driver->ops->look_up || !driver->ops->look_up(driver, host, ip))
        return joining->ips[seat];
    for (uint32_t same = 0; same <= JOIN_SEAT; same++) {
        if (strcmp(name_of(worker, same)->host, host) == 0)
            memcpy(joining->ips[same], ip, sizeof(ip));
    }
    return joining->ips[seat];
}

static void join(const struct gf_joining *joining, const struct gf_membership *membership)
{
    if (atomic_load(&joining->worker->server->stopping) == 0)
        (void)gf_forming_join(joining->worker->peers, membership);
}

void gf_joining_hear(struct gf_worker *worker, uint32_t seat,
                     const struct gf_membership *membership)
{
    const struct gf_membership *own = &worker->server->identity->membership;
    struct gf_joining *joining = worker->nodes->joining;
    uint32_t count = 0;

    if (!joining || !membership || own->copies != 0)
        return;
    joining->clusters[seat] = membership->is_spread ? membership->charter.cluster : 0;
    for (uint32_t i = 0; i < own->list.count; i++)
        count += joining->clusters[i] == joining->clusters[seat];
    if (count > own->list.count / 2 && joining->clusters[seat] != 0 &&
        joining->clusters[seat] != own->charter.cluster)
        join(joining, membership);
}

static void call_done(void *owner, const struct gf_relay_call_result *result)
{
    struct gf_joining *joining = owner;
    const struct gf_membership *membership = result->membership;

    joining->call = NULL;
    gf_wire_close(result->wire);
    if (!membership)
        joining->why = result->why;
    else if (!membership->is_spread)
        joining->why = "it has cluster-leaders one, and cannot grow until CLUSTER SPREAD";
    else if (membership->charter.cluster == 0)
        joining->why = "its cluster has not formed yet";
    else
        join(joining, membership);
}

static void call_next(struct gf_joining *joining)
{
    struct gf_worker *worker = joining->worker;
    struct gf_relay_call_options options = {.done = call_done, .owner = joining};

    do
        joining->seat = (joining->seat + 1) % (JOIN_SEAT + 1);
    while (name_of(worker, joining->seat)->port == 0);
    options.ip = gf_joining_address(worker, joining->seat);
    options.port = name_of(worker, joining->seat)->port;
    joining->call = gf_relay_call_start(worker->peers, &options);
}

static void tick_fired(struct gf_timer *timer)
{
    struct gf_joining *joining = gf_container(timer, struct gf_joining, tick);
    struct gf_worker *worker = joining->worker;

    gf_timer_start(worker->core, timer, gf_directory_timeouts_ns(worker, 1) / TICKS_PER_TIMEOUT);
    if (++joining->ticks % REPORT_TICKS == 0 && joining->why)
        gf_log_line(GF_LOG_NOTICE, "cluster: waiting to join through %s: %s",
                    name_of(worker, joining->seat)->text, joining->why);
    if (!joining->call)
        call_next(joining);
}

void gf_joining_start(struct gf_worker *worker)
{
    struct gf_joining *joining = gf_alloc(GF_MEMORY_OTHER, sizeof(*joining));

    *joining =
        (struct gf_joining){.worker = worker, .seat = JOIN_SEAT - 1, .tick.fired = tick_fired};
    worker->nodes->joining = joining;
    if (worker->peers->charter->cluster == 0)
        gf_timer_start(worker->core, &joining->tick, 0);
}

void gf_joining_leave(struct gf_worker *worker)
{
    struct gf_joining *joining = worker->nodes->joining;

    gf_timer_stop(worker->core, &joining->tick);
    gf_relay_call_cancel(joining->call);
    joining->call = NULL;
}

void gf_joining_stop(struct gf_worker *worker)
{
    gf_free(GF_MEMORY_OTHER, worker->nodes->joining);
}
