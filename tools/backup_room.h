/* The memory of the nodes that a restore fills. It keeps each of them below the point at which it
 * would evict, or refuse writes.
 *
 * Any node of a spread cluster reports on all. With one leader, each node is asked by itself; one
 * that does not answer is left out. Too little room ends the program. Other failures are as in
 * backup_link.h.
 */
#pragma once

#include "tools/backup_link.h"
#include "tools/backup_nodes.h"

struct backup_room_node {
    char name[GF_NODE_NAME_MAX + sizeof(":65535")];
    bool has_answered;      /* at the last look */
    uint64_t limit;         /* bytes; 0: it is not known */
    uint64_t free_size;     /* of that, for keys */
    double share;           /* of all keys, that it holds */
    uint64_t evicted_count; /* keys */
};

/* The owner sets the first four fields, and zeroes the rest. */
struct backup_room {
    struct backup_link *link;   /* to any node; borrowed */
    struct backup_nodes *peers; /* with one leader, or else NULL; borrowed */
    bool is_spread;
    void (*evicted)(struct backup_room *room); /* before the program ends for that */

    struct backup_room_node *nodes; /* owned */
    uint32_t count;
    bool is_moving;          /* partitions are on their way, so the shares will change */
    bool forbids_evictions;  /* the owner sets it when the first key is sent */
    uint64_t allowance_size; /* bytes that may be sent before the next look */
    uint64_t spare_size;     /* of the fullest node, at the last look */
};

void backup_room_deinit(struct backup_room *room);

/* backup_room_look - asks the nodes. */
void backup_room_look(struct backup_room *room);

/* backup_room_limit_min - the smallest limit of a node, or UINT64_MAX. */
uint64_t backup_room_limit_min(const struct backup_room *room);

/* backup_room_demand - each node has room for its share of so many bytes of keys. */
void backup_room_demand(struct backup_room *room, uint64_t size);

/* backup_room_take - before keys of this size are sent. It waits some seconds for the room. */
void backup_room_take(struct backup_room *room, uint64_t size);
