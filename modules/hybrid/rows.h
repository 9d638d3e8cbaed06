/* From the fused candidates to the result of the stages.
 *
 * The parts only load rows. All stages run on the origin, which alone knows the fused order.
 *
 *     question   (part, key) ...
 *     answer     a row for each key of this part that still matches, in any order
 */
#pragma once

#include "modules/hybrid/plan.h"

/* gf_hybrid_rows_needed - so many of the best candidates decide the reply. */
uint64_t gf_hybrid_rows_needed(const struct gf_hybrid_plan *plan);

/* gf_hybrid_rows_have_fields - whether the stages use more than keys and scores. */
bool gf_hybrid_rows_have_fields(const struct gf_hybrid_plan *plan);

/* The round that loads such rows. */
void gf_hybrid_rows_ask(const struct gf_hybrid_plan *plan, struct gf_search_wire *question);
bool gf_hybrid_rows_answer(struct gf_hybrid_plan *plan, struct gf_search_host *host,
                           struct gf_loader *question, struct gf_buf *answer);
void gf_hybrid_rows_merge(struct gf_hybrid_plan *plan, const struct gf_bytes *answers);

/* gf_hybrid_rows_finish - fills plan->tail.result. */
void gf_hybrid_rows_finish(struct gf_hybrid_plan *plan);
