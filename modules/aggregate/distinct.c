/* A hash table with chains. Collisions and growth count as steps, and may pause. */
#include "modules/aggregate/distinct.h"

static struct gf_distinct_entry **bucket_of(const struct gf_distinct *set, uint64_t hash)
{
    return &set->buckets[hash & (set->buckets_count - 1)];
}

static void entry_link(struct gf_distinct *set, struct gf_distinct_entry *entry)
{
    entry->neighbor = *bucket_of(set, entry->hash);
    *bucket_of(set, entry->hash) = entry;
}

static bool set_grow(struct gf_distinct *set, struct gf_work *work)
{
    uint64_t count = set->buckets_count ? 2 * set->buckets_count : 2;
    void *buckets = gf_work_alloc(work, count, sizeof(void *));

    if (!buckets)
        return false;
    set->buckets = buckets;
    set->buckets_count = count;
    for (struct gf_distinct_entry *it = set->first; it && gf_work_step(work, 1); it = it->next)
        entry_link(set, it);
    return gf_work_ok(work);
}

struct gf_distinct_entry *gf_distinct_add(struct gf_distinct *set, struct gf_work *work,
                                          const struct gf_datum *row, uint32_t width)
{
    uint64_t hash = gf_datums_hash(work, row, width);
    struct gf_distinct_entry *entry;

    if (set->count == set->buckets_count && !set_grow(set, work))
        return NULL;
    for (entry = *bucket_of(set, hash); entry && gf_work_step(work, 1); entry = entry->neighbor) {
        if (entry->hash == hash && gf_datums_compare(work, entry->row, row, width) == 0)
            return entry;
    }
    entry = gf_work_alloc(work, 1, sizeof(*entry) + gf_datums_size(work, row, width));
    if (!entry || !gf_work_ok(work))
        return NULL;
    entry->hash = hash;
    gf_datums_copy(work, entry->row, row, width);
    entry_link(set, entry);
    *(set->last ? &set->last->next : &set->first) = entry;
    set->last = entry;
    set->count++;
    return entry;
}

/* Merge sort: takes `count` entries off the list at `rest`, and returns them as a sorted list. */
static struct gf_distinct_entry *entries_sort(struct gf_distinct_entry **rest, uint64_t count,
                                              struct gf_work *work,
                                              const struct gf_best_order *order)
{
    struct gf_distinct_entry *first = *rest, **end = &first, *halves[2];

    if (count == 1 || !gf_work_ok(work)) {
        *rest = first->next;
        first->next = NULL;
        return first;
    }
    halves[0] = entries_sort(rest, count / 2, work, order);
    halves[1] = entries_sort(rest, count - count / 2, work, order);
    while (halves[0] && halves[1] && gf_work_ok(work)) {
        bool side = gf_best_precedes(work, order, halves[1]->row, halves[0]->row);

        *end = halves[side];
        end = &halves[side]->next;
        halves[side] = *end;
    }
    *end = halves[0] ? halves[0] : halves[1];
    return first;
}

void gf_distinct_sort(struct gf_distinct *set, struct gf_work *work,
                      const struct gf_best_order *order)
{
    struct gf_distinct_entry *rest = set->first;

    if (rest)
        set->first = entries_sort(&rest, set->count, work, order);
}
