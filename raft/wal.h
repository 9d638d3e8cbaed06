/* The write-ahead log of one core, which all groups of the core share.
 *
 * Records are appended to a batch; a batch is written and synced as a whole; while that is in
 * flight the next batch collects. So there is one write in flight at most, and a slow disk makes
 * batches larger, not queues longer.
 *
 *     append, append, …        gf_wal_write         the disk has it
 *     batch 7 collects  --->  batch 7 in flight  --->  durable = 7
 *                              batch 8 collects
 *
 * Files: segments in a directory of the core's own (raft/segment.h).
 *
 * After a crash there is what was durable, and perhaps the batch after it: as a whole or not at
 * all, whatever its size. What is appended in one go, with no call of gf_wal_write and no turn of
 * the core in between, is in one batch.
 *
 * Failure: a write that fails is never tried again, and nothing is written after it: `failed` is
 * called once, and its owner ends the process. A torn end of the log is what a crash leaves: it is
 * cut off when the log is opened. Anything else that does not read is refused, with file, offset
 * and what to do.
 *
 * A full disk is no failure: the batch that has no place waits until there is some. gf_wal_room
 * says early that it is near, so that its owner can refuse what he would have to append.
 *
 * Two things come without that warning, and block the log until there is room: a file system that
 * copies on write refuses blocks that were allocated; or the log is opened, and its end cannot be
 * mended (raft/mend.h). A refused write is repeated as a whole, with its sync: no sync is trusted
 * for bytes that were written before one failed.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raft/record.h"

struct gf_core;
struct gf_segments;
struct gf_wal;

/* Who owns a log is told of it. */
struct gf_wal_owner {
    /* While it is opened: every record there is, in order; `payload` is good until it returns.
     * Anything but GF_OK ends the opening with that error. */
    int (*record)(struct gf_wal_owner *owner, const struct gf_record *record);
    /* It is open, `durable` counts from here, and it may be appended to; or it cannot be opened:
     * `reason` says so in a sentence for the operator, that names the file. When it is open:
     * NULL or "", or what was cut off its end. */
    void (*opened)(struct gf_wal_owner *owner, int error, const char *reason);
    /* gf_wal_durable has grown. It may append and write, and close when nothing is left. */
    void (*durable)(struct gf_wal_owner *owner);
    /* The disk refused a write: nothing more will be durable. */
    void (*failed)(struct gf_wal_owner *owner, int error, const char *reason);
    /* A batch waits for room: after every try, also inside gf_wal_write. May be NULL. */
    void (*stalled)(struct gf_wal_owner *owner);
};

struct gf_wal_options {
    const char *dir;        /* made when it is not there; of this core alone, and nobody else's:
                            * the owner has locked it, or the folder it is in */
    uint64_t node;          /* whose log it is: another one's is refused */
    uint32_t segment_size;  /* bytes, a multiple of GF_FILE_BLOCK, three of them at least */
    size_t read_ahead_size; /* bytes at most, to open or scan it; 0 = what is fastest */
    uint32_t version;       /* of segments that are made (raft/segment.h) */
    bool only_read;         /* nothing in `dir` is changed; when it is open, it can be closed */
};

/* gf_wal_open - read what is there, then begin to write behind it. On the core, as all the others;
 * `opened` follows, never inside this call. */
struct gf_wal *gf_wal_open(struct gf_core *core, const struct gf_wal_options *options,
                           struct gf_wal_owner *owner);

/* gf_wal_cancel - it need not be opened any more: `opened` follows soon, with GF_ECANCELED unless
 * all was read already. Not inside a call to the owner. Fine when it is open. */
void gf_wal_cancel(struct gf_wal *wal);

/* gf_wal_hold - see hold.h. */
void gf_wal_hold(struct gf_wal *wal, bool is_held);

/* gf_wal_progress - how many bytes were given to the owner when it was opened, or until now, and
 * how many there are; 0: not known yet. */
void gf_wal_progress(const struct gf_wal *wal, uint64_t *ret_given, uint64_t *ret_total);

/* gf_wal_append - put a copy of the record into the batch that collects. Where there is no memory
 * for it, the process ends. After a failure it is forgotten. The holder of a large payload may get
 * a reference instead, until the batch is written. */
void gf_wal_append(struct gf_wal *wal, const struct gf_record *record);

/* gf_wal_collecting - the number of that batch: 1, 2, 3 … since it was opened. It is durable when
 * gf_wal_durable is no lower. */
uint64_t gf_wal_collecting(const struct gf_wal *wal);
uint64_t gf_wal_durable(const struct gf_wal *wal);

/* gf_wal_write - write the batch that collects now, or as soon as the one in flight is durable;
 * what is appended until then joins it. An empty one is not written. */
void gf_wal_write(struct gf_wal *wal);

/* gf_wal_busy - something is in flight: a batch, the removal of a file, or a closed scan's read. */
bool gf_wal_busy(const struct gf_wal *wal);

/* gf_wal_waiting - bytes appended that are not durable yet. */
uint64_t gf_wal_waiting(const struct gf_wal *wal);

/* gf_wal_size - bytes of the segments that are needed. */
uint64_t gf_wal_size(const struct gf_wal *wal);

/* gf_wal_past - bytes of those before the one that is written to. gf_wal_left - that one has place
 * for so many more. */
uint64_t gf_wal_past(const struct gf_wal *wal);
uint64_t gf_wal_left(const struct gf_wal *wal);

/* gf_wal_room - bytes that have their place on the disk already. Less than a segment's: the next
 * one is about to be made, or the disk is full: see gf_wal_is_full. */
uint64_t gf_wal_room(const struct gf_wal *wal);
/* gf_wal_is_full - there was no space for the next segment when it was last looked for, and there
 * is no old file for it; or it is blocked, or lacks files. */
bool gf_wal_is_full(const struct gf_wal *wal);
/* gf_wal_lacks_files - it is full only because the system opens no more files. */
bool gf_wal_lacks_files(const struct gf_wal *wal);
/* gf_wal_is_blocked - the disk takes no write at all, however small (see above). */
bool gf_wal_is_blocked(const struct gf_wal *wal);
/* gf_wal_is_stalled - a batch waits for room, and nothing is in flight until the next try. */
bool gf_wal_is_stalled(const struct gf_wal *wal);

/* gf_wal_look_for_room - ask a full disk again, where no write does. May fail, as a write. */
void gf_wal_look_for_room(struct gf_wal *wal);

/* gf_wal_give_room - an old file that could become the next segment goes: others need its room. */
void gf_wal_give_room(struct gf_wal *wal);

/* gf_wal_trim_memory - now and then: memory that batches have hardly used since is given back. */
void gf_wal_trim_memory(struct gf_wal *wal);
/* gf_wal_limit_memory - a batch takes less than `size` bytes, unless its records need more. */
void gf_wal_limit_memory(struct gf_wal *wal, size_t size);

/* gf_wal_position - what is appended from now on lies at this position of the log or behind it;
 * while it is opened: the record that is being given does. Positions outlive the process. */
uint64_t gf_wal_position(const struct gf_wal *wal);
/* gf_wal_release - nobody needs what lies before `position`, once all that was appended until now
 * is durable: then segments with nothing else in them go. */
void gf_wal_release(struct gf_wal *wal, uint64_t position);
/* gf_wal_before - bytes of the segments that go then. */
uint64_t gf_wal_before(const struct gf_wal *wal, uint64_t position);

/* gf_wal_roll - what is appended from now on lies in another segment than what is durable already,
 * if the disk has room for one: nobody need keep that one for it. */
void gf_wal_roll(struct gf_wal *wal);

/* gf_wal_segments - for raft/scan.c. */
struct gf_segments *gf_wal_segments(struct gf_wal *wal);

/* gf_wal_leave - it will be closed: no more files are removed. */
void gf_wal_leave(struct gf_wal *wal);
/* gf_wal_close - it may not be busy, and nothing collected, unless it could not be opened, has
 * failed, or is stalled: what waits is dropped then. NULL is fine. */
void gf_wal_close(struct gf_wal *wal);
