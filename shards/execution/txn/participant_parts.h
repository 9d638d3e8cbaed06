/* What the files of a participant share. Private to this room.
 *
 * All run on the participant's core. A step that waits returns false; gf_participant_go_on ends it.
 */
#pragma once

#include "shards/execution/txn/participant.h"

/* ---- participant_locks.c --------------------------------------------------------------------- */

/* gf_participant_try - false: it has got nothing more. It never waits, and runs nobody else. */
bool gf_participant_try(struct gf_worker *worker, struct gf_participant *participant);

/* gf_participant_lock - LOCK. gf_participant_claim - the other steps that may wait for a lock. */
bool gf_participant_lock(struct gf_worker *worker, struct gf_participant *participant);
bool gf_participant_claim(struct gf_worker *worker, struct gf_participant *participant);

/* gf_participant_find_open - before it goes home: sets `is_open` of the partitions that it lends.
 *
 * has_caught_up  this core has run all sets up to its position
 */
void gf_participant_find_open(struct gf_worker *worker, struct gf_participant *participant,
                              bool has_caught_up);

/* gf_participant_unborrow - it keeps its keys, and gives back the partitions that it has taken. */
void gf_participant_unborrow(struct gf_worker *worker, struct gf_participant *participant);

void gf_participant_pause(struct gf_worker *worker, struct gf_participant *participant);
bool gf_participant_offer(struct gf_worker *worker, struct gf_participant *participant);
bool gf_participant_back_off(struct gf_worker *worker, const struct gf_participant *participant);
void gf_participant_release(struct gf_worker *worker, struct gf_participant *participant);

/* ---- participant.c --------------------------------------------------------------------------- */

/* gf_participant_go_on - its wait is over, and its step has got what it wanted or a verdict. */
void gf_participant_go_on(struct gf_worker *worker, struct gf_participant *participant);
