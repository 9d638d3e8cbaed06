/* From the options of FT.HYBRID to two plans of FT.SEARCH and one of FT.AGGREGATE. */
#include "modules/hybrid/plan.h"

#include <ctype.h>

#include "core/text.h"

static bool is_printable(struct gf_work *work, struct gf_bytes word)
{
    for (size_t i = 0; i < word.size && gf_work_step(work, 1); i++)
        if (!isprint((uint8_t)word.data[i]))
            return false;
    return true;
}

/* The word is "$name" or the vector itself. One vector in 256 also begins with a dollar sign. */
static struct gf_bytes vector_of(const struct gf_hybrid_plan *plan, struct gf_bytes word)
{
    struct gf_bytes name = word;

    if (gf_text_take(&name, "$") && !gf_selection_param(plan->tail.selection, name, &word) &&
        is_printable(plan->base.work, name))
        gf_work_fail(plan->base.work, "No such parameter `%.*s`", GF_WORK_QUOTE(name));
    return word;
}

/* RANGE takes the place of KNN, too: only its nearest `window` documents count. */
static void nearest_add(const struct gf_hybrid_plan *plan, struct gf_query_tree *tree)
{
    struct gf_vectors_query query = plan->vector_query;

    query.vector = vector_of(plan, query.vector);
    if (query.is_range || query.k > plan->window)
        query.k = plan->window;
    tree->nearest = gf_clause_vector(tree, plan->vector_field, query);
    tree->distances[tree->distances_count++] = tree->nearest;
}

/* Clients repeat their filter in SEARCH. As in Redis, its tags add nothing to the score. */
static void tags_mute(struct gf_work *work, struct gf_clause *clause)
{
    for (; clause && gf_work_step(work, 1); clause = clause->next) {
        if (clause->kind == GF_CLAUSE_TERM && clause->field && clause->field->type == GF_FIELD_TAG)
            clause->weight = 0;
        tags_mute(work, clause->first);
    }
}

static bool ranking_bind(struct gf_hybrid_plan *plan, enum gf_hybrid_phase phase)
{
    struct gf_hybrid_ranking *ranking = &plan->rankings[phase];
    struct gf_query_tree *tree = &ranking->selection->tree;

    tree->options = plan->tail.selection->tree.options;
    if (!gf_selection_compile(ranking->selection, phase == GF_HYBRID_TEXT))
        return false;
    if (tree->distances_count > 0)
        return gf_work_fail(tree->work, "Vector expressions are not allowed in FT.HYBRID %s",
                            phase == GF_HYBRID_TEXT ? "SEARCH" : "VSIM FILTER");
    if (phase == GF_HYBRID_VECTOR)
        nearest_add(plan, tree);
    else
        tags_mute(tree->work, tree->root);
    ranking->find = gf_find_ranking(ranking->selection, plan->window);
    return gf_work_ok(tree->work);
}

/* A candidate may change before it is loaded. It must then still match one of the two queries. */
static bool tail_bind(struct gf_hybrid_plan *plan)
{
    struct gf_aggregate_plan *tail = &plan->tail;
    struct gf_query_tree *tree = &tail->selection->tree;
    struct gf_clause *roots[GF_HYBRID_RANKINGS];

    for (uint32_t i = 0; i < GF_HYBRID_RANKINGS; i++) {
        if (!gf_query_parse(tree, plan->rankings[i].selection->query))
            return false;
        roots[i] = tree->root;
    }
    tree->root = gf_clause_join(tree, GF_CLAUSE_OR, roots[GF_HYBRID_TEXT], roots[GF_HYBRID_VECTOR]);
    tail->content = (struct gf_content){
        .plan = &tail->base, .selection = tail->selection, .dialect = tree->options.dialect};
    tail->given = plan->given;
    tail->given_count = GF_HYBRID_GIVEN_COUNT;
    return gf_aggregate_bind(tail);
}

bool gf_hybrid_bind(struct gf_hybrid_plan *plan)
{
    struct gf_query_options *options = &plan->tail.selection->tree.options;

    if (options->dialect == 1)
        options->dialect = 2; /* the first one with parameters */
    return ranking_bind(plan, GF_HYBRID_TEXT) && ranking_bind(plan, GF_HYBRID_VECTOR) &&
           tail_bind(plan);
}
