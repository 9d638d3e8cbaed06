/* tools/client.h and the clock of tools/progress.h in the simulator, so that it runs the code of
 * gofish-backup. Whatever waits steps the cluster. */
#pragma once

#include "sim/cluster/cluster.h"

/* sim_tool_attach - before the tool's code is called. A host's name ends with its seat. */
void sim_tool_attach(struct sim_cluster *cluster);
