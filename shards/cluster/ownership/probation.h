/* Keeps a node that flaps cut off for a while (placement/flaps.h), on the map's leader.
 *
 * A node flaps if it is given up and returns in the same life. So a restart ends the wait, and so
 * does a new leader of the map. No node waits while the cluster may need it.
 */
#pragma once

#include "shards/base/placement/flaps.h"

#define GF_PROBATIONS_MAX 16u /* then the one that was ill longest ago is forgotten */

struct gf_map_node;
struct gf_registrar;

struct gf_probation {
    uint64_t life; /* 0: unused */
    uint64_t beat_ns;
    struct gf_flaps flaps;
};

/* gf_probation_begin - this node of the map is about to be given up. */
void gf_probation_begin(struct gf_registrar *registrar, const struct gf_map_node *node);

/* gf_probation_keeps_out - at a beat of a node that no cut keeps out. If it must wait, the map
 * calls it cut off. Its wait begins again after each gap in these calls. */
bool gf_probation_keeps_out(struct gf_registrar *registrar, const struct gf_map_node *node);
