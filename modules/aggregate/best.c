/* A bounded binary heap of rows. */
#include "modules/aggregate/best.h"

#include "modules/search/top.h"

bool gf_best_precedes(struct gf_work *work, const struct gf_best_order *order,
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

bool gf_best_range_has(struct gf_work *work, const struct gf_best_range *range,
                       const struct gf_datum *row)
{
    return (!range->last || !gf_best_precedes(work, &range->order, range->last, row)) &&
           (!range->after || gf_best_precedes(work, &range->order, range->after, row)) &&
           gf_work_ok(work);
}

struct ranking {
    struct gf_work *work;
    const struct gf_best_order *order;
};

static bool slot_precedes(const void *context, const void *first, const void *second)
{
    const struct gf_best_slot *a = first, *b = second;
    const struct ranking *ranking = context;

    return gf_best_precedes(ranking->work, ranking->order, a->row, b->row);
}

static struct gf_top top_of(const struct gf_best *best, const struct ranking *ranking)
{
    return (struct gf_top){best->slots, sizeof(*best->slots), slot_precedes, ranking};
}

static bool slot_fill(struct gf_best_slot *slot, const struct ranking *ranking,
                      const struct gf_datum *row)
{
    size_t size = gf_datums_size(ranking->work, row, ranking->order->width);

    if (size > slot->capacity) {
        slot->capacity += size;
        slot->row = gf_work_alloc(ranking->work, slot->capacity, 1);
    }
    if (!gf_work_ok(ranking->work))
        return false;
    gf_datums_copy(ranking->work, slot->row, row, ranking->order->width);
    return true;
}

static bool slot_add(struct gf_best *best, struct gf_work *work)
{
    struct gf_best_slot *slots = gf_work_grow(work, best->slots, best->slots_count, sizeof(*slots));

    if (!slots)
        return false;
    best->slots = slots;
    best->slots_count++;
    return true;
}

void gf_best_offer(struct gf_best *best, struct gf_work *work, const struct gf_best_order *order,
                   const struct gf_datum *row)
{
    struct ranking ranking = {work, order};
    struct gf_best_slot slot;

    if (best->count >= order->limit) {
        if (best->count == 0 || !gf_best_precedes(work, order, row, best->slots[0].row))
            return;
        slot = best->slots[0];
        if (slot_fill(&slot, &ranking, row))
            gf_top_replace(top_of(best, &ranking), best->count, &slot);
    } else if (best->count < best->slots_count || slot_add(best, work)) {
        slot = best->slots[best->count];
        if (slot_fill(&slot, &ranking, row))
            gf_top_add(top_of(best, &ranking), best->count++, &slot);
    }
}

void gf_best_sort(struct gf_best *best, struct gf_work *work, const struct gf_best_order *order)
{
    struct ranking ranking = {work, order};
    struct gf_best_slot room;

    gf_top_sort(top_of(best, &ranking), best->count, &room, work);
}
