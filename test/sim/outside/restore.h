/* The restore of gofish-backup, on a simulated machine. */
#pragma once

#include "sim/network.h"

/* sim_restore - steps the world until /data is made from an origin and fragments of a log. */
void sim_restore(struct sim_machine *machine, struct gf_bytes origin, struct gf_bytes log);
