/* See series.h. Blocks change only in gf_series_splice, so a copy in pieces has the same ones. */
#include "modules/series/series.h"

#include "core/alloc.h"
#include "core/pace.h"
#include "modules/series/pieces.h"

#define TAIL_MIN 2u
#define REMOVED_BLOCKS_MAX 512u /* between two pauses */

struct gf_series *gf_series_create(void)
{
    return gf_alloc_zero(GF_MEMORY_DATA, sizeof(struct gf_series));
}

bool gf_series_free_slice(struct gf_series *series, uint64_t budget)
{
    for (; series->blocks_count > 0 && budget > 0; budget--)
        gf_series_block_destroy(series->blocks[--series->blocks_count]);
    if (series->blocks_count > 0)
        return false;
    gf_series_head_deinit(&series->head);
    gf_free(GF_MEMORY_DATA, (void *)series->blocks);
    gf_free(GF_MEMORY_DATA, series->tail);
    gf_free(GF_MEMORY_DATA, series);
    return true;
}

void gf_series_destroy(struct gf_series *series)
{
    if (series)
        (void)gf_series_free_slice(series, UINT64_MAX);
}

size_t gf_series_memory(const struct gf_series *series)
{
    return sizeof(*series) + gf_series_head_memory(&series->head) + series->packed_size +
           series->blocks_capacity * sizeof(void *) +
           series->tail_capacity * sizeof(struct gf_sample);
}

int64_t gf_series_kept_ms(const struct gf_series *series)
{
    int64_t kept_ms = gf_series_floor_ms(series);

    for (uint32_t i = 0; i < gf_series_rules_count(&series->head); i++)
        kept_ms = gf_time_min(kept_ms, series->head.links->rules[i].since_ms);
    return kept_ms;
}

/* ---- blocks ---------------------------------------------------------------------------------- */

uint32_t gf_series_block_at(const struct gf_series *series, int64_t time_ms)
{
    uint32_t low = 0, high = series->blocks_count;

    if (high == 0 || series->blocks[high - 1]->period.to < time_ms)
        return high;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;

        if (series->blocks[middle]->period.to < time_ms)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static void blocks_fit(struct gf_series *series, uint32_t count)
{
    if (count <= series->blocks_capacity && count + 16 >= series->blocks_capacity / 4)
        return;
    series->blocks_capacity = count + count / 4 + 4;
    series->blocks = (struct gf_series_block **)gf_realloc_reserved(
        GF_MEMORY_DATA, (void *)series->blocks, series->blocks_capacity * sizeof(void *));
    GF_ASSERT(series->blocks != NULL);
}

void gf_series_splice(struct gf_series *series, uint32_t index, uint32_t count,
                      struct gf_series_block *block)
{
    uint32_t added = block != NULL, behind = series->blocks_count - index - count;

    GF_ASSERT(index + count <= series->blocks_count);
    if (count + added == 0)
        return;
    if (GF_UNLIKELY(series->tap != NULL))
        gf_series_tell_splice(series, index, count, block);
    for (uint32_t i = index; i < index + count; i++) {
        series->packed_count -= series->blocks[i]->count;
        series->packed_size -= gf_alloc_size(series->blocks[i]);
        gf_series_block_destroy(series->blocks[i]);
    }
    blocks_fit(series, series->blocks_count + added);
    memmove((void *)(series->blocks + index + added), (void *)(series->blocks + index + count),
            behind * sizeof(void *));
    series->blocks_count = index + added + behind;
    if (!block)
        return;
    series->blocks[index] = block;
    series->packed_count += block->count;
    series->packed_size += gf_alloc_size(block);
}

/* No block takes their place if there are no samples. */
static void blocks_replace(struct gf_series *series, uint32_t index, uint32_t blocks_count,
                           const struct gf_sample *samples, uint32_t count)
{
    gf_series_splice(
        series, index, blocks_count,
        count > 0 ? gf_series_block_create(samples, count, series->head.settings.is_raw) : NULL);
}

/* ---- adding ---------------------------------------------------------------------------------- */

/* The tail goes into a block. That takes in the small ones before it, if together they fill it. */
static __attribute__((noinline)) void tail_pack(struct gf_series *series)
{
    struct gf_sample samples[GF_BLOCK_SAMPLES];
    uint32_t first = series->blocks_count, count = series->tail_count, at = 0;

    while (first > 0 && series->blocks[first - 1]->count <= GF_SERIES_TAIL_MAX &&
           count + series->blocks[first - 1]->count <= GF_BLOCK_SAMPLES)
        count += series->blocks[--first]->count;
    if (count + GF_SERIES_TAIL_MAX <= GF_BLOCK_SAMPLES)
        first = series->blocks_count;
    for (uint32_t i = first; i < series->blocks_count; i++)
        at += gf_series_block_unpack(series->blocks[i], samples + at);
    memcpy(samples + at, series->tail, series->tail_count * sizeof(*samples));
    blocks_replace(series, first, series->blocks_count - first, samples, at + series->tail_count);
    series->tail_count = 0;
}

/* A few at a time, but faster than they come. */
static void hidden_drop(struct gf_series *series)
{
    uint32_t count = gf_series_block_at(series, gf_series_kept_ms(series));

    gf_series_splice(series, 0, count < REMOVED_BLOCKS_MAX ? count : REMOVED_BLOCKS_MAX, NULL);
}

static void tail_resize(struct gf_series *series, uint32_t capacity)
{
    series->tail_capacity = capacity;
    series->tail =
        gf_realloc_reserved(GF_MEMORY_DATA, series->tail, capacity * sizeof(*series->tail));
    GF_ASSERT(series->tail != NULL);
}

void gf_series_set_tail(struct gf_series *series, const void *samples, uint32_t count)
{
    uint32_t capacity = TAIL_MIN;

    if (count == 0)
        return;
    while (capacity < count)
        capacity *= 2;
    tail_resize(series, capacity);
    memcpy(series->tail, samples, count * sizeof(*series->tail));
    series->tail_count = count;
}

/* There is room for one more. Returns the new count. */
static uint32_t samples_put(struct gf_sample *samples, uint32_t count, struct gf_sample sample)
{
    uint32_t at = gf_samples_find(samples, count, sample.time_ms);

    if (at == count || samples[at].time_ms != sample.time_ms)
        memmove(samples + at + 1, samples + at, (count++ - at) * sizeof(*samples));
    samples[at] = sample;
    return count;
}

static __attribute__((noinline)) void block_put(struct gf_series *series, uint32_t index,
                                                struct gf_sample sample)
{
    struct gf_sample samples[GF_BLOCK_SAMPLES + 1];
    uint32_t count =
        samples_put(samples, gf_series_block_unpack(series->blocks[index], samples), sample);
    uint32_t front = count > GF_BLOCK_SAMPLES ? count / 2 : count;

    blocks_replace(series, index, 1, samples, front);
    blocks_replace(series, index + 1, 0, samples + front, count - front);
}

void gf_series_put(struct gf_series *series, struct gf_sample sample)
{
    int64_t last_ms = gf_series_last_ms(series);
    uint32_t index;

    if (GF_LIKELY(sample.time_ms > last_ms && series->tail_count < series->tail_capacity)) {
        series->tail[series->tail_count++] = sample;
        return;
    }
    if (sample.time_ms == last_ms && series->tail_count > 0) {
        series->tail[series->tail_count - 1] = sample;
        return;
    }
    if (series->tail_count == GF_SERIES_TAIL_MAX) {
        tail_pack(series);
        hidden_drop(series);
    }
    index = gf_series_block_at(series, sample.time_ms);
    if (index < series->blocks_count) {
        block_put(series, index, sample);
        return;
    }
    if (series->tail_count == series->tail_capacity)
        tail_resize(series, series->tail_capacity > 0 ? 2 * series->tail_capacity : TAIL_MIN);
    series->tail_count = samples_put(series->tail, series->tail_count, sample);
}

/* ---- finding and removing -------------------------------------------------------------------- */

static bool samples_have(const struct gf_sample *samples, uint32_t count, int64_t time_ms,
                         double *ret_value)
{
    uint32_t at = gf_samples_find(samples, count, time_ms);

    if (at == count || samples[at].time_ms != time_ms)
        return false;
    *ret_value = samples[at].value;
    return true;
}

bool gf_series_find(const struct gf_series *series, int64_t time_ms, double *ret_value)
{
    struct gf_sample samples[GF_BLOCK_SAMPLES];
    uint32_t index = gf_series_block_at(series, time_ms);

    if (index == series->blocks_count)
        return samples_have(series->tail, series->tail_count, time_ms, ret_value);
    return series->blocks[index]->period.from <= time_ms &&
           samples_have(samples, gf_series_block_unpack(series->blocks[index], samples), time_ms,
                        ret_value);
}

/* Returns how many are left. */
static uint32_t samples_remove(struct gf_sample *samples, uint32_t count, struct gf_period period)
{
    uint32_t left = 0;

    for (uint32_t i = 0; i < count; i++) {
        if (samples[i].time_ms < period.from || samples[i].time_ms > period.to)
            samples[left++] = samples[i];
    }
    return left;
}

static bool block_is_within(const struct gf_series_block *block, struct gf_period period)
{
    return block->period.from >= period.from && block->period.to <= period.to;
}

/* The period reaches into the block at `index`. Returns the index of the next one to look at. */
static uint32_t blocks_remove_some(struct gf_series *series, uint32_t index,
                                   struct gf_period period)
{
    struct gf_sample samples[GF_BLOCK_SAMPLES];
    uint32_t count = 0;

    while (count < REMOVED_BLOCKS_MAX && index + count < series->blocks_count &&
           block_is_within(series->blocks[index + count], period))
        count++;
    if (count > 0) {
        gf_series_splice(series, index, count, NULL);
        return index;
    }
    count = samples_remove(samples, gf_series_block_unpack(series->blocks[index], samples), period);
    if (count < series->blocks[index]->count)
        blocks_replace(series, index, 1, samples, count);
    return index + 1;
}

uint64_t gf_series_remove(struct gf_series *series, struct gf_period period, struct gf_pace *pace)
{
    uint64_t count_before = series->packed_count + series->tail_count;
    uint32_t index = gf_series_block_at(series, period.from);

    if (period.from > period.to)
        return 0;
    while (index < series->blocks_count && series->blocks[index]->period.from <= period.to) {
        index = blocks_remove_some(series, index, period);
        gf_pace_step(pace, REMOVED_BLOCKS_MAX);
    }
    series->tail_count = samples_remove(series->tail, series->tail_count, period);
    return count_before - series->packed_count - series->tail_count;
}

void gf_series_purge(struct gf_series *series, struct gf_pace *pace)
{
    (void)gf_series_remove(series, (struct gf_period){0, gf_series_kept_ms(series) - 1}, pace);
}
