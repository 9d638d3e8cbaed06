/* Calls a node, and waits for the echo of a burst. See probe.h. */
#include "shards/cluster/peers/probe.h"

#include <stdio.h>

#include "core/beacon.h"
#include "shards/cluster/peers/peers.h"
#include "shards/cluster/peers/state.h"
#include "shards/server.h"

#define BURST_SIZE 20480u /* two jumbo frames, so that the echo fills one too */
#define STRICT_ROUNDS 4u
#define SLOW_TIMEOUTS 4u /* an echo that still moves after so long has passed */

/* It has a call or a wire; or neither until the next tick, if a busy node excuses a failed call. */
struct gf_probe {
    struct gf_peers *peers;
    struct gf_probe_order order;
    char ip[GF_ADDRESS_TEXT_MAX];
    uint32_t rounds_left;
    struct gf_peer_call *call;
    struct gf_wire *wire;
    uint64_t id;
    uint64_t sent_ns;
    size_t echoed_size;
    struct gf_timer tick;
};

static void round_start(struct gf_probe *probe);

/* The voters of a map call each other without a life, so any busy node may be the one. */
static bool is_busy(const struct gf_probe *probe)
{
    const struct gf_worker *worker = probe->peers->worker;
    const struct gf_callee *callee = &probe->order.callee;

    if (gf_peers_self_is_busy(worker))
        return true;
    if (probe->peers->seat_rules->cover_all_nodes)
        return gf_peers_is_busy(worker, callee->seat);
    if (callee->life != 0)
        return gf_peers_life_is_busy(worker, callee->life);
    return worker->server->beacon && gf_beacon_hears_any_busy(worker->server->beacon);
}

void gf_probe_cancel(struct gf_probe *probe)
{
    if (!probe)
        return;
    gf_timer_stop(probe->peers->core, &probe->tick);
    gf_peer_call_cancel(probe->call);
    gf_wire_close(probe->wire);
    gf_free(GF_MEMORY_OTHER, probe);
}

static void probe_end(struct gf_probe *probe, struct gf_probe_result result)
{
    struct gf_probe_order order = probe->order;

    gf_probe_cancel(probe);
    order.done(order.owner, &result);
}

static const char *echo_take(void *owner, struct gf_bytes bytes)
{
    struct gf_probe *probe = owner;
    const struct gf_peers *peers = probe->peers;
    bool is_slow = peers->core->now_ns - probe->sent_ns > SLOW_TIMEOUTS * peers->election_ns;

    probe->echoed_size += bytes.size;
    if (probe->echoed_size < BURST_SIZE && !is_slow)
        return NULL;
    gf_wire_close(probe->wire);
    probe->wire = NULL;
    if (is_slow || --probe->rounds_left == 0)
        probe_end(probe, (struct gf_probe_result){.id = probe->id});
    else
        round_start(probe);
    return NULL;
}

static void echo_broken(void *owner, const char *why)
{
    bool has_hung_up = strcmp(why, GF_WIRE_HUNG_UP) == 0;

    probe_end(owner, (struct gf_probe_result){
                         .why = has_hung_up ? why : "small packets pass, but large ones are lost"});
}

static const struct gf_wire_hooks echo_hooks = {.bytes = echo_take, .broken = echo_broken};

static void burst_send(struct gf_probe *probe, struct gf_wire *wire)
{
    static const char ping[GF_PROBE_PING_SIZE] = {GF_PROBE_PING};
    struct gf_chain *out = gf_wire_out(wire);

    probe->wire = wire;
    probe->sent_ns = probe->peers->core->now_ns;
    probe->echoed_size = 0;
    gf_wire_own(wire, &echo_hooks, probe);
    for (size_t size = 0; size < BURST_SIZE; size += sizeof(ping))
        gf_chain_append(out, (struct gf_bytes){.data = ping, .size = sizeof(ping)});
}

static void call_done(void *owner, const struct gf_peer_call_result *result)
{
    struct gf_probe *probe = owner;
    const struct gf_membership *other =
        result->card ? &result->card->membership : result->membership;

    probe->call = NULL;
    probe->id = other ? other->charter.id : 0;
    if (result->wire)
        burst_send(probe, result->wire);
    else if (other || result->is_refused || !is_busy(probe))
        probe_end(probe, (struct gf_probe_result){result->why, probe->id, result->is_refused});
}

static void round_start(struct gf_probe *probe)
{
    GF_ASSERT(!probe->call && !probe->wire && probe->rounds_left > 0);
    probe->call = gf_peer_call_start(probe->peers, &probe->order.callee, call_done, probe);
}

static void tick_fired(struct gf_timer *timer)
{
    struct gf_probe *probe = gf_container(timer, struct gf_probe, tick);

    gf_timer_start(probe->peers->core, timer, probe->peers->tick_ns);
    if (probe->wire)
        gf_wire_tick(probe->wire, probe->peers->patience_ns, is_busy(probe));
    else if (!probe->call)
        round_start(probe);
}

struct gf_probe *gf_probe_start(struct gf_peers *peers, const struct gf_probe_order *order)
{
    struct gf_probe *probe = gf_alloc(GF_MEMORY_OTHER, sizeof(*probe));

    *probe = (struct gf_probe){.peers = peers,
                               .order = *order,
                               .rounds_left = order->is_strict ? STRICT_ROUNDS : 1,
                               .tick.fired = tick_fired};
    if (order->callee.ip) {
        snprintf(probe->ip, sizeof(probe->ip), "%s", order->callee.ip);
        probe->order.callee.ip = probe->ip;
    }
    gf_timer_start(peers->core, &probe->tick, peers->tick_ns);
    round_start(probe);
    return probe;
}
