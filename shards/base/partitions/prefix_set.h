/* A sorted set of prefixes, none of which begins with another. So a key has at most one of them.
 *
 * A treap (Seidel and Aragon, "Randomized Search Trees", 1996), whose priorities are seeded hashes
 * of the prefixes: adding and finding take a logarithmic number of comparisons.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"

struct gf_prefix;

/* A zeroed set is empty. */
struct gf_prefix_set {
    struct gf_prefix *root; /* owned */
    uint32_t count;
};

void gf_prefix_set_deinit(struct gf_prefix_set *set);

/* gf_prefix_set_add - a copy of `prefix`, which overlaps none in the set; `seed` is secret. */
void gf_prefix_set_add(struct gf_prefix_set *set, struct gf_bytes prefix, uint64_t seed);

/* gf_prefix_set_match - the prefix that `key` begins with, or NULL. */
const struct gf_bytes *gf_prefix_set_match(const struct gf_prefix_set *set, struct gf_bytes key);

/* gf_prefix_set_after - the lowest prefix above `bytes`, or NULL. NULL gives the lowest of all. */
const struct gf_bytes *gf_prefix_set_after(const struct gf_prefix_set *set,
                                           const struct gf_bytes *bytes);

/* gf_prefix_set_overlap - the lowest prefix that overlaps `prefix`, or NULL. */
const struct gf_bytes *gf_prefix_set_overlap(const struct gf_prefix_set *set,
                                             struct gf_bytes prefix);

/* gf_prefixes_overlap - one begins with the other. */
bool gf_prefixes_overlap(struct gf_bytes a, struct gf_bytes b);
