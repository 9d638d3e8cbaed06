/* The steps of a scroll with GROUPBY or KNN, whose rows are not final before all matches are seen.
 *
 * Each stage that collects rows is a *level*. It makes one *pass* over its input for each of its
 * tranches (tranche.h). The input of the first level is the matches. That of a later one is all
 * tranches of the level before, which are computed anew for each pass.
 *
 *     COLLECT   the parts send tranches, which become the next tranche of the first level
 *     DRAIN     the rows of a complete tranche go to the next level, or some of them to the result;
 *               the parts do nothing
 *
 * So passes multiply. To save a level, a SORTBY by the keys of groups or by the distance of KNN
 * becomes the order of the level before it. After any other SORTBY has made one pass over KNN, the
 * farthest row is known. The parts then filter by that, and run the SORTBY as the first level.
 */
#pragma once

#include "modules/aggregate/plan.h"

struct gf_passes;

/* gf_passes_needed - whether a scroll of this plan has these steps, and not LIST and FETCH. */
bool gf_passes_needed(const struct gf_aggregate_plan *plan);

/* gf_passes_suit - false if it has too many stages. */
bool gf_passes_suit(const struct gf_aggregate_plan *plan);

/* These take NULL, too. */
void gf_passes_destroy(struct gf_passes *passes);
size_t gf_passes_size(const struct gf_passes *passes);
bool gf_passes_are_draining(const struct gf_passes *passes);

/* gf_passes_ask - appends what follows the statistics. It creates plan->scroll->passes. */
void gf_passes_ask(struct gf_aggregate_plan *plan, uint64_t room_size, struct gf_search_wire *wire);

/* gf_passes_answer - a part's answer to COLLECT. */
void gf_passes_answer(struct gf_aggregate_plan *plan, struct gf_search_host *host,
                      struct gf_bytes statistics, struct gf_loader *question,
                      struct gf_buf *answer);

/* gf_passes_merge - may add rows to plan->result. Returns whether they have ended. */
bool gf_passes_merge(struct gf_aggregate_plan *plan, const struct gf_bytes *answers);
