/* Linear probing in a table that is at most half full. */
#include "shards/execution/scripts/touched.h"

#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"

#define CAPACITY_FIRST 32u
#define CAPACITY_KEPT 2048u /* for the next use, if this one has needed it */

static struct gf_touched_key *slot_of(const struct gf_touched *touched, uint64_t hash)
{
    uint32_t mask = touched->capacity - 1;
    uint32_t i = (uint32_t)hash & mask;

    while (touched->slots[i].since_ms != 0 && touched->slots[i].hash != hash)
        i = (i + 1) & mask;
    return &touched->slots[i];
}

struct gf_touched_key *gf_touched_find(const struct gf_touched *touched, uint64_t hash)
{
    struct gf_touched_key *slot = touched->count > 0 ? slot_of(touched, hash) : NULL;

    return slot && slot->since_ms != 0 ? slot : NULL;
}

static void touched_grow(struct gf_touched *touched)
{
    struct gf_touched old = *touched;

    touched->capacity = old.capacity > 0 ? 4 * old.capacity : CAPACITY_FIRST;
    touched->slots = gf_alloc_zero(GF_MEMORY_OTHER, touched->capacity * sizeof(*touched->slots));
    for (uint32_t i = 0; i < old.capacity; i++) {
        if (old.slots[i].since_ms != 0)
            *slot_of(touched, old.slots[i].hash) = old.slots[i];
    }
    gf_touched_deinit(&old);
}

void gf_touched_add(struct gf_touched *touched, uint64_t hash, uint64_t since_ms)
{
    struct gf_touched_key *slot;

    GF_ASSERT(since_ms != 0);
    if (touched->count >= touched->capacity / 2)
        touched_grow(touched);
    slot = slot_of(touched, hash);
    if (slot->since_ms != 0)
        return;
    *slot = (struct gf_touched_key){.hash = hash, .since_ms = since_ms};
    touched->count++;
}

void gf_touched_clear(struct gf_touched *touched)
{
    if (touched->capacity > CAPACITY_KEPT ||
        (touched->capacity > CAPACITY_FIRST && touched->count < touched->capacity / 16))
        gf_touched_deinit(touched);
    if (touched->count > 0)
        memset(touched->slots, 0, touched->capacity * sizeof(*touched->slots));
    touched->count = 0;
}

void gf_touched_deinit(struct gf_touched *touched)
{
    gf_free(GF_MEMORY_OTHER, touched->slots);
    *touched = (struct gf_touched){0};
}
