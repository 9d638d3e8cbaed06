/* The pool of candidates for eviction. A keyspace is drawn at random, and accepted with a
 * probability proportional to its keys. So every key of the core is equally likely to be
 * sampled.
 */
#include "modules/keyspace/evict.h"

#include <string.h>

#include "core/random.h"
#include "modules/keyspace/expired.h"
#include "modules/keyspace/keyspace_parts.h"
#include "modules/keyspace/merit.h"

#define EVICTIONS_PER_MOVE 8u /* evictions for each page that may be emptied */
#define FILL_TRIES 64u        /* samples of buckets that may all be empty before giving up */
#define CHOOSE_TRIES 64u      /* keyspaces looked at before count_max is found too large */

void gf_evictor_init(struct gf_evictor *evictor, enum gf_eviction_policy policy, uint32_t samples)
{
    if (samples > GF_EVICT_SAMPLES_MAX)
        samples = GF_EVICT_SAMPLES_MAX;
    *evictor = (struct gf_evictor){.policy = policy, .samples = samples ? samples : 1};
}

void gf_evictor_want(struct gf_evictor *evictor, enum gf_victims victims)
{
    if (evictor->victims != victims)
        evictor->pool_count = 0;
    evictor->victims = victims;
}

uint64_t gf_evictor_count(const struct gf_evictor *evictor, const struct gf_keyspace *keyspace)
{
    switch (evictor->policy) {
    case GF_ALLKEYS_LRU:
    case GF_ALLKEYS_LRM:
    case GF_ALLKEYS_LFU:
    case GF_ALLKEYS_HITS:
    case GF_ALLKEYS_RANDOM:
        return gf_keyspace_count(keyspace) - keyspace->unevictable_counts[0] -
               keyspace->unevictable_counts[1];
    case GF_VOLATILE_LRU:
    case GF_VOLATILE_LRM:
    case GF_VOLATILE_LFU:
    case GF_VOLATILE_HITS:
    case GF_VOLATILE_RANDOM:
    case GF_VOLATILE_TTL:
        return gf_keyspace_volatile_count(keyspace) - keyspace->unevictable_counts[1];
    case GF_NOEVICTION:
        return 0;
    }
    return 0;
}

/* A random keyspace, each with a chance proportional to its keys. */
static struct gf_keyspace *keyspace_choose(struct gf_evictor *evictor,
                                           const struct gf_evict_source *source, uint64_t *seed,
                                           uint32_t *ret_index)
{
    for (uint32_t tries = CHOOSE_TRIES; tries > 0; tries--) {
        uint64_t random = gf_random_next(seed);
        uint32_t index = (uint32_t)(((random >> 32) * source->count) >> 32);
        struct gf_keyspace *keyspace = source->at(source->context, index);
        uint64_t count = keyspace ? gf_evictor_count(evictor, keyspace) : 0;

        if (count > evictor->count_max)
            evictor->count_max = count;
        if (count > 0 && (random & UINT32_MAX) * evictor->count_max <= count << 32) {
            *ret_index = index;
            return keyspace;
        }
    }
    return NULL;
}

/* Few keyspaces are left with keys, or the largest ones shrank: look at all, from a random one
 * on. */
static struct gf_keyspace *keyspace_search(struct gf_evictor *evictor,
                                           const struct gf_evict_source *source, uint64_t *seed,
                                           uint32_t *ret_index)
{
    uint32_t start = (uint32_t)(((gf_random_next(seed) >> 32) * source->count) >> 32);

    evictor->count_max /= 2;
    for (uint32_t i = 0; i < source->count; i++) {
        uint32_t index = (start + i) % source->count;
        struct gf_keyspace *keyspace = source->at(source->context, index);

        if (keyspace && gf_evictor_count(evictor, keyspace) > 0) {
            *ret_index = index;
            return keyspace;
        }
    }
    return NULL;
}

static bool pool_holds(const struct gf_evictor *evictor, const struct gf_victim *victim)
{
    for (uint32_t i = 0; i < evictor->pool_count; i++)
        if (evictor->pool[i].victim.hash == victim->hash &&
            evictor->pool[i].victim.keyspace == victim->keyspace)
            return true;
    return false;
}

/* Keep the best: a full pool loses its worst to a better one. */
static void pool_add(struct gf_evictor *evictor, const struct gf_victim *victim, uint32_t index)
{
    struct gf_evict_candidate *pool = evictor->pool;
    uint32_t at = evictor->pool_count;

    if (at == GF_EVICT_POOL_SIZE && pool[0].victim.score >= victim->score)
        return;
    if (pool_holds(evictor, victim))
        return;
    while (at > 0 && pool[at - 1].victim.score > victim->score)
        at--;
    if (evictor->pool_count < GF_EVICT_POOL_SIZE) {
        memmove(pool + at + 1, pool + at, (evictor->pool_count - at) * sizeof(*pool));
        evictor->pool_count++;
    } else {
        at--;
        memmove(pool, pool + 1, at * sizeof(*pool));
    }
    pool[at] = (struct gf_evict_candidate){.victim = *victim, .index = index};
}

static void pool_weigh_and_add(struct gf_evictor *evictor, struct gf_victim victim, uint32_t index,
                               uint64_t now_ms)
{
    if (gf_eviction_is_hits(evictor->policy))
        gf_merit_weigh(&victim, now_ms);
    pool_add(evictor, &victim, index);
}

static bool is_used(const struct gf_evict_source *source, uint32_t index,
                    const struct gf_victim *victim)
{
    return source->is_used && source->is_used(source->context, index, victim->hash);
}

/* Look at some more keys. */
static void pool_fill(struct gf_evictor *evictor, const struct gf_evict_source *source,
                      uint64_t *seed, uint64_t now_ms)
{
    struct gf_victim victims[GF_EVICT_SAMPLES_MAX + GF_BUCKET_SLOTS];
    uint32_t wanted = evictor->samples < GF_BUCKET_SLOTS ? GF_BUCKET_SLOTS : evictor->samples;
    uint32_t index = 0;
    struct gf_keyspace *keyspace;
    uint32_t count;

    evictor->fills++;
    if (source->count == 0)
        return;
    keyspace = keyspace_choose(evictor, source, seed, &index);
    if (!keyspace)
        keyspace = keyspace_search(evictor, source, seed, &index);
    if (!keyspace)
        return;
    count = evictor->victims == GF_VICTIMS_ALL
                ? gf_keyspace_sample(keyspace, evictor->policy, seed, now_ms, victims, wanted)
                : gf_keyspace_sample_values(keyspace, evictor, seed, now_ms, victims);
    for (uint32_t i = 0; i < count; i++) {
        if (!is_used(source, index, &victims[i]))
            pool_weigh_and_add(evictor, victims[i], index, now_ms);
    }
}

void gf_evictor_offer(struct gf_evictor *evictor, struct gf_keyspace *keyspace, uint32_t index,
                      const struct gf_object *object, uint64_t now_ms)
{
    pool_weigh_and_add(evictor, gf_victim_of(keyspace, evictor->policy, object, now_ms), index,
                       now_ms);
}

bool gf_evictor_next(struct gf_evictor *evictor, const struct gf_evict_source *source,
                     uint64_t *seed, uint64_t now_ms, struct gf_victim *ret_victim)
{
    if (evictor->policy == GF_NOEVICTION)
        return false;
    pool_fill(evictor, source, seed, now_ms);
    /* Where keys are few, most buckets are empty. */
    for (uint32_t tries = FILL_TRIES; tries > 0 && evictor->pool_count == 0; tries--)
        pool_fill(evictor, source, seed, now_ms);
    while (evictor->pool_count > 0) {
        const struct gf_evict_candidate *best = &evictor->pool[--evictor->pool_count];

        if (source->at(source->context, best->index) == best->victim.keyspace &&
            !is_used(source, best->index, &best->victim)) {
            *ret_victim = best->victim;
            return true;
        }
    }
    return false;
}

/* Removes the victim that gf_evictor_next has just taken from the pool. Returns its bytes, or 0. */
static size_t victim_remove(const struct gf_evictor *evictor, const struct gf_evict_source *source,
                            const struct gf_victim *victim, uint64_t now_ms)
{
    const struct gf_evict_candidate *taken = &evictor->pool[evictor->pool_count];
    size_t size = 0;

    GF_ASSERT(taken->victim.hash == victim->hash);
    if (victim->score == GF_SCORE_EXPIRED && source->expire)
        size = source->expire(source->context, taken->index, victim);
    return size > 0 ? size : gf_keyspace_evict(victim->keyspace, evictor->policy, victim, now_ms);
}

size_t gf_evictor_run(struct gf_evictor *evictor, const struct gf_evict_source *source,
                      const struct gf_evict_goal *goal)
{
    uint64_t seed = goal->seed;
    size_t freed = 0;

    for (uint32_t budget = goal->budget; budget > 0 && freed < goal->size; budget--) {
        struct gf_victim victim;
        size_t size;

        if (!gf_evictor_next(evictor, source, &seed, goal->now_ms, &victim))
            break;
        evictor->tries++;
        size = victim_remove(evictor, source, &victim, goal->now_ms);
        if (size == 0)
            continue; /* spared: it was used meanwhile, or is gone */
        freed += size;
        /* What was freed is single blocks; whole pages come of it by moving others together. */
        if (++evictor->evictions % EVICTIONS_PER_MOVE == 0)
            (void)gf_keyspace_compact(victim.keyspace);
    }
    return freed;
}
