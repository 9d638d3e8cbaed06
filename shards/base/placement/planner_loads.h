/* What the planner counts for each node: either the partitions that it owns, or those that it keeps
 * a copy of. */
#pragma once

#include "shards/base/placement/planner_shares.h"

struct gf_router;

struct gf_load {
    uint32_t count;
    uint32_t level;         /* the same, plus its offset (planner_shares.h) */
    uint32_t *cores;        /* the count by core; owned */
    const uint16_t *owners; /* core by partition; borrowed from the routers */
    uint16_t cores_count;   /* 1 while the node is down */
    uint32_t first;         /* of its list in gf_loads.entries; 0: the list is empty */
    uint64_t name_hash;
};

struct gf_load_entry {
    uint32_t partition;
    uint32_t next; /* 0: none */
};

struct gf_loads {
    uint16_t nodes_count;
    struct gf_load *nodes;         /* owned */
    uint16_t *order;               /* node numbers, as gf_loads_sort left them; owned */
    struct gf_load_entry *entries; /* from index 1 on; owned */
    uint32_t entries_count;
};

/* gf_loads_init - all counts are 0. routers: as for gf_planner_run. */
void gf_loads_init(struct gf_loads *loads, const struct gf_cluster_map *map,
                   enum gf_share_kind kind, struct gf_router *routers);
void gf_loads_deinit(struct gf_loads *loads);

/* gf_loads_sort - puts the node with the lowest level first in `order`. */
void gf_loads_sort(struct gf_loads *loads);

/* gf_load_cost - of giving the partition to `taker`; lower is better, and it is below 2^48. An
 * empty core of the taker and a full core of the giver come first, then the highest hash.
 *
 * giver   may be NULL
 */
uint64_t gf_load_cost(const struct gf_load *taker, const struct gf_load *giver, uint32_t partition);

static inline bool gf_map_copies_lack(const struct gf_map_copies *copies, uint32_t index)
{
    return (copies->lacking >> index & 1) != 0;
}

/* gf_loads_list - adds the partition to the node's list. A partition is in GF_COPIES_MAX lists at
 * most. */
static inline void gf_loads_list(struct gf_loads *loads, uint16_t node, uint32_t partition)
{
    loads->entries[++loads->entries_count] =
        (struct gf_load_entry){partition, loads->nodes[node].first};
    loads->nodes[node].first = loads->entries_count;
}

static inline void gf_load_add(struct gf_load *load, uint32_t partition, int by)
{
    load->count += (uint32_t)by;
    load->level += (uint32_t)by;
    load->cores[load->owners[partition]] += (uint32_t)by;
}

static inline uint32_t gf_load_offset(const struct gf_load *load)
{
    return load->level - load->count;
}

/* gf_load_of_core - of the core that the partition has on this node. */
static inline uint32_t gf_load_of_core(const struct gf_load *load, uint32_t partition)
{
    return load->cores[load->owners[partition]];
}
