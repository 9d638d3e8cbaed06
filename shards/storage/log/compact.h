/* Rewrites the log, partition by partition, while commands go on.
 *
 * A log that only grows fills the disk and slows the start. When it is much larger than the data,
 * the current keys of a partition are appended in the order of their hashes, between the running
 * commands. After that, the partition's older entries are not needed. The partition with the oldest
 * rewrite is next.
 *
 *     … old entries …   ANEW  keys  WALKED  INCR k  keys  WALKED  SET l  keys  WRITTEN
 *     '--- may go ----'                        |
 *                       in the log for everybody who still needs the old entries; who begins to
 *                       read at ANEW runs it only if `k` has been written by then (replay.h)
 *
 * So there is no second file format, no fork, and no copy of what is about to change. A value
 * stands in the log as it is when its turn comes, a large one in pieces (compact_keys.h). What is
 * written at once is compressed (entry.h).
 *
 * A locked key may have changes that are not in the log yet, or may not count. The walk stops in
 * front of it and queues for that key like a command; all other keys stay free meanwhile.
 *
 * In a spread cluster, a core asks for the rewrites that its oldest files wait for, and each
 * partition's leader makes them. Each is a round of its own.
 *
 * BGSAVE starts a new log file, so that all older files can be removed.
 *
 * A rewrite needs disk space for a second copy of the data, and writers must not outrun it: see
 * compact_room.h.
 *
 * A command over several keys reads some that may not have been written yet: of the partition that
 * is being written, changed keys go to the log with their values then (record.h).
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/driver.h"
#include "core/timer.h"
#include "shards/base/partitions/lock.h"
#include "shards/storage/log/durable.h"
#include "shards/storage/log/entry.h"

struct gf_worker;

/* The rewrites of one core. A round rewrites each of its partitions once. Zeroed: none runs. */
struct gf_compact {
    /* The rounds. A mark is the place in the log of a rewrite's ANEW. */
    bool is_running;     /* from a round's first ANEW until its old files are released */
    bool is_resumed;     /* an earlier run or leader began the latest round */
    bool has_listed;     /* this run has listed its joints in the log (joint_commit.h) */
    uint32_t wanted;     /* partitions to rewrite, however small the log is */
    uint64_t rounds;     /* partitions rewritten so far, in all rounds */
    uint64_t first_mark; /* of the latest round's first partition */
    uint64_t last_mark;  /* of the last partition of the last complete round; 0: there was none */
    uint64_t *marks;     /* of each partition's last complete rewrite; owned */

    /* The partition that is being rewritten. */
    bool active;
    uint16_t partition;
    uint64_t mark;
    struct gf_entry_walk walk; /* how far the rewrite is */
    bool is_in_pieces;         /* the key at `walk` is being written in pieces */
    uint8_t restarts;          /* how often that key had to begin again */

    /* What the rewrite waits for between two slices; one of these at a time. */
    struct gf_op op;         /* the next turn of the core */
    struct gf_timer rest;    /* clients to have their share of the core, or a slow follower */
    struct gf_settle settle; /* the disk */
    struct gf_timer tied;    /* the disks of other cores to have `epoch` */
    struct gf_claim claim;   /* the lock of the key `claimed` */
    uint64_t epoch;          /* the last one that the rewritten keys depend on */
    uint64_t claimed;        /* hash of the next locked key */
    uint64_t commands;       /* the core's count of commands at the last slice */
    bool has_waited;         /* the rewrite has waited for the disk since the last slice */
    bool rolls;              /* `settle` waits for older entries, then a new file begins */
    bool released;           /* `settle` waits for the write with which old files go */

    /* A request: BGSAVE, or a start with other cores. */
    bool asked;
    uint64_t save_keys_total;   /* keys of this core at the request */
    uint64_t save_keys_written; /* keys written since the request */

    /* The latest round's progress, in bytes of the log. */
    uint64_t begin;   /* gf_journal_appended when the round began */
    uint64_t own;     /* all that the round has appended */
    uint64_t wasted;  /* the part of `own` that clients caused: patches, and keys written again */
    uint64_t written; /* the part of `own` that holds keys; 0 once all are written */
    uint64_t before;  /* `written` when the partition began */
    uint64_t most;    /* the largest part of `written` for one partition */
    uint64_t pieces;  /* the part of `written` for the key that is in pieces */
    int64_t paced;    /* by which clients were ahead of their pace when room last was to spare */

    /* The same progress, in bytes of memory. */
    uint64_t data;        /* of the keys that the round has written */
    uint64_t data_before; /* `data` when the partition began */
    uint64_t pieces_data; /* the part of `data` for the key that is in pieces */
    uint64_t lost_data;   /* of keys that had to begin again, beyond what `wasted` counts */

    /* Measurements, in bytes, by which compact_room.h plans the next round. */
    uint64_t base;     /* the log after the last round, or at the start */
    uint64_t used;     /* the entries in the log after that round, less what clients wrote in it */
    uint64_t keys;     /* `written` of the last complete round */
    uint64_t extra;    /* what that round left in the log besides its keys */
    uint64_t largest;  /* `most` of that round, or of this one if that is larger */
    double ratio;      /* bytes of the log for one byte of data; 0: not known */
    int64_t booked;    /* the core's account of its data when the latest round began */
    int64_t misbooked; /* by how much that account is too high */

    /* Where each group asks its own leader for a rewrite. */
    uint64_t data_peak; /* bytes; since all groups were last asked */
    uint64_t log_size;  /* at the last tick */
    uint64_t asking_ns; /* since when it asks, and no file has gone; or 0 */

    /* The disk at the last look, in bytes. */
    uint64_t disk_free;
    uint64_t capacity;       /* what the logs of all cores have, or can get */
    bool counts_all;         /* no core was still loading when `capacity` was set */
    uint64_t returned;       /* this core's files that go while a round is still writing */
    int64_t others_spare;    /* empty room in other cores' files, less what their rounds need */
    uint64_t others_claimed; /* free space that their running rounds are going to take */
    uint64_t keys_count;     /* keys of this core; counted only on a tight disk */
};

void gf_compact_start(struct gf_worker *worker);
void gf_compact_stop(struct gf_worker *worker);

/* gf_compact_look - is the log too large for what it holds? */
void gf_compact_look(struct gf_worker *worker);

/* gf_compact_tick - in a cluster: a follower whose log is too large has the leader rewrite it. */
void gf_compact_tick(struct gf_worker *worker);

/* gf_compact_now - write every partition anew, however small the log is (BGSAVE, BGREWRITEAOF). */
void gf_compact_now(struct gf_worker *worker);

/* gf_compact_cancel - withdraw that request; false: there is none. A round that has begun goes on,
 * because only its end frees the disk space that it has taken. */
bool gf_compact_cancel(struct gf_worker *worker);

/* gf_compact_restart - a rewrite of that partition begins again: its walk no longer says which
 * keys are in the log, as after SWAPDB. */
void gf_compact_restart(struct gf_worker *worker, uint16_t partition);

/* gf_compact_leave_partition - the core serves it no more, so its rewrite is given up. */
void gf_compact_leave_partition(struct gf_worker *worker, uint16_t partition);

/* gf_compact_is_writing - some keys of this partition may not have been written yet. */
static inline bool gf_compact_is_writing(const struct gf_compact *compact, uint32_t partition)
{
    return compact->active && compact->partition == partition;
}
