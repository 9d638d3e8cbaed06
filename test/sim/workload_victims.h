/* Keys that a policy may evict, but not now, in runs of the kind "victims".
 *
 * An EXEC makes a large string with a time to live, pauses in BITCOUNT, and asks for its length.
 * The strings take more memory than there is. Unless the EXEC is refused, it finds its own.
 */
#pragma once

#include "sim/client.h"
#include "sim/world.h"

/* sim_victims_play - one EXEC, by a client in database 0. */
void sim_victims_play(struct sim_world *world, struct sim_client *client);
