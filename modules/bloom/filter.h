/* A scalable Bloom filter (Almeida et al., 2007): each new layer has half the error rate of the
 * last, so the sum of all rates stays below twice the first.
 *
 * Adding is done in three steps, so that a lack of memory changes nothing: gf_bloom_reserve,
 * gf_bloom_add for each item, and gf_bloom_trim. New layers take their bytes from a budget, and
 * clearing them may pause.
 */
#pragma once

#include "modules/budget.h"
#include "protocol/rdb/bloom.h"

struct gf_tap;

struct gf_bloom_layer {
    struct gf_bloom_shape shape;
    char *bits; /* owned */
};

struct gf_bloom {
    struct gf_bloom_head head;
    uint32_t allocated;            /* layers; those from head.layers on are only reserved */
    uint64_t size;                 /* bytes of their bits */
    struct gf_bloom_layer *layers; /* owned */
    struct gf_tap *tap;            /* borrowed; or NULL */
};

struct gf_bloom_hash {
    uint64_t first;
    uint64_t step;
};

struct gf_bloom_options {
    double error_rate; /* between 0 and 1 */
    uint64_t capacity;
    uint32_t expansion;
    bool is_nonscaling;
};

/* gf_bloom_first_shape - of a new filter's layer. Its size is 0 if it would be too large. */
struct gf_bloom_shape gf_bloom_first_shape(const struct gf_bloom_options *options);

/* gf_bloom_create - NULL: it would be above GF_BLOOM_SIZE_MAX, or there is no memory. */
struct gf_bloom *gf_bloom_create(const struct gf_bloom_options *options, struct gf_budget *budget);
/* gf_bloom_create_from_header - all bits are clear. NULL: a bad header, or no memory. */
struct gf_bloom *gf_bloom_create_from_header(struct gf_bytes header, struct gf_budget *budget);
void gf_bloom_destroy(struct gf_bloom *bloom);

/* gf_bloom_header - the caller frees it. */
struct gf_buf gf_bloom_header(const struct gf_bloom *bloom);

/* gf_bloom_allocate - one more reserved layer. False: it is past a limit, or there is no memory. */
bool gf_bloom_allocate(struct gf_bloom *bloom, const struct gf_bloom_shape *shape,
                       struct gf_budget *budget);

struct gf_bloom_hash gf_bloom_hash(struct gf_bytes item, struct gf_pace *pace);
bool gf_bloom_has(const struct gf_bloom *bloom, struct gf_bloom_hash hash);

/* gf_bloom_room - items that fit without another layer. */
uint64_t gf_bloom_room(const struct gf_bloom *bloom);

/* gf_bloom_reserve - layers for `count` new items, as far as limits allow. False: no memory. */
bool gf_bloom_reserve(struct gf_bloom *bloom, uint64_t count, struct gf_budget *budget);
/* gf_bloom_add - an item that the filter does not have. False: the filter is full. */
bool gf_bloom_add(struct gf_bloom *bloom, struct gf_bloom_hash hash);
/* gf_bloom_trim - frees the reserved layers that were not needed. */
void gf_bloom_trim(struct gf_bloom *bloom);

bool gf_bloom_layer_has(const struct gf_bloom_layer *layer, struct gf_bloom_hash hash);

/* gf_bloom_bit_of - the number of an item's `i`th bit in a layer. */
uint64_t gf_bloom_bit_of(const struct gf_bloom_shape *shape, struct gf_bloom_hash hash, uint32_t i);

/* gf_bloom_layer_set - sets the bits of an item, and counts nothing. */
void gf_bloom_layer_set(struct gf_bloom_layer *layer, struct gf_bloom_hash hash);

/* gf_bloom_bytes_from - the rest of the layer in which this byte of all layers is; or nothing. */
struct gf_bytes gf_bloom_bytes_from(const struct gf_bloom *bloom, uint64_t offset);
/* gf_bloom_write - overwrites bytes of one layer. False: they do not fit. */
bool gf_bloom_write(struct gf_bloom *bloom, uint64_t offset, struct gf_bytes bytes,
                    struct gf_pace *pace);
