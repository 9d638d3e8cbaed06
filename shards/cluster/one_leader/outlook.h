/* Renews the node's view of the cluster between two rounds, on core 0: tells the peers this node's
 * status, hears theirs, sets the clock, and logs what has changed. */
#pragma once

#include "shards/cluster/one_leader/blame.h"
#include "shards/cluster/one_leader/round.h"

/* gf_outlook_renew - view->role is set. */
void gf_outlook_renew(struct gf_worker *worker, struct gf_view *view,
                      const struct gf_round_report *report, struct gf_blame *blame);

/* gf_outlook_set_clock - to the nodes' median, but not before the log's time.
 *
 * may_lower  no core serves
 */
void gf_outlook_set_clock(struct gf_worker *worker, const struct gf_round_report *report,
                          bool may_lower);
