/* What the replies of FT.SEARCH and FT.AGGREGATE share. */
#pragma once

#include "protocol/reply_budget.h"

/* gf_results_bytes - a string whose size counts for the pace, even if it is short. */
void gf_results_bytes(struct gf_reply *reply, struct gf_bytes bytes, struct gf_pace *pace);

/* The map of RESP3 around `count` rows, and the last entry of each row's own map. */
void gf_results_begin(struct gf_reply *reply, uint64_t count);
void gf_results_end_row(struct gf_reply *reply);
void gf_results_end(struct gf_reply *reply, uint64_t total, const char *warning); /* or NULL */
