/* Which instances of a core cover a key: one look-up for each length that a prefix has.
 *
 * A coverage never changes, so a core that has borrowed a partition may read
 * it. A change makes a copy, which shares the untouched buckets. Only its own core acquires
 * and releases a coverage. Its instances are freed after it.
 */
#pragma once

#include "modules/keyspace/observer.h"

#define GF_COVERAGE_BUCKETS 128u
#define GF_COVERAGE_INITIALS (UINT8_MAX + 2) /* each byte, and the empty prefix */

struct gf_instance;

struct gf_coverage {
    struct gf_observer observer; /* all types, and the first bytes of all prefixes */
    struct gf_bytes initials[GF_COVERAGE_INITIALS];
    char initial_bytes[GF_COVERAGE_INITIALS];
    uint32_t initial_counts[GF_COVERAGE_INITIALS];           /* of prefixes */
    uint32_t hash_count, json_count;                         /* of instances */
    struct gf_coverage_bucket *buckets[GF_COVERAGE_BUCKETS]; /* held; or NULL */
    struct gf_coverage_size *sizes; /* of prefixes: distinct and ascending; owned */
    uint32_t sizes_count;
    uint32_t holders_count;
};

/* Both exchange the caller's hold for one of a copy. Without instances, a coverage is NULL. */
void gf_coverage_add(struct gf_coverage **coverage, struct gf_instance *instance);
void gf_coverage_remove(struct gf_coverage **coverage, const struct gf_instance *instance);

/* Both ignore NULL. */
struct gf_coverage *gf_coverage_acquire(struct gf_coverage *coverage);
void gf_coverage_release(struct gf_coverage *coverage);

/* The caller sets the first paragraph, and zeroes the rest. */
struct gf_coverage_walk {
    const struct gf_coverage *coverage;
    struct gf_bytes key;
    uint32_t types; /* a bit for each type that the key may have */

    uint32_t size_index;
    uint64_t hash; /* of the key's head with the size before that index */
    const struct gf_coverage_prefix *next, *end;
};

/* gf_coverage_next - an instance for each prefix that the key has; then NULL. */
struct gf_instance *gf_coverage_next(struct gf_coverage_walk *walk);
