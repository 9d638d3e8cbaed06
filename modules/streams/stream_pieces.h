/* A stream in pieces (modules/keyspace/pieces.h): its blocks, what is pending, then its receipts.
 *
 * The last block and the first one change all the time. So they go with the last piece, as do the
 * ids and times of the stream, its groups and their consumers. Only a long block goes in parts,
 * wherever it is. Any other change of a stream that has a tap is told here.
 */
#pragma once

#include "modules/keyspace/pieces.h"
#include "modules/streams/stream.h"
#include "modules/streams/stream_group.h"
#include "modules/streams/stream_idmp.h"

extern const struct gf_piece_type gf_stream_pieces;

/* Before the change: */
void gf_stream_tell_appending(const struct gf_stream *stream);
void gf_stream_tell_shifting(const struct gf_stream *stream);
void gf_stream_tell_block_going(const struct gf_stream *stream, const struct gf_stream_slot *slot);
void gf_stream_tell_group_going(const struct gf_stream_group *group);
void gf_stream_tell_consumer_going(const struct gf_stream_group *group,
                                   const struct gf_stream_consumer *consumer);

/* After it: */
void gf_stream_tell_removed(const struct gf_stream *stream, struct gf_id id);

/* An entry is no longer pending; a pending one is new or has changed. Both need no tap. */
void gf_stream_tell_acknowledged(const struct gf_stream_group *group, struct gf_id id);
void gf_stream_tell_delivered(const struct gf_stream_group *group,
                              const struct gf_stream_pending *pending);

/* A receipt is new, or about to go. Both need no tap. */
void gf_stream_tell_receipt(const struct gf_stream *stream,
                            const struct gf_stream_receipt *receipt);
void gf_stream_tell_receipt_going(const struct gf_stream *stream,
                                  const struct gf_stream_receipt *receipt);
