/* The nodes that vote for the map, and which node is to follow one of them.
 *
 * There are as many seats as the cluster has had founders. This is a wish, like a partition's
 * copies: the log of the map's group says who its members are (ownership/voters.h).
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "shards/base/partitions/view.h"

struct gf_cluster_map;
struct gf_loader;
struct gf_saver;

#define GF_MAP_NAME_MAX (GF_NODE_NAME_MAX + 8) /* with "[]:65535" */

/* It has its own name, because the map of a cache forgets a node that is down. */
struct gf_map_voter {
    char name[GF_MAP_NAME_MAX];
    char ip[GF_ADDRESS_TEXT_MAX]; /* its last one; empty for a founder, whose name leads to it */
    uint64_t id;      /* in the map's group; its predecessor's until it has been connected; or 0 */
    bool is_unwanted; /* it is drained or given up */
};

/* Zeroed: the map does not name them.
 *
 * Invariants (gf_map_voters_are_valid):
 *   there are 3 or 5, and all names differ, the leaver's included
 *   with `since` 0 there is no leaver
 */
struct gf_map_voters {
    uint64_t since; /* rises with each change of a name or an address; 0: they are the founders */
    uint8_t count;
    uint8_t changed_seat; /* that the leaver has had */
    struct gf_map_voter seats[GF_SEATS_MAX];
    struct gf_map_voter leaver; /* may vote until its successor does; without a name: none */
};

bool gf_map_voters_are_valid(const struct gf_map_voters *voters);

static inline bool gf_map_voters_change(const struct gf_map_voters *voters)
{
    return voters->leaver.name[0] != '\0';
}

/* gf_map_voters_find - the seat of that name; or GF_NO_SEAT, also for the leaver. */
uint32_t gf_map_voters_find(const struct gf_map_voters *voters, const char *name);

/* gf_map_voters_have - the node has a seat, or is the leaver. */
bool gf_map_voters_have(const struct gf_map_voters *voters, const char *name);

/* gf_map_voters_may_follow - that node of the map could get a seat. */
bool gf_map_voters_may_follow(const struct gf_cluster_map *map, uint16_t node);

/* gf_map_voters_crowding - how many voters in other seats than this one share the node's zone. */
uint32_t gf_map_voters_crowding(const struct gf_cluster_map *map, uint32_t seat, uint16_t node);

/* gf_map_voters_is_due - the voter in that seat is unwanted, and another node could follow it. */
bool gf_map_voters_is_due(const struct gf_cluster_map *map, uint32_t seat);

void gf_map_voters_save(const struct gf_map_voters *voters, struct gf_saver *saver);
/* gf_map_voters_load - into zeroed memory. It fails the loader unless they are valid. */
void gf_map_voters_load(struct gf_map_voters *voters, struct gf_loader *loader);
