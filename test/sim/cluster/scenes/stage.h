/* What scenes are made of: keys in known places, exact faults, and waiting. */
#pragma once

#include "sim/cluster/cluster.h"

#define SIM_STAGE_PIECE 16    /* bytes on the network at a time; less than any entry */
#define SIM_STAGE_PATIENCE 30 /* election timeouts, for anything that must happen */

/* Steps until the condition holds, but for at most so many election timeouts. */
#define SIM_RUN_UNTIL(cluster, timeouts, condition)                                                \
    for (uint64_t limit_ns = (cluster)->world->now_ns + (timeouts) * (cluster)->timeout_ns;        \
         !(condition) && (cluster)->world->now_ns < limit_ns;)                                     \
    sim_cluster_step(cluster)

/* The name is a hash tag, so a suffix gives another key in the same partition. */
struct sim_key {
    char name[24];
    uint16_t partition;
};

/* sim_stage_key - a new key. sim_stage_key_apart - ... on another core of this node than the
 * partition; the node must have several. */
struct sim_key sim_stage_key(const struct sim_member *member);
struct sim_key sim_stage_key_apart(const struct sim_member *member, uint16_t partition);

/* sim_stage_owner - of a partition, on a node that runs. sim_stage_enter - see sim_member_enter. */
struct gf_worker *sim_stage_owner(const struct sim_member *member, uint16_t partition);
struct gf_worker *sim_stage_enter(struct sim_member *member, uint16_t partition);

/* sim_stage_follower - the node so many seats behind the leader, from 1. */
struct sim_member *sim_stage_follower(const struct sim_member *leader, uint32_t distance);

/* sim_stage_has_heir - some follower that is at least `distance` seats behind is no witness. */
bool sim_stage_has_heir(const struct sim_member *leader, uint32_t distance);

/* sim_stage_await_leader - runs until a node other than `former` is in office. */
struct sim_member *sim_stage_await_leader(struct sim_cluster *cluster,
                                          const struct sim_member *former);

/* sim_stage_settle - runs for a few round trips; far less than an election timeout. */
void sim_stage_settle(struct sim_cluster *cluster);

/* sim_stage_rewrite - the leader's core that owns the partition begins to rewrite its log. */
void sim_stage_rewrite(struct sim_member *leader, uint16_t partition);

/* sim_stage_lane - the node's end of the lane that carries the partition to a seat; or NULL. */
struct sim_socket *sim_stage_lane(const struct sim_member *member, uint16_t partition,
                                  uint32_t seat);

enum sim_direction { SIM_OUTWARD = 1, SIM_INWARD = 2, SIM_BOTH_WAYS = 3 };

/* sim_stage_cut - all routes of the node, until they are healed. */
void sim_stage_cut(struct sim_member *member, enum sim_direction direction);
/* sim_stage_silence - only the lanes that carry the partition, for a few election timeouts. */
void sim_stage_silence(struct sim_member *member, uint16_t partition, enum sim_direction direction);

/* sim_stage_stall - stops all cores of the node, or lets them go on. */
void sim_stage_stall(struct sim_member *member, bool is_stalled);
/* sim_stage_slow_down - applying entries takes time on the follower's core that owns the partition:
 * work_ns for each step of its pace, or 128 elements. The core's next turn comes that much later.
 * 0 ends it. The cluster must have slice_elements, because no clock moves during a turn. */
void sim_stage_slow_down(struct sim_member *follower, uint16_t partition, uint64_t work_ns);
/* sim_stage_kill - the node crashes, and stays away for the rest of the scene. */
void sim_stage_kill(struct sim_member *member);
/* sim_stage_restart_followers - they crash, and build their data from their logs. */
void sim_stage_restart_followers(const struct sim_member *leader);
