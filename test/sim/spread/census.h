/* The episode that prints figures for planning: what a node costs in an idle cluster. */
#pragma once

#include "sim/cluster/cluster.h"

/* sim_census_play - the cluster grows from 3 to 9 and 50 nodes. */
void sim_census_play(struct sim_cluster *cluster);
