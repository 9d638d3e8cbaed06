/* FT.EXPLAIN: the tree of a query as text, a clause on each line. The parts answer nothing. */
#include "core/text.h"
#include "modules/search/find.h"
#include "protocol/reply_budget.h"

static void bytes_add(struct gf_find *find, struct gf_bytes bytes)
{
    gf_work_append(find->plan.work, &find->explanation, bytes);
}

static void text_add(struct gf_find *find, const char *text)
{
    bytes_add(find, gf_bytes_of(text));
}

static void number_add(struct gf_find *find, const char *before, double number)
{
    char text[GF_DOUBLE_TEXT_MAX];

    text_add(find, before);
    bytes_add(find, (struct gf_bytes){text, gf_double_format(text, number)});
}

static void fields_add(struct gf_find *find, const struct gf_clause *clause)
{
    const struct gf_schema *schema = find->plan.request.schema;
    const char *before = " @";

    for (uint32_t i = 0; i < schema->fields_count && gf_work_step(find->plan.work, 1); i++) {
        const struct gf_field *field = &schema->fields[i];

        if (field == clause->field ||
            (clause->kind == GF_CLAUSE_TERM && gf_text_fields_has(clause->term.texts, field))) {
            text_add(find, before);
            bytes_add(find, field->name);
            before = "|";
        }
    }
}

static void term_add(struct gf_find *find, const struct gf_clause *clause)
{
    static const char *const matches[] = {
        [GF_TERM_PREFIX] = " prefix ", [GF_TERM_SUFFIX] = " suffix ",
        [GF_TERM_INFIX] = " infix ",   [GF_TERM_WILDCARD] = " wildcard ",
        [GF_TERM_FUZZY] = " fuzzy ",
    };
    struct gf_bytes text = clause->term.pattern.text;

    text_add(find, clause->term.is_pattern ? matches[clause->term.pattern.match] : " ");
    if (gf_clause_has_mark(clause)) {
        text_add(find, "+");
        text = gf_text_skip(text, 1);
    }
    bytes_add(find, text);
}

static void arguments_add(struct gf_find *find, const struct gf_clause *clause)
{
    if (clause->kind == GF_CLAUSE_TERM) {
        term_add(find, clause);
    } else if (clause->kind == GF_CLAUSE_RANGE) {
        number_add(find, clause->range.excludes_min ? " > " : " >= ", clause->range.min);
        number_add(find, clause->range.excludes_max ? " < " : " <= ", clause->range.max);
    } else if (clause->kind == GF_CLAUSE_AREA) {
        number_add(find, " ", clause->area.center.lon);
        number_add(find, ",", clause->area.center.lat);
        number_add(find, " metres ", clause->area.radius);
    } else if (clause->kind == GF_CLAUSE_VECTOR && clause->vector.query.is_range) {
        number_add(find, " radius ", clause->vector.query.radius);
    } else if (clause->kind == GF_CLAUSE_VECTOR) {
        number_add(find, " nearest ", clause->vector.query.k);
    } else if (clause->kind == GF_CLAUSE_AND) {
        if (clause->all_of.proximity.slop != GF_SLOP_ANY)
            number_add(find, " slop ", clause->all_of.proximity.slop);
        text_add(find, clause->all_of.proximity.in_order ? " inorder" : "");
    }
    if (clause->weight != 1)
        number_add(find, " weight ", clause->weight);
}

static void clauses_add(struct gf_find *find, const struct gf_clause *clause, uint32_t depth)
{
    static const char *const kinds[] = {
        [GF_CLAUSE_IGNORED] = "EMPTY",     [GF_CLAUSE_NOTHING] = "EMPTY",
        [GF_CLAUSE_ALL] = "ALL",           [GF_CLAUSE_TERM] = "TERM",
        [GF_CLAUSE_RANGE] = "NUMERIC",     [GF_CLAUSE_AREA] = "GEO",
        [GF_CLAUSE_MISSING] = "ISMISSING", [GF_CLAUSE_VECTOR] = "VECTOR",
        [GF_CLAUSE_AND] = "INTERSECT",     [GF_CLAUSE_OR] = "UNION",
        [GF_CLAUSE_NOT] = "NOT",           [GF_CLAUSE_OPTIONAL] = "OPTIONAL",
    };

    for (; clause && gf_work_step(find->plan.work, 1 + depth); clause = clause->next) {
        for (uint32_t i = 0; i < depth; i++)
            text_add(find, "  ");
        text_add(find, kinds[clause->kind]);
        fields_add(find, clause);
        arguments_add(find, clause);
        text_add(find, "\n");
        clauses_add(find, clause->first, depth + 1);
    }
}

static bool explain_answer(struct gf_search_plan *plan, struct gf_search_host *host,
                           struct gf_bytes question, struct gf_buf *answer)
{
    (void)host;
    (void)question;
    (void)answer;
    return gf_work_ok(plan->work);
}

static enum gf_search_next explain_merge(struct gf_search_plan *plan,
                                         const struct gf_bytes *answers, struct gf_buf *question)
{
    struct gf_find *find = (struct gf_find *)plan;
    const struct gf_query_tree *tree = &find->selection->tree;

    (void)answers;
    (void)question;
    clauses_add(find, tree->nearest, 0);
    clauses_add(find, tree->root, tree->nearest ? 1 : 0);
    return gf_work_ok(plan->work) ? GF_SEARCH_REPLY : GF_SEARCH_FAILED;
}

static void explain_reply(struct gf_search_plan *plan, struct gf_reply *reply)
{
    const struct gf_find *find = (const struct gf_find *)plan;

    gf_reply_bulk_paced(reply, gf_buf_bytes(&find->explanation), plan->work->budget.pace);
}

const struct gf_search_engine gf_explain_engine = {
    .parse = gf_find_parse,
    .answer = explain_answer,
    .merge = explain_merge,
    .reply = explain_reply,
    .destroy = gf_find_destroy,
};
