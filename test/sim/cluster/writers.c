/* Each writer sends one SET at a time. See writers.h. */
#include "sim/cluster/writers.h"

#include <stdio.h>

#define VALUE_SIZE SIM_WRITERS_VALUE_SIZE
#define WRITES_PER_TIMEOUT 12
#define LATE_PART 5 /* of an election timeout */
#define ASK_TIMEOUTS 20
#define COMMANDS_MAX 2
#define CLIENT_ID 200 /* in traces */

static void words_send(struct sim_client *client, char *words, struct sim_request *request)
{
    struct sim_command command = {0};

    while (words)
        sim_command_add(&command, gf_bytes_of(strsep(&words, " ")));
    sim_client_send(client, &command, request);
    sim_command_deinit(&command);
}

/* ---- writing --------------------------------------------------------------------------------- */

static bool is_late(const struct sim_writer *writer)
{
    const struct sim_cluster *cluster = writer->all->cluster;

    return writer->sent_ns != 0 &&
           cluster->world->now_ns > writer->sent_ns + cluster->timeout_ns / LATE_PART;
}

static void select_answered(struct sim_request *request, const struct sim_reply *reply)
{
    (void)request;
    (void)reply;
}

static void write_answered(struct sim_request *request, const struct sim_reply *reply)
{
    struct sim_writer *writer = gf_container(request, struct sim_writer, request);
    struct sim_cluster *cluster = writer->all->cluster;
    bool is_ok = reply && sim_reply_is(reply, SIM_REPLY_STATUS, "OK");

    if (!is_ok || is_late(writer)) {
        writer->troubled_ns = cluster->world->now_ns;
        sim_cluster_say(cluster, "writer %d on node %u, after %.0f ms: %.*s",
                        writer->client.id - CLIENT_ID, writer->member->seat,
                        (double)(cluster->world->now_ns - writer->sent_ns) / SIM_MS,
                        reply ? (int)reply->text.size : 0, reply ? reply->text.data : "");
    }
    writer->all->refusals_count += reply && sim_reply_is_refusal(reply);
    writer->sent_ns = 0;
    sim_schedule(cluster->world, &writer->rest, cluster->timeout_ns / WRITES_PER_TIMEOUT);
}

static void write_send(struct sim_event *event)
{
    struct sim_writer *writer = gf_container(event, struct sim_writer, rest);
    struct sim_writers *all = writer->all;
    bool grows = all->growth_size >= VALUE_SIZE;
    char words[VALUE_SIZE + 64];
    int size = snprintf(words, sizeof(words), "SET {%s}%u ", writer->tag,
                        grows ? ++writer->keys_count : 0);

    all->growth_size -= grows ? VALUE_SIZE : 0;
    for (int i = 0; i < VALUE_SIZE; i++) { /* a log would compress a regular value */
        all->noise = all->noise * 1664525u + 1013904223u;
        words[size + i] = (char)(all->noise >> 24 | 0x40);
    }
    words[size + VALUE_SIZE] = '\0';
    writer->sent_ns = all->cluster->world->now_ns;
    if (!writer->client.socket) {
        sim_client_connect(&writer->client, &writer->member->node.machine, SIM_CLUSTER_PORT, false);
        if (!writer->client.socket) {
            write_answered(&writer->request, NULL);
            return;
        }
        writer->select = (struct sim_request){.answered = select_answered};
        words_send(&writer->client, (char[]){"SELECT 2"}, &writer->select);
    }
    writer->request = (struct sim_request){.answered = write_answered};
    words_send(&writer->client, words, &writer->request);
}

void sim_writers_start(struct sim_writers *writers, struct sim_cluster *cluster,
                       const struct sim_member *avoided)
{
    *writers = (struct sim_writers){
        .cluster = cluster,
        .count = cluster->partitions < SIM_WRITERS_MAX ? cluster->partitions : SIM_WRITERS_MAX,
        .started_ns = cluster->world->now_ns};
    for (uint32_t i = 0; i < writers->count; i++) {
        struct sim_writer *writer = &writers->all[i];
        uint32_t seat = (avoided->seat + 1 + i % (cluster->size - 1)) % cluster->size;
        uint32_t number = 0;

        *writer = (struct sim_writer){
            .all = writers, .member = &cluster->members[seat], .rest.fire = write_send};
        do
            snprintf(writer->tag, sizeof(writer->tag), "w%u", number++);
        while (gf_router_partition(&writer->member->node.server.router, gf_bytes_of(writer->tag)) !=
               i);
        sim_client_init(&writer->client, cluster->world, CLIENT_ID + (int)i, &writers->ticks);
        sim_schedule(cluster->world, &writer->rest, 0);
    }
}

void sim_writers_stop(struct sim_writers *writers)
{
    for (struct sim_writer *it = writers->all; it < writers->all + writers->count; it++) {
        sim_client_close(&it->client, false);
        sim_cancel(writers->cluster->world, &it->rest);
        sim_client_deinit(&it->client);
    }
    writers->count = 0;
}

void sim_writers_grow(struct sim_writers *writers, uint64_t size)
{
    writers->growth_size = size;
}

uint64_t sim_writers_troubled_ns(const struct sim_writers *writers, uint64_t partitions)
{
    uint64_t last_ns = 0;

    for (uint32_t i = 0; i < writers->count; i++) {
        const struct sim_writer *it = &writers->all[i];
        uint64_t troubled_ns = is_late(it) ? writers->cluster->world->now_ns : it->troubled_ns;

        if ((partitions >> i & 1) && troubled_ns > last_ns)
            last_ns = troubled_ns;
    }
    return last_ns;
}

/* ---- asking ---------------------------------------------------------------------------------- */

static char answer[512];

static void ask_answered(struct sim_request *request, const struct sim_reply *reply)
{
    if (reply && request->client->requests_count == 0)
        snprintf(answer, sizeof(answer), "%.*s", (int)reply->text.size, reply->text.data);
}

const char *sim_writers_ask(struct sim_member *member, const char *request)
{
    struct sim_cluster *cluster = member->cluster;
    uint64_t end_ns = cluster->world->now_ns + ASK_TIMEOUTS * cluster->timeout_ns;
    struct sim_request requests[COMMANDS_MAX];
    struct sim_client client;
    uint64_t ticks = 0;
    char text[128];
    char *rest = text;

    snprintf(text, sizeof(text), "%s", request);
    snprintf(answer, sizeof(answer), "?");
    sim_client_init(&client, cluster->world, CLIENT_ID + SIM_WRITERS_MAX, &ticks);
    sim_client_connect(&client, &member->node.machine, SIM_CLUSTER_PORT, false);
    for (uint32_t i = 0; rest && client.socket; i++) {
        GF_ASSERT(i < COMMANDS_MAX);
        requests[i] = (struct sim_request){.answered = ask_answered};
        words_send(&client, strsep(&rest, ";"), &requests[i]);
    }
    while (client.requests_count > 0 && cluster->world->now_ns < end_ns)
        sim_cluster_step(cluster);
    sim_client_close(&client, false);
    sim_client_deinit(&client);
    sim_cluster_say(cluster, "node %u answers %s with: %s", member->seat, request, answer);
    return answer;
}
