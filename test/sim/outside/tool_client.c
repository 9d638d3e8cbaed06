/* See tool_client.h. The linker takes these functions, and leaves out the real ones. */
#include "sim/outside/tool_client.h"

#include <stdarg.h>
#include <stdio.h>

#include "core/text.h"
#include "shards/base/placement/wire_format.h"
#include "shards/cluster/transport/resp.h"
#include "sim/cluster/scenes/probe.h"
#include "tools/client.h"
#include "tools/progress.h"

#define LINES_MAX 16
#define STALLS_MAX 40
#define STALL_STEPS 8 /* between two stalls, on average */
#define STALL_NS_MAX (20 * SIM_MS)
#define ANSWER_TIMEOUTS 8         /* of elections; less than the tool's own, to keep runs short */
#define SEND_NS_MAX (40 * SIM_MS) /* the tool may stall for longer than its first hold */
#define REST_MS_MAX 200           /* a longer rest is that between two marks, and is left out */

/* A connection. The tool has one request under way on it. */
struct line {
    struct sim_probe probe;
    bool is_used;
    bool marks; /* its request is MARK */
    char type;  /* of the answer; 0: none */
    struct gf_buf text;
};

static struct {
    struct sim_cluster *cluster;
    struct line lines[LINES_MAX];
    bool has_failed;
} tool;

void sim_tool_attach(struct sim_cluster *cluster)
{
    tool.cluster = cluster;
}

static void line_ended(struct sim_probe *probe, const struct sim_reply *reply)
{
    struct line *line = gf_container(probe, struct line, probe);

    if (!reply)
        return;
    SIM_CHECK(probe->client.world, reply->kind != SIM_REPLY_ARRAY); /* as of a cut under locks */
    line->type = reply->kind == SIM_REPLY_BULK ? '$' : reply->kind == SIM_REPLY_ERROR ? '-' : '+';
    line->text.size = 0;
    gf_buf_add(&line->text, reply->text);
}

void client_open(struct client *client, const struct client_options *options)
{
    const char *seat = options->host + strlen(options->host);
    struct line *line;

    *client = (struct client){0};
    while (tool.lines[client->fd].is_used)
        SIM_CHECK(tool.cluster->world, ++client->fd < LINES_MAX);
    while (seat > options->host && seat[-1] >= '0' && seat[-1] <= '9')
        seat--;
    line = &tool.lines[client->fd];
    *line = (struct line){.is_used = true};
    sim_probe_open(&line->probe, &tool.cluster->members[strtoul(seat, NULL, 10)]);
    line->probe.ended = line_ended;
}

void client_close(struct client *client)
{
    struct line *line = &tool.lines[client->fd];

    sim_probe_close(&line->probe);
    gf_buf_deinit(&line->text);
    line->is_used = false;
}

void client_send(struct client *client, struct gf_chain *requests)
{
    struct line *line = &tool.lines[client->fd];
    struct sim_world *world = tool.cluster->world;
    struct sim_command command = {0};
    struct gf_buf request = {0};
    struct gf_bytes rest;

    gf_buf_take_chain(&request, requests);
    rest = gf_resp_body(gf_buf_bytes(&request));
    for (uint64_t i = 0; i < gf_resp_count(gf_buf_bytes(&request)); i++) {
        struct gf_bytes word = gf_resp_next_text(&rest);

        if (i == 1)
            line->marks = gf_bytes_is(word, "MARK");
        if (i == 1)
            sim_cluster_say(tool.cluster, "backup sends %.*s on line %d", (int)word.size, word.data,
                            client->fd);
        sim_command_add(&command, word);
    }
    if (line->marks && sim_one_in(world, 2))
        sim_cluster_run(tool.cluster, sim_below(world, SEND_NS_MAX));
    line->type = 0;
    sim_probe_send_command(&line->probe, &command);
    gf_buf_deinit(&request);
}

static uint64_t early_answers_count(const struct sim_member *member)
{
    uint64_t count = 0;

    for (uint32_t core = 0; sim_member_view(member) && core < member->node.server.cores_count;
         core++)
        count += member->node.server.workers[core].durable.early_count;
    return count;
}

/* So the cores of a node take their steps of a cut far apart, with whole writes in between. */
static void cores_stall(const struct line *line)
{
    struct sim_world *world = tool.cluster->world;
    struct sim_member *leader = sim_cluster_leader(tool.cluster);
    struct sim_member *member = leader ? leader : tool.cluster->members;

    for (uint32_t i = 0; i < STALLS_MAX && line->probe.client.requests_count > 0;) {
        struct sim_task *task = &member->node.tasks[sim_below(world, member->cores)];
        uint64_t early_count = early_answers_count(member);
        bool has_answered_early;

        sim_cluster_step(tool.cluster);
        has_answered_early = early_answers_count(member) > early_count;
        if (task->stalled_until_ns > world->now_ns ||
            (!has_answered_early && !sim_one_in(world, leader ? 8 * STALL_STEPS : STALL_STEPS)))
            continue;
        task->stalled_until_ns =
            world->now_ns +
            (has_answered_early ? 2 * STALL_NS_MAX : sim_below(world, STALL_NS_MAX));
        i++;
    }
}

struct client_element client_read(struct client *client)
{
    struct line *line = &tool.lines[client->fd];

    if (line->marks && !tool.cluster->has_copies)
        cores_stall(line);
    (void)sim_probe_wait(&line->probe, ANSWER_TIMEOUTS);
    tool.has_failed = line->type == 0;
    return (struct client_element){
        .type = line->type, .number = (int64_t)line->text.size, .text = gf_buf_bytes(&line->text)};
}

bool client_try(void (*step)(void *context), void *context, char ret_why[CLIENT_WHY_MAX])
{
    tool.has_failed = false;
    step(context);
    snprintf(ret_why, CLIENT_WHY_MAX, "no answer");
    return !tool.has_failed;
}

const char *client_quote(struct gf_bytes key, char text[CLIENT_QUOTED_MAX + 4])
{
    snprintf(text, CLIENT_QUOTED_MAX, "%.*s", (int)key.size, key.data);
    return text;
}

void client_fail(int status, const char *format, ...)
{
    char text[CLIENT_WHY_MAX];
    va_list values;

    va_start(values, format);
    vsnprintf(text, sizeof(text), format, values);
    va_end(values);
    sim_fail(tool.cluster->world, "the tool ends with status %d: %s", status, text);
}

uint64_t progress_now_ms(void)
{
    return 1 + tool.cluster->world->now_ns / SIM_MS;
}

void progress_rest(uint64_t time_ms)
{
    sim_cluster_run(tool.cluster, time_ms <= REST_MS_MAX ? time_ms * SIM_MS : 0);
}
