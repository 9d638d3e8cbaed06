/* Notices a twin: another cluster with the same founders' names. One of the two has formed on
 * empty directories, and no node can tell whose data is wanted.
 *
 * A node that hears of a twin reports that as a trouble. It also ceases to be ready if
 *   - two nodes of one twin call it, or call the map's leader; or
 *   - it belongs to a database, and holds no key.
 * So a single stray node takes no data out of service. All of this ends when the twin is silent.
 *
 * Clusters that CLUSTER RECOVER has split are rivals instead (card.h). A relocated copy and its
 * original are neither (relocation.h).
 */
#pragma once

#include "shards/cluster/peers/state.h"

struct gf_visit;

/* On core 0. */
void gf_twins_start(struct gf_peers *peers);
void gf_twins_tick(struct gf_peers *peers);
void gf_twins_leave(struct gf_peers *peers);

/* gf_twins_hear_call - a node has proved the secret, and is refused. gf_twins_hear_answer - a node
 * has refused this one. Both ignore nodes of no twin, and do nothing on other cores than 0. */
void gf_twins_hear_call(struct gf_peers *peers, const struct gf_visit *visit);
void gf_twins_hear_answer(struct gf_peers *peers, const struct gf_membership *other);

/* On core 0. gf_twins_several_call - two nodes of one twin call this node. The map's leader says so
 * with each lease, and the receiver passes that to gf_twins_hear_leader. */
bool gf_twins_several_call(const struct gf_peers *peers);
void gf_twins_hear_leader(struct gf_peers *peers, bool several_call);
