/* Connections that may fail, and the description of a cluster. See backup_nodes.h. */
#include "tools/backup_nodes.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "core/alloc.h"
#include "core/error.h"
#include "shards/base/placement/cluster_map.h"
#include "shards/base/placement/wire_format.h"
#include "shards/cluster/transport/resp.h"

#define WORDS_SIZE_MAX 64

/* ---- one node -------------------------------------------------------------------------------- */

static void node_init(struct backup_node *node, struct backup_nodes *nodes, const char *host,
                      const char *port)
{
    *node = (struct backup_node){.nodes = nodes, .runs = true};
    snprintf(node->host, sizeof(node->host), "%s", host);
    snprintf(node->port, sizeof(node->port), "%s", port);
}

static void node_close(struct backup_node *node)
{
    if (node->is_open)
        client_close(&node->client);
    node->is_open = false;
    gf_chain_clear(&node->request);
}

void backup_node_blame(const struct backup_node *node, const char *why)
{
    snprintf(node->nodes->why, sizeof(node->nodes->why), "%.200s:%s: %.300s", node->host,
             node->port, why);
    node->nodes->is_busy = false;
}

bool backup_node_fail(struct backup_node *node, const char *why)
{
    backup_node_blame(node, why);
    node_close(node);
    return false;
}

bool backup_node_refuse(struct backup_node *node, const char *why)
{
    node->nodes->is_final = true;
    return backup_node_fail(node, why);
}

static bool node_try(struct backup_node *node, void (*step)(void *node))
{
    char why[CLIENT_WHY_MAX];

    return client_try(step, node, why) || backup_node_fail(node, why);
}

static void send_step(void *context)
{
    struct backup_node *node = context;
    struct client_options options = node->nodes->options;

    if (!node->is_open) {
        options.host = node->host;
        options.port = node->port;
        node->is_open = true;
        client_open(&node->client, &options);
    }
    client_send(&node->client, &node->request);
}

bool backup_node_send(struct backup_node *node, struct gf_chain *last, const char *format, ...)
{
    char words[WORDS_SIZE_MAX];
    uint32_t count = last ? 3 : 2;
    va_list values;

    va_start(values, format);
    vsnprintf(words, sizeof(words), format, values);
    va_end(values);
    for (const char *at = words; *at; at++)
        count += *at == ' ';
    gf_resp_put_header(&node->request, '*', count);
    gf_resp_put_word(&node->request, GF_BYTES("ARCHIVE"));
    for (struct gf_bytes rest = gf_bytes_of(words); rest.size > 0;)
        gf_resp_put_word(&node->request, gf_text_cut(&rest, ' '));
    if (last)
        gf_resp_put_chain(&node->request, last);
    return node_try(node, send_step);
}

static void receive_step(void *context)
{
    struct backup_node *node = context;

    node->answer = client_read(&node->client);
}

static bool error_take(struct backup_node *node, struct gf_bytes error)
{
    char text[CLIENT_QUOTED_MAX + 4];
    bool is_busy;

    client_quote(error, text);
    if (gf_text_take(&error, "ERR unknown command"))
        return backup_node_fail(node, "this server or its leader has no ARCHIVE command: update "
                                      "go-fish, or copy the keys with gofish-rdb-export");
    if (gf_text_take(&error, "NOPERM") || gf_text_take(&error, "NOAUTH"))
        return backup_node_refuse(node, text);
    is_busy = !gf_text_take(&error, "ERR") && !gf_text_take(&error, "DENIED");
    (void)backup_node_fail(node, text);
    node->nodes->is_busy = is_busy;
    return false;
}

static bool answer_check(struct backup_node *node, char type)
{
    if (node->answer.type == '-')
        return error_take(node, node->answer.text);
    return (node->answer.type == type && node->answer.number >= 0) ||
           backup_node_refuse(node, BACKUP_NONSENSE);
}

bool backup_node_receive(struct backup_node *node, char type)
{
    return node_try(node, receive_step) && answer_check(node, type);
}

bool backup_node_receive_if_known(struct backup_node *node, bool *is_unknown)
{
    if (!node_try(node, receive_step))
        return false;
    if (node->answer.type != '-' || !gf_text_take(&node->answer.text, "ERR unknown subcommand"))
        return answer_check(node, '+');
    *is_unknown = true;
    return true;
}

bool backup_node_ask_info(struct backup_node *node)
{
    gf_resp_put_request(&node->request, &GF_BYTES("INFO"), 1);
    return node_try(node, send_step) && backup_node_receive(node, '$');
}

/* ---- all of them ----------------------------------------------------------------------------- */

static void nodes_forget(struct backup_nodes *nodes)
{
    for (uint32_t i = 0; i < nodes->count; i++)
        node_close(&nodes->all[i]);
    gf_free(GF_MEMORY_OTHER, nodes->all);
    gf_free(GF_MEMORY_OTHER, (void *)nodes->by_partition);
}

static void nodes_load(struct backup_nodes *nodes, struct gf_loader *loader)
{
    uint32_t count = (uint32_t)gf_load_up_to(loader, GF_NODES_MAX);

    nodes->count = count + 1;
    nodes->all = gf_alloc(GF_MEMORY_OTHER, nodes->count * sizeof(*nodes->all));
    for (struct backup_node *node = nodes->all; node < nodes->all + count; node++) {
        struct gf_bytes host = gf_text_head(gf_load_bytes(loader), sizeof(node->host) - 1);
        uint16_t port = (uint16_t)gf_load_up_to(loader, UINT16_MAX);

        *node = (struct backup_node){.nodes = nodes, .runs = port != 0};
        if (host.size > 0)
            memcpy(node->host, host.data, host.size);
        snprintf(node->port, sizeof(node->port), "%u", port);
    }
    node_init(&nodes->all[count], nodes, nodes->contact.host, nodes->contact.port);
}

/* With one leader, the contact passes the requests on. false: a partition has no owner. */
static bool owners_load(struct backup_nodes *nodes, struct gf_loader *loader)
{
    uint32_t count = nodes->origin.partitions_count;

    nodes->by_partition = (struct backup_node **)gf_alloc(GF_MEMORY_OTHER, count * sizeof(void *));
    for (uint32_t id = 0; id < count; id++) {
        uint64_t owner = nodes->origin.is_spread ? gf_load_u64(loader) : nodes->count - 1;

        if (owner >= nodes->count)
            return false;
        nodes->by_partition[id] = &nodes->all[owner];
        nodes->all[owner].has_logs = true;
    }
    return gf_loader_ok(loader);
}

static bool description_take(struct backup_nodes *nodes, struct gf_bytes description)
{
    struct gf_loader loader = gf_loader_of(description);
    int error = gf_archive_load_origin(&loader, &nodes->origin);

    if (error != GF_OK)
        return backup_node_refuse(&nodes->contact, error == GF_EUNSUPPORTED
                                                       ? "it is newer than this program"
                                                       : BACKUP_NONSENSE);
    nodes_forget(nodes);
    nodes_load(nodes, &loader);
    if (owners_load(nodes, &loader))
        return true;
    (void)backup_node_fail(&nodes->contact, "some partition has no node that serves it");
    nodes->is_busy = true;
    return false;
}

struct backup_node *backup_nodes_next_source(const struct backup_nodes *nodes,
                                             struct backup_node *node)
{
    for (node = node ? node + 1 : nodes->all; node < nodes->all + nodes->count; node++) {
        if (node->has_logs)
            return node;
    }
    return NULL;
}

/* The node that the user has named gets its turn, too. */
void backup_nodes_change_contact(struct backup_nodes *nodes)
{
    uint32_t turn = nodes->count > 0 ? nodes->turns_count++ % nodes->count : 0;

    if (turn + 1 < nodes->count && nodes->all[turn].runs)
        node_init(&nodes->contact, nodes, nodes->all[turn].host, nodes->all[turn].port);
    else
        node_init(&nodes->contact, nodes, nodes->options.host, nodes->options.port);
}

bool backup_nodes_describe(struct backup_nodes *nodes)
{
    struct backup_node *contact = &nodes->contact;
    bool is_known = backup_node_send(contact, NULL, "DESCRIBE") &&
                    backup_node_receive(contact, '$') &&
                    description_take(nodes, contact->answer.text);

    node_close(contact);
    if (!is_known)
        backup_nodes_change_contact(nodes);
    return is_known;
}

void backup_nodes_init(struct backup_nodes *nodes, const struct client_options *options,
                       int timeout_s)
{
    *nodes = (struct backup_nodes){.options = *options};
    nodes->options.timeout_s = timeout_s;
    backup_nodes_change_contact(nodes);
}

void backup_nodes_deinit(struct backup_nodes *nodes)
{
    nodes_forget(nodes);
}
