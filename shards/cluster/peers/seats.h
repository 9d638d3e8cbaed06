/* How the seats of a spread cluster go to other nodes while the server runs, on core 0.
 *
 * The seats say who has links and lanes for the map's group, and whom the other nodes ask for their
 * leases. They decide no vote: the group's log does. So a node takes a later list wherever it
 * meets one, even before its disk has it. Such a list comes from a committed map, or from a rebuild
 * of the map.
 *
 * A voter *invites* nodes that may have an old list or none. Such a node calls back, and takes the
 * voter's list; a blank one joins. So former founders with empty directories form no second
 * cluster.
 */
#pragma once

#include "shards/cluster/peers/state.h"

struct gf_map_voters;
struct gf_visit;

void gf_seats_start(struct gf_peers *peers);
void gf_seats_tick(struct gf_peers *peers);
void gf_seats_leave(struct gf_peers *peers);

/* These take the list if it is a later one of this cluster: that of a committed map, or that of
 * another node. They may close links and lanes. */
void gf_seats_follow_map(struct gf_peers *peers, const struct gf_map_voters *voters);
void gf_seats_follow_node(struct gf_peers *peers, const struct gf_membership *other);

/* gf_seats_hear_invitation - returns whether this node is to join the caller's cluster. */
bool gf_seats_hear_invitation(struct gf_peers *peers, const struct gf_visit *visit);

/* gf_seats_have_declined - that spread cluster has invited this node, which is to have one leader.
 * On other cores than 0 it is false. */
bool gf_seats_have_declined(const struct gf_peers *peers, uint64_t cluster);
