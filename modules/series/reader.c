/* See reader.h. */
#include "modules/series/reader.h"

#include "core/pace.h"

#define SAMPLES_PER_STEP 4u

void gf_series_reader_init(struct gf_series_reader *reader, const struct gf_series *series,
                           const struct gf_range *range, int64_t floor_ms, struct gf_pace *pace)
{
    static const struct gf_range all;

    reader->series = series;
    reader->range = range ? range : &all;
    reader->floor_ms = floor_ms;
    reader->pace = pace;
    reader->index = UINT32_MAX;
}

static void run_unpack(struct gf_series_reader *reader, uint32_t index)
{
    const struct gf_series *series = reader->series;
    const struct gf_range *range = reader->range;

    if (reader->index == index)
        return;
    reader->index = index;
    if (index < series->blocks_count) {
        reader->count = gf_series_block_unpack(series->blocks[index], reader->samples);
        gf_pace_step(reader->pace, reader->count / SAMPLES_PER_STEP);
        return;
    }
    for (reader->count = 0; reader->count < series->tail_count; reader->count++)
        reader->samples[reader->count] = series->tail[reader->count];
    if (range->has_latest && range->latest.time_ms > gf_series_last_ms(series))
        reader->samples[reader->count++] = range->latest;
}

static bool times_meet(const struct gf_range *range, struct gf_period period)
{
    uint32_t low = 0, high = range->times_count;

    while (low < high) {
        uint32_t middle = (low + high) / 2;

        if (range->times[middle] < period.from)
            low = middle + 1;
        else
            high = middle;
    }
    return range->times_count == 0 || (low < range->times_count && range->times[low] <= period.to);
}

static inline bool sample_passes(const struct gf_range *range, struct gf_sample sample)
{
    return (!range->has_bounds || (sample.value >= range->min && sample.value <= range->max)) &&
           (range->times_count == 0 ||
            times_meet(range, (struct gf_period){sample.time_ms, sample.time_ms}));
}

/* Some sample of the block, or of the tail, may be in the period and pass. */
static bool run_matters(const struct gf_series_reader *reader, uint32_t index,
                        struct gf_period period)
{
    const struct gf_range *range = reader->range;
    const struct gf_series_block *block;

    if (index == reader->series->blocks_count)
        return true;
    block = reader->series->blocks[index];
    return block->period.from <= period.to && times_meet(range, block->period) &&
           (!range->has_bounds || (block->max >= range->min && block->min <= range->max));
}

static bool run_walk(struct gf_series_reader *reader, uint32_t index, struct gf_period period,
                     bool is_reversed, gf_series_visit *visit, void *context)
{
    uint32_t first, end;

    run_unpack(reader, index);
    first = gf_samples_find(reader->samples, reader->count, period.from);
    end = period.to < INT64_MAX ? gf_samples_find(reader->samples, reader->count, period.to + 1)
                                : reader->count;
    for (uint32_t i = first; i < end; i++) {
        struct gf_sample sample = reader->samples[is_reversed ? end - 1 - (i - first) : i];

        if (sample_passes(reader->range, sample) && !visit(context, sample))
            return false;
    }
    return true;
}

bool gf_series_walk(struct gf_series_reader *reader, struct gf_period period, bool is_reversed,
                    gf_series_visit *visit, void *context)
{
    uint32_t first, last;

    period.from = gf_time_max(period.from, reader->floor_ms);
    first = gf_series_block_at(reader->series, period.from);
    last = gf_series_block_at(reader->series, period.to);
    for (uint32_t i = first; i <= last; i++) {
        uint32_t index = is_reversed ? last - (i - first) : i;

        gf_pace_step(reader->pace, 1);
        if (run_matters(reader, index, period) &&
            !run_walk(reader, index, period, is_reversed, visit, context))
            return false;
    }
    return true;
}

static bool sample_keep(void *context, struct gf_sample sample)
{
    *(struct gf_sample *)context = sample;
    return false;
}

bool gf_series_seek(struct gf_series_reader *reader, struct gf_period period, bool is_reversed,
                    struct gf_sample *ret_sample)
{
    return !gf_series_walk(reader, period, is_reversed, sample_keep, ret_sample);
}

static bool value_add(void *tally, struct gf_sample sample)
{
    gf_tally_add(tally, sample.value);
    return true;
}

static bool sample_add(void *tally, struct gf_sample sample)
{
    gf_tally_add_fully(tally, sample);
    return true;
}

static bool block_passes(const struct gf_range *range, const struct gf_series_block *block,
                         struct gf_period period)
{
    return block->period.from >= period.from && block->period.to <= period.to &&
           range->times_count == 0 &&
           (!range->has_bounds ||
            (block->nan_count == 0 && block->min >= range->min && block->max <= range->max));
}

void gf_series_tally(struct gf_series_reader *reader, struct gf_period period, bool is_full,
                     struct gf_tally *tally)
{
    const struct gf_series *series = reader->series;
    uint32_t last = gf_series_block_at(series, period.to);

    period.from = gf_time_max(period.from, reader->floor_ms);
    for (uint32_t index = gf_series_block_at(series, period.from); index <= last; index++) {
        gf_pace_step(reader->pace, 1);
        if (!is_full && index < series->blocks_count &&
            block_passes(reader->range, series->blocks[index], period))
            gf_series_block_tally(series->blocks[index], tally);
        else if (run_matters(reader, index, period))
            (void)run_walk(reader, index, period, false, is_full ? sample_add : value_add, tally);
    }
}
