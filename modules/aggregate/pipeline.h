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
 *
 * No order depends on the parts: without SORTBY, documents and groups come by their keys.
 * row_send has the exception.
 */
#pragma once

#include "modules/aggregate/plan.h"

#define GF_RARE_RATIO 16u /* a FILTER that passes one in so many runs before matches are ordered */

/* gf_aggregate_key - of a document's row on a part, even if the row lacks a property. */
struct gf_datum gf_aggregate_key(const struct gf_aggregate_plan *plan, const struct gf_datum *row);

bool gf_aggregate_answer(struct gf_aggregate_plan *plan, struct gf_search_host *host,
                         struct gf_bytes statistics, struct gf_buf *answer);

/* gf_aggregate_merge - fills plan->result from the answers of all parts. */
bool gf_aggregate_merge(struct gf_aggregate_plan *plan, const struct gf_bytes *answers);

/* gf_aggregate_run - instead of both: runs all stages on rows that another engine has ordered. */
bool gf_aggregate_run(struct gf_aggregate_plan *plan, struct gf_datum *const *rows, uint64_t count);

/* The pieces of which a scroll makes its own pipeline. */

/* gf_aggregate_is_strict - the total is exact, and a missing property is an error. */
bool gf_aggregate_is_strict(const struct gf_aggregate_plan *plan);

/* gf_aggregate_evaluate - runs the stages from `first`, which may be NULL, up to the next GROUPBY,
 * SORTBY or LIMIT. Returns whether the row goes on. */
bool gf_aggregate_evaluate(const struct gf_aggregate_plan *plan, const struct gf_stage *first,
                           struct gf_datum *row, struct gf_scratch *scratch);

/* gf_aggregate_output - gives plan->result a row that has passed all stages. */
void gf_aggregate_output(struct gf_aggregate_plan *plan, const struct gf_datum *row);

/* gf_aggregate_conclude - readies plan->result, whose `total` is set, for a reply. It fails the
 * work if the rows have ended and all of them have lacked a property. */
void gf_aggregate_conclude(struct gf_aggregate_plan *plan, bool has_ended);
