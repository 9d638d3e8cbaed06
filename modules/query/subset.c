/* Sets of documents that are copied when they change. */
#include "modules/query/subset.h"

void gf_subset_deinit(struct gf_subset *set, struct gf_work *work)
{
    if (!set->is_view)
        gf_docset_deinit(&set->docs);
    gf_budget_give(&work->budget, set->taken);
    *set = (struct gf_subset){0};
}

static void subset_detach(struct gf_subset *set, struct gf_work *work)
{
    struct gf_docset viewed = set->docs;

    if (!set->is_view)
        return;
    *set = (struct gf_subset){0};
    gf_docset_unite(&set->docs, &viewed, &work->budget);
}

void gf_subset_own(struct gf_subset *set, struct gf_work *work)
{
    size_t size;

    subset_detach(set, work);
    size = gf_docset_memory(&set->docs);
    gf_budget_give(&work->budget, set->taken);
    set->taken = gf_budget_take(&work->budget, size) ? size : 0;
}

void gf_subset_add(struct gf_subset *set, uint32_t doc, struct gf_work *work)
{
    GF_ASSERT(!set->is_view);
    if (!gf_docset_add(&set->docs, doc))
        gf_budget_close(&work->budget, GF_BUDGET_NO_MEMORY);
}

void gf_subset_replace(struct gf_subset *set, struct gf_subset other, struct gf_work *work)
{
    gf_subset_deinit(set, work);
    *set = other;
}

void gf_subset_unite(struct gf_subset *set, struct gf_subset other, struct gf_work *work)
{
    if (set->docs.count == 0) {
        gf_subset_replace(set, other, work);
        return;
    }
    if (other.docs.count > 0) {
        subset_detach(set, work);
        gf_docset_unite(&set->docs, &other.docs, &work->budget);
    }
    gf_subset_deinit(&other, work);
}

void gf_subset_intersect(struct gf_subset *set, struct gf_subset other, struct gf_work *work)
{
    if (set->is_view && (!other.is_view || other.docs.count < set->docs.count)) {
        struct gf_subset view = *set;

        *set = other;
        other = view;
    }
    subset_detach(set, work);
    gf_docset_intersect(&set->docs, &other.docs, &work->budget);
    gf_subset_deinit(&other, work);
}

void gf_subset_subtract(struct gf_subset *set, struct gf_subset other, struct gf_work *work)
{
    if (other.docs.count > 0) {
        subset_detach(set, work);
        gf_docset_subtract(&set->docs, &other.docs, &work->budget);
    }
    gf_subset_deinit(&other, work);
}
