/* Records that will be written together: frames, as they will lie in a segment.
 *
 * One frame, unless it gets too large for one. Headers are made good by who writes the batch: only
 * he knows position and salt.
 *
 * A record of many frames is not copied when it is appended, if it has a holder. Its frames are
 * filled just before they are written and give their memory back afterwards, a few at a time. So a
 * large entry is not in memory twice. A batch does that for one record.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "raft/record.h"

struct gf_batch {
    char *data;  /* aligned to GF_FILE_BLOCK; owned */
    size_t size; /* bytes in use */
    size_t capacity;
    size_t capacity_max;     /* bytes: it stays below them while its records fit; 0 = no limit */
    size_t used_max;         /* bytes of the largest one since gf_batch_trim */
    size_t frame_at;         /* where the last frame begins */
    uint32_t records_count;  /* in that one; 0 = there is none that more could go into */
    uint32_t frames_count;   /* before that one */
    uint32_t frame_size_max; /* bytes, whole blocks */
    struct gf_kept *holder;  /* of the record that is copied late; a reference, or NULL */
    size_t holder_at;        /* where its first frame begins */
};

/* gf_batch_init - Nothing is allocated before the first record. */
void gf_batch_init(struct gf_batch *batch, uint32_t frame_size_max);
void gf_batch_deinit(struct gf_batch *batch);

/* gf_batch_append - a copy of the record, with its inset. Where there is no memory for it, the
 * process ends. */
void gf_batch_append(struct gf_batch *batch, const struct gf_record *record);

/* gf_batch_finish - the last frame gets no more records; `data` can be written up to `size`. */
void gf_batch_finish(struct gf_batch *batch);

/* gf_batch_fill - the frame at `at` is to be written, in a write that begins at `from`. False: that
 * write is long enough. gf_batch_written - nobody needs these frames any more. */
bool gf_batch_fill(struct gf_batch *batch, size_t from, size_t at);
void gf_batch_written(struct gf_batch *batch, size_t from, size_t size);

/* gf_batch_clear - empty again, with its memory for the next one unless that is over its limit.
 * gf_batch_trim - now and then: what was hardly used since the last time is given back. */
void gf_batch_clear(struct gf_batch *batch);
void gf_batch_trim(struct gf_batch *batch);
