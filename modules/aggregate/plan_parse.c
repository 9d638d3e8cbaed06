/* The clauses of FT.AGGREGATE. Names and expressions stay words until plan_bind.c reads them. */
#include "modules/aggregate/plan.h"

#define SORTED_ROWS 10   /* of a SORTBY without MAX or LIMIT */
#define CURSOR_ROWS 1000 /* of a portion without COUNT */
#define TOO_FEW "Expected an argument, but none provided"

struct parser {
    struct gf_aggregate_plan *plan;
    struct gf_work *work;
    struct gf_args args;
    const char *clause; /* for errors */
};

/* ---- words ----------------------------------------------------------------------------------- */

void gf_aggregate_refuse(struct gf_work *work, const char *clause, const char *reason)
{
    gf_work_fail(work, "Bad arguments for %s: %s", clause, reason);
}

static bool clause_is(struct parser *parser, const char *name)
{
    parser->clause = name;
    return gf_args_skip_if(&parser->args, name);
}

static struct gf_bytes word_next(struct parser *parser)
{
    if (gf_args_left(&parser->args) == 0)
        gf_aggregate_refuse(parser->work, parser->clause, TOO_FEW);
    return gf_args_next(&parser->args);
}

static uint64_t number_next(struct parser *parser, int64_t min)
{
    struct gf_bytes word = word_next(parser);
    struct gf_args one = {.words = &word, .count = 1};
    int64_t number = gf_selection_next_integer(&one);

    if (one.error != GF_MSG_NONE)
        gf_aggregate_refuse(parser->work, parser->clause,
                            "Could not convert argument to expected type");
    else if (number < min)
        gf_aggregate_refuse(parser->work, parser->clause, "Value is outside acceptable bounds");
    return (uint64_t)number;
}

static struct gf_args words_next(struct parser *parser, uint64_t count)
{
    struct gf_args words = {.words = parser->args.words + parser->args.index};

    if (count > gf_args_left(&parser->args))
        gf_aggregate_refuse(parser->work, parser->clause, TOO_FEW);
    else
        words.count = (uint32_t)count;
    parser->args.index += words.count;
    return words;
}

/* Empty if there is no AS. */
static struct gf_bytes alias_next(struct parser *parser)
{
    return clause_is(parser, "AS") ? word_next(parser) : GF_BYTES("");
}

/* ---- stages ---------------------------------------------------------------------------------- */

static struct gf_stage *stage_add(struct parser *parser, enum gf_stage_kind kind,
                                  uint64_t words_count)
{
    struct gf_aggregate_plan *plan = parser->plan;
    struct gf_args words = words_next(parser, words_count);
    struct gf_stage *stage = gf_work_alloc(parser->work, 1, sizeof(*stage));

    if (!stage)
        return NULL;
    *stage = (struct gf_stage){.kind = kind, .words = words, .order.limit = SORTED_ROWS};
    *(plan->last_stage ? &plan->last_stage->next : &plan->stages) = stage;
    plan->last_stage = stage;
    return stage;
}

static void load_parse(struct parser *parser)
{
    if (gf_args_skip_if(&parser->args, "*"))
        stage_add(parser, GF_STAGE_LOAD_ALL, 0);
    else
        stage_add(parser, GF_STAGE_LOAD, number_next(parser, 0));
}

static void apply_parse(struct parser *parser)
{
    struct gf_stage *stage = stage_add(parser, GF_STAGE_APPLY, 1);

    if (stage)
        stage->alias = alias_next(parser);
}

static void reduce_parse(struct parser *parser, struct gf_grouping *grouping)
{
    struct gf_bytes name = word_next(parser);
    struct gf_reduce_clause clause = {.reducer.type = gf_reducer_type_find(name)};

    if (!clause.reducer.type) {
        gf_work_fail(parser->work, "No such reducer: %.*s", GF_WORK_QUOTE(name));
        return;
    }
    parser->clause = clause.reducer.type->name;
    clause.words = words_next(parser, number_next(parser, 0));
    clause.alias = alias_next(parser);
    clause.state_offset = grouping->state_size;
    grouping->state_size += clause.reducer.type->state->size;
    grouping->clauses =
        gf_work_grow(parser->work, grouping->clauses, grouping->clauses_count, sizeof(clause));
    if (grouping->clauses)
        grouping->clauses[grouping->clauses_count++] = clause;
}

static void group_parse(struct parser *parser)
{
    struct gf_stage *stage = stage_add(parser, GF_STAGE_GROUP, number_next(parser, 0));

    parser->plan->page = NULL;
    while (stage && gf_work_step(parser->work, 1) && clause_is(parser, "REDUCE"))
        reduce_parse(parser, &stage->grouping);
}

/* As in Redis, SORTBY and LIMIT between two GROUPBYs are one stage, in the place of the first. */
static struct gf_stage *page_stage(struct parser *parser)
{
    if (!parser->plan->page)
        parser->plan->page = stage_add(parser, GF_STAGE_LIMIT, 0);
    return parser->plan->page;
}

static void limit_parse(struct parser *parser)
{
    struct gf_stage *stage = page_stage(parser);

    if (!stage)
        return;
    stage->offset = number_next(parser, 0);
    stage->order.limit = stage->offset + number_next(parser, 0);
    parser->plan->counts |= stage->order.limit == stage->offset;
}

static void sort_parse(struct parser *parser)
{
    struct gf_stage *stage = page_stage(parser);
    uint64_t max;

    if (!stage)
        return;
    if (stage->kind == GF_STAGE_SORT)
        gf_work_fail(parser->work, "Multiple SORTBY steps are not allowed. Sort multiple fields in "
                                   "a single step");
    stage->words = words_next(parser, number_next(parser, 0));
    /* node-redis counts MAX and its number among the properties. */
    if (stage->words.count > 2 && gf_bytes_is(stage->words.words[stage->words.count - 2], "MAX")) {
        stage->words.count -= 2;
        parser->args.index -= 2;
    }
    if (stage->words.count > 0)
        stage->kind = GF_STAGE_SORT;
    if (clause_is(parser, "MAX") && (max = number_next(parser, 0)) > 0)
        stage->order.limit = stage->offset + max;
}

/* ---- the command ----------------------------------------------------------------------------- */

static void cursor_parse(struct parser *parser)
{
    struct gf_aggregate_cursor *cursor = &parser->plan->cursor;

    *cursor = (struct gf_aggregate_cursor){.is_wanted = true, .count = CURSOR_ROWS};
    while (gf_work_step(parser->work, 1)) {
        if (clause_is(parser, "COUNT"))
            cursor->count = number_next(parser, 1);
        else if (clause_is(parser, "MAXIDLE"))
            cursor->idle_max_ms = number_next(parser, 1);
        else
            return;
    }
}

static bool clause_parse(struct parser *parser)
{
    if (clause_is(parser, "LOAD"))
        load_parse(parser);
    else if (clause_is(parser, "APPLY"))
        apply_parse(parser);
    else if (clause_is(parser, "FILTER"))
        stage_add(parser, GF_STAGE_FILTER, 1);
    else if (clause_is(parser, "GROUPBY"))
        group_parse(parser);
    else if (clause_is(parser, "SORTBY"))
        sort_parse(parser);
    else if (clause_is(parser, "LIMIT"))
        limit_parse(parser);
    else if (clause_is(parser, "WITHCURSOR"))
        cursor_parse(parser);
    else if (clause_is(parser, "ADDSCORES"))
        parser->plan->adds_scores = true;
    else if (clause_is(parser, "WITHCOUNT"))
        parser->plan->counts = true;
    else if (!clause_is(parser, "WITHOUTCOUNT"))
        return gf_selection_option(parser->plan->selection, &parser->args);
    return true;
}

bool gf_aggregate_parse_clause(struct gf_aggregate_plan *plan, struct gf_args *args)
{
    struct parser parser = {.plan = plan, .work = plan->base.work, .args = *args};
    bool is_known = clause_parse(&parser);

    *args = parser.args;
    return is_known;
}

bool gf_aggregate_parse(struct gf_aggregate_plan *plan)
{
    const struct gf_search_request *request = &plan->base.request;
    struct parser parser = {
        .plan = plan,
        .work = plan->base.work,
        .args = {.words = request->words, .count = request->words_count, .index = 3},
    };

    while (gf_args_left(&parser.args) > 0 && gf_work_step(parser.work, 1)) {
        uint32_t index = parser.args.index;

        if (!clause_parse(&parser))
            gf_work_fail(parser.work, "Unknown argument `%.*s` at position %u for <main>",
                         GF_WORK_QUOTE(request->words[index]), index - 2);
    }
    return gf_work_ok(parser.work);
}
