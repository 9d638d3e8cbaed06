/* Ways to lose a node that need aiming: a cut that spares the map's leader, a death at the moment
 * of an election, and a stop under busy clients.
 */
#pragma once

#include "sim/spread/users.h"

/* sim_losses_outlast - every node calls all others, and the cluster gets the time to settle the
 * cuts that show. Returns a node that still serves. */
struct sim_member *sim_losses_outlast(struct sim_cache_users *users);

/* sim_losses_cut_off - a node is cut off from some others, and still reaches the map's leader. Only
 * one node is given up for that, and it stays out while the cut lasts. */
void sim_losses_cut_off(struct sim_cache_users *users);

/* sim_losses_strand - the map's leader reaches only the founders. It alone is given up. */
void sim_losses_strand(struct sim_cache_users *users);

/* sim_losses_strand_heir - after that, the other voters hand the map over, but never to it. */
void sim_losses_strand_heir(struct sim_cache_users *users);

/* sim_losses_lose_two - the map's leader dies together with a node that is no founder. The next
 * leader gives both up after one lease. */
void sim_losses_lose_two(struct sim_cache_users *users);

/* sim_losses_part - the node is stopping. Its clients are busy in its last moments, and their
 * requests take long. */
void sim_losses_part(struct sim_cache_users *users, const struct sim_member *member);
