/* The map of a spread cluster: its nodes, which of them owns each partition, and which keep copies.
 *
 * The map's leader makes each version, and sends it out once it is committed (ownership/README.md).
 * Every core has a copy of its own.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/buf.h"
#include "core/bytes.h"
#include "shards/base/partitions/view.h"
#include "shards/base/placement/map_voters.h"

struct gf_loader;
struct gf_saver;

#define GF_NODES_MAX 1024u
#define GF_NO_NODE UINT16_MAX
#define GF_ZONE_MAX 64u
#define GF_COPIES_MAX 5u
#define GF_MAP_VERSIONED 3u /* the first version of a cluster whose maps and beats name it */
#define GF_MAP_DRAINS 4u    /* ... and whose maps have `drains` and `is_partial` */

/* A node's maxmemory, by which it gets its share (planner_shares.h). */
struct gf_node_limit {
    uint64_t size; /* 0: it has none */
    bool evicts;
};

/* Where a partition is to be, whatever the shares (planner_pins.h). Zeroed: anywhere. */
struct gf_map_pin {
    enum { GF_PIN_NONE, GF_PIN_OPERATOR, GF_PIN_LOAD } cause;
    uint16_t node;
    uint16_t origin; /* by load: the node to whose share it belongs */
};

/* A node's number is its index in the map. A later node may get the same number.
 * With copies, a node that is down keeps its place: it has an id, and no life. So does any node
 * that is cut off (cuts.h), so that the others can go on calling it. */
struct gf_map_node {
    uint64_t life;                    /* random for each start of a server; 0: none runs */
    uint64_t cut_life;                /* the life that gets no lease because of a cut; or 0 */
    uint64_t id;                      /* with copies: its id in the partitions' groups; else 0 */
    char zone[GF_ZONE_MAX];           /* empty: it is a zone of its own */
    char name[GF_MAP_NAME_MAX];       /* host:port; it stays through restarts */
    char ip[GF_ADDRESS_TEXT_MAX];     /* where other nodes reach it */
    char announced[GF_NODE_NAME_MAX]; /* where clients do, if that differs; or empty */
    struct gf_node_limit limit;
    uint16_t port;
    uint16_t cores;
    uint16_t timeout_ms;  /* its cluster-election-timeout, by which it counts its lease */
    uint16_t client_port; /* of its first core, as cluster clients are told */
    bool has_core_ports;  /* else all its partitions are behind client_port */
    bool is_leaving;      /* it stops once it has given its partitions away */
    bool is_drained;      /* CLUSTER DRAIN: it is to hold nothing */
    bool is_full;         /* it has no memory or disk for another partition or copy */
    /* With copies: */
    bool is_loading;  /* it has not caught up since its start, so it could not serve at once */
    bool is_given_up; /* it has been down for cluster-replace-after, or is going for good */
    /* Only the map's leader has these (ownership/room.h): */
    uint64_t room_size;    /* for an outsized partition */
    uint64_t ease_size;    /* for partitions that need not move */
    uint64_t excess_size;  /* that it is to give to nodes with such room */
    bool is_tight;         /* further copies would fill it */
    bool is_broken;        /* and loading: it cannot apply its log */
    bool has_full_disk;    /* and is full: it can serve no write that needs memory */
    bool has_full_memory;  /* and counts as that: it applies no entries, so it can serve nothing */
    bool lacks_index_room; /* it has lately refused to own a partition (ownership/preview.h) */
};

/* The nodes that are to keep a partition's log. This is a wish: the log itself says who its members
 * are, and its leader changes them until they agree (raft/membership.h). */
struct gf_map_copies {
    uint16_t nodes[GF_COPIES_MAX];
    uint8_t count;
    uint8_t lacking; /* a bit for each of `nodes` that is not known to vote yet */
    uint16_t leaver; /* may still be a member, until the change ends; or GF_NO_NODE */
    uint16_t
        outgrown; /* 1 + a lacking node that could never hold it; only the map's leader has it */
    uint16_t recoveries; /* after the loss of its majority (majority.h) */
    uint64_t change;     /* the version that last changed the wish; 0: the log agrees with it */
    /* Without a change: up to this entry, the log had exactly these members. 0: not known. */
    uint64_t agreed_index;
    uint64_t agreed_term;
};

/* A move is known by the version of the map that began it. With copies, it brings no keys: the
 * owner hands over to a node that has them. */
struct gf_map_partition {
    uint16_t owner;              /* or GF_NO_NODE */
    uint16_t target;             /* of `move`; or GF_NO_NODE */
    uint64_t since;              /* the version that began this ownership */
    uint64_t came_by;            /* the move that brought its keys; 0: it began empty */
    uint64_t move;               /* under way; or 0 */
    uint64_t size;               /* its bytes, about. Only the map's leader has this ... */
    uint64_t outsize;            /* ... and this: the same, if far above the mean; or 0 */
    struct gf_map_copies copies; /* count 0: the owner has the only one */
    struct gf_map_pin pin;
};

/* Zeroed: there is no map yet.
 *
 * Invariants (gf_cluster_map_is_valid walks them):
 *   owners and targets are running nodes, and differ
 *   a partition has a target exactly while it has a move, and then it has an owner
 *   with copies, these differ, and have ids; owners and targets are among them
 *   only a partition with a change has a leaver, or lacks copies
 */
struct gf_cluster_map {
    uint64_t version;
    uint64_t leader_life;  /* of the node that has made this version */
    uint64_t loss_version; /* with copies: the last one that tells of a failover */
    uint16_t nodes_count;  /* free places included */
    uint8_t copies_count;  /* that each partition is to have, 3 or 5; 0: there are no logs */
    uint32_t partitions_count;
    uint64_t mean_size;      /* of those that are not outsized; only the map's leader has this */
    uint8_t cluster_version; /* partitions/release.h; 0: below GF_MAP_VERSIONED */
    struct gf_buf modules;   /* with that: those that may be used, as peers/module_list.h; owned */
    struct gf_map_voters voters; /* with that, too; before, only the map's leader has them */
    struct gf_buf drains;        /* map_drains.h; owned */
    bool is_partial;             /* a restore is unfinished (log/partial.h) */
    struct gf_map_node *nodes;   /* owned */
    struct gf_map_partition *partitions; /* owned */
};

/* gf_cluster_map_init - version 0, without nodes. */
void gf_cluster_map_init(struct gf_cluster_map *map, uint32_t partitions_count);
void gf_cluster_map_deinit(struct gf_cluster_map *map);
/* gf_cluster_map_copy - replaces what `to` holds. */
void gf_cluster_map_copy(struct gf_cluster_map *to, const struct gf_cluster_map *from);
bool gf_cluster_map_is_valid(const struct gf_cluster_map *map);

/* The number of a node; or GF_NO_NODE. A name also finds one that is down. */
uint16_t gf_cluster_map_find(const struct gf_cluster_map *map, const char *name);
uint16_t gf_cluster_map_find_life(const struct gf_cluster_map *map, uint64_t life);
/* gf_cluster_map_find_any_life - also of a node that is cut off. */
uint16_t gf_cluster_map_find_any_life(const struct gf_cluster_map *map, uint64_t life);

/* gf_cluster_map_has_outage - over a third of the nodes are down. */
bool gf_cluster_map_has_outage(const struct gf_cluster_map *map);

/* gf_cluster_map_owned - how many partitions the node owns. */
uint32_t gf_cluster_map_owned(const struct gf_cluster_map *map, uint16_t node);

/* gf_cluster_map_held - of how many it is to keep a copy, or still does as their leaver. */
uint32_t gf_cluster_map_held(const struct gf_cluster_map *map, uint16_t node);

static inline bool gf_map_node_exists(const struct gf_map_node *node)
{
    return node->life != 0 || node->id != 0 || node->cut_life != 0;
}

static inline bool gf_map_node_has_life(const struct gf_map_node *node, uint64_t life)
{
    return life != 0 && (node->life == life || node->cut_life == life);
}

/* gf_map_copies_find - the node's index in copies->nodes; or copies->count. */
static inline uint32_t gf_map_copies_find(const struct gf_map_copies *copies, uint16_t node)
{
    uint32_t index = 0;

    while (index < copies->count && copies->nodes[index] != node)
        index++;
    return index;
}

static inline bool gf_map_copies_have(const struct gf_map_copies *copies, uint16_t node)
{
    return gf_map_copies_find(copies, node) < copies->count;
}

void gf_map_move_call_off(struct gf_map_partition *partition);

static inline bool gf_map_node_stays(const struct gf_map_node *node)
{
    return node->life != 0 && !node->is_leaving;
}

/* gf_map_node_takes - the planner may give it partitions. Without such a node, any that stays. */
static inline bool gf_map_node_takes(const struct gf_map_node *node)
{
    return gf_map_node_stays(node) && !node->is_drained && !node->is_given_up && !node->is_broken;
}

/* gf_cluster_map_fits - the planner may send the partition to that node, if it has to move.
 * gf_cluster_map_suits - also if it does not. */
static inline bool gf_cluster_map_fits(const struct gf_cluster_map *map, uint32_t id, uint16_t node)
{
    return map->partitions[id].outsize <= map->nodes[node].room_size;
}

static inline bool gf_cluster_map_suits(const struct gf_cluster_map *map, uint32_t id,
                                        uint16_t node)
{
    return gf_cluster_map_fits(map, id, node) &&
           map->partitions[id].size <= map->nodes[node].ease_size;
}

/* gf_cluster_map_has_ease - a partition of the mean size suits the node. */
static inline bool gf_cluster_map_has_ease(const struct gf_cluster_map *map, uint16_t node)
{
    return map->mean_size <= map->nodes[node].ease_size;
}

/* gf_cluster_map_book - the planner sends the partition to `to`. `from` may be GF_NO_NODE. */
void gf_cluster_map_book(struct gf_cluster_map *map, uint32_t id, uint16_t from, uint16_t to);

/* ---- changes; the caller has raised the version ---------------------------------------------- */

/* gf_cluster_map_add - a node under a new name, or the next life of a name. That one keeps its
 * partitions, which begin empty. With copies it owns none, and lacks its copies if it has another
 * id. false: the map is full. */
bool gf_cluster_map_add(struct gf_cluster_map *map, const struct gf_map_node *node);

/* gf_cluster_map_remove - its partitions have no owner until the planner has run. With copies, or
 * with a cut_life, the node is only down. */
void gf_cluster_map_remove(struct gf_cluster_map *map, uint16_t node);

/* gf_cluster_map_hand_over - the partition's move has brought all keys to its target. */
void gf_cluster_map_hand_over(struct gf_cluster_map *map, uint16_t partition);

/* gf_cluster_map_found - on an empty map: all partitions have their logs on these nodes, which are
 * down so far. */
void gf_cluster_map_found(struct gf_cluster_map *map, uint8_t copies_count,
                          const struct gf_map_node *founders, uint8_t count);

/* gf_cluster_map_agree - the partition's log has committed the wanted members by this entry. */
void gf_cluster_map_agree(struct gf_cluster_map *map, uint16_t partition, uint64_t index,
                          uint64_t term);

/* gf_cluster_map_reopen - `node` has seen that the log no longer agrees. */
void gf_cluster_map_reopen(struct gf_cluster_map *map, uint16_t partition, uint16_t node);

/* ---- bytes ----------------------------------------------------------------------------------- */

/* gf_map_text_load - a name or an address, into zeroed memory. */
void gf_map_text_load(struct gf_loader *loader, char *text, size_t capacity);

void gf_map_node_save(const struct gf_map_node *node, struct gf_saver *saver);
void gf_map_node_load(struct gf_map_node *node, struct gf_loader *loader);

void gf_cluster_map_format(const struct gf_cluster_map *map, struct gf_buf *out);

/* gf_cluster_map_parse - replaces what `map` holds. false: the bytes are no valid map of so many
 * partitions, and `map` is untouched. */
bool gf_cluster_map_parse(struct gf_cluster_map *map, struct gf_bytes bytes,
                          uint32_t partitions_count);
