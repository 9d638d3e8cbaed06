/* Access times and frequencies of keys, which rank them for eviction.
 *
 * LRU: the access field holds the time of the last use in ticks of 64 ms (28 bits: it comes round
 * after 198 days, as Redis's does at seconds in 24 bits; the finer tick tells keys apart that are
 * used within a second of each other).
 *
 * LRM: the same field, but only a change of the key sets it.
 *
 * LFU: a counter that grows ever more slowly and loses one a minute, as Redis has it, and the time
 * of the last use in ticks of 1024 ms. The finer time decides between keys with the same counter,
 * which are most of those that may go: without it a new key, whose counter is low, would have to
 * be used again at once to stay, and what becomes popular late would never get in.
 *
 *    bits 0-7   counter          bits 8-27   ticks (20 bits: comes round after 12 days)
 *
 * Hits: see merit.h.
 */
#include <endian.h>
#include <string.h>

#include "core/assert.h"
#include "core/random.h"
#include "modules/keyspace/event_class.h"
#include "modules/keyspace/evict.h"
#include "modules/keyspace/expired.h"
#include "modules/keyspace/keyspace_parts.h"
#include "modules/keyspace/merit.h"
#include "modules/keyspace/uses.h"

#define LFU_INIT 5u /* a new key's counter: not the first to go */
#define LFU_COUNTER_MAX 255u
#define LFU_TICK_SHIFT 10u
#define LFU_TICK_BITS (GF_OBJECT_ACCESS_BITS - 8)
#define LFU_TICK_MASK ((1u << LFU_TICK_BITS) - 1)
#define MS_PER_MINUTE 60000u
#define MEAN_KEYS 256u    /* evicted keys in the moving mean of idle times */
#define SAMPLE_TRIES 8u   /* random buckets looked at for each that is used, when many are empty */
#define SAMPLE_DRAWS 128u /* for one such bucket, in a table that is mostly holes */
#define VALUE_BUCKETS (GF_DRAWN_MAX / GF_BUCKET_SLOTS) /* drawn together: most keys are stubs */

static uint32_t lru_ticks(uint64_t now_ms)
{
    return (uint32_t)(now_ms >> GF_ACCESS_TICK_SHIFT) & GF_ACCESS_MASK;
}

static uint32_t lfu_ticks(uint64_t now_ms)
{
    return (uint32_t)(now_ms >> LFU_TICK_SHIFT) & LFU_TICK_MASK;
}

/* Ticks since the last use. */
static uint32_t lfu_age(const struct gf_object *object, uint64_t now_ms)
{
    return (lfu_ticks(now_ms) - (object->access >> 8)) & LFU_TICK_MASK;
}

/* Minutes begun since the last use: a key in use loses one at each full minute, too. */
static uint32_t lfu_minutes(const struct gf_object *object, uint64_t now_ms)
{
    uint64_t ticks = now_ms >> LFU_TICK_SHIFT;
    uint64_t age = lfu_age(object, now_ms);
    uint64_t behind = age < ticks ? ticks - age + 1 : 1; /* the tick of the last use ends here */
    uint64_t last_ms = (behind << LFU_TICK_SHIFT) - 1;

    return last_ms < now_ms ? (uint32_t)(now_ms / MS_PER_MINUTE - last_ms / MS_PER_MINUTE) : 0;
}

/* The counter after the minutes that have passed. */
static uint32_t lfu_decayed(const struct gf_keyspace_context *context,
                            const struct gf_object *object, uint64_t now_ms)
{
    uint32_t counter = object->access & LFU_COUNTER_MAX;
    uint32_t elapsed = lfu_minutes(object, now_ms);
    uint32_t periods = context->lfu_decay_min ? elapsed / context->lfu_decay_min : 0;

    return periods > counter ? 0 : counter - periods;
}

static void lfu_store(struct gf_object *object, uint32_t counter, uint64_t now_ms)
{
    object->access = (lfu_ticks(now_ms) << 8 | counter) & GF_ACCESS_MASK;
}

/* The chance of an increment is 1 / (uses above the initial counter * log factor + 1). Returns
 * whether there was one. */
static bool lfu_count(struct gf_keyspace *keyspace, struct gf_object *object, uint64_t now_ms)
{
    uint32_t counter = lfu_decayed(keyspace->context, object, now_ms);
    uint64_t above = counter > LFU_INIT ? counter - LFU_INIT : 0;
    uint64_t odds = above * keyspace->context->lfu_log_factor + 1;
    bool grows = counter < LFU_COUNTER_MAX && gf_random_next(&keyspace->random) % odds == 0;

    lfu_store(object, counter + grows, now_ms);
    return grows;
}

static uint32_t note_counter(const struct gf_keyspace_context *context,
                             const struct gf_object *object, uint64_t now_ms)
{
    if (gf_merit_is_counted(context))
        return LFU_INIT + gf_merit_of(object, now_ms).uses;
    return context->lfu ? object->access & LFU_COUNTER_MAX : 0;
}

/* Not inlined: most uses are not noted, and would save registers for it. */
static __attribute__((noinline)) void use_note(struct gf_keyspace *keyspace,
                                               const struct gf_object *object, uint64_t now_ms)
{
    char note[GF_USE_SIZE];
    uint64_t hash;

    if (keyspace->uses_since_ms == 0 || keyspace->uses.size >= GF_USES_SIZE_MAX)
        return;
    hash = htole64(gf_table_hash(&keyspace->table, object));
    memcpy(note, &hash, sizeof(hash));
    note[sizeof(hash)] = (char)note_counter(keyspace->context, object, now_ms);
    gf_buf_add(&keyspace->uses, (struct gf_bytes){.data = note, .size = sizeof(note)});
}

/* `age` is in ticks of 2^shift ms. */
static bool is_first_use(const struct gf_keyspace *keyspace, uint32_t age, uint32_t shift,
                         uint64_t now_ms)
{
    return age > (now_ms >> shift) - (keyspace->uses_since_ms >> shift);
}

/* Not inlined, like hits_count: the other policies would save registers for it. */
static __attribute__((noinline)) void hits_init(struct gf_keyspace *keyspace, uint64_t hash,
                                                struct gf_object *object, uint64_t now_ms)
{
    if (gf_merit_begin(keyspace, hash, object, now_ms))
        use_note(keyspace, object, now_ms); /* a follower has no ghosts */
}

void gf_object_access_init(struct gf_keyspace *keyspace, uint64_t hash, struct gf_object *object,
                           uint64_t now_ms)
{
    if (!keyspace->context->lfu)
        object->access = lru_ticks(now_ms) & GF_ACCESS_MASK;
    else if (keyspace->context->hits)
        hits_init(keyspace, hash, object, now_ms);
    else
        lfu_store(object, LFU_INIT, now_ms);
}

static __attribute__((noinline)) void hits_count(struct gf_keyspace *keyspace,
                                                 struct gf_object *object, uint64_t now_ms)
{
    struct gf_merit merit = gf_merit_of(object, now_ms);

    if (gf_merit_touch(keyspace, object, merit, now_ms) ||
        is_first_use(keyspace, lru_ticks(merit.idle_ms), GF_ACCESS_TICK_SHIFT, now_ms))
        use_note(keyspace, object, now_ms);
}

void gf_object_access_count(struct gf_keyspace *keyspace, struct gf_object *object, uint64_t now_ms)
{
    uint32_t age;

    if (keyspace->context->untouched || keyspace->context->lrm)
        return;
    if (gf_merit_is_counted(keyspace->context)) {
        hits_count(keyspace, object, now_ms);
        return;
    }
    if (keyspace->context->lfu) {
        age = lfu_age(object, now_ms);
        if (lfu_count(keyspace, object, now_ms) ||
            is_first_use(keyspace, age, LFU_TICK_SHIFT, now_ms))
            use_note(keyspace, object, now_ms);
        return;
    }
    age = (lru_ticks(now_ms) - object->access) & GF_ACCESS_MASK;
    if (age == 0)
        return; /* a hot key's line stays clean */
    object->access = lru_ticks(now_ms) & GF_ACCESS_MASK;
    if (is_first_use(keyspace, age, GF_ACCESS_TICK_SHIFT, now_ms))
        use_note(keyspace, object, now_ms);
}

void gf_keyspace_note_use(struct gf_keyspace *keyspace, const struct gf_object *object,
                          uint64_t now_ms)
{
    use_note(keyspace, object, now_ms);
}

struct gf_buf gf_keyspace_take_uses(struct gf_keyspace *keyspace, uint64_t since_ms)
{
    struct gf_buf notes = keyspace->uses;

    keyspace->uses = (struct gf_buf){0};
    keyspace->uses_since_ms = since_ms;
    return notes;
}

static void hits_apply(const struct gf_keyspace *keyspace, struct gf_object *object,
                       uint32_t counter, uint64_t now_ms)
{
    if (counter >= LFU_INIT)
        gf_merit_store(object, (struct gf_merit){.uses = counter - LFU_INIT}, now_ms);
    else /* the other node has another policy */
        (void)gf_merit_touch(keyspace, object, gf_merit_of(object, now_ms), now_ms);
}

void gf_keyspace_apply_use(struct gf_keyspace *keyspace, const char note[GF_USE_SIZE],
                           uint64_t now_ms)
{
    uint8_t counter = (uint8_t)note[GF_USE_SIZE - 1];
    struct gf_table_place place;
    struct gf_object *object;
    uint64_t hash;

    memcpy(&hash, note, sizeof(hash));
    if (!gf_table_find_hash(&keyspace->table, le64toh(hash), &place))
        return;
    object = gf_bucket_object(place.bucket, place.slot);
    if (!keyspace->context->lfu)
        gf_object_set_idle_ms(object, 0, now_ms);
    else if (keyspace->context->hits)
        hits_apply(keyspace, object, counter, now_ms);
    else if (counter > 0)
        lfu_store(object, counter, now_ms);
    else
        (void)lfu_count(keyspace, object, now_ms); /* the other node does not count */
}

uint64_t gf_object_idle_ms(const struct gf_object *object, uint64_t now_ms)
{
    uint32_t ticks = (lru_ticks(now_ms) - object->access) & GF_ACCESS_MASK;

    return (uint64_t)ticks << GF_ACCESS_TICK_SHIFT;
}

void gf_object_access_rewind(const struct gf_keyspace_context *context, struct gf_object *object,
                             uint64_t then_ms, uint64_t now_ms)
{
    if (gf_merit_is_counted(context))
        return; /* its field can tell the future */
    if (context->lfu && lfu_age(object, then_ms) > lfu_age(object, now_ms))
        lfu_store(object, object->access & LFU_COUNTER_MAX, then_ms);
    if (!context->lfu && gf_object_idle_ms(object, then_ms) > gf_object_idle_ms(object, now_ms))
        gf_object_set_idle_ms(object, 0, then_ms);
}

uint8_t gf_object_frequency(const struct gf_keyspace_context *context,
                            const struct gf_object *object, uint64_t now_ms)
{
    if (gf_merit_is_counted(context))
        return (uint8_t)gf_merit_of(object, now_ms).uses;
    return (uint8_t)lfu_decayed(context, object, now_ms);
}

void gf_object_set_idle_ms(struct gf_object *object, uint64_t idle_ms, uint64_t now_ms)
{
    uint64_t idle_ticks = idle_ms >> GF_ACCESS_TICK_SHIFT;
    bool rounded = idle_ms % (1u << GF_ACCESS_TICK_SHIFT) > 0;

    idle_ticks += rounded; /* full seconds must not become one less */
    if (idle_ticks > GF_ACCESS_MASK)
        idle_ticks = GF_ACCESS_MASK;
    object->access = (lru_ticks(now_ms) - (uint32_t)idle_ticks) & GF_ACCESS_MASK;
}

void gf_object_set_frequency(struct gf_object *object, uint8_t frequency, uint64_t now_ms)
{
    lfu_store(object, frequency, now_ms);
}

uint64_t gf_object_unused_ms(const struct gf_keyspace_context *context,
                             const struct gf_object *object, uint64_t now_ms)
{
    if (gf_merit_is_counted(context))
        return gf_merit_of(object, now_ms).idle_ms;
    return context->lfu ? (uint64_t)lfu_age(object, now_ms) << LFU_TICK_SHIFT
                        : gf_object_idle_ms(object, now_ms);
}

uint64_t gf_object_coldness_ms(const struct gf_keyspace_context *context,
                               const struct gf_object *object, uint64_t now_ms)
{
    uint32_t uses = gf_merit_is_counted(context) ? gf_merit_of(object, now_ms).uses : 0;

    return (gf_object_unused_ms(context, object, now_ms) + (1u << GF_ACCESS_TICK_SHIFT) / 2) /
           gf_merit_weight(uses);
}

uint64_t gf_object_use(const struct gf_keyspace_context *context, const struct gf_object *object,
                       uint64_t now_ms)
{
    if (gf_merit_is_counted(context)) {
        struct gf_merit merit = gf_merit_of(object, now_ms);

        return merit.idle_ms + merit.uses;
    }
    return context->lfu ? lfu_decayed(context, object, now_ms) : gf_object_idle_ms(object, now_ms);
}

void gf_object_set_use(const struct gf_keyspace_context *context, struct gf_object *object,
                       uint64_t use, uint64_t now_ms)
{
    uint32_t uses = (uint32_t)(use % (1u << GF_ACCESS_TICK_SHIFT));

    if (gf_merit_is_counted(context))
        gf_merit_store(object, (struct gf_merit){.uses = uses, .idle_ms = use - uses}, now_ms);
    else if (context->lfu)
        lfu_store(object, (uint8_t)use, now_ms);
    else
        gf_object_set_idle_ms(object, use, now_ms);
}

static bool policy_is_volatile(enum gf_eviction_policy policy)
{
    return policy == GF_VOLATILE_LRU || policy == GF_VOLATILE_LFU || policy == GF_VOLATILE_RANDOM ||
           policy == GF_VOLATILE_TTL || policy == GF_VOLATILE_LRM || policy == GF_VOLATILE_HITS;
}

bool gf_eviction_allows(enum gf_eviction_policy policy, const struct gf_object *object)
{
    return (!policy_is_volatile(policy) || (object->flags & GF_OBJECT_EXPIRE)) &&
           !gf_object_is_unevictable(object);
}

/* The least counter first, then the longest unused. */
static uint64_t lfu_score(const struct gf_keyspace_context *context, const struct gf_object *object,
                          uint64_t now_ms)
{
    uint64_t counter = lfu_decayed(context, object, now_ms);

    return (LFU_COUNTER_MAX - counter) << LFU_TICK_BITS | lfu_age(object, now_ms);
}

/* How good it is to evict `object`: more as time goes by, less when it is used. For LRU the time of
 * the last use, upside down, which stays the same until the next use. */
static uint64_t object_score(const struct gf_keyspace *keyspace, enum gf_eviction_policy policy,
                             const struct gf_object *object, uint64_t now_ms)
{
    if (gf_object_is_over(object, now_ms))
        return GF_SCORE_EXPIRED;
    switch (policy) {
    case GF_ALLKEYS_LRU:
    case GF_ALLKEYS_LRM:
    case GF_VOLATILE_LRU:
    case GF_VOLATILE_LRM:
        return UINT64_MAX - ((now_ms >> GF_ACCESS_TICK_SHIFT) -
                             (gf_object_idle_ms(object, now_ms) >> GF_ACCESS_TICK_SHIFT));
    case GF_ALLKEYS_LFU:
    case GF_VOLATILE_LFU:
        return lfu_score(keyspace->context, object, now_ms);
    case GF_ALLKEYS_HITS:
    case GF_VOLATILE_HITS:
        return gf_merit_score(object, now_ms);
    case GF_VOLATILE_TTL:
        return UINT64_MAX - gf_object_expire_ms(object);
    case GF_NOEVICTION:
    case GF_ALLKEYS_RANDOM:
    case GF_VOLATILE_RANDOM:
        return 0;
    }
    return 0;
}

/* The slots of `bucket` that the policy may empty. */
static uint32_t bucket_candidates(const struct gf_bucket *bucket, enum gf_eviction_policy policy)
{
    uint32_t used = gf_bucket_used(bucket);

    if (policy_is_volatile(policy) && !(bucket->meta & GF_BUCKET_VOLATILE))
        return 0;
    for (uint32_t rest = used; rest; rest &= rest - 1)
        gf_prefetch(gf_bucket_object(bucket, (uint32_t)__builtin_ctz(rest)));
    return used;
}

/* NULL when no draw has hit one. */
static const struct gf_bucket *bucket_draw(const struct gf_table *table, uint64_t *seed)
{
    const struct gf_bucket *bucket = NULL;
    uint32_t lines = gf_table_lines(table);

    for (uint32_t draws = 0; draws < SAMPLE_DRAWS && !bucket; draws++)
        bucket = gf_table_line(table, (uint32_t)(((gf_random_next(seed) >> 32) * lines) >> 32));
    return bucket;
}

struct gf_victim gf_victim_of(struct gf_keyspace *keyspace, enum gf_eviction_policy policy,
                              const struct gf_object *object, uint64_t now_ms)
{
    return (struct gf_victim){.hash = gf_table_hash(&keyspace->table, object),
                              .score = object_score(keyspace, policy, object, now_ms),
                              .keyspace = keyspace};
}

uint32_t gf_keyspace_sample(struct gf_keyspace *keyspace, enum gf_eviction_policy policy,
                            uint64_t *seed, uint64_t now_ms, struct gf_victim *ret_victims,
                            uint32_t count)
{
    uint32_t lines = gf_table_lines(&keyspace->table);
    uint32_t sampled = 0;

    if (lines == 0 || (policy_is_volatile(policy) && keyspace->volatile_count == 0))
        return 0;
    for (uint32_t tries = count * SAMPLE_TRIES; tries > 0 && sampled < count; tries--) {
        const struct gf_bucket *bucket = bucket_draw(&keyspace->table, seed);
        uint32_t slots = bucket ? bucket_candidates(bucket, policy) : 0;

        for (; slots && sampled < count; slots &= slots - 1) {
            struct gf_object *object = gf_bucket_object(bucket, (uint32_t)__builtin_ctz(slots));

            if (gf_eviction_allows(policy, object) &&
                !gf_keyspace_keeps(keyspace, object, GF_EVENT_EVICTED))
                ret_victims[sampled++] = gf_victim_of(keyspace, policy, object, now_ms);
        }
    }
    return sampled;
}

/* Their cache misses overlap. */
uint32_t gf_keyspace_draw(const struct gf_keyspace *keyspace, uint64_t *seed,
                          const struct gf_object *ret_objects[GF_DRAWN_MAX])
{
    const struct gf_table *table = &keyspace->table;
    const struct gf_bucket *buckets[VALUE_BUCKETS];
    uint32_t count = 0;

    if (gf_table_lines(table) == 0)
        return 0;
    for (uint32_t i = 0; i < VALUE_BUCKETS; i++) {
        buckets[i] = bucket_draw(table, seed);
        gf_prefetch(buckets[i]);
    }
    for (uint32_t i = 0; i < VALUE_BUCKETS; i++) {
        for (uint32_t used = buckets[i] ? gf_bucket_used(buckets[i]) : 0; used; used &= used - 1) {
            ret_objects[count] = gf_bucket_object(buckets[i], (uint32_t)__builtin_ctz(used));
            gf_prefetch(ret_objects[count++]);
        }
    }
    return count;
}

static bool is_wanted(const struct gf_evictor *evictor, const struct gf_keyspace *keyspace,
                      const struct gf_object *object)
{
    if (gf_object_is_stub(object))
        return false;
    if (evictor->victims == GF_VICTIMS_FOR_DISK)
        return gf_stub_suits(keyspace, object);
    return gf_eviction_allows(evictor->policy, object) &&
           !gf_keyspace_keeps(keyspace, object, GF_EVENT_EVICTED);
}

uint32_t gf_keyspace_sample_values(struct gf_keyspace *keyspace, const struct gf_evictor *evictor,
                                   uint64_t *seed, uint64_t now_ms, struct gf_victim *ret_victims)
{
    uint32_t count = evictor->samples, sampled = 0;

    for (uint32_t drawn = 0; drawn < count * SAMPLE_TRIES && sampled < count;
         drawn += VALUE_BUCKETS) {
        const struct gf_object *objects[GF_DRAWN_MAX];
        uint32_t objects_count = gf_keyspace_draw(keyspace, seed, objects);

        for (uint32_t i = 0; i < objects_count && sampled < count; i++) {
            if (is_wanted(evictor, keyspace, objects[i]))
                ret_victims[sampled++] =
                    gf_victim_of(keyspace, evictor->policy, objects[i], now_ms);
        }
    }
    return sampled;
}

static void eviction_note(struct gf_keyspace *keyspace, uint64_t hash,
                          const struct gf_object *object, uint64_t now_ms)
{
    struct gf_evicted *evicted = &keyspace->heap->evicted;
    /* One more, or a run of zeroes would make the mean denormal, and slow. */
    double idle_ms = (double)(gf_object_unused_ms(keyspace->context, object, now_ms) + 1);

    evicted->idle_count += evicted->idle_count < MEAN_KEYS;
    evicted->idle_ms += (idle_ms - evicted->idle_ms) / evicted->idle_count;
    if (gf_merit_is_counted(keyspace->context))
        gf_merit_bury(keyspace, hash, object, now_ms);
}

struct gf_object *gf_victim_object(const struct gf_victim *victim, enum gf_eviction_policy policy,
                                   uint64_t now_ms, struct gf_table_place *ret_place)
{
    struct gf_object *object;
    uint64_t score;

    if (!gf_table_find_hash(&victim->keyspace->table, victim->hash, ret_place))
        return NULL;
    object = gf_bucket_object(ret_place->bucket, ret_place->slot);
    if (!gf_eviction_allows(policy, object))
        return NULL;
    score = object_score(victim->keyspace, policy, object, now_ms);
    if (gf_eviction_is_hits(policy) ? gf_merit_was_used(victim, score) : score < victim->score)
        return NULL;
    return object;
}

size_t gf_keyspace_evict(struct gf_keyspace *keyspace, enum gf_eviction_policy policy,
                         const struct gf_victim *victim, uint64_t now_ms)
{
    struct gf_table_place place;
    const struct gf_object *object = gf_victim_object(victim, policy, now_ms, &place);

    GF_ASSERT(victim->keyspace == keyspace);
    if (!object || gf_keyspace_keeps(keyspace, object, GF_EVENT_EVICTED))
        return 0;
    if (!gf_keyspace_is_expired(keyspace, object, now_ms))
        eviction_note(keyspace, victim->hash, object, now_ms);
    gf_keyspace_going(keyspace, object, GF_EVENT_EVICTED);
    return gf_keyspace_drop(keyspace, victim->hash, &place);
}
