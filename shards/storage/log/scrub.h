/* Finds copies that differ from their leader's, before a failover would show it.
 *
 * In a pass, a core goes over the partitions that it serves, in the order of the keys' hashes. It
 * logs a DIGEST step for each short range of keys, and for each part of a large value. A follower
 * computes the same digest when it applies the step. So both look at the same entry, and no key is
 * locked or copied. A follower that gets another digest complains (repair.h), and the majority of
 * the copies decides (dispute.h). The pass over a disputed partition goes first, at full pace.
 *
 * A locked key may have changes that are not in the log yet, so the pass waits in front of it.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_entry_reader;
struct gf_worker;

void gf_scrub_start(struct gf_worker *worker);
void gf_scrub_stop(struct gf_worker *worker);
void gf_scrub_tick(struct gf_worker *worker);

/* gf_scrub_now - a new pass begins, at full pace. */
void gf_scrub_now(struct gf_worker *worker);

/* An outvoted leader may have more damage, and its hand-over ends the passes of all its cores. So
 * each node that plays such a verdict makes another pass.
 *
 * gf_scrub_has_alarm - this core has played one. gf_scrub_take_alarm - ... and forgets that: the
 * caller runs gf_scrub_soon on all cores. */
bool gf_scrub_has_alarm(const struct gf_worker *worker);
bool gf_scrub_take_alarm(struct gf_worker *worker);
void gf_scrub_soon(struct gf_worker *worker);

/* gf_scrub_left - partitions that this core's pass has yet to finish. */
uint32_t gf_scrub_left(const struct gf_worker *worker);

/* gf_scrub_log_verdict - the copies with this deviation in that pass are the good ones (opinion.h).
 * false: the served partition takes no step now. */
bool gf_scrub_log_verdict(struct gf_worker *worker, uint16_t partition, uint32_t pass,
                          uint32_t deviation);

/* gf_scrub_replay - the DIGEST that `reader` has just read. false: the step is damaged. */
bool gf_scrub_replay(struct gf_worker *worker, uint16_t partition,
                     const struct gf_entry_reader *reader);
