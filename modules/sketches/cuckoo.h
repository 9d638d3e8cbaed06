/* A cuckoo filter that grows (Fan, Andersen, Kaminsky and Mitzenmacher, 2014).
 *
 * Each table is a layer: buckets of fingerprints of one byte, where 0 is a free slot. An item has
 * two buckets in each layer, and either follows from the other and the fingerprint. The counts of
 * buckets are powers of two, so items that share their buckets do so in all smaller layers, too.
 */
#pragma once

#include "modules/sketches/sketch.h"

#define GF_CUCKOO_BUCKET_SIZE_MAX 255
#define GF_CUCKOO_ITERATIONS_MAX 65535
#define GF_CUCKOO_EXPANSION_MAX 32768

struct gf_cuckoo {
    struct gf_sketch sketch;
    uint64_t count;      /* items in it */
    uint64_t deleted;    /* items, since the last gf_cuckoo_compact */
    uint16_t iterations; /* fingerprints that a new one may move */
    uint16_t expansion;  /* a power of two; 0: it does not grow */
    uint8_t bucket_size;
};

extern const struct gf_sketch_kind gf_cuckoo_kind;

/* gf_cuckoo_count - how often the item's fingerprint is in its buckets. */
uint64_t gf_cuckoo_count(const struct gf_cuckoo *cuckoo, uint64_t hash);

enum gf_cuckoo_result {
    GF_CUCKOO_ADDED,
    GF_CUCKOO_FULL,
    GF_CUCKOO_NO_MEMORY,
    GF_CUCKOO_PRESENT, /* for callers that add only new items */
};

/* What an addition has done. */
struct gf_cuckoo_trace {
    uint32_t slot;  /* the one that was free */
    uint16_t moves; /* of other fingerprints */
    uint8_t layer;
    uint8_t result; /* enum gf_cuckoo_result */
};

/* gf_cuckoo_add - without growing. If it fails, nothing has changed. */
struct gf_cuckoo_trace gf_cuckoo_add(struct gf_cuckoo *cuckoo, uint64_t hash, uint64_t seed,
                                     struct gf_pace *pace);

/* gf_cuckoo_undo - the latest addition that is still in effect, with its seed. Needs no memory. */
void gf_cuckoo_undo(struct gf_cuckoo *cuckoo, struct gf_cuckoo_trace trace, uint64_t seed,
                    struct gf_pace *pace);

/* gf_cuckoo_next_size - bytes of the layer that would come next; 0: none may. */
uint64_t gf_cuckoo_next_size(const struct gf_cuckoo *cuckoo);

/* gf_cuckoo_drop_layers - keeps the first `count`. The others must be empty. */
void gf_cuckoo_drop_layers(struct gf_cuckoo *cuckoo, uint32_t count);

/* gf_cuckoo_remove - one copy. False: there is none. */
bool gf_cuckoo_remove(struct gf_cuckoo *cuckoo, uint64_t hash);

/* gf_cuckoo_compact - moves fingerprints into the free slots of older layers, and drops the last
 * layers as they become empty. False: memory ran out midway; the filter answers as before. */
bool gf_cuckoo_compact(struct gf_cuckoo *cuckoo, struct gf_pace *pace);

/* gf_cuckoo_header - all but the fingerprints, for CF.SCANDUMP. The caller frees it. */
struct gf_buf gf_cuckoo_header(const struct gf_cuckoo *cuckoo);

/* gf_cuckoo_header_size - the size of the filter that a header describes; 0: these bytes are
 * none. */
uint64_t gf_cuckoo_header_size(struct gf_bytes bytes);

/* gf_cuckoo_create_from_header - of a good header, with free slots only. NULL: no memory. */
struct gf_cuckoo *gf_cuckoo_create_from_header(struct gf_bytes bytes, struct gf_pace *pace);
