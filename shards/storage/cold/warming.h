/* Brings in the values that a follower's leader uses, so that a failover finds them in memory. Also
 * hashes with a field that has expired.
 *
 * The reads run in the background, at a bounded rate. Keys for which the list has no room are
 * dropped; the leader names them again (log/heat.h).
 */
#pragma once

#include <stdint.h>

struct gf_worker;

struct gf_warm_key {
    uint64_t hash;
    uint32_t db;
    uint16_t partition;
};

/* gf_warming_add - only with gf_worker.cold. */
void gf_warming_add(struct gf_worker *worker, struct gf_warm_key key);
