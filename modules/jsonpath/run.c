/* Segments and selectors. Each selected value goes through all later segments at once, so no list
 * of values is built. Each function returns whether the query goes on. */
#include "modules/jsonpath/run.h"

#include "modules/document/output.h"
#include "modules/document/tables.h"

/* One query descends no deeper than the document. Those in its filters may start at the root. */
#define DEPTH_MAX (GF_DOC_DEPTH_MAX + 64)

/* The elements of a slice, in ascending order. */
struct stride {
    struct gf_doc_walk walk;
    int64_t left;     /* elements */
    int64_t skipped;  /* before the next one */
    int64_t distance; /* between two of them */
};

static bool segment_run(const struct gf_jsonpath_sink *to, const struct gf_jsonpath_tree *segment,
                        struct gf_doc_node node);

bool gf_jsonpath_keep_first(void *context, struct gf_doc_node match)
{
    *(struct gf_doc_node *)context = match;
    return false;
}

bool gf_jsonpath_element(struct gf_doc_node array, int64_t index, struct gf_budget *budget,
                         struct gf_doc_node *ret_node)
{
    if (array.kind != GF_DOC_ARRAY)
        return false;
    if (index < 0)
        index += gf_doc_count(array);
    return index >= 0 && gf_doc_element(array, (uint64_t)index, budget, ret_node);
}

/* RFC 9535, 2.3.4.2.2. `lowest` is -1 for a slice that runs backwards, and else 0. */
static int64_t bound_clamp(int64_t bound, int64_t omitted, int64_t count, int64_t lowest)
{
    int64_t index = bound == GF_JSONPATH_OMITTED ? omitted : bound < 0 ? bound + count : bound;

    return index < lowest ? lowest : index > count + lowest ? count + lowest : index;
}

static struct stride stride_of(const struct gf_jsonpath_slice *slice, struct gf_doc_node array)
{
    bool is_forward = slice->step > 0;
    int64_t count = gf_doc_count(array);
    int64_t start = bound_clamp(slice->start, is_forward ? 0 : count, count, is_forward ? 0 : -1);
    int64_t end = bound_clamp(slice->end, is_forward ? count : -1, count, is_forward ? 0 : -1);
    int64_t distance = is_forward ? slice->step : -slice->step;
    int64_t left = ((is_forward ? end - start : start - end) + distance - 1) / distance;

    return (struct stride){
        .walk = gf_doc_walk_of(array),
        .left = left,
        .skipped = is_forward ? start : start - (left - 1) * distance,
        .distance = distance,
    };
}

static bool stride_next(struct stride *stride, struct gf_budget *budget)
{
    if (stride->left-- <= 0 || !gf_doc_skip(&stride->walk, (uint64_t)stride->skipped, budget))
        return false;
    stride->skipped = stride->distance - 1;
    return gf_budget_step(budget, 1) && gf_doc_next(&stride->walk);
}

/* An array can only be walked forwards, so the elements are noted first. */
static bool backwards_run(const struct gf_jsonpath_sink *to, struct stride *stride,
                          const struct gf_jsonpath_tree *next)
{
    struct gf_doc_output noted = {.budget = to->run->budget, .is_scratch = true};
    struct gf_doc_node *nodes = gf_doc_output_extend(&noted, (size_t)stride->left * sizeof(*nodes));
    size_t count = 0;
    bool goes_on = nodes != NULL;

    while (goes_on && stride_next(stride, noted.budget))
        nodes[count++] = stride->walk.node;
    while (goes_on && count > 0)
        goes_on = segment_run(to, next, nodes[--count]);
    gf_doc_output_deinit(&noted);
    return goes_on;
}

static bool slice_run(const struct gf_jsonpath_sink *to, const struct gf_jsonpath_slice *slice,
                      const struct gf_jsonpath_tree *next, struct gf_doc_node node)
{
    struct stride stride;

    if (node.kind != GF_DOC_ARRAY || slice->step == 0)
        return true;
    stride = stride_of(slice, node);
    if (slice->step < 0 && stride.left > 1)
        return backwards_run(to, &stride, next);
    while (stride_next(&stride, to->run->budget))
        if (!segment_run(to, next, stride.walk.node))
            return false;
    return true;
}

/* All children; or those that pass `test`. */
static bool children_run(const struct gf_jsonpath_sink *to, const struct gf_jsonpath_tree *test,
                         const struct gf_jsonpath_tree *next, struct gf_doc_node node)
{
    struct gf_doc_walk walk = gf_doc_walk_of(node);

    while (gf_budget_is_open(to->run->budget) && gf_doc_next(&walk))
        if ((!test || gf_jsonpath_test(to->run, test, walk.node)) &&
            !segment_run(to, next, walk.node))
            return false;
    return true;
}

static bool selector_run(const struct gf_jsonpath_sink *to, const struct gf_jsonpath_tree *selector,
                         const struct gf_jsonpath_tree *next, struct gf_doc_node node)
{
    struct gf_budget *budget = to->run->budget;

    switch (selector->kind) {
    case GF_JSONPATH_NAME:
        return !gf_doc_tables_member(to->run->tables, node, gf_doc_string(selector->literal),
                                     budget, &node) ||
               segment_run(to, next, node);
    case GF_JSONPATH_INDEX:
        return !gf_jsonpath_element(node, selector->index, budget, &node) ||
               segment_run(to, next, node);
    case GF_JSONPATH_SLICE:
        return slice_run(to, &selector->slice, next, node);
    default:
        return children_run(to, selector->first, next, node);
    }
}

static bool segment_run(const struct gf_jsonpath_sink *to, const struct gf_jsonpath_tree *segment,
                        struct gf_doc_node node)
{
    struct gf_jsonpath_run *run = to->run;
    bool goes_on = true;

    if (!gf_budget_step(run->budget, 1))
        return false;
    if (segment == to->end)
        return to->visit(to->context, node);
    if (!gf_doc_is_container(node))
        return true;
    if (run->depth == DEPTH_MAX)
        return gf_budget_close(run->budget, GF_BUDGET_NO_STEPS);

    run->depth++;
    for (const struct gf_jsonpath_tree *selector = segment->first; selector && goes_on;
         selector = selector->next)
        goes_on = selector_run(to, selector, segment->next, node) && gf_budget_step(run->budget, 1);
    if (goes_on && segment->kind == GF_JSONPATH_DESCENDANTS)
        goes_on = children_run(to, NULL, segment, node);
    run->depth--;
    return goes_on;
}

bool gf_jsonpath_select(const struct gf_jsonpath_sink *to, const struct gf_jsonpath_tree *query,
                        struct gf_doc_node current)
{
    return segment_run(to, query->first, query->is_absolute ? to->run->root : current);
}
