/* The read check of a spread cluster: one question for each lane, not for each group.
 *
 * A read is current if a majority of its group was still in the leader's term after it ran (thesis,
 * section 6.4). A follower whose term rises tells its last leader at once, and a lane keeps the
 * order. So a POLLED says that the peer is still in the term of each group in which it has answered
 * on that lane, unless the leader has stepped down there by now.
 */
#pragma once

#include "raft/replica.h"

/* gf_poll_send - asks the followers of all served groups about the batch in flight, unless they
 * have answered. */
void gf_poll_send(struct gf_replicas *set);

/* gf_poll_is_won - each served group has a majority that has answered. */
bool gf_poll_is_won(const struct gf_replicas *set);

/* gf_poll_tell_term - the group's term has just risen. */
void gf_poll_tell_term(struct gf_replica *replica);
