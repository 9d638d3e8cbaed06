/* A set of documents during a match: a view of another set, until it has to change.
 *
 * So a query for one tag copies nothing. A zeroed subset is empty. After the work has failed, a
 * subset is wrong but can be freed.
 */
#pragma once

#include "modules/index/docset.h"
#include "modules/query/work.h"

struct gf_subset {
    struct gf_docset docs;
    size_t taken; /* bytes from the budget */
    bool is_view; /* `docs` is borrowed */
};

static inline struct gf_subset gf_subset_view(const struct gf_docset *docs)
{
    return (struct gf_subset){.docs = *docs, .is_view = true};
}

/* gf_subset_deinit - the set is empty afterwards. */
void gf_subset_deinit(struct gf_subset *set, struct gf_work *work);

/* gf_subset_own - turns a view into a copy, and counts the memory that the set has now. */
void gf_subset_own(struct gf_subset *set, struct gf_work *work);

/* gf_subset_add - to a set that is no view. */
void gf_subset_add(struct gf_subset *set, uint32_t doc, struct gf_work *work);

/* These take `other` over. If it is a view, `set` may become that view. */
void gf_subset_replace(struct gf_subset *set, struct gf_subset other, struct gf_work *work);
void gf_subset_unite(struct gf_subset *set, struct gf_subset other, struct gf_work *work);
void gf_subset_intersect(struct gf_subset *set, struct gf_subset other, struct gf_work *work);
void gf_subset_subtract(struct gf_subset *set, struct gf_subset other, struct gf_work *work);
