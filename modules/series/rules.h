/* Keeps the targets of compaction rules up to date, on whichever core or node they are. */
#pragma once

#include "modules/series/peek.h"

/* gf_series_write_through - runs the caller's write, and brings the targets what it makes due.
 *
 * touched    a GF_PEEK_TOUCHED for each sample of the write; used up
 */
void gf_series_write_through(struct gf_calls *calls, struct gf_peeks *touched);
