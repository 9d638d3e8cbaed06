/* The changes of the charter while the server runs, on core 0.
 *
 * A bool says whether the disk has the change. All but the last four then restart the server.
 */
#pragma once

#include "shards/cluster/peers/state.h"

/* gf_forming_found - of a blank node. Returns NULL, or why it cannot found a cluster now.
 * gf_forming_consider - tries that, unless the node is a member or waits for CLUSTER FORM. */
const char *gf_forming_found(struct gf_peers *peers);
void gf_forming_consider(struct gf_peers *peers);

/* gf_forming_join - a blank node has met a member, or see gf_card_is_to_follow. A founder that has
 * lost its directory, and knew no list of peers, takes its seat. */
bool gf_forming_join(struct gf_peers *peers, const struct gf_membership *member);

/* See gf_peers_rejoin, gf_peers_secede and gf_peers_spread. */
bool gf_forming_rejoin(struct gf_peers *peers);
bool gf_forming_secede(struct gf_peers *peers);
bool gf_forming_spread(struct gf_peers *peers);

/* gf_forming_end_alone - the logs say who the members are, and no later start may overrule them. */
bool gf_forming_end_alone(struct gf_peers *peers);

/* gf_forming_raise - see version.h. */
bool gf_forming_raise(struct gf_peers *peers, uint8_t version);

/* gf_forming_store_seats - those that the node has taken (seats.h). */
bool gf_forming_store_seats(struct gf_peers *peers);

/* gf_forming_confirm_relocation - stores one that is tentative (relocation.h). */
bool gf_forming_confirm_relocation(struct gf_peers *peers);
