/* Finishes a round of rewrites (compact.h) that an earlier run, or an earlier leader, has begun.
 *
 * That round has used up its room, so a new one may not fit. The log tells where each partition was
 * last rewritten, but not where a round began. So every such mark is tried as its beginning.
 *
 *     | old entries | p0 | p1 | p2 | half of p3 |  p3 | p4 | ...
 *     '--- gain ----^ first mark                 ^ the start
 */
#pragma once

#include <stdint.h>

struct gf_worker;

/* gf_compact_resume - the log was replayed, or this node has begun to lead. Sets the marks. If the
 * log is too large, or no whole round fits, the round that gains most goes on. */
void gf_compact_resume(struct gf_worker *worker);

/* gf_compact_written_size - bytes of the last complete rewrites of this core's partitions. */
uint64_t gf_compact_written_size(const struct gf_worker *worker);
