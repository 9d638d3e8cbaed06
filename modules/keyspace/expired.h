/* Finding and removing expired keys. A search reads only the segments of the table whose deadline
 * has passed (table_directory.h), the earliest one first. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct gf_keyspace;

/* The gf_victim.score of an expired key, under every policy. */
#define GF_SCORE_EXPIRED UINT64_MAX

/* What a search has done, or may do. */
struct gf_expired_work {
    uint64_t buckets; /* read; one without an expiry counts as an eighth */
    uint64_t checked; /* keys with an expiry in them; not a limit */
    uint64_t removed; /* keys */
    uint64_t size;    /* bytes of those, without their structures */
};

/* gf_keyspace_may_have_expired - false: no key has expired by now_ms. O(1). */
bool gf_keyspace_may_have_expired(const struct gf_keyspace *keyspace, uint64_t now_ms);

/* gf_keyspace_all_live_ms - the latest time for which that is false. */
uint64_t gf_keyspace_all_live_ms(const struct gf_keyspace *keyspace);

/* gf_keyspace_remove_expired - until no key is left that has expired by now_ms, or a limit is
 * reached. It may pass the limits by the work of one segment. */
struct gf_expired_work gf_keyspace_remove_expired(struct gf_keyspace *keyspace, uint64_t now_ms,
                                                  const struct gf_expired_work *limit);

/* gf_keyspace_remove_if_expired - the key with this hash. Returns its bytes, or 0 if it stays. */
size_t gf_keyspace_remove_if_expired(struct gf_keyspace *keyspace, uint64_t hash, uint64_t now_ms);

/* The values that a purge leaves alone if nobody is told of it. */
enum gf_spared { GF_SPARES_NONE, GF_SPARES_KEPT /* by gf_heap.keeps */, GF_SPARES_ALL };

void gf_keyspace_spare_parts(struct gf_keyspace *keyspace, enum gf_spared spared);
