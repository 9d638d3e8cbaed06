/* Makes one group of a spread cluster follow its wish (spread.h).
 *
 * A leader changes the members one at a time:
 *
 * rewrite -> add a learner -> it catches up -> remove a dead voter -> promote -> remove a live one
 *
 * The rewrite puts all that the learner needs at the end of the core's log. A short log needs none.
 * A live copy goes only when its successor votes, and a dead one never raises the majority. A
 * step depends only on the log and the wish, so a new wish may come at any time.
 *
 * Members change only while the wish has a change. Otherwise a leader that lacks the latest wish
 * would take a finished change back.
 */
#pragma once

#include "raft/replica.h"

/* gf_wish_follow - each tick, and when the wish has changed. */
void gf_wish_follow(struct gf_replica *replica);

/* gf_wish_change_members - on a leader: takes the next step, if it can. */
void gf_wish_change_members(struct gf_replica *replica);

/* gf_wish_is_met - the latest members are the wanted ones, and all vote. */
bool gf_wish_is_met(const struct gf_replica *replica);

/* gf_wish_is_contradicted - as in gf_group_standing. */
bool gf_wish_is_contradicted(const struct gf_replica *replica);

/* gf_wish_drop_log - the log goes back to its first entry, and the floor is written. */
void gf_wish_drop_log(struct gf_replica *replica);

/* gf_wish_rank - this node's place among the wanted members. */
uint32_t gf_wish_rank(const struct gf_replica *replica);
