/* Searching vectors among the candidates of a match. */
#include "modules/query/nearest.h"

#include <math.h>

static bool candidates_have(const void *context, uint32_t doc)
{
    return gf_docset_has(context, doc);
}

static uint32_t candidates_from(const void *context, uint32_t doc)
{
    return gf_docset_from(context, doc);
}

static int hits_compare(const void *context, const void *a, const void *b)
{
    const struct gf_vectors_hit *first = a, *second = b;

    (void)context;
    return (first->number > second->number) - (first->number < second->number);
}

/* Returns false without memory. */
static bool distances_keep(struct gf_work *work, struct gf_rows *rows,
                           const struct gf_vectors_hits *hits)
{
    rows->size = sizeof(*hits->items);
    gf_budget_take(&work->budget, hits->count * rows->size);
    for (uint32_t i = 0; i < hits->count && gf_work_step(work, 1); i++) {
        struct gf_vectors_hit *row = gf_rows_add(rows);

        if (!row)
            return false;
        *row = hits->items[i];
    }
    return gf_rows_sort(rows, hits_compare, NULL, work->budget.pace);
}

void gf_nearest_narrow(struct gf_match *match, const struct gf_clause *clause,
                       struct gf_subset *set)
{
    const struct gf_vectors *vectors = gf_index_vectors(match->index, clause->field);
    struct gf_vectors_filter filter = {&set->docs, set->docs.count, candidates_have,
                                       candidates_from};
    struct gf_vectors_query query = clause->vector.query;
    struct gf_work *work = match->work;
    struct gf_vectors_hits hits = {0};

    query.exact |= match->is_exact;
    query.filter = gf_match_is_all(match, set) ? NULL : &filter;
    if (gf_vectors_search(vectors, &query, &work->budget, &hits) != GF_VECTORS_OK)
        GF_ASSERT(!gf_work_ok(work)); /* the parser has checked the vector */

    gf_subset_deinit(set, work);
    for (uint32_t i = 0; i < hits.count && gf_work_step(work, 1); i++)
        gf_subset_add(set, hits.items[i].number, work);
    for (uint32_t i = 0; i < match->tree->distances_count; i++)
        if (match->tree->distances[i] == clause &&
            !distances_keep(work, &match->distances[i], &hits))
            gf_budget_close(&work->budget, GF_BUDGET_NO_MEMORY);
    gf_vectors_hits_deinit(&hits, &work->budget);
}

double gf_nearest_distance(const struct gf_match *match, uint32_t index, uint32_t doc)
{
    const struct gf_rows *rows = &match->distances[index];

    for (uint64_t low = 0, high = rows->count; low < high;) {
        uint64_t middle = (low + high) / 2;
        const struct gf_vectors_hit *hit = gf_rows_at(rows, middle);

        if (hit->number == doc)
            return hit->distance;
        if (hit->number < doc)
            low = middle + 1;
        else
            high = middle;
    }
    return NAN;
}
