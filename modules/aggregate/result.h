/* Adds rows to a plan's result. aggregate.h has the functions that answer them. */
#pragma once

#include "modules/aggregate/plan.h"

#define GF_AGGREGATE_LACK                                                                          \
    "Could not find the value for a parameter name, consider using EXISTS if applicable"

/* gf_aggregate_result_add - the row has the plan's output layout. */
void gf_aggregate_result_add(struct gf_aggregate_plan *plan, const struct gf_datum *row);
