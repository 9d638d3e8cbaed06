/* The beacon's connection to a peer (core/beacon.h). Core 0 does the handshake, and gives the
 * socket away. A line belongs to a link: the same node opens both, and they end together.
 */
#pragma once

#include "shards/cluster/peers/links.h"

/* gf_line_tick - calls the peer if a line is missing. */
void gf_line_tick(struct gf_peer *peer);
void gf_line_close(struct gf_peer *peer);

/* A peer calls. gf_line_accept takes the wire, if gf_line_judge had no objection. */
enum gf_refusal gf_line_judge(const struct gf_links *links, const struct gf_card *card);
void gf_line_accept(struct gf_links *links, const struct gf_card *card, struct gf_wire *wire);
