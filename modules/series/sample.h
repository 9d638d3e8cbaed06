/* A sample: a time and a value. */
#pragma once

#include <stdint.h>

#define GF_BLOCK_SAMPLES 512u /* the most that are packed together */

struct gf_sample {
    int64_t time_ms; /* never negative */
    double value;    /* may be NaN */
};

/* Times from `from` to `to`, both included. */
struct gf_period {
    int64_t from;
    int64_t to;
};

static inline int64_t gf_time_min(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static inline int64_t gf_time_max(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

/* gf_samples_find - the index of the first sample at or after `time_ms`; or `count`. */
static inline uint32_t gf_samples_find(const struct gf_sample *samples, uint32_t count,
                                       int64_t time_ms)
{
    uint32_t low = 0;

    while (low < count) {
        uint32_t middle = (low + count) / 2;

        if (samples[middle].time_ms < time_ms)
            low = middle + 1;
        else
            count = middle;
    }
    return low;
}
