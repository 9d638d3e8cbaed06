/* Objects put into a keyspace's table and taken out of it; how it grows and shrinks.
 *
 * Moving home bucket F of half[0] (everything left of F is already gone from there): all objects in
 * bucket F have it as their home; those of F that passed it by are found in the buckets behind, as
 * far as those were passed by in turn. Hashes are not stored: they are computed from the keys
 * again, which are fetched two buckets ahead.
 */
#include "modules/keyspace/table.h"

#include "core/alloc.h"
#include "core/hash.h"
#include "core/pages.h"
#include "modules/keyspace/table_directory.h"
#include "modules/keyspace/table_parts.h"

_Static_assert(sizeof(struct gf_bucket) == 64, "a bucket is a cache line");
_Static_assert(sizeof(struct gf_object) == 8, "the header of an object is 8 bytes");

#define WRITES_PER_STEP 4u
#define BUCKETS_PER_STEP 16u /* some 4 us */
#define PREFETCH_OBJECTS 2u  /* buckets ahead whose objects are fetched while one is moved */
#define PREFETCH_BUCKETS 3u  /* and ahead of those, the buckets themselves */

#define WRITES_PER_SURVEY 16u /* of one segment */
#define BUCKETS_PER_SURVEY 2u /* are moved in the time that takes */
#define STEPS_PER_CROWDED 16u /* for an insert into a crowd */
#define HOLES_AT_ONCE 256u    /* that the frontier passes: some 4 us */
#define NOT_CROWDED UINT32_MAX

#define KNOWN_BUCKETS 8u /* longer chains of full buckets are rare */

const struct gf_bucket gf_table_hole[GF_SEGMENT_BUCKETS] = {0};
static struct gf_bucket *const empty_segments[1] = {(struct gf_bucket *)gf_table_hole};

/* The table of a keyspace without objects: one bucket that is never written. */
static struct gf_table_half half_empty(uint32_t buckets)
{
    return (struct gf_table_half){.segments = (struct gf_bucket **)empty_segments,
                                  .buckets = buckets};
}

uint64_t gf_table_hash(const struct gf_table *table, const struct gf_object *object)
{
    struct gf_bytes key = gf_object_key(object);

    return gf_hash64(key.data, key.size, table->hash_seed);
}

/* Segments. */

static struct gf_bucket *segment_take(const struct gf_table *table)
{
    struct gf_bucket *segment = gf_pages_take(table->pages);

    GF_ASSERT(segment != NULL); /* one page: dies loudly, as small allocations do */
    memset(segment, 0, GF_PAGE_SIZE);
    gf_memory_add(GF_MEMORY_DATA, GF_PAGE_SIZE);
    return segment;
}

static void segment_give(const struct gf_table *table, struct gf_bucket *segment)
{
    gf_memory_add(GF_MEMORY_DATA, -(int64_t)GF_PAGE_SIZE);
    gf_pages_give(table->pages, segment);
}

/* A small table's only segment, a little longer than before. */
static void half_extend_small(struct gf_table_half *half)
{
    uint32_t allocated = half->allocated == 0 ? half->buckets : half->allocated + 4;
    struct gf_bucket *segment;
    size_t size;

    if (allocated > GF_SEGMENT_BUCKETS)
        allocated = GF_SEGMENT_BUCKETS;
    size = allocated * sizeof(*segment);
    segment = gf_alloc_aligned(GF_MEMORY_DATA, size, sizeof(*segment));
    memset(segment, 0, size);
    if (half->allocated > 0) {
        memcpy(segment, half->segments[0], half->allocated * sizeof(*segment));
        gf_free(GF_MEMORY_DATA, half->segments[0]);
    } else {
        gf_half_reserve_directory(half, 1, 1);
    }
    half->segments[0] = segment;
    half->allocated = allocated;
}

static void half_extend(struct gf_table_half *half, uint32_t index)
{
    while (gf_half_is_small(half) && half->allocated < GF_SEGMENT_BUCKETS) {
        half_extend_small(half);
        if (index < half->allocated)
            return;
    }
    /* With a spare segment, for objects that pass the last bucket. */
    gf_half_reserve_directory(half, index / GF_SEGMENT_BUCKETS + 1,
                              (half->buckets + GF_TABLE_SLACK) / GF_SEGMENT_BUCKETS + 1);
    for (; index >= half->allocated; half->allocated += GF_SEGMENT_BUCKETS)
        half->segments[half->allocated / GF_SEGMENT_BUCKETS] = empty_segments[0];
}

/* Make all buckets up to `index` readable. */
static inline void half_reserve(struct gf_table_half *half, uint32_t index)
{
    if (GF_UNLIKELY(index >= half->allocated))
        half_extend(half, index);
}

/* Make bucket `index` writable. */
static void half_fill_hole(const struct gf_table *table, struct gf_table_half *half, uint32_t index)
{
    half_reserve(half, index);
    if (gf_half_is_hole(half, index))
        half->segments[index / GF_SEGMENT_BUCKETS] = segment_take(table);
}

static void half_free_segment(const struct gf_table *table, struct gf_table_half *half,
                              uint32_t number)
{
    struct gf_bucket *segment = half->segments[number];

    if (!segment)
        return;
    if (number == 0 && gf_half_is_small(half))
        gf_free(GF_MEMORY_DATA, segment);
    else if (segment != gf_table_hole)
        segment_give(table, segment);
    half->segments[number] = NULL;
}

static uint32_t half_segments(const struct gf_table_half *half)
{
    return (half->allocated + GF_SEGMENT_BUCKETS - 1) / GF_SEGMENT_BUCKETS;
}

static void half_free(const struct gf_table *table, struct gf_table_half *half)
{
    if (half->allocated == 0)
        return;
    for (uint32_t number = 0; number < half_segments(half); number++)
        half_free_segment(table, half, number);
    gf_half_free_directory(half);
}

void gf_table_init(struct gf_table *table, struct gf_pages *pages, uint64_t hash_seed)
{
    *table = (struct gf_table){
        .half = {half_empty(1), half_empty(0)}, .pages = pages, .hash_seed = hash_seed};
}

void gf_table_deinit(struct gf_table *table)
{
    half_free(table, &table->half[0]);
    half_free(table, &table->half[1]);
    gf_table_init(table, table->pages, table->hash_seed);
}

/* Slots. */

static void slot_set(struct gf_bucket *bucket, uint32_t slot, const struct gf_object *object)
{
    uint64_t bits = (uint64_t)(uintptr_t)object;

    GF_ASSERT(bits >> 48 == 0);
    memcpy(bucket->pointers + 6 * (size_t)slot, &bits, 6);
}

static void bucket_unpass(struct gf_bucket *bucket)
{
    GF_ASSERT(gf_bucket_passed(bucket) > 0);
    if (gf_bucket_passed(bucket) < GF_BUCKET_PASSED)
        bucket->meta--;
}

/* False when the bucket is full. */
static inline bool bucket_put(struct gf_bucket *bucket, uint64_t hash,
                              const struct gf_object *object)
{
    uint32_t empty = gf_bucket_match(bucket, 0);
    uint32_t slot;

    if (!empty)
        return false;
    slot = (uint32_t)__builtin_ctz(empty);
    bucket->tags[slot] = gf_table_tag(hash);
    slot_set(bucket, slot, object);
    return true;
}

/* The home bucket must be readable. Each full bucket counts the object as passing; at the limit the
 * count is lost and stays. Returns the first bucket where it was, or NOT_CROWDED. */
__attribute__((always_inline)) static inline uint32_t half_insert(const struct gf_table *table,
                                                                  struct gf_table_half *half,
                                                                  uint64_t hash,
                                                                  const struct gf_object *object)
{
    uint32_t index = gf_half_home(half, hash);
    uint32_t crowded = NOT_CROWDED;

    for (;; half_reserve(half, ++index)) {
        struct gf_bucket *bucket;

        if (GF_UNLIKELY(gf_half_is_hole(half, index)))
            half_fill_hole(table, half, index);
        bucket = gf_half_bucket(half, index);
        if (bucket_put(bucket, hash, object)) {
            if (gf_object_is_volatile(object))
                gf_half_note(half, index, object);
            return crowded;
        }
        if (GF_LIKELY(gf_bucket_passed(bucket) < GF_BUCKET_PASSED))
            bucket->meta++;
        else if (crowded == NOT_CROWDED)
            crowded = index;
    }
}

/* The first object with the tag of `hash` and either this address or, without one, this hash. */
static struct gf_object *table_search(const struct gf_table *table, uint64_t hash,
                                      const struct gf_object *wanted,
                                      struct gf_table_place *ret_place)
{
    uint32_t which = gf_table_half_of(table, hash);
    const struct gf_table_half *half = &table->half[which];
    uint32_t index = gf_half_home(half, hash);

    for (;; index++) {
        struct gf_bucket *bucket = gf_half_bucket(half, index);
        uint32_t match = gf_bucket_match(bucket, gf_table_tag(hash));

        for (; match; match &= match - 1) {
            uint32_t slot = (uint32_t)__builtin_ctz(match);
            struct gf_object *object = gf_bucket_object(bucket, slot);

            if (wanted ? object == wanted : gf_table_hash(table, object) == hash) {
                *ret_place = (struct gf_table_place){
                    .bucket = bucket, .half = which, .index = index, .slot = slot};
                return object;
            }
        }
        if (gf_bucket_passed(bucket) == 0)
            return NULL;
    }
}

bool gf_table_locate(const struct gf_table *table, uint64_t hash, const struct gf_object *object,
                     struct gf_table_place *ret_place)
{
    GF_ASSERT(object != NULL);
    return table_search(table, hash, object, ret_place) != NULL;
}

struct gf_object *gf_table_find_hash(const struct gf_table *table, uint64_t hash,
                                     struct gf_table_place *ret_place)
{
    return table_search(table, hash, NULL, ret_place);
}

void gf_table_replace(const struct gf_table_place *place, struct gf_object *object)
{
    slot_set(place->bucket, place->slot, object);
}

/* Growing and shrinking. */

static void survey_reset(struct gf_table *table, bool is_dense)
{
    table->frontier_bucket = 0;
    table->overflow = 0;
    table->writes = 0;
    table->is_dense = is_dense;
}

static void table_change(struct gf_table *table, uint32_t buckets)
{
    GF_ASSERT(!gf_table_is_changing(table));
    survey_reset(table, false);
    if (buckets == table->half[0].buckets)
        return;
    table->half[1] = half_empty(buckets);
    half_reserve(&table->half[1], 0);
}

static bool table_is_underused(const struct gf_table *table)
{
    uint32_t buckets = table->half[0].buckets;

    return table->count * 32 < (uint64_t)buckets * GF_TABLE_SHRINK_BELOW && buckets > 1;
}

static bool survey_is_due(const struct gf_table *table)
{
    return !gf_table_is_changing(table) && table_is_underused(table) &&
           gf_table_needs_survey(table) && !table->is_dense;
}

/* One segment more; an empty one becomes a hole. After the last one the table shrinks. */
static void survey_step(struct gf_table *table)
{
    struct gf_table_half *half = &table->half[0];
    uint32_t number = table->frontier_bucket / GF_SEGMENT_BUCKETS;
    enum gf_survey found = gf_table_survey_segment(table, half->segments[number]);

    if (found == GF_SURVEY_DENSE) {
        survey_reset(table, true);
        return;
    }
    if (found == GF_SURVEY_EMPTY) {
        half_free_segment(table, half, number);
        half->segments[number] = empty_segments[0];
    }
    table->frontier_bucket += GF_SEGMENT_BUCKETS;
    if (table->frontier_bucket >= half->buckets)
        table_change(table, gf_table_size_smaller(table));
}

static void table_shrink(struct gf_table *table)
{
    if (!gf_table_needs_survey(table)) {
        table_change(table, gf_table_size_smaller(table));
    } else if (++table->writes == WRITES_PER_SURVEY) {
        table->writes = 0;
        table->is_dense = false;
        survey_step(table);
    }
}

static inline void table_change_if_needed(struct gf_table *table)
{
    if (table->count * 32 > (uint64_t)table->half[0].buckets * GF_TABLE_GROW_ABOVE)
        table_change(table, gf_table_size_larger(table));
    else if (table_is_underused(table))
        table_shrink(table);
}

/* An object that passed `home` by and lay in bucket `index` is gone from half[0]. */
static void passed_gone(const struct gf_table_half *half, uint32_t home, uint32_t index)
{
    for (; home < index; home++)
        bucket_unpass(gf_half_bucket(half, home));
}

/* Hashes of the objects in the buckets last looked at: those that passed a full bucket are met
 * several times before they move. Good as long as nothing but moving happens. */
struct known {
    uint32_t index[KNOWN_BUCKETS];                   /* which bucket's, UINT32_MAX = none */
    uint64_t hashes[KNOWN_BUCKETS][GF_BUCKET_SLOTS]; /* bucket `index`: at index % KNOWN_BUCKETS */
};

static void known_init(struct known *known)
{
    memset(known->index, 0xff, sizeof(known->index));
}

/* The hashes of the objects in a bucket, by slot. */
static const uint64_t *known_hashes(struct known *known, const struct gf_table *table,
                                    const struct gf_bucket *bucket, uint32_t index)
{
    uint64_t *hashes = known->hashes[index % KNOWN_BUCKETS];

    if (known->index[index % KNOWN_BUCKETS] == index)
        return hashes;
    known->index[index % KNOWN_BUCKETS] = index;
    for (uint32_t used = gf_bucket_used(bucket); used; used &= used - 1) {
        uint32_t slot = (uint32_t)__builtin_ctz(used);

        hashes[slot] = gf_table_hash(table, gf_bucket_object(bucket, slot));
    }
    return hashes;
}

/* Move the objects in one bucket of half[0] that are at home in `home`. Returns how many. */
static uint32_t bucket_move_home(struct gf_table *table, struct known *known, uint32_t index,
                                 uint32_t home)
{
    struct gf_table_half *old = &table->half[0];
    struct gf_bucket *bucket = gf_half_bucket(old, index);
    const uint64_t *hashes = known_hashes(known, table, bucket, index);
    uint32_t moved = 0;

    for (uint32_t used = gf_bucket_used(bucket); used; used &= used - 1) {
        uint32_t slot = (uint32_t)__builtin_ctz(used);

        if (gf_half_home(old, hashes[slot]) != home)
            continue;
        bucket->tags[slot] = 0;
        passed_gone(old, home + 1, index);
        (void)half_insert(table, &table->half[1], hashes[slot], gf_bucket_object(bucket, slot));
        moved++;
    }
    return moved;
}

/* Move the objects at home in bucket F of half[0] to half[1]. Those that passed F by are all F's,
 * for what is at home left of F is gone: as many as were counted, unless the count was lost. */
static void table_move_home(struct gf_table *table, struct known *known)
{
    uint32_t home = table->frontier_bucket;
    uint32_t left = gf_bucket_passed(gf_half_bucket(&table->half[0], home));
    bool is_exact = left < GF_BUCKET_PASSED;
    uint32_t index = home;

    (void)bucket_move_home(table, known, index, home);
    while (left > 0) {
        uint32_t moved = bucket_move_home(table, known, ++index, home);

        if (is_exact)
            left -= moved;
        else
            left = gf_bucket_passed(gf_half_bucket(&table->half[0], index));
    }
}

static void table_finish_change(struct gf_table *table)
{
    half_free(table, &table->half[0]);
    table->half[0] = table->half[1];
    table->half[1] = half_empty(0);
    table->frontier = 0;
    table->frontier_bucket = 0;
}

/* What hashing the key of an object reads, when it has 16 bytes. */
static void key_prefetch(const struct gf_object *object)
{
    gf_prefetch(object);
    gf_prefetch((const char *)object + 23);
}

/* Lines that hashing the objects of bucket `index` will need, and some buckets after it. */
static void half_prefetch(const struct gf_table_half *half, uint32_t index)
{
    const struct gf_bucket *bucket;

    if (index + PREFETCH_BUCKETS < half->allocated)
        gf_prefetch(gf_half_bucket(half, index + PREFETCH_BUCKETS));
    if (index >= half->allocated)
        return;
    bucket = gf_half_bucket(half, index);
    for (uint32_t used = gf_bucket_used(bucket); used; used &= used - 1)
        key_prefetch(gf_bucket_object(bucket, (uint32_t)__builtin_ctz(used)));
}

void gf_table_prefetch_home(const struct gf_table *table, uint64_t hash)
{
    const struct gf_table_half *half = &table->half[gf_table_half_of(table, hash)];

    half_prefetch(half, gf_half_home(half, hash));
}

/* Hashes that are at home before bucket `next` of half[0] belong to half[1] from now on. */
static inline void frontier_set(struct gf_table *table, uint32_t next)
{
    uint32_t buckets = table->half[0].buckets;

    table->frontier = (((uint64_t)next << 32) + buckets - 1) / buckets;
    half_reserve(&table->half[1], gf_half_home(&table->half[1], (table->frontier - 1) << 32));
}

/* The frontier is at the start of a segment. */
static void frontier_pass_holes(struct gf_table *table)
{
    struct gf_table_half *old = &table->half[0];

    for (uint32_t holes = 0; holes < HOLES_AT_ONCE; holes++) {
        uint32_t index = table->frontier_bucket;

        if (index + GF_SEGMENT_BUCKETS >= old->buckets || !gf_half_is_hole(old, index))
            return;
        half_free_segment(table, old, index / GF_SEGMENT_BUCKETS);
        table->frontier_bucket += GF_SEGMENT_BUCKETS;
        frontier_set(table, table->frontier_bucket);
    }
}

/* Move the frontier by one bucket. */
static void table_step_one(struct gf_table *table, struct known *known)
{
    struct gf_table_half *old = &table->half[0];
    uint32_t next = table->frontier_bucket + 1;

    half_prefetch(old, table->frontier_bucket + PREFETCH_OBJECTS);
    frontier_set(table, next);
    table_move_home(table, known);
    table->frontier_bucket = next;
    if (next == old->buckets) {
        table_finish_change(table);
        known_init(known);
        table_change_if_needed(table);
    } else if (next % GF_SEGMENT_BUCKETS == 0) {
        half_free_segment(table, old, next / GF_SEGMENT_BUCKETS - 1);
        frontier_pass_holes(table);
    }
}

static void table_move(struct gf_table *table, uint32_t budget)
{
    struct known known;

    known_init(&known);
    for (uint32_t ahead = 0; ahead < PREFETCH_OBJECTS; ahead++)
        half_prefetch(&table->half[0], table->frontier_bucket + ahead);
    for (; budget > 0 && gf_table_is_changing(table); budget--)
        table_step_one(table, &known);
}

bool gf_table_step(struct gf_table *table, uint32_t budget)
{
    if (gf_table_is_changing(table)) {
        table_move(table, budget);
    } else {
        for (uint64_t spent = 0; spent < budget && survey_is_due(table);
             spent += BUCKETS_PER_SURVEY)
            survey_step(table);
    }
    return gf_table_is_changing(table) || survey_is_due(table);
}

/* After each write: four buckets move for each, or the rest of the old table would fill up
 * meanwhile (near 100 % the chains of full buckets have no end); many together, so that memory is
 * waited for once. */
static inline void table_changed(struct gf_table *table)
{
    if (!gf_table_is_changing(table)) {
        table_change_if_needed(table);
    } else if (++table->writes == WRITES_PER_STEP) {
        table->writes = 0;
        table_move(table, BUCKETS_PER_STEP);
    }
}

/* An insert has passed bucket `crowded`. Each such insert lengthens the chain, so a change that is
 * under way hurries; but not within the crowd, where moving one bucket reads all of the chain. */
__attribute__((noinline)) static void table_crowded(struct gf_table *table, uint32_t crowded)
{
    if (!gf_table_is_changing(table))
        table_change(table, gf_table_size_for_crowd(table, crowded));
    for (uint32_t steps = 0; steps < STEPS_PER_CROWDED && gf_table_is_changing(table); steps++) {
        const struct gf_bucket *next = gf_half_bucket(&table->half[0], table->frontier_bucket);

        if (gf_bucket_passed(next) == GF_BUCKET_PASSED) {
            table_move(table, BUCKETS_PER_STEP / WRITES_PER_STEP);
            return;
        }
        table_move(table, BUCKETS_PER_STEP);
    }
}

void gf_table_insert(struct gf_table *table, uint64_t hash, struct gf_object *object)
{
    uint32_t crowded =
        half_insert(table, &table->half[gf_table_half_of(table, hash)], hash, object);

    table->count++;
    if (GF_UNLIKELY(crowded != NOT_CROWDED))
        table_crowded(table, crowded);
    else
        table_changed(table);
}

void gf_table_remove(struct gf_table *table, uint64_t hash, const struct gf_table_place *place)
{
    const struct gf_table_half *half = &table->half[place->half];

    GF_ASSERT(table->count > 0);
    GF_ASSERT(place->bucket->tags[place->slot] == gf_table_tag(hash));
    place->bucket->tags[place->slot] = 0;
    passed_gone(half, gf_half_home(half, hash), place->index);
    table->count--;
    table_changed(table);
}
