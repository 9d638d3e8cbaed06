/* Measures how often the partitions of one core are used, and how much that core works. The map's
 * leader balances by that (placement/planner_traffic.h). */
#pragma once

#include "shards/cluster/ownership/holdings.h"

struct gf_worker;

#define GF_WORK_ALL 1000u /* the work of a core that never waits */

void gf_metering_start(struct gf_worker *worker);

/* gf_metering_look - the directory has been renewed.
 *
 * holdings   by partition; it sets the rates of this core's
 * Returns    the core's work in the last window
 */
uint32_t gf_metering_look(struct gf_worker *worker, struct gf_holding *holdings);

/* gf_metering_rate - key accesses a second in the last window, of a partition of this core. */
uint32_t gf_metering_rate(const struct gf_worker *worker, uint16_t partition);
