/* The segments of a log as a stream of blocks, from any of them to the last.
 *
 * While one piece is looked at, the next ones are read. What is left of the one before lies in
 * front of it, so that a frame is always in one stretch.
 *
 *     room     [  carried over  |  piece                    ]
 *     blocks          [ left of the last piece, this piece  ]
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"
#include "core/driver.h"
#include "raft/segments.h"

/* One is looked at, the others are read: a disk in the network has its speed only with several. */
#define GF_READER_PIECES 4

struct gf_reader_piece {
    struct gf_file_op op;
    struct gf_reader *reader;
    char *room; /* owned */
    size_t room_size;
    size_t front_size; /* bytes of it for what is carried over: whole blocks */
    uint32_t index;    /* in segments->items */
    int handle;        /* of the segment that ends with it: to be closed after it; -1 = none */
    bool is_used;      /* in flight, or not looked at yet */
    bool is_there;
};

struct gf_reader {
    struct gf_segments *segments;
    /* Set by the owner: something has been read; or the last read is over after a stop. */
    void (*ready)(struct gf_reader *reader);
    size_t ahead_size; /* set by the owner: bytes to read ahead at most; 0 = what is fastest */
    /* What can be looked at. */
    struct gf_bytes blocks; /* whole ones */
    uint64_t offset;        /* of the first one in its segment */
    uint32_t index;         /* of that segment */
    bool at_end;            /* the segment ends with these blocks */
    /* The rest is the reader's. */
    struct gf_reader_piece pieces[GF_READER_PIECES]; /* in this order, round and round */
    uint32_t current;
    uint32_t next_index;
    uint64_t next_offset;
    uint64_t next_size; /* of the segment that is being read */
    int handle;         /* of it; -1 = it is not open */
    uint32_t in_flight;
    bool started;
    int error;
};

enum gf_reader_state {
    GF_READER_MORE, /* there are more blocks, or another segment has begun */
    GF_READER_WAIT, /* until `ready` */
    GF_READER_END,  /* of the last segment */
    GF_READER_FAILED,
};

/* gf_reader_piece_size - bytes of one read, for this `ahead_size`. */
size_t gf_reader_piece_size(size_t ahead_size);

/* gf_reader_start - begin to read, at the front of segments->items[index]; `ready` is set. */
void gf_reader_start(struct gf_reader *reader, struct gf_segments *segments, uint32_t index);

/* gf_reader_take - the first `size` bytes of `blocks` have been looked at. */
void gf_reader_take(struct gf_reader *reader, size_t size);

/* gf_reader_more - add blocks to those that are left, or go to the next segment when at_end: none
 * may be left then. */
enum gf_reader_state gf_reader_more(struct gf_reader *reader);

/* gf_reader_deinit - nothing may be in flight. It can be started again. */
void gf_reader_deinit(struct gf_reader *reader);
