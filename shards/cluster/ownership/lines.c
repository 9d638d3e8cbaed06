/* Calls and accepts lines, and gives their sockets to the beacon. See lines.h. */
#include "shards/cluster/ownership/lines.h"

#include "core/alloc.h"
#include "core/beacon.h"
#include "core/tls_stream.h"
#include "shards/base/placement/directory.h"
#include "shards/cluster/ownership/state.h"
#include "shards/cluster/peers/call.h"
#include "shards/cluster/peers/peers.h"
#include "shards/cluster/peers/state.h"
#include "shards/cluster/peers/wire.h"
#include "shards/server.h"
#include "shards/worker.h"

#define REST_TICKS 3u       /* between two calls */
#define EXCUSE_TIMEOUTS 30u /* more than the longest turn that the beacon calls busy */

struct line {
    struct gf_worker *worker;
    uint64_t life;
    uint16_t node;
    uint32_t rest_ticks;
    struct gf_peer_call *call; /* or NULL */
    struct gf_wire *wire;      /* until it has released its socket; or NULL */
};

struct gf_lines {
    struct line *by_node[GF_NODES_MAX]; /* or NULL; owned */
};

static void line_close(struct line *line)
{
    gf_peer_call_cancel(line->call);
    gf_wire_close(line->wire);
    line->call = NULL;
    line->wire = NULL;
    gf_beacon_connect(line->worker->server->beacon, line->node, -1, NULL);
}

static void wire_released(void *owner, struct gf_socket socket)
{
    struct line *line = owner;

    line->wire = NULL;
    gf_beacon_connect(line->worker->server->beacon, line->node, socket.handle,
                      socket.tls ? gf_tls_stream_dissolve(socket.tls) : NULL);
    gf_log_line(GF_LOG_INFO, "cluster: the beacon is connected to node %u", line->node);
}

static void wire_broken(void *owner, const char *why)
{
    (void)why; /* the caller tries again */
    line_close(owner);
}

static const struct gf_wire_hooks wire_hooks = {.broken = wire_broken, .released = wire_released};

static void line_connect(struct line *line, struct gf_wire *wire)
{
    line_close(line);
    line->wire = wire;
    gf_wire_own(wire, &wire_hooks, line);
    gf_wire_release(wire);
}

static void call_done(void *owner, const struct gf_peer_call_result *result)
{
    struct line *line = owner;

    line->call = NULL;
    if (result->wire)
        line_connect(line, result->wire);
}

/* Makes the line with that number one to `life`; 0: none. Returns it, or NULL. */
static struct line *line_set(struct gf_worker *worker, uint16_t node, uint64_t life)
{
    struct line **line = &worker->nodes->lines->by_node[node];

    if (*line && (*line)->life != life) {
        line_close(*line);
        gf_free(GF_MEMORY_OTHER, *line);
        *line = NULL;
    }
    if (!*line && life != 0) {
        *line = gf_alloc(GF_MEMORY_OTHER, sizeof(**line));
        **line = (struct line){.worker = worker, .life = life, .node = node};
    }
    return *line;
}

static void line_accept(struct gf_worker *worker, struct gf_wire *wire, uint64_t life)
{
    uint16_t node = gf_cluster_map_find_any_life(&worker->directory->map, life);

    if (node == GF_NO_NODE)
        gf_wire_close(wire);
    else
        line_connect(line_set(worker, node, life), wire);
}

static void line_call(struct line *line, const struct gf_map_node *node)
{
    struct gf_callee callee = {
        .purpose = GF_PURPOSE_LINE, .ip = node->ip, .port = node->port, .life = node->life};

    GF_ASSERT(line->life == node->life);
    if (line->call || line->wire ||
        gf_beacon_is_connected(line->worker->server->beacon, line->node))
        return;
    if (line->rest_ticks++ % REST_TICKS == 0)
        line->call = gf_peer_call_start(line->worker->peers, &callee, call_done, line);
}

static bool is_long_ago(const struct gf_worker *worker, uint64_t then_ns)
{
    return worker->core->now_ns > then_ns + gf_directory_timeouts_ns(worker, EXCUSE_TIMEOUTS);
}

/* An idle line carries nothing. So a node that was cut off for long would not notice that the
 * others have closed their ends. */
void gf_lines_tick(struct gf_worker *worker)
{
    const struct gf_directory *directory = worker->directory;
    bool is_out = directory->self == GF_NO_NODE ||
                  (directory->lease_end_ns != 0 && is_long_ago(worker, directory->lease_end_ns));

    if (!worker->nodes->lines)
        return;
    for (uint16_t i = 0; i < directory->map.nodes_count; i++) {
        const struct gf_map_node *node = &directory->map.nodes[i];
        struct line *line = line_set(worker, i, is_out ? 0 : node->life);

        if (line && worker->server->identity->life < line->life)
            line_call(line, node);
    }
}

/* The line to that life of a node stands, and one of its ends is busy. */
static bool line_is_busy(const struct gf_worker *worker, uint64_t life)
{
    uint16_t node;

    if (!gf_peers_self_is_busy(worker))
        return gf_peers_life_is_busy(worker, life);
    node = gf_cluster_map_find_any_life(&worker->directory->map, life);
    return node != GF_NO_NODE && (node == worker->directory->self ||
                                  gf_beacon_is_connected(worker->server->beacon, node));
}

bool gf_lines_excuse(const struct gf_worker *worker, const struct gf_map_node *node,
                     uint64_t beat_ns)
{
    return node->cut_life == 0 && !is_long_ago(worker, beat_ns) && line_is_busy(worker, node->life);
}

void gf_lines_start(struct gf_worker *worker)
{
    if (!worker->server->beacon)
        return;
    worker->nodes->lines = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(struct gf_lines));
    worker->peers->accept_line = line_accept;
}

void gf_lines_stop(struct gf_worker *worker)
{
    if (!worker->nodes->lines)
        return;
    worker->peers->accept_line = NULL;
    for (uint16_t i = 0; i < GF_NODES_MAX; i++)
        (void)line_set(worker, i, 0);
    gf_free(GF_MEMORY_OTHER, worker->nodes->lines);
    worker->nodes->lines = NULL;
}
