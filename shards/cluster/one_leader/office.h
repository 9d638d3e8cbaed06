/* Decides when this node runs requests. It does so only while it leads all groups.
 *
 * The office lives on core 0. In each round it sends an order to all cores, and gets their reports
 * (round.h). The next state follows from those:
 *
 *                                                        SUSPENDED
 *                                                            ^ | a majority answers again
 *                                                            | v
 *   STARTING --> FOLLOWING --> (RESOLVING) --> TAKING --> LEADING <--> YIELDING
 *                    ^                                       |            | nothing is under way
 *                    |                       a group is lost v            |
 *                    '----------------------------------- ENDING <--------'
 *
 * ENDING lasts while the tenure ends, by the same steps as in a spread cluster (tenure/tenure.h).
 * A node that yields has all its changes committed, and follows with the data that it has. One that
 * is deposed may have run commands that the log will never have, so it rebuilds their partitions.
 *
 * A leader that hears no majority is SUSPENDED: it takes no requests, but keeps its terms and its
 * uncommitted changes. It is deposed when it is in the way of another, or has waited too long.
 *
 * On close: a leader yields first. The ordinary shutdown begins when the node has left.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_op;
struct gf_worker;

/* All on core 0. */

/* gf_office_start - returns the op that brings the next round forward. `spread` is called after
 * the last round, if the node leaves in order to spread. */
struct gf_op *gf_office_start(struct gf_worker *worker, void (*spread)(struct gf_worker *worker));
/* gf_office_halt - no further round begins. */
void gf_office_halt(struct gf_worker *worker);
void gf_office_stop(struct gf_worker *worker);

/* gf_office_hand_over - the leader begins to hand over to this seat; GF_NO_SEAT: to any.
 * false: this node does not lead, or that one cannot now. */
bool gf_office_hand_over(struct gf_worker *worker, uint32_t seat);

/* gf_office_forget - the leader takes the vote from the node in this seat.
 * false: this node does not lead, or that one is connected. */
bool gf_office_forget(struct gf_worker *worker, uint32_t seat);

/* gf_office_spread - the leader begins a conversion (conversion.h), which is given up if any node
 * takes office first. false: this node does not lead, or hands over. */
bool gf_office_spread(struct gf_worker *worker);
