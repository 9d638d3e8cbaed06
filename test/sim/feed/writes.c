/* See writes.h. */
#include "sim/feed/writes.h"

#include "core/text.h"

#define FLUSH_ONE_IN 100
#define BULK_ONE_IN 25
#define APPEND(key, mark) "redis.call('APPEND'," key "," mark ")"
#define DECLARED APPEND("KEYS[1]", "ARGV[1]") APPEND("KEYS[2]", "ARGV[2]")

/* $a and $b are two keys, $A and $B new marks for them, and $t a time to live. */
static const char *const requests[] = {
    "APPEND $a $A",
    "APPEND $a $A",
    "SET $a $A NX PX $t",
    "PEXPIRE $a $t",
    "MULTI;APPEND $a $A;PEXPIRE $a $t;EXEC",
    "PERSIST $a",
    "DEL $a $b",
    "MSET $a $A $b $B",
    "RENAME $a $b",
    "COPY $a $b",
    "MULTI;APPEND $a $A;APPEND $b $B;APPEND $a $A;EXEC",
    "MULTI;APPEND $a $A;COPY $a $b;APPEND $b $B;PEXPIRE $b $t;EXEC",
    "WATCH $b;MULTI;APPEND $a $A;APPEND $b $B;EXEC",
    "EVAL " DECLARED "return(1) 2 $a $b $A $B",
    "EVAL " DECLARED "error() 2 $a $b $A $B",
    "EVAL " APPEND("KEYS[1]", "ARGV[1]") APPEND("ARGV[3]", "ARGV[2]") "return(1) 1 $a $A $B $b",
};

static const char *const flushes[] = {
    "FLUSHALL",
    "FLUSHDB ASYNC",
    "MULTI;APPEND $a $A;FLUSHDB;APPEND $b $B;EXEC",
};

static const char bulk[] = "MULTI;SETRANGE $a 33000 .;APPEND $a $A;APPEND $a $A;DEL $a;EXEC";

static struct sim_writes *running;

static void reply_heard(struct sim_probe *probe, const struct sim_reply *reply)
{
    ptrdiff_t writer = probe - running->load.writers;
    bool has_run = reply->kind != SIM_REPLY_NULL;

    for (uint32_t i = 0; i < reply->elements_count; i++)
        has_run &= reply->elements[i].kind != SIM_REPLY_ERROR;
    for (uint32_t i = running->pending[writer].first; i < running->pending[writer].end; i++)
        running->marks[i].is_acknowledged = has_run;
}

static const char *request_draw(struct sim_world *world)
{
    if (running->has_flushes && sim_one_in(world, FLUSH_ONE_IN))
        return flushes[sim_below(world, GF_COUNT(flushes))];
    if (running->has_bulk && sim_one_in(world, BULK_ONE_IN))
        return bulk;
    return requests[sim_below(world, GF_COUNT(requests))];
}

static uint32_t mark_add(uint32_t key)
{
    GF_ASSERT(running->marks_count < SIM_FEED_MARKS_MAX);
    running->marks[running->marks_count].key = key;
    return running->marks_count++;
}

static void request_send(struct sim_probe *probe)
{
    struct sim_world *world = probe->client.world;
    ptrdiff_t writer = probe - running->load.writers;
    uint32_t keys[2] = {(uint32_t)sim_below(world, SIM_FEED_KEYS)};
    struct gf_buf text = {0};

    keys[1] = (keys[0] + 1 + (uint32_t)sim_below(world, SIM_FEED_KEYS - 1)) % SIM_FEED_KEYS;
    running->pending[writer].first = running->marks_count;
    for (const char *at = request_draw(world); *at; at++) {
        if (*at != '$')
            gf_buf_add(&text, (struct gf_bytes){at, 1});
        else if (*++at == 't')
            gf_text_format(&text, "%u",
                           1 + (uint32_t)(sim_cluster_span(probe->cluster, 3) / SIM_MS));
        else if (*at >= 'a')
            gf_text_format(&text, "k%u", keys[*at - 'a']);
        else
            gf_text_format(&text, ",%u", mark_add(keys[*at - 'A']));
    }
    running->pending[writer].end = running->marks_count;
    probe->heard = reply_heard;
    sim_probe_send(probe, "%.*s", (int)text.size, text.data);
    gf_buf_deinit(&text);
}

void sim_writes_start(struct sim_writes *writes, struct sim_side nodes)
{
    running = writes;
    writes->load = (struct sim_load){.write = request_send,
                                     .written = nodes,
                                     .victims = nodes,
                                     .pause_max_ns = nodes.first->cluster->timeout_ns / 4};
    sim_load_start(&writes->load);
}
