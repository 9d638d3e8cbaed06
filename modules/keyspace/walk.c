/* Everything that goes through many keys of a keyspace: scans, random keys, clearing. */
#include "core/assert.h"
#include "core/random.h"
#include "modules/keyspace/cursor.h"
#include "modules/keyspace/keyspace_parts.h"
#include "modules/keyspace/type.h"

#define HASH_END (UINT64_C(1) << 32) /* one behind the last upper half of a hash */
#define SCAN_BUCKETS_PER_KEY 10u     /* a scan looks at so many buckets for each key wanted… */
#define SCAN_BUCKETS_MIN 64u         /* …and so many more, then gives up until the next call */
#define RANDOM_CANDIDATES 16u        /* keys in a row from which a random one is chosen */
#define RANDOM_BUCKETS_MAX 4096u
#define RANDOM_BUCKETS_EMPTY 64u /* without a key, then a large table is tried elsewhere */

/* A scan in the making. */
struct scan {
    const struct gf_keyspace *keyspace;
    uint32_t count;   /* wanted */
    uint32_t visited; /* so far */
    bool enough;      /* says the visitor */
    uint64_t last;    /* cursor position of the last one visited */
    uint64_t now_ms;
    bool (*visit)(void *context, struct gf_object *object);
    void *context;
};

void gf_keyspace_set_walk_clock(struct gf_keyspace *keyspace, const struct gf_walk_clock *clock)
{
    keyspace->walk_clock = clock;
}

static bool walk_skips(const struct gf_keyspace *keyspace, const struct gf_object *object,
                       uint64_t now_ms)
{
    if (GF_UNLIKELY(keyspace->walk_clock != NULL))
        now_ms = keyspace->walk_clock->time_of(keyspace->walk_clock, gf_object_key(object));
    return gf_keyspace_is_expired(keyspace, object, now_ms);
}

/* Visit live objects of one range; false when there are enough and *ret_cursor says where the first
 * one not visited is. Keys of one position go together: the cursor cannot come between. */
static bool scan_entries(struct scan *scan, const struct gf_table_entry *entries, uint32_t count,
                         uint64_t *ret_cursor)
{
    for (uint32_t i = 0; i < count; i++) {
        uint64_t position = entries[i].hash >> GF_CURSOR_SHIFT;

        if (walk_skips(scan->keyspace, entries[i].object, scan->now_ms))
            continue;
        if ((scan->enough || scan->visited >= scan->count) && position != scan->last) {
            *ret_cursor = position;
            return false;
        }
        if (!scan->visit(scan->context, entries[i].object))
            scan->enough = true;
        scan->visited++;
        scan->last = position;
    }
    return true;
}

uint64_t gf_keyspace_scan_while(struct gf_keyspace *keyspace, uint64_t cursor, uint32_t count,
                                uint64_t now_ms,
                                bool (*visit)(void *context, struct gf_object *object),
                                void *context)
{
    struct scan scan = {.keyspace = keyspace,
                        .count = count ? count : 1,
                        .now_ms = now_ms,
                        .last = UINT64_MAX,
                        .visit = visit,
                        .context = context};
    uint64_t budget = (uint64_t)scan.count * SCAN_BUCKETS_PER_KEY + SCAN_BUCKETS_MIN;
    struct gf_table_entry entries[GF_GATHER_MAX];
    uint64_t hash = cursor << GF_CURSOR_SHIFT;
    uint64_t next;

    if (cursor >> (64 - GF_CURSOR_SHIFT) != 0 || keyspace->table.count == 0)
        return 0;
    for (; budget > 0; budget--) {
        uint32_t found = gf_table_gather(&keyspace->table, hash, entries, &next);

        if (next != HASH_END)
            gf_table_prefetch_home(&keyspace->table, next << 32);
        if (!scan_entries(&scan, entries, found, &cursor))
            return cursor;
        if (next == HASH_END)
            return 0;
        hash = next << 32;
    }
    return hash >> GF_CURSOR_SHIFT;
}

const struct gf_table *gf_keyspace_table(const struct gf_keyspace *keyspace)
{
    return &keyspace->table;
}

/* A visitor that never ends a scan early. */
struct visitor {
    struct gf_keyspace *loading; /* whose stubs are loaded for it; or NULL */
    void (*visit)(void *context, struct gf_object *object);
    void *context;
};

/* NULL: there is none, or its value is lost. */
static struct gf_object *object_load(struct gf_keyspace *keyspace, struct gf_object *object)
{
    if (!object || !gf_object_is_stub(object))
        return object;
    return gf_stub_load(keyspace, gf_table_hash(&keyspace->table, object), object,
                        GF_STUB_NOT_USED);
}

static bool visitor_visit(void *context, struct gf_object *object)
{
    const struct visitor *visitor = context;

    if (visitor->loading)
        object = object_load(visitor->loading, object);
    if (object)
        visitor->visit(visitor->context, object);
    return true;
}

uint64_t gf_keyspace_scan(struct gf_keyspace *keyspace, uint64_t cursor, uint32_t count,
                          uint64_t now_ms, void (*visit)(void *context, struct gf_object *object),
                          void *context)
{
    struct visitor visitor = {.loading = keyspace, .visit = visit, .context = context};

    return gf_keyspace_scan_while(keyspace, cursor, count, now_ms, visitor_visit, &visitor);
}

uint64_t gf_keyspace_scan_keys(struct gf_keyspace *keyspace, uint64_t cursor, uint32_t count,
                               uint64_t now_ms,
                               void (*visit)(void *context, struct gf_object *object),
                               void *context)
{
    struct visitor visitor = {.visit = visit, .context = context};

    return gf_keyspace_scan_while(keyspace, cursor, count, now_ms, visitor_visit, &visitor);
}

/* Live keys in a row from a random place on; one of them. Where keys stand on the line of hashes is
 * random itself, and a key's chance is proportional to the 16 gaps before it. */
struct gf_object *gf_keyspace_random_key(struct gf_keyspace *keyspace, uint64_t seed,
                                         uint64_t now_ms)
{
    struct gf_table_entry entries[GF_GATHER_MAX];
    struct gf_object *live[RANDOM_CANDIDATES];
    uint64_t hash = gf_random_next(&seed);
    uint32_t count = 0;
    uint64_t next;

    if (keyspace->table.count == 0)
        return NULL;
    for (uint32_t budget = RANDOM_BUCKETS_MAX; budget > 0 && count < RANDOM_CANDIDATES; budget--) {
        uint32_t found = gf_table_gather(&keyspace->table, hash, entries, &next);

        for (uint32_t i = 0; i < found && count < RANDOM_CANDIDATES; i++)
            if (!walk_skips(keyspace, entries[i].object, now_ms))
                live[count++] = entries[i].object;
        hash = next == HASH_END ? 0 : next << 32; /* round and round: few keys are met again */
        if (count == 0 && budget % RANDOM_BUCKETS_EMPTY == 1 &&
            gf_table_lines(&keyspace->table) > RANDOM_BUCKETS_MAX)
            hash = gf_random_next(&seed);
    }
    return count ? live[gf_random_next(&seed) % count] : NULL;
}

struct gf_object *gf_keyspace_random(struct gf_keyspace *keyspace, uint64_t seed, uint64_t now_ms)
{
    return object_load(keyspace, gf_keyspace_random_key(keyspace, seed, now_ms));
}

/* Out of use means: the table need not be kept in order, only emptied. */
bool gf_keyspace_clear_slice(struct gf_keyspace *keyspace, uint32_t budget)
{
    while (budget > 0 && keyspace->table.count > 0) {
        struct gf_bucket *bucket;

        GF_ASSERT(keyspace->clear_line < gf_table_lines(&keyspace->table));
        bucket = gf_table_line(&keyspace->table, keyspace->clear_line++);
        if (!bucket) {
            budget--; /* behind the frontier of a large table there are many of these */
            continue;
        }
        for (uint32_t used = gf_bucket_used(bucket); used; used &= used - 1) {
            uint32_t slot = (uint32_t)__builtin_ctz(used);

            bucket->tags[slot] = 0;
            keyspace->table.count--;
            keyspace->heap->freed_count++;
            gf_keyspace_object_free(keyspace, gf_bucket_object(bucket, slot));
        }
        budget -= budget < GF_BUCKET_SLOTS ? budget : GF_BUCKET_SLOTS;
    }
    keyspace->volatile_count = 0;
    keyspace->going_count = 0;
    keyspace->unevictable_counts[0] = keyspace->unevictable_counts[1] = 0;
    keyspace->expire_sum_ms = 0;
    return keyspace->table.count == 0 && !gf_heap_free_slice(keyspace->heap, budget);
}

bool gf_keyspace_work_slice(struct gf_keyspace *keyspace, uint32_t budget)
{
    bool more = gf_table_step(&keyspace->table, budget);

    more |= gf_heap_free_slice(keyspace->heap, budget);
    /* A page holds about 64 small objects, and each one that moves is looked up in its bucket. */
    if (!more)
        more = gf_heap_work_slice(keyspace->heap, (budget + 63) / 64);
    return more;
}

bool gf_keyspace_compact(struct gf_keyspace *keyspace)
{
    return gf_heap_work_slice(keyspace->heap, 1);
}

void gf_keyspace_check(const struct gf_keyspace *keyspace)
{
    uint64_t volatile_count = 0;
    uint64_t going_count = 0;
    uint64_t unevictable_counts[2] = {0};
    __extension__ unsigned __int128 expire_sum_ms = 0;

    gf_table_check(&keyspace->table);
    for (uint32_t line = 0; line < gf_table_lines(&keyspace->table); line++) {
        const struct gf_bucket *bucket = gf_table_line(&keyspace->table, line);

        if (!bucket)
            continue;
        for (uint32_t used = gf_bucket_used(bucket); used; used &= used - 1) {
            struct gf_object *object = gf_bucket_object(bucket, (uint32_t)__builtin_ctz(used));

            volatile_count += (object->flags & GF_OBJECT_EXPIRE) != 0;
            going_count += gf_object_goes(object);
            unevictable_counts[gf_object_expire_ms(object) != 0] +=
                gf_object_is_unevictable(object);
            expire_sum_ms += gf_object_expire_ms(object);
        }
    }
    GF_ASSERT(volatile_count == keyspace->volatile_count);
    GF_ASSERT(going_count == keyspace->going_count);
    GF_ASSERT(unevictable_counts[0] == keyspace->unevictable_counts[0]);
    GF_ASSERT(unevictable_counts[1] == keyspace->unevictable_counts[1]);
    GF_ASSERT(expire_sum_ms == keyspace->expire_sum_ms);
    gf_slab_check(&keyspace->heap->slab);
}
