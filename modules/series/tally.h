/* The aggregators, and what they need to know of some samples. */
#pragma once

#include <stdbool.h>

#include "core/bytes.h"
#include "modules/series/sample.h"

/* Saved values have these numbers. */
enum gf_aggregator {
    GF_AGGREGATOR_AVG,
    GF_AGGREGATOR_SUM,
    GF_AGGREGATOR_MIN,
    GF_AGGREGATOR_MAX,
    GF_AGGREGATOR_RANGE,
    GF_AGGREGATOR_COUNT,
    GF_AGGREGATOR_COUNT_NAN,
    GF_AGGREGATOR_COUNT_ALL,
    GF_AGGREGATOR_STD_P, /* from here on, they need each sample */
    GF_AGGREGATOR_STD_S,
    GF_AGGREGATOR_VAR_P,
    GF_AGGREGATOR_VAR_S,
    GF_AGGREGATOR_FIRST, /* from here on, they need their order, too */
    GF_AGGREGATOR_LAST,
    GF_AGGREGATOR_TWA,
    GF_AGGREGATORS
};

/* Zeroed at first. Only `nan_count` knows of NaN. */
struct gf_tally {
    uint64_t count;
    uint64_t nan_count;
    double sum, min, max;
    /* Only from gf_tally_add_fully: */
    struct gf_sample first, last;
    double mean;
    double squares; /* of the distances from the mean, as Welford adds them up */
    double area;    /* under the line from `first` through all samples to `last` */
};

/* gf_aggregator_parse - returns GF_AGGREGATORS if there is none of that name. */
enum gf_aggregator gf_aggregator_parse(struct gf_bytes name);
const char *gf_aggregator_name(enum gf_aggregator aggregator);

static inline void gf_tally_add(struct gf_tally *tally, double value)
{
    if (__builtin_isnan(value)) {
        tally->nan_count++;
        return;
    }
    tally->min = tally->count == 0 || value < tally->min ? value : tally->min;
    tally->max = tally->count == 0 || value > tally->max ? value : tally->max;
    tally->sum += value;
    tally->count++;
}

/* gf_tally_add_fully - in the order of time. */
void gf_tally_add_fully(struct gf_tally *tally, struct gf_sample sample);

/* gf_tally_merge - as gf_tally_add for each value of `other`. */
void gf_tally_merge(struct gf_tally *tally, const struct gf_tally *other);

/* gf_tally_has - the aggregator has anything to go by. */
bool gf_tally_has(const struct gf_tally *tally, enum gf_aggregator aggregator);

/* gf_tally_value - without values, 0 for sums and counts, otherwise NaN. Not for TWA, which looks
 * beyond its samples. */
double gf_tally_value(const struct gf_tally *tally, enum gf_aggregator aggregator);

/* gf_area_between - under the straight line between two samples. */
static inline double gf_area_between(struct gf_sample a, struct gf_sample b)
{
    return (a.value + b.value) / 2 * (double)(b.time_ms - a.time_ms);
}
