/* Gives a log that was read a clean end: its last segment is written anew, up to the last good
 * frame, and takes the place of the old one.
 *
 * So nothing behind the end can ever come back: the new file has a salt of its own. What the
 * process before had written and not synced is safe afterwards. And each segment but the last one
 * ends where the next one begins, whatever happened.
 *
 *     remove the segments behind the last good frame
 *     await a draft with a header
 *     while (frames are left) {
 *         await a read of the old segment
 *         await a write of the whole frames in it, under the new salt
 *     }
 *     the draft takes the old one's name
 *
 * A crash anywhere leaves the old segment or the new one, and the log reads the same.
 *
 * A segment of a newer version than is to be written stays one, and is full: so it goes as soon as
 * nobody needs what is in it, and older programs can read the log.
 *
 * A full disk has no room for the copy. Then the old segment is synced and kept (gf_mend_keep). If
 * nothing behind its end looks like a later frame, nothing can come back, and the log goes on in
 * it: so keys can still be deleted to make room. Otherwise nothing is written before it is mended.
 */
#pragma once

#include <stdint.h>

#include "raft/draft.h"
#include "raft/segments.h"

struct gf_mend {
    struct gf_segments *segments;
    uint64_t node;
    uint64_t number;  /* of the segment in which the log ends */
    uint64_t end;     /* and where */
    uint64_t salt;    /* of that segment */
    uint32_t written; /* its version */
    bool is_torn;     /* frames that do not count, or pieces of them, lie behind the end */
    uint64_t size;    /* of segments that are made */
    uint32_t version; /* of those */
    /* Set by the owner: the log goes on at `tail`; or the disk's error. */
    void (*done)(struct gf_mend *mend, int error);
    struct gf_tail tail;
    /* The rest is its own. */
    struct gf_draft draft;
    int handle; /* of the old segment; -1 = none */
    char *data; /* owned */
    struct gf_file_op op;
};

/* gf_mend_start - the fields down to `done` are set by the owner. `done` comes inside this call
 * only when the disk refuses at once. After GF_ENOSPACE it may be started again. */
void gf_mend_start(struct gf_mend *mend);

/* gf_mend_keep - after GF_ENOSPACE, for a log that has a segment: sync that one instead. Blocks.
 *
 * Returns    GF_OK: what was read is safe, and the log goes on at `tail`; if that has no handle,
 *            not before gf_mend_start has succeeded. Or the disk's error.
 */
int gf_mend_keep(struct gf_mend *mend);
