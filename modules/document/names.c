/* See names.h.
 *
 * The table's address seeds the hash, so that a client cannot choose names that collide. Neither a
 * result nor a count of steps depends on that seed.
 */
#include "modules/document/names.h"

#include "core/alloc.h"
#include "core/hash.h"
#include "core/hash_paced.h"

#define TAKEN 0x80000000u     /* in a slot */
#define LONG_NAME_SIZE 65536u /* such names are few, and hashed with pauses but without a seed */

static struct gf_doc_node name_at(const struct gf_doc_names *names, uint32_t slot)
{
    return gf_doc_at(names->body + (slot & ~TAKEN) - 1);
}

/* The slot with this name, or the free slot for it. NULL if the budget has ended. */
static uint32_t *slot_find(struct gf_doc_names *names, struct gf_bytes name)
{
    bool is_long = name.size >= LONG_NAME_SIZE;
    struct gf_budget uncounted = gf_budget_unlimited(is_long ? names->budget->pace : NULL);
    uint64_t hash;

    if (!gf_budget_step(names->budget, 1 + name.size / GF_PACE_STEP_SIZE))
        return NULL;
    hash = is_long ? gf_hash64_paced(uncounted.pace, name)
                   : gf_hash64(name.data, name.size, (uintptr_t)names->slots);
    for (;; hash++) {
        uint32_t *slot = &names->slots[hash & (names->slots_count - 1)];

        if (*slot == 0 ||
            gf_doc_bytes_equal(gf_doc_string(name_at(names, *slot)), name, &uncounted))
            return slot;
    }
}

static void slots_allocate(struct gf_doc_names *names)
{
    size_t size = names->slots_count * sizeof(uint32_t);

    if (!gf_budget_step(names->budget, size / GF_PACE_STEP_SIZE) ||
        !gf_budget_take(names->budget, size))
        return;
    names->slots = gf_alloc_try(GF_MEMORY_OTHER, size);
    if (!names->slots)
        gf_budget_close(names->budget, GF_BUDGET_NO_MEMORY);
    for (size_t i = 0; names->slots && i < names->slots_count; i += GF_DOC_NAMES_ROOM) {
        memset(names->slots + i, 0, sizeof(names->room));
        gf_pace_step(names->budget->pace, 1);
    }
}

void gf_doc_names_init(struct gf_doc_names *names, struct gf_doc_node object, uint32_t count,
                       struct gf_budget *budget)
{
    struct gf_doc_walk walk = gf_doc_walk_of(object);

    *names = (struct gf_doc_names){.body = object.body,
                                   .budget = budget,
                                   .slots = names->room,
                                   .slots_count = GF_DOC_NAMES_ROOM};
    while (names->slots_count < (size_t)count + count / 2)
        names->slots_count *= 2;
    if (names->slots_count > GF_DOC_NAMES_ROOM)
        slots_allocate(names);
    for (const char *at = walk.at; gf_doc_next(&walk); at = walk.at) {
        uint32_t *slot = slot_find(names, walk.name);

        if (!slot)
            return;
        names->count += *slot == 0;
        *slot = 1 + (uint32_t)(at - object.body);
    }
}

void gf_doc_names_deinit(struct gf_doc_names *names)
{
    if (names->slots == names->room)
        return;
    gf_free(GF_MEMORY_OTHER, names->slots);
    gf_budget_give(names->budget, names->slots_count * sizeof(uint32_t));
}

struct gf_doc_node gf_doc_names_take(struct gf_doc_names *names, struct gf_bytes name)
{
    uint32_t *slot = slot_find(names, name);

    if (!slot || *slot == 0 || (*slot & TAKEN))
        return (struct gf_doc_node){0};
    *slot |= TAKEN;
    return gf_doc_at(gf_doc_end(name_at(names, *slot)));
}
