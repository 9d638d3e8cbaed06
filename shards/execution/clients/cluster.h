/* What this server looks like with `cluster-enabled yes`: each core is a node, on its own port.
 *
 * A client that knows the map sends a key's commands to the port of the core that owns it, and no
 * command leaves its core. Without core ports (one core, or no room for the ports) there is one
 * node, on the main port. commands/topology.h adds the other processes of a cluster.
 *
 * Cluster clients ask every node and add up. So on a core's port, commands about all keys or all
 * subscribers speak of that core only (gf_conn_sees_one_core); docs/clients.md lists them. A single
 * key is served on any port, wherever it lives.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/driver.h"

struct gf_conn;
struct gf_datadir;
struct gf_router;
struct gf_server;
struct gf_settings;
struct gf_worker;

/* Consecutive slots of one node. */
struct gf_cluster_range {
    uint32_t first;
    uint32_t last;
    uint16_t node;
};

/* The host of all nodes, as one client is told. The texts are valid during its command. */
struct gf_cluster_host {
    const char *ip;
    const char *name;        /* "" = none */
    const char *endpoint;    /* what the client is to connect to; NULL = the host that it asked */
    struct gf_address local; /* holds `ip` when none is announced */
};

/* gf_cluster_choose_default - if cluster-enabled was not given, turn it on for an installation that
 * may rely on it, and log why. */
void gf_cluster_choose_default(struct gf_settings *settings, const struct gf_datadir *datadir);

/* gf_cluster_check_ports - GF_EINVAL and ret_why if the ports of `cores` would pass 65535. */
int gf_cluster_check_ports(const struct gf_settings *settings, uint16_t cores, char *ret_why,
                           size_t why_size);

/* gf_cluster_nodes_count - nodes are numbered 0 .. count - 1. */
uint16_t gf_cluster_nodes_count(const struct gf_server *server);

/* gf_cluster_announced_port - the first one that the options announce; or 0. */
uint16_t gf_cluster_announced_port(const struct gf_settings *settings);

/* gf_cluster_port - the port of a node, as clients are told. */
uint16_t gf_cluster_port(const struct gf_worker *worker, uint16_t node);

/* gf_cluster_myself - the node that a connection talks to. */
uint16_t gf_cluster_myself(const struct gf_conn *conn);

/* gf_cluster_host - the address under which the client of this connection reaches this server. */
void gf_cluster_host(struct gf_conn *conn, struct gf_cluster_host *ret_host);

/* gf_cluster_seat_host - the same for a member of a cluster. It always has an endpoint. */
struct gf_cluster_host gf_cluster_seat_host(const struct gf_worker *worker, uint32_t seat);

/* gf_cluster_first_range, gf_cluster_next_range - all slots, ascending, in the longest possible
 * ranges. false: there are no more. */
void gf_cluster_first_range(const struct gf_router *router, struct gf_cluster_range *ret_range);
bool gf_cluster_next_range(const struct gf_router *router, struct gf_cluster_range *range);
