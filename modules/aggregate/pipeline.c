/* Rows are pushed through the stages one by one. GROUPBY and SORTBY collect them, and push their
 * own rows on when the input has ended. */
#include "modules/aggregate/pipeline.h"

#include "modules/aggregate/groups.h"
#include "modules/aggregate/matches.h"
#include "modules/aggregate/merger.h"
#include "modules/aggregate/result.h"
#include "modules/search/selection_parts.h"

#define FILTERED_COUNT_MIN 1024u /* matches in the first window, if a FILTER may drop some */
#define SIFT_SAMPLE_RATIO 64u    /* a window with one in so many matches is a fair sample */
#define SIFT_SHARES 8u           /* of the work's memory */
#define KEYED_COUNT_MIN 1024u    /* rows that a part always sends with their keys */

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
bool gf_aggregate_is_strict(const struct gf_aggregate_plan *plan)
{
    return plan->output != &plan->documents || plan->counts ||
           (plan->page && plan->page->kind == GF_STAGE_SORT);
}

static void lack_report(const struct gf_aggregate_plan *plan, struct gf_bytes name)
{
    gf_work_fail(plan->base.work, GF_AGGREGATE_LACK " for %.*s", GF_WORK_QUOTE(name));
}

/* Unless the plan is strict, a row that lacks a property gets the number of that column in place of
 * its key. It still counts for LIMIT, so that pages do not overlap. The origin leaves it out. */
static bool is_incomplete(const struct gf_aggregate_plan *plan, const struct gf_datum *row)
{
    return !gf_aggregate_is_strict(plan) && row[GF_KEY_PROPERTY].kind == GF_DATUM_NUMBER;
}

struct gf_datum gf_aggregate_key(const struct gf_aggregate_plan *plan, const struct gf_datum *row)
{
    return row[is_incomplete(plan, row) ? GF_INCOMPLETE_KEY_PROPERTY : GF_KEY_PROPERTY];
}

/* APPLY or FILTER. Returns whether the row goes on. */
static bool expression_take(const struct gf_aggregate_plan *plan, const struct gf_stage *stage,
                            struct gf_datum *row, struct gf_scratch *scratch)
{
    struct gf_datum value;

    if (is_incomplete(plan, row))
        return true;
    value = gf_expression_evaluate(stage->expression, row, scratch);
    if (!gf_work_ok(scratch->work))
        return false;
    if (value.kind == GF_DATUM_MISSING && gf_aggregate_is_strict(plan)) {
        lack_report(plan, stage->layout->columns[value.column].name);
    } else if (value.kind == GF_DATUM_MISSING) {
        GF_ASSERT(stage->layout->width > GF_INCOMPLETE_KEY_PROPERTY);
        row[GF_INCOMPLETE_KEY_PROPERTY] = row[GF_KEY_PROPERTY];
        row[GF_KEY_PROPERTY] = gf_datum_of_number(value.column);
    } else if (stage->kind == GF_STAGE_APPLY) {
        row[stage->column] = value;
    } else {
        return gf_datum_is_true(value);
    }
    return true;
}

bool gf_aggregate_evaluate(const struct gf_aggregate_plan *plan, const struct gf_stage *first,
                           struct gf_datum *row, struct gf_scratch *scratch)
{
    for (const struct gf_stage *it = first;
         it && it->kind < GF_STAGE_LIMIT && gf_work_step(scratch->work, 1); it = it->next) {
        if (it->expression && !expression_take(plan, it, row, scratch))
            return false;
    }
    return gf_work_ok(scratch->work);
}

/* `column` may come from another node. */
static void lack_note(struct gf_aggregate_plan *plan, double column)
{
    plan->result.lacks_rows = true;
    if (column >= 0 && column < plan->documents.width)
        plan->result.lacking_column = (uint32_t)column;
}

void gf_aggregate_output(struct gf_aggregate_plan *plan, const struct gf_datum *row)
{
    if (is_incomplete(plan, row))
        lack_note(plan, row[GF_KEY_PROPERTY].number);
    else
        gf_aggregate_result_add(plan, row);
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
        return expression_take(line->plan, stage, row, &line->scratch);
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

static bool goes_by_key(const struct pipeline *line)
{
    return !line->split || is_kind(line->split, GF_STAGE_LIMIT);
}

/* If the keys of the rows do not fit, a scroll takes over. Where there is none, late rows go
 * without keys, and so the origin takes them part by part. */
static void row_send(struct pipeline *line, struct gf_datum *row)
{
    const struct gf_aggregate_plan *plan = line->plan;

    if (line->sent_count >= KEYED_COUNT_MIN && goes_by_key(line) && !is_incomplete(plan, row) &&
        plan->output != &plan->documents)
        row[GF_KEY_PROPERTY] = (struct gf_datum){.kind = GF_DATUM_MISSING};
    gf_datums_put(line->wire, row, line->plan->documents.width);
    line->sent_count++;
}

/* `row` may be NULL if the work has failed. */
static void row_push(struct pipeline *line, struct step *step, struct gf_datum *row)
{
    bool goes_on = row && gf_work_ok(line->work);

    for (; step && goes_on; step = step->next)
        goes_on = step_take(line, step, row) && gf_work_step(line->work, 1);
    if (goes_on && line->wire)
        row_send(line, row);
    else if (goes_on)
        gf_aggregate_output(line->plan, row);
    gf_scratch_reset(&line->scratch);
}

/* Whether the order in which a step gives its rows makes no difference. */
static bool is_sorted_later(const struct pipeline *line, const struct step *step)
{
    do
        step = step->next;
    while (step && step->stage->kind < GF_STAGE_LIMIT && gf_work_step(line->work, 1));
    return is_kind(step, GF_STAGE_SORT);
}

/* Pushes on what a GROUPBY or SORTBY has collected. */
static void step_finish(struct pipeline *line, struct step *step)
{
    if (line->wire) {
        gf_groups_put(&step->groups, line->wire);
    } else {
        struct gf_best_order by_keys = {.width = step->stage->grouping.keys_count};

        if (!is_sorted_later(line, step))
            gf_distinct_sort(&step->groups.set, line->work, &by_keys);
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

/* Each window looks at all matches. So if few pass the filters, one scan finds their keys, and
 * those take the place of INKEYS. It gives up if the matches or the keys take too much memory. */
static void matches_sift(struct pipeline *line, const struct gf_aggregate_matches *ordered)
{
    struct gf_work *work = line->work;
    struct gf_aggregate_matches all = {.plan = line->plan,
                                       .host = ordered->host,
                                       .scratch = &line->scratch,
                                       .needs_keys = true,
                                       .skips_all_fields = true,
                                       .copies_size_max = 1 + work->budget.bytes_left / 2};
    struct gf_bytes *keys = gf_work_alloc(work, 1, sizeof(*keys));
    bool fits = gf_aggregate_matches_find(&all, ordered->statistics) && !all.is_ordered;
    uint64_t bytes_min = work->budget.bytes_left - work->budget.bytes_left / SIFT_SHARES;
    uint32_t count = 0;

    for (struct gf_datum *row; fits && (row = gf_aggregate_matches_next(&all));) {
        if (!gf_aggregate_evaluate(line->plan, line->plan->stages, row, &line->scratch))
            continue;
        keys = gf_work_grow(work, keys, count, sizeof(*keys));
        if (keys)
            keys[count++] = gf_work_copy(work, gf_datum_text(gf_aggregate_key(line->plan, row)));
        fits = keys && work->budget.bytes_left >= bytes_min;
    }
    if (fits)
        line->plan->selection->keys = (struct gf_args){.words = keys, .count = count};
    gf_aggregate_matches_deinit(&all);
}

/* Whether a large window has ended, and many more matches would be sorted for a few rows. */
static bool wants_sifting(const struct pipeline *line, const struct gf_aggregate_matches *matches,
                          uint64_t enough)
{
    uint64_t count = matches->window.count;
    bool is_large =
        count < matches->window.order.limit || count > matches->left_count / SIFT_SAMPLE_RATIO;

    return line->filters && matches->is_ordered && matches->copies_count == 0 && is_large &&
           matches->left_count > count && line->sent_count <= enough / 4 &&
           line->sent_count <= count / GF_RARE_RATIO;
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
                                           .is_ordered = goes_by_key(line),
                                           .wanted_count = enough,
                                           .needs_keys = needs_keys(line->split)};
    bool has_sifted = false;
    struct gf_datum *row;

    if (line->filters && enough < FILTERED_COUNT_MIN)
        matches.wanted_count = FILTERED_COUNT_MIN;
    if (line->filters && line->split && line->split->stage->order.limit == 0)
        matches.is_ordered = false; /* its rows are only counted */
    if (gf_aggregate_matches_find(&matches, statistics)) {
        effort_check(line, matches.left_count < enough ? matches.left_count : enough);
        while (line->sent_count < enough && (row = gf_aggregate_matches_next(&matches))) {
            row_push(line, line->first, row);
            if (!has_sifted && wants_sifting(line, &matches, enough)) {
                matches_sift(line, &matches);
                has_sifted = true;
            }
        }
    }
    gf_aggregate_matches_deinit(&matches);
    return line->filters ? 0 : matches.left_count;
}

/* The plan keeps its sources, so that of LOAD * is made before the mark. */
static struct gf_work_mark answer_mark(struct gf_aggregate_plan *plan)
{
    if (plan->base.request.schema->is_json && !plan->content.root)
        plan->content.root = gf_content_source(&plan->content, GF_BYTES("$"));
    return gf_work_mark(plan->base.work);
}

bool gf_aggregate_answer(struct gf_aggregate_plan *plan, struct gf_search_host *host,
                         struct gf_bytes statistics, struct gf_buf *answer)
{
    struct gf_search_wire wire = {.work = plan->base.work, .buf = answer};
    struct gf_work_mark mark = answer_mark(plan);
    const struct gf_content_source *sources = plan->content.sources;
    struct gf_args keys = plan->selection->keys;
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
    plan->selection->keys = keys;
    GF_ASSERT(plan->content.sources == sources);
    gf_work_rewind(wire.work, mark); /* the origin needs the room for the result */
    return gf_work_ok(line.work);
}

/* ---- the origin ------------------------------------------------------------------------------ */

/* Returns how many rows the part has not sent. */
static uint64_t answer_push(struct pipeline *line, struct gf_bytes answer)
{
    struct gf_loader loader = gf_search_loader(answer);
    uint32_t width = line->plan->documents.width;

    while (gf_loader_left(&loader) > sizeof(double) && gf_work_step(line->work, 1)) {
        if (is_kind(line->split, GF_STAGE_GROUP))
            gf_groups_merge(&line->split->groups, &loader);
        else
            row_push(line, line->split, gf_datums_load(&line->scratch, &loader, width));
    }
    return gf_merger_load_unsent(line->work, &loader);
}

/* Returns how many rows the parts have not sent. */
static uint64_t answers_push(struct pipeline *line, const struct gf_bytes *answers)
{
    struct gf_merger merger = {.plan = &line->plan->base, .width = line->plan->documents.width};
    uint64_t unsent_count = 0;

    if (goes_by_key(line)) {
        gf_merger_init(&merger, answers);
        for (struct gf_datum *row; (row = gf_merger_next(&merger));)
            row_push(line, line->split, row);
        return merger.unsent_count;
    }
    for (uint32_t i = 0; i < line->plan->base.request.parts_count; i++)
        unsent_count += answer_push(line, answers[i]);
    return unsent_count;
}

/* Redis writes the total of a RESP2 reply as soon as it has the first row. Without GROUPBY and
 * SORTBY, it has then seen only that row and those that LIMIT has skipped. */
void gf_aggregate_conclude(struct gf_aggregate_plan *plan, bool has_ended)
{
    struct gf_aggregate_result *result = &plan->result;
    uint64_t until_first = plan->page ? plan->page->offset + 1 : 1;

    result->resp2_total = result->total;
    if (!gf_aggregate_is_strict(plan) && until_first < result->total)
        result->resp2_total = until_first;
    if (has_ended && result->lacks_rows && !result->has_had_rows)
        lack_report(plan, plan->documents.columns[result->lacking_column].name);
}

static void totals_set(const struct pipeline *line, uint64_t unsent_count)
{
    struct gf_aggregate_result *result = &line->plan->result;

    result->total = result->rows_left;
    if (line->page)
        result->total = line->page->seen_count + (line->page == line->split ? unsent_count : 0);
}

static bool pipeline_finish(struct pipeline *line, uint64_t unsent_count)
{
    for (struct step *step = line->split; step && gf_work_step(line->work, 1); step = step->next)
        step_finish(line, step);
    totals_set(line, unsent_count);
    gf_aggregate_conclude(line->plan, true);
    return gf_work_ok(line->work);
}

bool gf_aggregate_merge(struct gf_aggregate_plan *plan, const struct gf_bytes *answers)
{
    uint64_t unsent_count;
    struct pipeline line;

    if (!pipeline_init(&line, plan, answers[0].size))
        return false;
    unsent_count = answers_push(&line, answers);
    return pipeline_finish(&line, unsent_count);
}

bool gf_aggregate_run(struct gf_aggregate_plan *plan, struct gf_datum *const *rows, uint64_t count)
{
    struct pipeline line;

    if (!pipeline_init(&line, plan, count))
        return false;
    for (uint64_t i = 0; i < count && gf_work_step(line.work, 1); i++)
        row_push(&line, line.first, rows[i]);
    return pipeline_finish(&line, 0);
}
