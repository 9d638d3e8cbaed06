/* Finds out whether this node can call another, after a relay or a lane to it has had trouble.
 *
 * It repeats a probe (peers/probe.h) until one passes, or until the map has forgotten that node.
 * The beats tell the map's leader of the failures (placement/cuts.h).
 */
#pragma once

#include "shards/base/placement/cuts.h"

struct gf_worker;

/* All on core 0. */

/* gf_reach_suspect - calls that life of a node, unless it does so already. */
void gf_reach_suspect(struct gf_worker *worker, uint64_t life);
void gf_reach_tick(struct gf_worker *worker);
void gf_reach_leave(struct gf_worker *worker);

struct gf_missed gf_reach_missed(const struct gf_worker *worker);

/* gf_reach_is_refused - the last call was turned away, as when the process is gone. */
bool gf_reach_is_refused(const struct gf_worker *worker, uint64_t life);
