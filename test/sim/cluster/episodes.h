/* The course of a run: the cluster forms, lives through a few episodes, is audited, and stops. */
#pragma once

#include "sim/cluster/users.h"

/* sim_episode_exists - whether there is an episode of this name. */
bool sim_episode_exists(const char *name);

/* sim_episodes_play - a whole run. only: the name of all its episodes; or NULL. */
void sim_episodes_play(struct sim_users *users, const char *only);
