/* The drains, and their cancellations, that a node has not stored yet.
 *
 * The map forgets a drained node that stops, and the node's file `drained` brings the drain back.
 * But the node may be down, or its disk may take no file. So the map keeps an order until a beat
 * shows that the file agrees with it. Meanwhile the order overrules the file.
 *
 * An order is for a node's id, so it does not outlast the directory. In a cache it is for a name.
 */
#pragma once

#include "shards/base/placement/cluster_map.h"

/* Nodes that are gone for good never store theirs. Beyond this number, the oldest order goes. */
#define GF_DRAIN_ORDERS_MAX GF_NODES_MAX

struct gf_drain_order {
    uint64_t node;  /* its id, or the hash of its name */
    uint64_t since; /* the version of the map that has made it */
    bool is_drained;
};

/* gf_map_drains_find - NULL: there is none. It is valid until the orders change. */
const struct gf_drain_order *gf_map_drains_find(const struct gf_cluster_map *map,
                                                const struct gf_map_node *node);

/* gf_map_drains_add - the order to store node->is_drained. It replaces an earlier one. */
void gf_map_drains_add(struct gf_cluster_map *map, const struct gf_map_node *node);
void gf_map_drains_remove(struct gf_cluster_map *map, const struct gf_map_node *node);

void gf_map_drains_save(const struct gf_cluster_map *map, struct gf_saver *saver);
void gf_map_drains_load(struct gf_cluster_map *map, struct gf_loader *loader);
