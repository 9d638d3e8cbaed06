/* Searching vectors among the candidates of a match. */
#include "modules/query/nearest.h"

#include <math.h>

#define TIES_GROWTH 32u
#define TIES_MAX 1024u  /* to seek more costs as much as a scan ... */
#define SCAN_MAX 32768u /* ... which is no harm among so many candidates */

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

static int keys_compare(const void *context, const void *a, const void *b)
{
    const uint32_t *first = a, *second = b;

    return gf_bytes_compare(gf_index_key(context, *first), gf_index_key(context, *second));
}

/* Keeps `k` hits. Of those that are as far as the last of them, the first by key stay. */
static void hits_cut(const struct gf_match *match, struct gf_vectors_hits *hits, uint32_t k)
{
    struct gf_budget *budget = &match->work->budget;
    struct gf_rows tied = {.size = sizeof(uint32_t)};
    double last = hits->items[k - 1].distance;
    uint32_t first = k - 1;

    while (first > 0 && hits->items[first - 1].distance == last && gf_budget_step(budget, 1))
        first--;
    for (uint32_t i = first;
         i < hits->count && hits->items[i].distance == last && gf_budget_step(budget, 1); i++) {
        uint32_t *doc = gf_rows_add(&tied);

        if (doc)
            *doc = hits->items[i].number;
        else
            gf_budget_close(budget, GF_BUDGET_NO_MEMORY);
    }
    if (!gf_rows_sort(&tied, keys_compare, match->index, budget->pace))
        gf_budget_close(budget, GF_BUDGET_NO_MEMORY);
    for (uint32_t i = 0; i < tied.count && gf_budget_step(budget, 1); i++)
        hits->items[first + i].number = *(const uint32_t *)gf_rows_at(&tied, i);
    gf_rows_deinit(&tied, budget->pace);
    hits->count = k;
}

/* KNN looks beyond its k, until it has all hits that are as far as the last one. */
static struct gf_vectors_hits hits_find(const struct gf_match *match,
                                        const struct gf_vectors *vectors,
                                        struct gf_vectors_query query, uint32_t candidates_count)
{
    struct gf_budget *budget = &match->work->budget;
    bool cuts = !query.is_range && query.k > 0 && query.k < candidates_count;
    struct gf_vectors_hits hits = {0};
    uint32_t k = query.k;

    for (uint32_t more = cuts;; more *= TIES_GROWTH) {
        query.k = k + more;
        if (gf_vectors_search(vectors, &query, budget, &hits) != GF_VECTORS_OK)
            GF_ASSERT(!gf_budget_is_open(budget)); /* the parser has checked the vector */
        if (!cuts || hits.count < query.k ||
            hits.items[query.k - 1].distance != hits.items[k - 1].distance ||
            (more >= TIES_MAX && candidates_count > SCAN_MAX))
            break;
        gf_vectors_hits_deinit(&hits, budget);
    }
    if (cuts && hits.count > k)
        hits_cut(match, &hits, k);
    return hits;
}

/* Hidden documents are nodes of the graph too. A narrow walk often misses a neighbour because of
 * the nodes around it, so a limited user cannot ask for a narrower one than the field has. */
static struct gf_vectors_query query_of(const struct gf_match *match,
                                        const struct gf_clause *clause)
{
    uint32_t usual = clause->field->vector.ef_runtime ?: GF_VECTORS_EF_RUNTIME_DEFAULT;
    struct gf_vectors_query query = clause->vector.query;

    query.exact |= match->is_exact;
    if (match->filter.test && query.ef_runtime < usual)
        query.ef_runtime = usual;
    return query;
}

void gf_nearest_narrow(struct gf_match *match, const struct gf_clause *clause,
                       struct gf_subset *set)
{
    const struct gf_vectors *vectors = gf_index_vectors(match->index, clause->field);
    struct gf_vectors_filter filter = {
        .context = &set->docs, .has = candidates_have, .next = candidates_from};
    struct gf_vectors_query query = query_of(match, clause);
    struct gf_work *work = match->work;
    struct gf_vectors_hits hits;

    if (clause != match->tree->nearest) /* whose candidates have passed the filter */
        gf_match_keep(match, set, match->filter);
    filter.count = set->docs.count;
    query.filter = gf_match_is_all(match, set) ? NULL : &filter;
    hits = hits_find(match, vectors, query, set->docs.count);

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
