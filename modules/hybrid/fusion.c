/* The scores of the candidates. See fusion.h. */
#include "modules/hybrid/fusion.h"

#include <math.h>

/* From 0 to 1, and higher is nearer. An inner product is in that range for unit vectors. */
static double similarity_of(enum gf_vector_metric metric, double distance)
{
    return metric == GF_VECTOR_L2 ? 1 / (1 + distance) : 1 - distance / 2;
}

static double score_of(const struct gf_hybrid_plan *plan, const struct gf_page *page,
                       const struct gf_page_row *row)
{
    double best = page->rows[0].score;

    if (plan->phase == GF_HYBRID_VECTOR)
        return similarity_of(plan->vector_field->vector.space.metric, row->distances[0]);
    return plan->normalizes_text && best > 0 ? row->score / best : row->score;
}

/* Returns the row's candidate, new or not; or NULL if the work has failed. */
static struct gf_hybrid_candidate *candidate_add(struct gf_hybrid_plan *plan,
                                                 const struct gf_page_row *row)
{
    struct gf_work *work = plan->base.work;
    struct gf_datum key = gf_datum_of_text(work, row->key);
    struct gf_distinct_entry *entry = gf_distinct_add(&plan->candidates, work, &key, 1);
    struct gf_hybrid_candidate *candidate;

    if (!entry)
        return NULL;
    if (entry->state)
        return entry->state;
    candidate = entry->state = gf_work_alloc(work, 1, sizeof(*candidate));
    if (candidate)
        *candidate = (struct gf_hybrid_candidate){.part = row->part, .scores = {NAN, NAN}};
    return candidate;
}

void gf_fusion_add(struct gf_hybrid_plan *plan)
{
    const struct gf_hybrid_ranking *ranking = &plan->rankings[plan->phase];
    const struct gf_page *page = &ranking->find->page;

    for (uint64_t i = 0; i < page->count && gf_work_step(plan->base.work, 1); i++) {
        struct gf_hybrid_candidate *candidate = candidate_add(plan, &page->rows[i]);
        double score = score_of(plan, page, &page->rows[i]);

        if (!candidate)
            return;
        candidate->scores[plan->phase] = score;
        candidate->fused_score +=
            plan->is_linear ? ranking->weight * score : 1 / (plan->constant + (double)(i + 1));
    }
}

void gf_fusion_rank(struct gf_hybrid_plan *plan, uint64_t count)
{
    const struct gf_distinct *all = &plan->candidates;
    struct gf_work *work = plan->base.work;

    plan->fused = gf_page_of(work, GF_PAGE_DESCENDING, count < all->count ? count : all->count);
    for (struct gf_distinct_entry *it = all->first; it && gf_work_step(work, 1); it = it->next) {
        const struct gf_hybrid_candidate *candidate = it->state;
        struct gf_page_row row = {.number = candidate->fused_score,
                                  .key = gf_datum_text(it->row[0]),
                                  .part = candidate->part};

        gf_page_offer(&plan->fused, &row);
    }
    gf_page_sort(&plan->fused);
}

struct gf_hybrid_candidate *gf_fusion_find(struct gf_hybrid_plan *plan, struct gf_datum key)
{
    struct gf_distinct_entry *entry = gf_distinct_add(&plan->candidates, plan->base.work, &key, 1);

    return entry ? entry->state : NULL;
}
