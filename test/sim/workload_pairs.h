/* Rows that have to wait, in runs of the kind "pairs". Each BITCOUNT asks for slices, so the
 * commands behind it on its key are queued, while those on other keys run.
 *
 *   pairs    two strings that EXEC, MSET and DEL always change alike, and that expire together.
 *            Every EXEC, MGET and script finds them equal, also after a crash
 *   ladders  a pipeline adds to one counter and then to another. Nobody finds the second one
 *            ahead; with `pipeline-order strict`, not after a crash either
 *
 * The kind "jams" adds pairs in a database that is flushed, swapped and listed by KEYS. Now and
 * then a client floods one key with more commands than a connection may have under way.
 */
#pragma once

#include "sim/client.h"
#include "sim/world.h"

/* sim_pairs_play - one step, by a client in database 0. */
void sim_pairs_play(struct sim_world *world, struct sim_client *client);
