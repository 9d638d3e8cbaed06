/* See lone_client.h. */
#include "fuzz/lone_client.h"

#include <signal.h>
#include <string.h>

#include "core/alloc.h"
#include "core/buf.h"
#include "core/error.h"
#include "core/text.h"
#include "sim/clock.h"
#include "sim/node.h"
#include "sim/world.h"

#define INPUT_MAX 4096
#define HTTP_PORT 8080
#define CORES_MAX 3
#define READ_SIZE 65536
#define STEPS_TALK 20000 /* then the client hangs up: somebody paused it, or it watches */
#define STEPS_MAX 2000000
#define BULK_MAX 65536 /* values are no larger: memory is not what this is about */

/* The client's end. */
struct end {
    const struct lone_client *client;
    struct sim_world *world;
    struct sim_socket *socket; /* NULL once it hung up */
    struct gf_bytes out;       /* not yet written */
    struct gf_buf in;          /* not yet understood */
    bool ended;
};

static void end_write(struct end *end)
{
    int result;

    if (end->ended || (end->out.size == 0 && end->client->stays_open))
        return;
    if (end->out.size == 0) {
        sim_end(end->socket);
        end->ended = true;
        return;
    }
    result = sim_write(end->socket, end->out.data, sim_size(end->world, end->out.size));
    if (result > 0) {
        end->out.data += result;
        end->out.size -= (size_t)result;
    }
}

/* false: there will be no more. */
static bool end_read(struct end *end)
{
    size_t size = 1;
    int result;

    GF_ASSERT(gf_buf_reserve(&end->in, READ_SIZE) == GF_OK);
    result = sim_read(end->socket, end->in.data + end->in.size, READ_SIZE);
    if (result < 0 || (result == 0 && sim_at_end(end->socket)))
        return false;
    end->in.size += (size_t)result;
    while (result > 0 && end->in.size > 0 && size > 0) {
        size = end->client->answer_size(end->world, gf_buf_bytes(&end->in));
        if (size > 0)
            gf_buf_consume(&end->in, size);
    }
    return true;
}

static void talk(const struct lone_client *client, struct sim_node *node, struct gf_bytes input)
{
    struct end end = {.client = client, .world = node->world, .out = input};
    uint16_t port = client->uses_http ? HTTP_PORT : (uint16_t)node->server.settings.port;
    uint64_t limit = node->world->steps + STEPS_TALK;

    end.socket = sim_connect(end.world, NULL, &node->machine, port);
    end.socket->solid = true;
    do {
        end_write(&end);
        sim_world_step(end.world);
    } while (end_read(&end) && end.world->steps < limit);
    sim_close(end.socket, false);
    gf_buf_deinit(&end.in);
}

static void steps_until(struct sim_node *node, bool (*reached)(const struct sim_node *node))
{
    uint64_t limit = node->world->steps + STEPS_MAX;

    while (!reached(node)) {
        if (!sim_world_step(node->world) || node->world->steps > limit)
            sim_fail(node->world, "it does not come to an end");
    }
}

/* A client may have told it to shut down; then its cores may be gone already. */
static bool is_quiet(const struct sim_node *node)
{
    return (sim_node_has_stopped(node) || sim_node_is_quiet(node)) && node->world->events_busy == 0;
}

static void node_start(struct sim_node *node, struct sim_world *world, uint32_t cores,
                       bool has_http)
{
    struct gf_settings settings;

    gf_settings_init(&settings);
    settings.cluster_enabled = true;
    settings.http_port = has_http ? HTTP_PORT : 0;
    settings.cores = cores;
    settings.partitions = 4;
    settings.durability = GF_DURABILITY_NONE;
    settings.pin_cores = false;
    settings.proto_max_bulk_len = BULK_MAX;
    sim_node_init(node, world, 1);
    if (!sim_node_start(node, &settings))
        sim_fail(world, "it does not start");
    gf_settings_deinit(&settings);
    steps_until(node, sim_node_is_serving);
}

/* An endless script runs on after its client has gone, so the server would never be quiet. */
static bool may_loop(struct gf_bytes input)
{
    static const char *const keywords[] = {"while", "until", "for ", "function"};

    for (size_t i = 0; i < GF_COUNT(keywords); i++) {
        if (memmem(input.data, input.size, keywords[i], strlen(keywords[i])))
            return true;
    }
    return false;
}

void lone_client_run(const struct lone_client *client, const uint8_t *data, size_t size)
{
    static struct sim_world world;
    static struct sim_clock clock;
    static struct sim_node node;
    struct gf_bytes input = {.data = (const char *)data + 2, .size = size - 2};

    if (size < 2 || size > INPUT_MAX || may_loop(input))
        return;
    signal(SIGTERM, SIG_IGN); /* SHUTDOWN raises it at its own process */
    sim_world_init(&world, data[1]);
    sim_clock_init(&clock, &world);
    world.climate.stall_one_in = 0;
    world.climate.reset_one_in = 0;
    node_start(&node, &world, 1 + data[0] % CORES_MAX, client->uses_http);
    talk(client, &node, input);
    steps_until(&node, is_quiet);
    if (!sim_node_is_stopping(&node))
        sim_node_check(&node);
    sim_node_stop(&node);
    steps_until(&node, sim_node_has_stopped);
    while (world.events_busy > 0)
        sim_world_step(&world);
    sim_clock_stop(&clock);
    sim_node_end(&node);
    sim_node_deinit(&node);
    sim_world_deinit(&world);
}
