/* Opening a log: what is in its segments goes to the owner, and its end is made good.
 *
 * Happy path, in slices of a turn:
 *
 *     load the list of segments
 *     search the end: read the last segment that has frames, and what is behind it
 *     give the records: read the segments that are needed, up to that end
 *     mend the end (raft/mend.h)
 *
 * Frames are numbered. They end where the next number is not found, in the rest of the segment or
 * at the front of the next one. Is that a torn end, or is something damaged? Whatever readable
 * frames lie behind it say how far the log was safe when they were written:
 *
 *     7   8   9   -   11          11 says: safe up to 8   9 and 10 were in flight together: torn
 *     7   8   9   -   11          11 says: safe up to 10  10 was safe: refused
 *
 * The log ends with a whole batch: the last frame says where its own one began, and how much of it
 * follows. That may be many segments before. The search is first, so that nothing is given which
 * does not count, and nothing is held back in memory, however large the batch is:
 *
 *     7   8   9   10   -          10 says: 2 of its batch before it, 3 behind it: 7 is the last one
 *
 * A last segment that says that the log goes on is not the last one: files are missing.
 *
 * Failure: `done` with an error and a reason, when no read is in flight any more.
 */
#pragma once

#include <stdint.h>

#include "core/driver.h"
#include "raft/large.h"
#include "raft/mend.h"
#include "raft/reader.h"
#include "raft/segments.h"
#include "raft/wal.h"

#define GF_RECOVER_REASON_MAX (GF_SEGMENT_PATH_MAX + 512)

/* Somewhere in the log. */
struct gf_recover_place {
    uint32_t index;    /* in segments->items; their count: a segment behind them is missing */
    uint64_t offset;   /* in that segment */
    uint64_t salt;     /* of it */
    uint32_t version;  /* of it */
    uint64_t position; /* of the frame that is there, or should be */
};

struct gf_recover {
    struct gf_core *core;
    const struct gf_wal_options *options;
    struct gf_wal_owner *owner; /* gets the records */
    struct gf_segments *segments;
    /* Set by the owner, as all before: `mend.tail`, `position` and `oldest` say how the log goes
     * on; or `reason` why it does not. Without an error, `reason` is "", or what was cut off. */
    void (*done)(struct gf_recover *recover, int error);
    struct gf_mend mend;
    uint64_t position; /* of the next frame */
    uint64_t oldest;   /* number of the oldest segment that is needed */
    bool is_full;      /* the disk had no room to mend it: see gf_mend_keep */
    char reason[GF_RECOVER_REASON_MAX];
    /* Where the log ends, behind a whole batch. When it is_damaged: where that is; from there on,
     * nothing counts. */
    struct gf_recover_place place;
    bool is_damaged;
    /* The rest is its own. */
    struct gf_reader reader;
    struct gf_op work;
    uint32_t first;               /* segment in which the search began */
    struct gf_recover_place last; /* behind the last frame that the search has found */
    uint64_t torn_size;           /* bytes of frames behind the last whole batch, torn or not */
    uint64_t end;   /* the log's frames are those below this position; 0 = not known yet */
    uint64_t begin; /* number of the segment that is needed first, as a batch near the end says */
    bool is_giving; /* otherwise it searches the end */
    bool is_over;   /* that is done, or has failed: waits for reads in flight */
    bool is_canceled;
    bool is_held;              /* the owner still uses the last record */
    bool was_held;             /* ... or did so, and that record has yet to be passed */
    struct gf_segment segment; /* that is being read */
    struct gf_frame frame;     /* whose records are being given */
    struct gf_bytes records;   /* that are left of it */
    uint32_t records_left;
    struct gf_large large;         /* of which pieces are being put together */
    bool is_inside;                /* of a record whose front was released */
    bool is_lost;                  /* no next frame in this segment */
    struct gf_recover_place lost;  /* where it should have been */
    struct gf_recover_place whole; /* behind the last frame that ends a record */
    int error;
};

/* gf_recover_start - `done` follows, never inside this call. */
void gf_recover_start(struct gf_recover *recover);

/* gf_recover_cancel - `done` follows soon, with GF_ECANCELED unless all was read already. Not
 * inside a call to the owner. */
void gf_recover_cancel(struct gf_recover *recover);

/* gf_recover_hold - see hold.h. */
void gf_recover_hold(struct gf_recover *recover, bool is_held);

/* gf_recover_progress - how many bytes of the log have been given, and how many there are; 0: its
 * end is still being searched. */
void gf_recover_progress(const struct gf_recover *recover, uint64_t *ret_given,
                         uint64_t *ret_total);

/* gf_recover_position - of the record that is being given. */
static inline uint64_t gf_recover_position(const struct gf_recover *recover)
{
    return recover->whole.position;
}
