/* The charter: which cluster a data directory belongs to, and as whom. It is the file `cluster`.
 *
 * It is read before the cores start. A change that they depend on takes a restart of the server
 * within its process (gf_shutdown_restart).
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "raft/seat.h"

struct gf_charter {
    uint32_t seats_count; /* 0: a single node */
    uint32_t seat;
    uint64_t id;                     /* of this node */
    uint64_t cluster;                /* 0: the node is blank; it opens no log */
    uint64_t founders[GF_SEATS_MAX]; /* the first members of every group */
    bool alone;                      /* see gf_replicas_options; until all logs say so */
    bool has_grown;                  /* from a single node, and was not recovered since */
};
