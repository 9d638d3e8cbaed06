/* REPLCONF COUNT MOVES|CHANGES: tells whether a walk over all keys may have missed data.
 *
 * A move can take data from a key that the walk has yet to read to one that it has passed. If
 * either count is the same after the walk as before, there was none. They are sums over the whole
 * cluster.
 *
 *   MOVES     calls of RENAME, LMOVE and the like, also those that have found nothing
 *   CHANGES   changed keys
 */
#pragma once

#include "core/bytes.h"

struct gf_exec;

/* gf_export_count - answers the session command `x` for this node. */
void gf_export_count(struct gf_exec *x, struct gf_bytes subject);
