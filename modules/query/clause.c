/* Building the tree of a query. */
#include "modules/query/clause.h"

#include <math.h>

#include "core/text.h"

#define VECTOR_ERROR "Error parsing vector similarity query: query vector "

bool gf_query_param(const struct gf_query_tree *tree, struct gf_bytes name,
                    struct gf_bytes *ret_value)
{
    const struct gf_query_options *options = &tree->options;

    for (uint32_t i = 0; i < options->params_count; i += 2) {
        if (!gf_work_step(tree->work, 1 + name.size / GF_PACE_STEP_SIZE))
            break;
        if (gf_bytes_equal(options->params[i], name)) {
            *ret_value = options->params[i + 1];
            return true;
        }
    }
    return false;
}

struct gf_clause *gf_clause_create(struct gf_query_tree *tree, enum gf_clause_kind kind)
{
    struct gf_clause *clause = gf_work_alloc(tree->work, 1, sizeof(*clause));

    if (!clause || !gf_work_step(tree->work, 2))
        return NULL;
    clause->kind = kind;
    clause->number = tree->clauses_count++;
    clause->weight = 1;
    if (kind == GF_CLAUSE_AND)
        clause->all_of.proximity = tree->options.proximity;
    return clause;
}

struct gf_clause *gf_clause_on(struct gf_query_tree *tree, enum gf_clause_kind kind,
                               const struct gf_field *field)
{
    bool is_indexed = field && !(field->flags & GF_FIELD_NOINDEX);
    struct gf_clause *clause = gf_clause_create(tree, is_indexed ? kind : GF_CLAUSE_NOTHING);

    if (clause)
        clause->field = field;
    return clause;
}

struct gf_clause *gf_clause_wrap(struct gf_query_tree *tree, enum gf_clause_kind kind,
                                 struct gf_clause *child)
{
    struct gf_clause *clause;

    if (!child || child->kind == GF_CLAUSE_IGNORED)
        return child;
    clause = gf_clause_create(tree, kind);
    if (clause)
        clause->first = clause->last = child;
    return clause;
}

struct gf_clause *gf_clause_join(struct gf_query_tree *tree, enum gf_clause_kind kind,
                                 struct gf_clause *left, struct gf_clause *right)
{
    if (!left || !right)
        return NULL;
    if (left->kind == GF_CLAUSE_IGNORED)
        return right;
    if (right->kind == GF_CLAUSE_IGNORED)
        return left;
    if (left->kind != kind || left->weight != 1 || left->all_of.is_closed)
        left = gf_clause_wrap(tree, kind, left);
    if (left) {
        left->last->next = right;
        left->last = right;
    }
    return left;
}

static bool bound_parse(struct gf_bytes word, double *ret_number, bool *ret_is_excluded)
{
    *ret_is_excluded = gf_text_take(&word, "(");
    return gf_bytes_parse_double(word, ret_number);
}

struct gf_clause *gf_clause_range(struct gf_query_tree *tree, const struct gf_field *field,
                                  const struct gf_bytes words[2])
{
    struct gf_number_range range = {0};
    struct gf_clause *clause;

    if (!bound_parse(words[0], &range.min, &range.excludes_min))
        gf_work_fail(tree->work, "Syntax error: Bad lower range: %.*s", GF_WORK_QUOTE(words[0]));
    if (!bound_parse(words[1], &range.max, &range.excludes_max))
        gf_work_fail(tree->work, "Syntax error: Bad upper range: %.*s", GF_WORK_QUOTE(words[1]));
    clause = gf_clause_on(tree, GF_CLAUSE_RANGE, field);
    if (clause)
        clause->range = range;
    return clause;
}

struct gf_clause *gf_clause_area(struct gf_query_tree *tree, const struct gf_field *field,
                                 const struct gf_bytes words[4])
{
    double unit = gf_geo_unit_metres(words[3]);
    struct gf_geo_area area = {0};
    struct gf_clause *clause;

    if (!gf_bytes_parse_double(words[0], &area.center.lon) ||
        !gf_bytes_parse_double(words[1], &area.center.lat) || !gf_geo_is_valid(area.center))
        gf_work_fail(tree->work, "Invalid GeoFilter lat/lon");
    if (unit == 0)
        gf_work_fail(tree->work, "Invalid GeoFilter unit");
    if (!gf_bytes_parse_double(words[2], &area.radius) || area.radius <= 0 ||
        !isfinite(area.radius * unit))
        gf_work_fail(tree->work, "Invalid GeoFilter radius");
    area.radius *= unit;
    clause = gf_clause_on(tree, GF_CLAUSE_AREA, field);
    if (clause)
        clause->area = area;
    return clause;
}

/* Not left to the search: whether that runs would tell of keys that the user may not read. */
static void vector_check(struct gf_work *work, const struct gf_vector_space *space,
                         struct gf_bytes vector)
{
    if (vector.size != gf_vector_size(space))
        gf_work_fail(work,
                     VECTOR_ERROR "blob size (%zu) does not match index's expected size (%zu).",
                     vector.size, gf_vector_size(space));
    else if (!gf_vector_is_finite(space, vector.data))
        gf_work_fail(work, VECTOR_ERROR "has an element that is not finite");
}

struct gf_clause *gf_clause_vector(struct gf_query_tree *tree, const struct gf_field *field,
                                   struct gf_vectors_query query)
{
    struct gf_clause *clause = gf_clause_create(tree, GF_CLAUSE_VECTOR);

    if (!clause)
        return NULL;
    vector_check(tree->work, &field->vector.space, query.vector);
    clause->field = field;
    clause->vector.query = query;
    return clause;
}
