/* The course of a run: the cluster forms, episodes follow, the keys are read, and all nodes stop.
 * sim_cluster and sim_spread each have an episodes.c. */
#pragma once

#include "sim/cluster/cluster.h"

bool sim_episode_exists(const char *name);

/* sim_episodes_play - on a cluster without nodes. Returns how many answers its users have had.
 *
 * only       the name of the one kind of episode to play; or NULL
 */
uint64_t sim_episodes_play(struct sim_cluster *cluster, const char *only);
