/* A queue of bytes between two routines. Up to 4 MB stay in memory, and older ones go to a file in
 * `dir`. The file has no name, so a crash leaves nothing behind. A disk's error ends the attempt.
 *
 *     file_start        released        tail_start           end
 *         | . . . . . . . . | in the file    | in `tail`      |
 */
#pragma once

#include "shards/services/from_redis/attempt.h"

struct gf_spool {
    struct gf_attempt *attempt;
    uint64_t end;      /* bytes ever added */
    uint64_t released; /* set by the reader: it needs none before these any more */
    uint64_t file_start;
    uint64_t tail_start;
    struct gf_buf tail;
    int file; /* or negative */
};

void gf_spool_init(struct gf_spool *spool, struct gf_attempt *attempt);
/* gf_spool_deinit - `end` stays. It may be called twice. */
void gf_spool_deinit(struct gf_spool *spool);

/* gf_spool_make_room - before each gf_spool_add; it may wait for the disk. false: the spool has
 * reached replicaof-spool-size, or is as large as what the disk has left. */
bool gf_spool_make_room(struct gf_spool *spool);
void gf_spool_add(struct gf_spool *spool, struct gf_bytes bytes);

/* gf_spool_read - appends `size` bytes, which it has. false: the attempt has ended. */
bool gf_spool_read(struct gf_spool *spool, uint64_t position, size_t size, struct gf_buf *to);
