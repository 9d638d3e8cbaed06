/* Decides whose data counts, when a follower complains that its copy is not its leader's.
 *
 * A rewrite puts the leader's memory into all copies and their logs. So from the first complaint
 * on, the partition is not rewritten for any reason, until the copies have voted on a whole pass
 * (opinion.h). Witnesses do not count.
 *
 *     most copies agree with the leader   UPHELD: the others get a fresh copy
 *     most agree with each other          the leader is outvoted: it hands over, and is rebuilt
 *     no majority, and nobody dissents    UPHELD: the complaint is of a copy without data
 *     no majority                         the dissenters are rebuilt from their own logs. If one
 *                                         still differs, so is the leader, and then it is UPHELD
 *
 * A copy that has failed at an entry wishes for its keys first (supply.h), and the pass is repeated
 * until it can vote.
 *
 * A majority counts even against a log: an earlier rewrite may have put the damage there.
 *
 * The verdict is a step in the log, so that a follower finds it behind the digests that it is
 * about. Release 0.3.0 ignores that step. It complains, but has no opinions.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "shards/storage/log/opinion.h"

struct gf_worker;

void gf_disputes_start(struct gf_worker *worker);
void gf_disputes_stop(struct gf_worker *worker);
void gf_disputes_tick(struct gf_worker *worker);

/* gf_dispute_note_step - this leader has logged a DIGEST at that time. */
void gf_dispute_note_step(struct gf_worker *worker, uint16_t partition, uint64_t now_ms,
                          bool is_first, bool is_last);

/* gf_dispute_note_rebuild - this leader's data is now what its log says. */
void gf_dispute_note_rebuild(struct gf_worker *worker, uint16_t partition);

/* gf_disputes_next_pass - a partition whose dispute needs a pass; or GF_NO_PARTITION. */
uint32_t gf_disputes_next_pass(const struct gf_worker *worker);

/* gf_dispute_wish - the keys that a pass over this served partition is to supply; or 0. */
uint64_t gf_dispute_wish(const struct gf_worker *worker, uint16_t partition);

/* gf_dispute_is_open - of a served partition: its data is in doubt, and must not be rewritten.
 * gf_disputes_any_open - of this core's. Both are false without copies. */
bool gf_dispute_is_open(const struct gf_worker *worker, uint16_t partition);
bool gf_disputes_any_open(const struct gf_worker *worker);

/* gf_dispute_is_won - for a dissenter that was elected before any verdict: most copies deviate
 * from the former leader just as it does. */
bool gf_dispute_is_won(const struct gf_worker *worker, uint16_t partition, struct gf_opinion own);
