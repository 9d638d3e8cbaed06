/* GROUPBY: one series for each value of a label, reduced from those that have it. */
#pragma once

#include "modules/series/found.h"

/* gf_series_reply_groups - the series have their rows. */
void gf_series_reply_groups(struct gf_exec *x, const struct gf_series_request *request,
                            const struct gf_found *found);
