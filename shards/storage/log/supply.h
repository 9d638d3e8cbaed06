/* Gives a copy the keys that it has set aside, so that it can vote on all others.
 *
 * If a follower cannot apply an entry, either the replay is wrong, and only the leader has what its
 * clients were promised; or the command has succeeded only because the leader's memory is damaged.
 * For the keys of that entry the two look alike, so those come from the leader. A rewrite would
 * also put all its other keys into every log, before anybody has compared them.
 *
 *     follower   sets the keys aside (quarantine.h), and sends a wish for them (opinion.h)
 *     leader     in its next pass (scrub.h), for each range of keys:  values  SUPPLIED  DIGEST
 *     follower   takes the values that it lacks. What is still aside at SUPPLIED does not exist
 *
 * The values are steps of a rewrite, which a copy passes over if it has their key. SUPPLIED is a
 * DIGEST of no keys, with the wish and the range.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_object;
struct gf_replay;
struct gf_worker;

/* Some keys of one database. */
struct gf_supply_range {
    uint16_t partition;
    uint32_t db;
    uint64_t from; /* cursor of the first key */
    uint64_t to;   /* ... and behind the last */
    uint64_t wish;
};

/* ---- on a leader ----------------------------------------------------------------------------- */

/* gf_supply_must_wait - no value of that partition may be logged now. */
bool gf_supply_must_wait(const struct gf_worker *worker, uint16_t partition);

/* gf_supply_values - logs the values of the range, whole. false: one is missing. */
bool gf_supply_values(struct gf_worker *worker, const struct gf_supply_range *range);

/* gf_supply_large - the same for a range that has only `object`, which may go in pieces.
 *
 * attempts   0 before the first call
 * Returns    false: it needs another call
 */
bool gf_supply_large(struct gf_worker *worker, const struct gf_supply_range *range,
                     const struct gf_object *object, uint32_t *attempts);

/* ---- on a follower --------------------------------------------------------------------------- */

/* gf_supply_wish - for the keys that are set aside, if any. */
uint64_t gf_supply_wish(const struct gf_replay *replay, uint16_t partition);

/* gf_supply_take - the leader has logged all keys of the range. */
void gf_supply_take(struct gf_replay *replay, const struct gf_supply_range *range);

/* gf_supply_is_due - a key of the range is set aside. */
bool gf_supply_is_due(const struct gf_replay *replay, const struct gf_supply_range *range);
