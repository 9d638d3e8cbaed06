/* Rows are pushed through the stages one by one. GROUPBY and SORTBY collect them, and push their
 * own rows on when the input has ended. */
#include "modules/aggregate/pipeline.h"

#include "modules/aggregate/groups.h"
#include "modules/aggregate/matches.h"
#include "modules/aggregate/result.h"

/* A stage at work. The origin's plan may have two for a stage: its own part runs, too. */
struct step {
    struct step *next;
    const struct gf_stage *stage;
    uint64_t seen_count; /* rows that have arrived */
    struct gf_groups groups;
    struct gf_best best;
};

struct pipeline {
    struct gf_aggregate_plan *plan;
    struct gf_work *work;
    struct gf_scratch scratch;
    struct step *first;
    struct step *split;          /* or NULL */
    struct step *page;           /* of plan->page; or NULL */
    bool filters;                /* before the split */
    struct gf_search_wire *wire; /* of a part; NULL on the origin */
    uint64_t sent_count;
    struct gf_bytes lacking; /* the name of a property for want of which a row was left out */
};

static bool is_kind(const struct step *step, enum gf_stage_kind kind)
{
    return step && step->stage->kind == kind;
}

static bool pipeline_init(struct pipeline *line, struct gf_aggregate_plan *plan, uint64_t seed)
{
    struct gf_work *work = plan->base.work;
    struct step **end = &line->first;

    *line = (struct pipeline){.plan = plan, .work = work, .scratch.work = work};
    for (const struct gf_stage *it = plan->stages; it && gf_work_step(work, 1); it = it->next) {
        struct step *step = *end = gf_work_alloc(work, 1, sizeof(*step));

        if (!step)
            break;
        step->stage = it;
        step->groups =
            (struct gf_groups){.grouping = &it->grouping, .scratch = &line->scratch, .seed = seed};
        if (!line->split && it->kind >= GF_STAGE_LIMIT)
            line->split = step;
        if (it == plan->page)
            line->page = step;
        line->filters |= !line->split && it->kind == GF_STAGE_FILTER;
        end = &step->next;
    }
    return gf_work_ok(work);
}

/* ---- missing properties ---------------------------------------------------------------------- */

/* Without GROUPBY and SORTBY, Redis answers rows as it makes them. */
static bool streams(const struct pipeline *line)
{
    return line->plan->output == &line->plan->documents && !is_kind(line->page, GF_STAGE_SORT) &&
           !line->plan->counts;
}

static void lack_report(struct pipeline *line, struct gf_bytes name)
{
    gf_work_fail(line->work, GF_AGGREGATE_LACK " for %.*s", GF_WORK_QUOTE(name));
}

/* In a stream, a row that lacks a property gets the number of that column in place of its key. It
 * still counts for LIMIT, so that pages do not overlap, and the origin leaves it out. */
static bool is_incomplete(const struct pipeline *line, const struct gf_datum *row)
{
    return streams(line) && row[GF_KEY_PROPERTY].kind == GF_DATUM_NUMBER;
}

/* APPLY or FILTER. Returns whether the row goes on. */
static bool expression_take(struct pipeline *line, const struct gf_stage *stage,
                            struct gf_datum *row)
{
    struct gf_datum value = gf_expression_evaluate(stage->expression, row, &line->scratch);

    if (value.kind == GF_DATUM_MISSING && streams(line))
        row[GF_KEY_PROPERTY] = gf_datum_of_number(value.column);
    else if (value.kind == GF_DATUM_MISSING)
        lack_report(line, stage->layout->columns[value.column].name);
    else if (stage->kind == GF_STAGE_APPLY)
        row[stage->column] = value;
    else
        return gf_datum_is_true(value);
    return true;
}

/* `column` may come from another node. */
static void lack_note(struct pipeline *line, double column)
{
    line->plan->result.lacks_rows = true;
    if (column >= 0 && column < line->plan->documents.width)
        line->lacking = line->plan->documents.columns[(uint32_t)column].name;
}

/* ---- rows ------------------------------------------------------------------------------------ */

/* Only the origin skips rows: a part cannot know which of its rows come first. */
static uint64_t offset_of(const struct pipeline *line, const struct step *step)
{
    return line->wire ? 0 : step->stage->offset;
}

/* Returns whether the row goes on. */
static bool step_take(struct pipeline *line, struct step *step, struct gf_datum *row)
{
    const struct gf_stage *stage = step->stage;
    uint64_t index = step->seen_count++;

    switch (stage->kind) {
    case GF_STAGE_LOAD:
    case GF_STAGE_LOAD_ALL:
        return true;
    case GF_STAGE_APPLY:
    case GF_STAGE_FILTER:
        return is_incomplete(line, row) || expression_take(line, stage, row);
    case GF_STAGE_LIMIT:
        return index >= offset_of(line, step) && index < stage->order.limit;
    case GF_STAGE_SORT:
        gf_best_offer(&step->best, line->work, &stage->order, row);
        break;
    case GF_STAGE_GROUP:
        gf_groups_add(&step->groups, row,
                      line->wire ? row[GF_KEY_PROPERTY] : gf_datum_of_number((double)index));
        break;
    }
    return false;
}

/* `row` may be NULL if the work has failed. */
static void row_push(struct pipeline *line, struct step *step, struct gf_datum *row)
{
    bool goes_on = row && gf_work_ok(line->work);

    for (; step && goes_on; step = step->next)
        goes_on = step_take(line, step, row) && gf_work_step(line->work, 1);
    if (goes_on && line->wire) {
        gf_datums_put(line->wire, row, line->plan->documents.width);
        line->sent_count++;
    } else if (goes_on && is_incomplete(line, row)) {
        lack_note(line, row[GF_KEY_PROPERTY].number);
    } else if (goes_on) {
        gf_aggregate_result_add(line->plan, row);
    }
    gf_scratch_reset(&line->scratch);
}

/* Pushes on what a GROUPBY or SORTBY has collected. */
static void step_finish(struct pipeline *line, struct step *step)
{
    if (line->wire) {
        gf_groups_put(&step->groups, line->wire);
    } else {
        for (const struct gf_distinct_entry *group = step->groups.set.first;
             group && gf_work_ok(line->work); group = group->next)
            row_push(line, step->next, gf_groups_row(&step->groups, group));
        gf_best_sort(&step->best, line->work, &step->stage->order);
    }
    for (uint64_t i = offset_of(line, step); i < step->best.count && gf_work_step(line->work, 1);
         i++)
        row_push(line, step->next, step->best.slots[i].row);
}

/* ---- a part ---------------------------------------------------------------------------------- */

/* Keys break the ties of SORTBY and of FIRST_VALUE. */
static bool needs_keys(const struct step *split)
{
    for (uint32_t i = 0; split && i < split->stage->grouping.clauses_count; i++) {
        if (split->stage->grouping.clauses[i].reducer.type->form == GF_REDUCER_BY)
            return true;
    }
    return is_kind(split, GF_STAGE_SORT);
}

/* Fails at once if the expressions that all these rows must pass would use up the budget. */
static void effort_check(struct pipeline *line, uint64_t rows_count)
{
    uint64_t steps = 1;

    for (const struct step *it = line->first; it && gf_work_step(line->work, 1); it = it->next) {
        if (it->stage->expression)
            steps += gf_expression_steps_min(it->stage->expression, line->work);
        if (is_kind(it, GF_STAGE_FILTER))
            break;
    }
    if (rows_count > line->work->budget.steps_left / steps)
        gf_budget_close(&line->work->budget, GF_BUDGET_NO_STEPS);
}

/* Returns how many more rows are known to reach the split, but were not made. */
static uint64_t matches_push(struct pipeline *line, struct gf_search_host *host,
                             struct gf_bytes statistics)
{
    bool stops = is_kind(line->split, GF_STAGE_LIMIT) && !(line->filters && line->plan->counts);
    uint64_t enough = stops ? line->split->stage->order.limit : UINT64_MAX;
    struct gf_aggregate_matches matches = {.plan = line->plan,
                                           .host = host,
                                           .scratch = &line->scratch,
                                           .wanted_count = line->filters ? UINT64_MAX : enough,
                                           .needs_keys = needs_keys(line->split)};
    struct gf_datum *row;

    if (gf_aggregate_matches_find(&matches, statistics)) {
        effort_check(line, matches.copies_count < enough ? matches.copies_count : enough);
        while (line->sent_count < enough && (row = gf_aggregate_matches_next(&matches)))
            row_push(line, line->first, row);
    }
    gf_budget_give(&line->work->budget, matches.copies.size);
    gf_buf_deinit(&matches.copies);
    return line->filters ? 0 : matches.left_count;
}

bool gf_aggregate_answer(struct gf_aggregate_plan *plan, struct gf_search_host *host,
                         struct gf_bytes statistics, struct gf_buf *answer)
{
    struct gf_search_wire wire = {.work = plan->base.work, .buf = answer};
    struct pipeline line;
    uint64_t unsent_count;

    if (!pipeline_init(&line, plan, host->now_ms << 16 | host->part))
        return false;
    line.wire = &wire;
    if (line.split)
        line.split->next = NULL;
    unsent_count = matches_push(&line, host, statistics);
    if (line.split) {
        step_finish(&line, line.split);
        unsent_count += line.split->seen_count - line.sent_count;
    }
    gf_search_put_double(&wire, (double)unsent_count);
    return gf_work_ok(line.work);
}

/* ---- the origin ------------------------------------------------------------------------------ */

/* Returns how many rows the part has not sent. */
static uint64_t answer_push(struct pipeline *line, struct gf_bytes answer)
{
    struct gf_loader loader = gf_search_loader(answer);
    uint32_t width = line->plan->documents.width;
    double unsent_count;

    while (gf_loader_left(&loader) > sizeof(double) && gf_work_step(line->work, 1)) {
        if (is_kind(line->split, GF_STAGE_GROUP))
            gf_groups_merge(&line->split->groups, &loader);
        else
            row_push(line, line->split, gf_datums_load(&line->scratch, &loader, width));
    }
    unsent_count = gf_load_double(&loader);
    if (!(unsent_count >= 0 && unsent_count <= UINT32_MAX))
        gf_loader_fail(&loader);
    return gf_search_loaded(line->work, &loader) ? (uint64_t)unsent_count : 0;
}

/* Redis writes the total of a RESP2 reply as soon as it has the first row. Without GROUPBY and
 * SORTBY, it has then seen only that row and those that LIMIT has skipped. */
static void totals_set(const struct pipeline *line, uint64_t unsent_count)
{
    struct gf_aggregate_plan *plan = line->plan;
    struct gf_aggregate_result *result = &plan->result;
    uint64_t until_first = line->page ? line->page->stage->offset + 1 : 1;

    result->total = result->rows_left;
    if (line->page)
        result->total = line->page->seen_count + (line->page == line->split ? unsent_count : 0);
    result->resp2_total = result->total;
    if (streams(line) && until_first < result->total)
        result->resp2_total = until_first;
}

bool gf_aggregate_merge(struct gf_aggregate_plan *plan, const struct gf_bytes *answers)
{
    uint64_t unsent_count = 0;
    struct pipeline line;

    if (!pipeline_init(&line, plan, answers[0].size))
        return false;
    for (uint32_t i = 0; i < plan->base.request.parts_count; i++)
        unsent_count += answer_push(&line, answers[i]);
    for (struct step *step = line.split; step && gf_work_step(line.work, 1); step = step->next)
        step_finish(&line, step);
    totals_set(&line, unsent_count);
    if (plan->result.lacks_rows && plan->result.rows_left == 0)
        lack_report(&line, line.lacking);
    return gf_work_ok(line.work);
}
