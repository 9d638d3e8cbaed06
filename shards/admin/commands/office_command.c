/* FAILOVER, and CLUSTER FAILOVER, FORGET, SPREAD and RECOVER.
 *
 * The office lives on core 0. Each command is an errand: a step that runs there again and again,
 * until it has a result or its time is over. All but RECOVER have been passed to the leader.
 */
#include "shards/admin/commands/office_command.h"

#include "shards/admin/commands/topology.h"
#include "shards/cluster/one_leader/conversion.h"
#include "shards/cluster/one_leader/office.h"
#include "shards/cluster/ownership/map_group.h"
#include "shards/cluster/ownership/map_rebuild.h"
#include "shards/cluster/ownership/map_recovery.h"
#include "shards/cluster/peers/peers.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/dispatch/fanout_command.h"
#include "shards/execution/dispatch/session.h"
#include "shards/server.h"
#include "shards/worker.h"

#define REST_NS 5000000u /* between two steps */
/* In election timeouts: */
#define BEGIN_LIMIT 2u   /* for a follower to become fit, unless FAILOVER has a TIMEOUT */
#define END_LIMIT 10u    /* for a change that has begun */
#define RECOVER_DELAY 6u /* since the start, and since the loss of a leader or a peer */

struct errand {
    struct gf_fanout_command fanout; /* first */
    /* Returns whether the errand is done. Either way it sets `failure` to the answer so far. */
    bool (*step)(struct gf_worker *worker, struct errand *errand);
    const char *failure; /* NULL: OK */
    uint32_t seat;
    bool is_forced;
    bool has_begun; /* until then, a client that disconnects cancels it */
    bool is_done;
    bool is_waiting;                 /* for a fit follower; ABORT ends that */
    uint32_t aborts;                 /* of the server, at the last step */
    uint64_t led_since_ms;           /* when a hand-over began, this node had led since then */
    uint64_t deadline_ms;            /* monotonic */
    char why[GF_CONVERSION_WHY_MAX]; /* room for a failure that names a node */
};

static uint64_t deadline_in(const struct gf_worker *worker, uint32_t timeouts)
{
    return worker->core->now_ns / 1000000u + timeouts * worker->settings.cluster_election_timeout;
}

static void errand_set_waiting(struct errand *errand, bool is_waiting)
{
    if (errand->is_waiting != is_waiting)
        atomic_fetch_add(&errand->fanout.worker->server->failovers_waiting, is_waiting ? 1 : -1);
    errand->is_waiting = is_waiting;
}

static bool spread_watch(struct gf_worker *worker, struct errand *errand);

static void errand_on_core(struct gf_worker *worker, struct gf_fanout_command *fanout)
{
    struct errand *errand = gf_container(fanout, struct errand, fanout);

    if (worker->core->id != 0)
        return;
    if (atomic_load(&worker->server->stopping) != 0 && errand->step != spread_watch) {
        errand->failure = "the node is stopping";
        errand->is_done = true;
        return;
    }
    errand->is_done = errand->step(worker, errand) || deadline_in(worker, 0) >= errand->deadline_ms;
}

static bool errand_again(struct gf_fanout_command *fanout)
{
    const struct errand *errand = gf_container(fanout, struct errand, fanout);

    return !errand->is_done && (errand->has_begun || !gf_fanout_command_is_deserted(fanout));
}

static void errand_answer(struct gf_fanout_command *fanout, struct gf_reply *reply)
{
    const char *failure = gf_container(fanout, struct errand, fanout)->failure;

    if (failure)
        gf_reply_error_explain(reply, GF_MSG_OFFICE_FAILED, fanout->command->name, failure);
    else
        gf_reply_ok(reply);
}

static void errand_deinit(struct gf_fanout_command *fanout)
{
    errand_set_waiting(gf_container(fanout, struct errand, fanout), false);
}

static const struct gf_fanout_command_kind errand_kind = {
    .size = sizeof(struct errand),
    .on_core = errand_on_core,
    .again = errand_again,
    .answer = errand_answer,
    .deinit = errand_deinit,
};

/* A transaction or script would hold its keys, and so block the change that it waits for. */
static void errand_start(struct gf_exec *x, struct errand plan)
{
    struct errand *errand;

    if (gf_session_of(x)->queued) {
        gf_reply_error(x->reply, GF_MSG_NOT_IN_MULTI);
        return;
    }
    errand = gf_container(gf_fanout_command_create(x, &errand_kind), struct errand, fanout);
    errand->step = plan.step;
    errand->seat = plan.seat;
    errand->is_forced = plan.is_forced;
    errand->deadline_ms = plan.deadline_ms;
    errand->fanout.rest_ns = REST_NS;
    gf_fanout_command_mark_waiting(&errand->fanout);
    gf_fanout_command_start(&errand->fanout);
}

static bool errand_end(struct errand *errand, const char *failure)
{
    errand->failure = failure;
    return true;
}

static uint32_t seat_at(const struct gf_view *view, struct gf_bytes host, int64_t port)
{
    for (uint32_t seat = 0; seat < view->seats_count && host.size > 0; seat++) {
        const struct gf_seat_view *node = &view->seats[seat];

        if (node->port == port && (gf_bytes_is(host, node->host) || gf_bytes_is(host, node->ip) ||
                                   gf_bytes_is(host, node->announced)))
            return seat;
    }
    return GF_NO_SEAT;
}

/* ---- FAILOVER ------------------------------------------------------------------------------ */

static bool hand_over_watch(struct gf_worker *worker, struct errand *errand)
{
    const struct gf_view *view = &worker->view;

    if (view->leader == GF_NO_SEAT || view->leader_since_ms == errand->led_since_ms)
        return false;
    if (view->leader == view->self)
        return errand_end(errand, "the leader has kept its office; see its log");
    if (errand->seat != GF_NO_SEAT && view->leader != errand->seat)
        return errand_end(errand, "another node was elected");
    return errand_end(errand, NULL);
}

static bool hand_over_begin(struct gf_worker *worker, struct errand *errand)
{
    uint32_t aborts = atomic_load(&worker->server->failover_aborts);

    if (errand->is_waiting && errand->aborts != aborts)
        return errand_end(errand, "it was aborted");
    errand->aborts = aborts;
    if (worker->view.role != GF_ROLE_LEADER)
        return errand_end(errand, "the leader is already changing");
    if (errand->seat != GF_NO_SEAT && gf_view_is_witness(&worker->view, errand->seat))
        return errand_end(errand, "that node is a witness: it holds no keys, and cannot lead");
    errand_set_waiting(errand, !gf_office_hand_over(worker, errand->seat));
    if (errand->is_waiting) {
        errand->failure = errand->seat == GF_NO_SEAT ? "no follower is fit to lead"
                                                     : "that follower is not fit to lead";
        return false;
    }
    errand->step = hand_over_watch;
    errand->has_begun = true;
    errand->failure = "it has begun, but there is no new leader yet";
    errand->led_since_ms = worker->view.leader_since_ms;
    errand->deadline_ms = deadline_in(worker, END_LIMIT);
    return false;
}

static void hand_over(struct gf_exec *x, uint32_t seat, uint64_t timeout_ms)
{
    uint64_t deadline_ms =
        deadline_in(gf_session_of(x)->worker, timeout_ms > 0 ? 0 : BEGIN_LIMIT) + timeout_ms;

    errand_start(
        x, (struct errand){.step = hand_over_begin, .seat = seat, .deadline_ms = deadline_ms});
}

void gf_failover_to_any(struct gf_exec *x)
{
    hand_over(x, GF_NO_SEAT, 0);
}

static bool abort_waiting(struct gf_worker *worker, struct errand *errand)
{
    if (atomic_load(&worker->server->failovers_waiting) == 0)
        return errand_end(errand, "it is too late to abort");
    atomic_fetch_add(&worker->server->failover_aborts, 1);
    return errand_end(errand, NULL);
}

/* A hand-over that has begun holds back all commands, so only the wait for it can be aborted. */
static void failover_abort(struct gf_exec *x)
{
    if (atomic_load(&gf_session_of(x)->worker->server->failovers_waiting) == 0)
        gf_reply_error(x->reply, GF_MSG_NO_FAILOVER);
    else
        errand_start(x, (struct errand){.step = abort_waiting});
}

/* FORCE changes nothing: a follower that lacks entries must not lead. */
static void failover(struct gf_exec *x)
{
    const struct gf_view *view = &gf_session_of(x)->worker->view;
    struct gf_args *args = x->args;
    uint32_t seat = GF_NO_SEAT;
    int64_t timeout_ms = 0;
    bool has_target = false;

    if (args->count == 2 && gf_args_skip_if(args, "ABORT")) {
        failover_abort(x);
        return;
    }
    for (;;) {
        if (!has_target && gf_args_skip_if(args, "TO")) {
            struct gf_bytes host = gf_args_next(args);

            seat = seat_at(view, host, gf_args_next_i64(args));
            has_target = true;
        } else if (timeout_ms == 0 && gf_args_skip_if(args, "TIMEOUT")) {
            timeout_ms = gf_args_next_range(args, 1, INT64_MAX, GF_MSG_FAILOVER_TIMEOUT);
        } else if (!gf_args_skip_if(args, "FORCE")) {
            break;
        }
    }
    if (!gf_args_finish(args, x->reply))
        return;
    if (!gf_view_is_cluster(view))
        gf_reply_error(x->reply, GF_MSG_FAILOVER_ALONE);
    else if (has_target && (seat == GF_NO_SEAT || seat == view->self))
        gf_reply_error(x->reply, GF_MSG_FAILOVER_TARGET);
    else
        hand_over(x, seat, (uint64_t)timeout_ms);
}

void gf_cluster_failover_run(struct gf_exec *x)
{
    const struct gf_conn *conn = gf_session_of(x)->conn;

    x->args->index = 2;
    if (!gf_args_skip_if(x->args, "FORCE"))
        gf_args_skip_if(x->args, "TAKEOVER");
    if (!gf_args_finish(x->args, x->reply))
        return;
    if (gf_conn_is_tunnel(conn) && conn->session.tunnel.origin != conn->worker->view.self)
        hand_over(x, conn->session.tunnel.origin, 0);
    else
        gf_reply_error(x->reply, GF_MSG_FAILOVER_ON_MASTER);
}

/* ---- CLUSTER FORGET ------------------------------------------------------------------------ */

static bool forget_watch(struct gf_worker *worker, struct errand *errand)
{
    return !(worker->view.voters & (1u << errand->seat)) && errand_end(errand, NULL);
}

static bool forget_begin(struct gf_worker *worker, struct errand *errand)
{
    if (worker->view.seats[errand->seat].connected)
        return errand_end(errand, "that node is connected; stop it first");
    if ((worker->view.voters & (1u << errand->seat)) &&
        __builtin_popcount(worker->view.voters) <= 2)
        return errand_end(errand, "only one node would keep its vote");
    if (!gf_office_forget(worker, errand->seat))
        return errand_end(errand, "the leader is changing");
    errand->step = forget_watch;
    errand->has_begun = true;
    errand->failure = "it has begun, but the node still has its vote";
    return false;
}

/* By id, or as host:port: without cluster-enabled, there is no CLUSTER NODES to tell the ids. */
static uint32_t seat_named(struct gf_conn *conn, struct gf_bytes name)
{
    size_t port_at = name.size;
    const struct gf_topology_node *node;
    struct gf_topology topology;
    uint32_t seat;
    int64_t port;

    while (port_at > 0 && name.data[port_at - 1] != ':')
        port_at--;
    if (port_at > 0 &&
        gf_bytes_parse_i64((struct gf_bytes){name.data + port_at, name.size - port_at}, &port))
        return seat_at(&conn->worker->view, (struct gf_bytes){name.data, port_at - 1}, port);
    gf_topology_init(&topology, conn);
    node = gf_topology_find(&topology, name);
    seat = node ? node->seat : GF_NO_SEAT;
    gf_topology_deinit(&topology);
    return seat;
}

void gf_cluster_forget_run(struct gf_exec *x)
{
    struct gf_conn *conn = gf_session_of(x)->conn;
    uint32_t seat = seat_named(conn, x->args->words[2]);

    if (seat == GF_NO_SEAT)
        gf_reply_error_format(x->reply, GF_MSG_CLUSTER_NODE, x->args->words[2], GF_BYTES(""));
    else
        errand_start(x, (struct errand){.step = forget_begin,
                                        .seat = seat,
                                        .deadline_ms = deadline_in(conn->worker, END_LIMIT)});
}

/* ---- CLUSTER SPREAD ------------------------------------------------------------------------ */

/* A node that stops leaves the outcome to the others. */
static bool spread_watch(struct gf_worker *worker, struct errand *errand)
{
    const struct gf_view *view = &worker->view;

    if (gf_conversion_is_prepared(worker))
        return errand_end(errand, NULL);
    if (view->leader != GF_NO_SEAT && view->leader_since_ms != errand->led_since_ms)
        return errand_end(errand, "it was given up, and nothing has changed; see the leader's log");
    return atomic_load(&worker->server->stopping) != 0;
}

static bool spread_begin(struct gf_worker *worker, struct errand *errand)
{
    errand->failure = errand->why;
    if (!gf_conversion_is_possible(worker, &worker->view, errand->why))
        return false;
    if (worker->view.role != GF_ROLE_LEADER || !gf_office_spread(worker))
        return errand_end(errand, "the leader is changing");
    errand->step = spread_watch;
    errand->has_begun = true;
    errand->failure = "it has begun, but the outcome is not known yet; ask again";
    errand->led_since_ms = worker->view.leader_since_ms;
    errand->deadline_ms = deadline_in(worker, END_LIMIT);
    return false;
}

void gf_cluster_spread_run(struct gf_exec *x)
{
    const struct gf_worker *worker = gf_session_of(x)->worker;

    errand_start(
        x, (struct errand){.step = spread_begin, .deadline_ms = deadline_in(worker, BEGIN_LIMIT)});
}

/* ---- CLUSTER FORM ---------------------------------------------------------------------------- */

static bool form(struct gf_worker *worker, struct errand *errand)
{
    return errand_end(errand,
                      worker->layout.has_peers ? gf_peers_form(worker) : "this node has no peers");
}

void gf_cluster_form_run(struct gf_exec *x)
{
    errand_start(x, (struct errand){.step = form});
}

/* ---- CLUSTER RECOVER ----------------------------------------------------------------------- */

/* For a moment, a node still names a leader to which it has lost its link. */
static bool knows_candidate(const struct gf_view *view, uint32_t seat)
{
    uint32_t first = view->seats[seat].status.first_leader;

    return first != GF_NO_SEAT && first != view->self &&
           (first == seat || (view->seats[seat].links >> first & 1));
}

/* A node that was forgotten while it was down still says that it votes. And if a leader died in the
 * middle of FORGET, some groups may elect a leader while others cannot. The node with the newest
 * log of such a group has no quorum, so there is always a node that accepts. */
static const char *why_not_recover(const struct gf_view *view, bool is_forced)
{
    uint32_t flags = view->seats[view->self].status.flags;
    bool has_candidate = false;
    uint32_t voters = 0;

    for (uint32_t seat = 0; seat < view->seats_count; seat++) {
        const struct gf_node_status *status = &view->seats[seat].status;

        if (view->seats[seat].is_rival)
            return "another node has recovered already; this node can join it with an empty "
                   "directory, but keep a copy: writes that only this node has are then LOST";
        if (!view->seats[seat].connected)
            continue;
        if (status->flags & GF_NODE_LEADS)
            return "the cluster has a leader";
        has_candidate |= knows_candidate(view, seat);
        voters += (status->flags & GF_NODE_VOTES) != 0;
    }
    if (view->has_quorum && (has_candidate || voters > view->seats_count / 2 ||
                             view->seats[view->self].status.first_leader == view->self))
        return "a majority of the nodes is connected; if they elect no leader, ask another of them";
    if (has_candidate && !is_forced)
        return "another node is about to lead; if it never does, FORCE goes on without it";
    if (flags & GF_NODE_INCOMPLETE)
        return "the log of this node is incomplete, or has not been read yet";
    if (flags & GF_NODE_WITNESS)
        return "this node is a witness; restart it with --cluster-witness no, and try again";
    if (flags & GF_NODE_BROKEN)
        return "this node cannot apply its log";
    if (!(flags & GF_NODE_VOTES) && !is_forced)
        return "this node was still catching up, and may lack most of the data; FORCE accepts that";
    return NULL;
}

/* A peer that has just gone may be restarting as the founder of a new cluster. */
static uint64_t last_loss_ms(const struct gf_view *view)
{
    uint64_t last_ms = view->leader_since_ms;

    for (uint32_t seat = 0; seat < view->seats_count; seat++) {
        if (!view->seats[seat].connected && view->seats[seat].since_ms > last_ms)
            last_ms = view->seats[seat].since_ms;
    }
    return last_ms;
}

static bool recover(struct gf_worker *worker, struct errand *errand)
{
    uint64_t delay_ms = RECOVER_DELAY * worker->settings.cluster_election_timeout;
    const char *why = why_not_recover(&worker->view, errand->is_forced);

    if (why)
        return errand_end(errand, why);
    errand->failure = "the other nodes may still answer";
    if (gf_core_now_ms(worker->core) < last_loss_ms(&worker->view) + delay_ms)
        return false;
    gf_peers_secede(worker);
    return errand_end(errand, atomic_load(&worker->server->restarts)
                                  ? NULL
                                  : "the data directory cannot be written; see the log");
}

static bool map_recovery_watch(struct gf_worker *worker, struct errand *errand)
{
    return !gf_topology_is_down(worker) && errand_end(errand, NULL);
}

/* The operator says that the founders are gone by now. Their last leases must still run out. */
static bool map_recover(struct gf_worker *worker, struct errand *errand)
{
    const char *why = gf_map_recovery_why_not(worker);

    if (why)
        return errand_end(errand, why);
    errand->failure = "the other founders may still answer";
    if (deadline_in(worker, END_LIMIT - RECOVER_DELAY) < errand->deadline_ms ||
        !gf_map_recovery_begin(worker))
        return false;
    errand->step = map_recovery_watch;
    errand->has_begun = true;
    errand->failure = "it has begun, but the node has no lease yet";
    errand->deadline_ms = deadline_in(worker, END_LIMIT);
    return false;
}

/* The answer cannot wait for a lease: that comes with the loss of this node's partitions, which
 * closes its waiting clients. */
static bool map_rebuild_watch(struct gf_worker *worker, struct errand *errand)
{
    return gf_map_group_leader(worker) != GF_NO_SEAT && errand_end(errand, NULL);
}

static bool map_rebuild(struct gf_worker *worker, struct errand *errand)
{
    const char *why = gf_map_rebuild_why_not(worker);

    if (why)
        return errand_end(errand, why);
    gf_map_rebuild_begin(worker);
    errand->step = map_rebuild_watch;
    errand->has_begun = true;
    errand->failure = "it has begun, but the map has no leader yet";
    return false;
}

/* Reads the words with which each CLUSTER RECOVER begins. */
static struct errand recover_plan(struct gf_exec *x)
{
    x->args->index = 2;
    if (!gf_args_skip_if(x->args, "ACCEPT-DATA-LOSS"))
        gf_args_fail(x->args, GF_MSG_SYNTAX);
    return (struct errand){.is_forced = gf_args_skip_if(x->args, "FORCE"),
                           .deadline_ms = deadline_in(gf_session_of(x)->worker, END_LIMIT)};
}

/* For partitions, routing/admin_request.c goes on. A cache has only its map to recover. */
void gf_cluster_recover_spread_run(struct gf_exec *x)
{
    const struct gf_worker *worker = gf_session_of(x)->worker;
    uint32_t count = worker->server->router.partitions_count;
    struct errand plan = recover_plan(x);
    bool is_map = plan.is_forced || gf_args_skip_if(x->args, "MAP") || !worker->layout.has_copies;

    if (!is_map && gf_args_skip_if(x->args, "PARTITION"))
        (void)gf_args_next_range(x->args, 0, count - 1, GF_MSG_OUT_OF_RANGE);
    if (!gf_args_finish(x->args, x->reply))
        return;
    plan.step = plan.is_forced ? map_rebuild : map_recover;
    if (is_map)
        errand_start(x, plan);
    else
        gf_reply_ok(x->reply);
}

void gf_cluster_recover_run(struct gf_exec *x)
{
    struct errand plan = recover_plan(x);

    plan.step = recover;
    if (gf_args_finish(x->args, x->reply))
        errand_start(x, plan);
}

/* clang-format off */
static const struct gf_command commands[] = {
    {
        .name = "FAILOVER", .run = failover, .arity = -1,
        .flags = GF_HOME | GF_ADMIN | GF_NOSCRIPT | GF_STALE_OK,
        .since = "6.2.0", .group = "server", .complexity = "O(1)",
        .summary = "Makes a follower the leader, and answers when it leads.",
        GF_ARGS({.name = "target", .type = GF_ARG_BLOCK, .token = "TO", .flags = GF_ARG_OPTIONAL,
                 GF_ARGS({.name = "host", .type = GF_ARG_STRING},
                         {.name = "port", .type = GF_ARG_INTEGER},
                         {.name = "force", .type = GF_ARG_TOKEN, .token = "FORCE",
                          .flags = GF_ARG_OPTIONAL})},
                {.name = "abort", .type = GF_ARG_TOKEN, .token = "ABORT",
                 .flags = GF_ARG_OPTIONAL},
                {.name = "milliseconds", .type = GF_ARG_INTEGER, .token = "TIMEOUT",
                 .flags = GF_ARG_OPTIONAL}),
    },
};
/* clang-format on */

const struct gf_module gf_office_module = {
    .abi = GF_MODULE_ABI,
    .name = "office",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
