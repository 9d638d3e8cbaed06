/* What the simulator checks inside a spread cluster whose partitions have copies. */
#pragma once

#include "sim/spread/health.h"

/* sim_copies_follow - often, on each core of the newest cluster: Raft's invariants hold, and the
 * core serves only what it leads. */
void sim_copies_follow(struct sim_health *health, struct sim_member *member, uint16_t core);

/* sim_copies_take - a new map, before `health` has its partitions. */
void sim_copies_take(struct sim_health *health, const struct gf_cluster_map *map);

/* sim_copies_map_lack - of a map without moves and changes: NULL if each partition has its copies
 * in the best zones, and copies and owners are balanced. Otherwise what is wrong. */
const char *sim_copies_map_lack(const struct gf_cluster_map *map);

/* sim_copies_data_lack - of a healthy cluster without requests: NULL if the logs have the map's
 * members, all copies of a partition are equal, and no other node keeps anything of it. */
const char *sim_copies_data_lack(struct sim_cluster *cluster);

/* sim_copies_outcomes_lack - the same: NULL if the outcomes of all joints are forgotten. */
const char *sim_copies_outcomes_lack(struct sim_cluster *cluster);

/* sim_copies_is_member - the latest committed members of some partition include this running node.
 */
bool sim_copies_is_member(struct sim_health *health, const struct sim_member *member);
