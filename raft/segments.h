/* The segments of a log that are on the disk, oldest first, with no gap between their numbers.
 *
 *     1   2   3   4   5   6   7   8
 *     [ old         ] [ the log     ]
 *
 * Those that nobody needs any more are old. New segments are written into their files, the first
 * one's first: their blocks have their place and were written, which is half of the work. Some wait
 * for that; the others are removed while the core goes on, one after the other with a rest
 * between them, since the file system's work on them delays everybody's writes. What is there when
 * the log is closed, or after a crash, is old again when it is opened.
 *
 * For scans (raft/scan.h), each segment has a sparse index of its frames. An old segment that a
 * scan has pinned is neither reused nor removed.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/driver.h"
#include "core/list.h"
#include "core/timer.h"
#include "raft/group_filter.h"
#include "raft/segment.h"

struct gf_core;

/* Old files that wait to become new ones. Under writes that go on, the log grows by about as many
 * before it is written anew: with two, half of its segments were new files. */
#define GF_SEGMENTS_SPARES_MAX 4u

/* Consecutive whole frames of a segment, which a scan reads at once. */
struct gf_stretch {
    uint64_t position; /* of the first one */
    uint32_t offset;
    uint32_t size;
    struct gf_group_filter groups; /* that have records in it */
};

struct gf_segments_item {
    uint64_t number;
    uint64_t position;            /* of its first frame; 0 = it has none yet */
    uint64_t size;                /* bytes of the file */
    uint64_t salt;                /* valid if it has stretches */
    struct gf_stretch *stretches; /* owned */
    uint32_t stretches_count;
};

/* The place behind a frame. All zero: there is no frame. */
struct gf_segments_end {
    uint64_t number;
    uint32_t offset;
    uint64_t position; /* of the next frame */
};

struct gf_segments_pin {
    struct gf_link link;
    uint64_t number; /* this segment and all later ones stay; 0: not pinned */
};

struct gf_segments {
    struct gf_core *core;
    const char *dir;                /* borrowed */
    struct gf_segments_item *items; /* owned */
    uint32_t count;
    uint32_t capacity;
    uint64_t size;      /* bytes of the log: all but the old ones */
    uint32_t old_count; /* the first ones of `items` */
    uint64_t new_size; /* bytes of new segments: another file cannot become one; set by the owner */
    struct gf_remove_op removal; /* of items[0] */
    char removal_path[GF_SEGMENT_PATH_MAX];
    bool is_removing;
    bool is_closing; /* none is removed any more */
    struct gf_timer rest;
    void (*removed)(struct gf_segments *segments); /* set by the owner: there is more room */
    size_t stretch_size; /* bytes at most, unless one frame is larger; set by the owner */
    struct gf_segments_end indexed;
    struct gf_segments_end durable; /* of the last whole batch; set by the owner */
    struct gf_list pins;
    uint32_t reads_count;   /* of all scans, in flight */
    uint32_t closing_scans; /* closed, with reads in flight */
};

void gf_segments_init(struct gf_segments *segments, struct gf_core *core, const char *dir);
/* gf_segments_deinit - they may be neither busy nor pinned. */
void gf_segments_deinit(struct gf_segments *segments);

static inline bool gf_segments_busy(const struct gf_segments *segments)
{
    return segments->is_removing || segments->closing_scans > 0;
}

/* gf_segments_load - make the folder if it is not there, list it, and remove what was being made
 * when the process ended. Returns GF_OK; GF_ECORRUPT: number *ret_missing is not there; or the
 * disk's error. gf_segments_look - list it, and change nothing. */
int gf_segments_load(struct gf_segments *segments, uint64_t *ret_missing);
int gf_segments_look(struct gf_segments *segments, uint64_t *ret_missing);

/* gf_segments_exist - there is one at least, or that cannot be seen: opening the log says why. */
bool gf_segments_exist(struct gf_driver *driver, const char *dir);

/* gf_segments_remove - all files of a log that nobody has open, and its folder, if nothing else is
 * in it. */
int gf_segments_remove(struct gf_driver *driver, const char *dir);

/* gf_segments_push - a new last one. */
void gf_segments_push(struct gf_segments *segments, struct gf_segments_item item);
static inline struct gf_segments_item *gf_segments_last(struct gf_segments *segments)
{
    return &segments->items[segments->count - 1];
}

/* gf_segments_find - the segment must be on the list. */
struct gf_segments_item *gf_segments_find(struct gf_segments *segments, uint64_t number);

/* gf_segments_holding - the segment in which a reader of `position` begins.
 *
 * oldest     the number of a pinned one; or 0, which leaves out all old ones
 */
const struct gf_segments_item *gf_segments_holding(const struct gf_segments *segments,
                                                   uint64_t position, uint64_t oldest);

/* gf_segments_index - note the next frame of the log, which lies in `segment`. `data` are its
 * bytes, from the header on; payloads are not looked at. */
void gf_segments_index(struct gf_segments *segments, const struct gf_segment *segment,
                       const struct gf_frame *frame, const char *data);

/* gf_segments_pin - set a pin, or move it. gf_segments_unpin - fine if it is not set. */
void gf_segments_pin(struct gf_segments *segments, struct gf_segments_pin *pin, uint64_t number);
void gf_segments_unpin(struct gf_segments *segments, struct gf_segments_pin *pin);

/* gf_segments_drop_last - remove the file, too. */
int gf_segments_drop_last(struct gf_segments *segments);

/* gf_segments_release - those before `number` are old. */
void gf_segments_release(struct gf_segments *segments, uint64_t number);
/* gf_segments_give - somebody else needs the room: an old one goes, though it could become a new
 * one. */
void gf_segments_give(struct gf_segments *segments);
/* gf_segments_close - leave old ones where they are from now on; one may be on its way out. */
void gf_segments_close(struct gf_segments *segments);

/* gf_segments_spares - how many files can become new segments. */
uint32_t gf_segments_spares(const struct gf_segments *segments);
/* gf_segments_use_spare - one of them is that of the draft of segment `number` from now on
 * (raft/draft.h). False: there is none, or not now. */
bool gf_segments_use_spare(struct gf_segments *segments, uint64_t number);
