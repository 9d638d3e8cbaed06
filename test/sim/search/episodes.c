/* A run of sim_search: rounds of writes and searches under faults, each followed by an audit. */
#include "sim/cluster/episodes.h"

#include <stdio.h>

#include "shards/base/placement/directory.h"
#include "sim/cluster/scenes/stage.h"
#include "sim/search/documents.h"

#define ROUNDS 3
#define FOUNDERS 3
#define SPREAD_PARTITIONS 8 /* so that each node has some */
#define AFTERMATH 6         /* election timeouts until no lost write can arrive any more */

enum shape { SINGLE, LEADER, SPREAD, SHAPES_COUNT };

static struct sim_load load;

static enum shape shape_of(const char *name)
{
    static const char *const names[] = {"single", "leader", "spread"};
    enum shape shape = SINGLE;

    while (shape < SHAPES_COUNT && strcmp(name, names[shape]) != 0)
        shape++;
    return shape;
}

bool sim_episode_exists(const char *name)
{
    return shape_of(name) < SHAPES_COUNT;
}

static void indexes_create(struct sim_side nodes)
{
    char request[256];

    for (uint32_t i = 0; i < SIM_DOCUMENTS_INDEXES; i++) {
        snprintf(request, sizeof(request), "FT.CREATE %s %s", sim_documents_indexes[i].name,
                 sim_documents_indexes[i].definition);
        sim_side_insist_either(nodes, request, "OK", "Index already exists");
    }
}

static void index_replace(struct sim_side nodes)
{
    uint64_t chosen = sim_below(nodes.first->node.world, SIM_DOCUMENTS_INDEXES);
    char request[64];

    sim_documents_allow_no_index();
    snprintf(request, sizeof(request), "FT.DROPINDEX %s", sim_documents_indexes[chosen].name);
    sim_side_insist_either(nodes, request, "OK", "Unknown");
    indexes_create(nodes);
}

/* The field repeats an old one, so the answers stay as they are. A core backfills only if it has
 * more keys than search-max-pending. */
static void index_alter(struct sim_side nodes, uint32_t round)
{
    uint64_t chosen = sim_below(nodes.first->node.world, SIM_DOCUMENTS_INDEXES);
    char request[96];

    for (uint32_t i = 0; i < 9; i++) {
        snprintf(request, sizeof(request), "SET {d%u}%u x", round, i);
        sim_side_insist(nodes, request, "OK");
    }
    snprintf(request, sizeof(request), "FT.ALTER %s SCHEMA ADD %sn AS n%u NUMERIC",
             sim_documents_indexes[chosen].name, chosen == 0 ? "" : "$.", round);
    sim_side_insist_either(nodes, request, "OK", "Duplicate");
}

/* A node joins in the first round. Then a node is drained, and gets partitions again. */
static void partitions_move(uint32_t round)
{
    struct sim_cluster *cluster = load.written.first->cluster;
    char request[64];

    if (round == 0) {
        (void)sim_cluster_add(cluster);
        load.written.count = load.victims.count = cluster->size;
        return;
    }
    snprintf(request, sizeof(request), "CLUSTER DRAIN %s%u:%u%s",
             cluster->has_names ? "node-" : "10.0.0.",
             (uint32_t)cluster->world->seed % cluster->size, SIM_CLUSTER_PORT,
             round == 1 ? "" : " CANCEL");
    sim_side_insist(load.written, request, "");
}

/* A move is short. So the clients act whenever some core gets a new map, and other cores stall. */
static void maps_follow(struct sim_cluster *cluster)
{
    static uint64_t known_sum;
    struct sim_world *world = cluster->world;
    uint64_t sum = 0;

    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        const struct sim_member *member = &cluster->members[seat];
        const struct gf_server *server = &member->node.server;

        if (!member->runs || member->node.started < server->cores_count)
            continue;
        for (uint16_t i = 0; i < server->cores_count; i++)
            sum += server->workers[i].spread ? server->workers[i].directory->map.version : 0;
    }
    if (sum != known_sum && sim_is_scheduled(&load.round)) {
        struct sim_member *slow = sim_side_draw(load.victims);

        slow->node.tasks[sim_below(world, slow->cores)].stalled_until_ns =
            world->now_ns + sim_cluster_span(cluster, 1) / 4;
        sim_cancel(world, &load.round);
        sim_schedule(world, &load.round, 0);
    }
    known_sum = sum;
}

static void round_play(uint32_t round)
{
    struct sim_cluster *cluster = load.written.first->cluster;
    struct sim_world *world = cluster->world;
    uint64_t enough = sim_documents_judged() + 30;

    load.pause_max_ns = 4 * SIM_MS;
    sim_load_start(&load);
    SIM_RUN_UNTIL(cluster, SIM_LOAD_PATIENCE, sim_documents_judged() >= enough);
    load.pause_max_ns = cluster->timeout_ns / 4;
    if (sim_one_in(world, 2))
        index_replace(load.written);
    index_alter(load.written, round);
    sim_load_stop(&load);

    load.faults_left = 1 + sim_below(world, 3);
    sim_load_start(&load);
    if (cluster->has_copies)
        partitions_move(round);
    while (load.faults_left > 0 || world->now_ns < cluster->troubled_ns)
        sim_cluster_step(cluster);
    sim_cluster_run(cluster, 4 * cluster->timeout_ns);
    sim_load_stop(&load);

    sim_cluster_run(cluster, AFTERMATH * cluster->timeout_ns);
    sim_documents_audit();
}

static void flush_play(struct sim_side nodes)
{
    bool is_async = sim_one_in(nodes.first->node.world, 2);

    sim_side_insist(nodes, is_async ? "FLUSHDB ASYNC" : "FLUSHDB", "OK");
    sim_documents_flushed();
    indexes_create(nodes);
}

uint64_t sim_episodes_play(struct sim_cluster *cluster, const char *only)
{
    enum shape shape = only ? shape_of(only) : (enum shape)(cluster->world->seed % SHAPES_COUNT);
    struct sim_side nodes = {.first = cluster->members, .count = shape == SINGLE ? 1 : FOUNDERS};

    cluster->size = nodes.count;
    cluster->maxmemory_mb = cluster->witnesses = 0;
    cluster->is_async = false;
    cluster->has_copies = shape == SPREAD;
    if (cluster->has_copies) {
        cluster->founders = cluster->copies = FOUNDERS;
        cluster->partitions = SPREAD_PARTITIONS;
    }
    for (uint32_t seat = 0; seat < nodes.count; seat++)
        (void)sim_cluster_add(cluster);
    cluster->stepped = cluster->has_copies ? maps_follow : NULL;
    load.written = load.victims = nodes;
    sim_documents_init(&load);
    indexes_create(nodes);
    if (sim_one_in(cluster->world, 2))
        sim_side_insist(nodes, "CONFIG SET search-max-pending 8", "OK");
    for (uint32_t round = 0; round < ROUNDS; round++) {
        if (round > 0 && sim_one_in(cluster->world, 3))
            flush_play(load.written);
        round_play(round);
    }
    sim_nodes_stop(cluster);
    return sim_documents_judged();
}
