/* Changing and comparing twins. See twins.h. */
#include "sim/twins.h"

#include <stdio.h>
#include <string.h>

#include "core/alloc.h"
#include "modules/keyspace/type.h"
#include "shards/worker.h"
#include "sim/stubs.h"

static const char *const names[] = {"string", "list", "set", "zset", "hash", "stream"};

#define LONG_ONE_IN 8 /* commands: their '@' is an element that goes in parts */
#define LONG_SIZE 4200

/* '$' and a name is the key, '#' a number below 100, '?' one below 3, and '@' has 200 digits. */
static const char *const patterns[] = {
    "SETRANGE $string 17??? #",
    "SETRANGE $string #? #",
    "BITFIELD $string INCRBY u9 #?? #",
    "APPEND $string #",
    "RPUSH $list @ # @ # @",
    "LPUSH $list # @",
    "LPOP $list ?",
    "RPOP $list ?",
    "LSET $list ? #",
    "LREM $list 0 #",
    "LTRIM $list ? 60",
    "SADD $set m# m# m# m# m# m#",
    "SREM $set m# m# m# m# m# m# m# m# m#",
    "ZADD $zset # m# # m# # @",
    "ZINCRBY $zset # m#",
    "ZREMRANGEBYRANK $zset 3? -1",
    "HSET $hash f# @ f# # f# @",
    "HINCRBY $hash f# #",
    "HEXPIREAT $hash 9000000000 FIELDS 2 f# f#",
    "HDEL $hash f# f#",
    "XADD $stream MAXLEN 40 1-* f #",
    "XADD $stream 1-* f @",
    "XDEL $stream 1-? 1-# 1-#",
    "XGROUP CREATE $stream g? 0",
    "XREADGROUP GROUP g? c? COUNT 2 STREAMS $stream >",
    "XACK $stream g? 1-? 1-?? 1-#",
};

/* Whole values go to other keys, and the twins stay equal. '%' is a type, '!' the other twin. */
static const char *const moves[] = {
    "COPY !% $% REPLACE",
    "SUNIONSTORE $set !set",
    "BITOP OR $string !string",
    "MULTI;RENAME $% $away;RENAME $away $%;EXEC",
    "MULTI;MOVE $% 1;SELECT 1;MOVE $% 0;SELECT 0;EXEC",
    "COPY $% $spare REPLACE;RENAME $spare !spare",
    "ZUNIONSTORE $spare 2 $zset $set;SORT $list ALPHA STORE !spare",
};

static void twins_answered(struct sim_request *request, const struct sim_reply *reply)
{
    (void)reply; /* the next start is the check */
    gf_free(GF_MEMORY_OTHER, request);
}

/* Words are separated by spaces. A key gets the number of its twin in the place of its sign. */
static void line_send(struct sim_client *client, const char *line, unsigned twin)
{
    struct sim_request *request = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*request));
    struct sim_command command = {0};

    while (*line) {
        int size = (int)strcspn(line, " ");

        if (*line == '$' || *line == '!')
            sim_command_print(&command, "twin:%u:%.*s", twin ^ (*line == '!'), size - 1, line + 1);
        else
            sim_command_add(&command, (struct gf_bytes){.data = line, .size = (size_t)size});
        line += size + (line[size] == ' ');
    }
    request->answered = twins_answered;
    sim_client_send(client, &command, request);
    sim_command_deinit(&command);
}

static void move_send(struct sim_client *client)
{
    const char *name = names[sim_below(client->world, GF_COUNT(names))];
    const char *at = moves[sim_below(client->world, GF_COUNT(moves))];
    unsigned twin = (unsigned)sim_below(client->world, 2);

    while (*at) {
        char line[128] = "";
        size_t size = 0;

        for (; *at && *at != ';'; at++)
            size += (size_t)snprintf(line + size, sizeof(line) - size, "%.*s", *at == '%' ? 16 : 1,
                                     *at == '%' ? name : at);
        at += *at == ';';
        line_send(client, line, twin);
    }
}

static void change_send(struct sim_client *client)
{
    struct sim_world *world = client->world;
    int digits = sim_one_in(world, LONG_ONE_IN) ? LONG_SIZE : 200;
    char line[4 * LONG_SIZE];
    size_t size = 0;

    for (const char *at = patterns[sim_below(world, GF_COUNT(patterns))]; *at; at++) {
        if (strchr("#?@", *at))
            size +=
                (size_t)snprintf(line + size, sizeof(line) - size, "%0*u", *at == '@' ? digits : 1,
                                 (unsigned)sim_below(world, *at == '?' ? 3 : 100));
        else
            line[size++] = *at;
    }
    line[size] = '\0';
    line_send(client, "MULTI", 0);
    line_send(client, line, 0);
    line_send(client, line, 1);
    line_send(client, "EXEC", 0);
}

void sim_twins_play(struct sim_client *client)
{
    if (sim_one_in(client->world, 16))
        move_send(client);
    else
        change_send(client);
}

static uint64_t twin_digest(const struct gf_server *server, const char *name, unsigned twin)
{
    char text[32];
    struct gf_bytes key = {.data = text,
                           .size = (size_t)snprintf(text, sizeof(text), "twin:%u:%s", twin, name)};
    struct gf_keyspace *keyspace =
        server->partitions[gf_router_partition(&server->router, key)]->databases[0];
    uint64_t hash = gf_keyspace_hash(server->hash_seed, key);

    return keyspace ? sim_stub_digest(keyspace, gf_keyspace_peek_key(keyspace, hash, key, 0)) : 0;
}

void sim_twins_check(const struct sim_node *node)
{
    for (size_t i = 0; i < GF_COUNT(names); i++) {
        if (twin_digest(&node->server, names[i], 0) != twin_digest(&node->server, names[i], 1))
            sim_fail(node->world, "after a start, the twins of type %s differ", names[i]);
    }
}
