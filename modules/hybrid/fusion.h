/* One ranking out of two, on the origin. Each ranking that has a document adds to its score:
 *
 *     RRF      1 / (constant + rank), with ranks from 1
 *     LINEAR   the ranking's weight * the document's score in it
 */
#pragma once

#include "modules/hybrid/plan.h"

/* gf_fusion_add - adds the finished ranking of the plan's phase to the candidates. */
void gf_fusion_add(struct gf_hybrid_plan *plan);

/* gf_fusion_rank - fills plan->fused with at most `count` candidates. */
void gf_fusion_rank(struct gf_hybrid_plan *plan, uint64_t count);

/* gf_fusion_find - NULL: the key is no candidate's, or the work has failed. */
struct gf_hybrid_candidate *gf_fusion_find(struct gf_hybrid_plan *plan, struct gf_datum key);
