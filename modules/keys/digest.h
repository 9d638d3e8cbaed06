/* Digests of keys: they depend on what a key holds, and not on how it is stored.
 *
 * A large value has a digest for each of its parts, so that none takes long. Nodes compare these,
 * so a change to how they are computed needs a new version of the cluster.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_keyspace_context;
struct gf_object;
struct gf_registry;
struct gf_stub_store;
struct gf_type;

#define GF_DIGEST_COST_MAX 256u /* of a part, in the elements of core/pace.h */

struct gf_digest {
    const struct gf_keyspace_context *context;
    uint64_t now_ms;                    /* fields that have expired by then are left out */
    const struct gf_stub_store *stubs;  /* for a part of a long stub's string; it may pause */
    const struct gf_registry *registry; /* for the parts of a type that has only its pieces */
};

/* Any numbers are harmless, for any value. */
struct gf_digest_part {
    uint64_t form;  /* 1 + the id of the value's type; 0: the whole value */
    uint64_t at[3]; /* the type's */
    /* A part covers one window of each of its elements. While some element goes on behind the
     * window, the next part has the same elements. */
    uint64_t offset;
    uint64_t width;
};

/* gf_digest_value - of a whole value, in one go. */
uint64_t gf_digest_value(const struct gf_type *type, const struct gf_object *object, uint64_t seed,
                         uint64_t now_ms);

/* gf_digest_key - of the name, the type, the expiry and one part. `part` becomes the next one; its
 * form is 0 behind the last. */
uint64_t gf_digest_key(const struct gf_digest *digest, const struct gf_object *object,
                       struct gf_digest_part *part);

/* gf_digest_cost - of the whole value. Above GF_DIGEST_COST_MAX, it is to be taken in parts. */
uint64_t gf_digest_cost(const struct gf_keyspace_context *context, const struct gf_object *object);

struct gf_digest_part gf_digest_first_part(const struct gf_object *object);

/* gf_digest_parts_max - it has no more parts with offset 0, unless it grows. */
uint64_t gf_digest_parts_max(const struct gf_keyspace_context *context,
                             const struct gf_object *object);

/* gf_digest_part_fits - false: the value has become another since its first part. */
bool gf_digest_part_fits(const struct gf_digest_part *part, const struct gf_object *object);
