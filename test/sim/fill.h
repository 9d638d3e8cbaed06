/* Somebody else's files on the node's disk: they come and go, and leave little room or none.
 *
 * What the server may say of it, and for how long:
 *
 *     the disk refuses room ......... refuses .......... has room
 *            |<--- writes may be refused, answers may wait --->|<-- a while -->| never again
 *
 * Commands that need no memory are refused only where a log has used its last segment's reserve.
 * Every other disk copies on write: it has no reserve, and can refuse any write.
 */
#pragma once

#include "sim/node.h"
#include "sim/world.h"

struct sim_fill {
    struct sim_node *node;
    struct sim_event event;
    uint64_t end_ns; /* they have been gone since; 0 = they come and go */
};

/* sim_fill_start - from now on. */
void sim_fill_start(struct sim_fill *fill, struct sim_node *node);
/* sim_fill_end - they are gone for good; false: clients may not have seen yet that the server has
 * noticed. Not started is fine. */
bool sim_fill_end(struct sim_fill *fill);

/* sim_fill_follow - after every step of the world: is a reserve being used? */
void sim_fill_follow(const struct sim_fill *fill);

/* Whether something may have come of a full disk, or of a reserve in use, since then. */
bool sim_fill_was_full(const struct sim_world *world, uint64_t since_ns);
bool sim_fill_was_short(const struct sim_world *world, uint64_t since_ns);
