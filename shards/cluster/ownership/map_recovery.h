/* How one founder goes on with the map when most are lost for good (raft/recovery.h). */
#pragma once

struct gf_worker;

/* Both on core 0. */

/* gf_map_recovery_why_not - NULL: this node has the map, and no majority of the founders is
 * there. */
const char *gf_map_recovery_why_not(const struct gf_worker *worker);

/* gf_map_recovery_begin - it goes on alone, and the others join it. */
void gf_map_recovery_begin(struct gf_worker *worker);
