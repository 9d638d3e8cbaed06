/* The nodes that cluster clients see: whether there are any, their addresses, their slots. */
#include "shards/execution/clients/cluster.h"

#include <stdio.h>
#include <string.h>

#include "core/assert.h"
#include "core/log.h"
#include "shards/base/partitions/router.h"
#include "shards/execution/clients/conn.h"
#include "shards/server.h"
#include "shards/worker.h"

void gf_cluster_choose_default(struct gf_settings *settings, const struct gf_datadir *datadir)
{
    const char *reason;

    if (settings->cluster_enabled_is_given)
        return;
    if (datadir->node != 0 && !datadir->is_standalone)
        reason = "an earlier version, whose default that was, made the data directory";
    else if (settings->core_port_base != 0)
        reason = "core-port-base is set";
    else
        return;
    settings->cluster_enabled = true;
    gf_log_line(GF_LOG_NOTICE,
                "cluster-enabled: yes, because %s; without cluster clients, start with "
                "--cluster-enabled no",
                reason);
}

uint16_t gf_cluster_announced_port(const struct gf_settings *settings)
{
    bool is_tls = settings->port == 0 && settings->cluster_announce_tls_port != 0;

    return (uint16_t)(is_tls ? settings->cluster_announce_tls_port
                             : settings->cluster_announce_port);
}

static bool ports_fit(uint64_t first, uint16_t count)
{
    return first + count - 1 <= UINT16_MAX;
}

int gf_cluster_check_ports(const struct gf_settings *settings, uint16_t cores, char *ret_why,
                           size_t why_size)
{
    const char *option;

    if (settings->cluster_enabled_is_given && !settings->cluster_enabled)
        return GF_OK;
    if (!ports_fit(settings->core_port_base, cores))
        option = "core-port-base";
    else if (!ports_fit(gf_cluster_announced_port(settings), cores))
        option = "cluster-announce-port";
    else
        return GF_OK;
    snprintf(ret_why, why_size, "%s: %u cores need a port each, and the last is %u", option, cores,
             UINT16_MAX);
    return GF_EINVAL;
}

uint16_t gf_cluster_nodes_count(const struct gf_server *server)
{
    return server->core_ports_first ? server->cores_count : 1;
}

uint16_t gf_cluster_port(const struct gf_worker *worker, uint16_t node)
{
    const struct gf_server *server = worker->server;
    uint64_t announced = gf_cluster_announced_port(&worker->settings);

    if (announced != 0 && ports_fit(announced, gf_cluster_nodes_count(server)))
        return (uint16_t)(announced + node);
    if (server->core_ports_first == 0)
        return gf_settings_main_port(&worker->settings);
    return (uint16_t)(server->core_ports_first + node);
}

uint16_t gf_cluster_myself(const struct gf_conn *conn)
{
    return conn->worker->server->core_ports_first ? conn->worker->core->id : 0;
}

static void local_ip(struct gf_conn *conn, struct gf_address *ret_host)
{
    const char *local = gf_conn_local(conn); /* "127.0.0.1:6379", "[::1]:6379" */
    const char *end = strrchr(local, ':');
    size_t size = end && !conn->session.on_unix_socket ? (size_t)(end - local) : 0;

    if (size >= 2 && local[0] == '[') {
        local++;
        size -= 2;
    }
    GF_ASSERT(size < sizeof(ret_host->text));
    memcpy(ret_host->text, local, size);
    ret_host->text[size] = '\0';
}

void gf_cluster_host(struct gf_conn *conn, struct gf_cluster_host *ret_host)
{
    const struct gf_settings *settings = &conn->worker->settings;
    int preferred = settings->cluster_preferred_endpoint_type;

    local_ip(conn, &ret_host->local);
    ret_host->ip =
        settings->cluster_announce_ip[0] ? settings->cluster_announce_ip : ret_host->local.text;
    ret_host->name = settings->cluster_announce_hostname;
    if (preferred == GF_ENDPOINT_HOSTNAME)
        ret_host->endpoint = ret_host->name[0] ? ret_host->name : "?"; /* as Redis */
    else
        ret_host->endpoint = preferred == GF_ENDPOINT_IP ? ret_host->ip : NULL;
}

struct gf_cluster_host gf_cluster_seat_host(const struct gf_worker *worker, uint32_t seat)
{
    const struct gf_seat_view *node = &worker->view.seats[seat];
    struct gf_cluster_host host = {.ip = node->ip[0] ? node->ip : node->host, .name = ""};

    if (node->announced[0])
        host.ip = node->announced;
    else if (worker->settings.cluster_preferred_endpoint_type == GF_ENDPOINT_HOSTNAME)
        host.name = node->host;
    host.endpoint = host.name[0] ? host.name : host.ip;
    return host;
}

/* The longest range that begins with `partition`. */
static void range_from(const struct gf_router *router, uint32_t partition,
                       struct gf_cluster_range *ret_range)
{
    uint16_t node = router->owners[partition];

    ret_range->node = node;
    ret_range->first = gf_router_slot_first(router, partition);
    while (partition + 1 < router->partitions_count && router->owners[partition + 1] == node)
        partition++;
    ret_range->last = gf_router_slot_last(router, partition);
}

void gf_cluster_first_range(const struct gf_router *router, struct gf_cluster_range *ret_range)
{
    range_from(router, 0, ret_range);
}

bool gf_cluster_next_range(const struct gf_router *router, struct gf_cluster_range *range)
{
    if (range->last + 1 == GF_SLOTS)
        return false;
    range_from(router, (range->last + 1) >> router->slot_shift, range);
    return true;
}
