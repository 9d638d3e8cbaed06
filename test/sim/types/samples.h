/* How a client makes a value of each type. */
#pragma once

#include "sim/cluster/scenes/probe.h"

struct gf_type;

/* sim_sample_add - sends a write that adds the element with this number, and makes the key if need
 * be. Element 0 is short. The run fails for a type that has no row in samples.c. */
void sim_sample_add(struct sim_probe *probe, const struct gf_type *type, const char *key,
                    uint32_t number);
