/* Operations on a whole table: iterating over buckets or in hash order, measuring its memory,
 * checking its invariants. */
#include "core/pages.h"
#include "modules/keyspace/table_directory.h"
#include "modules/keyspace/table_parts.h"

#define GATHER_HOLES_MAX 64u /* passed in one call */

struct gf_bucket *gf_table_line(const struct gf_table *table, uint32_t number)
{
    const struct gf_table_half *half = &table->half[0];

    if (number >= half->allocated) {
        number -= half->allocated;
        half = &table->half[1];
    }
    if (number >= half->allocated || !half->segments[number / GF_SEGMENT_BUCKETS] ||
        gf_half_is_hole(half, number))
        return NULL;
    return gf_half_bucket(half, number);
}

/* Insert into a sorted array of `count`; false when it is full. */
static bool entries_add(struct gf_table_entry *entries, uint32_t count, struct gf_table_entry entry)
{
    uint32_t at = count;

    if (count == GF_GATHER_MAX)
        return false;
    for (; at > 0 && entries[at - 1].hash > entry.hash; at--)
        entries[at] = entries[at - 1];
    entries[at] = entry;
    return true;
}

/* Objects with hashes from `hash` to below end << 32, all of one home bucket; false: too many. */
static bool half_gather(const struct gf_table *table, uint64_t hash, uint64_t end,
                        struct gf_table_entry *ret_entries, uint32_t *ret_count)
{
    const struct gf_table_half *half = &table->half[gf_table_half_of(table, hash)];
    uint32_t index = gf_half_home(half, hash);
    struct gf_bucket *bucket;

    *ret_count = 0;
    do {
        bucket = gf_half_bucket(half, index++);
        for (uint32_t used = gf_bucket_used(bucket); used; used &= used - 1) {
            struct gf_table_entry entry = {
                .object = gf_bucket_object(bucket, (uint32_t)__builtin_ctz(used))};

            entry.hash = gf_table_hash(table, entry.object);
            if (entry.hash < hash || entry.hash >> 32 >= end)
                continue;
            if (!entries_add(ret_entries, *ret_count, entry))
                return false;
            ++*ret_count;
        }
    } while (gf_bucket_passed(bucket) > 0);
    return true;
}

/* The home bucket behind `home`, or behind the holes that begin there. */
static uint32_t half_next_home(const struct gf_table_half *half, uint32_t home)
{
    uint32_t next = home;

    for (uint32_t holes = 0; holes < GATHER_HOLES_MAX; holes++) {
        if (next >= half->allocated || !gf_half_is_hole(half, next))
            break;
        next += GF_SEGMENT_BUCKETS - next % GF_SEGMENT_BUCKETS;
    }
    if (next == home)
        return home + 1;
    return next < half->buckets ? next : half->buckets;
}

uint32_t gf_table_gather(const struct gf_table *table, uint64_t hash,
                         struct gf_table_entry *ret_entries, uint64_t *ret_next)
{
    uint32_t which = gf_table_half_of(table, hash);
    const struct gf_table_half *half = &table->half[which];
    uint64_t next = half_next_home(half, gf_half_home(half, hash));
    uint64_t begin = hash >> 32;
    uint64_t end = ((next << 32) + half->buckets - 1) / half->buckets;
    uint32_t count;

    if (which == 1 && end > table->frontier)
        end = table->frontier;
    while (!half_gather(table, hash, end, ret_entries, &count)) {
        GF_ASSERT(end - begin > 1); /* 65 keys with the same upper half of a keyed hash */
        end = begin + (end - begin) / 2;
    }
    *ret_next = end;
    return count;
}

static size_t half_memory(const struct gf_table_half *half)
{
    size_t size = gf_half_directory_size(half);

    if (half->allocated < GF_SEGMENT_BUCKETS)
        return size + half->allocated * sizeof(struct gf_bucket);
    for (uint32_t index = 0; index < half->allocated; index += GF_SEGMENT_BUCKETS)
        if (half->segments[index / GF_SEGMENT_BUCKETS] && !gf_half_is_hole(half, index))
            size += GF_PAGE_SIZE;
    return size;
}

size_t gf_table_memory(const struct gf_table *table)
{
    return half_memory(&table->half[0]) + half_memory(&table->half[1]);
}

static uint64_t half_check(const struct gf_table *table, uint32_t which)
{
    const struct gf_table_half *half = &table->half[which];
    uint64_t count = 0;

    for (uint32_t index = 0; index < half->allocated; index++) {
        struct gf_bucket *bucket;

        if (!half->segments[index / GF_SEGMENT_BUCKETS])
            continue;
        bucket = gf_half_bucket(half, index);
        for (uint32_t used = gf_bucket_used(bucket); used; used &= used - 1) {
            uint32_t slot = (uint32_t)__builtin_ctz(used);
            struct gf_object *object = gf_bucket_object(bucket, slot);
            uint64_t hash = gf_table_hash(table, object);
            struct gf_table_place place;
            bool found = gf_table_locate(table, hash, object, &place);

            GF_ASSERT(bucket->tags[slot] == gf_table_tag(hash));
            GF_ASSERT(gf_table_half_of(table, hash) == which);
            GF_ASSERT(found);
            GF_ASSERT(place.bucket == bucket);
            GF_ASSERT(place.slot == slot);
            gf_half_check_noted(half, index, object);
            count++;
        }
    }
    gf_half_check_directory(half);
    return count;
}

/* Sum of the passed counts, and of the distances from home; equal while no count was lost. */
static void half_check_passed(const struct gf_table *table, uint32_t which)
{
    const struct gf_table_half *half = &table->half[which];
    uint64_t passed = 0;
    uint64_t distance = 0;

    for (uint32_t index = 0; index < half->allocated; index++) {
        struct gf_bucket *bucket;

        if (!half->segments[index / GF_SEGMENT_BUCKETS])
            continue;
        bucket = gf_half_bucket(half, index);
        if (gf_bucket_passed(bucket) == GF_BUCKET_PASSED)
            return;
        /* What is left in buckets that have been moved means nothing. */
        if (which == 1 || !gf_table_is_changing(table) || index >= table->frontier_bucket)
            passed += gf_bucket_passed(bucket);
        for (uint32_t used = gf_bucket_used(bucket); used; used &= used - 1) {
            uint32_t slot = (uint32_t)__builtin_ctz(used);
            uint64_t hash = gf_table_hash(table, gf_bucket_object(bucket, slot));

            distance += index - gf_half_home(half, hash);
        }
    }
    GF_ASSERT(passed == distance);
}

void gf_table_check(const struct gf_table *table)
{
    GF_ASSERT(half_check(table, 0) + half_check(table, 1) == table->count);
    half_check_passed(table, 0);
    half_check_passed(table, 1);
    GF_ASSERT(gf_table_is_changing(table) || table->frontier == 0);
    GF_ASSERT(table->frontier_bucket < table->half[0].buckets);
}
