/* The bytes of a tranche are its groups or rows, then any end of its range; each after a tag. */
#include "modules/aggregate/tranche.h"

#include "core/text.h"

#define GROUPS_SHARES 3u /* of the work's memory */
#define WINDOW_SHARES 5u

enum tag { TAG_ITEM, TAG_LAST };

static bool has_groups(const struct gf_tranche *tranche)
{
    return tranche->stage->kind == GF_STAGE_GROUP;
}

/* ---- memory ---------------------------------------------------------------------------------- */

static void memory_swap(struct gf_tranche *tranche)
{
    struct gf_work_mark other = gf_work_mark(tranche->work);

    tranche->work->blocks = tranche->memory.blocks;
    tranche->work->free = tranche->memory.free;
    tranche->work->free_size = tranche->memory.free_size;
    tranche->memory = other;
}

/* Until memory_leave, the work allocates from the tranche's memory. */
static void memory_enter(struct gf_tranche *tranche)
{
    memory_swap(tranche);
    gf_scratch_reset(&tranche->scratch);
    tranche->memory_size += tranche->work->budget.bytes_left;
}

static void memory_leave(struct gf_tranche *tranche)
{
    tranche->memory_size -= tranche->work->budget.bytes_left;
    memory_swap(tranche);
}

static void memory_free(struct gf_tranche *tranche)
{
    memory_swap(tranche);
    gf_work_deinit(tranche->work);
    memory_swap(tranche);
    tranche->memory_size = 0;
    tranche->scratch = (struct gf_scratch){.work = tranche->work};
    tranche->groups.set = (struct gf_distinct){0};
}

void gf_tranche_init(struct gf_tranche *tranche, struct gf_bytes after)
{
    const struct gf_stage *stage = tranche->stage;
    struct gf_work *work = tranche->work;
    struct gf_loader loader = gf_search_loader(after);
    struct gf_scratch after_memory = {.work = work};
    uint64_t share = work->budget.bytes_left / WINDOW_SHARES;

    tranche->width = has_groups(tranche) ? stage->grouping.keys_count : stage->order.width + 1;
    GF_ASSERT(tranche->range.order.width <= tranche->width);
    tranche->scratch.work = tranche->last_copy.work = work;
    tranche->memory_size_max = work->budget.bytes_left / GROUPS_SHARES;
    tranche->groups = (struct gf_groups){
        .grouping = &stage->grouping, .scratch = &tranche->scratch, .range = &tranche->range};
    tranche->window =
        (struct gf_window){.work = work,
                           .order = {stage->order.keys, stage->order.keys_count, tranche->width,
                                     tranche->wanted_count},
                           .size_max = tranche->size_max < share ? tranche->size_max : share};
    if (after.size > 0)
        tranche->range.after = gf_datums_load(&after_memory, &loader, tranche->width);
    gf_search_loaded(work, &loader);
}

void gf_tranche_deinit(struct gf_tranche *tranche)
{
    gf_window_clear(&tranche->window);
    memory_free(tranche);
}

static void range_narrow(struct gf_tranche *tranche, const struct gf_datum *last)
{
    struct gf_datum *copy;

    if (!last || !gf_best_range_has(tranche->work, &tranche->range, last))
        return;
    gf_scratch_reset(&tranche->last_copy);
    copy =
        gf_scratch_alloc(&tranche->last_copy, gf_datums_size(tranche->work, last, tranche->width));
    if (!copy || !gf_work_ok(tranche->work))
        return;
    gf_datums_copy(tranche->work, copy, last, tranche->width);
    tranche->range.last = copy;
}

/* ---- reading --------------------------------------------------------------------------------- */

/* Writes the states or the final rows of the first groups. Returns their number. */
static uint64_t groups_put(struct gf_tranche *tranche, struct gf_buf *buf, uint64_t count_max,
                           bool is_final)
{
    struct gf_search_wire wire = {tranche->work, buf};
    uint64_t count = 0;

    gf_distinct_sort(&tranche->groups.set, wire.work, &tranche->range.order);
    for (const struct gf_distinct_entry *it = tranche->groups.set.first;
         it && gf_best_range_has(wire.work, &tranche->range, it->row); it = it->next) {
        const struct gf_datum *row;

        memory_enter(tranche);
        if (!is_final) {
            gf_search_put_u64(&wire, TAG_ITEM);
            gf_groups_put_one(&tranche->groups, it, &wire);
        } else if ((row = gf_groups_row(&tranche->groups, it))) {
            gf_datums_put(&wire, row, tranche->stage->grouping.layout.width);
        }
        memory_leave(tranche);
        if ((++count >= count_max || buf->size > tranche->size_max) && it->next)
            range_narrow(tranche, it->row);
    }
    return count;
}

static uint64_t rows_put(struct gf_tranche *tranche, struct gf_buf *buf, bool is_final)
{
    struct gf_search_wire wire = {tranche->work, buf};
    uint64_t count = 0;

    memory_enter(tranche);
    if (is_final)
        gf_window_sort(&tranche->window);
    for (uint64_t i = 0; i < tranche->window.count && gf_work_step(wire.work, 1); i++) {
        struct gf_loader loader = gf_window_next(&tranche->window);
        const struct gf_datum *row = gf_datums_load(&tranche->scratch, &loader, tranche->width);

        if (row && gf_best_range_has(wire.work, &tranche->range, row)) {
            if (!is_final)
                gf_search_put_u64(&wire, TAG_ITEM);
            gf_datums_put(&wire, row, is_final ? tranche->stage->order.width : tranche->width);
            count++;
        }
        gf_scratch_reset(&tranche->scratch);
    }
    memory_leave(tranche);
    return count;
}

static uint64_t items_put(struct gf_tranche *tranche, struct gf_buf *buf, bool is_final)
{
    return has_groups(tranche) ? groups_put(tranche, buf, UINT64_MAX, is_final)
                               : rows_put(tranche, buf, is_final);
}

void gf_tranche_put(struct gf_tranche *tranche, struct gf_buf *buf)
{
    struct gf_search_wire wire = {tranche->work, buf};

    items_put(tranche, buf, false);
    if (!tranche->range.last)
        return;
    gf_search_put_u64(&wire, TAG_LAST);
    gf_datums_put(&wire, tranche->range.last, tranche->width);
}

uint64_t gf_tranche_finish(struct gf_tranche *tranche, struct gf_buf *rows, struct gf_buf *after)
{
    struct gf_search_wire wire = {tranche->work, after};
    uint64_t count = items_put(tranche, rows, true);

    after->size = 0;
    if (tranche->range.last)
        gf_datums_put(&wire, tranche->range.last, tranche->width);
    return count;
}

/* ---- filling --------------------------------------------------------------------------------- */

/* A work cannot free single groups. So the first two thirds go through bytes into new memory. */
static void groups_shrink(struct gf_tranche *tranche)
{
    struct gf_buf kept = {0};
    uint64_t count = groups_put(tranche, &kept, 2 * tranche->groups.set.count / 3, false);
    struct gf_loader loader = gf_search_loader(gf_buf_bytes(&kept));

    memory_free(tranche);
    memory_enter(tranche);
    for (; count > 0 && gf_work_step(tranche->work, 1); count--) {
        (void)gf_load_u64(&loader); /* TAG_ITEM */
        gf_groups_merge(&tranche->groups, &loader);
    }
    memory_leave(tranche);
    gf_budget_give(&tranche->work->budget, kept.size);
    gf_buf_deinit(&kept);
}

/* After each group or row. A window has made room by itself. */
static void tranche_fit(struct gf_tranche *tranche)
{
    range_narrow(tranche, tranche->window.bound);
    tranche->window.bound = NULL;
    while (tranche->memory_size > tranche->memory_size_max && tranche->groups.set.count > 1 &&
           gf_work_ok(tranche->work))
        groups_shrink(tranche);
}

static void position_add(struct gf_tranche *tranche, const struct gf_datum *position)
{
    if (position && gf_best_range_has(tranche->work, &tranche->range, position))
        gf_window_add(&tranche->window, position, GF_BYTES(""));
}

void gf_tranche_add(struct gf_tranche *tranche, const struct gf_datum *row, struct gf_datum place)
{
    struct gf_datum *position;

    memory_enter(tranche);
    if (has_groups(tranche)) {
        /* Each pass draws the same RANDOM_SAMPLE, because later stages may depend on it. */
        tranche->groups.seed = tranche->seed ^ gf_datums_hash(tranche->work, &place, 1);
        gf_groups_add(&tranche->groups, row, place);
    } else if ((position = gf_scratch_alloc(&tranche->scratch, tranche->width * sizeof(*row)))) {
        memcpy(position, row, (tranche->width - 1) * sizeof(*row));
        position[tranche->width - 1] = place.kind == GF_DATUM_NUMBER ? place : GF_NULL_DATUM;
        position_add(tranche, position);
    }
    memory_leave(tranche);
    tranche_fit(tranche);
}

void gf_tranche_merge(struct gf_tranche *tranche, struct gf_bytes bytes)
{
    struct gf_loader loader = gf_search_loader(bytes);

    while (gf_loader_ok(&loader) && gf_loader_left(&loader) > 0 && gf_work_step(tranche->work, 1)) {
        uint64_t tag = gf_load_u64(&loader);
        const struct gf_datum *last = NULL;

        memory_enter(tranche);
        if (tag == TAG_LAST)
            last = gf_datums_load(&tranche->scratch, &loader, tranche->width);
        else if (tag != TAG_ITEM)
            gf_loader_fail(&loader);
        else if (has_groups(tranche))
            gf_groups_merge(&tranche->groups, &loader);
        else
            position_add(tranche, gf_datums_load(&tranche->scratch, &loader, tranche->width));
        memory_leave(tranche);
        range_narrow(tranche, last);
        tranche_fit(tranche);
    }
    gf_search_loaded(tranche->work, &loader);
}
