/* CLUSTER, READONLY, READWRITE and ASKING: the slot map as cluster clients see it.
 *
 * Any core can answer these alone. The subcommands about the keys of a slot are in cluster_slot.c.
 */
#include <inttypes.h>
#include <stdio.h>

#include "core/assert.h"
#include "core/buf.h"
#include "core/text.h"
#include "modules/command/command.h"
#include "modules/trait.h"
#include "shards/admin/commands/cluster_kind.h"
#include "shards/admin/commands/office_command.h"
#include "shards/admin/commands/reply_field.h"
#include "shards/admin/commands/topology.h"
#include "shards/base/partitions/slot.h"
#include "shards/execution/clients/cluster.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/dispatch/fanout_command.h"
#include "shards/execution/dispatch/session.h"
#include "shards/server.h"
#include "shards/storage/log/scrub.h"
#include "shards/worker.h"

/* One node without its slots: an address and a name, two ids, a few numbers. */
#define LINE_MAX (2 * GF_NODE_NAME_MAX + 256)

/* A node in CLUSTER SLOTS: endpoint, port, id, and the addresses that are not the endpoint. */
static void reply_slots_node(struct gf_reply *reply, const struct gf_topology_node *node)
{
    const struct gf_cluster_host *host = node->host;
    bool adds_ip = host->endpoint != host->ip;
    bool adds_name = host->endpoint != host->name && host->name[0];

    gf_reply_array(reply, 4);
    if (host->endpoint)
        gf_reply_bulk_text(reply, host->endpoint);
    else
        gf_reply_null(reply);
    gf_reply_int(reply, node->port);
    gf_reply_bulk_text(reply, node->id);
    gf_reply_map(reply, (uint64_t)adds_ip + adds_name);
    if (adds_ip)
        gf_reply_field_text(reply, "ip", host->ip);
    if (adds_name)
        gf_reply_field_text(reply, "hostname", host->name);
}

static bool is_in_shard(const struct gf_topology_node *node, uint16_t master)
{
    return node->master == master && !node->is_witness;
}

static bool serves(const struct gf_topology_node *node, uint16_t master)
{
    return is_in_shard(node, master) &&
           (node->is_master || (node->is_connected && !node->is_loading));
}

static void reply_range(struct gf_reply *reply, const struct gf_topology *topology,
                        const struct gf_cluster_range *range)
{
    uint64_t count = 2;

    for (uint32_t i = 0; i < topology->nodes_count; i++)
        count += serves(&topology->nodes[i], range->node);
    gf_reply_array(reply, count);
    gf_reply_int(reply, range->first);
    gf_reply_int(reply, range->last);
    for (uint32_t i = 0; i < topology->nodes_count; i++) {
        if (serves(&topology->nodes[i], range->node))
            reply_slots_node(reply, &topology->nodes[i]);
    }
}

/* false: this node has no map yet, and that is answered. After an error a client asks the next
 * node, whereas it would believe a map without slots. */
static bool topology_with_slots(struct gf_topology *topology, struct gf_exec *x)
{
    gf_topology_init(topology, gf_session_of(x)->conn);
    if (topology->router)
        return true;
    gf_reply_error(x->reply, GF_MSG_CLUSTER_DOWN);
    gf_topology_deinit(topology);
    return false;
}

static void cluster_slots(struct gf_exec *x)
{
    struct gf_reply_open open;
    struct gf_cluster_range range;
    struct gf_topology topology;
    uint64_t count = 0;

    if (!topology_with_slots(&topology, x))
        return;
    open = gf_reply_array_open(x->reply);
    gf_cluster_first_range(topology.router, &range);
    do {
        reply_range(x->reply, &topology, &range);
        count++;
    } while (gf_cluster_next_range(topology.router, &range));
    gf_reply_close(x->reply, open, count);
    gf_topology_deinit(&topology);
}

static void reply_ranges_of(struct gf_reply *reply, const struct gf_router *router, uint16_t node)
{
    struct gf_reply_open open = gf_reply_array_open(reply);
    struct gf_cluster_range range;
    uint64_t count = 0;

    gf_cluster_first_range(router, &range);
    do {
        if (range.node != node)
            continue;
        gf_reply_int(reply, range.first);
        gf_reply_int(reply, range.last);
        count += 2;
    } while (gf_cluster_next_range(router, &range));
    gf_reply_close(reply, open, count);
}

static void reply_shards_node(struct gf_reply *reply, const struct gf_topology_node *node,
                              bool uses_tls)
{
    const struct gf_cluster_host *host = node->host;
    const char *health = node->is_loading ? "loading" : "online";

    gf_reply_map(reply, (host->name[0] ? 8 : 7) + uses_tls);
    gf_reply_field_text(reply, "id", node->id);
    gf_reply_field_int(reply, "port", node->port);
    if (uses_tls) {
        gf_reply_field_int(reply, "tls-port", node->port);
    }
    gf_reply_field_text(reply, "ip", host->ip);
    gf_reply_field_text(reply, "endpoint", host->endpoint ? host->endpoint : "");
    if (host->name[0])
        gf_reply_field_text(reply, "hostname", host->name);
    gf_reply_field_text(reply, "role", node->is_master ? "master" : "replica");
    gf_reply_field_int(reply, "replication-offset", (int64_t)node->offset);
    gf_reply_field_text(reply, "health", node->is_connected ? health : "fail");
}

static uint32_t replicas_count(const struct gf_topology *topology, uint16_t master)
{
    uint32_t count = 0;

    for (uint32_t i = topology->masters_count; i < topology->nodes_count; i++)
        count += is_in_shard(&topology->nodes[i], master);
    return count;
}

static void cluster_shards(struct gf_exec *x)
{
    struct gf_topology topology;

    if (!topology_with_slots(&topology, x))
        return;
    gf_reply_array(x->reply, topology.masters_count);
    for (uint16_t master = 0; master < topology.masters_count; master++) {
        gf_reply_map(x->reply, 2);
        gf_reply_bulk_text(x->reply, "slots");
        reply_ranges_of(x->reply, topology.router, master);
        gf_reply_bulk_text(x->reply, "nodes");
        gf_reply_array(x->reply, 1 + replicas_count(&topology, master));
        for (uint32_t i = 0; i < topology.nodes_count; i++) {
            if (is_in_shard(&topology.nodes[i], master))
                reply_shards_node(x->reply, &topology.nodes[i],
                                  gf_session_of(x)->conn->session.tls != NULL);
        }
    }
    gf_topology_deinit(&topology);
}

static void text_add_ranges_of(struct gf_buf *text, const struct gf_router *router, uint16_t node)
{
    struct gf_cluster_range range;

    gf_cluster_first_range(router, &range);
    do {
        if (range.node != node)
            continue;
        if (range.first == range.last)
            gf_text_format(text, " %u", range.first);
        else
            gf_text_format(text, " %u-%u", range.first, range.last);
    } while (gf_cluster_next_range(router, &range));
}

/* The bus port is 0, because peers use the client port. */
static const char *line_of(const struct gf_topology *topology, const struct gf_topology_node *node,
                           char line[LINE_MAX])
{
    const char *role = node->is_master ? "master" : "slave";

    snprintf(line, LINE_MAX, "%s %s:%u@0%s%s %s%s%s %s 0 0 %" PRIu64 " %s", node->id,
             node->host->ip, node->port, node->host->name[0] ? "," : "", node->host->name,
             node == topology->myself ? "myself," : "", node->is_witness ? "noflags" : role,
             node->is_connected ? "" : ",fail",
             node->is_master || node->is_witness ? "-" : topology->nodes[node->master].id,
             topology->epoch + node->master, node->is_connected ? "connected" : "disconnected");
    return line;
}

static void cluster_nodes(struct gf_exec *x)
{
    struct gf_topology topology;
    struct gf_buf text = {0};
    char line[LINE_MAX];

    gf_topology_init(&topology, gf_session_of(x)->conn);
    for (uint32_t i = 0; i < topology.nodes_count; i++) {
        gf_buf_add_text(&text, line_of(&topology, &topology.nodes[i], line));
        if (topology.nodes[i].is_master && topology.router)
            text_add_ranges_of(&text, topology.router, topology.nodes[i].master);
        gf_buf_add_text(&text, "\n");
    }
    gf_reply_verbatim(x->reply, "txt", (struct gf_bytes){.data = text.data, .size = text.size});
    gf_buf_deinit(&text);
    gf_topology_deinit(&topology);
}

static void cluster_info(struct gf_exec *x)
{
    unsigned failed = gf_topology_is_down(gf_session_of(x)->worker) ? GF_SLOTS : 0;
    struct gf_topology topology;
    char text[1024];

    gf_topology_init(&topology, gf_session_of(x)->conn);
    snprintf(text, sizeof(text),
             "cluster_state:%s\r\n"
             "cluster_slots_assigned:%u\r\n"
             "cluster_slots_ok:%u\r\n"
             "cluster_slots_pfail:0\r\n"
             "cluster_slots_fail:%u\r\n"
             "cluster_known_nodes:%u\r\n"
             "cluster_size:%u\r\n"
             "cluster_current_epoch:%" PRIu64 "\r\n"
             "cluster_my_epoch:%" PRIu64 "\r\n"
             "cluster_stats_messages_sent:0\r\n"
             "cluster_stats_messages_received:0\r\n"
             "total_cluster_links_buffer_limit_exceeded:0\r\n",
             failed ? "fail" : "ok", GF_SLOTS, GF_SLOTS - failed, failed, topology.nodes_count,
             topology.masters_count, topology.epoch + topology.masters_count - 1,
             topology.epoch + topology.myself->master);
    gf_reply_verbatim(x->reply, "txt", gf_bytes_of(text));
    gf_topology_deinit(&topology);
}

static void cluster_myid(struct gf_exec *x)
{
    struct gf_topology topology;

    gf_topology_init(&topology, gf_session_of(x)->conn);
    gf_reply_bulk_text(x->reply, topology.myself->id);
    gf_topology_deinit(&topology);
}

/* A shard is named after its node in seat 0, whoever leads; in a spread cluster, after its
 * master. */
static void cluster_myshardid(struct gf_exec *x)
{
    struct gf_topology topology;
    char id[GF_NODE_ID_SIZE + 1];

    gf_topology_init(&topology, gf_session_of(x)->conn);
    gf_topology_id(gf_session_of(x)->worker->server, 0, topology.myself->master, id);
    gf_reply_bulk_text(x->reply, topology.myself->seat == GF_NO_SEAT ? topology.myself->id : id);
    gf_topology_deinit(&topology);
}

static void cluster_keyslot(struct gf_exec *x)
{
    gf_reply_int(x->reply, gf_slot_of(x->args->words[2]));
}

/* The node whose id is the third word. NULL: there is none, and that is answered. */
static const struct gf_topology_node *node_named(struct gf_exec *x,
                                                 const struct gf_topology *topology)
{
    const struct gf_topology_node *node = gf_topology_find(topology, x->args->words[2]);

    if (!node)
        gf_reply_error_format(x->reply, GF_MSG_CLUSTER_NODE, x->args->words[2], GF_BYTES(""));
    return node;
}

/* Nodes do not report each other. */
static void cluster_count_failure_reports(struct gf_exec *x)
{
    struct gf_topology topology;

    gf_topology_init(&topology, gf_session_of(x)->conn);
    if (node_named(x, &topology))
        gf_reply_int(x->reply, 0);
    gf_topology_deinit(&topology);
}

static void reply_replicas(struct gf_reply *reply, const struct gf_topology *topology,
                           uint16_t master)
{
    char line[LINE_MAX];

    gf_reply_array(reply, replicas_count(topology, master));
    for (uint32_t i = topology->masters_count; i < topology->nodes_count; i++) {
        if (is_in_shard(&topology->nodes[i], master))
            gf_reply_bulk_text(reply, line_of(topology, &topology->nodes[i], line));
    }
}

static void cluster_replicas(struct gf_exec *x)
{
    const struct gf_topology_node *node;
    struct gf_topology topology;

    gf_topology_init(&topology, gf_session_of(x)->conn);
    node = node_named(x, &topology);
    if (node && node->is_master)
        reply_replicas(x->reply, &topology, node->master);
    else if (node)
        gf_reply_error(x->reply, GF_MSG_CLUSTER_NOT_MASTER);
    gf_topology_deinit(&topology);
}

/* Links of Redis's cluster bus: none. */
static void cluster_links(struct gf_exec *x)
{
    gf_reply_array(x->reply, 0);
}

/* Defines cluster_NAME, which leaves the subcommand to the kind of cluster. */
#define BY_KIND(name)                                                                              \
    static void cluster_##name(struct gf_exec *x)                                                  \
    {                                                                                              \
        gf_cluster_kind_of(gf_session_of(x)->worker)->name(x);                                     \
    }

BY_KIND(health)
BY_KIND(figures)
BY_KIND(each)
BY_KIND(status)
BY_KIND(partitions)
BY_KIND(move)
BY_KIND(drain)
BY_KIND(failover)
BY_KIND(forget)
BY_KIND(recover)
BY_KIND(reshape)

/* Further words are for the log alone. */
static void cluster_spread(struct gf_exec *x)
{
    x->args->index = 2;
    if (gf_args_finish(x->args, x->reply))
        gf_cluster_kind_of(gf_session_of(x)->worker)->spread(x);
}

static void cluster_compare(struct gf_exec *x)
{
    if (!gf_session_of(x)->worker->apply.scrub)
        gf_reply_error_text(x->reply, "ERR this server keeps no copies to compare");
    else
        gf_fanout_command_call(x, gf_scrub_now, "Background comparison started");
}

static void read_only(struct gf_exec *x)
{
    gf_session_of(x)->conn->session.read_only = true;
    gf_reply_ok(x->reply);
}

static void read_write(struct gf_exec *x)
{
    gf_session_of(x)->conn->session.read_only = false;
    gf_reply_ok(x->reply);
}

/* ASKING changes nothing, because a slot never has keys on two nodes. */
static void agree(struct gf_exec *x)
{
    gf_reply_ok(x->reply);
}

static const struct gf_history slots_history[] = {
    {.since = "4.0.0", .what = "Says the ids of the nodes."},
    {.since = "7.0.0", .what = "Has a place for more about a node's addresses."},
};

static const struct gf_history meet_history[] = {
    {.since = "4.0.0", .what = "Takes the port of the bus."},
};

/* clang-format off */
#define CLUSTER_FLAGS (GF_HOME | GF_STALE_OK)
#define CLUSTER_ADMIN (GF_ADMIN | GF_STALE_OK)
#define CLUSTER_CHANGE (GF_HOME | GF_ADMIN | GF_STALE_OK | GF_NO_ASYNC_LOADING)

#define NODE_ID {.name = "node-id", .type = GF_ARG_STRING}

static const struct gf_command cluster_subcommands[] = {
    {
        .name = "SLOTS", .run = cluster_slots, .flags = CLUSTER_FLAGS, .arity = 2,
        .since = "3.0.0", .group = "cluster", .complexity = "O(N) in the number of partitions",
        .summary = "Which node has which slots.", .tips = "nondeterministic_output",
        .deprecated_since = "7.0.0", .replaced_by = "`CLUSTER SHARDS`",
        .history = slots_history, .history_count = GF_COUNT(slots_history),
    },
    {
        .name = "SHARDS", .run = cluster_shards, .flags = CLUSTER_FLAGS, .arity = 2,
        .since = "7.0.0", .group = "cluster", .complexity = "O(N) in the number of partitions",
        .summary = "The nodes, each with its slots.", .tips = "nondeterministic_output",
    },
    {
        .name = "NODES", .run = cluster_nodes, .flags = CLUSTER_FLAGS, .arity = 2,
        .since = "3.0.0", .group = "cluster", .complexity = "O(N) in the number of partitions",
        .summary = "The nodes with their slots, one line each.",
        .tips = "nondeterministic_output",
    },
    {
        .name = "INFO", .run = cluster_info, .flags = CLUSTER_FLAGS, .arity = 2,
        .since = "3.0.0", .group = "cluster", .complexity = "O(1)",
        .summary = "The cluster in figures.", .tips = "nondeterministic_output",
    },
    {
        .name = "MYID", .run = cluster_myid, .flags = CLUSTER_FLAGS, .arity = 2,
        .since = "3.0.0", .group = "cluster", .complexity = "O(1)",
        .summary = "The id of the node at the other end of this connection.",
    },
    {
        .name = "MYSHARDID", .run = cluster_myshardid, .flags = CLUSTER_FLAGS | GF_LOADING_OK,
        .arity = 2,
        .since = "7.2.0", .group = "cluster", .complexity = "O(1)",
        .summary = "The id of that node's shard.", .tips = "nondeterministic_output",
    },
    {
        .name = "KEYSLOT", .run = cluster_keyslot, .flags = GF_STALE_OK, .arity = 3,
        .since = "3.0.0", .group = "cluster", .complexity = "O(N) in the length of the key",
        .summary = "The slot of a key.",
        GF_ARGS({.name = "key", .type = GF_ARG_STRING}),
    },
    {
        .name = "LINKS", .run = cluster_links, .flags = GF_STALE_OK, .arity = 2,
        .since = "7.0.0", .group = "cluster", .complexity = "O(1)",
        .summary = "This node's connections to the others.", .tips = "nondeterministic_output",
    },
    {
        .name = "COUNT-FAILURE-REPORTS", .run = cluster_count_failure_reports,
        .flags = GF_HOME | CLUSTER_ADMIN, .arity = 3,
        .since = "3.0.0", .group = "cluster", .complexity = "O(1)",
        .summary = "How many nodes say that a node does not answer.",
        .tips = "nondeterministic_output",
        GF_ARGS(NODE_ID),
    },
    {
        .name = "REPLICAS", .run = cluster_replicas, .flags = GF_HOME | CLUSTER_ADMIN, .arity = 3,
        .since = "5.0.0", .group = "cluster", .complexity = "O(1)",
        .summary = "The replicas of a node.", .tips = "nondeterministic_output",
        GF_ARGS(NODE_ID),
    },
    {
        .name = "SLAVES", .run = cluster_replicas, .flags = GF_HOME | CLUSTER_ADMIN, .arity = 3,
        .since = "3.0.0", .group = "cluster", .complexity = "O(1)",
        .summary = "The replicas of a node.", .tips = "nondeterministic_output",
        .deprecated_since = "5.0.0", .replaced_by = "`CLUSTER REPLICAS`",
        GF_ARGS(NODE_ID),
    },
    {
        .name = "MEET", .run = cluster_reshape, .flags = CLUSTER_CHANGE, .arity = -4,
        .since = "3.0.0", .group = "cluster", .complexity = "O(1)",
        .summary = "Joins this node with another.",
        .history = meet_history, .history_count = GF_COUNT(meet_history),
        GF_ARGS({.name = "ip", .type = GF_ARG_STRING},
                {.name = "port", .type = GF_ARG_INTEGER},
                {.name = "cluster_bus_port", .type = GF_ARG_INTEGER, .flags = GF_ARG_OPTIONAL,
                 .since = "4.0.0"}),
    },
    {
        .name = "FORGET", .run = cluster_forget, .flags = CLUSTER_CHANGE, .arity = 3,
        .traits = GF_ABOUT_REPLICAS,
        .since = "3.0.0", .group = "cluster", .complexity = "O(1)",
        .summary = "Takes the vote from a node that is down. It also accepts host:port.",
        GF_ARGS(NODE_ID),
    },
    {
        .name = "REPLICATE", .run = cluster_reshape, .flags = CLUSTER_CHANGE, .arity = 3,
        .since = "3.0.0", .group = "cluster", .complexity = "O(1)",
        .summary = "Makes this node a replica of another.",
        GF_ARGS(NODE_ID),
    },
    {
        .name = "FAILOVER", .run = cluster_failover, .flags = CLUSTER_CHANGE, .arity = -2,
        .traits = GF_ABOUT_REPLICAS,
        .since = "3.0.0", .group = "cluster", .complexity = "O(1)",
        .summary = "Makes this replica the master.",
        GF_ARGS({.name = "options", .type = GF_ARG_ONEOF, .flags = GF_ARG_OPTIONAL,
                 GF_ARGS({.name = "force", .type = GF_ARG_TOKEN, .token = "FORCE"},
                         {.name = "takeover", .type = GF_ARG_TOKEN, .token = "TAKEOVER"})}),
    },
    {
        .name = "FORM", .run = gf_cluster_form_run, .arity = 2, .traits = GF_ABOUT_REPLICAS,
        .flags = GF_HOME | CLUSTER_ADMIN | GF_NOSCRIPT | GF_LOADING_OK,
        .since = "7.2.0", .group = "cluster", .complexity = "O(1)",
        .summary = "Forms a cluster of new nodes, unless this node is in one. Only go-fish has it.",
    },
    {
        .name = "RECOVER", .run = cluster_recover, .arity = -3,
        .traits = GF_ABOUT_REPLICAS,
        .flags = GF_HOME | CLUSTER_ADMIN | GF_NOSCRIPT | GF_LOADING_OK,
        .since = "7.2.0", .group = "cluster", .complexity = "O(N) in the size of the log",
        .summary = "After the loss of a majority, goes on with the copy that is left. "
                   "Only go-fish has it.",
        GF_ARGS({.name = "accept", .type = GF_ARG_TOKEN, .token = "ACCEPT-DATA-LOSS"},
                {.name = "what", .type = GF_ARG_ONEOF, .flags = GF_ARG_OPTIONAL,
                 GF_ARGS({.name = "force", .type = GF_ARG_TOKEN, .token = "FORCE"},
                         {.name = "map", .type = GF_ARG_TOKEN, .token = "MAP"},
                         {.name = "partition", .type = GF_ARG_INTEGER, .token = "PARTITION"})}),
    },
    {
        .name = "COMPARE", .run = cluster_compare, .arity = 2, .traits = GF_ABOUT_REPLICAS,
        .flags = CLUSTER_CHANGE | GF_NOSCRIPT | GF_NO_MULTI,
        .since = "7.2.0", .group = "cluster", .complexity = "O(1); O(N) in the background",
        .summary = "Compares all copies with their leaders, and repairs those that differ. "
                   "Only go-fish has it.",
    },
    {
        .name = "SPREAD", .run = cluster_spread, .arity = -2, .traits = GF_ABOUT_REPLICAS,
        .flags = CLUSTER_CHANGE | GF_NOSCRIPT | GF_NO_MULTI,
        .since = "7.2.0", .group = "cluster", .complexity = "O(N) in the size of the log",
        .summary = "Turns a cluster with one leader into a spread one, for good. "
                   "Only go-fish has it.",
    },
    {
        .name = "DRAIN", .run = cluster_drain, .arity = -2, .traits = GF_ABOUT_REPLICAS,
        .flags = GF_HOME | CLUSTER_ADMIN | GF_NOSCRIPT | GF_NO_MULTI,
        .since = "7.2.0", .group = "cluster", .complexity = "O(1)",
        .summary = "Moves all keys of a spread cluster's node to the others. Only go-fish has it.",
        GF_ARGS({.name = "node-name", .type = GF_ARG_STRING, .flags = GF_ARG_OPTIONAL},
                {.name = "cancel", .type = GF_ARG_TOKEN, .token = "CANCEL",
                 .flags = GF_ARG_OPTIONAL}),
    },
    {
        .name = "MOVE", .run = cluster_move, .arity = 4, .traits = GF_ABOUT_REPLICAS,
        .flags = GF_HOME | CLUSTER_ADMIN | GF_NOSCRIPT | GF_NO_MULTI,
        .since = "7.2.0", .group = "cluster", .complexity = "O(1)",
        .summary = "Moves a partition of a spread cluster to a node, and keeps it there. "
                   "Only go-fish has it.",
        GF_ARGS({.name = "partition", .type = GF_ARG_INTEGER},
                {.name = "where", .type = GF_ARG_ONEOF,
                 GF_ARGS({.name = "node-name", .type = GF_ARG_STRING},
                         {.name = "release", .type = GF_ARG_TOKEN, .token = "RELEASE"})}),
    },
    {
        .name = "PARTITIONS", .run = cluster_partitions, .arity = -2,
        .traits = GF_ABOUT_REPLICAS,
        .flags = GF_HOME | GF_STALE_OK | GF_NOSCRIPT | GF_NO_MULTI | GF_DANGEROUS,
        .since = "7.2.0", .group = "cluster", .complexity = "O(N) in the number of partitions",
        .summary = "The partitions of a spread cluster, with their nodes, bytes and load. "
                   "Only go-fish has it.",
        .tips = "nondeterministic_output",
        GF_ARGS({.name = "which", .type = GF_ARG_ONEOF, .flags = GF_ARG_OPTIONAL,
                 GF_ARGS({.name = "partition", .type = GF_ARG_INTEGER},
                         {.name = "key", .type = GF_ARG_STRING, .token = "KEY"})}),
    },
    {
        .name = "STATUS", .run = cluster_status, .arity = 2, .traits = GF_ABOUT_REPLICAS,
        .flags = GF_HOME | GF_STALE_OK | GF_LOADING_OK | GF_NOSCRIPT | GF_NO_MULTI,
        .since = "7.2.0", .group = "cluster", .complexity = "O(N) in the number of nodes",
        .summary = "The nodes of a spread cluster, with their figures. Only go-fish has it.",
        .tips = "nondeterministic_output",
    },
    {
        .name = "HEALTH", .run = cluster_health, .arity = 2, .traits = GF_ABOUT_REPLICAS,
        .flags = GF_HOME | GF_STALE_OK | GF_LOADING_OK | GF_NOSCRIPT | GF_NO_MULTI,
        .since = "7.2.0", .group = "cluster", .complexity = "O(N) in the number of nodes",
        .summary = "The nodes of a cluster that are in trouble, and why. Only go-fish has it.",
        .tips = "nondeterministic_output",
    },
    {
        .name = "FIGURES", .run = cluster_figures, .arity = 2, .traits = GF_ABOUT_REPLICAS,
        .flags = GF_HOME | GF_STALE_OK | GF_LOADING_OK | GF_NOSCRIPT | GF_NO_MULTI | GF_DANGEROUS,
        .since = "7.2.0", .group = "cluster", .complexity = "O(N) in the number of nodes",
        .summary = "The load, memory and disk of each node of a cluster. Only go-fish has it.",
        .tips = "nondeterministic_output",
    },
    {
        .name = "EACH", .run = cluster_each, .arity = -4, .traits = GF_ABOUT_REPLICAS,
        .flags = GF_HOME | GF_STALE_OK | GF_NOSCRIPT | GF_NO_MULTI | GF_ADMIN,
        .since = "7.2.0", .group = "cluster", .complexity = "O(N) in the number of nodes",
        .summary = "Runs SLOWLOG, COMMANDLOG or HOTKEYS on each node. Only go-fish has it.",
        .tips = "nondeterministic_output",
        GF_ARGS({.name = "command", .type = GF_ARG_STRING},
                {.name = "argument", .type = GF_ARG_STRING, .flags = GF_ARG_MULTIPLE}),
    },
    {
        .name = "ADDSLOTS", .run = cluster_reshape, .flags = CLUSTER_CHANGE, .arity = -3,
        .since = "3.0.0", .group = "cluster", .complexity = "O(N) in the number of slots",
        .summary = "Gives slots to this node.",
        GF_ARGS({.name = "slot", .type = GF_ARG_INTEGER, .flags = GF_ARG_MULTIPLE}),
    },
    {
        .name = "ADDSLOTSRANGE", .run = cluster_reshape, .flags = CLUSTER_CHANGE, .arity = -4,
        .since = "7.0.0", .group = "cluster", .complexity = "O(N) in the number of slots",
        .summary = "Gives ranges of slots to this node.",
        GF_ARGS({.name = "start-slot_end-slot", .type = GF_ARG_BLOCK, .flags = GF_ARG_MULTIPLE,
                 GF_ARGS({.name = "start-slot", .type = GF_ARG_INTEGER},
                         {.name = "end-slot", .type = GF_ARG_INTEGER})}),
    },
    {
        .name = "DELSLOTS", .run = cluster_reshape, .flags = CLUSTER_CHANGE, .arity = -3,
        .since = "3.0.0", .group = "cluster", .complexity = "O(N) in the number of slots",
        .summary = "Takes slots from this node.",
        GF_ARGS({.name = "slot", .type = GF_ARG_INTEGER, .flags = GF_ARG_MULTIPLE}),
    },
    {
        .name = "DELSLOTSRANGE", .run = cluster_reshape, .flags = CLUSTER_CHANGE, .arity = -4,
        .since = "7.0.0", .group = "cluster", .complexity = "O(N) in the number of slots",
        .summary = "Takes ranges of slots from this node.",
        GF_ARGS({.name = "start-slot_end-slot", .type = GF_ARG_BLOCK, .flags = GF_ARG_MULTIPLE,
                 GF_ARGS({.name = "start-slot", .type = GF_ARG_INTEGER},
                         {.name = "end-slot", .type = GF_ARG_INTEGER})}),
    },
    {
        .name = "FLUSHSLOTS", .run = cluster_reshape, .flags = CLUSTER_CHANGE, .arity = 2,
        .since = "3.0.0", .group = "cluster", .complexity = "O(1)",
        .summary = "Takes all slots from this node.",
    },
    {
        .name = "SETSLOT", .run = cluster_reshape, .flags = CLUSTER_CHANGE, .arity = -4,
        .since = "3.0.0", .group = "cluster", .complexity = "O(1)",
        .summary = "Moves a slot, step by step.",
        GF_ARGS({.name = "slot", .type = GF_ARG_INTEGER},
                {.name = "subcommand", .type = GF_ARG_ONEOF,
                 GF_ARGS({.name = "node-id", .type = GF_ARG_STRING, .token = "IMPORTING"},
                         {.name = "node-id", .type = GF_ARG_STRING, .token = "MIGRATING"},
                         {.name = "node-id", .type = GF_ARG_STRING, .token = "NODE"},
                         {.name = "stable", .type = GF_ARG_TOKEN, .token = "STABLE"})}),
    },
    {
        .name = "BUMPEPOCH", .run = cluster_reshape, .flags = CLUSTER_CHANGE, .arity = 2,
        .since = "3.0.0", .group = "cluster", .complexity = "O(1)",
        .summary = "Raises this node's epoch.", .tips = "nondeterministic_output",
    },
    {
        .name = "SET-CONFIG-EPOCH", .run = cluster_reshape, .flags = CLUSTER_CHANGE, .arity = 3,
        .since = "3.0.0", .group = "cluster", .complexity = "O(1)",
        .summary = "Sets a new node's epoch.",
        GF_ARGS({.name = "config-epoch", .type = GF_ARG_INTEGER}),
    },
    {
        .name = "SAVECONFIG", .run = cluster_reshape, .flags = CLUSTER_CHANGE, .arity = 2,
        .since = "3.0.0", .group = "cluster", .complexity = "O(1)",
        .summary = "Writes the cluster's map to disk.",
    },
    {
        .name = "RESET", .run = cluster_reshape, .arity = -2,
        .flags = GF_HOME | GF_ADMIN | GF_NOSCRIPT | GF_STALE_OK,
        .since = "3.0.0", .group = "cluster", .complexity = "O(1)",
        .summary = "Takes this node out of the cluster.",
        GF_ARGS({.name = "hard_soft", .type = GF_ARG_ONEOF, .flags = GF_ARG_OPTIONAL,
                 GF_ARGS({.name = "hard", .type = GF_ARG_TOKEN, .token = "HARD"},
                         {.name = "soft", .type = GF_ARG_TOKEN, .token = "SOFT"})}),
    },
    GF_HELP_ROW("5.0.0", "cluster"),
};

static const struct gf_command commands[] = {
    {
        .name = "CLUSTER", .arity = -2,
        .since = "3.0.0", .group = "cluster", .complexity = "As the subcommand's.",
        .summary = "The nodes, and who has which slots.",
        .subcommands = cluster_subcommands, .subcommands_count = GF_COUNT(cluster_subcommands),
    },
    {
        .name = "READONLY", .run = read_only, .arity = 1,
        .traits = GF_ABOUT_REPLICAS,
        .flags = GF_HOME | GF_LOADING_OK | GF_STALE_OK | GF_FAST, .categories = "@connection",
        .since = "3.0.0", .group = "cluster", .complexity = "O(1)",
        .summary = "Lets a replica answer reads.",
    },
    {
        .name = "READWRITE", .run = read_write, .arity = 1,
        .traits = GF_ABOUT_REPLICAS,
        .flags = GF_HOME | GF_LOADING_OK | GF_STALE_OK | GF_FAST, .categories = "@connection",
        .since = "3.0.0", .group = "cluster", .complexity = "O(1)",
        .summary = "Ends READONLY.",
    },
    {
        .name = "ASKING", .run = agree, .flags = GF_HOME | GF_FAST, .arity = 1,
        .categories = "@connection",
        .since = "3.0.0", .group = "cluster", .complexity = "O(1)",
        .summary = "Lets the next command use a slot that is on its way to this node.",
    },
};
/* clang-format on */

const struct gf_module gf_cluster_module = {
    .abi = GF_MODULE_ABI,
    .name = "cluster",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
