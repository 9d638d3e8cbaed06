/* The bytes of an RDB file: what every version since 3.0 reads, but for streams.
 *
 * A file is gf_rdb_write_header, records (format.h) and GF_RDB_END; then 8 bytes, the checksum
 * of all that. Collections are their count and then their elements.
 */
#pragma once

#include <stdint.h>

#include "core/buf.h"
#include "core/bytes.h"

void gf_rdb_write_header(struct gf_chain *chain);
/* gf_rdb_write_number - so many bytes (1 .. 8), low one first. */
void gf_rdb_write_number(struct gf_chain *chain, uint64_t number, uint32_t size);
/* gf_rdb_write_number_high - the same, high one first. */
void gf_rdb_write_number_high(struct gf_chain *chain, uint64_t number, uint32_t size);
void gf_rdb_write_length(struct gf_chain *chain, uint64_t length);
void gf_rdb_write_string(struct gf_chain *chain, struct gf_bytes text);
void gf_rdb_write_double(struct gf_chain *chain, double number);
