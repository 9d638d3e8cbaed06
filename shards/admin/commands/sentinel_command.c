/* SENTINEL: each node of a cluster answers as a Sentinel that watches one master, its leader.
 *
 * On a single node, admission treats the command as unknown. one_leader/sentinel_events.h has the
 * messages that clients subscribe to.
 *
 * A client is told the other Sentinels by the kind of port that it uses: their main ports, or their
 * sentinel-ports.
 */
#include "shards/admin/commands/sentinel_command.h"

#include <stdio.h>

#include "modules/command/command.h"
#include "modules/trait.h"
#include "protocol/version.h"
#include "shards/admin/commands/info.h"
#include "shards/admin/commands/office_command.h"
#include "shards/admin/commands/reply_field.h"
#include "shards/admin/commands/topology.h"
#include "shards/execution/dispatch/session.h"
#include "shards/server.h"
#include "shards/worker.h"

#define COMMON_FIELDS 6u

static void reply_number(struct gf_reply *reply, const char *name, uint64_t value)
{
    gf_reply_bulk_text(reply, name);
    gf_reply_bulk_int(reply, (int64_t)value);
}

static bool has_our_name(struct gf_exec *x)
{
    const char *name = gf_session_of(x)->worker->settings.sentinel_master_name;

    return gf_bytes_equal(x->args->words[2], gf_bytes_of(name));
}

/* Whether the third word names a master that this node knows; if not, that is answered. */
static bool knows_master(struct gf_exec *x)
{
    if (!has_our_name(x))
        gf_reply_error(x->reply, GF_MSG_NO_SUCH_MASTER);
    else if (gf_session_of(x)->worker->view.last_leader == GF_NO_SEAT)
        gf_reply_error(x->reply, GF_MSG_LOADING);
    else
        return true;
    return false;
}

/* A bit for each seat. */
static uint32_t others_of(const struct gf_view *view, uint32_t except)
{
    uint32_t seats = 0;

    for (uint32_t seat = 0; seat < view->seats_count; seat++)
        seats |= (uint32_t)(seat != except && gf_topology_lists(view, seat)) << seat;
    return seats;
}

static uint32_t nodes_count(const struct gf_view *view)
{
    return (uint32_t)__builtin_popcount(others_of(view, GF_NO_SEAT));
}

/* A witness is a Sentinel, but no replica. */
static uint32_t replicas_of(const struct gf_view *view)
{
    return others_of(view, view->last_leader) & ~gf_view_witnesses(view);
}

static uint32_t other_sentinels(const struct gf_view *view, bool on_sentinel_port)
{
    uint32_t seats = others_of(view, view->self);

    for (uint32_t seat = 0; seat < view->seats_count && on_sentinel_port; seat++) {
        if (view->seats[seat].status.sentinel_port == 0)
            seats &= ~(1u << seat);
    }
    return seats;
}

static bool is_on_sentinel_port(struct gf_exec *x)
{
    return gf_session_of(x)->conn->session.on_sentinel_port;
}

struct instance {
    uint32_t seat;
    uint16_t port;
    const char *name; /* NULL: its address */
    const char *flags;
};

static void reply_common(struct gf_exec *x, struct instance instance)
{
    const struct gf_worker *worker = gf_session_of(x)->worker;
    const char *host = gf_cluster_seat_host(worker, instance.seat).endpoint;
    char address[GF_NODE_NAME_MAX + sizeof(":65535")];
    char id[GF_NODE_ID_SIZE + 1];

    snprintf(address, sizeof(address), "%s:%u", host, instance.port);
    gf_topology_id(worker->server, instance.seat, 0, id);
    gf_reply_field_text(x->reply, "name", instance.name ? instance.name : address);
    gf_reply_field_text(x->reply, "ip", host);
    reply_number(x->reply, "port", instance.port);
    gf_reply_field_text(x->reply, "runid", id);
    gf_reply_field_text(x->reply, "flags", instance.flags);
    reply_number(x->reply, "down-after-milliseconds", worker->settings.cluster_election_timeout);
}

static void reply_master(struct gf_exec *x)
{
    const struct gf_worker *worker = gf_session_of(x)->worker;
    const struct gf_view *view = &worker->view;
    uint32_t sentinels = other_sentinels(view, is_on_sentinel_port(x));
    struct instance master = {
        .seat = view->last_leader,
        .port = gf_seat_port(&view->seats[view->last_leader]),
        .name = worker->settings.sentinel_master_name,
        .flags = gf_topology_is_down(worker) ? "s_down,o_down,master" : "master",
    };

    gf_reply_map(x->reply, COMMON_FIELDS + 5);
    reply_common(x, master);
    gf_reply_field_text(x->reply, "role-reported", "master");
    reply_number(x->reply, "config-epoch", view->seats[view->last_leader].status.term);
    reply_number(x->reply, "num-slaves", (uint64_t)__builtin_popcount(replicas_of(view)));
    reply_number(x->reply, "num-other-sentinels", (uint64_t)__builtin_popcount(sentinels));
    reply_number(x->reply, "quorum", nodes_count(view) / 2 + 1);
}

static void reply_replica(struct gf_exec *x, uint32_t seat)
{
    const struct gf_worker *worker = gf_session_of(x)->worker;
    const struct gf_view *view = &worker->view;
    const struct gf_seat_view *node = &view->seats[seat];
    const char *flags = node->status.flags & GF_NODE_LOADING ? "s_down,slave" : "slave";
    bool is_linked = node->connected && node->status.first_leader != GF_NO_SEAT;
    struct instance replica = {
        .seat = seat,
        .port = gf_seat_port(node),
        .flags = node->connected ? flags : "s_down,slave,disconnected",
    };

    gf_reply_map(x->reply, COMMON_FIELDS + 6);
    reply_common(x, replica);
    gf_reply_field_text(x->reply, "role-reported", "slave");
    gf_reply_field_text(x->reply, "master-link-status", is_linked ? "ok" : "err");
    gf_reply_field_text(x->reply, "master-host",
                        gf_cluster_seat_host(worker, view->last_leader).endpoint);
    reply_number(x->reply, "master-port", gf_seat_port(&view->seats[view->last_leader]));
    reply_number(x->reply, "slave-priority", worker->settings.replica_priority);
    reply_number(x->reply, "slave-repl-offset", node->status.offset);
}

static void reply_sentinel(struct gf_exec *x, uint32_t seat)
{
    const struct gf_seat_view *node = &gf_session_of(x)->worker->view.seats[seat];
    struct instance sentinel = {
        .seat = seat,
        .port = is_on_sentinel_port(x) ? node->status.sentinel_port : gf_seat_port(node),
        .flags = node->connected ? "sentinel" : "s_down,sentinel,disconnected",
    };

    gf_reply_map(x->reply, COMMON_FIELDS);
    reply_common(x, sentinel);
}

static void reply_seats(struct gf_exec *x, uint32_t seats,
                        void (*reply_one)(struct gf_exec *x, uint32_t seat))
{
    gf_reply_array(x->reply, (uint64_t)__builtin_popcount(seats));
    for (; seats != 0; seats &= seats - 1)
        reply_one(x, (uint32_t)__builtin_ctz(seats));
}

/* During an election it names the last leader, as Sentinel does. After a null, ioredis would keep
 * asking, and it gives up for good if +switch-master arrives while it does. */
static void master_address(struct gf_exec *x)
{
    const struct gf_worker *worker = gf_session_of(x)->worker;
    uint32_t seat = worker->view.last_leader;

    if (!has_our_name(x) || seat == GF_NO_SEAT) {
        gf_reply_null_array(x->reply);
        return;
    }
    gf_reply_array(x->reply, 2);
    gf_reply_bulk_text(x->reply, gf_cluster_seat_host(worker, seat).endpoint);
    gf_reply_bulk_int(x->reply, gf_seat_port(&worker->view.seats[seat]));
}

static void master(struct gf_exec *x)
{
    if (knows_master(x))
        reply_master(x);
}

static void masters(struct gf_exec *x)
{
    bool is_known = gf_session_of(x)->worker->view.last_leader != GF_NO_SEAT;

    gf_reply_array(x->reply, is_known);
    if (is_known)
        reply_master(x);
}

static void replicas(struct gf_exec *x)
{
    const struct gf_view *view = &gf_session_of(x)->worker->view;

    if (knows_master(x))
        reply_seats(x, replicas_of(view), reply_replica);
}

static void sentinels(struct gf_exec *x)
{
    const struct gf_view *view = &gf_session_of(x)->worker->view;

    if (knows_master(x))
        reply_seats(x, other_sentinels(view, is_on_sentinel_port(x)), reply_sentinel);
}

static void check_quorum(struct gf_exec *x)
{
    const struct gf_view *view = &gf_session_of(x)->worker->view;
    uint32_t usable = 0;
    char text[128];

    if (!knows_master(x))
        return;
    for (uint32_t seat = 0; seat < view->seats_count; seat++)
        usable += view->seats[seat].connected && (view->voters & (1u << seat));
    if (usable <= nodes_count(view) / 2) {
        gf_reply_error_format(x->reply, GF_MSG_NO_QUORUM, gf_bytes_of_u64(text, usable),
                              GF_BYTES(""));
        return;
    }
    snprintf(text, sizeof(text),
             "OK %u usable Sentinels. Quorum and failover authorization can be reached", usable);
    gf_reply_status(x->reply, gf_bytes_of(text));
}

static void my_id(struct gf_exec *x)
{
    const struct gf_worker *worker = gf_session_of(x)->worker;
    char id[GF_NODE_ID_SIZE + 1];

    gf_topology_id(worker->server, worker->view.self, 0, id);
    gf_reply_bulk_text(x->reply, id);
}

static void failover(struct gf_exec *x)
{
    if (knows_master(x))
        gf_failover_to_any(x);
}

/* ---- ROLE and INFO ------------------------------------------------------------------------- */

void gf_sentinel_role(struct gf_exec *x)
{
    gf_reply_array(x->reply, 2);
    gf_reply_bulk_text(x->reply, "sentinel");
    gf_reply_array(x->reply, 1);
    gf_reply_bulk_text(x->reply, gf_session_of(x)->worker->settings.sentinel_master_name);
}

/* It leaves out paths and figures, because the port may have no password. */
void gf_sentinel_info_server(const struct gf_worker *worker, struct gf_buf *text)
{
    gf_info_line(text, "redis_version:" GF_REDIS_VERSION);
    gf_info_line(text, "server_name:go-fish");
    gf_info_line(text, "gofish_version:" GOFISH_VERSION);
    gf_info_line(text, "redis_mode:sentinel");
    gf_info_line(text, "run_id:%s", worker->server->run_id);
    gf_info_number(text, "tcp_port", worker->settings.sentinel_port);
    gf_info_number(text, "uptime_in_seconds",
                   (worker->core->now_ns - worker->server->started_ns) / 1000000000u);
}

void gf_sentinel_info(const struct gf_worker *worker, struct gf_buf *text)
{
    const struct gf_view *view = &worker->view;
    uint32_t leader = view->last_leader;

    gf_info_number(text, "sentinel_masters", leader != GF_NO_SEAT);
    GF_INFO_ZEROS(text, "sentinel_tilt", "sentinel_running_scripts",
                  "sentinel_scripts_queue_length");
    if (leader == GF_NO_SEAT)
        return;
    gf_info_line(
        text, "master0:name=%s,status=%s,address=%s:%u,slaves=%d,sentinels=%d",
        worker->settings.sentinel_master_name, gf_topology_is_down(worker) ? "odown" : "ok",
        gf_cluster_seat_host(worker, leader).endpoint, gf_seat_port(&view->seats[leader]),
        __builtin_popcount(replicas_of(view)), __builtin_popcount(other_sentinels(view, true)) + 1);
}

/* clang-format off */
#define ROW \
    .flags = GF_HOME | GF_ADMIN | GF_NOSCRIPT | GF_LOADING_OK | GF_STALE_OK, \
    .group = "sentinel", .complexity = "O(1)"
#define ROW_WITH_NAME ROW, .arity = 3, GF_ARGS({.name = "master-name", .type = GF_ARG_STRING})

static const struct gf_command subcommands[] = {
    {
        .name = "GET-MASTER-ADDR-BY-NAME", .run = master_address, ROW_WITH_NAME,
        .since = "2.8.4", .summary = "The host and port of the leader, or of the last one.",
    },
    {
        .name = "MASTER", .run = master, ROW_WITH_NAME,
        .since = "2.8.4", .summary = "The state of the leader.",
    },
    {
        .name = "MASTERS", .run = masters, ROW, .arity = 2,
        .since = "2.8.4", .summary = "The state of the leader, as a list of one.",
    },
    {
        .name = "REPLICAS", .run = replicas, ROW_WITH_NAME,
        .since = "5.0.0", .summary = "The state of each follower.",
    },
    {
        .name = "SLAVES", .run = replicas, ROW_WITH_NAME,
        .since = "2.8.0", .summary = "The state of each follower.",
        .deprecated_since = "5.0.0", .replaced_by = "`SENTINEL REPLICAS`",
    },
    {
        .name = "SENTINELS", .run = sentinels, ROW_WITH_NAME,
        .since = "2.8.4", .summary = "The other nodes, as Sentinels.",
    },
    {
        .name = "CKQUORUM", .run = check_quorum, ROW_WITH_NAME,
        .since = "2.8.4", .summary = "Whether this node reaches a majority of the voters.",
    },
    {
        .name = "MYID", .run = my_id, ROW, .arity = 2,
        .since = "6.2.0", .summary = "The id of this node.",
    },
    {
        .name = "FAILOVER", .run = failover, ROW_WITH_NAME,
        .traits = GF_MOVES_LEADER,
        .since = "2.8.4", .summary = "Makes a follower the leader, and answers when it leads.",
    },
    GF_HELP_ROW("6.2.0", "sentinel"),
};

static const struct gf_command commands[] = {
    {
        .name = "SENTINEL", .arity = -2,
        .since = "2.8.4", .group = "sentinel", .complexity = "As the subcommand's.",
        .summary = "In a cluster: what clients ask a Sentinel.",
        .subcommands = subcommands, .subcommands_count = GF_COUNT(subcommands),
    },
};
/* clang-format on */

const struct gf_module gf_sentinel_module = {
    .abi = GF_MODULE_ABI,
    .name = "sentinel",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
