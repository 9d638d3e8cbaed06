/* Removing a key moves the table's frontier, which may free its segment. So a pass over a segment
 * collects first, and removes afterwards. A pass that ends early leaves the segment due, and the
 * next one begins anew: no cursor has to survive the changes of the table. */
#include "modules/keyspace/expired.h"

#include "modules/keyspace/event_class.h"
#include "modules/keyspace/freed.h"
#include "modules/keyspace/keyspace_parts.h"
#include "modules/keyspace/table_directory.h"

#define PASS_KEYS_MAX 64u
#define PASS_SIZE_MAX (1u << 20) /* bytes */
#define PLAIN_PER_BUCKET 8u      /* buckets without an expiry that cost as much as one with */
#define PREFETCH_BUCKETS 2u      /* ahead */
#define PAID_PER_KEY 4u          /* buckets of a debt that a removed key pays for */

struct pass {
    const struct gf_keyspace *keyspace;
    uint64_t now_ms;
    uint64_t deadline_ms; /* the earliest expiry of the keys that stay */
    struct gf_expired_work work;
    struct gf_object *expired[PASS_KEYS_MAX];
};

bool gf_keyspace_may_have_expired(const struct gf_keyspace *keyspace, uint64_t now_ms)
{
    return keyspace->volatile_count > 0 &&
           (gf_half_earliest_ms(&keyspace->table.half[0]) <= now_ms ||
            gf_half_earliest_ms(&keyspace->table.half[1]) <= now_ms);
}

uint64_t gf_keyspace_all_live_ms(const struct gf_keyspace *keyspace)
{
    uint64_t first_ms = gf_half_earliest_ms(&keyspace->table.half[0]);
    uint64_t second_ms = gf_half_earliest_ms(&keyspace->table.half[1]);
    uint64_t earliest_ms = first_ms < second_ms ? first_ms : second_ms;

    return keyspace->volatile_count == 0 ? UINT64_MAX : earliest_ms - (earliest_ms > 0);
}

static void bucket_prefetch(const struct gf_bucket *bucket)
{
    if (!(bucket->meta & GF_BUCKET_VOLATILE))
        return;
    for (uint32_t used = gf_bucket_used(bucket); used; used &= used - 1)
        gf_prefetch(gf_bucket_object(bucket, (uint32_t)__builtin_ctz(used)));
}

/* False when the pass is full. A bucket in which nothing volatile stays forgets that it had any. */
static bool bucket_collect(struct pass *pass, struct gf_bucket *bucket)
{
    bool stays_volatile = false;

    pass->work.buckets++;
    for (uint32_t used = gf_bucket_used(bucket); used; used &= used - 1) {
        struct gf_object *object = gf_bucket_object(bucket, (uint32_t)__builtin_ctz(used));
        uint64_t expire_ms = gf_object_expire_ms(object);

        pass->work.checked += expire_ms != 0;
        if (expire_ms == 0) {
            stays_volatile |= gf_object_goes(object);
        } else if (expire_ms > pass->now_ms ||
                   gf_keyspace_keeps(pass->keyspace, object, GF_EVENT_EXPIRED)) {
            stays_volatile = true;
            pass->deadline_ms = expire_ms < pass->deadline_ms ? expire_ms : pass->deadline_ms;
        } else if (pass->work.removed < PASS_KEYS_MAX && pass->work.size < PASS_SIZE_MAX) {
            pass->expired[pass->work.removed++] = object;
            pass->work.size += gf_object_memory(object);
        } else {
            return false;
        }
    }
    if (!stays_volatile)
        bucket->meta &= (uint8_t)~GF_BUCKET_VOLATILE;
    return true;
}

/* Goes through the segment with the earliest deadline. */
static void segment_collect(struct pass *pass, struct gf_table *table)
{
    struct gf_table_half *half =
        &table->half[gf_half_earliest_ms(&table->half[1]) < gf_half_earliest_ms(&table->half[0])];
    uint32_t number = gf_half_earliest_segment(half);
    struct gf_bucket *segment = half->segments[number];
    uint32_t count = half->allocated < GF_SEGMENT_BUCKETS ? half->allocated : GF_SEGMENT_BUCKETS;

    pass->work.buckets += segment == NULL;
    for (uint32_t i = 0; segment && i < count; i++) {
        if (i + PREFETCH_BUCKETS < count)
            bucket_prefetch(&segment[i + PREFETCH_BUCKETS]);
        if (!(segment[i].meta & GF_BUCKET_VOLATILE))
            pass->work.buckets += i % PLAIN_PER_BUCKET == 0;
        else if (!bucket_collect(pass, &segment[i]))
            return;
    }
    gf_half_renew_deadline(half, number, pass->deadline_ms);
}

static void expired_remove(struct gf_keyspace *keyspace, struct gf_object *object, uint64_t now_ms)
{
    GF_ASSERT(gf_object_is_over(object, now_ms));
    gf_keyspace_note_freed(keyspace, now_ms);
    gf_keyspace_going(keyspace, object, GF_EVENT_EXPIRED);
    gf_keyspace_remove(keyspace, gf_table_hash(&keyspace->table, object), object);
}

struct gf_expired_work gf_keyspace_remove_expired(struct gf_keyspace *keyspace, uint64_t now_ms,
                                                  const struct gf_expired_work *limit)
{
    struct gf_expired_work work = {0};

    while (work.buckets < limit->buckets && work.removed < limit->removed &&
           work.size < limit->size && gf_keyspace_may_have_expired(keyspace, now_ms)) {
        struct pass pass = {
            .keyspace = keyspace, .now_ms = now_ms, .deadline_ms = GF_DEADLINE_NEVER};

        segment_collect(&pass, &keyspace->table);
        for (uint64_t i = 0; i < pass.work.removed; i++)
            expired_remove(keyspace, pass.expired[i], now_ms);
        work.buckets += pass.work.buckets;
        work.checked += pass.work.checked;
        work.removed += pass.work.removed;
        work.size += pass.work.size;
        if (pass.deadline_ms <= now_ms) /* a key is kept, so this segment would come again */
            break;
    }
    return work;
}

/* A replay asks for a few buckets very often, and must not get a whole segment each time. */
uint32_t gf_keyspace_expire_slice(struct gf_keyspace *keyspace, uint32_t budget, uint64_t now_ms)
{
    uint32_t debt = keyspace->expire_debt;
    const struct gf_expired_work limit = {
        .buckets = budget > debt ? budget - debt : 0, .removed = UINT64_MAX, .size = UINT64_MAX};
    struct gf_expired_work work = gf_keyspace_remove_expired(keyspace, now_ms, &limit);
    uint64_t owed = debt + work.buckets;
    uint64_t paid = budget + work.removed * PAID_PER_KEY;

    keyspace->expire_debt = owed > paid ? (uint32_t)(owed - paid) : 0;
    return (uint32_t)work.removed;
}

size_t gf_keyspace_remove_if_expired(struct gf_keyspace *keyspace, uint64_t hash, uint64_t now_ms)
{
    struct gf_table_place place;
    struct gf_object *object = gf_table_find_hash(&keyspace->table, hash, &place);
    size_t size;

    if (!object || !gf_object_is_over(object, now_ms) ||
        gf_keyspace_keeps(keyspace, object, GF_EVENT_EXPIRED))
        return 0;
    size = gf_object_memory(object);
    expired_remove(keyspace, object, now_ms);
    return size;
}
