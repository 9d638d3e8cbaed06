/* Cuts under locks, as older tools take them, under transfers and faults. Each one is restored. */
#include <stdio.h>

#include "sim/outside/capture.h"
#include "sim/outside/outside.h"

#define CUTS 5
#define ACCOUNTS 8
#define TOTAL 1000

void sim_outside_transfer(struct sim_probe *probe)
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

static struct sim_cut cut_take(struct sim_capture *capture, uint32_t number)
{
    struct sim_cluster *cluster = capture->probe.cluster;
    char mark[32];

    snprintf(mark, sizeof(mark), "SET cut%u 1", number);
    sim_side_insist(capture->nodes, mark, "OK");
    sim_cluster_run(cluster, sim_below(cluster->world, 30 * SIM_MS));
    return sim_capture_cut(capture);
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

void sim_outside_check_sum(struct sim_probe *probe)
{
    probe->heard = accounts_heard;
    sim_probe_send(probe, "MGET total a0 a1 a2 a3 a4 a5 a6 a7");
    SIM_CHECK(probe->client.world, sim_probe_wait(probe, SIM_LOAD_PATIENCE));
    probe->heard = NULL;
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
    sim_outside_check_sum(&probe);
    sim_probe_close(&probe);
}

uint64_t sim_outside_backup(struct sim_side nodes, struct sim_member *outsider)
{
    struct sim_cluster *cluster = outsider->cluster;
    struct sim_capture capture;
    struct sim_load load = {.write = sim_outside_transfer,
                            .written = nodes,
                            .victims = nodes,
                            .pause_max_ns = 4 * SIM_MS,
                            .faults_left = sim_below(cluster->world, 3)};
    bool is_calm = load.faults_left == 0;
    struct sim_cut cuts[CUTS];

    sim_outside_stop(outsider);
    sim_side_insist(nodes, "SET total 1000", "OK");
    sim_cluster_run(cluster, SIM_ASYNC_NS);
    sim_capture_init(&capture, nodes);
    sim_load_start(&load);
    for (uint32_t i = 0; i < CUTS; i++)
        cuts[i] = cut_take(&capture, i);
    sim_load_stop(&load);
    sim_probe_close(&capture.probe);
    if (is_calm && capture.start > 0)
        sim_fail(cluster->world, "a rewrite has taken the log from its reader");
    for (uint32_t i = 0; i < CUTS; i++) {
        sim_capture_restore(&capture, cuts[i], outsider);
        cut_check(outsider, i);
        sim_outside_stop(outsider);
    }
    sim_capture_deinit(&capture);
    return load.answers_count;
}
