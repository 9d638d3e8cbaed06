/* How many rounds and messages a transaction takes, at any number of cores. All cores are awake,
 * so nothing is borrowed. `--verbose` prints the counts. */
#include <criterion/criterion.h>
#include <criterion/logging.h>
#include <stdio.h>
#include <string.h>

#include "support/node_fixture.h"

#define CORES_MAX 64
#define HOME 0

static struct node node;
static struct node_client client;
static char keys[CORES_MAX][16];

struct cost {
    uint32_t rounds;   /* in a row, until the answer */
    uint32_t messages; /* both ways, also those after the answer */
    uint32_t wakes;    /* of the other cores, if they slept between rounds */
};

static struct cost cost;
static gf_mesh_receive *receive_real;

static void receive_counted(struct gf_core *core, struct gf_message **messages, uint32_t count)
{
    cost.messages += count;
    receive_real(core, messages, count);
}

static void configure(struct gf_settings *settings)
{
    settings->partitions = 2 * CORES_MAX;
}

static void start(uint16_t cores)
{
    node_start(&node, cores, configure);
    node_stop_clock(&node);
    for (uint16_t core = 0; core < cores; core++) {
        node_key(&node, core, 0, keys[core]);
        receive_real = node_worker(&node, core)->core->receive;
        node_worker(&node, core)->core->receive = receive_counted;
    }
    node_client_open(&client, &node, HOME);
}

/* Returns whether any of them had a message. */
static bool others_turn(uint16_t cores)
{
    uint32_t wakes = cost.wakes;

    for (uint16_t core = HOME + 1; core < cores; core++) {
        uint32_t messages = cost.messages;

        node_turn(&node, core);
        cost.wakes += cost.messages > messages;
    }
    return cost.wakes > wakes;
}

/* A command with one key of each core: head, then `each` for every key, then tail. */
struct shape {
    const char *name;
    const char *head; /* a format for the number of keys */
    const char *each;
    const char *tail;
    uint32_t rounds_max;
    uint32_t trips_max; /* of each participant */
};

static void shape_send(const struct shape *shape, uint16_t cores)
{
    node_client_format(&client, shape->head, cores);
    for (uint16_t core = 0; core < cores; core++)
        node_client_format(&client, shape->each, keys[core]);
    node_client_format(&client, "%sECHO end\r\n", shape->tail);
}

static struct cost cost_of(const struct shape *shape, uint16_t cores)
{
    cost = (struct cost){0};
    shape_send(shape, cores);
    for (uint32_t i = 0; i < 4 * CORES_MAX; i++) {
        bool is_answered;

        for (uint32_t turn = 0; turn < 3; turn++)
            node_turn(&node, HOME);
        node_client_read(&client);
        is_answered = strstr(client.in, "end\r\n") != NULL;
        if (others_turn(cores))
            cost.rounds += !is_answered;
        else if (is_answered)
            break;
    }
    cr_assert(strstr(client.in, "end\r\n") && !strchr(client.in, '-'), "%s", client.in);
    client.in_size = 0;
    client.in[0] = '\0';
    return cost;
}

Test(txn, takes_no_more_rounds_with_more_cores, .timeout = 120)
{
    static const uint16_t sizes[] = {2, 8, 32, CORES_MAX};
    static const struct shape shapes[] = {
        {"MSET", "MSET", " %s 1", "\r\n", 2, 2},
        {"MGET", "MGET", " %s", "\r\n", 1, 1},
        {"EXEC", "MULTI\r\n", "INCR %s\r\n", "EXEC\r\n", 1, 2},
        {"script", "EVAL \"for _, k in ipairs(KEYS) do redis.call('INCR', k) end return 1\" %u",
         " %s", "\r\n", 2, 2},
    };

    for (uint32_t i = 0; i < GF_COUNT(sizes); i++) {
        uint16_t cores = sizes[i];

        start(cores);
        for (const struct shape *shape = shapes; shape < shapes + GF_COUNT(shapes); shape++) {
            struct cost second;

            (void)cost_of(shape, cores); /* the first loads the script */
            second = cost_of(shape, cores);
            cr_log_info("%2u cores, %-6s: %u rounds, %3u messages, %3u wake-ups", cores,
                        shape->name, second.rounds, second.messages, second.wakes);
            cr_expect_leq(second.rounds, shape->rounds_max, "%s, %u cores", shape->name, cores);
            cr_expect_leq(second.messages, 2 * shape->trips_max * (cores - 1u), "%s, %u cores",
                          shape->name, cores);
        }
        node_client_close(&client);
        node_end(&node);
    }
}
