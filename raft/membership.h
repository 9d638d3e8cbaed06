/* Replaces the members of a group by the nodes that the course names, one change at a time:
 *
 *     add as a learner --> it catches up --> remove the seat's old id --> promote
 *
 * So a seat never has two votes, and a node never votes before it has the data.
 */
#pragma once

#include "raft/replica.h"

/* gf_membership_tick - on a leader. */
void gf_membership_tick(struct gf_replica *replica);
