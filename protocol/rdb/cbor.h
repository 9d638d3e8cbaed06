/* The CBOR that RedisJSON writes, as JSON text.
 *
 * That is RFC 8949 with definite lengths, the little-endian typed arrays of RFC 8746, and a private
 * tag for arrays of bfloat16.
 */
#pragma once

#include "protocol/rdb/cursor.h"

/* gf_cbor_to_json - replaces what `text` holds.
 *
 * file       gives the pace and the largest size of the text, and takes the failure
 */
void gf_cbor_to_json(struct gf_rdb_cursor *file, struct gf_bytes cbor, struct gf_buf *text);
