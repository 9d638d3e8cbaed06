/* The tool's code archives under transfers, faults, a join and a drain. Each mark is restored. */
#include <stdio.h>

#include "core/alloc.h"
#include "sim/outside/chain.h"
#include "sim/outside/outside.h"
#include "sim/outside/restore.h"
#include "tools/backup_capture.h"

#define MARKS 14
#define JOIN_MARK 3
#define DRAIN_MARK 8
#define CHAINS 2
#define TOKEN_NAMES 4

struct mark {
    size_t start, end;      /* of its backup, in archive.chunks */
    uint64_t least[CHAINS]; /* the writes that were answered before its cut began */
};

struct archive {
    struct backup_sink sink;
    struct sim_side nodes;
    struct sim_load load;
    struct sim_chain chains[CHAINS];
    struct gf_buf chunks; /* as for sim_restore_chunks */
    struct mark marks[MARKS + 1];
    uint32_t marks_count;
    bool is_calm;
};

static void write_send(struct sim_probe *probe)
{
    struct sim_world *world = probe->client.world;

    if (sim_one_in(world, 3))
        sim_probe_send(probe, "RENAME token%u token%u", (unsigned)sim_below(world, TOKEN_NAMES),
                       (unsigned)sim_below(world, TOKEN_NAMES));
    else
        sim_outside_transfer(probe);
}

static void sink_chunk(struct backup_sink *sink, struct gf_bytes chunk)
{
    sim_chunks_add(&gf_container(sink, struct archive, sink)->chunks, chunk);
}

/* Keys that go between two marks show whether a partition that restarts is emptied. */
static void generation_begin(struct sim_side nodes, uint32_t number)
{
    char request[256];

    snprintf(request, sizeof(request),
             "MULTI;DEL g%1$ua g%1$ub g%1$uc g%1$ud g%1$ue g%1$uf;"
             "MSET g%2$ua 1 g%2$ub 1 g%2$uc 1 g%2$ud 1 g%2$ue 1 g%2$uf 1;EXEC",
             number - 1, number);
    sim_side_insist(nodes, request, "");
}

static void generation_check(struct sim_probe *probe)
{
    sim_probe_send(probe, "EVAL return(tostring(#redis.call('KEYS','g*'))) 0");
    SIM_CHECK(probe->client.world, sim_probe_wait(probe, SIM_LOAD_PATIENCE));
    if (strcmp(probe->text, "6") != 0)
        sim_fail(probe->client.world, "a restored mark has %s keys of generations", probe->text);
}

static void nodes_change(struct archive *archive)
{
    struct sim_cluster *cluster = archive->nodes.first->cluster;
    char drain[64];

    if (archive->marks_count == JOIN_MARK) {
        sim_cluster_say(cluster, "JOIN node %u", sim_cluster_add(cluster)->seat);
        archive->nodes.count++;
    } else if (archive->marks_count == DRAIN_MARK) {
        snprintf(drain, sizeof(drain), "CLUSTER DRAIN %s%u:%u",
                 cluster->has_names ? "node-" : "10.0.0.",
                 (unsigned)sim_below(cluster->world, cluster->founders), SIM_CLUSTER_PORT);
        sim_side_insist(archive->nodes, drain, "");
    }
}

static void chains_rest(struct archive *archive, uint64_t duration_ns)
{
    for (uint32_t i = 0; i < CHAINS; i++)
        archive->chains[i].rests = true;
    sim_cluster_run(archive->nodes.first->cluster, duration_ns);
    for (uint32_t i = 0; i < CHAINS; i++)
        archive->chains[i].rests = false;
    sim_cluster_run(archive->nodes.first->cluster, 20 * SIM_MS);
}

static bool sink_mark(struct backup_sink *sink, uint64_t time_ms)
{
    struct archive *archive = gf_container(sink, struct archive, sink);
    struct sim_cluster *cluster = archive->nodes.first->cluster;
    struct mark *mark = &archive->marks[archive->marks_count++];
    bool moves = archive->marks_count == JOIN_MARK || archive->marks_count == DRAIN_MARK;

    sim_cluster_say(cluster, "MARK %u at %llu", archive->marks_count, (unsigned long long)time_ms);
    mark->end = archive->chunks.size;
    mark[1].start = mark->start;
    generation_begin(archive->load.written, archive->marks_count + 1);
    if (cluster->has_copies)
        nodes_change(archive);
    chains_rest(archive, cluster->has_copies && moves
                             ? sim_below(cluster->world, 6 * cluster->timeout_ns)
                             : sim_cluster_span(cluster, 1));
    for (uint32_t i = 0; i < CHAINS; i++)
        mark[1].least[i] = archive->chains[i].answered;
    return archive->marks_count < MARKS;
}

/* Only a spread cluster goes on when a rewrite has taken the log from a reader that had failed. */
static void archive_take(struct archive *archive)
{
    struct sim_cluster *cluster = archive->nodes.first->cluster;
    const struct client_options options = {.host = "node-0", .port = "6379"};
    char reason[BACKUP_REASON_MAX];

    while (!backup_capture(&options, &archive->sink, reason)) {
        if (cluster->has_copies || archive->is_calm)
            sim_fail(cluster->world, "the archive has a gap: %s", reason);
        archive->marks[archive->marks_count].start = archive->chunks.size;
        sim_side_insist((struct sim_side){archive->nodes.first, 1}, "ARCHIVE DESCRIBE", "");
    }
}

static void mark_check(const struct archive *archive, const struct mark *mark,
                       struct sim_member *outsider)
{
    struct sim_world *world = outsider->node.world;
    struct sim_probe probe;

    sim_member_replace_disk(outsider, NULL);
    sim_restore_chunks(
        &outsider->node.machine,
        (struct gf_bytes){archive->chunks.data + mark->start, mark->end - mark->start});
    sim_member_rest(outsider, 0);
    sim_side_insist((struct sim_side){outsider, 1}, "DBSIZE", "");
    sim_probe_open(&probe, outsider);
    if (archive->is_calm || !outsider->cluster->is_async) { /* else answered writes may be lost */
        for (uint32_t i = 0; i < CHAINS; i++)
            sim_chain_check(&archive->chains[i], &probe, mark->least[i]);
        generation_check(&probe);
    }
    sim_probe_send(&probe,
                   "EVAL return(tostring(redis.call('EXISTS',unpack(KEYS)))) 4 token0 token1 "
                   "token2 token3");
    SIM_CHECK(world, sim_probe_wait(&probe, SIM_LOAD_PATIENCE));
    if (strcmp(probe.text, "1") != 0)
        sim_fail(world, "a restored mark has %s tokens", probe.text);
    sim_outside_check_sum(&probe);
    sim_probe_close(&probe);
    sim_outside_stop(outsider);
}

static struct sim_side nodes_add(struct sim_cluster *cluster, enum sim_layout layout)
{
    struct sim_side nodes = {.first = cluster->members, .count = layout == SIM_ONE_NODE ? 1 : 3};

    cluster->size = nodes.count;
    cluster->maxmemory_mb = cluster->witnesses = 0;
    cluster->is_async = cluster->world->seed % 2;
    cluster->partitions = cluster->partitions == 4 ? 4 : 8;
    cluster->has_copies = layout == SIM_SPREAD;
    if (cluster->has_copies)
        cluster->founders = cluster->copies = nodes.count;
    for (uint32_t seat = 0; seat < nodes.count; seat++) {
        struct sim_member *member = sim_cluster_add(cluster);

        if (layout != SIM_SPREAD) /* one core cuts at one moment anyway */
            member->cores = 2 + (uint32_t)sim_below(cluster->world, SIM_CLUSTER_CORES_MAX - 1);
    }
    return nodes;
}

uint64_t sim_outside_archive(struct sim_cluster *cluster, enum sim_layout layout)
{
    struct archive *archive = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*archive));
    struct sim_side nodes = archive->nodes = nodes_add(cluster, layout);
    struct sim_member *outsider;
    uint64_t answers_count;

    archive->is_calm = sim_one_in(cluster->world, 2);
    archive->sink = (struct backup_sink){.chunk = sink_chunk, .mark = sink_mark};
    archive->load = (struct sim_load){.write = write_send,
                                      .written = nodes,
                                      .victims = nodes,
                                      .pause_max_ns = 30 * SIM_MS,
                                      .faults_left = archive->is_calm ? 0 : 3};
    sim_side_insist(nodes, "MSET total 1000 token0 1", "OK");
    generation_begin(nodes, 1);
    sim_cluster_run(cluster, SIM_ASYNC_NS);
    sim_side_insist((struct sim_side){nodes.first, 1}, "ARCHIVE DESCRIBE", "");
    for (uint32_t i = 0; i < CHAINS; i++)
        sim_chain_start(&archive->chains[i], &archive->nodes, i);
    sim_load_start(&archive->load);
    archive_take(archive);
    for (uint32_t i = 0; i < CHAINS; i++)
        sim_chain_stop(&archive->chains[i]);
    sim_load_stop(&archive->load);
    sim_nodes_stop(cluster);
    outsider = sim_outside_add(cluster);
    sim_outside_stop(outsider);
    for (uint32_t i = 0; i < MARKS; i++)
        mark_check(archive, &archive->marks[i], outsider);
    answers_count = archive->load.answers_count;
    gf_buf_deinit(&archive->chunks);
    gf_free(GF_MEMORY_OTHER, archive);
    return answers_count;
}
