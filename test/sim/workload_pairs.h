/* Rows that have to wait, in runs of the kind "pairs". Each BITCOUNT asks for slices, so the
 * commands behind it on its key are queued, while those on other keys run.
 *
 *   pairs    two strings that EXEC, MSET and DEL always change alike, and that expire together.
 *            Every EXEC and MGET finds them equal, also after a crash
 *   ladders  with `pipeline-order strict`, a pipeline adds to one counter and then to another.
 *            Nobody finds the second one ahead
 */
#pragma once

#include "sim/client.h"
#include "sim/world.h"

/* sim_pairs_play - one step, by a client in database 0. */
void sim_pairs_play(struct sim_world *world, struct sim_client *client);
