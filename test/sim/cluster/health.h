/* What a cluster must reach by itself once the faults are over.
 *
 * Each function returns NULL if its condition holds, and otherwise says what is wrong.
 */
#pragma once

#include "sim/cluster/cluster.h"

/* All nodes run, follow one leader, vote and keep up. The leader's clock is about right. */
const char *sim_health_of_nodes(struct sim_cluster *cluster);

/* The same, and all have the same keys, values, times to live and shared settings. */
const char *sim_health_of_data(struct sim_cluster *cluster);

/* No log is much larger than the data. */
const char *sim_health_of_logs(struct sim_cluster *cluster);
