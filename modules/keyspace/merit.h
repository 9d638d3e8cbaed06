/* The policies allkeys-hits and volatile-hits. The key with the highest score goes:
 *
 *     score = (idle ticks + 1/2) * sqrt(bytes) / weight      weight = 1 without uses, else 4 * uses
 *
 * A new key has no uses, so a scan evicts mostly its own keys. A burst of accesses is one use: time
 * is cut into periods of about an eighth of the idle time of evicted keys, and each counts once.
 * Nothing decays. A key that finds its ghost (ghosts.h) begins with half of its uses, plus one.
 *
 * The access field is LRU's, set back by 2^25 ticks (25 days) for each use:
 *
 *     now - field  =  [ uses: 3 bits | idle ticks: 25 bits ]
 *
 * So a key keeps its idle time when the policy changes from LRU or noeviction. The last quarter of
 * the 25 bits stands for the future, since the clocks of cores, scripts and leaders differ.
 * gf_merit_upkeep holds idle times at half of the range, so that they never get there.
 */
#pragma once

#include "modules/keyspace/keyspace.h"

#define GF_MERIT_USES_MAX 7u

/* An access field, decoded. */
struct gf_merit {
    uint32_t uses;
    uint64_t idle_ms; /* whole ticks */
};

static inline bool gf_merit_is_counted(const struct gf_keyspace_context *context)
{
    return context->lfu && context->hits;
}

static inline uint32_t gf_merit_weight(uint32_t uses)
{
    return uses > 0 ? 4 * uses : 1;
}

struct gf_merit gf_merit_of(const struct gf_object *object, uint64_t now_ms);

/* gf_merit_store - values that are too large are taken as the largest. */
void gf_merit_store(struct gf_object *object, struct gf_merit merit, uint64_t now_ms);

/* gf_merit_begin - sets the field of a new key. Returns whether the key had a ghost. */
bool gf_merit_begin(struct gf_keyspace *keyspace, uint64_t hash, struct gf_object *object,
                    uint64_t now_ms);

/* gf_merit_touch - an access to a key whose field says `merit`. Returns whether its uses grew. */
bool gf_merit_touch(const struct gf_keyspace *keyspace, struct gf_object *object,
                    struct gf_merit merit, uint64_t now_ms);

/* gf_merit_score - for gf_victim.score. It leaves a structure out, since a command may have paused
 * in the middle of a change. gf_merit_weigh - adds the structure, of a key that no command uses. */
uint64_t gf_merit_score(const struct gf_object *object, uint64_t now_ms);
void gf_merit_weigh(struct gf_victim *victim, uint64_t now_ms);

/* gf_merit_was_used - since it was sampled. `score` is the key's present one, which time may have
 * made the higher of the two in spite of a use. */
bool gf_merit_was_used(const struct gf_victim *victim, uint64_t score);

/* gf_merit_bury - the key is about to be evicted, and leaves a ghost. */
void gf_merit_bury(struct gf_keyspace *keyspace, uint64_t hash, const struct gf_object *object,
                   uint64_t now_ms);

/* gf_merit_upkeep - caps the idle times in a few buckets, and frees ghosts that are of no use any
 * more. Call it once a second, under every policy. */
void gf_merit_upkeep(struct gf_keyspace *keyspace, uint64_t now_ms);
