/* A bounded binary heap of rows. */
#include "modules/aggregate/best.h"

static bool precedes(struct gf_work *work, const struct gf_best_order *order,
                     const struct gf_datum *a, const struct gf_datum *b)
{
    bool descends = false;
    int sign = 0;

    for (uint32_t i = 0; i < order->keys_count && sign == 0; i++) {
        uint32_t column = order->keys[i].column;

        if (gf_datum_exists(a[column]) != gf_datum_exists(b[column]))
            return gf_datum_exists(a[column]);
        sign = gf_datums_compare(work, &a[column], &b[column], 1);
        descends = order->keys[i].descends;
    }
    if (sign == 0)
        sign = gf_datums_compare(work, a, b, order->width);
    return descends ? sign > 0 : sign < 0;
}

static void slots_swap(struct gf_best_slot *slots, uint64_t a, uint64_t b)
{
    struct gf_best_slot slot = slots[a];

    slots[a] = slots[b];
    slots[b] = slot;
}

static void sift_up(struct gf_best_slot *slots, uint64_t at, struct gf_work *work,
                    const struct gf_best_order *order)
{
    for (; at > 0 && precedes(work, order, slots[(at - 1) / 2].row, slots[at].row);
         at = (at - 1) / 2)
        slots_swap(slots, at, (at - 1) / 2);
}

/* The root sinks to a leaf and rises again: most rows belong near the leaves, so this needs about
 * half of the usual comparisons. */
static void sift_down(struct gf_best_slot *slots, uint64_t count, struct gf_work *work,
                      const struct gf_best_order *order)
{
    uint64_t at = 0;

    for (uint64_t child = 1; child < count; at = child, child = 2 * at + 1) {
        child += child + 1 < count && precedes(work, order, slots[child].row, slots[child + 1].row);
        slots_swap(slots, at, child);
    }
    sift_up(slots, at, work, order);
}

static bool slot_fill(struct gf_best_slot *slot, struct gf_work *work, const struct gf_datum *row,
                      uint32_t width)
{
    size_t size = gf_datums_size(work, row, width);
    struct gf_best_slot filled = *slot;

    if (size > filled.capacity) {
        filled.capacity += size;
        filled.row = gf_work_alloc(work, filled.capacity, 1);
    }
    if (!gf_work_ok(work))
        return false;
    gf_datums_copy(work, filled.row, row, width);
    *slot = filled;
    return true;
}

void gf_best_offer(struct gf_best *best, struct gf_work *work, const struct gf_best_order *order,
                   const struct gf_datum *row)
{
    if (best->count < order->limit) {
        struct gf_best_slot *slots = gf_work_grow(work, best->slots, best->count, sizeof(*slots));

        if (!slots || !slot_fill(&slots[best->count], work, row, order->width))
            return;
        best->slots = slots;
        sift_up(slots, best->count++, work, order);
    } else if (best->count > 0 && precedes(work, order, row, best->slots[0].row) &&
               slot_fill(&best->slots[0], work, row, order->width)) {
        sift_down(best->slots, best->count, work, order);
    }
}

void gf_best_sort(struct gf_best *best, struct gf_work *work, const struct gf_best_order *order)
{
    for (uint64_t count = best->count; count > 1 && gf_work_step(work, 1); count--) {
        slots_swap(best->slots, 0, count - 1);
        sift_down(best->slots, count - 1, work, order);
    }
}
