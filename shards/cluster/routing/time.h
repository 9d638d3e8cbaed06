/* The one time of a transaction over nodes, so that nothing expires between its steps.
 *
 * The coordinator reads its clock when the first locks are granted, and sends "@time" to each
 * participant in front of its first call. So it costs no round trip.
 *
 *   the participant's clock is behind      it is raised: what has expired must not come back
 *   it got a key after that time           the key is late, and catches up (scripts/late_keys.h)
 *   the clocks differ by more than 0.1 s   it keeps the time of its own first lock
 *
 * By the last rule, one wrong clock ends no keys of other nodes. A participant that is not told
 * does the same. That is so for a read that is sent along with its locks.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"

struct gf_coordinator;
struct gf_hold;

/* gf_txn_time_share - after locks were granted. The first call fixes the time. */
void gf_txn_time_share(struct gf_coordinator *c);

/* gf_txn_time_adopt - "@time", for a hold that has locks, and has used no key yet.
 * Returns false: the step is malformed. */
bool gf_txn_time_adopt(struct gf_hold *hold, const struct gf_bytes *words, uint32_t count);
