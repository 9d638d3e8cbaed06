/* The connections that carry this core's lanes (raft/lane.h): one to each core of a peer with which
 * it shares partitions. They last as long as the link to that peer, and the node that opened the
 * link opens them. A connection that breaks or stalls is replaced.
 */
#pragma once

#include "shards/cluster/peers/state.h"
#include "shards/cluster/peers/wire.h"

/* gf_carriers_follow - takes this core's copy of the contacts, and makes the lanes match. */
void gf_carriers_follow(struct gf_peers *peers, const struct gf_contact contacts[GF_SEATS_MAX]);

/* A peer calls. gf_carriers_accept takes the wire, if gf_carriers_judge had no objection. */
enum gf_refusal gf_carriers_judge(const struct gf_peers *peers, const struct gf_card *card);
void gf_carriers_accept(struct gf_peers *peers, const struct gf_card *card, struct gf_wire *wire);

void gf_carriers_tick(struct gf_peers *peers);
void gf_carriers_leave(struct gf_peers *peers);
