/* Clients that send pipelines on strings of their own, and so can predict each reply. */
#pragma once

#include "sim/outside/load.h"

/* sim_owners_play - until so many more replies are checked, and no request is under way. */
void sim_owners_play(struct sim_side nodes, uint64_t count);

/* sim_owners_audit - reads all keys. Returns the number of replies that were ever checked. */
uint64_t sim_owners_audit(struct sim_side nodes);
