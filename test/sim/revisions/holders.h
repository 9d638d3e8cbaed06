/* Actors that raise a counter under a lock, and sometimes pause for longer than their lease.
 *
 *     GRANT -> LOCK -> read the counter -> (pause) -> write it, plus one -> release, or die
 *
 * A counter is a pair of ordinary keys. An update is lost if two holders write the same number, or
 * if a read finds less than an earlier reply has shown.
 */
#pragma once

#include "sim/revisions/actors.h"

extern const char *const sim_counter_keys[2][2];

void sim_holders_add(struct sim_cast *cast);

/* sim_holders_have_progress - each counter has been raised since the last reset. */
bool sim_holders_have_progress(void);
void sim_holders_reset_progress(void);
