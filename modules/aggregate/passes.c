/* The levels of a plan, and their progress. See passes.h. */
#include "modules/aggregate/passes.h"

#include "core/alloc.h"
#include "core/text.h"
#include "modules/aggregate/matches.h"
#include "modules/aggregate/pipeline.h"
#include "modules/aggregate/scroll.h"
#include "modules/aggregate/tranche.h"

#define LEVELS_MAX 32u
#define FARTHEST_WIDTH 2u /* a row of KNN begins with its key and its distance */
#define TRANCHE_SHARES 4u /* of the room */
#define COPIES_SHARES 4u  /* of the work's memory */

/* What a level keeps between two steps. Zeroed: at its beginning. */
struct progress {
    struct gf_buf held;   /* its tranche so far; or, while it drains, the rows of that */
    struct gf_buf after;  /* where that tranche begins; or, while it drains, any next one */
    uint64_t taken_count; /* rows of its input in this pass */
    uint64_t given_count; /* rows of all its tranches */
    uint64_t paged_count; /* those of them that have arrived at its page, or its end */
};

struct gf_passes {
    uint64_t tranche_size;
    uint64_t copies_size; /* fixed: it decides the order of matches, and so how sums are rounded */
    bool is_counting;     /* a first run finds only the total */
    uint32_t first_index; /* the level that the parts run: 0, or 1 once `farthest` is known */
    struct gf_buf farthest; /* the key and the distance of the last row of KNN */
    bool is_draining;
    uint32_t draining_index; /* the level */
    size_t offset;           /* of its next row */
    uint64_t rows_left;
    uint32_t levels_count; /* or more */
    struct progress levels[];
};

/* ---- levels ---------------------------------------------------------------------------------- */

struct level {
    const struct gf_stage *stage; /* NULL: the levels have ended */
    struct gf_best_order order;   /* as wide as it takes to tell two positions apart */
    uint64_t limit;               /* of the stage */
    uint32_t width;               /* of its rows */
    const struct gf_stage *page;  /* a LIMIT or SORTBY that gets its rows in order; or NULL */
    const struct gf_stage *next;  /* of the next level */
    uint32_t next_width;          /* of that level's order, if it is a SORTBY */
};

/* The next GROUPBY, SORTBY or LIMIT. Lowers `kept_count` to the first column that changes. */
static const struct gf_stage *stages_skip(struct gf_work *work, const struct gf_stage *it,
                                          uint32_t *kept_count)
{
    for (; it && it->kind < GF_STAGE_LIMIT; it = it->next) {
        gf_work_step(work, 1);
        if (it->kind == GF_STAGE_APPLY && it->column < *kept_count)
            *kept_count = it->column;
    }
    return it;
}

/* Whether the level can give its rows in the order of the SORTBY after it. */
static bool can_sort(struct gf_work *work, const struct level *level, uint32_t kept_count)
{
    const struct gf_best_order *own = &level->order, *wanted = &level->next->order;

    if (level->stage->kind != GF_STAGE_GROUP) {
        GF_ASSERT(own->keys_count == 1); /* only KNN sorts before a SORTBY */
        return wanted->keys_count == 1 && wanted->keys->column == own->keys->column &&
               !wanted->keys->descends && own->keys->column < kept_count;
    }
    for (uint32_t i = 0; i < wanted->keys_count; i++) {
        gf_work_step(work, 1);
        if (wanted->keys[i].column >= own->width)
            return false;
    }
    return own->width <= kept_count;
}

static struct level level_next(struct gf_work *work, const struct level *before)
{
    const struct gf_stage *stage = before->next;
    struct level level = {.stage = stage};
    uint32_t kept_count = UINT32_MAX;
    bool groups;

    if (!stage)
        return level;
    groups = stage->kind == GF_STAGE_GROUP;
    level.order = stage->order;
    level.order.width = groups ? stage->grouping.keys_count : before->next_width;
    level.limit = groups ? UINT64_MAX : stage->order.limit;
    level.width = groups ? stage->grouping.layout.width : stage->order.width;
    level.next = stages_skip(work, stage->next, &kept_count);
    /* If APPLY replaces a key, two rows may differ only in their numbers. */
    level.next_width = level.order.width <= kept_count ? level.order.width : level.width + 1;
    if (!level.next || level.next->kind == GF_STAGE_GROUP)
        return level;
    if (level.next->kind == GF_STAGE_SORT) {
        if (!can_sort(work, &level, kept_count))
            return level;
        level.order.keys = level.next->order.keys;
        level.order.keys_count = level.next->order.keys_count;
    }
    level.page = level.next;
    level.next = stages_skip(work, level.page->next, &kept_count);
    return level;
}

static struct level level_at(const struct gf_aggregate_plan *plan, uint32_t index)
{
    uint32_t unused = 0;
    struct level level = {.next = stages_skip(plan->base.work, plan->stages, &unused),
                          .next_width = GF_KEY_PROPERTY + 1};

    for (uint32_t i = 0; i <= index; i++)
        level = level_next(plan->base.work, &level);
    return level;
}

static uint32_t levels_count_max(const struct gf_aggregate_plan *plan)
{
    uint32_t count = 0;

    for (const struct gf_stage *it = plan->stages; it; it = it->next) {
        gf_work_step(plan->base.work, 1);
        count += it->kind >= GF_STAGE_LIMIT;
    }
    return count;
}

static bool has_nearest(const struct gf_aggregate_plan *plan)
{
    return gf_selection_nearest(plan->selection) != UINT64_MAX;
}

/* Whether the level is KNN, and the next one a SORTBY. */
static bool is_sorted_again(const struct level *level)
{
    return level->stage->kind == GF_STAGE_SORT && level->next && level->next->kind == GF_STAGE_SORT;
}

bool gf_passes_needed(const struct gf_aggregate_plan *plan)
{
    return plan->output != &plan->documents || has_nearest(plan);
}

bool gf_passes_suit(const struct gf_aggregate_plan *plan)
{
    return levels_count_max(plan) <= LEVELS_MAX;
}

/* ---- the state ------------------------------------------------------------------------------- */

static struct gf_passes *passes_create(const struct gf_aggregate_plan *plan)
{
    uint32_t count = levels_count_max(plan);
    size_t size = sizeof(struct gf_passes) + count * sizeof(struct progress);
    struct gf_passes *passes = memset(gf_alloc(GF_MEMORY_OTHER, size), 0, size);

    passes->copies_size = plan->base.work->budget.bytes_left / COPIES_SHARES;
    passes->is_counting = plan->counts;
    passes->levels_count = count;
    return passes;
}

static void progress_reset(struct progress *progress)
{
    gf_buf_deinit(&progress->held);
    gf_buf_deinit(&progress->after);
    *progress = (struct progress){0};
}

void gf_passes_destroy(struct gf_passes *passes)
{
    if (!passes)
        return;
    for (uint32_t i = 0; i < passes->levels_count; i++)
        progress_reset(&passes->levels[i]);
    gf_buf_deinit(&passes->farthest);
    gf_free(GF_MEMORY_OTHER, passes);
}

size_t gf_passes_size(const struct gf_passes *passes)
{
    size_t size = passes ? sizeof(*passes) + passes->farthest.size : 0;

    for (uint32_t i = 0; passes && i < passes->levels_count; i++)
        size +=
            sizeof(struct progress) + passes->levels[i].held.size + passes->levels[i].after.size;
    return size;
}

bool gf_passes_are_draining(const struct gf_passes *passes)
{
    return passes && passes->is_draining;
}

/* ---- the question and its answer ------------------------------------------------------------- */

void gf_passes_ask(struct gf_aggregate_plan *plan, uint64_t room_size, struct gf_search_wire *wire)
{
    struct gf_passes *passes = plan->scroll->passes ?: passes_create(plan);
    const struct progress *first = &passes->levels[passes->first_index];

    plan->scroll->passes = passes;
    passes->tranche_size =
        room_size / (passes->levels_count > TRANCHE_SHARES ? passes->levels_count : TRANCHE_SHARES);
    if (passes->is_draining)
        return;
    gf_search_put_bytes(wire,
                        passes->first_index > 0 ? gf_buf_bytes(&passes->farthest) : GF_BYTES(""));
    gf_search_put_u64(wire, passes->tranche_size / plan->base.request.parts_count);
    gf_search_put_u64(wire, level_at(plan, passes->first_index).limit - first->given_count);
    gf_search_put_u64(wire, plan->scroll->seed);
    gf_search_put_u64(wire, passes->copies_size);
    gf_search_put_bytes(wire, gf_buf_bytes(&first->after));
}

/* Keys break ties, and draw samples. */
static bool needs_keys(const struct gf_stage *stage)
{
    for (uint32_t i = 0; i < stage->grouping.clauses_count; i++) {
        enum gf_reducer_form form = stage->grouping.clauses[i].reducer.type->form;

        if (form == GF_REDUCER_BY || form == GF_REDUCER_SIZE)
            return true;
    }
    return stage->kind != GF_STAGE_GROUP;
}

/* The level that the part runs. Sets `nearest` if that takes the place of the level of KNN. */
static struct level level_load(const struct gf_aggregate_plan *plan, struct gf_loader *question,
                               struct gf_best_range *nearest)
{
    struct gf_loader farthest = gf_search_loader(gf_load_bytes(question));
    struct gf_scratch memory = {.work = plan->base.work};
    struct level level = level_at(plan, 0);

    GF_ASSERT(level.stage != NULL);
    nearest->order = level.order;
    if (gf_loader_left(&farthest) > 0 && is_sorted_again(&level))
        nearest->last = gf_datums_load(&memory, &farthest, FARTHEST_WIDTH);
    gf_search_loaded(memory.work, &farthest);
    return nearest->last ? level_next(memory.work, &level) : level;
}

void gf_passes_answer(struct gf_aggregate_plan *plan, struct gf_search_host *host,
                      struct gf_bytes statistics, struct gf_loader *question, struct gf_buf *answer)
{
    struct gf_work *work = plan->base.work;
    struct gf_best_range nearest = {0};
    struct level level = level_load(plan, question, &nearest);
    const struct gf_stage *first = nearest.last ? plan->stages->next : plan->stages;
    struct gf_scratch scratch = {.work = work};
    struct gf_tranche tranche = {.work = work, .stage = level.stage, .range.order = level.order};
    struct gf_aggregate_matches matches = {.plan = plan,
                                           .host = host,
                                           .scratch = &scratch,
                                           .skips_all_fields = plan->output != &plan->documents,
                                           .wanted_count = UINT64_MAX};
    uint64_t copies_size, share = work->budget.bytes_left / (COPIES_SHARES - 1);
    bool is_found;

    if (has_nearest(plan))
        matches.range = nearest.last ? &nearest : &tranche.range;
    tranche.size_max = gf_load_u64(question);
    tranche.wanted_count = gf_load_u64(question);
    tranche.seed = gf_load_u64(question);
    copies_size = gf_load_u64(question);
    matches.copies_size_max = 1 + (copies_size < share ? copies_size : share);
    matches.needs_keys = needs_keys(level.stage);
    is_found = gf_aggregate_matches_find(&matches, statistics);
    gf_tranche_init(&tranche, gf_load_bytes(question));
    for (struct gf_datum *row; is_found && (row = gf_aggregate_matches_next(&matches));) {
        if (gf_aggregate_evaluate(plan, first, row, &scratch))
            gf_tranche_add(&tranche, row, row[GF_KEY_PROPERTY]);
    }
    gf_aggregate_matches_deinit(&matches);
    gf_tranche_put(&tranche, answer);
    gf_tranche_deinit(&tranche);
}

/* ---- the origin ------------------------------------------------------------------------------ */

static void total_raise(struct gf_aggregate_plan *plan, uint64_t count)
{
    if (plan->result.total < count)
        plan->result.total = count;
}

static void tranche_open(struct gf_tranche *tranche, const struct gf_aggregate_plan *plan,
                         uint32_t index)
{
    struct gf_passes *passes = plan->scroll->passes;
    struct progress *progress = &passes->levels[index];
    struct level level = level_at(plan, index);

    GF_ASSERT(level.stage && index < passes->levels_count);
    *tranche = (struct gf_tranche){.work = plan->base.work,
                                   .stage = level.stage,
                                   .size_max = passes->tranche_size,
                                   .wanted_count = level.limit - progress->given_count,
                                   .seed = plan->scroll->seed,
                                   .range.order = level.order};
    gf_tranche_init(tranche, gf_buf_bytes(&progress->after));
    gf_tranche_merge(tranche, gf_buf_bytes(&progress->held));
    gf_buf_deinit(&progress->held);
}

/* At the end of a pass, the level begins to drain. */
static void tranche_close(struct gf_tranche *tranche, struct gf_aggregate_plan *plan,
                          uint32_t index, bool ends_pass)
{
    struct gf_passes *passes = plan->scroll->passes;
    struct progress *progress = &passes->levels[index];

    GF_ASSERT(!passes->is_draining && progress->held.size == 0);
    if (ends_pass) {
        if (tranche->stage == plan->page) {
            total_raise(plan, progress->taken_count);
            passes->is_counting = false;
        }
        passes->rows_left = gf_tranche_finish(tranche, &progress->held, &progress->after);
        passes->is_draining = true;
        passes->draining_index = index;
        passes->offset = progress->taken_count = 0;
    } else {
        gf_tranche_put(tranche, &progress->held);
    }
    gf_tranche_deinit(tranche);
}

/* Runs the stages up to the next level. Returns whether the row goes on. */
static bool row_pass(const struct gf_aggregate_plan *plan, const struct level *level,
                     struct progress *progress, struct gf_datum *row, struct gf_scratch *scratch)
{
    uint64_t index;

    if (progress->given_count++ < level->stage->offset ||
        !gf_aggregate_evaluate(plan, level->stage->next, row, scratch))
        return false;
    index = progress->paged_count++;
    return !level->page || (index >= level->page->offset && index < level->page->order.limit &&
                            gf_aggregate_evaluate(plan, level->page->next, row, scratch));
}

static void farthest_set(struct gf_passes *passes, struct gf_work *work, const struct gf_datum *row)
{
    struct gf_search_wire wire = {work, &passes->farthest};

    wire.buf->size = 0;
    gf_datums_put(&wire, row, FARTHEST_WIDTH);
    gf_budget_give(&work->budget, wire.buf->size); /* the next one takes its place */
}

static bool has_enough(const struct gf_passes *passes, const struct level *level)
{
    const struct progress *progress = &passes->levels[passes->draining_index];

    return progress->given_count >= level->limit ||
           (level->page && progress->paged_count >= level->page->order.limit &&
            (level->next || !passes->is_counting));
}

/* Gives rows to `next`, or without that to the result. Returns whether the level has ended; it is
 * then at its beginning again. */
static bool level_drain(struct gf_aggregate_plan *plan, const struct level *level,
                        struct gf_tranche *next)
{
    struct gf_passes *passes = plan->scroll->passes;
    struct progress *progress = &passes->levels[passes->draining_index];
    struct gf_loader loader = gf_search_loader(gf_buf_bytes(&progress->held));
    struct gf_scratch scratch = {.work = plan->base.work};
    uint64_t size_max = plan->result.rows.size + plan->scroll->fetch_size;

    loader.at += passes->offset;
    for (; passes->rows_left > 0 && !has_enough(passes, level); passes->rows_left--) {
        struct gf_datum *row;

        passes->offset = progress->held.size - gf_loader_left(&loader);
        if (plan->result.rows.size > size_max)
            return false;
        gf_scratch_reset(&scratch);
        row = gf_datums_load(&scratch, &loader, level->width);
        if (!row) {
            gf_search_loaded(scratch.work, &loader);
            break;
        }
        if (is_sorted_again(level))
            farthest_set(passes, scratch.work, row);
        if (row_pass(plan, level, progress, row, &scratch)) {
            if (next)
                gf_tranche_add(next, row, gf_datum_of_number((double)progress[1].taken_count++));
            else if (!passes->is_counting)
                gf_aggregate_output(plan, row);
        }
        if (!next)
            total_raise(plan, progress->paged_count);
    }
    passes->is_draining = false;
    gf_buf_deinit(&progress->held);
    if (progress->after.size > 0 && !has_enough(passes, level))
        return false;
    progress_reset(progress);
    passes->first_index = passes->farthest.size > 0;
    return true;
}

bool gf_passes_merge(struct gf_aggregate_plan *plan, const struct gf_bytes *answers)
{
    struct gf_passes *passes = plan->scroll->passes;
    uint32_t index = passes->draining_index;
    struct level level = level_at(plan, index);
    struct gf_tranche tranche;

    if (!passes->is_draining) {
        tranche_open(&tranche, plan, passes->first_index);
        for (uint32_t i = 0; i < plan->base.request.parts_count; i++)
            gf_tranche_merge(&tranche, answers[i]);
        tranche_close(&tranche, plan, passes->first_index, true);
    } else if (level.next) {
        tranche_open(&tranche, plan, index + 1);
        tranche_close(&tranche, plan, index + 1, level_drain(plan, &level, &tranche));
    } else if (level_drain(plan, &level, NULL)) {
        if (!passes->is_counting)
            return true;
        passes->is_counting = false;
    }
    return false;
}
