/* One table of troubles, for every layout: a sick node does no more harm than a dead one.
 *
 * Clients of the healthy nodes write to every partition, and one node falls ill. In a database,
 * all writes must be prompt again within four election timeouts (2 s by default) after that is
 * noticed, and stay so. In a cache, the other nodes' keys must never wait. CLUSTER HEALTH on a
 * healthy node must name the sick one alone, and nobody once it has recovered.
 *
 * The seed chooses the row, and whether the sick node is the one that leads: 24 seeds play all.
 * Seeds 1001 to 1012 play the rows of a bad network.
 */
#pragma once

#include "sim/cluster/cluster.h"

/* sim_troubles_play - on a healthy cluster at rest. `leader` leads it, or keeps its map. */
void sim_troubles_play(struct sim_member *leader);
