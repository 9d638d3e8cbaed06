/* The access field, the score and the ghosts of a key under the hits policies. See merit.h. */
#include "modules/keyspace/merit.h"

#include <math.h>
#include <string.h>

#include "core/assert.h"
#include "modules/keyspace/keyspace_parts.h"
#include "modules/keyspace/type.h"

#define TICKS_PER_USE (1u << 25)
#define FUTURE_TICKS (TICKS_PER_USE / 4)
#define IDLE_MS_MAX ((uint64_t)(TICKS_PER_USE / 2) << GF_ACCESS_TICK_SHIFT)
#define UPKEEP_ROUND_S (1u << 18) /* 3 days; a capped idle time would be the future after 6 */
#define PERIODS_PER_IDLE 8u
#define SIZE_SAMPLES 2u
#define MEASURED_STEPS_MAX 4096u /* measuring a longer structure takes too long ... */
#define GUESSED_STEP_SIZE 64u    /* ... so each of its elements counts as so many bytes */

/* A score has the bits of a positive float, which sort like it, in its upper half. The lower half
 * has this flag and the access field. */
#define SCORE_IS_FINAL (1u << GF_OBJECT_ACCESS_BITS) /* no structure is left to weigh */

_Static_assert((GF_MERIT_USES_MAX + 1) * TICKS_PER_USE == GF_ACCESS_MASK + 1,
               "they fill the field");

static uint32_t ticks_of(uint64_t ms)
{
    return (uint32_t)(ms >> GF_ACCESS_TICK_SHIFT);
}

struct gf_merit gf_merit_of(const struct gf_object *object, uint64_t now_ms)
{
    uint32_t age = (ticks_of(now_ms) + FUTURE_TICKS - object->access) & GF_ACCESS_MASK;
    uint32_t ticks = age % TICKS_PER_USE;
    uint64_t idle = ticks > FUTURE_TICKS ? ticks - FUTURE_TICKS : 0;

    return (struct gf_merit){.uses = age / TICKS_PER_USE, .idle_ms = idle << GF_ACCESS_TICK_SHIFT};
}

void gf_merit_store(struct gf_object *object, struct gf_merit merit, uint64_t now_ms)
{
    uint32_t uses = merit.uses < GF_MERIT_USES_MAX ? merit.uses : GF_MERIT_USES_MAX;

    gf_object_set_idle_ms(object, merit.idle_ms < IDLE_MS_MAX ? merit.idle_ms : IDLE_MS_MAX,
                          now_ms);
    object->access = (object->access - uses * TICKS_PER_USE) & GF_ACCESS_MASK;
}

bool gf_merit_begin(struct gf_keyspace *keyspace, uint64_t hash, struct gf_object *object,
                    uint64_t now_ms)
{
    uint32_t uses = 0;
    bool returns = gf_ghosts_take(&keyspace->ghosts, hash, &uses);

    gf_merit_store(object, (struct gf_merit){.uses = returns ? uses / 2 + 1 : 0}, now_ms);
    if (returns)
        atomic_fetch_add_explicit(&keyspace->heap->evicted.returned_count, 1, memory_order_relaxed);
    return returns;
}

bool gf_merit_touch(const struct gf_keyspace *keyspace, struct gf_object *object,
                    struct gf_merit merit, uint64_t now_ms)
{
    uint32_t shift =
        atomic_load_explicit(&keyspace->heap->evicted.period_shift, memory_order_relaxed);
    bool grows = merit.uses < GF_MERIT_USES_MAX &&
                 (ticks_of(now_ms) ^ ticks_of(now_ms - merit.idle_ms)) >> shift != 0;

    if (merit.idle_ms > 0) /* a hot key's line stays clean */
        gf_merit_store(object, (struct gf_merit){.uses = merit.uses + grows}, now_ms);
    return grows;
}

/* Without a structure. It reads nothing but the object. */
static size_t size_of(const struct gf_object *object)
{
    if (gf_object_is_stub(object))
        return gf_object_cold_size(object);
    return gf_object_size(object) +
           (object->flags & GF_OBJECT_BLOCK ? gf_object_block(object).size : 0);
}

static uint64_t score_of(const struct gf_object *object, size_t size, uint64_t now_ms)
{
    struct gf_merit merit = gf_merit_of(object, now_ms);
    uint32_t weight = gf_merit_weight(merit.uses);
    float score = ((float)ticks_of(merit.idle_ms) + 0.5F) * sqrtf((float)size) / (float)weight;
    uint32_t bits;

    memcpy(&bits, &score, sizeof(bits));
    return (uint64_t)bits << 32 | object->access;
}

uint64_t gf_merit_score(const struct gf_object *object, uint64_t now_ms)
{
    return score_of(object, size_of(object), now_ms) |
           (gf_object_is_structure(object) ? 0 : SCORE_IS_FINAL);
}

void gf_merit_weigh(struct gf_victim *victim, uint64_t now_ms)
{
    const struct gf_object *object;
    const struct gf_type *type;
    struct gf_table_place place;
    uint64_t steps;
    size_t size;

    if ((victim->score & SCORE_IS_FINAL) ||
        !gf_table_find_hash(&victim->keyspace->table, victim->hash, &place))
        return;
    object = gf_bucket_object(place.bucket, place.slot);
    type = victim->keyspace->context->types[gf_object_type(object)];
    steps = gf_type_steps(type, object);
    size = steps > MEASURED_STEPS_MAX ? steps * GUESSED_STEP_SIZE
                                      : gf_type_memory(type, object, SIZE_SAMPLES, NULL);
    victim->score = score_of(object, size, now_ms) | SCORE_IS_FINAL;
}

bool gf_merit_was_used(const struct gf_victim *victim, uint64_t score)
{
    return ((victim->score ^ score) & GF_ACCESS_MASK) != 0;
}

/* All keyspaces of a core want their rows at once, just when memory is full. So the next one gets
 * them only when half of what was evicted since has paid for the last. */
static void ghosts_renew(struct gf_keyspace *keyspace, size_t evicted_size)
{
    size_t *debt = &keyspace->heap->evicted.ghosts_debt;

    *debt -= *debt < evicted_size / 2 ? *debt : evicted_size / 2;
    if (*debt > 0 || gf_ghosts_fit(&keyspace->ghosts, keyspace->table.count))
        return;
    gf_ghosts_deinit(&keyspace->ghosts);
    *debt = gf_ghosts_init(&keyspace->ghosts, keyspace->table.count);
}

void gf_merit_bury(struct gf_keyspace *keyspace, uint64_t hash, const struct gf_object *object,
                   uint64_t now_ms)
{
    struct gf_evicted *evicted = &keyspace->heap->evicted;
    uint32_t period = ticks_of((uint64_t)evicted->idle_ms) / PERIODS_PER_IDLE + 1;
    uint32_t uses = gf_merit_of(object, now_ms).uses;

    GF_ASSERT(gf_merit_is_counted(keyspace->context));
    atomic_store_explicit(&evicted->period_shift, 31 - (uint32_t)__builtin_clz(period),
                          memory_order_relaxed);
    evicted->unused_count += uses == 0;
    ghosts_renew(keyspace, size_of(object));
    gf_ghosts_add(&keyspace->ghosts, hash, uses);
}

static void bucket_cap_idle(const struct gf_bucket *bucket, uint64_t now_ms)
{
    for (uint32_t used = gf_bucket_used(bucket); used; used &= used - 1) {
        struct gf_object *object = gf_bucket_object(bucket, (uint32_t)__builtin_ctz(used));
        struct gf_merit merit = gf_merit_of(object, now_ms);

        if (merit.idle_ms > IDLE_MS_MAX)
            gf_merit_store(object, merit, now_ms);
    }
}

void gf_merit_upkeep(struct gf_keyspace *keyspace, uint64_t now_ms)
{
    bool is_on = gf_merit_is_counted(keyspace->context);
    uint32_t lines;

    if (keyspace->ghosts.rows &&
        !(is_on && gf_ghosts_fit(&keyspace->ghosts, keyspace->table.count)))
        gf_ghosts_deinit(&keyspace->ghosts);
    if (!is_on)
        return;
    lines = gf_table_lines(&keyspace->table);
    for (uint32_t left = (lines + UPKEEP_ROUND_S - 1) / UPKEEP_ROUND_S; left > 0; left--) {
        const struct gf_bucket *bucket;

        keyspace->upkeep_line = (keyspace->upkeep_line + 1) % lines;
        bucket = gf_table_line(&keyspace->table, keyspace->upkeep_line);
        if (bucket)
            bucket_cap_idle(bucket, now_ms);
    }
}
