/* Transactions on keys that may be evicted, and the check of their answers. */
#include "sim/workload_victims.h"

#include <string.h>

#include "core/alloc.h"

#define VICTIMS 64
#define VICTIM_SIZE 16000
#define LIFE_S 1000
#define PAUSES_MAX 8

static void queued_answered(struct sim_request *request, const struct sim_reply *reply)
{
    if (reply && reply->kind != SIM_REPLY_STATUS && !sim_reply_is_refusal(reply))
        sim_fail(request->client->world, "client %d: an odd answer about a victim: %.*s",
                 request->client->id, (int)reply->text.size, reply->text.data);
    gf_free(GF_MEMORY_OTHER, request);
}

static bool is_abort(const struct sim_reply *reply)
{
    return reply->kind == SIM_REPLY_ERROR && reply->text.size > 9 &&
           memcmp(reply->text.data, "EXECABORT", 9) == 0;
}

static void exec_answered(struct sim_request *request, const struct sim_reply *reply)
{
    if (reply && reply->kind != SIM_REPLY_ARRAY && !is_abort(reply))
        sim_fail(request->client->world, "client %d: an odd answer of EXEC about a victim: %.*s",
                 request->client->id, (int)reply->text.size, reply->text.data);
    if (reply && reply->kind == SIM_REPLY_ARRAY &&
        reply->elements[reply->elements_count - 1].integer != VICTIM_SIZE)
        sim_fail(request->client->world, "client %d: a key is evicted within an EXEC",
                 request->client->id);
    gf_free(GF_MEMORY_OTHER, request);
}

static void command_send(struct sim_client *client, struct sim_command *command,
                         void (*answered)(struct sim_request *, const struct sim_reply *))
{
    struct sim_request *request = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*request));

    request->answered = answered;
    sim_client_send(client, command, request);
    sim_command_deinit(command);
}

/* victim     its key is the second word, unless it is negative */
static struct sim_command command_of(const char *name, int victim)
{
    struct sim_command command = {0};

    sim_command_print(&command, "%s", name);
    if (victim >= 0)
        sim_command_print(&command, "victim:%d", victim);
    return command;
}

void sim_victims_play(struct sim_world *world, struct sim_client *client)
{
    int victim = (int)sim_below(world, VICTIMS);
    struct sim_command command = command_of("MULTI", -1);

    command_send(client, &command, queued_answered);
    command = command_of("SETRANGE", victim);
    sim_command_print(&command, "%d", VICTIM_SIZE - 1);
    sim_command_print(&command, "x");
    command_send(client, &command, queued_answered);
    command = command_of("EXPIRE", victim);
    sim_command_print(&command, "%d", LIFE_S);
    command_send(client, &command, queued_answered);
    for (uint64_t left = sim_size(world, PAUSES_MAX); left > 0; left--) {
        command = command_of("BITCOUNT", victim);
        command_send(client, &command, queued_answered);
    }
    command = command_of("STRLEN", victim);
    command_send(client, &command, queued_answered);
    command = command_of("EXEC", -1);
    command_send(client, &command, exec_answered);
}
