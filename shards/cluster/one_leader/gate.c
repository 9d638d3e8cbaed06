/* Follows the node's role, and closes the connections that cannot outlive a change. See gate.h. */
#include "shards/cluster/one_leader/gate.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "shards/cluster/one_leader/place.h"
#include "shards/cluster/one_leader/state.h"
#include "shards/cluster/one_leader/upstream.h"
#include "shards/cluster/transport/relay.h"
#include "shards/execution/clients/conn_log.h"
#include "shards/execution/pubsub/publish.h"
#include "shards/execution/script_store/catalog.h"
#include "shards/execution/scripts/scripts.h"
#include "shards/worker.h"

#define SWEEP_NS 1000000u

static bool may_send(const struct gf_conn *conn)
{
    return conn->state == GF_CONN_OPEN || conn->state == GF_CONN_DRAINING;
}

static void conns_each(struct gf_worker *worker, void (*visit)(struct gf_conn *conn))
{
    for (struct gf_link *link = gf_list_peek_front(&worker->conns); link;
         link = gf_list_next(&worker->conns, link)) {
        struct gf_conn *conn = gf_container(link, struct gf_conn, link);

        if (may_send(conn))
            visit(conn); /* a close frees it in a later turn */
    }
}

static bool conns_any(const struct gf_worker *worker, bool (*test)(const struct gf_conn *conn))
{
    for (struct gf_link *link = gf_list_peek_front(&worker->conns); link;
         link = gf_list_next(&worker->conns, link)) {
        if (test(gf_container(link, struct gf_conn, link)))
            return true;
    }
    return false;
}

/* ---- leaving office ------------------------------------------------------------------------ */

/* It has something on this node that only a leader can serve. */
static bool is_bound(const struct gf_conn *conn)
{
    return gf_fence_has_state(conn) || conn->redirect_target || !gf_place_only_hears_sentinel(conn);
}

/* A running EXEC pins its connection, and needs it open for a complete reply. */
static void close_if_bound(struct gf_conn *conn)
{
    if (!gf_conn_is_open(conn) || !is_bound(conn) || (conn->pins > 0 && !conn->in_waitaof))
        return;
    gf_conn_log(conn, GF_INCIDENT_CLOSED, "closed: the leader changes");
    gf_conn_close(conn, true);
}

static bool is_involved(const struct gf_conn *conn)
{
    if (conn->session.on_sentinel_port && conn->pins == 0 && conn->position == 0)
        return false; /* its output does not speak of data */
    return is_bound(conn) || gf_upstream_local_requests(conn) > 0 || gf_fence_has_output(conn);
}

const struct gf_fence gf_gate_fence = {is_involved, "this node no longer leads"};

/* Repeated, because commands that are under way may still block. */
static void sweep_fired(struct gf_timer *timer)
{
    struct gf_gate *gate = gf_container(timer, struct gf_gate, sweep);

    conns_each(gate->worker, close_if_bound);
    gf_timer_start(gate->worker->core, timer, SWEEP_NS);
}

static void change_role(struct gf_gate *gate, enum gf_role role)
{
    struct gf_worker *worker = gate->worker;

    gate->role = role;
    gf_timer_stop(worker->core, &gate->sweep);
    switch (role) {
    case GF_ROLE_LEADER:
    case GF_ROLE_DEPOSED: /* the tenure has closed the fence */
        break;
    case GF_ROLE_FOLLOWER:
        gf_pause_end(worker); /* held requests go to the new leader */
        gf_pause_apply_settings(worker);
        break;
    case GF_ROLE_YIELDING:
        sweep_fired(&gate->sweep);
        break;
    case GF_ROLE_SUSPENDED:
        gf_fence_close(worker, &gf_gate_fence);
        break;
    }
}

static bool may_use_data(const struct gf_conn *conn)
{
    return is_bound(conn) || (conn->pins > 0 && !conn->in_waitaof);
}

bool gf_gate_is_drained(const struct gf_worker *worker)
{
    return worker->requests_live == worker->gate->placeholders_count &&
           worker->partition_tasks_live == 0 && worker->waiting.alive == 0 &&
           gf_list_empty(&worker->scripts->batches) && !worker->pressure.out &&
           gf_deliveries_quiet(worker) && gf_catalog_is_quiet(worker) &&
           !conns_any(worker, may_use_data);
}

/* ---- tunnels ------------------------------------------------------------------------------- */

static bool is_orphan(const struct gf_conn *conn)
{
    return gf_conn_is_tunnel(conn) && !conn->worker->view.seats[conn->session.tunnel.via].connected;
}

/* A blocked command from a node that has gone would pop an element for nobody. */
static void close_if_blocked_orphan(struct gf_conn *conn)
{
    if ((conn->blocked || conn->in_waitaof) && is_orphan(conn))
        gf_conn_close(conn, true);
}

/* A blocked command must not keep its way through the old leader. This end closes it, because only
 * here is it certain that no element is on its way. */
static void close_if_blocked_detour(struct gf_conn *conn)
{
    if (conn->session.tunnel.hops <= 1)
        return;
    conn->worker->gate->has_detours = true;
    if (conn->blocked)
        gf_conn_close(conn, true);
}

static void tunnels_look(struct gf_gate *gate)
{
    const struct gf_view *view = &gate->worker->view;
    uint32_t connected = 0;

    for (uint32_t seat = 0; seat < view->seats_count; seat++)
        connected |= (uint32_t)view->seats[seat].connected << seat;
    if (gate->connected & ~connected)
        conns_each(gate->worker, close_if_blocked_orphan);
    gate->connected = connected;
    if (gate->has_detours) {
        gate->has_detours = false;
        conns_each(gate->worker, close_if_blocked_detour);
    }
}

/* The clients of these streams have been disconnected, and may send their requests again. So the
 * first ones must not arrive when the network returns. */
static void lost_relays_reset(struct gf_worker *worker)
{
    const struct gf_view *view = &worker->view;

    for (uint32_t seat = 0; seat < view->seats_count; seat++) {
        bool is_cut = view->leader != GF_NO_SEAT &&
                      (view->seats[view->self].status.flags & GF_NODE_CANNOT_CALL << seat);

        if ((!view->seats[seat].connected || is_cut) && seat != view->leader)
            gf_relays_reset(worker, seat);
    }
}

static bool delays_stop(const struct gf_conn *conn)
{
    return may_send(conn) && conn->session.from_peer && !is_orphan(conn);
}

bool gf_gate_may_stop(const struct gf_worker *worker)
{
    return gf_gate_is_overdue(worker, worker->gate->led_ns) ||
           (gf_list_empty(&worker->gate->waiting) && !conns_any(worker, delays_stop));
}

/* ---- spreading ----------------------------------------------------------------------------- */

static bool awaits_leader(const struct gf_conn *conn)
{
    return conn->upstream && conn->upstream->placeholder &&
           !(conn->upstream_state & GF_STATE_BLOCKED);
}

bool gf_gate_holds_requests(const struct gf_worker *worker)
{
    return gf_view_holds_requests(&worker->view) && !conns_any(worker, awaits_leader);
}

/* A Redis that follows this node would get the keys of one node of many. */
static void close_if_for_one_leader(struct gf_conn *conn)
{
    if (!gf_conn_is_open(conn) || !(conn->session.from_peer || conn->session.on_sentinel_port ||
                                    conn->subscriber || conn->exporting))
        return;
    gf_conn_log(conn, GF_INCIDENT_CLOSED, "closed: the cluster spreads");
    gf_conn_close(conn, true);
}

void gf_gate_shut(struct gf_worker *worker)
{
    struct gf_gate *gate = worker->gate;
    struct gf_link *link;

    GF_ASSERT(gate->role == GF_ROLE_FOLLOWER);
    gate->is_shut = true;
    while ((link = gf_list_peek_front(&gate->upstreams)))
        gf_upstream_end(gf_container(link, struct gf_upstream, link));
    conns_each(worker, close_if_for_one_leader);
}

void gf_gate_lift(struct gf_worker *worker)
{
    GF_ASSERT(worker->gate->is_shut);
    worker->attention &= ~(uint32_t)GF_ATTENTION_GATE;
    gf_conn_wake_all(&worker->gate->waiting);
    gf_gate_stop(worker);
}

/* ---- the core's calls ---------------------------------------------------------------------- */

void gf_gate_look(struct gf_worker *worker)
{
    const struct gf_view *view = &worker->view;
    struct gf_gate *gate = worker->gate;
    struct gf_link *link;

    if (view->leader != GF_NO_SEAT || gate->role == GF_ROLE_LEADER ||
        gate->role == GF_ROLE_YIELDING)
        gate->led_ns = worker->core->now_ns;
    if (!gf_gate_lacks_sync(view, view->self))
        gate->sync_ns = worker->core->now_ns;
    gf_access_look(worker);
    if (view->leader == GF_NO_SEAT || !worker->access.is_unconfirmed)
        gate->access_ns = worker->core->now_ns;
    if (view->leader != GF_NO_SEAT) {
        gate->has_old_access = worker->access.is_unconfirmed;
        gate->leader_access = view->seats[view->leader].status.access;
    }
    if (view->role != gate->role)
        change_role(gate, view->role);
    gate->has_loaded |= view->readable || view->role == GF_ROLE_LEADER ||
                        (view->seats[view->self].status.flags & GF_NODE_FULL_MEMORY);
    worker->attention &= ~(uint32_t)GF_ATTENTION_GATE;
    if (view->role != GF_ROLE_LEADER)
        worker->attention |= GF_ATTENTION_GATE;
    tunnels_look(gate);
    for (link = gf_list_peek_front(&gate->upstreams); link;) {
        struct gf_upstream *upstream = gf_container(link, struct gf_upstream, link);

        link = gf_list_next(&gate->upstreams, link);
        gf_upstream_look(upstream);
    }
    lost_relays_reset(worker);
    gf_conn_wake_all(&gate->waiting);
}

void gf_gate_leave(struct gf_conn *conn)
{
    gf_conn_wake(conn);
    if (conn->upstream)
        gf_upstream_look(conn->upstream);
}

bool gf_gate_is_loading(const struct gf_worker *worker)
{
    return gf_loading_is_on(worker) || (worker->gate && !worker->gate->has_loaded);
}

bool gf_gate_is_quiet(const struct gf_worker *worker)
{
    const struct gf_gate *gate = worker->gate;

    return !gate || (gf_list_empty(&gate->upstreams) && gate->closing_count == 0);
}

void gf_gate_start(struct gf_worker *worker)
{
    struct gf_gate *gate = gf_alloc(GF_MEMORY_OTHER, sizeof(*gate));

    *gate = (struct gf_gate){
        .worker = worker,
        .role = GF_ROLE_FOLLOWER,
        .led_ns = worker->core->now_ns,
        .sweep.fired = sweep_fired,
    };
    gf_list_init(&gate->waiting);
    gf_list_init(&gate->upstreams);
    worker->gate = gate;
    worker->attention |= GF_ATTENTION_GATE;
}

void gf_gate_stop(struct gf_worker *worker)
{
    GF_ASSERT(gf_gate_is_quiet(worker));
    gf_timer_stop(worker->core, &worker->gate->sweep);
    gf_router_deinit(&worker->gate->moved);
    gf_free(GF_MEMORY_OTHER, worker->gate);
    worker->gate = NULL;
}
