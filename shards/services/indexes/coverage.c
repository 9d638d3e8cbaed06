/* A hash table of the prefixes of all indexes. See coverage.h. */
#include "shards/services/indexes/coverage.h"

#include <string.h>

#include "core/alloc.h"
#include "core/hash.h"
#include "core/text.h"
#include "shards/services/indexes/instance.h"

#define NO_INITIAL (UINT8_MAX + 1u)

struct gf_coverage_prefix {
    uint64_t hash;
    struct gf_bytes text;
    struct gf_instance *instance;
    uint8_t type;
};

struct gf_coverage_bucket {
    uint32_t holders_count;
    uint32_t count;
    struct gf_coverage_prefix prefixes[]; /* by hash */
};

struct gf_coverage_size {
    size_t size;
    uint32_t count; /* of prefixes */
};

static uint64_t hash_of(struct gf_bytes text)
{
    return gf_hash64(text.data, text.size, 0);
}

/* The first place whose hash is not smaller. */
static uint32_t place_of(const struct gf_coverage_bucket *bucket, uint64_t hash)
{
    uint32_t low = 0, high = bucket->count;

    while (low < high) {
        uint32_t middle = (low + high) / 2;

        if (bucket->prefixes[middle].hash < hash)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static void walk_enter(struct gf_coverage_walk *walk, size_t size)
{
    const struct gf_coverage_bucket *bucket;

    walk->hash = hash_of(gf_text_head(walk->key, size));
    bucket = walk->coverage->buckets[walk->hash % GF_COVERAGE_BUCKETS];
    walk->next = bucket ? bucket->prefixes + place_of(bucket, walk->hash) : NULL;
    walk->end = bucket ? bucket->prefixes + bucket->count : NULL;
}

struct gf_instance *gf_coverage_next(struct gf_coverage_walk *walk)
{
    const struct gf_coverage *coverage = walk->coverage;

    for (;;) {
        if (walk->next != walk->end && walk->next->hash == walk->hash) {
            const struct gf_coverage_prefix *prefix = walk->next++;

            if ((walk->types >> prefix->type & 1) &&
                gf_bytes_equal(gf_text_head(walk->key, prefix->text.size), prefix->text))
                return prefix->instance;
        } else if (walk->size_index < coverage->sizes_count &&
                   coverage->sizes[walk->size_index].size <= walk->key.size) {
            walk_enter(walk, coverage->sizes[walk->size_index++].size);
        } else {
            return NULL;
        }
    }
}

/* ---- changes --------------------------------------------------------------------------------- */

static void bucket_release(struct gf_coverage_bucket *bucket)
{
    if (bucket && --bucket->holders_count == 0)
        gf_free(GF_MEMORY_OTHER, bucket);
}

/* The bucket of a hash, which then has no other holder, and room for one more prefix. */
static struct gf_coverage_bucket *bucket_own(struct gf_coverage *coverage, uint64_t hash)
{
    struct gf_coverage_bucket **place = &coverage->buckets[hash % GF_COVERAGE_BUCKETS],
                              *old = *place;
    uint32_t count = old ? old->count : 0;
    size_t size = sizeof(*old) + (count + 1) * sizeof(*old->prefixes);

    if (old && old->holders_count == 1 && gf_alloc_size(old) >= size)
        return old;
    *place = gf_alloc(GF_MEMORY_OTHER, size);
    **place = (struct gf_coverage_bucket){.holders_count = 1, .count = count};
    if (old)
        memcpy((*place)->prefixes, old->prefixes, count * sizeof(*old->prefixes));
    bucket_release(old);
    return *place;
}

/* Releases `old`. The copy has room for so many more sizes. */
static struct gf_coverage *coverage_copy(struct gf_coverage *old, uint32_t more_count)
{
    struct gf_coverage *coverage = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*coverage));

    if (old)
        *coverage = *old;
    coverage->holders_count = 1;
    coverage->sizes =
        gf_alloc(GF_MEMORY_OTHER, (coverage->sizes_count + more_count) * sizeof(*coverage->sizes));
    if (old)
        memcpy(coverage->sizes, old->sizes, old->sizes_count * sizeof(*old->sizes));
    for (uint32_t i = 0; i < GF_COVERAGE_BUCKETS; i++) {
        if (coverage->buckets[i])
            coverage->buckets[i]->holders_count++;
    }
    gf_coverage_release(old);
    return coverage;
}

/* step: 1 or -1. */
static void prefix_count(struct gf_coverage *coverage, struct gf_bytes text, int step)
{
    struct gf_coverage_size *at = coverage->sizes, *end = at + coverage->sizes_count;

    coverage->initial_counts[text.size > 0 ? (uint8_t)text.data[0] : NO_INITIAL] += (uint32_t)step;
    while (at < end && at->size < text.size)
        at++;
    if (at == end || at->size != text.size) {
        GF_ASSERT(step > 0);
        memmove(at + 1, at, (size_t)(end - at) * sizeof(*at));
        *at = (struct gf_coverage_size){.size = text.size};
        coverage->sizes_count++;
    }
    at->count += (uint32_t)step;
    if (at->count == 0) {
        memmove(at, at + 1, (size_t)(end - at - 1) * sizeof(*at));
        coverage->sizes_count--;
    }
}

static void instance_count(struct gf_coverage *coverage, const struct gf_schema *schema, int step)
{
    struct gf_observer *observer = &coverage->observer;

    *(schema->is_json ? &coverage->json_count : &coverage->hash_count) += (uint32_t)step;
    for (uint32_t i = 0; i < schema->prefixes_count; i++)
        prefix_count(coverage, schema->prefixes[i], step);
    *observer = (struct gf_observer){.prefixes = coverage->initials};
    observer->types |= coverage->hash_count > 0 ? 1u << GF_TYPE_HASH : 0;
    observer->types |= coverage->json_count > 0 ? 1u << GF_TYPE_JSON : 0;
    for (uint32_t i = 0; i < GF_COVERAGE_INITIALS; i++) {
        coverage->initial_bytes[i] = (char)i;
        if (coverage->initial_counts[i] > 0)
            coverage->initials[observer->prefixes_count++] =
                (struct gf_bytes){&coverage->initial_bytes[i], i != NO_INITIAL};
    }
}

void gf_coverage_add(struct gf_coverage **coverage, struct gf_instance *instance)
{
    const struct gf_schema *schema = instance->first_schema;

    GF_ASSERT(schema->prefixes_count > 0);
    *coverage = coverage_copy(*coverage, schema->prefixes_count);
    for (uint32_t i = 0; i < schema->prefixes_count; i++) {
        uint64_t hash = hash_of(schema->prefixes[i]);
        struct gf_coverage_bucket *bucket = bucket_own(*coverage, hash);
        uint32_t at = place_of(bucket, hash);

        memmove(bucket->prefixes + at + 1, bucket->prefixes + at,
                (bucket->count++ - at) * sizeof(*bucket->prefixes));
        bucket->prefixes[at] = (struct gf_coverage_prefix){
            .hash = hash,
            .text = schema->prefixes[i],
            .instance = instance,
            .type = schema->is_json ? GF_TYPE_JSON : GF_TYPE_HASH,
        };
    }
    instance_count(*coverage, schema, 1);
}

void gf_coverage_remove(struct gf_coverage **coverage, const struct gf_instance *instance)
{
    const struct gf_schema *schema = instance->first_schema;

    if ((*coverage)->hash_count + (*coverage)->json_count == 1) {
        gf_coverage_release(*coverage);
        *coverage = NULL;
        return;
    }
    *coverage = coverage_copy(*coverage, 0);
    for (uint32_t i = 0; i < schema->prefixes_count; i++) {
        uint64_t hash = hash_of(schema->prefixes[i]);
        struct gf_coverage_bucket *bucket = bucket_own(*coverage, hash);
        uint32_t at = place_of(bucket, hash);

        while (at < bucket->count && bucket->prefixes[at].instance != instance)
            at++;
        GF_ASSERT(at < bucket->count);
        memmove(bucket->prefixes + at, bucket->prefixes + at + 1,
                (--bucket->count - at) * sizeof(*bucket->prefixes));
    }
    instance_count(*coverage, schema, -1);
}

struct gf_coverage *gf_coverage_acquire(struct gf_coverage *coverage)
{
    if (coverage)
        coverage->holders_count++;
    return coverage;
}

void gf_coverage_release(struct gf_coverage *coverage)
{
    if (!coverage || --coverage->holders_count > 0)
        return;
    for (uint32_t i = 0; i < GF_COVERAGE_BUCKETS; i++)
        bucket_release(coverage->buckets[i]);
    gf_free(GF_MEMORY_OTHER, coverage->sizes);
    gf_free(GF_MEMORY_OTHER, coverage);
}
