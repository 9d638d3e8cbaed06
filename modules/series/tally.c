/* See tally.h. */
#include "modules/series/tally.h"

#include <math.h>

static const char *const names[GF_AGGREGATORS] = {
    "avg",   "sum",   "min",   "max",   "range", "count", "countnan", "countall",
    "std.p", "std.s", "var.p", "var.s", "first", "last",  "twa",
};

enum gf_aggregator gf_aggregator_parse(struct gf_bytes name)
{
    uint32_t index = 0;

    while (index < GF_AGGREGATORS && !gf_bytes_is(name, names[index]))
        index++;
    return (enum gf_aggregator)index;
}

const char *gf_aggregator_name(enum gf_aggregator aggregator)
{
    return names[aggregator];
}

void gf_tally_add_fully(struct gf_tally *tally, struct gf_sample sample)
{
    double distance = sample.value - tally->mean;

    gf_tally_add(tally, sample.value);
    if (isnan(sample.value))
        return;
    if (tally->count == 1)
        tally->first = sample;
    else
        tally->area += gf_area_between(tally->last, sample);
    tally->last = sample;
    tally->mean += distance / (double)tally->count;
    tally->squares += distance * (sample.value - tally->mean);
}

void gf_tally_merge(struct gf_tally *tally, const struct gf_tally *other)
{
    tally->nan_count += other->nan_count;
    if (other->count == 0)
        return;
    tally->min = tally->count == 0 || other->min < tally->min ? other->min : tally->min;
    tally->max = tally->count == 0 || other->max > tally->max ? other->max : tally->max;
    tally->sum += other->sum;
    tally->count += other->count;
}

bool gf_tally_has(const struct gf_tally *tally, enum gf_aggregator aggregator)
{
    if (aggregator == GF_AGGREGATOR_COUNT_NAN)
        return tally->nan_count > 0;
    return tally->count > 0 || (aggregator == GF_AGGREGATOR_COUNT_ALL && tally->nan_count > 0);
}

/* One value has no variance. */
static double variance_of(const struct gf_tally *tally, uint64_t divisor)
{
    return tally->count > 1 ? tally->squares / (double)divisor : 0;
}

static double value_of_some(const struct gf_tally *tally, enum gf_aggregator aggregator)
{
    switch ((int)aggregator) {
    case GF_AGGREGATOR_MIN:
        return tally->min;
    case GF_AGGREGATOR_MAX:
        return tally->max;
    case GF_AGGREGATOR_RANGE:
        return tally->max - tally->min;
    case GF_AGGREGATOR_STD_P:
        return sqrt(variance_of(tally, tally->count));
    case GF_AGGREGATOR_STD_S:
        return sqrt(variance_of(tally, tally->count - 1));
    case GF_AGGREGATOR_VAR_P:
        return variance_of(tally, tally->count);
    case GF_AGGREGATOR_VAR_S:
        return variance_of(tally, tally->count - 1);
    case GF_AGGREGATOR_FIRST:
        return tally->first.value;
    case GF_AGGREGATOR_LAST:
        return tally->last.value;
    default:
        return tally->sum / (double)tally->count;
    }
}

double gf_tally_value(const struct gf_tally *tally, enum gf_aggregator aggregator)
{
    switch ((int)aggregator) {
    case GF_AGGREGATOR_SUM:
        return tally->sum;
    case GF_AGGREGATOR_COUNT:
        return (double)tally->count;
    case GF_AGGREGATOR_COUNT_NAN:
        return (double)tally->nan_count;
    case GF_AGGREGATOR_COUNT_ALL:
        return (double)(tally->count + tally->nan_count);
    default:
        return tally->count > 0 ? value_of_some(tally, aggregator) : (double)NAN;
    }
}
