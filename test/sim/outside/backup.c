/* Cuts under transfers and faults, taken as in tools/backup_capture.c. Each one is restored. */
#include <stdio.h>

#include "core/text.h"
#include "sim/outside/outside.h"
#include "sim/outside/restore.h"
#include "shards/log/archive_format.h"
#include "shards/placement/wire_format.h"

#define CUTS 5
#define ACCOUNTS 8
#define TOTAL 1000
#define READS_MAX 200 /* for one cut; then the reader is opened again */

struct cut {
    size_t start; /* of its backup in `log` */
    size_t end;
};

struct capture {
    struct sim_probe probe;
    struct sim_side nodes;
    enum gf_tail_state state;
    struct gf_log_place places[SIM_CLUSTER_PARTITIONS_MAX];
    struct gf_buf goals;
    struct gf_buf origin;
    struct gf_buf log; /* all fragments */
    size_t start;      /* of the last full backup */
};

static void transfer_send(struct sim_probe *probe)
{
    struct sim_world *world = probe->client.world;
    int from = (int)sim_below(world, ACCOUNTS);
    int to = (int)sim_below(world, ACCOUNTS);
    int amount = 1 + (int)sim_below(world, 1000);

    if (sim_one_in(world, 4))
        sim_probe_send(probe,
                       "EVAL redis.call('DECRBY',KEYS[1],%d)redis.call('INCRBY',KEYS[2],%d) "
                       "2 a%d a%d",
                       amount, amount, from, to);
    else
        sim_probe_send(probe, "MULTI;DECRBY a%d %d;INCRBY a%d %d;EXEC", from, amount, to, amount);
}

static void origin_heard(struct sim_probe *probe, const struct sim_reply *reply)
{
    struct gf_buf *chunk = &gf_container(probe, struct capture, probe)->origin;
    struct gf_loader loader = gf_loader_of(reply->text);
    struct gf_archive_origin origin;

    SIM_CHECK(probe->client.world, gf_archive_load_origin(&loader, &origin) == GF_OK);
    chunk->size = 0;
    gf_buf_add(chunk,
               (struct gf_bytes){reply->text.data, reply->text.size - gf_loader_left(&loader)});
}

static void goals_set(struct capture *capture, const struct gf_log_place *places)
{
    struct gf_chain chain = {0};

    for (uint32_t id = 0; id < capture->probe.cluster->partitions; id++)
        gf_archive_save_place(&(struct gf_saver){.chain = &chain}, (uint16_t)id, places[id]);
    gf_buf_take_chain(&capture->goals, &chain);
}

static void cut_heard(struct sim_probe *probe, const struct sim_reply *reply)
{
    struct gf_log_place ends[SIM_CLUSTER_PARTITIONS_MAX] = {0};

    for (uint32_t i = 0; i < reply->elements_count; i++) {
        struct gf_loader loader = gf_loader_of(reply->elements[i].text);

        (void)gf_load_u64(&loader); /* the time */
        while (gf_loader_left(&loader) > 0) {
            struct gf_log_place end;
            uint16_t id = gf_archive_load_place(&loader, probe->cluster->partitions, &end);

            ends[id] = end;
        }
    }
    goals_set(gf_container(probe, struct capture, probe), ends);
}

static void fragments_heard(struct sim_probe *probe, const struct sim_reply *reply)
{
    struct capture *capture = gf_container(probe, struct capture, probe);
    struct gf_loader loader = gf_loader_of(reply->text);
    struct gf_fragment fragment;

    capture->state = (enum gf_tail_state)gf_load_u64(&loader);
    gf_buf_add(&capture->log, (struct gf_bytes){loader.at, gf_loader_left(&loader)});
    while (gf_loader_left(&loader) > 0) {
        if (!gf_archive_load_fragment(&loader, capture->places, probe->cluster->partitions,
                                      &fragment))
            sim_fail(probe->client.world, "a fragment does not continue its log");
    }
}

/* It uses up the goals as its last word. */
static bool ask(struct capture *capture, const char *request,
                void (*heard)(struct sim_probe *, const struct sim_reply *))
{
    struct sim_command command = {0};

    sim_cluster_say(capture->probe.cluster, "backup sends: %s", request);
    for (struct gf_bytes words = gf_bytes_of(request); words.size > 0;)
        sim_command_add(&command, gf_text_cut(&words, ' '));
    if (capture->goals.size > 0)
        sim_command_add(&command, gf_buf_bytes(&capture->goals));
    capture->goals.size = 0;
    capture->state = GF_TAIL_BROKEN;
    capture->probe.heard = heard;
    sim_probe_send_command(&capture->probe, &command);
    return sim_probe_wait(&capture->probe, SIM_LOAD_PATIENCE);
}

static bool reader_open(struct capture *capture)
{
    if (capture->state == GF_TAIL_GONE) {
        memset(capture->places, 0, sizeof(capture->places));
        capture->start = capture->log.size;
    }
    sim_probe_close(&capture->probe);
    sim_probe_open(&capture->probe, sim_side_draw(capture->nodes));
    if (!ask(capture, "ARCHIVE DESCRIBE", origin_heard))
        return false;
    goals_set(capture, capture->places);
    return ask(capture, "ARCHIVE OPEN 1 60", NULL);
}

static bool cut_try(struct capture *capture)
{
    if (capture->state != GF_TAIL_REACHED && capture->state != GF_TAIL_MISSED &&
        !reader_open(capture))
        return false;
    if (!ask(capture, "ARCHIVE CUT", cut_heard))
        return false;
    for (int i = 0; i < READS_MAX && ask(capture, "ARCHIVE READ 1", fragments_heard); i++) {
        if (capture->state != GF_TAIL_READING && capture->state != GF_TAIL_WAITING)
            break;
        sim_cluster_run(capture->probe.cluster,
                        capture->state == GF_TAIL_WAITING ? (uint64_t)i * SIM_MS : 0);
    }
    return capture->state == GF_TAIL_REACHED;
}

static struct cut cut_take(struct capture *capture, uint32_t number)
{
    struct sim_cluster *cluster = capture->probe.cluster;
    char mark[32];

    snprintf(mark, sizeof(mark), "SET cut%u 1", number);
    sim_side_insist(capture->nodes, mark, "OK");
    sim_cluster_run(cluster, sim_below(cluster->world, 30 * SIM_MS));
    for (uint32_t tries = 0; !cut_try(capture); tries++) {
        SIM_CHECK(cluster->world, tries < SIM_LOAD_PATIENCE);
        sim_cluster_run(cluster, cluster->timeout_ns);
    }
    return (struct cut){.start = capture->start, .end = capture->log.size};
}

static void accounts_heard(struct sim_probe *probe, const struct sim_reply *reply)
{
    int64_t sum = 0;

    for (uint32_t i = 0; i < reply->elements_count; i++) {
        int64_t amount;

        if (reply->elements[i].kind == SIM_REPLY_BULK &&
            gf_bytes_parse_i64(reply->elements[i].text, &amount))
            sum += amount;
    }
    if (sum != TOTAL)
        sim_fail(probe->client.world, "a restored cut has the sum %lld", (long long)sum);
}

static void cut_check(struct sim_member *outsider, uint32_t number)
{
    struct sim_world *world = outsider->node.world;
    struct sim_probe probe;

    sim_member_rest(outsider, 0);
    sim_side_insist((struct sim_side){outsider, 1}, "DBSIZE", "");
    sim_probe_open(&probe, outsider);
    sim_probe_send(&probe, "GET cut%u", number);
    SIM_CHECK(world, sim_probe_wait(&probe, SIM_LOAD_PATIENCE));
    if (!probe.text[0] && !outsider->cluster->is_async)
        sim_fail(world, "a restored cut lacks an earlier write");
    probe.heard = accounts_heard;
    sim_probe_send(&probe, "MGET total a0 a1 a2 a3 a4 a5 a6 a7");
    SIM_CHECK(world, sim_probe_wait(&probe, SIM_LOAD_PATIENCE));
    sim_probe_close(&probe);
}

uint64_t sim_outside_backup(struct sim_side nodes, struct sim_member *outsider)
{
    struct sim_cluster *cluster = outsider->cluster;
    struct capture capture = {.nodes = nodes, .state = GF_TAIL_GONE};
    struct sim_load load = {.write = transfer_send,
                            .written = nodes,
                            .victims = nodes,
                            .pause_max_ns = 4 * SIM_MS,
                            .faults_left = sim_below(cluster->world, 3)};
    bool is_calm = load.faults_left == 0;
    struct cut cuts[CUTS];

    sim_outside_stop(outsider);
    sim_side_insist(nodes, "SET total 1000", "OK");
    sim_cluster_run(cluster, SIM_ASYNC_NS);
    sim_probe_open(&capture.probe, nodes.first);
    sim_load_start(&load);
    for (uint32_t i = 0; i < CUTS; i++)
        cuts[i] = cut_take(&capture, i);
    sim_load_stop(&load);
    sim_probe_close(&capture.probe);
    if (is_calm && capture.start > 0)
        sim_fail(cluster->world, "a rewrite has taken the log from its reader");
    for (uint32_t i = 0; i < CUTS; i++) {
        struct gf_bytes log = {capture.log.data + cuts[i].start, cuts[i].end - cuts[i].start};

        sim_member_replace_disk(outsider, NULL);
        sim_restore(&outsider->node.machine, gf_buf_bytes(&capture.origin), log);
        cut_check(outsider, i);
        sim_outside_stop(outsider);
    }
    gf_buf_deinit(&capture.goals);
    gf_buf_deinit(&capture.origin);
    gf_buf_deinit(&capture.log);
    return load.answers_count;
}
