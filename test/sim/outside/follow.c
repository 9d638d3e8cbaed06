/* One side follows the other under writes and faults. After the cut-over both have the same. */
#include <stdio.h>

#include "core/hash.h"
#include "sim/cluster/scenes/stage.h"
#include "sim/outside/outside.h"

#define KEYS 10 /* of each type, in each database */
#define DATABASES 2
#define EXPIRED_NS (2 * SIM_S) /* then all short lives are over, by any clock */
#define SENT_NS (2 * SIM_S)    /* then a source without faults has sent all */

/* A key is the letter of its type, and a digit. Each # is a random digit, and ? is one type. */
static const char types[] = "slhezx";
static const char *const writes[] = {
    "SET s# ###",
    "SET s# # PX 1##",
    "APPEND s# #",
    "MSET s# # s# #",
    "RPUSH l# # # #",
    "LMOVE l# l# LEFT RIGHT",
    "LPOP l# 3",
    "HSET h# 0 # 1 # 2 #",
    "HPEXPIRE h# 1## FIELDS 1 0",
    "HEXPIRE h# 9#### FIELDS 1 1",
    "SADD e# # # a#",
    "SPOP e#",
    "ZADD z# # # # #",
    "ZUNIONSTORE z# 2 z# z#",
    "XADD x# MAXLEN 5 * f #",
    "PEXPIRE ?# 1##",
    "EXPIRE ?# 9####",
    "PERSIST ?#",
    "RENAME ?# ?#",
    "MOVE ?# 1",
    "MULTI;COPY ?# ?# REPLACE;DEL ?#;EXEC",
};
static const char *const rare_writes[] = {"SWAPDB 0 1", "FLUSHDB"};
static const char *const reads[] = {
    "GET s#",
    "LRANGE l# 0 -1",
    "HMGET h# 0 1 2;HPEXPIRETIME h# FIELDS 3 0 1 2",
    "SORT_RO e# ALPHA",
    "ZRANGE z# 0 -1 WITHSCORES",
    "XRANGE x# - +",
};

struct reader {
    struct sim_probe probe;
    uint64_t digest;
};

static void write_send(struct sim_probe *probe)
{
    struct sim_world *world = probe->client.world;
    char type = types[sim_below(world, GF_COUNT(reads))];
    char text[64];

    snprintf(text, sizeof(text), "%s",
             sim_one_in(world, 200) ? rare_writes[sim_below(world, GF_COUNT(rare_writes))]
                                    : writes[sim_below(world, GF_COUNT(writes))]);
    for (char *at = text; (at = strpbrk(at, "#?"));)
        *at = *at == '?' ? type : (char)('0' + sim_below(world, KEYS));
    sim_probe_send(probe, "SELECT %d;%s", (int)sim_below(world, DATABASES), text);
}

static void key_heard(struct sim_probe *probe, const struct sim_reply *reply)
{
    uint64_t *digest = &gf_container(probe, struct reader, probe)->digest;

    for (uint32_t i = 0; i < reply->elements_count; i++) {
        const struct sim_reply *part = &reply->elements[i];

        SIM_CHECK(probe->client.world, part->kind != SIM_REPLY_ERROR);
        *digest = part->kind == SIM_REPLY_BULK
                      ? gf_hash64(part->text.data, part->text.size, *digest)
                      : gf_hash64(&part->integer, sizeof(part->integer), *digest);
    }
}

static uint64_t key_digest(struct sim_side side, uint32_t db, uint32_t type, uint32_t key)
{
    struct reader reader = {0};
    char text[64];

    snprintf(text, sizeof(text), "%s", reads[type]);
    for (char *at = text; (at = strchr(at, '#'));)
        *at = (char)('0' + key);
    sim_probe_open(&reader.probe, sim_side_draw(side));
    reader.probe.heard = key_heard;
    sim_probe_send(&reader.probe, "SELECT %u;MULTI;PEXPIRETIME %c%u;%s;EXEC", db, types[type], key,
                   text);
    if (!sim_probe_wait(&reader.probe, SIM_LOAD_PATIENCE))
        sim_fail(side.first->node.world, "%s gets: %s", text, reader.probe.text);
    sim_probe_close(&reader.probe);
    return reader.digest;
}

static void sides_compare(struct sim_side source, struct sim_side replica, uint32_t db)
{
    for (uint32_t type = 0; type < GF_COUNT(reads); type++) {
        for (uint32_t key = 0; key < KEYS; key++) {
            uint64_t digest = key_digest(source, db, type, key);

            if (key_digest(replica, db, type, key) != digest)
                sim_fail(source.first->node.world, "%c%u differs in database %u", types[type], key,
                         db);
        }
    }
}

static void catch_up(struct sim_side source)
{
    source.count = 1; /* the node that is followed */
    sim_side_insist(source, "REPLCONF CATCH-UP 1000", "1");
}

static void follow_begin(struct sim_load *load, struct sim_side replica)
{
    struct sim_cluster *cluster = replica.first->cluster;
    char order[64];

    sim_side_insist(load->written, "SET s0 first", "OK");
    sim_side_insist(replica, "MSET s0 stale s1 stale", "OK");
    sim_load_start(load);
    sim_cluster_run(cluster, SIM_S);
    sim_load_stop(load);
    snprintf(order, sizeof(order), "REPLICAOF 10.0.0.%u %d", load->written.first->seat,
             SIM_CLUSTER_PORT);
    sim_side_insist(replica, order, "OK");
    if (cluster->is_async)
        sim_cluster_run(cluster, SIM_ASYNC_NS);
}

static void burst_write(struct sim_load *load)
{
    struct sim_cluster *cluster = load->written.first->cluster;

    load->pause_max_ns = 4 * SIM_MS;
    sim_cluster_run(cluster, sim_below(cluster->world, 150 * SIM_MS));
    sim_load_stop(load);
}

static void end_without_source(struct sim_load *load, struct sim_side replica)
{
    burst_write(load);
    catch_up(load->written);
    sim_outside_stop(load->written.first);
    sim_side_insist_either(replica, "REPLICAOF NO ONE", "ERR", "cannot be reached");
    sim_side_insist(replica, "REPLICAOF NO WAIT", "OK");
    sim_member_rest(load->written.first, 0);
}

static void end_caught_up(struct sim_load *load, struct sim_side replica)
{
    burst_write(load);
    catch_up(load->written);
    sim_side_insist(replica, "REPLICAOF NO ONE", "OK");
}

/* The cut-over has to wait for the last writes, which a pause holds up. */
static void end_behind(struct sim_load *load, struct sim_side replica)
{
    sim_side_insist(replica, "CLIENT PAUSE 4000 WRITE", "OK");
    burst_write(load);
    sim_cluster_run(replica.first->cluster, SENT_NS);
    sim_side_insist(replica, "REPLICAOF NO ONE", "OK");
}

static void (*const endings[])(struct sim_load *load, struct sim_side replica) = {
    end_without_source, end_behind, end_caught_up};

uint64_t sim_outside_follow(struct sim_side nodes, struct sim_member *outsider)
{
    struct sim_cluster *cluster = outsider->cluster;
    struct sim_world *world = cluster->world;
    struct sim_side single = {.first = outsider, .count = 1};
    struct sim_side source = world->seed % 2 ? single : nodes;
    struct sim_side replica = world->seed % 2 ? nodes : single;
    struct sim_load load = {.write = write_send,
                            .written = source,
                            .victims = {.first = nodes.first, .count = cluster->size},
                            .pause_max_ns = 80 * SIM_MS};

    follow_begin(&load, replica);
    load.faults_left = sim_below(world, 4);
    sim_load_start(&load);
    while (load.faults_left > 0 || world->now_ns < cluster->troubled_ns)
        sim_cluster_step(cluster);
    catch_up(source);
    endings[(world->seed + world->seed / 3) % GF_COUNT(endings)](&load, replica);
    sim_cluster_run(cluster, EXPIRED_NS);
    for (uint32_t seat = 0; seat < cluster->size; seat++)
        sim_side_insist((struct sim_side){&cluster->members[seat], 1}, "SET writable 1", "OK");
    for (uint32_t db = 0; db < DATABASES; db++)
        sides_compare(source, replica, db);
    return load.answers_count;
}
