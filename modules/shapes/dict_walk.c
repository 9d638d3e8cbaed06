/* Everything that goes through many entries: walks, scans, random choices. */
#include "core/random.h"
#include "modules/shapes/dict_parts.h"

#define LEVEL_BITS 5u              /* of a cursor */
#define CLASSES_PER_BUCKET_MAX 16u /* that a scan may have left; with more it starts again */

void gf_dict_walk_init(struct gf_dict_walk *walk, const struct gf_dict *dict)
{
    *walk = (struct gf_dict_walk){.dict = dict};
}

bool gf_dict_walk_next(struct gf_dict_walk *walk, struct gf_dict_entry *ret_entry)
{
    while (walk->left == 0) {
        const struct gf_dict_bucket *bucket;

        if (walk->bucket == walk->dict->buckets_count)
            return false;
        bucket = *gf_dict_slot(walk->dict, walk->bucket++);
        if (!bucket)
            continue;
        walk->left = bucket->count;
        walk->expiring = bucket->expiring;
        walk->at = bucket->entries;
    }
    walk->left--;
    walk->at = gf_dict_entry_read(walk->dict, walk->expiring, walk->at, ret_entry);
    return true;
}

static uint64_t bits_reverse(uint64_t bits)
{
    bits = __builtin_bswap64(bits);
    bits = (bits & 0x0f0f0f0f0f0f0f0fu) << 4 | (bits >> 4 & 0x0f0f0f0f0f0f0f0fu);
    bits = (bits & 0x3333333333333333u) << 2 | (bits >> 2 & 0x3333333333333333u);
    return (bits & 0x5555555555555555u) << 1 | (bits >> 1 & 0x5555555555555555u);
}

/* Where a scan is. Hashes that end with the same `level` bits are a class: one or two buckets of
 * the table as it was when the scan began. Classes are visited in ascending order. Within a class,
 * hashes are ordered by their bits from the last to the first, which makes each bucket an interval.
 * Neither order depends on the table's size, so what is before a cursor stays before it.
 *
 * Reversed bits alone would be simpler. But the first entries of such a scan all end with the same
 * bits, and a client that copies them (SSCAN and SADD) overfills one bucket of the other dict. */
struct cursor {
    uint32_t hash;
    uint32_t level;
};

static uint32_t cursor_class_mask(const struct cursor *cursor)
{
    return (UINT32_C(1) << cursor->level) - 1;
}

/* A table that has become far smaller is scanned from its start, which takes fewer steps. */
static struct cursor cursor_parse(const struct gf_dict *dict, uint64_t number)
{
    struct cursor cursor = {.hash = (uint32_t)(number >> LEVEL_BITS),
                            .level = number % (1u << LEVEL_BITS)};
    uint32_t classes_left = ~cursor.hash & cursor_class_mask(&cursor);

    if (number == 0 || classes_left / CLASSES_PER_BUCKET_MAX > dict->buckets_count)
        return (struct cursor){.level = 31 - (uint32_t)__builtin_clz(dict->buckets_count)};
    return cursor;
}

/* The bits that all hashes in a bucket share. */
static uint32_t bucket_mask(const struct gf_dict *dict, uint32_t index)
{
    uint32_t mask = gf_dict_mask(dict->buckets_count);

    /* Not split yet in this round: its top bit does not count. */
    if (index <= mask >> 1 && (index | (mask ^ mask >> 1)) >= dict->buckets_count)
        mask >>= 1;
    return mask;
}

/* Past the bucket with this mask. The hash is 0 at the end. */
static void cursor_advance(struct cursor *cursor, uint32_t mask)
{
    uint32_t class_mask = cursor_class_mask(cursor);
    uint64_t filled = cursor->hash | ~(uint64_t)mask;

    if ((filled | class_mask) == UINT64_MAX)
        cursor->hash = (cursor->hash + 1) & class_mask;
    else
        cursor->hash = (uint32_t)bits_reverse(bits_reverse(filled) + 1);
}

/* Visits the cursor's bucket and moves on. Returns how many entries that were. */
static uint32_t cursor_visit(const struct gf_dict *dict, struct cursor *cursor,
                             void (*visit)(void *context, const struct gf_dict_entry *entry),
                             void *context)
{
    uint32_t index = gf_dict_bucket_index(dict, cursor->hash);
    const struct gf_dict_bucket *bucket = *gf_dict_slot(dict, index);
    const char *at = bucket ? bucket->entries : NULL;
    uint32_t mask = bucket_mask(dict, index);
    uint32_t merged = cursor_class_mask(cursor) & ~mask; /* not 0: it holds other classes, too */
    uint32_t visited = 0;

    for (uint32_t i = 0; bucket && i < bucket->count; i++) {
        bool is_other = merged && ((gf_packed_hash(at, dict->hash_seed) ^ cursor->hash) & merged);
        struct gf_dict_entry entry;

        at = gf_dict_entry_read(dict, bucket->expiring, at, &entry);
        if (is_other)
            continue;
        visit(context, &entry);
        visited++;
    }
    cursor_advance(cursor, mask);
    return visited;
}

uint64_t gf_dict_scan(const struct gf_dict *dict, uint64_t cursor, uint64_t count,
                      void (*visit)(void *context, const struct gf_dict_entry *entry),
                      void *context)
{
    struct cursor at;
    uint64_t work = 0;

    if (dict->buckets_count == 0)
        return 0;
    at = cursor_parse(dict, cursor);
    do {
        uint32_t visited = cursor_visit(dict, &at, visit, context);

        work += visited > 0 ? visited : 1;
    } while (at.hash != 0 && work < count);
    return at.hash == 0 ? 0 : (uint64_t)at.hash << LEVEL_BITS | at.level;
}

static uint64_t random_below(uint64_t *seed, uint64_t limit)
{
    return (uint64_t)(__extension__(unsigned __int128) gf_random_next(seed) * limit >> 64);
}

/* A dart at a board of buckets_count times `largest` fields, again and again until it hits an
 * entry. */
void gf_dict_random(const struct gf_dict *dict, uint64_t *seed, struct gf_dict_entry *ret_entry)
{
    GF_ASSERT(dict->count > 0);
    for (;;) {
        uint32_t index = (uint32_t)random_below(seed, dict->buckets_count);
        uint64_t chosen = random_below(seed, dict->largest);
        const struct gf_dict_bucket *bucket = *gf_dict_slot(dict, index);
        const char *at;

        if (!bucket || chosen >= bucket->count)
            continue;
        at = bucket->entries;
        while (chosen-- > 0)
            at = gf_dict_entry_next(dict, bucket->expiring, at);
        gf_dict_entry_read(dict, bucket->expiring, at, ret_entry);
        return;
    }
}
