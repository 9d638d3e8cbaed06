/* Sends commands, and waits for their replies. See probe.h. */
#include "sim/cluster/scenes/probe.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/alloc.h"
#include "sim/cluster/scenes/stage.h"

#define TEXT_MAX 512
#define CLIENT_ID 99 /* in traces */
#define ATTEMPTS 30

void sim_probe_open(struct sim_probe *probe, struct sim_member *member)
{
    *probe = (struct sim_probe){.cluster = member->cluster};
    sim_client_init(&probe->client, member->node.world, CLIENT_ID, &probe->ticks);
    sim_client_connect(&probe->client, &member->node.machine, SIM_CLUSTER_PORT, false);
}

void sim_probe_close(struct sim_probe *probe)
{
    sim_client_close(&probe->client, false);
    sim_client_deinit(&probe->client);
}

static void request_ended(struct sim_request *request, const struct sim_reply *reply)
{
    struct sim_probe *probe = gf_container(request->client, struct sim_probe, client);
    struct gf_bytes text = GF_BYTES("");

    if (reply && reply->kind != SIM_REPLY_NULL)
        text = reply->elements_count > 0 ? reply->elements[0].text : reply->text;
    snprintf(probe->text, sizeof(probe->text), "%.*s", (int)text.size, text.data);
    probe->is_answered =
        reply && reply->kind != SIM_REPLY_ERROR && probe->client.requests_count == 0;
    sim_cluster_say(probe->cluster, "probe gets: %s", reply ? probe->text : "the connection ends");
    if (probe->client.requests_count == 0 && probe->ended)
        probe->ended(probe, reply);
    if (probe->is_answered && probe->heard)
        probe->heard(probe, reply);
    gf_free(GF_MEMORY_OTHER, request);
}

void sim_probe_send_command(struct sim_probe *probe, struct sim_command *command)
{
    probe->is_answered = false;
    if (probe->client.socket) {
        struct sim_request *request = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*request));

        request->answered = request_ended;
        sim_client_send(&probe->client, command, request);
    }
    sim_command_deinit(command);
}

void sim_probe_set(struct sim_probe *probe, const char *key, size_t size)
{
    struct sim_command command = {0};
    char *value = memset(gf_alloc(GF_MEMORY_OTHER, size), 'x', size);

    sim_cluster_say(probe->cluster, "probe sends: SET %s, %zu bytes", key, size);
    sim_command_add(&command, GF_BYTES("SET"));
    sim_command_add(&command, gf_bytes_of(key));
    sim_command_add(&command, (struct gf_bytes){.data = value, .size = size});
    gf_free(GF_MEMORY_OTHER, value);
    sim_probe_send_command(probe, &command);
}

void sim_probe_send(struct sim_probe *probe, const char *format, ...)
{
    char text[TEXT_MAX];
    va_list arguments;

    va_start(arguments, format);
    SIM_CHECK(probe->client.world, vsnprintf(text, sizeof(text), format, arguments) < TEXT_MAX);
    va_end(arguments);
    sim_cluster_say(probe->cluster, "probe sends: %s", text);
    for (char *rest = text; rest;) {
        struct sim_command command = {0};

        for (char *words = strsep(&rest, ";"); words;)
            sim_command_add(&command, gf_bytes_of(strsep(&words, " ")));
        sim_probe_send_command(probe, &command);
    }
}

bool sim_probe_wait(struct sim_probe *probe, uint32_t timeouts)
{
    SIM_RUN_UNTIL(probe->cluster, timeouts, probe->client.requests_count == 0);
    return probe->is_answered;
}

int64_t sim_ask(struct sim_cluster *cluster, const char *format, ...)
{
    char text[TEXT_MAX];
    va_list arguments;

    va_start(arguments, format);
    SIM_CHECK(cluster->world, vsnprintf(text, sizeof(text), format, arguments) < TEXT_MAX);
    va_end(arguments);
    for (uint32_t attempt = 0; attempt < ATTEMPTS; attempt++) {
        struct sim_probe probe;

        sim_probe_open(&probe, sim_stage_await_leader(cluster, NULL));
        sim_probe_send(&probe, "%s", text);
        (void)sim_probe_wait(&probe, SIM_STAGE_PATIENCE);
        sim_probe_close(&probe);
        if (probe.is_answered)
            return strtoll(probe.text, NULL, 10);
        sim_cluster_run(cluster, cluster->timeout_ns);
    }
    sim_fail(cluster->world, "no leader answers: %s", text);
}
