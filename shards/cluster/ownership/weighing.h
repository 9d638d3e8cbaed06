/* Finds out how large the partitions of one core are, served or not, with their values on disk.
 *
 * Memory is booked by core, and commands shall not pay for more. So a *pass* walks over all keys,
 * in a few per cent of the core's time. One begins when the core's data or the map has changed, and
 * otherwise seldom. A core with little data makes none.
 */
#pragma once

#include "shards/cluster/ownership/holdings.h"

struct gf_worker;

/* Bytes of one core, or of all. */
struct gf_weights {
    uint64_t unweighed_size; /* came since the last whole pass began; any partition may have them */
    uint64_t cold_size;
    uint64_t cold_room_size;
    /* By the last passes, so only their proportions are current: */
    uint64_t size;
    uint64_t resident_size; /* of that: keys, and values that cannot go to disk */
    uint64_t spared_size;   /* of that: in maxmemory-spared-databases */
};

void gf_weights_add(struct gf_weights *sum, const struct gf_weights *weights);

/* gf_weighing_counts_only_spared - in a cache that evicts all else, only such data takes room. */
bool gf_weighing_counts_only_spared(const struct gf_worker *worker);

void gf_weighing_start(struct gf_worker *worker);
void gf_weighing_leave(struct gf_worker *worker);

/* gf_weighing_size - the bytes of a partition of this core, by the last pass. On a core with little
 * data it weighs them now. */
uint64_t gf_weighing_size(struct gf_worker *worker, uint16_t id);

/* gf_weighing_look - the directory has been renewed.
 *
 * holdings   by partition; it sets the sizes of this core's
 */
struct gf_weights gf_weighing_look(struct gf_worker *worker, struct gf_holding *holdings);
