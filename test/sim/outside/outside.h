/* The episodes. No node has started yet. Each returns how many writes were answered. */
#pragma once

#include "sim/outside/load.h"

#define SIM_ASYNC_NS (2 * SIM_S) /* then a write is safe, also with `async` */

uint64_t sim_outside_follow(struct sim_side nodes, struct sim_member *outsider);
uint64_t sim_outside_backup(struct sim_side nodes, struct sim_member *outsider);

/* sim_outside_stop - returns when the node has stopped. */
void sim_outside_stop(struct sim_member *member);
