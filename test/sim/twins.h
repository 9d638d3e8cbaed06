/* Values that span many pieces of a rewrite, and change while they are written.
 *
 * Each has a twin, which gets the same commands in the same transaction. A rewrite reaches the two
 * at different times, so a change that the pieces miss makes them differ after a start.
 */
#pragma once

#include "sim/client.h"
#include "sim/node.h"

/* sim_twins_play - one transaction on a pair of any type; or a twin is copied or renamed. */
void sim_twins_play(struct sim_client *client);

/* sim_twins_check - of a node that has just started. */
void sim_twins_check(const struct sim_node *node);
