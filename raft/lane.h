/* A lane: the two byte streams between this core and one core of a peer.
 *
 * It carries the messages of all groups that live on both cores. Its owner has the connection, and
 * has authenticated the peer. A connection that breaks ends its lane; the next one gets a new lane.
 * Lanes limit by themselves how much is in flight.
 */
#pragma once

#include <stdint.h>

#include "core/buf.h"

struct gf_lane;
struct gf_replicas;

struct gf_lane_owner {
    struct gf_chain out; /* the lane appends; the owner takes it, and sends it */
    /* `out` is about to stop being empty. The owner sends it later in the turn, and must not close
     * the lane within this call. */
    void (*wake)(struct gf_lane_owner *owner);
};

/* gf_lane_open - to the node `peer` (an id). Any earlier lane to it, or to its seat, that has
 * one of these groups must be closed first.
 *
 * groups     that live on both cores; borrowed for the call
 */
struct gf_lane *gf_lane_open(struct gf_replicas *replicas, struct gf_lane_owner *owner,
                             uint64_t peer, const uint16_t *groups, uint32_t groups_count);
void gf_lane_close(struct gf_lane *lane);

/* gf_lane_refill - the owner has sent what it took from `out`. A large entry comes piece by piece,
 * one for each call. */
void gf_lane_refill(struct gf_lane *lane);

/* gf_lane_receive - the next bytes from the peer, in pieces of any size. An empty piece stands for
 * bytes that cannot be decrypted yet; elections count it like a part of an entry.
 *
 * Returns    NULL, or what the peer has done wrong; the owner then closes the lane.
 */
const char *gf_lane_receive(struct gf_lane *lane, struct gf_bytes bytes);

/* gf_lane_excuse - the peer is alive, but too busy to speak. Elections count it as heard now. This
 * commits nothing and confirms no read. */
void gf_lane_excuse(struct gf_lane *lane);
