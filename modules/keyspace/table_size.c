/* Which size a table changes to.
 *
 * The count of objects tells the right size only while their hashes are spread evenly. They are not
 * when keys come or go in the order of a scan: a rewritten log that is read, SCAN and SET, SCAN and
 * DEL, a round of expiry. Then one range of hashes holds all keys, and a table sized by their count
 * would be one long chain of full buckets. So a table is sized for its densest range:
 *
 *   - An insert that passes a bucket whose count is at its limit has met a crowd. The table grows
 *     to the size it would need if all of it were that dense. Segments without objects are holes,
 *     which cost a pointer each.
 *   - A table shrinks only after a survey has found that every part fits into the smaller one.
 */
#include "modules/keyspace/table_parts.h"

#define SHRINK_TO 216u /* objects per bucket times 32: a load of 0.75 */

#define CROWD_OBJECTS_MIN 32u  /* fewer say nothing about a density */
#define CROWD_BUCKETS_MAX 256u /* searched for them */
/* Objects per bucket, for a density that is known to 9 % only. It errs towards a table that is too
 * small, which soon meets the next crowd; one that is too large would stay so. */
#define CROWD_LOAD 10u
#define BUCKETS_PER_OBJECT_MAX 4096u /* bounds the directory, however close the hashes are */
#define BUCKETS_MAX (1u << 31)

/* Objects that may pass one bucket of the smaller table; evenly spread ones practically never
 * do. */
#define OVERFLOW_MAX 32u
/* Slots that the smaller table has for each bucket of this one, times 32. */
#define SLOTS_LEFT (32 * GF_BUCKET_SLOTS * GF_TABLE_SHRINK_BELOW / SHRINK_TO)

/* The number of home buckets nearest to `wanted` that leaves no segment half used. */
static uint32_t buckets_round(uint64_t wanted)
{
    uint64_t segments;

    if (wanted < GF_TABLE_SMALL_MAX)
        return wanted < 1 ? 1 : (uint32_t)wanted;
    segments = (wanted + GF_TABLE_SLACK + GF_SEGMENT_BUCKETS / 2) / GF_SEGMENT_BUCKETS;
    GF_ASSERT(segments < UINT32_MAX / GF_SEGMENT_BUCKETS);
    return (uint32_t)(segments * GF_SEGMENT_BUCKETS) - GF_TABLE_SLACK;
}

/* By a quarter, also at a start: larger steps would need more memory than the run before had. */
static uint32_t buckets_larger(uint32_t buckets)
{
    uint32_t larger = buckets_round((uint64_t)buckets + buckets / 4 + 1);

    return larger > buckets ? larger : buckets + GF_SEGMENT_BUCKETS;
}

uint32_t gf_table_size_larger(const struct gf_table *table)
{
    return buckets_larger(table->half[0].buckets);
}

/* How many objects the table would hold if all hashes were as close as those that passed bucket
 * `crowded`; 0 when too few of them are left. */
static uint64_t crowd_extrapolate(const struct gf_table *table, uint32_t crowded)
{
    const struct gf_table_half *half = &table->half[0];
    uint64_t lowest = UINT64_MAX;
    uint64_t highest = 0;
    uint64_t count = 0;

    for (uint32_t ahead = 1; ahead <= CROWD_BUCKETS_MAX; ahead++) {
        const struct gf_bucket *bucket = gf_half_bucket(half, crowded + ahead);

        for (uint32_t used = gf_bucket_used(bucket); used; used &= used - 1) {
            uint32_t slot = (uint32_t)__builtin_ctz(used);
            uint64_t hash = gf_table_hash(table, gf_bucket_object(bucket, slot));

            if (gf_half_home(half, hash) > crowded)
                continue;
            lowest = hash < lowest ? hash : lowest;
            highest = hash > highest ? hash : highest;
            count++;
        }
        if (gf_bucket_passed(bucket) == 0)
            break;
    }
    return count < CROWD_OBJECTS_MIN ? 0 : (count << 32) / (((highest - lowest) >> 32) + 1);
}

/* In steps of a quarter, so that the table ends at the size that keys in any order would give. */
uint32_t gf_table_size_for_crowd(const struct gf_table *table, uint32_t crowded)
{
    uint64_t limit = table->count * BUCKETS_PER_OBJECT_MAX;
    uint32_t buckets = table->half[0].buckets;
    uint64_t wanted;

    if (limit > BUCKETS_MAX)
        limit = BUCKETS_MAX;
    if (buckets >= limit)
        return buckets;
    wanted = crowd_extrapolate(table, crowded) / CROWD_LOAD;
    do {
        buckets = buckets_larger(buckets);
    } while (buckets < wanted && buckets < limit);
    return buckets;
}

uint32_t gf_table_size_smaller(const struct gf_table *table)
{
    if (gf_table_needs_survey(table))
        return buckets_round((uint64_t)table->half[0].buckets * GF_TABLE_SHRINK_BELOW / SHRINK_TO);
    return buckets_round(table->count * 32 / SHRINK_TO + 1);
}

/* Plays the move: what does not fit into a bucket's share of the slots overflows to the next. */
enum gf_survey gf_table_survey_segment(struct gf_table *table, const struct gf_bucket *segment)
{
    uint32_t overflow = table->overflow * 32u;
    bool is_empty = true;

    for (uint32_t i = 0; i < GF_SEGMENT_BUCKETS; i++) {
        uint32_t used = gf_bucket_used(&segment[i]);

        is_empty = is_empty && used == 0 && gf_bucket_passed(&segment[i]) == 0;
        overflow += 32 * (uint32_t)__builtin_popcount(used);
        overflow -= overflow < SLOTS_LEFT ? overflow : SLOTS_LEFT;
        if (overflow > 32 * OVERFLOW_MAX)
            return GF_SURVEY_DENSE;
    }
    table->overflow = (uint8_t)(overflow / 32);
    return is_empty ? GF_SURVEY_EMPTY : GF_SURVEY_FITS;
}
