/* A part's answer in one step of a scroll. See scroll_parts.h. */
#include "modules/aggregate/matches.h"
#include "modules/aggregate/passes.h"
#include "modules/aggregate/pipeline.h"
#include "modules/aggregate/scroll.h"
#include "modules/aggregate/scroll_parts.h"
#include "modules/index/schema.h"
#include "modules/search/selection_parts.h"

#define LIST_SHARES 6u /* of the work's memory: positions get one, and copied matches two */

struct part {
    struct gf_aggregate_plan *plan;
    struct gf_work *work;
    struct gf_search_host *host;
    struct gf_scratch scratch;
    struct gf_search_wire wire;
    /* The question: */
    struct gf_bytes statistics;
    uint64_t size_max;
    struct gf_loader rest;
};

/* ---- what a list needs ----------------------------------------------------------------------- */

static uint32_t sort_keys_count(const struct gf_aggregate_plan *plan)
{
    return plan->page ? plan->page->order.keys_count : 0;
}

struct gf_best_order gf_scroll_order(const struct gf_aggregate_plan *plan)
{
    uint32_t count = sort_keys_count(plan);
    struct gf_best_key *keys = gf_work_alloc(plan->base.work, count, sizeof(*keys));

    for (uint32_t i = 0; i < count && gf_work_step(plan->base.work, 1); i++)
        keys[i] = (struct gf_best_key){1 + i, plan->page->order.keys[i].descends};
    return (struct gf_best_order){.keys = keys, .keys_count = count, .width = 1 + count};
}

static bool has_filter(const struct gf_aggregate_plan *plan)
{
    for (const struct gf_stage *it = plan->stages;
         it != plan->page && gf_work_step(plan->base.work, 1); it = it->next) {
        if (it->kind == GF_STAGE_FILTER)
            return true;
    }
    return false;
}

/* An exact total needs the filter in the first list. */
bool gf_scroll_defers_filter(const struct gf_aggregate_plan *plan)
{
    return has_filter(plan) && !gf_aggregate_is_strict(plan);
}

/* Whether the index has the value with which a column arrives at SORTBY. */
static bool index_has(const struct gf_aggregate_plan *plan, uint32_t index)
{
    const struct gf_property *column = &plan->documents.columns[index];

    for (const struct gf_stage *it = plan->stages;
         it != plan->page && gf_work_step(plan->base.work, 1); it = it->next) {
        if (it->kind == GF_STAGE_APPLY && it->column == index)
            return false;
    }
    return column->origin != GF_PROPERTY_LOADED ||
           (!plan->base.request.schema->is_json && column->field &&
            column->field->type == GF_FIELD_NUMERIC && !(column->field->flags & GF_FIELD_NOINDEX));
}

static bool list_needs_rows(const struct gf_aggregate_plan *plan)
{
    for (uint32_t i = 0; i < sort_keys_count(plan) && gf_work_step(plan->base.work, 1); i++) {
        if (!index_has(plan, plan->page->order.keys[i].column))
            return true;
    }
    return has_filter(plan) && gf_aggregate_is_strict(plan);
}

/* ---- LIST ------------------------------------------------------------------------------------ */

struct list {
    struct part *part;
    const struct gf_datum *after; /* the question's position; or NULL */
    struct gf_datum *position;    /* of the current match */
    struct gf_window first;
    uint64_t count; /* of all positions after `after` */
};

static void position_offer(struct list *list)
{
    struct gf_work *work = list->part->work;

    if (list->after && !gf_best_precedes(work, &list->first.order, list->after, list->position))
        return;
    list->count++;
    if (gf_window_wants(&list->first, list->position))
        gf_window_add(&list->first, list->position, GF_BYTES(""));
}

static bool hit_list(void *context, const struct gf_selection_hit *hit)
{
    struct list *list = context;
    const struct gf_aggregate_plan *plan = list->part->plan;
    struct gf_work *work = list->part->work;

    list->position[GF_KEY_PROPERTY] = gf_datum_of_text(work, hit->key);
    for (uint32_t i = 0; i < list->first.order.keys_count && gf_work_step(work, 1); i++)
        list->position[1 + i] = gf_aggregate_hit_value(
            work, hit, &plan->documents.columns[plan->page->order.keys[i].column]);
    position_offer(list);
    return gf_work_ok(work);
}

static void rows_list(struct list *list, uint64_t copies_size_max)
{
    struct part *part = list->part;
    const struct gf_aggregate_plan *plan = part->plan;
    struct gf_aggregate_matches matches = {.plan = part->plan,
                                           .host = part->host,
                                           .scratch = &part->scratch,
                                           .needs_keys = true,
                                           .skips_all_fields = true,
                                           .wanted_count = UINT64_MAX,
                                           .copies_size_max = copies_size_max};
    bool is_found = gf_aggregate_matches_find(&matches, part->statistics);

    for (struct gf_datum *row; is_found && (row = gf_aggregate_matches_next(&matches));) {
        if (!gf_aggregate_evaluate(plan, plan->stages, row, &part->scratch))
            continue;
        list->position[GF_KEY_PROPERTY] = gf_aggregate_key(plan, row);
        for (uint32_t i = 0; i < list->first.order.keys_count && gf_work_step(part->work, 1); i++)
            list->position[1 + i] = row[plan->page->order.keys[i].column];
        position_offer(list);
    }
    gf_aggregate_matches_deinit(&matches);
}

static void list_answer(struct part *part)
{
    struct gf_work *work = part->work;
    struct list list = {.part = part,
                        .first = {.work = work, .order = gf_scroll_order(part->plan)}};
    uint64_t share = work->budget.bytes_left / LIST_SHARES, total;
    struct gf_scratch after_memory = {.work = work};
    bool sifts;

    list.first.order.limit = gf_load_u64(&part->rest);
    sifts = gf_load_u64(&part->rest) != 0;
    list.first.size_max = part->size_max < share ? part->size_max : share;
    list.position = gf_work_alloc(work, list.first.order.width, sizeof(*list.position));
    if (gf_loader_left(&part->rest) > 0)
        list.after = gf_datums_load(&after_memory, &part->rest, list.first.order.width);
    if (!gf_search_loaded(work, &part->rest))
        return;
    if (sifts || list_needs_rows(part->plan))
        rows_list(&list, 2 * share);
    else
        gf_selection_visit(part->plan->selection, part->host, part->statistics, hit_list, &list,
                           &total);
    gf_window_sort(&list.first);
    for (uint64_t i = 0; i < list.first.count && gf_work_step(work, 1); i++) {
        struct gf_loader row = gf_window_next(&list.first);

        gf_work_append(work, part->wire.buf, (struct gf_bytes){row.at, gf_loader_left(&row)});
    }
    gf_search_put_double(&part->wire, (double)(list.count - list.first.count));
    gf_window_clear(&list.first);
}

/* ---- FETCH ----------------------------------------------------------------------------------- */

/* The keys take the place of INKEYS, which their list has obeyed. */
static bool keys_load(struct part *part, struct gf_distinct *ranks)
{
    uint32_t count = (uint32_t)gf_load_count(&part->rest, 1);
    struct gf_bytes *keys = gf_work_alloc(part->work, count, sizeof(*keys));

    for (uint32_t i = 0; i < count && gf_work_ok(part->work); i++) {
        struct gf_distinct_entry *entry;
        struct gf_datum key;

        keys[i] = gf_load_bytes(&part->rest);
        key = gf_datum_of_text(part->work, keys[i]);
        entry = gf_distinct_add(ranks, part->work, &key, 1);
        if (entry)
            entry->count = i;
    }
    part->plan->selection->keys = (struct gf_args){.words = keys, .count = count};
    return gf_search_loaded(part->work, &part->rest);
}

static void fetch_answer(struct part *part)
{
    struct gf_distinct ranks = {0};
    struct gf_aggregate_matches matches = {.plan = part->plan,
                                           .host = part->host,
                                           .scratch = &part->scratch,
                                           .is_ordered = true,
                                           .wanted_count = UINT64_MAX,
                                           .ranks = &ranks};
    bool is_found =
        keys_load(part, &ranks) && gf_aggregate_matches_find(&matches, part->statistics);
    struct gf_datum *row;

    while (is_found && part->wire.buf->size <= part->size_max &&
           (row = gf_aggregate_matches_next(&matches))) {
        if (!gf_aggregate_evaluate(part->plan, part->plan->stages, row, &part->scratch))
            continue;
        gf_datums_put(&part->wire, row, part->plan->documents.width);
        gf_datums_put(&part->wire, &matches.place, 1);
    }
    gf_search_put_double(&part->wire, (double)matches.left_count);
    gf_aggregate_matches_deinit(&matches);
}

/* New synonyms add terms, and so change all scores. After the position, rows would then come again
 * or never. */
static bool has_lost_order(const struct part *part)
{
    const struct gf_query_tree *tree = &part->plan->selection->tree;
    struct gf_loader loader = gf_search_loader(part->statistics);
    int64_t count = 0;

    if (part->statistics.size == 0 ||
        (sort_keys_count(part->plan) == 0 && !gf_passes_needed(part->plan)))
        return false;
    for (; gf_loader_ok(&loader) && gf_loader_left(&loader) > 0 && gf_work_step(part->work, 1);
         count++)
        (void)gf_load_u64(&loader);
    return count != gf_score_statistics_count(tree);
}

bool gf_scroll_answer(struct gf_aggregate_plan *plan, struct gf_search_host *host,
                      struct gf_bytes question, struct gf_buf *answer)
{
    struct gf_work *work = plan->base.work;
    struct part part = {.plan = plan,
                        .work = work,
                        .host = host,
                        .scratch.work = work,
                        .wire = {work, answer},
                        .rest = gf_search_loader(question)};
    uint64_t step = gf_load_u64(&part.rest);
    bool lists = step == GF_SCROLL_LIST || step == GF_SCROLL_FETCH;

    plan->base.keeps_statistics = true;
    part.statistics = gf_load_bytes(&part.rest);
    if (lists)
        part.size_max = gf_load_u64(&part.rest);
    if (step > GF_SCROLL_DRAIN || !gf_scroll_suits(&plan->base) ||
        (step != GF_SCROLL_STATISTICS && lists == gf_passes_needed(plan)))
        gf_loader_fail(&part.rest);
    else if (step == GF_SCROLL_STATISTICS)
        gf_selection_count(plan->selection, host, answer);
    else if (has_lost_order(&part))
        gf_work_fail(work, "ERR the synonyms of the cursor have changed; begin the query again");
    else if (step == GF_SCROLL_LIST)
        list_answer(&part);
    else if (step == GF_SCROLL_FETCH)
        fetch_answer(&part);
    else if (step == GF_SCROLL_COLLECT)
        gf_passes_answer(plan, host, part.statistics, &part.rest, answer);
    return gf_search_loaded(work, &part.rest);
}
