/* Tells in constant time that nothing has happened in a partition since some moment: no command has
 * used it, and nothing in it can have expired. Periodic work passes over such a partition. */
#pragma once

#include "shards/base/partitions/partition.h"

struct gf_locks;

/* Zeroed: it never holds. */
struct gf_idle_mark {
    uint64_t accesses; /* of the partition */
    uint64_t live_ms;  /* nothing expires before this Unix time */
};

/* gf_idle_mark_take - between commands, on the partition's own core, whose locks these are. */
struct gf_idle_mark gf_idle_mark_take(const struct gf_partition *partition,
                                      const struct gf_locks *locks);

/* gf_idle_mark_holds - the partition has not been used, and nothing expires up to `time_ms`. */
static inline bool gf_idle_mark_holds(struct gf_idle_mark mark,
                                      const struct gf_partition *partition, uint64_t time_ms)
{
    return time_ms < mark.live_ms &&
           atomic_load_explicit(&partition->accesses, memory_order_relaxed) == mark.accesses;
}
