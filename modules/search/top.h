/* A binary heap in an array of the caller's, with the item that comes last at index 0.
 *
 * It is inline, so that the compiler knows the size of an item and the comparison.
 */
#pragma once

#include "modules/query/work.h"

struct gf_top {
    void *items;
    size_t size; /* of an item */
    bool (*precedes)(const void *context, const void *a, const void *b);
    const void *context;
};

static inline void *gf_top_at(struct gf_top top, uint64_t index)
{
    return (char *)top.items + index * top.size;
}

/* gf_top_add - copies an item into a heap of `count` others. The item is outside of the array. */
static inline void gf_top_add(struct gf_top top, uint64_t count, const void *item)
{
    uint64_t at = count;

    for (; at > 0 && top.precedes(top.context, gf_top_at(top, (at - 1) / 2), item);
         at = (at - 1) / 2)
        memcpy(gf_top_at(top, at), gf_top_at(top, (at - 1) / 2), top.size);
    memcpy(gf_top_at(top, at), item, top.size);
}

/* gf_top_replace - drops the item at index 0 for another. The gap sinks to a leaf, and the item
 * rises from there: most items belong near the leaves, so this saves half of the comparisons. */
static inline void gf_top_replace(struct gf_top top, uint64_t count, const void *item)
{
    uint64_t at = 0;

    for (uint64_t child = 1; child < count; at = child, child = 2 * at + 1) {
        child += child + 1 < count &&
                 top.precedes(top.context, gf_top_at(top, child), gf_top_at(top, child + 1));
        memcpy(gf_top_at(top, at), gf_top_at(top, child), top.size);
    }
    gf_top_add(top, at, item);
}

/* gf_top_sort - turns the heap into a sorted array. `room` is for one item. */
static inline void gf_top_sort(struct gf_top top, uint64_t count, void *room, struct gf_work *work)
{
    for (; count > 1 && gf_work_step(work, 1); count--) {
        memcpy(room, gf_top_at(top, count - 1), top.size);
        memcpy(gf_top_at(top, count - 1), top.items, top.size);
        gf_top_replace(top, count - 1, room);
    }
}
