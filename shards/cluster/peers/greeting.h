/* The handshake of a call by address (call.h), between any two nodes of a spread cluster.
 *
 * It begins like that of frame.h. Then the caller sends RELAY_CALL with a proof and its greeting.
 * The RELAY_ANSWER has a proof, whether the call is accepted, and the answerer's membership. From
 * that a blank node learns which cluster to join.
 */
#pragma once

#include "shards/cluster/peers/frame.h"

struct gf_callee;
struct gf_peers;
struct gf_visit;
struct gf_wire;

/* One end of a lane (carrier.h). */
struct gf_lane_end {
    uint64_t id;
    uint16_t core;
    uint16_t cores;
};

struct gf_greeting {
    uint64_t cluster;
    uint64_t from_life;
    uint64_t to_life;        /* 0: whichever node has that address */
    uint16_t core;           /* of the answerer, modulo its cores */
    struct gf_lane_end lane; /* of the caller; zeroed for a relay */
    bool is_line;            /* for the beacon (ownership/lines.h); since cluster version 3 */
    /* Of an invitation (seats.h): */
    uint16_t port;         /* at which the caller takes calls; 0: it is none */
    uint64_t voters_since; /* of the caller's membership */
};

/* gf_greeting_put - sends this node's RELAY_CALL. */
void gf_greeting_put(struct gf_wire *wire, const struct gf_callee *callee,
                     const struct gf_nonces *nonces);

/* gf_greeting_parse - a RELAY_CALL. Returns GF_OK; GF_EACCES if the proof is wrong; or
 * GF_EINVAL. */
int gf_greeting_parse(struct gf_greeting *greeting, const struct gf_frame *frame,
                      const struct gf_proof_key *key, const struct gf_nonces *nonces);

/* gf_greeting_answer - takes the socket. An accepted wire goes to gf_peers.accept_relay. */
void gf_greeting_answer(struct gf_peers *peers, const struct gf_visit *visit);
