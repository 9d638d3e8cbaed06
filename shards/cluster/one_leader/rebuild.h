/* What a member logs while it builds partitions from its log: at a start, after it was deposed, and
 * when it is filled by the leader.
 *
 *     cluster: 12 of 64 partitions are rebuilt from the log
 *     cluster: loading: 37 % of 51200 entries, in 12 partitions
 */
#pragma once

#include "raft/replicas.h"

struct gf_worker;

/* Zeroed: nothing is being built. */
struct gf_rebuild {
    uint64_t said_ns; /* when it began, or the last line was written */
    uint64_t offset;  /* gf_standing.offset when it began            */
};

/* On core 0. gf_rebuild_announce - a deposed leader follows again. gf_rebuild_look - after each
 * round. */
void gf_rebuild_announce(const struct gf_worker *worker, const struct gf_standing *standing);
void gf_rebuild_look(const struct gf_worker *worker, struct gf_rebuild *rebuild,
                     const struct gf_standing *standing);
