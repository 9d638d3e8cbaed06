/* Shared keys after a crash of a node with `--durability async`: what everybody was told lately may
 * be gone, but nothing by halves; from here on it counts as it is. With `sync` it goes on as if
 * nothing had happened. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "core/alloc.h"
#include "modules/strings/strings.h"
#include "sim/stubs.h"
#include "sim/workload_shared.h"

/* The number at the start of a string; 0: there is none. */
static int64_t number_find(const struct sim_node *node, const char *format, uint32_t a, uint32_t b)
{
    char name[32];
    char text[GF_I64_TEXT_MAX];
    struct gf_bytes key = {.data = name};
    struct gf_object *object, *opened;
    struct gf_bytes value;
    int64_t number = 0;
    size_t size = 0;

    key.size = (size_t)snprintf(name, sizeof(name), format, a, b);
    object = sim_node_find(node, 0, key);
    if (!object)
        return 0;
    opened = sim_stub_open(sim_node_keyspace(node, 0, key), object);
    value = gf_string_bytes(opened, text);
    while (size < value.size && value.data[size] != ':')
        size++;
    value.size = size;
    (void)gf_bytes_parse_i64(value, &number);
    sim_stub_close(sim_node_keyspace(node, 0, key), object, opened);
    return number;
}

static void counter_recover(struct sim_shared *shared, const struct sim_node *node, uint32_t index)
{
    struct sim_counter *counter = &shared->counters[index];
    uint64_t value = (uint64_t)number_find(node, "counter:%u", index, 0);

    if (value > counter->sent)
        sim_fail(shared->world, "after a crash, counter %u has more than was added", index);
    counter->seen = value;
    memset(counter->given + value + 1, 0, SIM_COUNTER_MAX - value - 1);
}

static void group_recover(struct sim_shared *shared, const struct sim_node *node, uint32_t index)
{
    struct sim_group *group = &shared->groups[index];
    uint64_t value = (uint64_t)number_find(node, "group:%u:%u", index, 0);

    for (uint32_t i = 1; i < group->keys_count; i++) {
        if ((uint64_t)number_find(node, "group:%u:%u", index, i) != value)
            sim_fail(shared->world, "after a crash, group %u is torn", index);
    }
    sim_history_deinit(&group->history);
    if (value > 0)
        sim_history_write(&group->history, value, *shared->ticks, *shared->ticks);
    ++*shared->ticks;
}

static void accounts_check(const struct sim_shared *shared, const struct sim_node *node)
{
    int64_t sum = 0;

    for (uint32_t i = 0; i < SIM_ACCOUNTS; i++)
        sum += number_find(node, "account:%u", i, 0);
    if (sum != 0)
        sim_fail(shared->world, "after a crash, half a deal is there");
}

static bool token_find(const struct sim_shared *shared, const struct sim_node *node)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < SIM_TOKENS; i++) {
        char name[32];
        struct gf_bytes key = {.data = name};

        key.size = (size_t)snprintf(name, sizeof(name), "token:%u", i);
        count += sim_node_find(node, 0, key) != NULL;
    }
    if (count > 1 || (count == 0 && shared->token_made && !shared->world->kind.late))
        sim_fail(shared->world, "after a crash, there are %u tokens", count);
    return count == 1;
}

bool sim_shared_recover(struct sim_shared *shared, const struct sim_node *node)
{
    shared->token_made = token_find(shared, node);
    accounts_check(shared, node);
    if (!shared->world->kind.late)
        return shared->token_made;
    sim_shared_check(shared);
    shared->snapshots = (struct sim_snapshots){0};
    for (uint32_t i = 0; i < SIM_COUNTERS; i++)
        counter_recover(shared, node, i);
    for (uint32_t i = 0; i < SIM_GROUPS; i++)
        group_recover(shared, node, i);
    shared->race++;
    shared->race_tries = 0;
    shared->race_winner = 0;
    memset(shared->deals.jobs_taken, 0, SIM_JOBS_MAX);
    return shared->token_made;
}

/* It may be refused: one is under way. */
static void save_answered(struct sim_request *request, const struct sim_reply *reply)
{
    (void)reply;
    gf_free(GF_MEMORY_OTHER, request);
}

void sim_save(struct sim_client *client)
{
    struct sim_request *request = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*request));
    struct sim_command command = {0};

    request->answered = save_answered;
    sim_command_print(&command, "BGSAVE");
    sim_client_send(client, &command, request);
    sim_command_deinit(&command);
}
