/* Runs the stages of a plan: the first ones on each part, the rest on the origin.
 *
 * The *split* is the first GROUPBY, SORTBY or LIMIT. It runs on both sides: a part sends the states
 * of its groups, or its first rows, and the origin combines them.
 *
 *     part      matches -> APPLY -> FILTER -> split --+
 *     part      matches -> APPLY -> FILTER -> split --+
 *     origin                                          +--> split -> any stages -> result
 *
 * An answer is the groups or rows, and then a double: how many rows the part has not sent.
 */
#pragma once

#include "modules/aggregate/plan.h"

bool gf_aggregate_answer(struct gf_aggregate_plan *plan, struct gf_search_host *host,
                         struct gf_bytes statistics, struct gf_buf *answer);

/* gf_aggregate_merge - fills plan->result from the answers of all parts. */
bool gf_aggregate_merge(struct gf_aggregate_plan *plan, const struct gf_bytes *answers);
