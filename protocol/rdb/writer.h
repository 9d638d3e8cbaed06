/* The bytes of an RDB file, or of a payload. Nothing is compressed.
 *
 * A file is gf_rdb_write_header, records (format.h) and GF_RDB_END; then 8 bytes, the checksum
 * of all that. Collections are their count and then their elements.
 */
#pragma once

#include <stdint.h>

#include "core/buf.h"
#include "core/bytes.h"
#include "core/pace.h"
#include "protocol/rdb/values.h"

void gf_rdb_write_header(struct gf_chain *chain, uint32_t version);
/* gf_rdb_write_number - so many bytes (1 .. 8), low one first. */
void gf_rdb_write_number(struct gf_chain *chain, uint64_t number, uint32_t size);
/* gf_rdb_write_number_high - the same, high one first. */
void gf_rdb_write_number_high(struct gf_chain *chain, uint64_t number, uint32_t size);
void gf_rdb_write_length(struct gf_chain *chain, uint64_t length);
void gf_rdb_write_string(struct gf_chain *chain, struct gf_bytes text);
/* gf_rdb_write_string_paced - the same, with pauses. pace may be NULL. */
void gf_rdb_write_string_paced(struct gf_chain *chain, struct gf_bytes text, struct gf_pace *pace);

/* A collection that is written element by element. */
struct gf_rdb_collection {
    struct gf_chain *chain; /* borrowed */
    struct gf_pace *pace;   /* borrowed; or NULL */
    enum gf_rdb_type type;  /* LIST, SET, ZSET, HASH, HASH_2 or HASH_EXPIRING */
    uint64_t count;         /* of elements */
    uint64_t earliest_ms;   /* expiry of any field; 0 = none has one */
};

/* gf_rdb_collection_count - take one more field into `count` and `earliest_ms`. */
void gf_rdb_collection_count(struct gf_rdb_collection *collection, uint64_t expire_ms);
/* gf_rdb_collection_begin - write what comes before the elements, but not the type. */
void gf_rdb_collection_begin(const struct gf_rdb_collection *collection);
void gf_rdb_collection_add(const struct gf_rdb_collection *collection,
                           const struct gf_rdb_element *element);
