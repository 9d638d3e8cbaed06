/* Selection by samples, and a merge sort of packed records. See window.h. */
#include "modules/aggregate/window.h"

#include "core/random.h"
#include "core/text.h"

#define SAMPLE_COUNT 63u /* a third of them stands for half of the rows once in 250 times */

static struct gf_bytes record_at(const struct gf_window *window, size_t offset)
{
    uint32_t size;

    GF_ASSERT(offset < window->records.size);
    memcpy(&size, window->records.data + offset, sizeof(size));
    return (struct gf_bytes){window->records.data + offset, size};
}

static struct gf_loader loader_of(struct gf_bytes record)
{
    return (struct gf_loader){.at = record.data + sizeof(uint32_t),
                              .end = record.data + record.size};
}

/* Valid until the next row of that side. NULL: the work has failed. */
static const struct gf_datum *row_at(struct gf_window *window, size_t offset, uint32_t side)
{
    struct gf_loader loader = loader_of(record_at(window, offset));
    struct gf_scratch *scratch = &window->scratches[side];

    scratch->work = window->work;
    gf_scratch_reset(scratch);
    return gf_datums_load(scratch, &loader, window->order.width);
}

static void records_free(struct gf_window *window, struct gf_buf *records)
{
    gf_budget_give(&window->work->budget, records->size);
    gf_buf_deinit(records);
}

void gf_window_clear(struct gf_window *window)
{
    records_free(window, &window->records);
    window->count = window->offset = 0;
    window->bound = NULL;
}

/* ---- filling --------------------------------------------------------------------------------- */

/* One random row of each stretch: a fixed stride could meet a period of the values. */
static void bound_choose(struct gf_window *window)
{
    uint64_t count = window->count < SAMPLE_COUNT ? window->count : SAMPLE_COUNT, index = 0;
    struct gf_best_order order = window->order;
    size_t offset = 0;

    GF_ASSERT(count > 1);
    order.limit = 2 * count / 3;
    window->sample.count = 0;
    for (uint64_t i = 0; i < count; i++) {
        uint64_t chosen =
            i * window->count / count + gf_random_next(&window->seed) % (window->count / count);
        const struct gf_datum *row;

        for (; index < chosen && gf_work_step(window->work, 1); index++)
            offset += record_at(window, offset).size;
        row = row_at(window, offset, 0);
        if (row)
            gf_best_offer(&window->sample, window->work, &order, row);
    }
    window->bound = gf_work_ok(window->work) ? window->sample.slots[0].row : NULL;
}

static void window_shrink(struct gf_window *window)
{
    struct gf_buf kept = {0};
    const struct gf_datum *row;

    bound_choose(window);
    for (size_t offset = 0; offset < window->records.size && (row = row_at(window, offset, 0));) {
        struct gf_bytes record = record_at(window, offset);

        if (gf_best_precedes(window->work, &window->order, window->bound, row))
            window->count--;
        else
            gf_work_append(window->work, &kept, record);
        offset += record.size;
    }
    records_free(window, &window->records);
    window->records = kept;
}

static bool is_full(const struct gf_window *window)
{
    return window->count / 2 > window->order.limit ||
           (window->count > 1 && window->records.size > window->size_max);
}

void gf_window_add(struct gf_window *window, const struct gf_datum *row, struct gf_bytes payload)
{
    struct gf_search_wire wire = {window->work, &window->records};
    size_t offset = wire.buf->size;
    uint32_t size = 0;

    gf_work_append(wire.work, wire.buf, (struct gf_bytes){(const char *)&size, sizeof(size)});
    gf_datums_put(&wire, row, window->order.width);
    if (!gf_work_append(wire.work, wire.buf, payload))
        return;
    if (__builtin_sub_overflow(wire.buf->size, offset, &size))
        gf_budget_close(&wire.work->budget, GF_BUDGET_NO_BYTES);
    memcpy(wire.buf->data + offset, &size, sizeof(size));
    window->count++;
    while (gf_work_ok(wire.work) && is_full(window))
        window_shrink(window);
}

/* ---- reading --------------------------------------------------------------------------------- */

/* Two sorted runs: from `start` to ends[0], and from there to ends[1]. */
static void runs_merge(struct gf_window *window, size_t start, const size_t ends[2], char *spare)
{
    size_t offsets[2] = {start, ends[0]}, size = 0;
    const struct gf_datum *rows[2] = {row_at(window, start, 0), row_at(window, ends[0], 1)};
    struct gf_work *work = window->work;

    while (rows[0]) { /* the rest of the second run is in its place */
        bool side = rows[1] && gf_best_precedes(work, &window->order, rows[1], rows[0]);
        struct gf_bytes record = record_at(window, offsets[side]);

        gf_pace_copy(work->budget.pace, spare + size, record);
        gf_work_step(work, record.size / GF_PACE_STEP_SIZE);
        size += record.size;
        offsets[side] += record.size;
        rows[side] = offsets[side] < ends[side] ? row_at(window, offsets[side], side) : NULL;
    }
    gf_pace_copy(work->budget.pace, window->records.data + start, (struct gf_bytes){spare, size});
}

/* Returns where the `count` records end. */
static size_t records_sort(struct gf_window *window, size_t start, uint64_t count, char *spare)
{
    size_t ends[2];

    if (count == 0 || !gf_work_ok(window->work))
        return start;
    if (count == 1)
        return start + record_at(window, start).size;
    ends[0] = records_sort(window, start, count / 2, spare);
    ends[1] = records_sort(window, ends[0], count - count / 2, spare);
    if (gf_work_ok(window->work))
        runs_merge(window, start, ends, spare);
    return ends[1];
}

void gf_window_sort(struct gf_window *window)
{
    struct gf_buf spare = {0};

    if (window->count > 1 && gf_work_append(window->work, &spare, gf_buf_bytes(&window->records)))
        records_sort(window, 0, window->count, spare.data);
    records_free(window, &spare);
}

struct gf_loader gf_window_next(struct gf_window *window)
{
    struct gf_bytes record = record_at(window, window->offset);

    window->offset += record.size;
    return loader_of(record);
}
