/* A JSON document as RedisJSON stores it.
 *
 *   version 2   its text, and then fields about an index, which are passed over
 *   version 3   its text
 *   version 4   CBOR (cbor.h)
 */
#pragma once

#include "protocol/rdb/values.h"

#define GF_RDB_JSON_NAME "ReJSON-RL"

/* gf_rdb_document_read - visits one element: valid JSON. The reader is behind the module's id. */
void gf_rdb_document_read(struct gf_rdb_reader *reader, gf_rdb_visit *visit, void *context);

/* gf_rdb_document_write - the type and the value, in version 3. valkey-json reads that, too. */
void gf_rdb_document_write(struct gf_chain *chain, struct gf_bytes text, struct gf_pace *pace);
