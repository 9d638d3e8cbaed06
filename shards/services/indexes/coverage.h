/* Which instances of a core cover a key: one look-up for each length that a prefix has.
 *
 * A coverage never changes, so a core that has borrowed a partition may read it. Only its own core
 * acquires and releases it. Its instances are freed after it.
 */
#pragma once

#include "modules/keyspace/observer.h"
#include "shards/base/partitions/key_table.h"

struct gf_indexes;
struct gf_instance;

struct gf_coverage {
    struct gf_observer observer; /* all types, and the first bytes of all prefixes */
    struct gf_bytes initials[UINT8_MAX + 2];
    struct gf_key_table table;
    struct gf_coverage_prefix *prefixes; /* owned */
    uint32_t prefixes_count;
    size_t *sizes; /* of prefixes: distinct and ascending; owned */
    uint32_t sizes_count;
    uint32_t holders_count;
};

/* gf_coverage_create - of the instances that are not dropped; NULL if there is none. */
struct gf_coverage *gf_coverage_create(const struct gf_indexes *indexes);

/* Both ignore NULL. */
struct gf_coverage *gf_coverage_acquire(struct gf_coverage *coverage);
void gf_coverage_release(struct gf_coverage *coverage);

/* The caller sets the first paragraph, and zeroes the rest. */
struct gf_coverage_walk {
    const struct gf_coverage *coverage;
    struct gf_bytes key;
    uint32_t types; /* a bit for each type that the key may have */

    uint32_t size_index;
    const struct gf_coverage_prefix *next;
};

/* gf_coverage_next - an instance for each prefix that the key has; then NULL. */
struct gf_instance *gf_coverage_next(struct gf_coverage_walk *walk);
