/* What the simulator sees inside the nodes of a spread cluster.
 *
 * It learns there which keys the cache may lose: those of a partition that a map begins empty, and
 * those that a participant in doubt deletes. It also checks that no partition has two servers, and
 * that a version of the map has one content. With copies no key may be lost, and copies.h checks
 * more.
 */
#pragma once

#include "shards/base/placement/directory.h"
#include "sim/spread/users.h"

#define SIM_PARTITIONS_MAX 256

struct sim_health {
    struct sim_cache_users *users;
    uint64_t cluster_id; /* of the newest map ... */
    uint64_t version;
    uint64_t leader_life;
    uint64_t former_id; /* before the founders lost their disks; or 0 */
    struct gf_map_partition partitions[SIM_PARTITIONS_MAX];
    struct gf_map_voters voters;
    bool has_seized;       /* partitions are being recovered, against the rules of their groups */
    uint32_t moves_count;  /* that have ended */
    uint32_t copies_count; /* that the maps have given to nodes */
    struct sim_group groups[SIM_PARTITIONS_MAX];
    uint64_t dropped[SIM_MACHINES_MAX][SIM_NODE_CORES_MAX]; /* gf_spread.dropped_count */
};

/* sim_health_follow - after each step. */
void sim_health_follow(struct sim_health *health);

/* sim_health_worker - NULL: that core is no part of a cache now. */
const struct gf_worker *sim_health_worker(const struct sim_member *member, uint16_t core);

/* sim_health_worker_of - the same for the core that has this partition. */
const struct gf_worker *sim_health_worker_of(const struct sim_member *member, uint16_t partition);

/* Of a running node: the ids of its cluster, and of itself. */
uint64_t sim_health_cluster(const struct sim_member *member);
uint64_t sim_health_id(const struct sim_member *member);

/* sim_health_name - as in the map; valid until the next call. sim_health_node - its number in this
 * map; or GF_NO_NODE. */
const char *sim_health_name(const struct sim_member *member);
uint16_t sim_health_node(const struct gf_cluster_map *map, const struct sim_member *member);

/* sim_health_owner - by the newest map that a running node has; or NULL. */
struct sim_member *sim_health_owner(struct sim_cluster *cluster, uint16_t partition);

/* sim_health_keeper - the leader of the map, in a healthy cluster. */
struct sim_member *sim_health_keeper(struct sim_cluster *cluster);

/* sim_health_votes - the node has a seat by the newest map, or is its leaver.
 * sim_health_founders_vote - and no other node does. */
bool sim_health_votes(const struct sim_member *member);
bool sim_health_founders_vote(const struct sim_cluster *cluster);

/* sim_health_is_ready - it has a lease, and is not to stop. */
bool sim_health_is_ready(const struct sim_member *member);

/* sim_health_lack - NULL if all nodes serve by one map, which is balanced, and its voters vote.
 * Otherwise what is wrong. */
const char *sim_health_lack(struct sim_cluster *cluster);

/* sim_health_join_limit - the most moves that the join of this node may have cost a cache. */
uint32_t sim_health_join_limit(const struct gf_cluster_map *map, const struct sim_member *member);

/* sim_health_print - the state of each core, for --log. */
void sim_health_print(const struct sim_cluster *cluster);

/* sim_health_find - some node has this key. */
bool sim_health_find(const struct sim_cluster *cluster, const char *key);
