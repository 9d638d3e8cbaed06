/* A bounded binary heap of rows. */
#include "modules/aggregate/best.h"

#include "modules/search/top.h"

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

struct ranking {
    struct gf_work *work;
    const struct gf_best_order *order;
};

static bool slot_precedes(const void *context, const void *first, const void *second)
{
    const struct gf_best_slot *a = first, *b = second;
    const struct ranking *ranking = context;

    return precedes(ranking->work, ranking->order, a->row, b->row);
}

static struct gf_top top_of(const struct gf_best *best, const struct ranking *ranking)
{
    return (struct gf_top){best->slots, sizeof(*best->slots), slot_precedes, ranking};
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
    struct ranking ranking = {work, order};
    struct gf_best_slot slot = {0};

    if (best->count < order->limit) {
        struct gf_best_slot *slots = gf_work_grow(work, best->slots, best->count, sizeof(*slots));

        if (!slots || !slot_fill(&slot, work, row, order->width))
            return;
        best->slots = slots;
        gf_top_add(top_of(best, &ranking), best->count++, &slot);
    } else if (best->count > 0 && precedes(work, order, row, best->slots[0].row)) {
        slot = best->slots[0];
        if (slot_fill(&slot, work, row, order->width))
            gf_top_replace(top_of(best, &ranking), best->count, &slot);
    }
}

void gf_best_sort(struct gf_best *best, struct gf_work *work, const struct gf_best_order *order)
{
    struct ranking ranking = {work, order};
    struct gf_best_slot room;

    gf_top_sort(top_of(best, &ranking), best->count, &room, work);
}
