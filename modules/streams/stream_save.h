/* A whole stream: as bytes, as a copy, as a digest. */
#pragma once

#include <stdint.h>

#include "modules/keyspace/dump.h"
#include "modules/streams/stream.h"

struct gf_long_string;
struct gf_pace;
struct gf_stream_receipt;

void gf_stream_save(const struct gf_stream *stream, struct gf_saver *saver);

/* gf_stream_load - NULL when the bytes are not what a save wrote, or there is no memory. */
struct gf_stream *gf_stream_load(struct gf_loader *loader);

/* gf_stream_copy - a stream that holds the same. pace: NULL, or it may pause in between. */
struct gf_stream *gf_stream_copy(const struct gf_stream *stream, struct gf_pace *pace);

/* gf_stream_digest - of what the stream holds, however it is stored. */
uint64_t gf_stream_digest(const struct gf_stream *stream, uint64_t seed);

/* The parts that stream_pieces.c saves, too. A stream's head is its counters and ids; a group's is
 * its name, its counters and its consumers. */
void gf_stream_save_id(struct gf_saver *saver, struct gf_id id);
void gf_stream_save_block(const struct gf_stream *stream, const struct gf_stream_slot *slot,
                          struct gf_saver *saver);
/* gf_stream_save_long_block - without its data, which has gone as a long string (piece_type.h). */
void gf_stream_save_long_block(struct gf_id first, const struct gf_stream_block *block,
                               struct gf_saver *saver);
void gf_stream_save_head(const struct gf_stream *stream, struct gf_saver *saver);
void gf_stream_save_group_head(const struct gf_stream_group *group, struct gf_saver *saver);
void gf_stream_save_idmp_head(const struct gf_stream *stream, struct gf_saver *saver);
void gf_stream_save_receipt(const struct gf_stream_receipt *receipt, struct gf_saver *saver);

struct gf_id gf_stream_load_id(struct gf_loader *loader);
/* gf_stream_load_block - the caller's; NULL unless it is sound and begins above `last`.
 *
 * data       of a long block, which takes its memory; or NULL
 */
struct gf_stream_block *gf_stream_load_block(struct gf_loader *loader, struct gf_long_string *data,
                                             struct gf_id last, struct gf_id *ret_first);
/* gf_stream_load_last_block - adds it behind the stream's others. */
bool gf_stream_load_last_block(struct gf_stream *stream, struct gf_loader *loader,
                               struct gf_long_string *data);
void gf_stream_load_head(struct gf_stream *stream, struct gf_loader *loader);
bool gf_stream_load_idmp_head(struct gf_stream *stream, struct gf_loader *loader);
bool gf_stream_load_receipt(struct gf_stream *stream, struct gf_loader *loader);
/* gf_stream_head_fits - the head that was loaded can be that of these blocks. */
bool gf_stream_head_fits(const struct gf_stream *stream);
