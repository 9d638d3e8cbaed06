/* A run of sim_feed: writes under faults, and then an audit of the whole stream. */
#include "sim/cluster/episodes.h"

#include <stdio.h>

#include "modules/keyspace/keyspace.h"
#include "shards/services/courier/feed_courier.h"
#include "sim/cluster/faults.h"
#include "sim/cluster/scenes/stage.h"
#include "sim/feed/reader.h"

#define FAULTS 4
#define PARTITIONS 8
#define HURRY_NS (10 * SIM_MS)
#define SETTLE_TIMEOUTS 4

static const struct layout {
    const char *name;
    uint32_t nodes_count;
    uint32_t copies; /* of a spread cluster */
    bool is_async;
    bool is_cache;
} layouts[] = {
    {.name = "cache", .nodes_count = 1, .is_cache = true},
    {.name = "single", .nodes_count = 1},
    {.name = "single-async", .nodes_count = 1, .is_async = true},
    {.name = "leader", .nodes_count = 3},
    {.name = "leader-async", .nodes_count = 3, .is_async = true},
    {.name = "spread", .nodes_count = 3, .copies = 1, .is_cache = true},
    {.name = "copies", .nodes_count = 3, .copies = 3},
    {.name = "copies-async", .nodes_count = 3, .copies = 3, .is_async = true},
};

static struct sim_writes writes;
static struct sim_reader reader;

static const struct layout *layout_find(const char *name)
{
    for (size_t i = 0; i < GF_COUNT(layouts); i++) {
        if (strcmp(name, layouts[i].name) == 0)
            return &layouts[i];
    }
    return NULL;
}

bool sim_episode_exists(const char *name)
{
    return layout_find(name) != NULL;
}

static struct sim_side nodes_of(struct sim_cluster *cluster)
{
    return (struct sim_side){cluster->members, cluster->size};
}

static void nodes_await(struct sim_cluster *cluster)
{
    SIM_RUN_UNTIL(cluster, SIM_LOAD_PATIENCE, cluster->world->now_ns >= cluster->troubled_ns);
    sim_cluster_run(cluster, SETTLE_TIMEOUTS * cluster->timeout_ns);
    for (uint32_t seat = 0; seat < cluster->size; seat++)
        sim_side_insist((struct sim_side){&cluster->members[seat], 1}, "HEALTH", "OK");
}

/* ---- faults ---------------------------------------------------------------------------------- */

static void single_strike(struct sim_member *victim)
{
    struct sim_world *world = victim->node.world;
    uint64_t rest_ns = 1 + sim_cluster_span(victim->cluster, 2);

    sim_cluster_say(victim->cluster, "FAULT restart");
    if (sim_one_in(world, 4))
        victim->cores = 1 + (uint32_t)sim_below(world, SIM_CLUSTER_CORES_MAX);
    if (sim_one_in(world, 6))
        sim_member_stop(victim, rest_ns);
    else
        sim_member_crash(victim, !sim_one_in(world, 4), rest_ns);
}

static void cluster_strike(struct sim_cluster *cluster)
{
    struct sim_member *victim = sim_side_draw(nodes_of(cluster));
    bool is_mild = sim_one_in(cluster->world, 3);

    if (cluster->founders == 0 && is_mild)
        sim_faults_strike(victim);
    else if (cluster->founders == 0)
        sim_faults_depose(sim_cluster_leader(cluster) ?: victim);
    else if (is_mild)
        sim_faults_disturb(victim);
    else if (cluster->has_copies)
        sim_faults_strike_copies(victim);
    else
        sim_faults_strike_cache(victim);
}

/* A former leader's courier works beside the new one only for a moment. These rivals stay. */
static void rivals_start(struct sim_member *member)
{
    if (!member->runs || !sim_node_is_serving(&member->node) || sim_node_is_stopping(&member->node))
        return;
    for (uint16_t core = 0; core < member->node.server.cores_count; core++) {
        struct gf_worker *worker = sim_member_enter(member, core);
        const struct gf_destination *feed = gf_hints_destination(worker, 0);
        struct gf_courier *rival = feed ? &worker->couriers->carriers[GF_FEEDS_MAX - 1] : NULL;

        if (rival && !gf_routine_runs(&rival->routine)) {
            *rival = (struct gf_courier){.worker = worker, .number = feed->number};
            gf_courier_start(rival, gf_feed_courier_run);
        }
    }
    gf_core_enter(NULL);
}

/* The writers hurry before the fault, so that it meets hints in every stage. */
static void fault_play(struct sim_cluster *cluster, const struct layout *layout)
{
    struct sim_world *world = cluster->world;
    uint64_t enough = writes.load.answers_count + 10 + sim_below(world, 80);

    if (writes.has_bulk)
        rivals_start(sim_side_draw(nodes_of(cluster)));
    if (sim_one_in(world, 3))
        sim_side_draw(nodes_of(cluster))->node.machine.disk.delay_max_ns = 30 * SIM_MS;
    writes.load.pause_max_ns = HURRY_NS;
    SIM_RUN_UNTIL(cluster, 3, writes.load.answers_count >= enough);
    sim_cluster_run(cluster, sim_below(world, HURRY_NS));
    if (cluster->size > 1)
        cluster_strike(cluster);
    else if (!layout->is_cache)
        single_strike(cluster->members);
    writes.load.pause_max_ns = cluster->timeout_ns;
    sim_cluster_run(cluster, sim_below(world, (cluster->size > 1 ? 6 : 2) * cluster->timeout_ns));
    sim_faults_heal(cluster);
    sim_cluster_run(cluster, sim_below(world, 2 * cluster->timeout_ns));
}

static void drain(struct sim_member *member, const char *ending)
{
    char request[64];

    snprintf(request, sizeof(request), "CLUSTER DRAIN %s%u:%u%s",
             member->cluster->has_names ? "node-" : "10.0.0.", member->seat, SIM_CLUSTER_PORT,
             ending);
    sim_side_insist(nodes_of(member->cluster), request, "");
}

/* A node joins, and a founder is drained. */
static void moves_play(struct sim_cluster *cluster, const struct layout *layout)
{
    struct sim_member *drained = sim_side_draw(nodes_of(cluster));

    (void)sim_cluster_add(cluster);
    fault_play(cluster, layout);
    drain(drained, "");
    fault_play(cluster, layout);
    drain(drained, " CANCEL");
}

/* ---- the audit ------------------------------------------------------------------------------- */

static bool partition_has_hints(const struct gf_worker *worker,
                                const struct gf_partition *partition)
{
    const struct gf_keyspace *hints = partition->databases[gf_hints_db(worker, 0)];

    return hints && gf_keyspace_count(hints) > 0;
}

/* In any copy. */
static bool has_hints(const struct sim_cluster *cluster)
{
    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        const struct sim_member *member = &cluster->members[seat];

        if (!member->runs || !sim_node_is_serving(&member->node))
            return true;
        for (uint16_t id = 0; id < PARTITIONS; id++) {
            const struct gf_worker *worker = sim_stage_owner(member, id);

            if (partition_has_hints(worker, worker->partitions[id]) ||
                (cluster->has_copies && partition_has_hints(worker, worker->replay.partitions[id])))
                return true;
        }
    }
    return false;
}

static void audit(struct sim_cluster *cluster)
{
    const char *symptom = NULL;

    sim_cluster_say(cluster, "AUDIT");
    gf_buf_deinit(&reader.ids);
    reader = (struct sim_reader){.writes = &writes, .may_lose_partitions = cluster->copies == 1};
    for (uint32_t attempt = 0; attempt < SIM_STAGE_PATIENCE; attempt++) {
        symptom = has_hints(cluster)
                      ? "a hint is left"
                      : sim_reader_catch_up(&reader, sim_side_draw(nodes_of(cluster)));
        if (!symptom)
            return;
        sim_cluster_run(cluster, cluster->timeout_ns);
    }
    sim_cluster_fail(cluster, symptom);
}

/* ---- the course ------------------------------------------------------------------------------ */

static void nodes_start(struct sim_cluster *cluster, const struct layout *layout)
{
    cluster->size = layout->nodes_count;
    cluster->bad_clock %= cluster->size;
    cluster->partitions = PARTITIONS;
    cluster->maxmemory_mb = cluster->witnesses = 0;
    cluster->is_async = layout->is_async;
    cluster->has_batches = sim_one_in(cluster->world, 2);
    cluster->founders = layout->copies > 0 ? cluster->size : 0;
    cluster->copies = layout->copies;
    cluster->has_copies = layout->copies > 1;
    cluster->trusts_scripts = false;
    if (cluster->size == 1)
        cluster->cores_max = SIM_CLUSTER_CORES_MAX;
    for (uint32_t seat = 0; seat < cluster->size; seat++)
        sim_cluster_add(cluster)->options = layout->is_cache ? "durability none\n" : NULL;
    nodes_await(cluster);
}

uint64_t sim_episodes_play(struct sim_cluster *cluster, const char *only)
{
    struct sim_world *world = cluster->world;
    const struct layout *layout =
        only ? layout_find(only) : &layouts[world->seed % GF_COUNT(layouts)];

    world->kind.crashes = true;
    world->kind.pieces = sim_one_in(world, 4);
    writes.has_flushes = sim_one_in(world, 4);
    writes.has_bulk = !world->kind.pieces && sim_one_in(world, 4);
    nodes_start(cluster, layout);
    sim_side_insist_either(nodes_of(cluster),
                           "FEED.CREATE " SIM_FEED_STREAM " PREFIX k VALUES MAXLEN 0", "OK",
                           "has a feed already");
    sim_side_insist(nodes_of(cluster), "SET " SIM_FEED_FIRST_KEY " 1", "OK");
    audit(cluster);
    sim_writes_start(&writes, nodes_of(cluster));
    for (uint32_t i = 0; i < (layout->copies > 0 ? FAULTS / 2 : FAULTS); i++)
        fault_play(cluster, layout);
    if (layout->copies > 0)
        moves_play(cluster, layout);
    sim_load_stop(&writes.load);
    nodes_await(cluster);
    audit(cluster);
    if (!layout->is_async)
        sim_reader_check_marks(&reader);
    sim_nodes_stop(cluster);
    return reader.entries_count;
}
