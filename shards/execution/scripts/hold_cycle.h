/* Finds and breaks deadlocks among stuck holds. Private to hold*.c.
 *
 * Such holds are on one list for the node. A listed hold is paused and gives up no key, so any core
 * can read what it has and what it wants. A cycle can only close when a hold joins the list. That
 * hold therefore searches once, and nobody needs a timeout.
 */
#pragma once

#include "shards/execution/scripts/hold_parts.h"

/* On the stack of the hold's fiber. It copies what the participant's core may change. */
struct gf_hold_waiter {
    struct gf_hold *hold;
    uint16_t core; /* where it waits */
    bool has_keys_there;
    const uint64_t *wanted; /* hashes; NULL: all keys of that core; borrowed */
    uint32_t wanted_count;
    struct gf_touched recent; /* keys that it has locked, but that gf_hold.touched still lacks */

    /* Under the lock of the list. */
    struct gf_hold_waiter *next;
    struct gf_hold_waiter *next_to_visit;
    struct gf_hold_waiter *from; /* that waits for it */
    bool reached;
};

/* gf_hold_waiter_add - on the fiber, before `p` does a GRAB or GRAB_ALL. In each cycle that this
 * closes, one hold gets RESTART in its `give_up`; or, if all have written, one without the token
 * gets DEADLOCK. */
void gf_hold_waiter_add(struct gf_hold_waiter *waiter, struct gf_hold *hold,
                        const struct gf_participant *p, enum gf_txn_step step);

/* gf_hold_waiter_remove - on the fiber, when the participant is back. */
void gf_hold_waiter_remove(struct gf_hold_waiter *waiter);
