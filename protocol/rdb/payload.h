/* One value as Redis's DUMP answers it and its RESTORE takes it.
 *
 *   OFFSET  SIZE  MEANING
 *   0       1     enum gf_rdb_type
 *   1       n     the value, as in a file
 *   end-10  2     RDB version, low byte first; a server refuses those later than its own
 *   end-8   8     CRC-64 of everything before, low byte first
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/pace.h"
#include "protocol/rdb/reader.h"

/* gf_rdb_payload_seal - append version and checksum to a type and its value. pace may be NULL. */
void gf_rdb_payload_seal(struct gf_chain *chain, uint32_t version, struct gf_pace *pace);

/* gf_rdb_payload_open - make a reader that stands in front of the value, of whatever version.
 *
 * payload    borrowed until gf_rdb_reader_deinit
 * pace       or NULL; the reader keeps it
 * Returns    false when the checksum is wrong; there is no reader then.
 */
bool gf_rdb_payload_open(struct gf_rdb_reader *reader, struct gf_bytes payload,
                         struct gf_pace *pace);

/* gf_rdb_payload_verify - the same, but the reader stands in front of the first byte. */
bool gf_rdb_payload_verify(struct gf_rdb_reader *reader, struct gf_bytes payload,
                           struct gf_pace *pace);
