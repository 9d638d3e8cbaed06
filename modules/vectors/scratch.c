/* A binary heap, and a hash set with linear probing. */
#include "modules/vectors/scratch.h"

#include "core/alloc.h"

#define HITS_CAPACITY_MIN 64u
#define SEEN_CAPACITY_MIN 512u
#define SEEN_GROWTH 8u /* few rehashes, and a sparse table has few collisions */

/* Adds zeroes to a block; or returns NULL and ends the budget. */
static void *grow(void *block, size_t size, size_t new_size, struct gf_budget *budget)
{
    if (!gf_budget_is_open(budget) || !gf_budget_take(budget, new_size - size))
        return NULL;
    block = gf_realloc_zero_try(GF_MEMORY_BUFFERS, block, size, new_size);
    if (!block) {
        gf_budget_give(budget, new_size - size);
        gf_budget_close(budget, GF_BUDGET_NO_MEMORY);
    }
    return block;
}

static bool is_nearer(struct gf_vectors_hit a, struct gf_vectors_hit b)
{
    return (a.distance < b.distance) | ((a.distance == b.distance) & (a.number < b.number));
}

static bool hits_grow(struct gf_vectors_hits *heap, struct gf_budget *budget)
{
    uint64_t wanted = heap->capacity ? 2 * (uint64_t)heap->capacity : HITS_CAPACITY_MIN;
    uint32_t capacity = wanted < UINT32_MAX ? (uint32_t)wanted : UINT32_MAX;
    struct gf_vectors_hit *items =
        grow(heap->items, heap->capacity * sizeof(*items), capacity * sizeof(*items), budget);

    if (!items)
        return false;
    heap->items = items;
    heap->capacity = capacity;
    return true;
}

static void hits_replace_first(struct gf_vectors_hits *heap, struct gf_vectors_hit hit)
{
    size_t at = 0;

    for (size_t child = 1; child < heap->count; child = 2 * at + 1) {
        if (child + 1 < heap->count)
            child += is_nearer(heap->items[child], heap->items[child + 1]);
        if (!is_nearer(hit, heap->items[child]))
            break;
        heap->items[at] = heap->items[child];
        at = child;
    }
    heap->items[at] = hit;
}

void gf_vectors_hits_push(struct gf_vectors_hits *heap, struct gf_vectors_hit hit, uint32_t limit,
                          struct gf_budget *budget)
{
    uint32_t at = heap->count;

    if (at == limit) {
        if (is_nearer(hit, heap->items[0]))
            hits_replace_first(heap, hit);
        return;
    }
    if (at == heap->capacity && !hits_grow(heap, budget))
        return;
    for (; at > 0 && is_nearer(heap->items[(at - 1) / 2], hit); at = (at - 1) / 2)
        heap->items[at] = heap->items[(at - 1) / 2];
    heap->items[at] = hit;
    heap->count++;
}

struct gf_vectors_hit gf_vectors_hits_pop(struct gf_vectors_hits *heap)
{
    struct gf_vectors_hit first = heap->items[0];

    heap->count--;
    hits_replace_first(heap, heap->items[heap->count]);
    return first;
}

void gf_vectors_hits_sort(struct gf_vectors_hits *heap, struct gf_budget *budget)
{
    struct gf_vectors_hits rest = *heap;

    while (rest.count > 1 && gf_budget_step(budget, 3)) {
        struct gf_vectors_hit farthest = gf_vectors_hits_pop(&rest);

        heap->items[rest.count] = farthest;
    }
}

void gf_vectors_hits_deinit(struct gf_vectors_hits *hits, struct gf_budget *budget)
{
    gf_budget_give(budget, hits->capacity * sizeof(*hits->items));
    gf_free(GF_MEMORY_BUFFERS, hits->items);
    *hits = (struct gf_vectors_hits){0};
}

/* The slot that holds `value`, or the empty one where it belongs. */
static uint32_t *seen_slot(const struct gf_vectors_seen *seen, uint32_t value)
{
    uint32_t hash = value * 0x9e3779b1u; /* 2^32 divided by the golden ratio */
    uint32_t at = (uint32_t)((uint64_t)hash * seen->capacity >> 32);

    while (seen->slots[at] != 0 && seen->slots[at] != value)
        at = (at + 1) & (seen->capacity - 1);
    return &seen->slots[at];
}

static bool seen_grow(struct gf_vectors_seen *seen, struct gf_budget *budget)
{
    struct gf_vectors_seen grown = {.count = seen->count};

    grown.capacity = seen->capacity ? SEEN_GROWTH * seen->capacity : SEEN_CAPACITY_MIN;
    grown.slots = grow(NULL, 0, grown.capacity * sizeof(*grown.slots), budget);
    if (!grown.slots)
        return false;
    for (uint32_t i = 0; i < seen->capacity; i++)
        if (seen->slots[i] != 0)
            *seen_slot(&grown, seen->slots[i]) = seen->slots[i];
    gf_vectors_seen_deinit(seen, budget);
    *seen = grown;
    return true;
}

bool gf_vectors_seen_add(struct gf_vectors_seen *seen, uint32_t number, struct gf_budget *budget)
{
    uint32_t *slot;
    bool is_new;

    if (seen->count >= seen->capacity / 2 && !seen_grow(seen, budget))
        return false;
    slot = seen_slot(seen, number + 1);
    is_new = *slot == 0;
    *slot = number + 1;
    seen->count += is_new;
    return is_new;
}

void gf_vectors_seen_deinit(struct gf_vectors_seen *seen, struct gf_budget *budget)
{
    gf_budget_give(budget, seen->capacity * sizeof(*seen->slots));
    gf_free(GF_MEMORY_BUFFERS, seen->slots);
    *seen = (struct gf_vectors_seen){0};
}
