/* When a group gives up on its leader, stands for election, or hands over.
 *
 * The nodes stand in the order of their ranks, and all groups of a node at the same tick. So one
 * node wins all groups at once, except those in which its log is behind. In those, the node that
 * refuses its vote stands at once, and hands the group over afterwards.
 *
 * A node does not stand by itself while it abstains (gf_course), nor just after it has stood still:
 * the leader may be well, and would lose its office for nothing.
 *
 * A node that is cut off never stands at once. Its votes may arrive and its entries not. Then its
 * log stays the longest, and it would win every election without ever committing.
 */
#pragma once

#include "raft/replica.h"

/* gf_election_set_leader - it was heard just now; GF_NO_SEAT: there is none. */
void gf_election_set_leader(struct gf_replica *replica, uint32_t seat);

/* gf_election_suspect - the leader is probably dead: the election comes sooner. */
void gf_election_suspect(struct gf_replica *replica);

/* gf_election_resume - the group has a leader, and was quiet: its timers run again. */
void gf_election_resume(struct gf_replica *replica);

void gf_election_tick(struct gf_replica *replica);

/* gf_election_claim - in a spread cluster: this node is wanted as the leader, and is not yet. Nodes
 * with the same wish vote for it although they hear another. */
void gf_election_claim(struct gf_replica *replica);

/* gf_election_answered - on a leader: the follower in this seat is alive. */
void gf_election_answered(struct gf_replica *replica, uint32_t seat);

/* gf_election_canvassed - a CANVASS of any term. */
void gf_election_canvassed(struct gf_replica *replica, uint64_t peer, const struct gf_rpc *message);

/* gf_election_hand_over - on a leader: follows the course, once that node has the whole log. */
void gf_election_hand_over(struct gf_replica *replica);
