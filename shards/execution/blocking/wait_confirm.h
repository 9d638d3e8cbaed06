/* Confirms, before a pop, that a follower's client has not hung up. Private to the waiters.
 *
 * That hang-up is a frame on a relay, which only the waiter's home can read. So while the relay has
 * unhandled input, a pop's turn takes three steps:
 *
 *     the key's core          the waiter's home                      the key's core
 *     locks the key  -------> handles the input that has   --------> pops, unless the client
 *                    CONFIRM  arrived (core/inputs.h)      CONFIRMED has left, and unlocks
 *
 * With the lock, no command comes between the push and the pop, as in Redis.
 *
 * One reading of the relay covers all pushes that had arrived before it. Otherwise a queue behind a
 * busy relay would give out one element in each turn of the core. A MARK queues for the lock behind
 * those pushes, and the cover ends when the MARK runs.
 */
#pragma once

#include "shards/execution/blocking/waiter.h"

/* gf_wait_confirm_is_needed - for the turn of this place, which is in line. */
bool gf_wait_confirm_is_needed(const struct gf_worker *worker, const struct gf_wait_place *place);

/* The three steps. */
void gf_wait_confirm_begin(struct gf_worker *worker, struct gf_wait_place *place);
void gf_wait_confirm_read(struct gf_wait_place *place);
void gf_wait_confirm_end(struct gf_worker *worker, struct gf_wait_place *place);
