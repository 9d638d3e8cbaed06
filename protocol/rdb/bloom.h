/* A Bloom filter as RedisBloom stores it: in an RDB file, and in the chunks of BF.SCANDUMP.
 *
 * A filter is a list of layers, each an array of bits. Its *header* is the first chunk of
 * BF.SCANDUMP: a gf_bloom_head, and a gf_bloom_shape for each layer. Low bytes come first.
 */
#pragma once

#include "protocol/rdb/values.h"

#define GF_RDB_BLOOM_NAME "MBbloom--"
#define GF_BLOOM_LAYERS_MAX 999u              /* Redis loads no more */
#define GF_BLOOM_SIZE_MAX ((uint64_t)2 << 30) /* bytes of all layers */
#define GF_BLOOM_CHUNK_SIZE ((size_t)1 << 20)

enum gf_bloom_option {
    GF_BLOOM_UNROUNDED = 1, /* the sizes of layers need not be powers of two */
    GF_BLOOM_HASH_64 = 4,   /* only RedisBloom 1 made filters without it; they are refused */
    GF_BLOOM_NONSCALING = 8,
};

struct __attribute__((packed)) gf_bloom_head {
    uint64_t count; /* items in all layers */
    uint32_t layers;
    uint32_t options;   /* enum gf_bloom_option */
    uint32_t expansion; /* a new layer has so many times the capacity of the last */
};

struct __attribute__((packed)) gf_bloom_shape {
    uint64_t size; /* bytes */
    uint64_t bits;
    uint64_t count; /* items */
    double error_rate;
    double bits_per_item;
    uint32_t hashes; /* bits that an item sets */
    uint64_t capacity;
    uint8_t log2_bits; /* only the first 2^log2_bits bits are used; 0: all are */
};

bool gf_bloom_shape_is_valid(const struct gf_bloom_shape *shape);

/* gf_bloom_header_check - returns the bytes of all layers; 0 if this is no header. */
uint64_t gf_bloom_header_check(struct gf_bytes header);

static inline const struct gf_bloom_shape *gf_bloom_header_shapes(struct gf_bytes header)
{
    return (const struct gf_bloom_shape *)(header.data + sizeof(struct gf_bloom_head));
}

/* gf_rdb_bloom_read - visits a checked header, and then chunks of bits, as BF.LOADCHUNK takes them.
 * The reader is behind the module's id. */
void gf_rdb_bloom_read(struct gf_rdb_reader *reader, gf_rdb_visit *visit, void *context);

/* A value is written as its head, its layers and gf_rdb_module_write_end. */
void gf_rdb_bloom_write_head(struct gf_chain *chain, const struct gf_bloom_head *head);
void gf_rdb_bloom_write_layer(struct gf_chain *chain, const struct gf_bloom_shape *shape,
                              const char *bits, struct gf_pace *pace);
