/* What the files of the table share: table.c (changes, growth), table_size.c (to which size) and
 * table_walk.c (all of a table). Private to them. */
#pragma once

#include "modules/keyspace/table.h"

#define GF_TABLE_SMALL_MAX 60u /* home buckets; larger tables are made of whole segments */
#define GF_TABLE_SLACK 2u      /* buckets behind the home buckets of such a table */

/* Load limits, in objects per bucket of 9 slots, times 32. */
#define GF_TABLE_GROW_ABOVE 261u   /* 0.906 */
#define GF_TABLE_SHRINK_BELOW 115u /* 0.4 */

/* Stands in for every segment that nothing was put into, so that a search needs no test for it. */
extern const struct gf_bucket gf_table_hole[GF_SEGMENT_BUCKETS];

static inline bool gf_half_is_hole(const struct gf_table_half *half, uint32_t index)
{
    return half->segments[index / GF_SEGMENT_BUCKETS] == gf_table_hole;
}

static inline bool gf_half_is_small(const struct gf_table_half *half)
{
    return half->buckets < GF_TABLE_SMALL_MAX;
}

static inline bool gf_table_is_changing(const struct gf_table *table)
{
    return table->half[1].buckets != 0;
}

static inline uint32_t gf_bucket_passed(const struct gf_bucket *bucket)
{
    return bucket->meta & GF_BUCKET_PASSED;
}

/* gf_table_needs_survey - before it shrinks: it has enough objects for a crowd. */
static inline bool gf_table_needs_survey(const struct gf_table *table)
{
    return !gf_half_is_small(&table->half[0]) && table->count > GF_BUCKET_PASSED / 2;
}

enum gf_survey {
    GF_SURVEY_EMPTY, /* no object is in it, none has passed it */
    GF_SURVEY_FITS,
    GF_SURVEY_DENSE, /* its objects would be a crowd in the smaller table */
};

/* gf_table_survey_segment - for each segment in order; carries table->overflow along. */
enum gf_survey gf_table_survey_segment(struct gf_table *table, const struct gf_bucket *segment);

/* Home buckets for a table that is not changing its size. The last two may be as many as now.
 *
 * crowded    a bucket whose count of passing objects is at its limit
 */
uint32_t gf_table_size_larger(const struct gf_table *table);
uint32_t gf_table_size_for_crowd(const struct gf_table *table, uint32_t crowded);
uint32_t gf_table_size_smaller(const struct gf_table *table);
