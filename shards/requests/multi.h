/* Commands whose keys live on several cores. (MULTI, the command, is in transaction.h.)
 *
 * The home core locks the other cores one after the other, in ascending order. The share of one
 * core is a *part*. Then the command runs in one of two ways:
 *
 *   split   MSET, DEL: the command treats each key on its own. Each core runs its part and
 *           unlocks. The row's `merge` says how the answers are combined.
 *   lend    All other commands. The cores lend their partitions to the home core, which runs the
 *           command once and gives them back.
 *
 *     LOCKING -> (all locked) -> RUNNING -> (all parts back) -> answered
 *                                 |   ^
 *            (its slice is over)  v   |  (all are here again)
 *                     keys only: HOLDING -> TAKING, in ascending order
 *
 * A split command locks its keys. A lent one locks whole partitions if they are all free. Otherwise
 * it first locks only its keys, so that it holds no partition while it waits, and then takes the
 * partitions. A command in slices (slice.h) returns the partitions after each slice, and keeps its
 * keys.
 *
 *   LOCKING -> (refused) -> HOLDING the keys of what was locked -> LOCKING keys -> TAKING
 *
 *   LOCKING -> LOCKING  [gf_part_home]   the next core; the last part of a split runs at once
 *   LOCKING -> RUNNING  [multi_locked]   if it is not done at once, gf_multi_ran follows
 *   RUNNING -> done     [gf_part_home]   when `parts_out` is 0
 *
 * With a log, a write keeps its keys locked until every core has logged its part (joint_commit.h).
 * Lent partitions go back before that.
 *
 *   RUNNING -> KEEPING -> (on all disks) -> UNLOCK -> answered
 *
 * With `--durability async`, the write is answered and unlocked as soon as it has run (epoch.h).
 *
 * In a cluster, a write over several partitions comes this way even if they are on one core. With
 * `async` it is answered at once, but stays locked until it is committed.
 *
 * No lock is taken after the first was released (two-phase locking), so commands are serialisable.
 * They cannot deadlock, because all of them lock the cores in the same order.
 *
 * Scripts do not keep that order, so a part that waits for a lock can be refused (lock.h). Nothing
 * has run by then. The command unlocks its other parts, and either begins again or answers BUSY.
 *
 * The connection is held meanwhile, so the rest of its pipeline sees the command's effect. Split
 * commands that follow each other in a pipeline are *gathered*: each core locks the keys of all of
 * them, and runs their parts in order. Commands of different connections share locks too: convoy.h.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/buf.h"
#include "protocol/messages.h"
#include "shards/log/durable.h"
#include "shards/log/joint_commit.h"
#include "shards/map/lock.h"
#include "shards/map/outbox.h"
#include "shards/requests/readers.h"

struct gf_ahead;
struct gf_conn;
struct gf_multi;
struct gf_plan;
struct gf_request;
struct gf_staged_entry;
struct gf_sliced;
struct gf_worker;

enum gf_part_step {
    GF_PART_LOCK,        /* lock; with `lend`, also lend the partitions */
    GF_PART_TRY,         /* lock and lend if the partitions are free now; else `refused` */
    GF_PART_KEYS,        /* lock only the keys */
    GF_PART_LOCK_RUN,    /* LOCK and RUN in one: the last part of a split */
    GF_PART_RUN,         /* run once the partitions are here; unlock unless `kept` */
    GF_PART_UNLOCK,      /* take lent partitions back, and unlock */
    GF_PART_HOLD,        /* take lent partitions back; the keys stay locked */
    GF_PART_KEEP,        /* log the changes, and wait for the disk */
    GF_PART_KEEP_UNLOCK, /* log the changes and unlock, without waiting */
    GF_PART_TAKE,        /* wait until the partitions are here, then lend them */
    GF_PART_BACK_OFF,    /* unlock before anything has run */
};

/* What one core contributes. Allocated by the home core with its gf_multi. */
struct gf_part {
    struct gf_outgoing outgoing; /* first */
    enum gf_part_step step;
    bool lend;
    bool holds_elsewhere;             /* earlier parts are locked while this one waits */
    bool refused;                     /* it got no lock. TRY: the partitions were not free */
    enum gf_claim_refusal refusal;    /* ... other steps: why */
    bool away;                        /* lend: the home core has its partitions              */
    bool keeps;                       /* `keys` is granted, besides `claim`, or instead of it */
    uint64_t lent_us;                 /* the clock of `core` when it last lent them          */
    struct gf_multi *multi;           /* home core only                                      */
    struct gf_tracking_flush flush;   /* which command this is, should it flush        */
    const struct gf_request *request; /* command, db, resp: read only; until it has run */
    bool reads;                       /* it only reads its keys */
    bool changes; /* it writes core by core, so KEYS or SCAN could see half of it */
    uint16_t core;
    uint16_t *partitions; /* each once; in the multi's block          */
    uint32_t partitions_count;
    struct gf_part *runs;   /* split: the parts that run here, of all its commands */
    struct gf_part *behind; /* ... the next of them                                */
    struct gf_bytes *words; /* the command's words for this core; in the block     */
    uint32_t words_count;
    uint64_t *key_hashes;     /* of its keys, in the block; NULL: it has none        */
    uint16_t *key_partitions; /* ... where they are                                  */
    uint32_t keys_count;
    struct gf_claim claim;          /* on `core`; of a split command with keys: those      */
    struct gf_claim keys;           /* on `core`: what a command in slices keeps (keys, or
                                  `reads`); of a split one: until its partitions are here */
    struct gf_buf changed;          /* of a split part: keys for gf_tracking_broadcast     */
    struct gf_chain reply;          /* of a split part                                     */
    bool kept;                      /* what it changes goes to the log: a split one keeps its locks
                                  until that is on the disk                           */
    struct gf_staged_entry *staged; /* that log's; owned                                   */
    const struct gf_joint *joint;   /* with a log; the multi's                          */
    struct gf_settle settle;        /* KEEP: until it is on the disk                       */
    uint64_t duration_ns;           /* of a split part that was timed on its own           */
    enum gf_message_id failure;     /* of a split part: the error it answered             */
};

/* gf_multi_dispatch - run a command that has several keys, all keys, or a cursor.
 *
 * Returns    false: not now; it must come again
 */
bool gf_multi_dispatch(struct gf_conn *conn, const struct gf_ahead *ahead,
                       const struct gf_bytes *words);

/* gf_multi_gather - offer the next request of the pipeline to conn->gathered. false: it cannot
 * join, and must be tried again when the gathered commands were answered.
 *
 * gf_multi_depart - start the gathered commands, and hold the connection.
 */
bool gf_multi_gather(struct gf_conn *conn, const struct gf_ahead *ahead,
                     const struct gf_bytes *words);
void gf_multi_depart(struct gf_conn *conn);

/* gf_multi_start - lock and lend what the plan says, run the request here, give everything back.
 * The connection is held by the caller, and released in the end. */
void gf_multi_start(struct gf_worker *worker, struct gf_request *request, struct gf_plan *plan);

/* gf_multi_staged - where its request writes what it changes; NULL: there is no log. */
struct gf_staged_entry **gf_multi_staged(struct gf_multi *multi);

/* gf_multi_ran - the request has finished, after slices or after waiting for other cores. */
void gf_multi_ran(struct gf_worker *worker, struct gf_multi *multi);

/* gf_multi_has_keys - it is about keys, not whole partitions. */
bool gf_multi_has_keys(const struct gf_multi *multi);

/* gf_multi_hold - a slice of its request is over: the partitions go back, the keys stay locked.
 * gf_slice_held follows, maybe at once. */
void gf_multi_hold(struct gf_worker *worker, struct gf_multi *multi, struct gf_sliced *slice);

/* gf_multi_take - the next slice is about to begin: gf_slice_go follows, when the partitions are
 * here again. */
void gf_multi_take(struct gf_worker *worker, struct gf_multi *multi);

/* gf_part_arrive - on part->core: do its step. */
void gf_part_arrive(struct gf_worker *worker, struct gf_part *part);

/* gf_part_home - on the home core: a part came back. */
void gf_part_home(struct gf_worker *worker, struct gf_part *part);
