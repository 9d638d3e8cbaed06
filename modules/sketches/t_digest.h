/* The distribution of a stream of numbers, as a merging t-digest (Dunning and Ertl, 2019).
 *
 * The entries are centroids, sorted by their means: heavy ones in the middle, and single values at
 * both ends. New values wait in a sorted buffer, and are folded in when that is full. Writes use
 * only the four basic operations, so every processor gets the same bits.
 */
#pragma once

#include "core/alloc.h"
#include "modules/sketches/sketch.h"

#define GF_T_DIGEST_COMPRESSION_MAX 100000
#define GF_T_DIGEST_WEIGHT_MAX (UINT64_C(1) << 52) /* so ranks and their halves are exact */

struct gf_centroid {
    double mean;
    uint64_t weight;
};

struct gf_t_digest {
    struct gf_sketch sketch;
    struct gf_centroid *centroids; /* owned */
    double *buffer;                /* owned */
    uint64_t weight;               /* of centroids and buffer */
    uint64_t folds;
    double min, max; /* 0 while it is empty */
    uint32_t compression;
    uint16_t buffered;
    uint16_t buffer_capacity;
};

extern const struct gf_sketch_kind gf_t_digest_kind;

struct gf_t_digest *gf_t_digest_create(uint32_t compression);

/* gf_t_digest_room - values that can be added before the next fold. */
uint32_t gf_t_digest_room(const struct gf_t_digest *digest);

/* gf_t_digest_reserve - memory for `count` of those. False: there is none. */
bool gf_t_digest_reserve(struct gf_t_digest *digest, uint32_t count);

/* gf_t_digest_add - a finite value, for which memory is reserved. */
void gf_t_digest_add(struct gf_t_digest *digest, double value);

/* gf_t_digest_fold - empties the buffer of a digest without a tap. False: no memory, and no
 * change. */
bool gf_t_digest_fold(struct gf_t_digest *digest, struct gf_pace *pace);

/* gf_t_digest_merge - the same, and folds in all of `source`. */
bool gf_t_digest_merge(struct gf_t_digest *digest, const struct gf_t_digest *source,
                       struct gf_pace *pace);

/* gf_t_digest_folded - the centroids that a fold would give, in a block of gf_alloc(kind) that the
 * caller frees. NULL: no memory. */
struct gf_centroid *gf_t_digest_folded(const struct gf_t_digest *digest, enum gf_memory_kind kind,
                                       struct gf_pace *pace, uint32_t *ret_count);

/* gf_t_digest_take - `digest` gets the contents of `other`, which is destroyed. */
void gf_t_digest_take(struct gf_t_digest *digest, struct gf_t_digest *other);
