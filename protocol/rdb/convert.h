/* The payload of a DUMP, in the form that a given RDB version has for it.
 *
 * `reader` comes from gf_rdb_payload_open. Its cursor gets any problem, and its pace is kept.
 */
#pragma once

#include "core/buf.h"
#include "protocol/rdb/reader.h"

struct gf_rdb_key {
    struct gf_bytes name;
    uint64_t expire_ms; /* 0: never */
};

/* gf_rdb_has_field_expiry - below GF_RDB_VERSION_FIELD_EXPIRY, such fields are written without. */
bool gf_rdb_has_field_expiry(const struct gf_rdb_reader *reader);

/* gf_rdb_is_unfit_array - an array, and the version has none: it is too old, or Valkey's. */
bool gf_rdb_is_unfit_array(const struct gf_rdb_reader *reader, uint32_t version);

/* gf_rdb_is_portable - false for a stream that may have an element of one of the three sizes which
 * Redis 8.8 and Valkey 9.1 end differently from earlier servers. The wrong form crashes Redis. */
bool gf_rdb_is_portable(const struct gf_rdb_reader *reader);

/* gf_rdb_convert_to_record - appends the key as a file has it. */
void gf_rdb_convert_to_record(struct gf_rdb_reader *reader, uint32_t version, struct gf_rdb_key key,
                              struct gf_chain *out);

/* gf_rdb_convert_to_payload - `out` is empty before. */
void gf_rdb_convert_to_payload(struct gf_rdb_reader *reader, uint32_t version,
                               struct gf_chain *out);
