/* Function libraries as FUNCTION DUMP answers them: a GF_RDB_FUNCTION record for each, as in a
 * file, then the version and checksum of a payload (payload.h). */
#pragma once

#include <stdbool.h>

#include "core/buf.h"
#include "protocol/rdb/reader.h"

/* gf_rdb_function_write - the record of one library. */
void gf_rdb_function_write(struct gf_chain *chain, struct gf_bytes text);

/* gf_rdb_functions_next - after gf_rdb_payload_verify: read the next text into reader->library.
 *
 * Returns    false at the end, or if the cursor has a problem; reader->type is then the record's
 */
bool gf_rdb_functions_next(struct gf_rdb_reader *reader);
