/* The beacon's connection to another node (core/beacon.h). Core 0 does the handshake, and gives the
 * socket away. With one leader, a line belongs to a link: the same node opens both, and they end
 * together. ownership/lines.h has those of a spread cluster.
 */
#pragma once

#include "shards/cluster/peers/call.h"

struct gf_beacon;

struct gf_line {
    struct gf_beacon *beacon;  /* NULL: the line is never connected */
    uint32_t number;           /* by which the beacon knows it */
    const char *name;          /* of the other node, for the log; borrowed */
    struct gf_peer_call *call; /* or NULL */
    struct gf_wire *wire;      /* until it has released its socket; or NULL */
};

/* gf_line_is_missing - it is neither connected nor about to be. */
bool gf_line_is_missing(const struct gf_line *line);

/* gf_line_call - of one that is missing. After a failure it is missing again. */
void gf_line_call(struct gf_line *line, struct gf_peers *peers, const struct gf_callee *callee);

/* gf_line_connect - takes the wire, whose handshake is over, in place of any earlier one. */
void gf_line_connect(struct gf_line *line, struct gf_wire *wire);
void gf_line_close(struct gf_line *line);
