/* Quiescence: a group with nothing to do gets no ticks, and sends no heartbeats.
 *
 *   leader    all is committed, and its connected followers have it --- QUIET ---> follower
 *   either    an entry, a message, a new wish, a lane that opens or closes <-- WAKE --> either
 *
 * A follower that still has work answers QUIET with WAKE. A lane loses nothing and keeps the order.
 * So until a WAKE arrives, the lane's own heartbeat (CREDIT) says all that the heartbeats and
 * answers of its quiet groups would. If that heartbeat stops, the groups wake with their election
 * timers where they would have been. A group of which the node holds no log is quiet by itself.
 *
 * Safety does not depend on any of this. No entry is committed and no read is confirmed by it.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "raft/replicas.h"

#define GF_NO_GROUP UINT32_MAX

/* gf_quiet_allow - whether all nodes know QUIET and WAKE. */
void gf_quiet_allow(struct gf_replicas *replicas, bool is_allowed);

/* gf_quiet_next_awake - the first group from this id on that is not quiet; or GF_NO_GROUP. */
uint32_t gf_quiet_next_awake(const struct gf_replicas *replicas, uint32_t group);
uint32_t gf_quiet_awake_count(const struct gf_replicas *replicas);

/* For one observer, which looks only at groups that may have changed.
 *
 * gf_quiet_set_seen - true: it needs no further look at the group, as long as that is quiet.
 * gf_quiet_next_unseen - the first other group from this id on; or GF_NO_GROUP. */
void gf_quiet_set_seen(struct gf_replicas *replicas, uint16_t group, bool is_seen);
uint32_t gf_quiet_next_unseen(const struct gf_replicas *replicas, uint32_t group);

/* ---- for raft/ ------------------------------------------------------------------------------- */

#define GF_QUIET_BLOCK_GROUPS 64u

struct gf_lane;
struct gf_replica;
struct gf_rpc;

struct gf_quiet_group {
    bool is_quiet;
    uint32_t seats;        /* a bit for each peer that is quiet, as far as this node knows */
    uint64_t commit_index; /* while quiet */
    uint64_t stirred_tick; /* when it last had something to do */
};

/* Groups with adjacent ids; a bit for each. */
struct gf_quiet_block {
    uint64_t awake;
    uint64_t unseen;
    bool has_standing; /* all have been quiet since it was summed up */
    struct gf_standing standing;
};

struct gf_quiet {
    bool is_allowed;
    uint64_t commits;              /* the sum of gf_quiet_group.commit_index */
    struct gf_quiet_block *blocks; /* owned */
    uint32_t blocks_count;
};

/* gf_quiet_init - all groups are awake. */
void gf_quiet_init(struct gf_replicas *set);
void gf_quiet_deinit(struct gf_replicas *set);

/* gf_awake_next - the awake group behind `replica`, or the first one for NULL; or NULL. */
struct gf_replica *gf_awake_next(const struct gf_replicas *set, const struct gf_replica *replica);

/* gf_quiet_wake - the group has something to do. Call it before its role or its seats change.
 * gf_quiet_wake_by - the same because of this lane, whose peer is not told. */
void gf_quiet_wake(struct gf_replica *replica);
void gf_quiet_wake_by(struct gf_replica *replica, const struct gf_lane *lane);

/* gf_quiet_tick - ends the tick of an awake group. gf_quiet_lane_tick - follows those ticks. */
void gf_quiet_tick(struct gf_replica *replica);
void gf_quiet_lane_tick(struct gf_lane *lane);

/* gf_quiet_receive - any message for the group. Returns true if that has dealt with it; otherwise
 * the group is awake. */
bool gf_quiet_receive(struct gf_replica *replica, struct gf_lane *lane,
                      const struct gf_rpc *message);

/* gf_quiet_peer_sleeps - the peer has not answered WAKE, which may be queued behind a large entry,
 * and the lane's heartbeat still speaks for it. */
bool gf_quiet_peer_sleeps(const struct gf_replica *replica, uint32_t seat);

/* gf_quiet_is_idle - a tick would do nothing but send or await a heartbeat. This holds for as long
 * as the group is quiet. */
bool gf_quiet_is_idle(const struct gf_replica *replica);
