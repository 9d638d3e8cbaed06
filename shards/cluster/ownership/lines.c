/* Keeps a line to each node of the map. See lines.h. */
#include "shards/cluster/ownership/lines.h"

#include <stdio.h>

#include "core/alloc.h"
#include "core/beacon.h"
#include "shards/base/placement/directory.h"
#include "shards/cluster/ownership/state.h"
#include "shards/cluster/peers/line.h"
#include "shards/cluster/peers/peers.h"
#include "shards/cluster/peers/state.h"
#include "shards/cluster/peers/wire.h"
#include "shards/server.h"
#include "shards/worker.h"

#define REST_TICKS 3u       /* between two calls */
#define EXCUSE_TIMEOUTS 30u /* more than the longest turn that the beacon calls busy */

struct node_line {
    struct gf_line line;
    uint64_t life;
    uint32_t rest_ticks;
    char name[sizeof("node 65535")];
};

struct gf_lines {
    struct node_line *by_node[GF_NODES_MAX]; /* or NULL; owned */
};

/* Makes the line with that number one to `life`; 0: none. Returns it, or NULL. */
static struct node_line *line_set(struct gf_worker *worker, uint16_t node, uint64_t life)
{
    struct node_line **line = &worker->nodes->lines->by_node[node];

    if (*line && (*line)->life != life) {
        gf_line_close(&(*line)->line);
        gf_free(GF_MEMORY_OTHER, *line);
        *line = NULL;
    }
    if (!*line && life != 0) {
        *line = gf_alloc(GF_MEMORY_OTHER, sizeof(**line));
        **line = (struct node_line){
            .line = {.beacon = worker->server->beacon, .number = node, .name = (*line)->name},
            .life = life};
        snprintf((*line)->name, sizeof((*line)->name), "node %u", node);
    }
    return *line;
}

static void line_accept(struct gf_worker *worker, struct gf_wire *wire, uint64_t life)
{
    uint16_t node = gf_cluster_map_find_any_life(&worker->directory->map, life);

    if (node == GF_NO_NODE)
        gf_wire_close(wire);
    else
        gf_line_connect(&line_set(worker, node, life)->line, wire);
}

static void line_call(struct gf_worker *worker, struct node_line *line,
                      const struct gf_map_node *node)
{
    struct gf_callee callee = {
        .purpose = GF_PURPOSE_LINE, .ip = node->ip, .port = node->port, .life = node->life};

    GF_ASSERT(line->life == node->life);
    if (gf_line_is_missing(&line->line) && line->rest_ticks++ % REST_TICKS == 0)
        gf_line_call(&line->line, worker->peers, &callee);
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
        struct node_line *line = line_set(worker, i, is_out ? 0 : node->life);

        if (line && worker->server->identity->life < line->life)
            line_call(worker, line, node);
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
