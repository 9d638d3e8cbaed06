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
#include "shards/log/durable.h"
#include "shards/log/entry.h"
#include "shards/map/lock.h"

struct gf_worker;

/* Of one core; zeroed: nothing is written anew. */
struct gf_compact {
    struct gf_op op; /* deferred while a partition is being written                  */
    bool active;
    uint16_t partition;        /* that one                                                     */
    struct gf_entry_walk walk; /* ... how far it is                                          */
    bool is_in_pieces;         /* ... the key there is being written in pieces */
    uint8_t restarts;          /* ... and has begun again so often */
    bool asked;                /* by BGSAVE, or a start with other cores                       */
    bool rolls;                /* ... and waits for what is old, to begin in a new file        */
    uint32_t wanted;           /* partitions to write, however small the log is                */
    struct gf_settle settle;   /* until the disk has what was written                          */
    struct gf_claim claim;     /* until the key that is next is free                           */
    uint64_t claimed;          /* ... its hash                                                 */
    struct gf_timer rest;      /* until others have had the core                               */
    struct gf_timer tied;      /* ... or until other disks have what belongs to it             */
    uint64_t epoch;            /* ... up to this one                                           */
    uint64_t commands;         /* that had run by the last slice                               */
    bool has_waited;           /* for the disk, since then                                     */
    uint64_t mark;             /* place in the log of its ANEW                                 */
    uint64_t first_mark;       /* ... and of the first one's of this round                     */
    uint64_t disk_free;        /* bytes, at the last look (compact_room.h)                     */
    uint64_t *marks;           /* of the last complete one, by partition; owned                */
    uint64_t rounds;           /* partitions so far                                            */
    bool is_running;           /* from a round's first ANEW until its old files are released   */
    bool is_resumed;           /* the latest round was begun by an earlier run, or leader      */
    bool released;             /* what came before is, and goes with the write that is waited for */
    uint64_t data;             /* bytes in memory of the keys that this round has written      */
    int64_t booked;            /* ... of all data, by this core's account, when it began       */
    int64_t misbooked;         /* bytes too many in that account                               */
    uint64_t data_before;      /* `data` when the partition began                              */
    uint64_t pieces_data;      /* ... of the key that is being written in pieces, so far       */
    uint64_t lost_data;        /* ... of keys that had to begin again, beyond what is `wasted` */
    uint64_t keys_count;       /* of this core, at the last look at a tight disk               */
    uint64_t save_keys_total;  /* keys of this core when `asked` was set                    */
    uint64_t save_keys_written; /* keys written since then                                   */
    /* Bytes of the log: */
    uint64_t base;    /* when all had just been written anew, or read at the start    */
    uint64_t extra;   /* that a round takes besides its keys: the log is no shorter   */
    uint64_t begin;   /* gf_journal_appended when this round began                    */
    uint64_t own;     /* appended by this round                                       */
    uint64_t wasted;  /* ... because of clients: patches, and what had to begin again */
    uint64_t written; /* ... for its keys                                             */
    uint64_t pieces;  /* ... for the key that is being written in pieces              */
    uint64_t before;  /* ... for the keys of the partitions before this one           */
    uint64_t largest; /* ... for those of any one partition, at most                  */
    uint64_t keys;    /* ... for those of the last complete one                       */
    double ratio;     /* ... for each byte of the data, then; 0: not known            */
};

void gf_compact_start(struct gf_worker *worker);
void gf_compact_stop(struct gf_worker *worker);

/* gf_compact_look - is the log too large for what it holds? */
void gf_compact_look(struct gf_worker *worker);

/* gf_compact_tick - in a cluster: a follower whose log is too large has the leader rewrite it. */
void gf_compact_tick(struct gf_worker *worker);

/* gf_compact_now - write every partition anew, however small the log is (BGSAVE, BGREWRITEAOF). */
void gf_compact_now(struct gf_worker *worker);

/* gf_compact_swapped - two databases of a partition have changed places: it begins again. */
void gf_compact_swapped(struct gf_worker *worker, uint16_t partition);

/* gf_compact_is_writing - some keys of this partition may not have been written yet. */
static inline bool gf_compact_is_writing(const struct gf_compact *compact, uint32_t partition)
{
    return compact->active && compact->partition == partition;
}
