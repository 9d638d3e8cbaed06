/* See owners.h. A write without an answer may run at any later time, so its key gets a new name. */
#include "sim/cold/owners.h"

#include <stdio.h>

#include "core/alloc.h"
#include "sim/cluster/scenes/stage.h"

#define OWNERS 3
#define KEYS 32 /* of each */
#define MEMBERS 30
#define DEPTH_MAX 8
#define VALUE_SIZE_MAX 1500

/* Writes come last. */
enum verb { GET, MGET, BITCOUNT, SET, GETSET, APPEND, SETRANGE, VERBS_COUNT };

struct key {
    uint32_t generation; /* in its name */
    struct gf_buf value; /* empty: there is no such key */
};

struct call {
    struct sim_request request;
    struct key *key; /* NULL: the reply says nothing */
    uint32_t generation;
    enum verb verb;
    size_t size;
    char bytes[VALUE_SIZE_MAX];
};

static struct sim_probe probes[OWNERS];
static struct key keys[OWNERS * KEYS];
static uint64_t checked_count;

/* ---- replies --------------------------------------------------------------------------------- */

static bool may_lose_keys(const struct sim_cluster *cluster)
{
    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        const struct sim_node *node = &cluster->members[seat].node;

        if (node->machine.cold.spoiled_count > 0)
            return node->server.settings.durability == GF_DURABILITY_NONE;
    }
    return false;
}

/* The call gets this reply if its key has `value`. */
static bool reply_fits(const struct call *call, const struct sim_reply *reply,
                       struct gf_bytes value)
{
    size_t number = 0;

    if (call->verb == SET)
        return sim_reply_is(reply, SIM_REPLY_STATUS, "OK");
    if (call->verb == GET || call->verb == MGET || call->verb == GETSET)
        return value.size == 0
                   ? reply->kind == SIM_REPLY_NULL
                   : reply->kind == SIM_REPLY_BULK && gf_bytes_equal(reply->text, value);
    if (call->verb == APPEND)
        number = value.size + call->size;
    if (call->verb == SETRANGE)
        number = value.size > call->size ? value.size : call->size;
    for (size_t i = 0; call->verb == BITCOUNT && i < value.size; i++)
        number += (size_t)__builtin_popcount((unsigned char)value.data[i]);
    return reply->kind == SIM_REPLY_INTEGER && (size_t)reply->integer == number;
}

static void reply_check(const struct call *call, const struct sim_reply *reply)
{
    struct sim_cluster *cluster = probes[0].cluster;
    struct gf_buf *value = &call->key->value;

    checked_count++;
    if (!reply_fits(call, reply, (struct gf_bytes){.data = value->data, .size = value->size})) {
        bool is_lost = reply_fits(call, reply, GF_BYTES(""));

        if (!is_lost || !may_lose_keys(cluster))
            sim_fail(cluster->world, "key %td.%u %s, at verb %d", call->key - keys,
                     call->generation, is_lost ? "is lost" : "has a wrong value", call->verb);
        value->size = 0;
    }
    if (call->verb == SETRANGE && value->size > call->size) {
        memcpy(value->data, call->bytes, call->size);
    } else if (call->verb >= SET) {
        value->size = call->verb == APPEND ? value->size : 0;
        gf_buf_add(value, (struct gf_bytes){.data = call->bytes, .size = call->size});
    }
}

static void call_answered(struct sim_request *request, const struct sim_reply *reply)
{
    struct call *call = gf_container(request, struct call, request);

    if (reply && reply->elements_count > 0)
        reply = &reply->elements[0];
    if (call->key && call->key->generation == call->generation) {
        if (reply && reply->kind != SIM_REPLY_ERROR) {
            reply_check(call, reply);
        } else if (call->verb >= SET && !(reply && sim_reply_is_refusal(reply))) {
            call->key->generation++;
            call->key->value.size = 0;
        }
    }
    gf_free(GF_MEMORY_OTHER, call);
}

/* ---- requests -------------------------------------------------------------------------------- */

/* Empties the command. */
static void command_send(struct sim_client *client, struct sim_command *command, struct call call)
{
    struct call *own = gf_alloc(GF_MEMORY_OTHER, sizeof(*own));

    *own = call;
    if (!own->request.answered)
        own->request.answered = call_answered;
    sim_client_send(client, command, &own->request);
    sim_command_deinit(command);
    *command = (struct sim_command){0};
}

static void key_add(struct sim_command *command, const struct key *key)
{
    sim_command_print(command, "%02td.%u", key - keys, key->generation);
}

/* There are few sizes, so that an old record often looks like the one that should replace it. */
static void arguments_add(struct sim_world *world, struct sim_command *command, struct call *call)
{
    for (uint64_t i = call->verb == MGET ? sim_size(world, 4) : 0; i > 0; i--)
        key_add(command, &keys[sim_below(world, GF_COUNT(keys))]);
    if (call->verb == SETRANGE)
        sim_command_print(command, "0");
    if (call->verb < SET)
        return;
    call->size = sim_one_in(world, 4) ? VALUE_SIZE_MAX : 200;
    if (call->verb >= APPEND)
        call->size = 8;
    memset(call->bytes, 'a' + (int)sim_below(world, 26), call->size);
    call->bytes[0] = (char)('A' + sim_below(world, 26));
    sim_command_add(command, (struct gf_bytes){.data = call->bytes, .size = call->size});
}

/* By itself, in a transaction or in a script. */
static void call_send(struct sim_client *client, struct key *key, enum verb verb)
{
    static const char *const names[VERBS_COUNT] = {"GET",    "MGET",   "BITCOUNT", "SET",
                                                   "GETSET", "APPEND", "SETRANGE"};
    struct call call = {.key = key, .generation = key->generation, .verb = verb};
    bool is_queued = sim_one_in(client->world, 8);
    struct sim_command command = {0};

    if (is_queued) {
        sim_command_print(&command, "MULTI");
        command_send(client, &command, (struct call){0});
    }
    if (sim_one_in(client->world, 10)) {
        sim_command_print(&command, "EVAL");
        sim_command_print(&command, "return redis.call('%s',KEYS[1],unpack(ARGV))", names[verb]);
        sim_command_print(&command, "1");
    } else {
        sim_command_print(&command, "%s", names[verb]);
    }
    key_add(&command, key);
    arguments_add(client->world, &command, &call);
    if (is_queued) {
        command_send(client, &command, (struct call){0});
        sim_command_print(&command, "EXEC");
    }
    command_send(client, &command, call);
}

/* The set is whole, or not there. */
static void set_answered(struct sim_request *request, const struct sim_reply *reply)
{
    uint32_t seen = 0;

    for (uint32_t i = 0; reply && i < reply->elements_count; i++) {
        if (reply->elements[i].text.size == 1)
            seen |= 1u << (reply->elements[i].text.data[0] & 31);
    }
    if (reply && reply->elements_count > 0 && seen != (1u << MEMBERS) - 1)
        sim_fail(request->client->world, "the set has a wrong value");
    gf_free(GF_MEMORY_OTHER, request);
}

/* All owners share one set, because commands on it pause in the middle of the value. */
static void set_send(struct sim_client *client)
{
    const struct call call = {.request.answered = set_answered};
    struct sim_command command = {0};

    sim_command_print(&command, "SADD");
    sim_command_print(&command, "set");
    for (int i = 0; i < MEMBERS; i++)
        sim_command_print(&command, "%c", '@' + i);
    command_send(client, &command, call);
    sim_command_print(&command, "SMEMBERS");
    sim_command_print(&command, "set");
    command_send(client, &command, call);
}

/* Some keys are seldom written, so their records keep the cleaner at work. */
static void pipeline_send(struct sim_side nodes, size_t owner)
{
    struct sim_client *client = &probes[owner].client;
    struct sim_world *world = client->world;

    if (!client->socket) {
        sim_cluster_run(nodes.first->cluster, nodes.first->cluster->timeout_ns / 4);
        sim_probe_close(&probes[owner]);
        sim_probe_open(&probes[owner], sim_side_draw(nodes));
    }
    if (sim_one_in(world, 20))
        set_send(client);
    for (uint64_t left = sim_size(world, DEPTH_MAX); left > 0; left--) {
        struct key *key = &keys[owner * KEYS + sim_size(world, KEYS) - 1];

        call_send(client, key, (enum verb)sim_below(world, VERBS_COUNT));
    }
}

static void probe_finish(struct sim_probe *probe)
{
    (void)sim_probe_wait(probe, SIM_LOAD_PATIENCE);
    if (probe->client.requests_count > 0)
        sim_fail(probe->client.world, "a request is never answered");
    sim_probe_close(probe);
}

void sim_owners_play(struct sim_side nodes, uint64_t count)
{
    struct sim_cluster *cluster = nodes.first->cluster;
    uint64_t limit_ns = cluster->world->now_ns + SIM_LOAD_PATIENCE * cluster->timeout_ns;

    for (size_t i = 0; i < OWNERS; i++)
        sim_probe_open(&probes[i], sim_side_draw(nodes));
    for (count += checked_count; checked_count < count; sim_cluster_step(cluster)) {
        if (cluster->world->now_ns > limit_ns)
            sim_fail(cluster->world, "too few requests are answered");
        for (size_t i = 0; i < OWNERS; i++) {
            if (probes[i].client.requests_count == 0)
                pipeline_send(nodes, i);
        }
    }
    for (size_t i = 0; i < OWNERS; i++)
        probe_finish(&probes[i]);
}

uint64_t sim_owners_audit(struct sim_side nodes)
{
    struct sim_cluster *cluster = nodes.first->cluster;

    for (uint32_t attempt = 0; attempt < SIM_STAGE_PATIENCE; attempt++) {
        uint64_t goal = checked_count + GF_COUNT(keys);

        sim_probe_open(&probes[0], sim_side_draw(nodes));
        for (size_t i = 0; i < GF_COUNT(keys); i++)
            call_send(&probes[0].client, &keys[i], GET);
        probe_finish(&probes[0]);
        if (checked_count == goal)
            return checked_count;
        sim_cluster_run(cluster, cluster->timeout_ns);
    }
    sim_fail(cluster->world, "some key can never be read");
}
