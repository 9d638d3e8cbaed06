/* A stream in the payload of DUMP and RESTORE (protocol/rdb/stream_reader.h has the format).
 *
 * A block becomes a node and a node a block, so approximate trimming removes the same entries.
 *
 * The RDB type that says when consumers were last active is one that Redis 7.0 refuses. So the type
 * before it is written, and those times follow behind the value, where Redis and Valkey read no
 * further: GF_RDB_AUX, then 8 bytes per consumer. They are left out when all equal the times at
 * which the consumers were last seen, which is what every reader assumes without them.
 *
 * A stream with released entries or IDMP always has those times, and an annex behind them. In the
 * value itself, released entries belong to a consumer with an empty name.
 *
 *   for each group   whether that consumer is only a stand-in; count of released entries, their ids
 *   producers        as in GF_RDB_STREAM_4
 *   GF_STREAM_ANNEX_END
 */
#pragma once

#include <stdint.h>

#include "modules/streams/stream.h"
#include "protocol/rdb/reader.h"
#include "protocol/rdb/values.h"

#define GF_STREAM_ANNEX_END "gofish:2"

/* gf_stream_rdb_has_marks - the opened payload is a stream's with marks of IDMP or XNACK, which
 * other servers do not read. */
static inline bool gf_stream_rdb_has_marks(const struct gf_rdb_reader *reader)
{
    struct gf_bytes end = GF_BYTES(GF_STREAM_ANNEX_END);

    return gf_rdb_value_kind(reader) == GF_RDB_KIND_STREAM &&
           (size_t)(reader->cursor.end - reader->cursor.at) > end.size &&
           gf_bytes_equal((struct gf_bytes){(const char *)reader->cursor.end - end.size, end.size},
                          end);
}

/* gf_stream_rdb_write - append the RDB type and the value. pace may be NULL.
 *
 * Returns    the RDB version; 0 when a block is too large for a node, or there is no memory.
 */
uint32_t gf_stream_rdb_write(const struct gf_stream *stream, struct gf_chain *chain,
                             struct gf_pace *pace);

/* gf_stream_rdb_read - fill a new stream from a payload. When the reader has failed afterwards, the
 * stream is only good for being freed. */
void gf_stream_rdb_read(struct gf_stream *stream, struct gf_rdb_reader *reader);
