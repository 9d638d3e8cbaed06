/* Makes the rows of a range. Each bucket is computed on its own, so both directions agree. */
#include "modules/series/range.h"

#include <math.h>

#include "core/pace.h"
#include "modules/series/reader.h"
#include "modules/series/wire.h"

#define EMPTY_CELLS_MAX (1u << 24) /* a few words can ask for any number of empty buckets */
#define NO_SAMPLE ((struct gf_sample){-1, (double)NAN})

/* The nearest sample with a value on one side of some time, as it was last found. */
struct neighbour {
    struct gf_period valid; /* the times for which it is that */
    struct gf_sample sample;
};

struct run {
    const struct gf_range *range;
    struct gf_series_rows *rows;
    uint64_t rows_left;
    bool is_full; /* as in gf_series_tally */
    bool lacks_memory;
    struct neighbour neighbours[2]; /* after, before */
    struct gf_series_reader reader;
};

void gf_range_init(struct gf_range *range)
{
    memset(range, 0, offsetof(struct gf_range, times));
    range->period.to = INT64_MAX;
    range->count_max = UINT64_MAX;
    range->buckets.duration_ms = 1;
}

/* Returns whether more rows are wanted. */
static bool row_add(struct run *run, const union gf_cell *cells)
{
    struct gf_buf *buf = &run->rows->cells;
    size_t size = run->rows->width * sizeof(*cells);

    if (buf->capacity - buf->size < size &&
        gf_buf_try_reserve(buf, size + buf->size / 2) != GF_OK) {
        run->lacks_memory = true;
        return false;
    }
    memcpy(buf->data + buf->size, cells, size);
    buf->size += size;
    return --run->rows_left > 0;
}

static bool sample_add(void *run, struct gf_sample sample)
{
    return row_add(run, (union gf_cell[]){{.time_ms = sample.time_ms}, {.value = sample.value}});
}

/* ---- what looks beyond its bucket ------------------------------------------------------------ */

static bool value_keep(void *context, struct gf_sample sample)
{
    if (!isnan(sample.value))
        *(struct gf_sample *)context = sample;
    return isnan(sample.value);
}

/* At or before the time, or at or after it. Many empty buckets have the same one. */
static struct gf_sample neighbour_of(struct run *run, int64_t time_ms, bool is_before)
{
    struct neighbour *it = &run->neighbours[is_before];
    struct gf_period side = {is_before ? 0 : time_ms, is_before ? time_ms : INT64_MAX};

    if (time_ms >= it->valid.from && time_ms <= it->valid.to)
        return it->sample;
    it->sample = NO_SAMPLE;
    it->valid = side;
    if (!gf_series_walk(&run->reader, side, is_before, value_keep, &it->sample))
        *(is_before ? &it->valid.from : &it->valid.to) = it->sample.time_ms;
    return it->sample;
}

static struct gf_sample sample_between(struct gf_sample a, struct gf_sample b, int64_t time_ms)
{
    double share = (double)(time_ms - a.time_ms) / (double)(b.time_ms - a.time_ms);

    return (struct gf_sample){time_ms, a.value + (b.value - a.value) * share};
}

/* The mean height of the line through all samples, over the part of the bucket that it covers. */
static double weighted_mean(struct run *run, const struct gf_tally *tally, struct gf_period part)
{
    int64_t end_ms = part.to < run->range->period.to ? part.to + 1 : part.to;
    struct gf_sample before = neighbour_of(run, part.from - 1, true);
    struct gf_sample after =
        part.to < INT64_MAX ? neighbour_of(run, part.to + 1, false) : NO_SAMPLE;
    struct gf_sample first = tally->first, last = tally->last;

    if (tally->count == 0 && (before.time_ms < 0 || after.time_ms < 0))
        return (double)NAN;
    if (tally->count == 0)
        return (sample_between(before, after, part.from).value +
                sample_between(before, after, end_ms).value) /
               2;
    if (before.time_ms >= 0)
        first = sample_between(before, first, part.from);
    if (after.time_ms >= 0)
        last = sample_between(last, after, end_ms);
    if (first.time_ms == last.time_ms)
        return tally->first.value;
    return (gf_area_between(first, tally->first) + tally->area +
            gf_area_between(tally->last, last)) /
           (double)(last.time_ms - first.time_ms);
}

/* ---- buckets --------------------------------------------------------------------------------- */

static int64_t stamp_of(const struct gf_range *range, struct gf_period bucket)
{
    int64_t offset_ms = range->stamp == GF_STAMP_END      ? range->buckets.duration_ms
                        : range->stamp == GF_STAMP_MIDDLE ? range->buckets.duration_ms / 2
                                                          : 0;
    int64_t stamp_ms;

    return __builtin_add_overflow(bucket.from, offset_ms, &stamp_ms) ? INT64_MAX
                                                                     : gf_time_max(stamp_ms, 0);
}

/* Returns whether more rows are wanted. */
static bool bucket_add(struct run *run, struct gf_period bucket)
{
    const struct gf_range *range = run->range;
    struct gf_period part = {gf_time_max(bucket.from, range->period.from),
                             gf_time_min(bucket.to, range->period.to)};
    union gf_cell cells[1 + GF_RANGE_AGGREGATORS_MAX];
    struct gf_tally tally = {0};
    bool is_wanted = range->wants_empty;

    gf_series_tally(&run->reader, part, run->is_full, &tally);
    cells[0].time_ms = stamp_of(range, bucket);
    for (uint32_t i = 0; i < range->aggregators.count; i++)
        is_wanted |= gf_tally_has(&tally, range->aggregators.all[i]);
    for (uint32_t i = 0; i < range->aggregators.count && is_wanted; i++) {
        enum gf_aggregator aggregator = range->aggregators.all[i];

        if (aggregator == GF_AGGREGATOR_TWA)
            cells[1 + i].value = weighted_mean(run, &tally, part);
        else if (aggregator == GF_AGGREGATOR_LAST && tally.count == 0)
            cells[1 + i].value = neighbour_of(run, part.from - 1, true).value;
        else
            cells[1 + i].value = gf_tally_value(&tally, aggregator);
    }
    return !is_wanted || row_add(run, cells);
}

/* Takes the next bucket off `rest`. false: there is none. */
static bool bucket_next(struct run *run, struct gf_period *rest, struct gf_period *ret_bucket)
{
    const struct gf_range *range = run->range;
    struct gf_sample sample = {.time_ms = range->is_reversed ? rest->to : rest->from};

    if (rest->from > rest->to ||
        (!range->wants_empty && !gf_series_seek(&run->reader, *rest, range->is_reversed, &sample)))
        return false;
    *ret_bucket = gf_bucket_of(range->buckets, sample.time_ms);
    if (range->is_reversed)
        rest->to = ret_bucket->from - 1;
    else if (ret_bucket->to < rest->to)
        rest->from = ret_bucket->to + 1;
    else
        rest->to = -1;
    return true;
}

/* Empty buckets lie between those of the series' first sample and its last. */
static struct gf_period empty_period(struct run *run)
{
    const struct gf_range *range = run->range;
    struct gf_period all = {0, INT64_MAX};
    struct gf_sample first, last;

    if (!gf_series_seek(&run->reader, all, false, &first) ||
        !gf_series_seek(&run->reader, all, true, &last))
        return (struct gf_period){0, -1};
    return (struct gf_period){
        gf_time_max(range->period.from, gf_bucket_of(range->buckets, first.time_ms).from),
        gf_time_min(range->period.to, gf_bucket_of(range->buckets, last.time_ms).to)};
}

static void buckets_add(struct run *run)
{
    const struct gf_range *range = run->range;
    struct gf_period rest = range->wants_empty ? empty_period(run) : range->period, bucket;
    uint64_t rows_max = EMPTY_CELLS_MAX / run->rows->width;

    for (uint32_t i = 0; i < range->aggregators.count; i++)
        run->is_full |= range->aggregators.all[i] >= GF_AGGREGATOR_STD_P;
    run->lacks_memory = range->wants_empty && run->rows_left > rows_max &&
                        (rest.to - rest.from) / range->buckets.duration_ms > (int64_t)rows_max;
    while (!run->lacks_memory && bucket_next(run, &rest, &bucket) && bucket_add(run, bucket))
        gf_pace_step(run->reader.pace, 1);
}

bool gf_range_run(const struct gf_range *range, const struct gf_series *series, int64_t floor_ms,
                  struct gf_pace *pace, struct gf_series_rows *rows)
{
    struct run run; /* its reader is too large to be cleared */

    memset(&run, 0, offsetof(struct run, reader));
    run.range = range;
    run.rows = rows;
    run.rows_left = range->count_max;
    run.neighbours[0].valid = run.neighbours[1].valid = (struct gf_period){1, 0};
    rows->width = gf_range_width(range);
    gf_series_reader_init(&run.reader, series, range, floor_ms, pace);
    if (run.rows_left > 0 && range->aggregators.count > 0)
        buckets_add(&run);
    else if (run.rows_left > 0)
        (void)gf_series_walk(&run.reader, range->period, range->is_reversed, sample_add, &run);
    return !run.lacks_memory;
}

uint64_t gf_range_steps(const struct gf_range *range, const struct gf_series *series)
{
    int64_t to_ms = gf_time_min(range->period.to, gf_series_last_ms(series));
    uint32_t first = gf_series_block_at(series, range->period.from);
    uint32_t last = gf_series_block_at(series, range->period.to);
    uint64_t steps = last > first ? (uint64_t)(last - first) * GF_BLOCK_SAMPLES : 0;

    if (range->wants_empty && range->has_latest)
        return UINT64_MAX;
    if (range->wants_empty && to_ms > range->period.from)
        return steps + (uint64_t)((to_ms - range->period.from) / range->buckets.duration_ms);
    if (range->aggregators.count == 0 && !range->has_bounds && range->count_max < steps)
        return range->count_max;
    return steps;
}

/* ---- on its way to another core or node ------------------------------------------------------ */

void gf_range_save(const struct gf_range *range, struct gf_saver *saver)
{
    gf_save_u64(saver, (uint64_t)range->period.from);
    gf_save_u64(saver, (uint64_t)range->period.to);
    gf_save_u64(saver, range->count_max);
    gf_save_u64(saver, range->is_reversed);
    gf_save_u64(saver, range->has_latest);
    gf_save_u64(saver, (uint64_t)range->latest.time_ms);
    gf_save_double(saver, range->latest.value);
    gf_save_u64(saver, range->aggregators.count);
    for (uint32_t i = 0; i < range->aggregators.count; i++)
        gf_save_u64(saver, range->aggregators.all[i]);
    gf_save_u64(saver, (uint64_t)range->buckets.duration_ms);
    gf_save_u64(saver, (uint64_t)range->buckets.align_ms);
    gf_save_u64(saver, range->stamp);
    gf_save_u64(saver, range->wants_empty);
    gf_save_u64(saver, range->has_bounds);
    gf_save_double(saver, range->min);
    gf_save_double(saver, range->max);
    gf_save_u64(saver, range->times_count);
    for (uint32_t i = 0; i < range->times_count; i++)
        gf_save_u64(saver, (uint64_t)range->times[i]);
}

bool gf_range_load(struct gf_range *range, struct gf_loader *loader)
{
    range->period.from = gf_series_load_time(loader);
    range->period.to = gf_series_load_time(loader);
    range->count_max = gf_load_u64(loader);
    range->is_reversed = gf_series_load_up_to(loader, 1);
    range->has_latest = gf_series_load_up_to(loader, 1);
    range->latest.time_ms = gf_series_load_time(loader);
    range->latest.value = gf_load_double(loader);
    range->aggregators.count = (uint8_t)gf_series_load_up_to(loader, GF_RANGE_AGGREGATORS_MAX);
    for (uint32_t i = 0; i < range->aggregators.count; i++)
        range->aggregators.all[i] = (uint8_t)gf_series_load_up_to(loader, GF_AGGREGATORS - 1);
    range->buckets.duration_ms = gf_series_load_time(loader);
    range->buckets.align_ms = gf_series_load_time(loader);
    range->stamp = (uint8_t)gf_series_load_up_to(loader, GF_STAMP_END);
    range->wants_empty = gf_series_load_up_to(loader, 1);
    range->has_bounds = gf_series_load_up_to(loader, 1);
    range->min = gf_load_double(loader);
    range->max = gf_load_double(loader);
    range->times_count = (uint32_t)gf_series_load_up_to(loader, GF_RANGE_TIMES_MAX);
    for (uint32_t i = 0; i < range->times_count; i++)
        range->times[i] = gf_series_load_time(loader);
    return gf_loader_ok(loader) && range->buckets.duration_ms > 0;
}
