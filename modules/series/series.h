/* A series: samples in the order of time, at most one for each time.
 *
 *     blocks of up to 512 samples            small blocks      tail
 *     [##########][##########][##########]   [#][#][#]         . . . . .   <-- a new sample
 *
 * A full tail is packed into a small block, and enough of those into one. So a sample is packed
 * twice, and a series keeps at most 512 bytes unpacked. A late sample repacks one block.
 *
 * Samples beyond the retention are hidden at once, and go with their block.
 */
#pragma once

#include "modules/series/block.h"
#include "modules/series/head.h"

#define GF_SERIES_TAIL_MAX 32u

struct gf_pace;
struct gf_tap;

struct gf_series {
    struct gf_series_head head;
    struct gf_sample *tail; /* later than all blocks; owned */
    uint32_t tail_count;
    uint32_t tail_capacity;
    struct gf_series_block **blocks; /* owned */
    uint32_t blocks_count;
    uint32_t blocks_capacity;
    uint64_t packed_count; /* samples in the blocks */
    size_t packed_size;    /* bytes that the blocks take */
    struct gf_tap *tap;    /* hears of changed blocks (pieces.h); or NULL */
};

struct gf_series *gf_series_create(void);
void gf_series_destroy(struct gf_series *series);

/* gf_series_free_slice - as gf_type.free_slice. */
bool gf_series_free_slice(struct gf_series *series, uint64_t budget);

size_t gf_series_memory(const struct gf_series *series);

/* gf_series_last_ms - the time of the last sample; -1 if there is none. */
static inline int64_t gf_series_last_ms(const struct gf_series *series)
{
    if (series->tail_count > 0)
        return series->tail[series->tail_count - 1].time_ms;
    return series->blocks_count > 0 ? series->blocks[series->blocks_count - 1]->period.to : -1;
}

/* gf_series_floor_ms - earlier samples are beyond the retention. */
static inline int64_t gf_series_floor_ms(const struct gf_series *series)
{
    int64_t retention_ms = series->head.settings.retention_ms;

    return retention_ms > 0 ? gf_time_max(gf_series_last_ms(series) - retention_ms, 0) : 0;
}

/* gf_series_kept_ms - the same, but for samples that a rule still needs. */
int64_t gf_series_kept_ms(const struct gf_series *series);

/* gf_series_block_at - the index of the first block that ends at or after this time. */
uint32_t gf_series_block_at(const struct gf_series *series, int64_t time_ms);

/* gf_series_find - false: there is no sample at that time. */
bool gf_series_find(const struct gf_series *series, int64_t time_ms, double *ret_value);

/* gf_series_put - adds the sample, or replaces the one at its time. */
void gf_series_put(struct gf_series *series, struct gf_sample sample);

/* gf_series_remove - returns how many samples it has removed. `pace` may be NULL. */
uint64_t gf_series_remove(struct gf_series *series, struct gf_period period, struct gf_pace *pace);

/* gf_series_purge - removes the hidden samples, before something would uncover them. */
void gf_series_purge(struct gf_series *series, struct gf_pace *pace);

/* gf_series_splice - `block` takes the place of `count` blocks from `index` on. It may be NULL. */
void gf_series_splice(struct gf_series *series, uint32_t index, uint32_t count,
                      struct gf_series_block *block);

/* gf_series_set_tail - of a series that has none. */
void gf_series_set_tail(struct gf_series *series, const void *samples, uint32_t count);
