/* One block holds all of a directory, because struct gf_table_half is installed and cannot grow. */
#include "modules/keyspace/table_directory.h"

#include "core/alloc.h"

#define ROOT 1u
#define SKIPPED_SEGMENTS_MAX 64u /* a cache line of flags */

struct directory {
    size_t capacity; /* segments */
    struct gf_bucket *segments[];
};

static struct directory *directory_of(const struct gf_table_half *half)
{
    GF_ASSERT(half->allocated > 0);
    return (void *)((char *)half->segments - offsetof(struct directory, segments));
}

static uint64_t *tree_of(struct directory *directory)
{
    return (void *)(directory->segments + directory->capacity);
}

static bool *going_of(struct directory *directory)
{
    return (void *)(tree_of(directory) + 2 * directory->capacity);
}

/* ---- deadlines ------------------------------------------------------------------------------- */

static uint64_t deadline_of(struct directory *directory, size_t segment)
{
    return ~tree_of(directory)[directory->capacity + segment];
}

static size_t earlier_child(const uint64_t *tree, size_t node)
{
    return 2 * node + (tree[2 * node + 1] > tree[2 * node]);
}

static void deadline_lower(struct directory *directory, size_t segment, uint64_t deadline_ms)
{
    uint64_t *tree = tree_of(directory);
    size_t node = directory->capacity + segment;

    for (; node >= ROOT && deadline_ms < ~tree[node]; node /= 2)
        tree[node] = ~deadline_ms;
}

void gf_half_note(struct gf_table_half *half, uint32_t index, const struct gf_object *object)
{
    struct directory *directory = directory_of(half);

    gf_half_bucket(half, index)->meta |= GF_BUCKET_VOLATILE;
    if (object->flags & GF_OBJECT_EXPIRE)
        deadline_lower(directory, index / GF_SEGMENT_BUCKETS, gf_object_expire_ms(object));
    if (gf_object_goes(object))
        going_of(directory)[index / GF_SEGMENT_BUCKETS] = true;
}

uint64_t gf_half_earliest_ms(const struct gf_table_half *half)
{
    return half->allocated > 0 ? ~tree_of(directory_of(half))[ROOT] : GF_DEADLINE_NEVER;
}

uint32_t gf_half_earliest_segment(const struct gf_table_half *half)
{
    struct directory *directory = directory_of(half);
    size_t node = ROOT;

    GF_ASSERT(gf_half_earliest_ms(half) != GF_DEADLINE_NEVER);
    while (node < directory->capacity)
        node = earlier_child(tree_of(directory), node);
    return (uint32_t)(node - directory->capacity);
}

void gf_half_renew_deadline(struct gf_table_half *half, uint32_t segment, uint64_t deadline_ms)
{
    struct directory *directory = directory_of(half);
    uint64_t *tree = tree_of(directory);
    size_t node = directory->capacity + segment;

    GF_ASSERT(segment < directory->capacity);
    tree[node] = ~deadline_ms;
    for (node /= 2; node >= ROOT; node /= 2)
        tree[node] = tree[earlier_child(tree, node)];
}

/* ---- values that go -------------------------------------------------------------------------- */

static bool segment_has_going(const struct gf_table_half *half, uint32_t first)
{
    if (!half->segments[first / GF_SEGMENT_BUCKETS])
        return false;
    for (uint32_t i = first; i < first + GF_SEGMENT_BUCKETS && i < half->allocated; i++) {
        const struct gf_bucket *bucket = gf_half_bucket(half, i);

        if (!(bucket->meta & GF_BUCKET_VOLATILE))
            continue;
        for (uint32_t used = gf_bucket_used(bucket); used; used &= used - 1)
            if (gf_object_goes(gf_bucket_object(bucket, (uint32_t)__builtin_ctz(used))))
                return true;
    }
    return false;
}

/* A flag that is cleared counts from the next call on: a caller pays for the buckets read here by
 * going through them. So only whole segments are skipped. */
uint32_t gf_table_skip_to_going(struct gf_table *table, uint32_t line)
{
    bool is_new = line >= table->half[0].allocated;
    const struct gf_table_half *half = &table->half[is_new];
    uint32_t first = is_new ? line - table->half[0].allocated : line;
    bool *going = going_of(directory_of(half));
    uint32_t end = first;

    GF_ASSERT(first < half->allocated);
    if (first % GF_SEGMENT_BUCKETS != 0)
        return 0;
    if (going[first / GF_SEGMENT_BUCKETS]) {
        going[first / GF_SEGMENT_BUCKETS] = segment_has_going(half, first);
        return 0;
    }
    while (end < half->allocated && !going[end / GF_SEGMENT_BUCKETS] &&
           end - first < SKIPPED_SEGMENTS_MAX * GF_SEGMENT_BUCKETS)
        end += GF_SEGMENT_BUCKETS;
    return (end < half->allocated ? end : half->allocated) - first;
}

/* ---- the block ------------------------------------------------------------------------------- */

void gf_half_reserve_directory(struct gf_table_half *half, size_t count, size_t wanted)
{
    const size_t entry_size = sizeof(struct gf_bucket *) + 2 * sizeof(uint64_t) + sizeof(bool);
    struct directory *old = half->allocated > 0 ? directory_of(half) : NULL;
    size_t capacity = wanted > count ? wanted : count;
    struct directory *directory;

    if (old && old->capacity >= count)
        return;
    directory = gf_alloc_zero(GF_MEMORY_DATA, sizeof(*directory) + capacity * entry_size);
    directory->capacity = capacity;
    for (size_t segment = 0; old && segment < old->capacity; segment++) {
        directory->segments[segment] = old->segments[segment];
        going_of(directory)[segment] = going_of(old)[segment];
        deadline_lower(directory, segment, deadline_of(old, segment));
    }
    gf_free(GF_MEMORY_DATA, old);
    half->segments = directory->segments;
}

void gf_half_free_directory(struct gf_table_half *half)
{
    gf_free(GF_MEMORY_DATA, directory_of(half));
}

size_t gf_half_directory_size(const struct gf_table_half *half)
{
    return half->allocated > 0 ? gf_alloc_size(directory_of(half)) : 0;
}

void gf_half_check_noted(const struct gf_table_half *half, uint32_t index,
                         const struct gf_object *object)
{
    struct directory *directory = directory_of(half);
    bool expires = (object->flags & GF_OBJECT_EXPIRE) != 0;
    uint32_t segment = index / GF_SEGMENT_BUCKETS;

    if (!gf_object_is_volatile(object))
        return;
    GF_ASSERT(gf_half_bucket(half, index)->meta & GF_BUCKET_VOLATILE);
    GF_ASSERT(!expires || deadline_of(directory, segment) <= gf_object_expire_ms(object));
    GF_ASSERT(!gf_object_goes(object) || going_of(directory)[segment]);
}

void gf_half_check_directory(const struct gf_table_half *half)
{
    struct directory *directory = half->allocated > 0 ? directory_of(half) : NULL;

    for (size_t node = ROOT; directory && node < directory->capacity; node++) {
        const uint64_t *tree = tree_of(directory);

        GF_ASSERT(tree[node] == tree[earlier_child(tree, node)]);
    }
}
