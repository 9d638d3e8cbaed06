/* Marks: small changes on top of a string or a whole value, each of which is a cell of its own.
 *
 * The value itself is the *ground*. It is sent after a floor and in the first copy, with all marks
 * that it has by then. A mark creates a missing ground, and to apply it again changes nothing.
 *
 *   kind      its name                                     its value
 *   BIT       the offset: 32 bits                          "0" or "1"
 *   RANK      struct gf_site_rank                          none
 *   ELEMENT   its position (order.h)                       the element
 *   ITEM      struct gf_site_layer, struct gf_bloom_hash   none
 *   LAYER     struct gf_site_layer                         a counter
 *
 * Low bytes come first. Only an element can be removed.
 */
#pragma once

#include "modules/bloom/filter.h"
#include "modules/sites/value.h"

/* One write can take a filter far past its limit. Beyond this, no mark makes the next layer. */
#define GF_SITE_FILTER_SIZE_MAX (64u << 20)

struct __attribute__((packed)) gf_site_rank {
    uint16_t index;
    uint8_t rank; /* 0 only creates the HyperLogLog */
};

/* Two filters are equal if their layers have the same names. */
struct __attribute__((packed)) gf_site_layer {
    double error_rate; /* of the first layer */
    uint32_t capacity; /* the same */
    uint16_t expansion;
    uint8_t is_nonscaling;
    uint16_t number;
};

struct __attribute__((packed)) gf_site_item {
    struct gf_site_layer layer;
    uint64_t first, step;
};

/* gf_site_whole_takes_marks - it is a list or a Bloom filter, or a stub of one. */
bool gf_site_whole_takes_marks(const struct gf_object *object);

/* gf_site_filter_of - NULL unless the object is a Bloom filter. */
const struct gf_bloom *gf_site_filter_of(const struct gf_object *object);

struct gf_site_layer gf_site_layer_of(const struct gf_bloom *bloom, uint32_t number);

/* gf_site_layer_fits - it names a layer that this filter has, or may get. */
bool gf_site_layer_fits(const struct gf_bloom *bloom, struct gf_site_layer layer);

/* gf_site_mark_is_valid - the cell can be a mark of its kind. */
bool gf_site_mark_is_valid(const struct gf_site_cell *cell);

/* gf_site_mark_fits - the object can be this mark's ground. */
bool gf_site_mark_fits(const struct gf_object *object, struct gf_bytes id);

/* As gf_site_get, gf_site_set and gf_site_remove. The ground fits, or is missing. */
bool gf_site_mark_get(struct gf_site_key *key, const struct gf_object *object, struct gf_bytes id,
                      char *text, struct gf_bytes *ret_value);
bool gf_site_mark_set(struct gf_site_key *key, struct gf_bytes id, struct gf_bytes value);
void gf_site_mark_remove(struct gf_site_key *key, struct gf_bytes id);
