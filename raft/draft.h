/* A segment that is being made: it gets its name when its header is safe.
 *
 *     gf_draft_start  --->  done  --->  gf_draft_publish
 *     (file, place)         (header)    (name)
 *
 * The file is a new one, or that of a segment that nobody needs any more: what is left in it is
 * nothing to who reads the new one, because of the salt (raft/segment.h).
 *
 * A crash in between leaves a file that the next opening removes.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/driver.h"
#include "raft/segment.h"

struct gf_core;

/* A segment that frames are written to. */
struct gf_tail {
    struct gf_segment segment;
    uint64_t size; /* bytes of the file */
    uint64_t end;  /* where the next frame goes */
    int handle;    /* -1 = there is none */
    bool is_used;  /* it was another segment: its blocks were written before */
};

/* gf_tail_left - bytes that frames can still take: the last block is the mark's. */
static inline uint64_t gf_tail_left(const struct gf_tail *tail)
{
    return tail->size - GF_FILE_BLOCK - tail->end;
}

struct gf_draft {
    struct gf_core *core;
    const char *dir; /* borrowed */
    uint32_t version; /* of segments that are made; set by the owner */
    /* Set by the owner: the header is there, or could not be written. */
    void (*done)(struct gf_draft *draft, int error);
    struct gf_tail tail;
    struct gf_file_op op;
    char *header; /* owned, while it is written */
};

static inline bool gf_draft_exists(const struct gf_draft *draft)
{
    return draft->tail.handle >= 0;
}

static inline void gf_draft_init(struct gf_draft *draft, struct gf_core *core, const char *dir)
{
    *draft = (struct gf_draft){.core = core, .dir = dir, .tail.handle = -1};
}

/* gf_draft_start - a segment of `size` bytes with a salt of its own.
 *
 * is_there   its file is: that of an old segment of that size (gf_segments_use_spare)
 * Returns    GF_OK: `done` follows; or the disk's error: it is not made.
 */
int gf_draft_start(struct gf_draft *draft, uint64_t node, uint64_t number, uint64_t size,
                   bool is_there);

/* gf_draft_publish - it gets its name, in the place of who had it before. GF_OK: it is the
 * caller's, and there is no draft any more. */
int gf_draft_publish(struct gf_draft *draft, struct gf_tail *ret_tail);

/* gf_draft_discard - none is fine; nothing may be in flight. */
void gf_draft_discard(struct gf_draft *draft);
