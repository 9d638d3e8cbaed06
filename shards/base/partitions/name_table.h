/* A set of named things: a hash table that grows and shrinks by one bucket at a time.
 *
 * What is in it begins with a gf_named, so nothing is allocated for it here but the buckets. The
 * caller knows what a name is: it walks the few things of one hash and compares.
 *
 *     for (struct gf_named *at = gf_name_table_find(names, hash); at; at = gf_name_table_next(at))
 *
 * The number of buckets follows the number of things (linear hashing): with every one more, one
 * bucket is split in two; only the array of buckets is copied whole, when it doubles.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/alloc.h"

struct gf_named {
    struct gf_named *next; /* in its bucket */
    uint64_t hash;
};

/* Invariants (gf_name_table_check walks them):
 *   a thing is in the bucket that its hash chooses
 *   count is the number of things; buckets_count <= max(count, 1) rounded up to what was needed
 */
struct gf_name_table {
    struct gf_named **buckets; /* owned; NULL until the first thing */
    uint32_t buckets_count;
    uint32_t capacity; /* of the array: a power of two */
    uint32_t count;
    bool never_shrinks; /* for a hot table that is often empty; its owner sets this */
};

void gf_name_table_deinit(struct gf_name_table *names);

void gf_name_table_add(struct gf_name_table *names, struct gf_named *named, uint64_t hash);
/* gf_name_table_remove - it is there. */
void gf_name_table_remove(struct gf_name_table *names, struct gf_named *named);

/* gf_name_table_find - the first thing with this hash, or NULL. gf_name_table_next - the next
 * one. */
struct gf_named *gf_name_table_find(const struct gf_name_table *names, uint64_t hash);
struct gf_named *gf_name_table_next(const struct gf_named *named);

/* gf_name_table_at - any thing from bucket `*cursor` on, wrapping round; NULL when there is none.
 * A caller that removes many things keeps the cursor, so it passes each bucket only a few times. */
struct gf_named *gf_name_table_at(const struct gf_name_table *names, uint32_t *cursor);

/* gf_name_table_after - walks a table that does not change. NULL is before the first thing, and
 * after the last. */
struct gf_named *gf_name_table_after(const struct gf_name_table *names,
                                     const struct gf_named *named);

/* gf_name_table_size - bytes of the buckets. */
static inline size_t gf_name_table_size(const struct gf_name_table *names)
{
    return names->capacity * sizeof(*names->buckets);
}

void gf_name_table_check(const struct gf_name_table *names);
