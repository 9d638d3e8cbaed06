/* The expressions of filters. `current` is the child that is being tested, which a path calls @. */
#include "modules/jsonpath/functions.h"

/* A relation looks for one pair of values for which it holds. Only Redis allows several pairs. */
struct pairing {
    struct gf_jsonpath_run *run;
    const struct gf_jsonpath_tree *relation;
    struct gf_doc_node current;
    struct gf_doc_node left;
    uint64_t tried_count;
};

static struct gf_doc_node evaluate(struct gf_jsonpath_call *call,
                                   const struct gf_jsonpath_tree *node, struct gf_doc_node current);
static bool relation_holds(struct gf_jsonpath_run *run, const struct gf_jsonpath_tree *relation,
                           struct gf_doc_node current);

static struct gf_doc_node first_find(struct gf_jsonpath_run *run,
                                     const struct gf_jsonpath_tree *query,
                                     struct gf_doc_node current)
{
    struct gf_doc_node first = GF_JSONPATH_NOTHING;
    struct gf_jsonpath_sink sink = {.run = run, .visit = gf_jsonpath_keep_first, .context = &first};

    gf_jsonpath_select(&sink, query, current);
    return first;
}

static bool found_add(void *context, struct gf_doc_node match)
{
    struct gf_jsonpath_found *found = context;

    found->last = match;
    found->count++;
    return true;
}

static struct gf_jsonpath_found all_find(struct gf_jsonpath_run *run,
                                         const struct gf_jsonpath_tree *query,
                                         struct gf_doc_node current)
{
    struct gf_jsonpath_found found = {0};
    struct gf_jsonpath_sink sink = {.run = run, .visit = found_add, .context = &found};

    gf_jsonpath_select(&sink, query, current);
    return found;
}

static struct gf_doc_node call_evaluate(struct gf_jsonpath_call *call,
                                        const struct gf_jsonpath_tree *node,
                                        struct gf_doc_node current)
{
    struct gf_jsonpath_call operands[] = {{.run = call->run}, {.run = call->run}};
    struct gf_doc_node first;

    if (node->function->of_query)
        return node->function->of_query(call, all_find(call->run, node->first, current));
    first = evaluate(&operands[0], node->first, current);
    if (node->function->of_one)
        return node->function->of_one(call, first);
    return node->function->of_two(call, first, evaluate(&operands[1], node->first->next, current));
}

static struct gf_doc_node arithmetic_evaluate(struct gf_jsonpath_call *call,
                                              const struct gf_jsonpath_tree *node,
                                              struct gf_doc_node current)
{
    struct gf_jsonpath_call inner = {.run = call->run};
    struct gf_doc_node result = evaluate(call, node->first, current);

    for (const struct gf_jsonpath_tree *operand = node->first->next; operand;
         operand = operand->next)
        result =
            gf_jsonpath_calculate(call, result, operand->sign, evaluate(&inner, operand, current));
    return result;
}

static struct gf_doc_node compute(struct gf_jsonpath_call *call,
                                  const struct gf_jsonpath_tree *node, struct gf_doc_node current)
{
    switch (node->kind) {
    case GF_JSONPATH_LITERAL:
        return node->literal;
    case GF_JSONPATH_QUERY:
        return first_find(call->run, node, current);
    case GF_JSONPATH_CALL:
        return call_evaluate(call, node, current);
    case GF_JSONPATH_RELATION: /* as with a query, any value means true */
        return relation_holds(call->run, node, current) ? call->run->root : GF_JSONPATH_NOTHING;
    default:
        return arithmetic_evaluate(call, node, current);
    }
}

/* Computes a constant only once. Of a query, it gives the first match. */
static struct gf_doc_node evaluate(struct gf_jsonpath_call *call,
                                   const struct gf_jsonpath_tree *node, struct gf_doc_node current)
{
    if (!gf_budget_step(call->run->budget, 1))
        return GF_JSONPATH_NOTHING;
    for (size_t i = 0; node->is_cached && i < GF_JSONPATH_CACHED; i++) {
        struct gf_jsonpath_constant *constant = &call->run->constants[i];

        if (!constant->operand) {
            constant->operand = node;
            constant->call.run = call->run;
            constant->value = compute(&constant->call, node, current);
        }
        if (constant->operand == node)
            return constant->value;
    }
    return compute(call, node, current);
}

/* Visits each value of an operand, or else Nothing. Returns false if a visit did. */
static bool operand_visit(struct pairing *pairing, const struct gf_jsonpath_tree *operand,
                          gf_jsonpath_visit *visit)
{
    struct gf_jsonpath_sink sink = {.run = pairing->run, .visit = visit, .context = pairing};
    struct gf_jsonpath_call call = {.run = pairing->run};
    uint64_t tried_before = pairing->tried_count;

    if (!operand->is_plural)
        return visit(pairing, evaluate(&call, operand, pairing->current));
    return gf_jsonpath_select(&sink, operand, pairing->current) &&
           (pairing->tried_count > tried_before || visit(pairing, GF_JSONPATH_NOTHING));
}

static bool right_fails(void *context, struct gf_doc_node right)
{
    struct pairing *pairing = context;
    const struct gf_jsonpath_function *function = pairing->relation->function;
    bool holds = function->is_swapped ? function->holds(pairing->run, right, pairing->left)
                                      : function->holds(pairing->run, pairing->left, right);

    pairing->tried_count++;
    return holds == function->is_negated;
}

static bool left_fails(void *context, struct gf_doc_node left)
{
    struct pairing *pairing = context;

    pairing->left = left;
    return operand_visit(pairing, pairing->relation->first->next, right_fails);
}

static bool relation_holds(struct gf_jsonpath_run *run, const struct gf_jsonpath_tree *relation,
                           struct gf_doc_node current)
{
    struct pairing pairing = {.run = run, .relation = relation, .current = current};

    return !operand_visit(&pairing, relation->first, left_fails);
}

static bool any_operand_is(struct gf_jsonpath_run *run, const struct gf_jsonpath_tree *test,
                           struct gf_doc_node current, bool wanted)
{
    for (const struct gf_jsonpath_tree *operand = test->first; operand; operand = operand->next)
        if (gf_jsonpath_test(run, operand, current) == wanted)
            return true;
    return false;
}

bool gf_jsonpath_test(struct gf_jsonpath_run *run, const struct gf_jsonpath_tree *test,
                      struct gf_doc_node current)
{
    if (!gf_budget_step(run->budget, 1))
        return false;
    if (test->kind == GF_JSONPATH_QUERY || test->is_cached)
        return evaluate(&(struct gf_jsonpath_call){.run = run}, test, current).body != NULL;
    switch (test->kind) {
    case GF_JSONPATH_NOT:
        return !gf_jsonpath_test(run, test->first, current);
    case GF_JSONPATH_AND:
        return !any_operand_is(run, test, current, false);
    case GF_JSONPATH_OR:
        return any_operand_is(run, test, current, true);
    default:
        return relation_holds(run, test, current);
    }
}
