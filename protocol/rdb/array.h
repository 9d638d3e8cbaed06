/* An array of Redis 8.8. All numbers but the 8-byte ones are lengths (cursor.h).
 *
 *   count            of elements; at least 1
 *   0, or 1 and n    the cursor is 0, or n + 1
 *   each element     its index, a tag, and its value:
 *                    0  a string      1  an integer, 8 bytes
 *                    2  a double      3  a string of at most 7 bytes
 */
#pragma once

#include "protocol/rdb/requests.h"
#include "protocol/rdb/values.h"

/* gf_rdb_array_read - visits each element, with its index in `iterator`. Returns the cursor. */
uint64_t gf_rdb_array_read(struct gf_rdb_reader *reader, gf_rdb_visit *visit, void *context);

/* gf_rdb_array_requests - ARMSET and ARSEEK, as gf_rdb_value_read promises. */
void gf_rdb_array_requests(struct gf_rdb_reader *reader, struct gf_rdb_requests *requests);

/* gf_rdb_array_write_head - with the type. `count` calls of gf_rdb_array_write follow. */
void gf_rdb_array_write_head(struct gf_chain *chain, uint64_t count, uint64_t cursor);
void gf_rdb_array_write(struct gf_chain *chain, uint64_t index, struct gf_bytes text,
                        struct gf_pace *pace);

/* gf_rdb_array_keeps_double - Redis keeps this text as a double. */
bool gf_rdb_array_keeps_double(struct gf_bytes text, double *ret_number);
