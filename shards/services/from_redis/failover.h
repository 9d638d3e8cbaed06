/* Whether Sentinels may have replaced a source that still calls itself a primary.
 *
 * Their hellos come too late to tell, and a paused source holds them. So the cut-over asks each
 * Sentinel that it has heard of, and all that run must name the source. One that has stopped or is
 * cut off may have promoted a replica before. Then none may have left since the copy began.
 */
#pragma once

#include "shards/services/from_redis/applier.h"

/* gf_failover_rule_out - for a routine.
 *
 * first      the census from before the applier's link began
 * Returns    NULL, or why another server may have later writes; static text
 */
const char *gf_failover_rule_out(const struct gf_source_applier *applier,
                                 const struct gf_census *first);
