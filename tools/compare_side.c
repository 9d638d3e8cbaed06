/* See compare_side.h. */
#include "tools/compare_side.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "core/text.h"
#include "tools/compare_digest.h"
#include "tools/server_facts.h"

#define NODES_MAX 1000

void keys_add(struct gf_buf *keys, struct gf_bytes key)
{
    gf_buf_add(keys, (struct gf_bytes){.data = (const char *)&key.size, .size = sizeof(key.size)});
    gf_buf_add(keys, key);
}

struct gf_bytes keys_next(struct gf_bytes *rest)
{
    struct gf_bytes key = gf_text_skip(*rest, sizeof(key.size));

    memcpy(&key.size, rest->data, sizeof(key.size));
    *rest = gf_text_skip(*rest, sizeof(key.size) + key.size);
    return key;
}

/* ---- a node ---------------------------------------------------------------------------------- */

static struct client_element node_finish(struct side_node *node)
{
    gf_rdb_request_end(&node->requests);
    client_send(&node->client, &node->requests.chain);
    return client_read(&node->client);
}

static struct client_element node_call(struct side_node *node, const char *command,
                                       const char *argument)
{
    gf_rdb_request_begin(&node->requests, command, gf_bytes_of(argument));
    return node_finish(node);
}

static struct client_element checked(const struct side_node *node, struct client_element reply)
{
    if (reply.type == '-')
        client_fail(CLIENT_FAILED, "%s:%s answers: %.*s", node->host, node->port,
                    (int)reply.text.size, reply.text.data);
    return reply;
}

static bool says(struct client_element reply, const char *text)
{
    return memmem(reply.text.data, reply.text.size, text, strlen(text)) != NULL;
}

static void node_open(struct side_node *node, struct client_options options, bool is_quiet)
{
    options.host = node->host;
    options.port = node->port;
    client_open(&node->client, &options);
    client_wait(&node->client, is_quiet);
    gf_rdb_requests_init(&node->requests, NULL);
}

static void node_close(struct side_node *node)
{
    client_close(&node->client);
    gf_rdb_requests_deinit(&node->requests);
}

/* ---- finding the nodes ----------------------------------------------------------------------- */

static struct side_node address_parse(const char *text)
{
    const char *colon = strrchr(text, ':');
    int brackets = text[0] == '[';
    struct side_node node = {0};
    uint64_t port;

    if (!colon || colon - text <= brackets + brackets ||
        !gf_bytes_parse_u64(gf_bytes_of(colon + 1), &port) || port < 1 || port > UINT16_MAX)
        client_fail(CLIENT_USAGE, "'%s' is not HOST:PORT", text);
    snprintf(node.host, sizeof(node.host), "%.*s", (int)(colon - text) - 2 * brackets,
             text + brackets);
    snprintf(node.port, sizeof(node.port), "%" PRIu16, (uint16_t)port);
    return node;
}

/* Returns its index. */
static uint16_t node_add(struct side *side, const struct side_node *address)
{
    uint16_t i = 0;

    while (i < side->nodes_count && (strcmp(side->nodes[i].host, address->host) != 0 ||
                                     strcmp(side->nodes[i].port, address->port) != 0))
        i++;
    if (i == NODES_MAX)
        client_fail(CLIENT_FAILED, "%s has more than %d primaries", side->name, NODES_MAX);
    if (i == side->nodes_count)
        side->nodes[side->nodes_count++] = *address;
    return i;
}

/* Of CLUSTER SLOTS: the first and last slot, the primary (host, port, ...), and its replicas. */
static void range_read(struct side *side, struct side_node *seed)
{
    int64_t parts_count = client_read(&seed->client).number;
    int64_t first = client_read(&seed->client).number;
    int64_t last = client_read(&seed->client).number;
    int64_t facts_count = client_read(&seed->client).number;
    struct client_element host = client_read(&seed->client);
    struct gf_bytes name = host.number > 0 ? host.text : gf_bytes_of(seed->host);
    struct side_node primary = {0};
    uint16_t index;

    if (first < 0 || last >= GF_SLOTS || parts_count < 3 || facts_count < 2)
        client_fail(CLIENT_FAILED, "the CLUSTER SLOTS of %s makes no sense", side->name);
    snprintf(primary.host, sizeof(primary.host), "%.*s", (int)name.size, name.data);
    snprintf(primary.port, sizeof(primary.port), "%" PRIu16,
             (uint16_t)client_read(&seed->client).number);
    client_skip(&seed->client, &(struct client_element){.type = '*', .number = facts_count - 2});
    client_skip(&seed->client, &(struct client_element){.type = '*', .number = parts_count - 3});
    index = node_add(side, &primary);
    for (int64_t slot = first; slot <= last; slot++)
        side->owners[slot] = index;
}

void side_open(struct side *side, bool is_quiet)
{
    struct side_node address = address_parse(side->name);
    struct side_node seed = address;

    side->nodes = calloc(NODES_MAX, sizeof(*side->nodes));
    GF_ASSERT(side->nodes != NULL);
    node_open(&seed, side->options, is_quiet);
    if (server_facts_ask(&seed.client).is_redis_cluster) {
        for (int64_t n = checked(&seed, node_call(&seed, "CLUSTER", "SLOTS")).number; n > 0; n--)
            range_read(side, &seed);
    }
    side->tells_expire_time = !says(node_call(&seed, "PEXPIRETIME", ""), "unknown command");
    node_close(&seed);
    if (side->nodes_count == 0)
        (void)node_add(side, &address);
    for (uint32_t i = 0; i < side->nodes_count; i++) {
        node_open(&side->nodes[i], side->options, is_quiet);
        client_no_touch(&side->nodes[i].client, is_quiet || i > 0);
    }
}

void side_close(struct side *side)
{
    for (uint32_t i = 0; i < side->nodes_count; i++)
        node_close(&side->nodes[i]);
    free(side->nodes);
}

/* ---- its content ----------------------------------------------------------------------------- */

bool side_select(struct side *side, uint32_t database)
{
    char number[GF_I64_TEXT_MAX];

    snprintf(number, sizeof(number), "%" PRIu32, database);
    side->has_database = true;
    for (uint32_t i = 0; i < side->nodes_count && side->has_database; i++) {
        struct client_element reply = node_call(&side->nodes[i], "SELECT", number);

        if (database > 0 && (says(reply, "out of range") || says(reply, "in cluster mode")))
            side->has_database = false;
        else
            (void)checked(&side->nodes[i], reply);
    }
    return side->has_database;
}

uint64_t side_functions(struct side *side)
{
    bool has_libraries = server_facts_ask(&side->nodes->client).has_libraries;
    struct client_element reply = node_call(side->nodes, "FUNCTION", "DUMP");

    if (reply.type == '-' && !has_libraries && says(reply, "unknown command"))
        return DIGEST_NOTHING;
    return digest_of_functions(checked(side->nodes, reply).text);
}

static struct side_node *node_of(struct side *side, struct gf_bytes key)
{
    return &side->nodes[side->owners[gf_slot_of(key)]];
}

void side_ask(struct side *side, const char *command, struct gf_bytes key)
{
    struct gf_rdb_requests *requests = &node_of(side, key)->requests;

    gf_rdb_request_begin(requests, command, key);
    gf_rdb_request_end(requests);
}

void side_send(struct side *side)
{
    for (uint32_t i = 0; i < side->nodes_count; i++)
        client_send(&side->nodes[i].client, &side->nodes[i].requests.chain);
}

struct client_element side_read(struct side *side, struct gf_bytes key)
{
    struct side_node *node = node_of(side, key);

    return checked(node, client_read(&node->client));
}

bool side_scan(struct side *side, struct side_scan *scan, uint32_t count, struct gf_buf *keys)
{
    struct side_node *node = &side->nodes[scan->node];
    char cursor[GF_I64_TEXT_MAX];

    if (!side->has_database || scan->node == side->nodes_count)
        return false;
    gf_rdb_request_begin(&node->requests, "SCAN", gf_bytes_of_u64(cursor, scan->cursor));
    gf_rdb_request_add_text(&node->requests, "COUNT");
    gf_rdb_request_add_number(&node->requests, count);
    if (checked(node, node_finish(node)).type != '*' ||
        !gf_bytes_parse_u64(client_read(&node->client).text, &scan->cursor))
        client_fail(CLIENT_FAILED, "the SCAN of %s makes no sense", side->name);
    for (int64_t left = client_read(&node->client).number; left > 0; left--)
        keys_add(keys, client_read(&node->client).text);
    scan->node += scan->cursor == 0;
    return true;
}
