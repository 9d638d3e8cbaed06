/* The format of a segment: a file of a core's log. Version 4; all numbers little endian.
 *
 *     header        GF_SEGMENT_HEADER_SIZE bytes
 *     frame         whole blocks of GF_FILE_BLOCK bytes, the rest of the last one zeros
 *     frame         …
 *     anything      what was there before: no frame of this segment, because of the salt
 *     mark          the last block of the file, when the log goes on in the next segment
 *
 *     header   offset  size  meaning
 *                   0     8  XXH3 of what follows, up to 48
 *                   8     8  magic
 *                  16     4  version
 *                  20     4  blocks of GF_FILE_BLOCK bytes that the file was made with; 0: any
 *                  24     8  id of the node whose log it is
 *                  32     8  number of the segment: 1, 2, 3 …, as in its name
 *                  40     8  salt: a random number of this file alone
 *
 *     frame    offset  size  meaning
 *                   0     8  XXH3 of what follows, up to the last record, seeded with the salt
 *                   8     4  magic
 *                  12     4  size: bytes of this header and the records
 *                  16     8  position: 1, 2, 3 … over all segments, without a gap
 *                  24     8  all frames below this position were safe when this one was written
 *                  32     8  number of the oldest segment that was needed then
 *                  40     8  bytes of the last record that are in the next frames
 *                  48     4  count of records
 *                  52     4  1: the first record began in an earlier frame; otherwise 0
 *                  56     4  frames of its batch before this one
 *                  60     4  frames of its batch behind this one
 *
 *     record   offset  size  meaning
 *                   0     4  bytes of payload
 *                   4     1  type
 *                   5     1  kind
 *                   6     2  group
 *                   8     8  index
 *                  16     8  term
 *                  24        payload
 *
 *     mark     offset  size  meaning
 *                   0     8  XXH3 of what follows, up to 16, seeded with the salt
 *                   8     8  magic
 *
 * A record that is larger than a frame lies in several, each of which holds one piece of it and
 * nothing else; each piece has the whole header, with the size of the piece.
 *
 * What was written together is a batch: frames without a gap, in one segment or in several. It
 * counts when all of them are there. A segment gets its first frame when all before it is safe.
 *
 * A segment gets its mark when a whole batch has ended in the next one: which is there from then on
 * as long as this one is, whatever happens. So one that has a mark and no successor tells that
 * somebody has removed files, or not copied them. Segments from before there were marks have none,
 * and programs from then pass over it.
 *
 * Names: <number, 16 digits>.log, and .new while it is made: what has the first name has a header.
 *
 * Versions 1 to 3 are the same, but for what may be in an entry, which is its owner's, and version
 * 1 does not say the file's size: whoever knows only an older one could not use a newer one, so he
 * must not begin to read. Segments of all can be in one log.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/driver.h"
#include "raft/frame_size.h"
#include "raft/record.h"

#define GF_SEGMENT_HEADER_SIZE GF_FILE_BLOCK
#define GF_SEGMENT_VERSION 4u
#define GF_FRAME_HEADER_SIZE 64u
#define GF_RECORD_HEADER_SIZE 24u
#define GF_SEGMENT_PATH_MAX 4096

struct gf_segment {
    uint32_t version; /* 1 .. GF_SEGMENT_VERSION */
    uint64_t node;
    uint64_t number;
    uint64_t salt;
    uint64_t size; /* bytes of the file: one that is shorter was not copied whole; 0: not known */
};

struct gf_frame {
    uint32_t size;
    uint32_t records_count; /* at least 1 */
    uint64_t position;
    uint64_t durable;
    uint64_t oldest;
    uint64_t left;
    bool is_rest;    /* of a record that began in an earlier one */
    uint32_t before; /* frames of its batch */
    uint32_t behind;
};

/* gf_segment_write - the header, GF_SEGMENT_HEADER_SIZE bytes of it. */
void gf_segment_write(const struct gf_segment *segment, char *data);
/* gf_segment_read - Returns GF_OK, GF_ECORRUPT, or GF_EUNSUPPORTED for another version. */
int gf_segment_read(struct gf_bytes data, struct gf_segment *ret_segment);

/* gf_mark_write - GF_FILE_BLOCK bytes for the end of the segment with this salt. */
void gf_mark_write(uint64_t salt, char *data);
bool gf_mark_is_there(const char *data, uint64_t salt);

/* gf_segment_path - of a segment in a folder; made: its final name. */
void gf_segment_path(char path[GF_SEGMENT_PATH_MAX], const char *dir, uint64_t number, bool made);
/* gf_segment_name_read - false: it is not the name of a segment. */
bool gf_segment_name_read(const char *name, uint64_t *ret_number, bool *ret_made);

/* gf_frame_room - bytes that it takes in the file. */
static inline size_t gf_frame_room(uint32_t size)
{
    return ((size_t)size + GF_FILE_BLOCK - 1) / GF_FILE_BLOCK * GF_FILE_BLOCK;
}

/* gf_frame_write - the header in front of records that are there already, all but its checksum,
 * which gf_frame_seal adds. */
void gf_frame_write(const struct gf_frame *frame, char *data);
void gf_frame_seal(char *data, uint64_t salt);
/* gf_frame_peek - the header of a frame that is known to be good. */
struct gf_frame gf_frame_peek(const char *data);
/* gf_frame_is_claimed - it begins as a frame does, of whatever segment, and whole or not. */
bool gf_frame_is_claimed(const char *data);

enum gf_frame_state {
    GF_FRAME_GOOD,
    GF_FRAME_BAD, /* no frame of this segment */
    GF_FRAME_CUT, /* it may be one, and goes on behind the end of the data */
};

/* gf_frame_read - the frame at the front of `data`, which is whole blocks, at least one. */
enum gf_frame_state gf_frame_read(struct gf_bytes data, uint64_t salt, struct gf_frame *ret_frame);

/* gf_record_write - header and payload. Returns their size. */
size_t gf_record_write(const struct gf_record *record, char *data);
/* gf_record_write_header - the same, but the place of the payload is left as it is. */
size_t gf_record_write_header(const struct gf_record *record, char *data);
/* gf_record_read - takes a record off the front of a frame's; its payload is a view. GF_ECORRUPT:
 * there is none. */
int gf_record_read(struct gf_bytes *records, struct gf_record *ret_record);
