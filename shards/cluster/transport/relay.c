/* Connects relays, watches them, and ends them. See relay.h. */
#include "shards/cluster/transport/relay.h"

#include <stdio.h>

#include "core/alloc.h"
#include "shards/base/placement/directory.h"
#include "shards/cluster/peers/call.h"
#include "shards/cluster/peers/host.h"
#include "shards/cluster/peers/peers.h"
#include "shards/cluster/peers/probe.h"
#include "shards/cluster/peers/recall.h"
#include "shards/cluster/peers/state.h"
#include "shards/cluster/peers/wire.h"
#include "shards/cluster/transport/state.h"
#include "shards/worker.h"

/* A tick is an election timeout. Ticks are counted, so that a core which has stood still does not
 * take its peers for silent. */
#define PING_TICKS 3u
#define REST_PART 10u /* of an election timeout, between two calls */

_Static_assert(GF_PROBE_PING == GF_RELAY_PING && GF_PROBE_PING_SIZE == GF_RELAY_HEADER_SIZE,
               "a probe sends pings");

static struct gf_relay *relay_of(struct gf_link *link)
{
    return gf_container(link, struct gf_relay, link);
}

static bool peer_is_busy(const struct gf_relay *relay)
{
    return gf_relay_has_streams(relay) ? gf_peers_is_busy(relay->worker, relay->seat)
                                       : gf_peers_life_is_busy(relay->worker, relay->life);
}

/* The owners of circuits may open others meanwhile. Those wait for the next connection. */
static void relay_disconnect(struct gf_relay *relay)
{
    struct gf_relay_table old = {0};

    gf_peer_call_cancel(relay->call);
    gf_wire_close(relay->wire);
    relay->call = NULL;
    relay->wire = NULL;
    relay->header_size = relay->data_left = relay->silent_ticks = 0;
    relay->probed_ns = 0;
    for (uint32_t number = 0; number < relay->served.capacity; number++)
        gf_served_cut(relay, number);
    for (uint32_t number = 0; number < relay->circuits.capacity; number++)
        gf_relay_table_set(&old, number, relay->circuits.items[number]);
    while (gf_list_pop_front(&relay->idle))
        relay->idle_count--;
    for (uint32_t number = 0; number < old.capacity; number++) {
        if (old.items[number] && old.items[number] == relay->circuits.items[number])
            gf_circuit_closed(relay, number, true);
    }
    gf_free(GF_MEMORY_OTHER, (void *)old.items);
    gf_chain_clear(&relay->looped);
}

void gf_relay_destroy(struct gf_relay *relay)
{
    if (!relay)
        return;
    relay->rest_end_ns = UINT64_MAX;
    do
        relay_disconnect(relay);
    while (relay->circuits.count > 0);
    gf_core_defer_cancel(relay->worker->core, &relay->pump);
    gf_core_defer_cancel(relay->worker->core, &relay->deliver);
    gf_list_remove(&relay->link);
    gf_free(GF_MEMORY_OTHER, (void *)relay->circuits.items);
    gf_free(GF_MEMORY_OTHER, (void *)relay->served.items);
    gf_free(GF_MEMORY_OTHER, relay);
}

static void relay_fail(void *owner, const char *why)
{
    struct gf_relay *relay = owner;
    struct gf_worker *worker = relay->worker;

    if (relay->is_accepted) {
        gf_relay_destroy(relay);
        return;
    }
    if (relay->failing_ns == 0 && relay->life != 0 && !relay->is_loop && !relay->is_parting &&
        !worker->relays->has_left)
        gf_incident_log(worker, GF_INCIDENT_PEER, "cluster: the relay to %s:%u has failed: %s",
                        relay->ip, relay->port, why);
    if (relay->failing_ns == 0)
        relay->failing_ns = worker->core->now_ns;
    gf_directory_suspect(worker->directory, relay->life);
    relay->rest_end_ns = worker->core->now_ns + gf_directory_timeouts_ns(worker, 1) / REST_PART;
    relay_disconnect(relay);
}

/* ---- the connection -------------------------------------------------------------------------- */

static const char *wire_bytes(void *owner, struct gf_bytes bytes)
{
    return gf_relay_receive(owner, bytes);
}

static void wire_sent(void *owner)
{
    gf_relay_pump(owner);
}

static const struct gf_wire_hooks wire_hooks = {
    .bytes = wire_bytes,
    .sent = wire_sent,
    .broken = relay_fail,
};

static void wire_take(struct gf_relay *relay, struct gf_wire *wire)
{
    relay->wire = wire;
    gf_wire_own(wire, &wire_hooks, relay);
    relay->failing_ns = 0;
    relay->silent_ticks = 0;
    relay->probed_ns = 0;
}

static void call_done(void *owner, const struct gf_peer_call_result *result)
{
    struct gf_relay *relay = owner;
    struct gf_driver *driver = relay->worker->core->driver;
    struct gf_address local = {0}, remote;
    char own_ip[GF_ADDRESS_TEXT_MAX] = "";

    relay->call = NULL;
    if (result->wire) {
        wire_take(relay, result->wire);
        driver->ops->addresses(driver, relay->wire->socket.handle, &local, &remote);
        gf_host_of(&local, own_ip);
    }
    if (relay->greeted)
        relay->greeted(relay->owner, &(struct gf_relay_news){.why = result->why,
                                                             .membership = result->membership,
                                                             .own_ip = own_ip});
    if (relay->wire)
        gf_relay_pump(relay);
    else
        relay_fail(relay, result->why);
}

static void call_start(struct gf_relay *relay)
{
    struct gf_callee callee = {
        .purpose = GF_PURPOSE_RELAY,
        .core = relay->worker->core->id,
        .seat = relay->seat,
        .ip = gf_relay_has_streams(relay) ? NULL : relay->ip,
        .port = relay->port,
        .life = relay->life,
    };

    GF_ASSERT(!relay->call && !relay->wire);
    relay->call = gf_peer_call_start(relay->worker->peers, &callee, call_done, relay);
}

static void pump_done(struct gf_op *op, int result)
{
    struct gf_relay *relay = gf_container(op, struct gf_relay, pump);

    (void)result; /* always GF_OK */
    if (relay->worker->relays->has_left)
        relay_fail(relay, "this node is stopping");
    else if (relay->circuits.count > GF_RELAY_CIRCUITS_MAX)
        relay_fail(relay, "it has too many circuits");
    else if (relay->wire || relay->is_loop)
        gf_relay_pump(relay);
    else if (!relay->call && !gf_list_empty(&relay->senders))
        call_start(relay);
}

static void deliver_done(struct gf_op *op, int result)
{
    struct gf_relay *relay = gf_container(op, struct gf_relay, deliver);
    struct gf_chain arrived = relay->looped;
    const char *fault = NULL;

    (void)result; /* always GF_OK */
    relay->looped = (struct gf_chain){0};
    gf_chain_seal(&arrived);
    for (const struct gf_chunk *chunk = arrived.first; chunk && !fault; chunk = chunk->next)
        fault = gf_relay_receive(relay, gf_chunk_bytes(chunk));
    gf_chain_clear(&arrived);
    if (fault)
        relay_disconnect(relay);
    gf_relay_pump(relay);
}

static struct gf_relay *relay_create(struct gf_worker *worker, uint64_t life)
{
    struct gf_relay *relay = gf_alloc(GF_MEMORY_OTHER, sizeof(*relay));

    *relay = (struct gf_relay){.worker = worker,
                               .life = life,
                               .seat = GF_NO_SEAT,
                               .pump.done = pump_done,
                               .deliver.done = deliver_done};
    gf_list_init(&relay->senders);
    gf_list_init(&relay->idle);
    gf_list_push_back(&worker->relays->all, &relay->link);
    return relay;
}

struct gf_relay *gf_relay_create(struct gf_worker *worker, const struct gf_relay_address *address)
{
    struct gf_relay *relay = relay_create(worker, 0);

    snprintf(relay->ip, sizeof(relay->ip), "%s", address->ip);
    relay->port = address->port;
    relay->greeted = address->greeted;
    relay->owner = address->owner;
    return relay;
}

static void relay_accept(struct gf_worker *worker, struct gf_wire *wire, uint64_t life)
{
    struct gf_relay *relay = relay_create(worker, life);

    relay->is_accepted = true;
    wire_take(relay, wire);
}

static void seat_accept(struct gf_worker *worker, struct gf_wire *wire, uint32_t seat)
{
    struct gf_relay *relay = relay_create(worker, 0);

    relay->seat = seat;
    relay->is_accepted = true;
    wire_take(relay, wire);
}

/* ---- all of a core --------------------------------------------------------------------------- */

struct gf_relay *gf_relay_to_self(struct gf_worker *worker)
{
    return worker->relays->loop;
}

struct gf_relay *gf_relay_to(struct gf_worker *worker, uint16_t node)
{
    const struct gf_map_node *peer = &worker->directory->map.nodes[node];
    struct gf_relay **relay = &worker->relays->by_node[node];

    if (node == worker->directory->self)
        return worker->relays->loop;
    if (!*relay) {
        *relay =
            gf_relay_create(worker, &(struct gf_relay_address){peer->ip, peer->port, NULL, NULL});
        (*relay)->life = peer->life;
    }
    return *relay;
}

/* With a new link, the seat may have another process, or another address. */
struct gf_relay *gf_relay_to_seat(struct gf_worker *worker, uint32_t seat)
{
    struct gf_relay **relay = &worker->relays->by_seat[seat];
    uint64_t token = worker->peers->contacts[seat].token;

    if (*relay && (*relay)->token != token)
        gf_relay_retire(*relay);
    if (!*relay) {
        *relay = relay_create(worker, 0);
        (*relay)->seat = seat;
        (*relay)->token = token;
    }
    return *relay;
}

void gf_relay_retire(struct gf_relay *relay)
{
    GF_ASSERT(gf_relay_has_streams(relay) && !relay->is_accepted);
    if (!relay->is_parting)
        relay->worker->relays->by_seat[relay->seat] = NULL;
    relay->is_parting = true;
}

void gf_relays_reset(struct gf_worker *worker, uint32_t seat)
{
    struct gf_list *all = &worker->relays->all;

    for (struct gf_link *link = gf_list_peek_front(all); link; link = gf_list_next(all, link)) {
        if (relay_of(link)->seat == seat && !relay_of(link)->is_accepted && relay_of(link)->wire)
            relay_fail(relay_of(link), "its link has ended");
    }
}

bool gf_relay_has_rested(const struct gf_relay *relay, uint64_t since_ns)
{
    return since_ns < relay->rest_end_ns;
}

/* A failure long ago says nothing: the relay has not been used since. */
bool gf_relay_was_overdue(const struct gf_relay *relay, uint64_t since_ns)
{
    return gf_relay_has_rested(relay, since_ns) && relay->failing_ns != 0 &&
           gf_directory_is_overdue(relay->worker, relay->failing_ns);
}

bool gf_relay_is_resting(const struct gf_relay *relay)
{
    return gf_relay_has_rested(relay, relay->worker->core->now_ns);
}

bool gf_relay_is_overdue(const struct gf_relay *relay)
{
    return gf_relay_was_overdue(relay, relay->worker->core->now_ns);
}

/* A handshake that is under way stands for the ping. With streams, only the call's own timer
 * limits the handshake. */
void gf_relay_probe(struct gf_relay *relay)
{
    if (relay->probed_ns != 0 || (!relay->wire && (!relay->call || gf_relay_has_streams(relay))))
        return;
    relay->probed_ns = relay->worker->core->now_ns;
    gf_relay_signal(relay, GF_RELAY_PING, 0);
}

bool gf_relay_is_hung(const struct gf_relay *relay)
{
    const struct gf_worker *worker = relay->worker;

    return relay->probed_ns != 0 &&
           worker->core->now_ns >= relay->probed_ns + gf_directory_timeouts_ns(worker, 1) / 2 &&
           !peer_is_busy(relay);
}

/* A node that stops politely still answers what it was asked, and closes its relays itself. */
static bool has_gone(const struct gf_worker *worker, const struct gf_cluster_map *old,
                     uint64_t life)
{
    uint16_t node = gf_cluster_map_find_life(old, life);

    return node != GF_NO_NODE && !old->nodes[node].is_leaving &&
           gf_cluster_map_find_life(&worker->directory->map, life) == GF_NO_NODE;
}

void gf_relays_follow(struct gf_worker *worker, const struct gf_cluster_map *old)
{
    const struct gf_cluster_map *map = &worker->directory->map;
    struct gf_relays *relays = worker->relays;
    struct gf_list gone;

    gf_list_init(&gone);
    for (uint32_t node = 0; node < old->nodes_count; node++) {
        struct gf_relay *relay = relays->by_node[node];

        if (relay && (node >= map->nodes_count || map->nodes[node].life != relay->life ||
                      strcmp(map->nodes[node].ip, relay->ip) != 0)) {
            relays->by_node[node] = NULL;
            relay->is_parting = old->nodes[node].is_leaving;
            if (relay->is_parting)
                continue;
            gf_list_remove(&relay->link);
            gf_list_push_back(&gone, &relay->link);
        }
    }
    for (struct gf_link *link = gf_list_peek_front(&relays->all), *next; link; link = next) {
        next = gf_list_next(&relays->all, link);
        if (relay_of(link)->is_accepted && has_gone(worker, old, relay_of(link)->life)) {
            gf_list_remove(link);
            gf_list_push_back(&gone, link);
        }
    }
    while (!gf_list_empty(&gone))
        gf_relay_destroy(relay_of(gf_list_peek_front(&gone)));
}

/* A probe will tell whether new connections stall too. */
static void relay_suspect(const struct gf_relay *relay)
{
    if (gf_relay_has_streams(relay))
        gf_recall_soon(relay->worker->peers, relay->seat);
    else
        gf_directory_suspect(relay->worker->directory, relay->life);
}

static void relay_tick(struct gf_relay *relay)
{
    if (relay->is_parting &&
        (gf_relay_has_streams(relay) ? relay->circuits.count == 0 : !relay->wire && !relay->call)) {
        gf_relay_destroy(relay);
        return;
    }
    if (!relay->wire) {
        if (!relay->call && gf_directory_is_overdue(relay->worker, relay->rest_end_ns))
            relay->failing_ns = 0;
        return;
    }
    if (relay->silent_ticks >= PING_TICKS && peer_is_busy(relay))
        relay->silent_ticks--; /* this tick does not count */
    if (relay->silent_ticks >= PING_TICKS + relay->is_accepted || gf_relay_is_hung(relay))
        relay_suspect(relay);
    if (++relay->silent_ticks > GF_SILENCE_TIMEOUTS)
        relay_fail(relay, "it is silent");
    else if (!relay->is_accepted && ++relay->ticks % PING_TICKS == 0)
        gf_relay_signal(relay, GF_RELAY_PING, 0);
}

/* `visit` may destroy the relay that it is given, and make others. */
static void relays_visit(struct gf_relays *relays, void (*visit)(struct gf_relay *relay))
{
    struct gf_list left;
    struct gf_link *link;

    gf_list_init(&left);
    gf_list_splice_back(&left, &relays->all);
    while ((link = gf_list_pop_front(&left))) {
        gf_list_push_back(&relays->all, link);
        visit(relay_of(link));
    }
}

static void tick_fired(struct gf_timer *timer)
{
    struct gf_relays *relays = gf_container(timer, struct gf_relays, tick);

    gf_timer_start(relays->worker->core, timer, gf_directory_timeouts_ns(relays->worker, 1));
    relays_visit(relays, relay_tick);
}

uint32_t gf_relays_count(const struct gf_worker *worker)
{
    const struct gf_list *all = &worker->relays->all;
    uint32_t count = 0;

    for (struct gf_link *link = gf_list_peek_front(all); link; link = gf_list_next(all, link))
        count += relay_of(link)->wire != NULL;
    return count;
}

static void relays_create(struct gf_worker *worker)
{
    struct gf_relays *relays = gf_alloc(GF_MEMORY_OTHER, sizeof(*relays));

    *relays = (struct gf_relays){
        .by_node =
            (struct gf_relay **)gf_alloc_zero(GF_MEMORY_OTHER, GF_NODES_MAX * sizeof(void *)),
        .tick.fired = tick_fired,
        .worker = worker,
    };
    gf_list_init(&relays->all);
    worker->relays = relays;
    relays->loop = relay_create(worker, worker->peers->identity->life);
    relays->loop->is_loop = true;
    gf_timer_start(worker->core, &relays->tick, gf_directory_timeouts_ns(worker, 1));
}

void gf_relays_start(struct gf_worker *worker)
{
    relays_create(worker);
    worker->peers->accept_relay = relay_accept;
}

void gf_relays_start_seats(struct gf_worker *worker)
{
    relays_create(worker);
    worker->peers->accept_seat = seat_accept;
}

static bool serves_streams(const struct gf_relay *relay)
{
    return relay->is_accepted && gf_relay_has_streams(relay);
}

static bool has_sent_all(const struct gf_wire *wire)
{
    return gf_chain_empty(&wire->output.out) && gf_chain_empty(&wire->leaving);
}

bool gf_relays_have_answered(const struct gf_worker *worker)
{
    const struct gf_list *all = &worker->relays->all;

    for (struct gf_link *link = gf_list_peek_front(all); link; link = gf_list_next(all, link)) {
        if (serves_streams(relay_of(link)) && !has_sent_all(relay_of(link)->wire))
            return false;
    }
    return true;
}

/* A reset would drop the replies that the system still holds. */
static void relay_leave(struct gf_relay *relay)
{
    if (serves_streams(relay) && has_sent_all(relay->wire)) {
        gf_wire_finish(relay->wire);
        relay->wire = NULL;
    }
    relay_fail(relay, "this node is stopping");
}

void gf_relays_leave(struct gf_worker *worker)
{
    worker->relays->has_left = true;
    worker->peers->accept_relay = NULL;
    worker->peers->accept_seat = NULL;
    gf_timer_stop(worker->core, &worker->relays->tick);
    relays_visit(worker->relays, relay_leave);
}

bool gf_relays_are_quiet(const struct gf_worker *worker)
{
    const struct gf_list *all = &worker->relays->all;

    for (struct gf_link *link = gf_list_peek_front(all); link; link = gf_list_next(all, link)) {
        if (relay_of(link)->circuits.count > 0)
            return false;
    }
    return worker->relays->has_left;
}

void gf_relays_stop(struct gf_worker *worker)
{
    relays_visit(worker->relays, gf_relay_destroy);
    gf_free(GF_MEMORY_OTHER, (void *)worker->relays->by_node);
    gf_free(GF_MEMORY_OTHER, worker->relays);
    worker->relays = NULL;
}
