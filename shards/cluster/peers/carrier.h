/* The connections that carry this core's lanes (raft/lane.h): one to each core of a peer with which
 * it shares groups. A connection that breaks or stalls is replaced.
 *
 *   to a seat              It lasts as long as the link to that peer. The node that opened the link
 *                          calls.
 *   to a node of the map   The node with the lower id calls. An open connection outlives its node's
 *                          place in the map: that node may only be cut off from the voters, and
 *                          still be of use as a follower.
 */
#pragma once

#include "shards/cluster/peers/state.h"
#include "shards/cluster/peers/wire.h"

/* gf_carriers_follow - takes this core's copy of the contacts, and makes the lanes match. */
void gf_carriers_follow(struct gf_peers *peers, const struct gf_contact contacts[GF_SEATS_MAX]);

/* A seat calls. gf_carriers_accept takes the wire, if gf_carriers_judge had no objection. */
enum gf_refusal gf_carriers_judge(const struct gf_peers *peers, const struct gf_card *card);
void gf_carriers_accept(struct gf_peers *peers, const struct gf_card *card, struct gf_wire *wire);

/* gf_carriers_open_map - the logs of all cores are open, so the map's nodes get lanes from now on.
 * gf_carriers_have_map - that is so. */
void gf_carriers_open_map(struct gf_peers *peers);
bool gf_carriers_have_map(const struct gf_peers *peers);

/* gf_carriers_follow_map - the directory has a new map. Does nothing before the map is opened. */
void gf_carriers_follow_map(struct gf_peers *peers);

/* gf_carriers_accept_node - a node of the map calls. Takes the wire. */
void gf_carriers_accept_node(struct gf_peers *peers, const struct gf_greeting *greeting,
                             struct gf_wire *wire);

void gf_carriers_tick(struct gf_peers *peers);

/* gf_carriers_leave - closes all lanes; fine to say again. */
void gf_carriers_leave(struct gf_peers *peers);
