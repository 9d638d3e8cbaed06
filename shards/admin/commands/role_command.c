/* Who leads and who follows: ROLE, INFO replication, HEALTH and REPLICAOF.
 *
 * An offset counts the log entries that a node has applied. Redis counts bytes, and so does a node
 * without such followers for the replicas that it feeds (to_redis/).
 */
#include "shards/admin/commands/role_command.h"

#include <inttypes.h>
#include <stdio.h>

#include "modules/trait.h"
#include "shards/admin/commands/cluster_kind.h"
#include "shards/admin/commands/info.h"
#include "shards/admin/commands/replicaof_command.h"
#include "shards/admin/commands/sentinel_command.h"
#include "shards/admin/commands/topology.h"
#include "shards/base/partitions/release.h"
#include "shards/base/placement/local_map.h"
#include "shards/cluster/one_leader/gate.h"
#include "shards/cluster/peers/identity.h"
#include "shards/cluster/routing/health_call.h"
#include "shards/execution/dispatch/session.h"
#include "shards/server.h"
#include "shards/services/to_redis/roster.h"
#include "shards/storage/log/partial.h"
#include "shards/worker.h"

struct master {
    const char *host;
    uint16_t port;
};

/* The node that this one follows, or has last followed. */
static struct master master_of(const struct gf_worker *worker)
{
    uint32_t seat = worker->view.last_leader;

    if (seat == GF_NO_SEAT || seat == worker->view.self)
        return (struct master){"?", 0};
    return (struct master){gf_cluster_seat_host(worker, seat).endpoint,
                           gf_seat_port(&worker->view.seats[seat])};
}

bool gf_role_says_master(const struct gf_conn *conn)
{
    return conn->session.on_balancer_port || gf_role_is_master(&conn->worker->view);
}

/* A member of a cluster keeps its role there, because its clients find the leader by that. */
static bool is_sources_replica(const struct gf_conn *conn)
{
    return conn->worker->settings.replicaof[0] && !conn->worker->layout.has_peers &&
           !conn->session.on_balancer_port;
}

const char *gf_role_setting(const struct gf_conn *conn, const struct gf_option *row,
                            char text[GF_ROLE_SETTING_SIZE])
{
    struct master master;

    if (!gf_view_is_cluster(&conn->worker->view))
        return NULL;
    if (row->offset == offsetof(struct gf_settings, replica_read_only))
        return "no"; /* a follower passes writes on */
    if (row->offset != offsetof(struct gf_settings, replicaof) || gf_role_says_master(conn) ||
        conn->worker->settings.replicaof[0])
        return NULL;
    master = master_of(conn->worker);
    snprintf(text, GF_ROLE_SETTING_SIZE, "%s %u", master.host, master.port);
    return text;
}

/* A bit for each connected node that follows the leader, and holds keys. */
static uint32_t replicas_of(const struct gf_view *view)
{
    bool is_own = gf_role_is_master(view) || view->last_leader == GF_NO_SEAT;
    uint32_t master = is_own ? view->self : view->last_leader;
    uint32_t seats = 0;

    for (uint32_t seat = 0; seat < view->seats_count; seat++)
        seats |= (uint32_t)(seat != master && view->seats[seat].connected) << seat;
    return seats & ~gf_view_witnesses(view);
}

static uint64_t own_offset(const struct gf_view *view)
{
    return view->seats[view->self].status.offset;
}

/* What Redis calls the replication id and offset. */
struct history {
    char id[GF_NODE_ID_SIZE + 1];
    uint64_t offset;
};

static struct history history_of(const struct gf_worker *worker, const struct gf_replicas *fed)
{
    struct history history;

    if (gf_view_is_cluster(&worker->view)) {
        gf_topology_id(worker->server, GF_NO_SEAT, 0, history.id);
        history.offset = own_offset(&worker->view);
    } else {
        snprintf(history.id, sizeof(history.id), "%s", worker->server->run_id);
        history.offset = fed->offset;
    }
    return history;
}

/* ---- ROLE ---------------------------------------------------------------------------------- */

static void role_of_master(const struct gf_worker *worker, struct gf_reply *reply)
{
    const struct gf_view *view = &worker->view;
    uint32_t replicas = replicas_of(view);
    struct gf_replicas fed = gf_roster_read(worker->server->roster);
    uint64_t offset = history_of(worker, &fed).offset;

    gf_reply_array(reply, 3);
    gf_reply_bulk_text(reply, "master");
    gf_reply_int(reply, (int64_t)offset);
    gf_reply_array(reply, (uint64_t)__builtin_popcount(replicas) + fed.count);
    for (; replicas != 0; replicas &= replicas - 1) {
        uint32_t seat = (uint32_t)__builtin_ctz(replicas);

        gf_reply_array(reply, 3);
        gf_reply_bulk_text(reply, gf_cluster_seat_host(worker, seat).endpoint);
        gf_reply_bulk_int(reply, gf_seat_port(&view->seats[seat]));
        gf_reply_bulk_int(reply, (int64_t)view->seats[seat].status.offset);
    }
    for (uint32_t i = 0; i < fed.count; i++) {
        gf_reply_array(reply, 3);
        gf_reply_bulk_text(reply, fed.items[i].ip);
        gf_reply_bulk_int(reply, fed.items[i].port);
        gf_reply_bulk_int(reply, (int64_t)gf_replica_offset(&fed.items[i], offset));
    }
}

static void role_of_replica(const struct gf_worker *worker, struct gf_reply *reply)
{
    const struct gf_view *view = &worker->view;
    struct master master = master_of(worker);

    gf_reply_array(reply, 5);
    gf_reply_bulk_text(reply, "slave");
    gf_reply_bulk_text(reply, master.host);
    gf_reply_int(reply, master.port);
    if (view->leader == GF_NO_SEAT)
        gf_reply_bulk_text(reply, "connect");
    else
        gf_reply_bulk_text(reply, view->readable ? "connected" : "sync");
    gf_reply_int(reply, (int64_t)own_offset(view));
}

static void role(struct gf_exec *x)
{
    const struct gf_conn *conn = gf_session_of(x)->conn;

    if (conn->session.on_sentinel_port)
        gf_sentinel_role(x);
    else if (is_sources_replica(conn))
        gf_replicaof_role(x);
    else if (gf_role_says_master(conn))
        role_of_master(conn->worker, x->reply);
    else
        role_of_replica(conn->worker, x->reply);
}

/* ---- INFO replication ---------------------------------------------------------------------- */

static uint64_t seconds_since(const struct gf_report *report, uint64_t then_ms)
{
    return report->now_ms > then_ms ? (report->now_ms - then_ms) / 1000 : 0;
}

static void info_master(const struct gf_report *report, struct gf_buf *text)
{
    const struct gf_view *view = &report->worker->view;
    struct master master = master_of(report->worker);
    bool is_up = view->leader != GF_NO_SEAT;
    bool is_witness = gf_view_is_witness(view, view->self);

    gf_info_line(text, "master_host:%s", master.host);
    gf_info_number(text, "master_port", master.port);
    gf_info_line(text, "master_link_status:%s", is_up ? "up" : "down");
    gf_info_line(text, "master_last_io_seconds_ago:%d", is_up ? 0 : -1);
    gf_info_number(text, "master_sync_in_progress", is_up && !view->readable);
    gf_info_number(text, "slave_read_repl_offset", own_offset(view));
    gf_info_number(text, "slave_repl_offset", own_offset(view));
    if (!is_up)
        gf_info_number(text, "master_link_down_since_seconds",
                       seconds_since(report, view->leader_since_ms));
    if (is_witness)
        gf_info_number(text, "slave_priority", 0);
    else
        gf_info_option(report, "slave_priority", "replica-priority", text);
    gf_info_number(text, "slave_read_only", 0); /* it passes writes on */
    gf_info_number(text, "replica_announced", !is_witness);
}

/* Another core's clock may be a little ahead. */
static uint64_t ms_since(const struct gf_worker *worker, uint64_t then_ns)
{
    return worker->core->now_ns > then_ns ? (worker->core->now_ns - then_ns) / 1000000 : 0;
}

static void info_fed(const struct gf_worker *worker, const struct gf_replicas *fed, uint32_t first,
                     struct gf_buf *text)
{
    for (uint32_t i = 0; i < fed->count; i++) {
        const struct gf_replica *it = &fed->items[i];

        gf_info_line(text,
                     "slave%u:ip=%s,port=%u,state=%s,offset=%" PRIu64 ",lag=%" PRIu64
                     ",behind_ms=%" PRIu64,
                     first + i, it->ip, it->port, it->is_online ? "online" : "send_bulk",
                     gf_replica_offset(it, history_of(worker, fed).offset),
                     ms_since(worker, it->heard_ns) / 1000, ms_since(worker, it->synced_ns));
    }
}

static void info_replicas(const struct gf_worker *worker, uint32_t replicas,
                          const struct gf_replicas *fed, struct gf_buf *text)
{
    uint32_t followers_count = (uint32_t)__builtin_popcount(replicas);

    gf_info_number(text, "connected_slaves", followers_count + fed->count);
    for (uint32_t i = 0; replicas != 0; i++, replicas &= replicas - 1) {
        uint32_t seat = (uint32_t)__builtin_ctz(replicas);
        const struct gf_seat_view *node = &worker->view.seats[seat];

        gf_info_line(text, "slave%u:ip=%s,port=%u,state=%s,offset=%" PRIu64 ",lag=%" PRIu64, i,
                     gf_cluster_seat_host(worker, seat).endpoint, gf_seat_port(node),
                     node->status.flags & GF_NODE_LOADING ? "send_bulk" : "online",
                     node->status.offset, node->status.lag_ms / 1000);
    }
    info_fed(worker, fed, followers_count, text);
}

struct gf_buf gf_role_troubles_of(const struct gf_seat_view *node)
{
    uint32_t flags = node->status.flags;
    const char *const words[] = {
        flags & GF_NODE_CURRENT ? NULL : "stale",
        flags & GF_NODE_LOADING ? "loading" : NULL,
        flags & GF_NODE_INCOMPLETE ? "incomplete" : NULL,
        flags & GF_NODE_PARTIAL ? "half-restored" : NULL,
        (flags & (GF_NODE_INDEXING | GF_NODE_LOADING)) == GF_NODE_INDEXING ? "indexing" : NULL,
        flags & GF_NODE_LAGGING ? "lagging" : NULL,
        flags & GF_NODE_BAD_DISK ? "bad-disk" : NULL,
        flags & GF_NODE_SLOW_DISK ? "slow-disk" : NULL,
        flags & GF_NODE_BROKEN ? "broken" : NULL,
        flags & GF_NODE_OVER_MEMORY ? "over-memory" : NULL,
        flags & GF_NODE_FULL_MEMORY ? "full-memory" : NULL,
        (flags & (GF_NODE_REFUSES | GF_NODE_BAD_DISK)) == GF_NODE_REFUSES ? "refuses-writes" : NULL,
        flags & GF_NODE_STOPPING ? "stopping" : NULL,
        (flags & (GF_NODE_LEAVING | GF_NODE_STOPPING)) == GF_NODE_LEAVING ? "leaving" : NULL,
        flags & GF_NODE_OTHER_PASSWORD ? "other-password" : NULL,
        flags & GF_NODE_TWIN ? "twin" : NULL,
        flags & GF_NODE_UNCALLABLE ? "uncallable" : NULL,
        node->contested ? "contested" : NULL,
        node->lacked_modules || node->other_module[0] ? "other-modules" : NULL,
    };
    struct gf_buf text = {0};

    for (size_t i = 0; i < GF_COUNT(words) && node->connected; i++) {
        if (words[i])
            gf_health_word_add(&text, gf_bytes_of(words[i]));
    }
    if (node->is_rival)
        gf_buf_add_text(&text, "rival");
    gf_buf_add(&text, text.size > 0 ? GF_BYTES("\0") : GF_BYTES("none\0"));
    return text;
}

void gf_info_version(const struct gf_report *report, struct gf_buf *text)
{
    const struct gf_view *view = &report->worker->view;

    gf_info_number(text, "cluster_version", view->seats[view->self].version);
}

void gf_info_seats(const struct gf_report *report, struct gf_buf *text)
{
    const struct gf_view *view = &report->worker->view;
    uint64_t front = 0;

    gf_info_number(text, "own_node", view->self);
    gf_info_line(text, "leader_node:%d", view->leader == GF_NO_SEAT ? -1 : (int)view->leader);
    gf_info_number(text, "leader_since_seconds", seconds_since(report, view->leader_since_ms));
    gf_info_number(text, "term", view->seats[view->self].status.term);
    gf_info_version(report, text);
    for (uint32_t seat = 0; seat < view->seats_count; seat++)
        front = view->seats[seat].status.offset > front ? view->seats[seat].status.offset : front;
    for (uint32_t seat = 0; seat < view->seats_count; seat++) {
        const struct gf_seat_view *node = &view->seats[seat];
        struct gf_buf troubles = gf_role_troubles_of(node);

        gf_info_line(text,
                     "node%u:host=%s,port=%u,connected=%d,votes=%u,flags=%s,offset=%" PRIu64
                     ",behind=%" PRIu64 ",lag_ms=%" PRIu64 ",since_seconds=%" PRIu64
                     ",speaks=%u,witness=%d%s",
                     seat, node->host, node->port, node->connected, view->voters >> seat & 1,
                     troubles.data, node->status.offset, front - node->status.offset,
                     node->status.lag_ms, seconds_since(report, node->since_ms), node->speaks,
                     gf_view_is_witness(view, seat), node->holds_version ? ",holds_version=1" : "");
        gf_buf_deinit(&troubles);
    }
}

void gf_info_replication(const struct gf_report *report, struct gf_buf *text)
{
    const struct gf_cluster_kind *kind = gf_cluster_kind_of(report->worker);
    const struct gf_view *view = &report->worker->view;
    bool is_master = gf_role_says_master(report->conn);
    struct gf_replicas fed = gf_roster_read(report->worker->server->roster);
    struct history history = history_of(report->worker, &fed);

    gf_info_line(text, "role:%s",
                 is_master && !is_sources_replica(report->conn) ? "master" : "slave");
    if (is_master)
        gf_replicaof_info_master(&report->cores[0]->source, text);
    else
        info_master(report, text);
    gf_replicaof_info_source(&report->cores[0]->source, text);
    info_replicas(report->worker, is_master ? replicas_of(view) : 0, &fed, text);
    gf_info_line(text, "master_failover_state:%s",
                 view->role == GF_ROLE_YIELDING ? "failover-in-progress" : "no-failover");
    gf_info_line(text, "master_replid:%s", history.id);
    gf_info_line(text, "master_replid2:%040d", 0);
    gf_info_number(text, "master_repl_offset", history.offset);
    gf_info_line(text, "second_repl_offset:-1");
    GF_INFO_ZEROS(text, "repl_backlog_active", "repl_backlog_size",
                  "repl_backlog_first_byte_offset", "repl_backlog_histlen");
    gf_info_number(text, "cluster_twin",
                   (view->seats[view->self].status.flags & GF_NODE_TWIN) != 0);
    if (kind->info_replication)
        kind->info_replication(report, text);
    gf_info_number(text, "cluster_speaks", gf_release_of(report->settings)->newest);
    gf_info_number(text, "cluster_version_held",
                   gf_release_is_held(report->settings) &&
                       !gf_view_has_version(view, gf_release_of(report->settings)->newest));
}

/* ---- HEALTH, REPLICAOF --------------------------------------------------------------------- */

/* If only some peers fail, the fault may be theirs. */
static bool is_called_by_nobody(const struct gf_view *view)
{
    uint32_t uncalled_by = gf_view_uncalled_by(view, view->self);

    return uncalled_by != 0 && (view->seats[view->self].links & ~uncalled_by) == 0;
}

static bool lacks_vote(const struct gf_worker *worker)
{
    const struct gf_identity *identity = worker->server->identity;

    return identity && atomic_load(&identity->needs_vote) && !atomic_load(&identity->votes);
}

/* What HEALTH needs to know of this node's part in its cluster. */
struct member {
    bool leads;      /* any partition */
    bool may_follow; /* another node, in any group */
    bool is_stranger;
    bool is_shunned_for_disk; /* the planner gives it nothing */
    /* The map's leader must have heard that they have caught up: it lets the next node stop. */
    bool has_copies_behind;
};

static struct member member_of(const struct gf_worker *worker, uint32_t flags)
{
    const struct gf_directory *directory = worker->directory;

    if (!directory)
        return (struct member){.leads = worker->view.role == GF_ROLE_LEADER,
                               .may_follow = worker->view.role != GF_ROLE_LEADER};
    return (struct member){
        .leads = directory->owned_count > 0,
        .may_follow = true,
        .is_stranger = worker->server->identity->membership.charter.cluster == 0,
        .is_shunned_for_disk = (flags & GF_NODE_BAD_DISK) != 0,
        .has_copies_behind =
            directory->self != GF_NO_NODE && directory->map.nodes[directory->self].is_loading,
    };
}

/* A node that still leads partitions is the best that they have. */
static const char *why_aside(const struct member *member, uint32_t flags)
{
    if (member->leads)
        return NULL;
    if (member->is_shunned_for_disk)
        return "has a disk that is full or hangs";
    if (flags & GF_NODE_FULL_MEMORY)
        return "has reached its maxmemory, and is behind its peers: give it their limit";
    return flags & GF_NODE_SLOW_DISK ? "has a far slower disk than its peers" : NULL;
}

/* A rolling update stops the next node when this one is ready. So a member must not only serve: it
 * must be able to stand in for that node. NULL: it is ready. */
static const char *why_not_ready(const struct gf_worker *worker)
{
    const struct gf_view *view = &worker->view;
    uint32_t flags = view->seats[view->self].status.flags;
    struct member member = member_of(worker, flags);
    uint32_t witnesses = gf_view_witnesses(view);
    bool follows = view->role != GF_ROLE_LEADER;

    if (atomic_load(&worker->server->stopping) != 0)
        return "is stopping";
    if (member.is_stranger)
        return "belongs to no cluster yet: see its log";
    if (worker->core->now_ns >= gf_local_lease_end_ns(worker))
        return "has no lease from a leader of the map: see its log";
    if (worker->layout.has_peers && atomic_load(&worker->server->identity->yields_to_twin))
        return "has a twin, which may have the data: see the founders' logs";
    if (view->yields_to_rival)
        return "has met a second database that a recovery has made: see its log";
    if (view->awaits_copy)
        return "waits for a second node to copy its data";
    if (witnesses != 0 && witnesses == (1u << view->seats_count) - 1)
        return "is a witness like all others, so none can lead: restart most of them with "
               "--cluster-witness no";
    if (view->leader == GF_NO_SEAT)
        return "knows no leader";
    if (flags & GF_NODE_BROKEN)
        return "cannot apply the log";
    if (why_aside(&member, flags))
        return why_aside(&member, flags);
    if (member.has_copies_behind)
        return "has copies that have not caught up yet";
    if (gf_gate_is_loading(worker) || (flags & GF_NODE_LOADING))
        return "is loading its data";
    if (atomic_load(&worker->server->indexing_cores) > 0)
        return "is building its indexes";
    if (flags & GF_NODE_OTHER_PASSWORD)
        return "has another password than the other nodes";
    if (is_called_by_nobody(view))
        return "cannot be called by its peers: check its port, bind, the firewall and the MTU";
    if (follows && (flags & GF_NODE_CANNOT_CALL << view->leader))
        return "cannot call the leader";
    if (member.may_follow && lacks_vote(worker))
        return "has no vote yet";
    return follows && !(flags & GF_NODE_CURRENT) ? "is behind the leader" : NULL;
}

/* The probes take PARTIAL for ready, so any other reason comes first. */
static void partial_answer(struct gf_reply *reply, const char *why_not)
{
    char text[256];

    if (!why_not) {
        gf_reply_error_text(reply, GF_PARTIAL_CODE
                            " " GF_PARTIAL_TEXT ", so the data is not whole: " GF_PARTIAL_ADVICE);
        return;
    }
    snprintf(text, sizeof(text), "%s; " GF_PARTIAL_TEXT, why_not);
    gf_reply_error_explain(reply, GF_MSG_NOT_READY, text, "");
}

/* It needs no password, so that CONFIG SET requirepass does not fail the probes of all nodes. */
static void health(struct gf_exec *x)
{
    const struct gf_view *view = &gf_session_of(x)->worker->view;
    const char *why = why_not_ready(gf_session_of(x)->worker);
    const char *module = gf_view_other_module(view);
    char text[128];

    if (module && (view->seats[view->self].status.flags & GF_NODE_BROKEN)) {
        snprintf(text, sizeof(text), "cannot apply the log: restart it with its peers' module %s",
                 module);
        why = text;
    }
    if (gf_partial_is_known(gf_session_of(x)->worker))
        partial_answer(x->reply, why);
    else if (why)
        gf_reply_error_explain(x->reply, GF_MSG_NOT_READY, why, "");
    else
        gf_reply_ok(x->reply);
}

/* clang-format off */
#define REPLICAOF_ARGS \
    GF_ARGS({.name = "args", .type = GF_ARG_ONEOF, \
             GF_ARGS({.name = "host-port", .type = GF_ARG_BLOCK, \
                      GF_ARGS({.name = "host", .type = GF_ARG_STRING}, \
                              {.name = "port", .type = GF_ARG_INTEGER})}, \
                     {.name = "no-one", .type = GF_ARG_BLOCK, \
                      GF_ARGS({.name = "no", .type = GF_ARG_TOKEN, .token = "NO"}, \
                              {.name = "one", .type = GF_ARG_TOKEN, .token = "ONE"})})})

static const struct gf_command commands[] = {
    {
        .name = "ROLE", .run = role, .arity = 1,
        .flags = GF_HOME | GF_NOSCRIPT | GF_LOADING_OK | GF_STALE_OK | GF_FAST | GF_DANGEROUS,
        .since = "2.8.12", .group = "server", .complexity = "O(1)", .categories = "@admin",
        .summary = "Whether this is a master or a replica.",
    },
    {
        .name = "REPLICAOF", .run = gf_replicaof_run, .arity = 3,
        .flags = GF_HOME | GF_ADMIN | GF_NOSCRIPT | GF_STALE_OK | GF_NO_ASYNC_LOADING,
        .since = "5.0.0", .group = "server", .complexity = "O(1)",
        .summary = "Follows a Redis or Valkey. NO ONE cuts over; NO WAIT stops at once.",
        REPLICAOF_ARGS,
    },
    {
        .name = "SLAVEOF", .run = gf_replicaof_run, .arity = 3,
        .flags = GF_HOME | GF_ADMIN | GF_NOSCRIPT | GF_STALE_OK | GF_NO_ASYNC_LOADING,
        .since = "1.0.0", .group = "server", .complexity = "O(1)",
        .summary = "The old name of REPLICAOF.",
        .deprecated_since = "5.0.0", .replaced_by = "`REPLICAOF`",
        REPLICAOF_ARGS,
    },
    {
        .name = "HEALTH", .run = health, .arity = 1,
        .traits = GF_PAUSE_OK,
        .flags = GF_HOME | GF_NO_AUTH | GF_NOSCRIPT | GF_LOADING_OK | GF_STALE_OK | GF_FAST |
                 GF_ALLOW_BUSY,
        .since = "7.2.0", .group = "server", .complexity = "O(1)",
        .summary = "OK, NOTREADY and why, or PARTIAL during a restore. Only go-fish has it.",
    },
};
/* clang-format on */

const struct gf_module gf_role_module = {
    .abi = GF_MODULE_ABI,
    .name = "role",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
