/* The map of a spread cluster: its nodes, and which of them owns each partition.
 *
 * The map's leader makes each version, and sends it out once it is committed (nodes/README.md).
 * Every core has a copy of its own.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/buf.h"
#include "core/bytes.h"
#include "shards/map/view.h"

struct gf_loader;
struct gf_saver;

#define GF_NODES_MAX 1024u
#define GF_NO_NODE UINT16_MAX
#define GF_MAP_NAME_MAX (GF_NODE_NAME_MAX + 8) /* with "[]:65535" */

/* A node's number is its index in the map. A later node may get the same number. */
struct gf_map_node {
    uint64_t life;                    /* random for each start of a server; 0: no node */
    char name[GF_MAP_NAME_MAX];       /* host:port; it stays through restarts */
    char ip[GF_ADDRESS_TEXT_MAX];     /* where other nodes reach it */
    char announced[GF_NODE_NAME_MAX]; /* where clients do, if that differs; or empty */
    uint16_t port;
    uint16_t cores;
    uint16_t timeout_ms;  /* its cluster-election-timeout, by which it counts its lease */
    uint16_t client_port; /* of its first core, as cluster clients are told */
    bool has_core_ports;  /* else all its partitions are behind client_port */
    bool is_leaving;      /* it stops once it has given its partitions away */
    bool is_drained;      /* CLUSTER DRAIN: it is to own nothing */
};

/* A move is known by the version of the map that began it. */
struct gf_map_partition {
    uint16_t owner;   /* or GF_NO_NODE */
    uint16_t target;  /* of `move`; or GF_NO_NODE */
    uint64_t since;   /* the version that began this ownership */
    uint64_t came_by; /* the move that brought its keys; 0: it began empty */
    uint64_t move;    /* under way; or 0 */
};

/* Zeroed: there is no map yet.
 *
 * Invariants (gf_cluster_map_is_valid walks them):
 *   owners and targets are nodes, and differ
 *   a partition has a target exactly while it has a move, and then it has an owner
 */
struct gf_cluster_map {
    uint64_t version;
    uint64_t leader_life; /* of the node that has made this version */
    uint16_t nodes_count; /* free places included */
    uint32_t partitions_count;
    struct gf_map_node *nodes;           /* owned */
    struct gf_map_partition *partitions; /* owned */
};

/* gf_cluster_map_init - version 0, without nodes. */
void gf_cluster_map_init(struct gf_cluster_map *map, uint32_t partitions_count);
void gf_cluster_map_deinit(struct gf_cluster_map *map);
/* gf_cluster_map_copy - replaces what `to` holds. */
void gf_cluster_map_copy(struct gf_cluster_map *to, const struct gf_cluster_map *from);
bool gf_cluster_map_is_valid(const struct gf_cluster_map *map);

/* The number of a node; or GF_NO_NODE. */
uint16_t gf_cluster_map_find(const struct gf_cluster_map *map, const char *name);
uint16_t gf_cluster_map_find_life(const struct gf_cluster_map *map, uint64_t life);

/* gf_cluster_map_owned - how many partitions the node owns. */
uint32_t gf_cluster_map_owned(const struct gf_cluster_map *map, uint16_t node);

static inline bool gf_map_node_stays(const struct gf_map_node *node)
{
    return node->life != 0 && !node->is_leaving;
}

/* gf_map_node_takes - the planner may give it partitions. Without such a node, any that stays. */
static inline bool gf_map_node_takes(const struct gf_map_node *node)
{
    return gf_map_node_stays(node) && !node->is_drained;
}

/* gf_life_first_client - the ids of a node's clients follow this number. They stay below 2^53.
 * The upper 17 bits tell the node. The lower ones keep the ids of two nodes apart if those
 * agree. */
static inline uint64_t gf_life_first_client(uint64_t life)
{
    return life >> 47 << 36 | (life & ((UINT64_C(1) << 35) - 1));
}

static inline bool gf_life_has_client(uint64_t life, uint64_t client)
{
    return client >> 36 == gf_life_first_client(life) >> 36;
}

/* ---- changes; the caller has raised the version ---------------------------------------------- */

/* gf_cluster_map_add - a node under a new name, or the next life of a name. That one keeps its
 * partitions, which begin empty. false: the map is full. */
bool gf_cluster_map_add(struct gf_cluster_map *map, const struct gf_map_node *node);

/* gf_cluster_map_remove - its partitions have no owner until the planner has run. */
void gf_cluster_map_remove(struct gf_cluster_map *map, uint16_t node);

/* gf_cluster_map_hand_over - the partition's move has brought all keys to its target. */
void gf_cluster_map_hand_over(struct gf_cluster_map *map, uint16_t partition);

/* ---- bytes ----------------------------------------------------------------------------------- */

void gf_map_node_save(const struct gf_map_node *node, struct gf_saver *saver);
void gf_map_node_load(struct gf_map_node *node, struct gf_loader *loader);

void gf_cluster_map_format(const struct gf_cluster_map *map, struct gf_buf *out);

/* gf_cluster_map_parse - replaces what `map` holds. false: the bytes are no valid map of so many
 * partitions, and `map` is untouched. */
bool gf_cluster_map_parse(struct gf_cluster_map *map, struct gf_bytes bytes,
                          uint32_t partitions_count);
