/* Strings, lists, sets, sorted sets and hashes, read element by element from any RDB type. */
#pragma once

#include <stdint.h>

#include "core/bytes.h"
#include "protocol/rdb/reader.h"

/* What a value is to its user. Most kinds have several RDB types. */
enum gf_rdb_kind {
    GF_RDB_KIND_UNKNOWN,
    GF_RDB_KIND_STRING,
    GF_RDB_KIND_LIST,
    GF_RDB_KIND_SET,
    GF_RDB_KIND_ZSET,
    GF_RDB_KIND_ARRAY, /* array.h */
    GF_RDB_KIND_HASH,
    GF_RDB_KIND_JSON,   /* document.h */
    GF_RDB_KIND_BLOOM,  /* bloom.h */
    GF_RDB_KIND_VSET,   /* vector_set.h */
    GF_RDB_KIND_TRIE,   /* trie.h: suggestions */
    GF_RDB_KIND_STREAM, /* read by gf_rdb_stream_read */
    GF_RDB_KIND_MODULE, /* of any other module: passed over by gf_rdb_module_skip */
};

struct gf_rdb_element {
    struct gf_bytes text;  /* a whole string, a list's element, a member, or a field */
    struct gf_bytes value; /* of a field; a suggestion's payload */
    uint64_t expire_ms;    /* of a field; 0 = never */
    double score;          /* of a sorted set's member, or a suggestion; never NaN */
    uint64_t iterator;     /* of a Bloom filter's chunk, for BF.LOADCHUNK; an array's index */

    const struct gf_rdb_vector *vector; /* of a vector set's element (vector_set.h); or NULL */
};

/* Takes one element, whose texts are valid during the call. It may end the reading with
 * gf_rdb_fail. */
typedef void gf_rdb_visit(void *context, const struct gf_rdb_element *element);

/* gf_rdb_value_kind - of the value in front of the reader. */
enum gf_rdb_kind gf_rdb_value_kind(const struct gf_rdb_reader *reader);

/* gf_rdb_elements_read - read that value, whose kind is one from STRING to TRIE. Duplicates and
 * empty collections are for the caller to find. */
void gf_rdb_elements_read(struct gf_rdb_reader *reader, gf_rdb_visit *visit, void *context);
