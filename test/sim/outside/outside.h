/* The episodes. No node has started yet. Each returns how many writes were answered. */
#pragma once

#include "sim/outside/load.h"

#define SIM_ASYNC_NS (2 * SIM_S) /* then a write is safe, also with `async` */

uint64_t sim_outside_follow(struct sim_side nodes, struct sim_member *outsider);
uint64_t sim_outside_backup(struct sim_side nodes, struct sim_member *outsider);

enum sim_layout { SIM_ONE_NODE, SIM_ONE_LEADER, SIM_SPREAD, SIM_LAYOUTS };

/* sim_outside_archive - adds its own nodes, and stops them. */
uint64_t sim_outside_archive(struct sim_cluster *cluster, enum sim_layout layout);

/* sim_outside_transfer - sends one between accounts. sim_outside_check_sum - together with the key
 * `total`, they have 1000. */
void sim_outside_transfer(struct sim_probe *probe);
void sim_outside_check_sum(struct sim_probe *probe);

struct sim_member *sim_outside_add(struct sim_cluster *cluster);
/* sim_outside_stop - returns when the node has stopped. */
void sim_outside_stop(struct sim_member *member);
