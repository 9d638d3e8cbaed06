/* What TS.RANGE and its kin ask of one series, and the rows that answer it. */
#pragma once

#include "modules/series/series.h"

#define GF_RANGE_AGGREGATORS_MAX 16u
#define GF_RANGE_TIMES_MAX 128u

enum gf_range_stamp { GF_STAMP_START, GF_STAMP_MIDDLE, GF_STAMP_END };

struct gf_range_aggregators {
    uint8_t count; /* 0: the samples are wanted as they are */
    uint8_t all[GF_RANGE_AGGREGATORS_MAX];
};

struct gf_range {
    struct gf_period period;
    uint64_t count_max;
    bool is_reversed;
    bool has_latest; /* `latest` counts as a sample, if it is later than all others */
    struct gf_sample latest;
    struct gf_range_aggregators aggregators;
    struct gf_buckets buckets;
    uint8_t stamp;    /* enum gf_range_stamp */
    bool wants_empty; /* buckets without samples, too */
    bool has_bounds;  /* FILTER_BY_VALUE */
    double min, max;
    uint32_t times_count;              /* FILTER_BY_TS; 0: any time */
    int64_t times[GF_RANGE_TIMES_MAX]; /* ascending */
};

/* A row is a time, and then its values. */
union gf_cell {
    int64_t time_ms;
    double value;
};

struct gf_series_rows {
    struct gf_buf cells;
    uint32_t width; /* cells in a row, with its time */
};

static inline uint32_t gf_range_width(const struct gf_range *range)
{
    return range->aggregators.count > 0 ? 1u + range->aggregators.count : 2u;
}

static inline size_t gf_series_rows_count(const struct gf_series_rows *rows)
{
    return rows->cells.size / sizeof(union gf_cell) / rows->width;
}

static inline const union gf_cell *gf_series_row(const struct gf_series_rows *rows, size_t index)
{
    return (const union gf_cell *)(const void *)rows->cells.data + index * rows->width;
}

/* gf_range_init - all samples of a series. */
void gf_range_init(struct gf_range *range);

/* gf_range_run - appends the rows. false: there are too many for the memory.
 *
 * floor_ms   earlier samples do not exist
 */
bool gf_range_run(const struct gf_range *range, const struct gf_series *series, int64_t floor_ms,
                  struct gf_pace *pace, struct gf_series_rows *rows);

/* gf_range_steps - about how much of gf_exec_pause that takes at most. */
uint64_t gf_range_steps(const struct gf_range *range, const struct gf_series *series);

void gf_range_save(const struct gf_range *range, struct gf_saver *saver);
bool gf_range_load(struct gf_range *range, struct gf_loader *loader);
