/* What the map's leader does for the shares: it brings the nodes' limits into the map, pins
 * partitions for their load, and warns of too few partitions.
 *
 * CONFIG SET changes the maxmemory of all nodes, and their beats tell that one by one. So changed
 * limits enter the map together, when none has changed for a while.
 *
 * Keys need memory, so a limit counts cold-size only as far as data like the cluster's could use
 * it. All nodes are judged by the same data, so that equal nodes keep equal shares.
 */
#pragma once

#include "shards/base/placement/planner_traffic.h"

struct gf_beat;
struct gf_registrar;

/* Zeroed: nothing was heard. */
struct gf_balancing {
    struct gf_traffic traffic;
    struct gf_node_limit limits[GF_NODES_MAX]; /* as told ... */
    uint64_t lives[GF_NODES_MAX];              /* ... by these */
    uint64_t limit_ns;                         /* when one of them last changed */
    double stretch; /* bytes of data for each that must stay in memory, roughly; 0: unknown */
    uint64_t looked_ns;
    bool has_advised; /* of more partitions, and that still holds */
};

/* gf_balancing_hear - a beat of that node. The beat gets the limit that the map has. */
void gf_balancing_hear(struct gf_registrar *registrar, uint16_t number, struct gf_beat *beat);

/* gf_balancing_tick - after the rooms were judged. */
void gf_balancing_tick(struct gf_registrar *registrar);
