/* The origin's end of a scroll: the question of each step, and what its answers change. */
#include "modules/aggregate/scroll.h"

#include "core/text.h"
#include "modules/aggregate/merger.h"
#include "modules/aggregate/passes.h"
#include "modules/aggregate/pipeline.h"
#include "modules/aggregate/scroll_parts.h"

#define FIRST_LIST_COUNT 4096u    /* few, because many cursors are abandoned early */
#define FIRST_PORTIONS_COUNT 256u /* the same limit, for small portions */
#define LIST_GROWTH 8u
#define LONG_LIST_COUNT                                                                            \
    65536u                  /* one read pays for a list, so lists grow only to so many keys ... */
#define LONG_LIST_SHARES 8u /* ... and this part of all matches */
#define LIST_SHARES 4u      /* of the room */
#define FETCH_SHARES 16u
#define FETCH_SIZE_MAX (1u << 20)
#define RANK_SIZE 128u /* bytes that a part needs for a key of FETCH, beside its text */

static uint64_t smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

void gf_scroll_deinit(struct gf_scroll *scroll)
{
    gf_buf_deinit(&scroll->result.rows);
    gf_buf_deinit(&scroll->statistics);
    gf_buf_deinit(&scroll->keys);
    gf_buf_deinit(&scroll->position);
    gf_passes_destroy(scroll->passes);
    scroll->passes = NULL;
}

size_t gf_scroll_size(const struct gf_scroll *scroll)
{
    return scroll->result.rows.size + scroll->statistics.size + scroll->keys.size +
           scroll->position.size + gf_passes_size(scroll->passes);
}

/* It waits until they are half of all, so that no more is copied than freed. */
void gf_scroll_trim(struct gf_scroll *scroll, struct gf_work *work)
{
    struct gf_aggregate_result *result = &scroll->result;
    struct gf_buf rest = {0};

    if (result->offset <= result->rows.size / 2)
        return;
    gf_work_append(work, &rest, gf_text_skip(gf_buf_bytes(&result->rows), result->offset));
    gf_buf_deinit(&result->rows);
    result->rows = rest;
    result->offset = 0;
}

static uint64_t offset_of(const struct gf_aggregate_plan *plan)
{
    return plan->page ? plan->page->offset : 0;
}

static uint64_t limit_of(const struct gf_aggregate_plan *plan)
{
    return plan->page ? plan->page->order.limit : UINT64_MAX;
}

bool gf_scroll_suits(const struct gf_search_plan *base)
{
    const struct gf_aggregate_plan *plan = (const struct gf_aggregate_plan *)base;

    return gf_passes_needed(plan) ? gf_passes_suit(plan) : limit_of(plan) > 0;
}

/* With SORTBY, a write can make a row come twice. Only a cursor may do that. */
enum gf_scroll_use gf_scroll_use_of(const struct gf_search_plan *base)
{
    const struct gf_aggregate_plan *plan = (const struct gf_aggregate_plan *)base;

    if (!gf_scroll_suits(base))
        return GF_SCROLL_NEVER;
    if (gf_passes_needed(plan))
        return plan->cursor.is_wanted ? GF_SCROLL_IF_LARGE : GF_SCROLL_NEVER;
    if (plan->cursor.is_wanted)
        return limit_of(plan) > plan->cursor.count ? GF_SCROLL_ALWAYS : GF_SCROLL_IF_LARGE;
    return plan->page && plan->page->kind == GF_STAGE_SORT ? GF_SCROLL_NEVER : GF_SCROLL_IF_LARGE;
}

static uint64_t portion_of(const struct gf_aggregate_plan *plan)
{
    return plan->cursor.is_wanted ? plan->cursor.count : FIRST_LIST_COUNT;
}

static struct gf_bytes keys_left(const struct gf_scroll *scroll)
{
    return scroll->keys.size > 0 ? gf_text_skip(gf_buf_bytes(&scroll->keys), scroll->keys_offset)
                                 : GF_BYTES("");
}

static enum gf_scroll_step step_of(const struct gf_aggregate_plan *plan)
{
    if (plan->scroll->statistics.size == 0 && gf_selection_needs_statistics(plan->selection))
        return GF_SCROLL_STATISTICS;
    if (gf_passes_needed(plan))
        return gf_passes_are_draining(plan->scroll->passes) ? GF_SCROLL_DRAIN : GF_SCROLL_COLLECT;
    return keys_left(plan->scroll).size > 0 ? GF_SCROLL_FETCH : GF_SCROLL_LIST;
}

/* ---- LIST ------------------------------------------------------------------------------------ */

/* Whether so few rows pass a deferred FILTER that the next portions would fetch all other matches.
 * It waits for a fair sample, because a list that filters makes the rows of all matches. */
static bool wants_sifting(const struct gf_aggregate_plan *plan)
{
    const struct gf_scroll *scroll = plan->scroll;
    uint64_t sample = scroll->listed_count;

    return sample > scroll->unlisted_count / GF_RARE_RATIO &&
           scroll->seen_count <= sample / GF_RARE_RATIO &&
           scroll->seen_count <= plan->cursor.count && gf_scroll_defers_filter(plan);
}

static void list_ask(struct gf_aggregate_plan *plan, uint64_t room_size,
                     struct gf_search_wire *wire)
{
    struct gf_scroll *scroll = plan->scroll;
    uint32_t parts_count = plan->base.request.parts_count;
    uint64_t total = scroll->listed_count + scroll->unlisted_count;
    uint64_t portion = smaller(portion_of(plan), FIRST_LIST_COUNT / FIRST_PORTIONS_COUNT);
    uint64_t count = smaller(FIRST_PORTIONS_COUNT * portion + LIST_GROWTH * scroll->listed_count,
                             LONG_LIST_COUNT + total / LONG_LIST_SHARES);

    GF_ASSERT(!scroll->has_last_list);
    gf_buf_deinit(&scroll->keys);
    scroll->keys_offset = 0;
    count = 1 + count / parts_count;
    if (!gf_scroll_defers_filter(plan))
        count = smaller(count, limit_of(plan) - scroll->seen_count);
    gf_search_put_u64(wire, 1 + room_size / LIST_SHARES / parts_count);
    gf_search_put_u64(wire, count);
    gf_search_put_u64(wire, wants_sifting(plan));
    gf_work_append(wire->work, wire->buf, gf_buf_bytes(&scroll->position));
}

static void position_set(struct gf_aggregate_plan *plan, const struct gf_datum *row, uint32_t width)
{
    struct gf_search_wire wire = {plan->base.work, &plan->scroll->position};

    wire.buf->size = 0;
    gf_datums_put(&wire, row, width);
    gf_budget_give(&wire.work->budget, wire.buf->size); /* the next one takes its place */
}

/* Returns false if the answers are malformed. */
static bool list_merge(struct gf_aggregate_plan *plan, const struct gf_bytes *answers)
{
    struct gf_scroll *scroll = plan->scroll;
    struct gf_best_order order = gf_scroll_order(plan);
    struct gf_merger merger = {.plan = &plan->base, .width = order.width, .order = &order};
    struct gf_search_wire keys = {plan->base.work, &scroll->keys};
    bool counts_rows = !gf_scroll_defers_filter(plan);
    uint64_t count_before = scroll->listed_count, sent_count = 0;
    uint64_t wanted_count = counts_rows ? limit_of(plan) - scroll->seen_count : UINT64_MAX;

    gf_merger_init(&merger, answers);
    for (const struct gf_datum *position; (position = gf_merger_next(&merger)); sent_count++) {
        if (position[GF_KEY_PROPERTY].kind != GF_DATUM_TEXT)
            return false;
        if (gf_merger_has_gap(&merger) || sent_count >= wanted_count)
            continue;
        if (counts_rows && scroll->seen_count < offset_of(plan))
            scroll->seen_count++;
        else
            gf_search_put_bytes(&keys, gf_datum_text(position[GF_KEY_PROPERTY]));
        position_set(plan, position, order.width);
        scroll->listed_count++;
    }
    if (counts_rows && count_before == 0)
        plan->result.total = sent_count + merger.unsent_count;
    scroll->unlisted_count = count_before + sent_count + merger.unsent_count - scroll->listed_count;
    scroll->has_last_list = scroll->unlisted_count == 0;
    return scroll->has_last_list || scroll->listed_count > count_before;
}

/* ---- FETCH ----------------------------------------------------------------------------------- */

/* Lowers `fetch_count` to the keys that the list has and that fit. Returns those keys. */
static struct gf_bytes keys_choose(struct gf_scroll *scroll, struct gf_work *work)
{
    struct gf_bytes keys = keys_left(scroll);
    struct gf_loader loader = gf_search_loader(keys);
    uint64_t count = 0, size = 0;

    while (count < scroll->fetch_count && size <= scroll->fetch_size &&
           gf_loader_left(&loader) > 0 && gf_work_step(work, 1)) {
        size += RANK_SIZE + gf_load_bytes(&loader).size;
        count++;
    }
    scroll->fetch_count = count;
    return gf_text_head(keys, keys.size - gf_loader_left(&loader));
}

static void fetch_ask(struct gf_aggregate_plan *plan, struct gf_search_wire *wire)
{
    struct gf_scroll *scroll = plan->scroll;
    struct gf_bytes keys;

    if (scroll->fetch_count == 0)
        scroll->fetch_count = portion_of(plan);
    keys = keys_choose(scroll, wire->work);
    gf_search_put_u64(wire, scroll->fetch_size / plan->base.request.parts_count);
    gf_search_put_u64(wire, scroll->fetch_count);
    gf_work_append(wire->work, wire->buf, keys);
}

/* LIMIT, and the stages after it. */
static void row_take(struct gf_aggregate_plan *plan, struct gf_datum *row,
                     struct gf_scratch *scratch)
{
    uint64_t index = plan->scroll->seen_count++;

    gf_scratch_reset(scratch);
    if (index >= offset_of(plan) && index < limit_of(plan) &&
        gf_aggregate_evaluate(plan, plan->page ? plan->page->next : NULL, row, scratch))
        gf_aggregate_output(plan, row);
}

/* Fetches double until their rows no longer fit. Returns false if the answers are malformed. */
static bool fetch_merge(struct gf_aggregate_plan *plan, const struct gf_bytes *answers)
{
    struct gf_scroll *scroll = plan->scroll;
    struct gf_best_key rank = {.column = plan->documents.width};
    struct gf_best_order order = {.keys = &rank, .keys_count = 1};
    struct gf_merger merger = {.plan = &plan->base, .width = rank.column + 1, .order = &order};
    struct gf_scratch scratch = {.work = plan->base.work};
    uint64_t done_count = 0, size_max = plan->result.rows.size + scroll->fetch_size;
    struct gf_datum *row;
    bool is_whole;

    gf_merger_init(&merger, answers);
    while ((row = gf_merger_next(&merger)) && !gf_merger_has_gap(&merger) &&
           plan->result.rows.size <= size_max) {
        struct gf_datum place = row[rank.column];

        if (place.kind != GF_DATUM_NUMBER ||
            !(place.number >= (double)done_count && place.number < (double)scroll->fetch_count))
            return false;
        done_count = (uint64_t)place.number + 1;
        row_take(plan, row, &scratch);
    }
    is_whole = !row && !gf_merger_has_gap(&merger);
    if (!is_whole)
        scroll->fetch_count = done_count;
    scroll->keys_offset += keys_choose(scroll, scratch.work).size;
    scroll->fetch_count = is_whole ? 2 * scroll->fetch_count : done_count - done_count / 4;
    if (gf_scroll_defers_filter(plan))
        plan->result.total = scroll->seen_count;
    return is_whole || done_count > 0;
}

/* ---- a step ---------------------------------------------------------------------------------- */

void gf_scroll_ask(struct gf_scroll *scroll, struct gf_search_plan *base, uint64_t room_size,
                   struct gf_buf *question)
{
    struct gf_aggregate_plan *plan = (struct gf_aggregate_plan *)base;
    struct gf_search_wire wire = {base->work, question};

    GF_ASSERT(!scroll->has_ended && gf_scroll_suits(base));
    plan->scroll = scroll;
    scroll->fetch_size = smaller(room_size / FETCH_SHARES, FETCH_SIZE_MAX);
    base->keeps_statistics = true;
    gf_work_append(base->work, question, GF_SCROLL_MARK);
    gf_search_put_u64(&wire, step_of(plan));
    gf_search_put_bytes(&wire, gf_buf_bytes(&scroll->statistics));
    if (step_of(plan) == GF_SCROLL_LIST)
        list_ask(plan, room_size, &wire);
    else if (step_of(plan) == GF_SCROLL_FETCH)
        fetch_ask(plan, &wire);
    else if (step_of(plan) != GF_SCROLL_STATISTICS)
        gf_passes_ask(plan, room_size, &wire);
}

bool gf_scroll_merge(struct gf_aggregate_plan *plan, const struct gf_bytes *answers)
{
    struct gf_scroll *scroll = plan->scroll;

    if (step_of(plan) == GF_SCROLL_STATISTICS)
        return gf_selection_sum(plan->selection, answers, &scroll->statistics);
    plan->result = scroll->result;
    if (gf_passes_needed(plan))
        scroll->has_ended = gf_passes_merge(plan, answers);
    else if (!(step_of(plan) == GF_SCROLL_LIST ? list_merge : fetch_merge)(plan, answers))
        gf_work_fail(plan->base.work, "ERR a node sent a malformed part of the cursor");
    else
        scroll->has_ended = scroll->seen_count >= limit_of(plan) ||
                            (scroll->has_last_list && keys_left(scroll).size == 0);
    gf_aggregate_conclude(plan, scroll->has_ended);
    scroll->result = gf_aggregate_take(&plan->base);
    return gf_work_ok(plan->base.work);
}
