/* Entries of a log, run again on the partition that they are about. See entry.h.
 *
 * A command over several cores counts when every partition involved has logged its part, or when a
 * DONE step follows. Until then the part is set aside. Later entries can still run, because its
 * keys were locked (joint_commit.h). Parts that are left at the end were in flight when the server
 * stopped. The cores decide them by comparing what they have read.
 *
 * With epochs (epoch.h), a partition's entries are held back from the first EPOCH that has no SAFE
 * yet. They are discarded if no log has that SAFE.
 *
 * A log whose first files are gone begins somewhere before a complete rewrite of each partition
 * (compact.h). Before that one there may be others that were given up:
 *
 *     CUT  -> ANEW    at ANEW
 *     ANEW -> WHOLE   at WRITTEN
 *     ANEW -> CUT     the server has started again: a rewrite belongs to the run that began it, and
 *                     the next run logs commands that need all keys
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/buf.h"
#include "core/bytes.h"
#include "core/list.h"
#include "shards/storage/log/entry.h"
#include "shards/storage/log/read_ahead.h"

struct gf_partition;
struct gf_partition_space;
struct gf_worker;

/* Does gf_replay.step. false: it has failed. */
typedef bool gf_replay_run(struct gf_worker *worker, struct gf_partition_space *space,
                           enum gf_entry_result what);

/* Gives gf_replay.step to `run`, or passes over it (quarantine.h). false: the replay ends. */
typedef bool gf_replay_guard(struct gf_worker *worker, struct gf_partition_space *space,
                             gf_replay_run *run);

/* What is known of a partition, of which the beginning of the log is gone. */
enum gf_replay_state {
    GF_REPLAY_WHOLE, /* everything: all commands run                                        */
    GF_REPLAY_CUT,   /* nothing: they are passed over, up to ANEW                           */
    GF_REPLAY_ANEW,  /* keys that were written since: commands on others are passed over    */
};

/* A part of a partition's log. */
struct gf_replay_span {
    uint64_t mark; /* of the rewrite that it belongs to (gf_journal_begin_anew); 0: of none */
    uint64_t size; /* bytes */
};

struct gf_replay_log {
    struct gf_limits limits;
    enum gf_replay_state state;
    struct gf_entry_walk walk; /* ANEW: how far its keys were written */
    uint64_t index;            /* of the entry that runs                           */
    uint64_t read_size;        /* bytes that have run since the last EXPIRED       */
    uint64_t expired_ms;       /* of the last EXPIRED                              */
    uint64_t promised_ms;      /* of the last CLOCK                                */
    bool restarted;            /* its next entry is the first of a run             */
    struct gf_list held;       /* struct held.link: entries that may not count yet */
    uint32_t steps;            /* ... of the first of them, that have run          */
    uint64_t epoch;            /* ... that it waits for                            */
    bool decided;              /* ... in the end, what of that counts              */
    /* For a single node that finishes an interrupted round (gf_compact_resume): */
    struct gf_replay_span entry;   /* the entry that runs           */
    struct gf_replay_span begun;   /* the rewrite that is under way */
    struct gf_replay_span written; /* the last complete rewrite     */
};

/* Of one core, while it reads its log. When it has read all of it, others may read this, too, until
 * all of them have (server.h: reading, loading). */
struct gf_replay {
    struct gf_entry_reader reader;
    struct gf_entry_reader inner;           /* of an entry within an entry                    */
    struct gf_read_ahead read_ahead;        /* ahead of the reader                            */
    struct gf_partition *const *partitions; /* that it changes: the worker's, or see serving.h */
    struct gf_replay_log *logs;             /* by partition; owned                            */
    uint32_t logs_count;
    struct gf_replay_joints *joints; /* by partition, from the first joint on; owned */
    struct gf_replay_draft *drafts;  /* values in pieces (replay_pieces.h); owned      */
    struct gf_list aside;            /* gf_aside.link, in the order of the log         */
    struct gf_buf done;              /* joints that count (joint_commit.h)                    */
    struct gf_buf earlier;           /* ... as logs said that were read before this one */
    uint32_t held_count;             /* partitions that something is held of           */
    uint64_t safe;                   /* epoch, by the log that is being read           */
    uint64_t seen;                   /* the last one in any                            */
    uint64_t commands;               /* so far                                         */
    uint16_t partition;              /* whose entry ran last                           */
    struct gf_pace *pace;            /* of apply.h; NULL at the start of a single node */
    bool skips_keys;                 /* a witness runs only libraries and settings     */
    bool compares;                   /* it checks DIGEST steps (scrub.h)               */
    bool has_news;                   /* libraries or settings have changed             */
    bool has_strayed;                /* the command used a key of another partition    */
    char refused[192];               /* why an entry could not run                     */
    char culprit[384];               /* ... and which step of it (replay_fault.h)      */
    struct gf_replay_step *step;     /* that runs; NULL while anything else does       */

    gf_replay_guard *guard;            /* NULL: a step that fails ends the replay */
    struct gf_quarantine *quarantines; /* by partition, with a guard; owned */
    struct gf_salvage *salvage;        /* owned; or NULL */
};

void gf_replay_init(struct gf_replay *replay, const struct gf_worker *worker);
void gf_replay_deinit(struct gf_replay *replay);

/* gf_replay_cut - what came before in the log of this partition is gone. */
void gf_replay_cut(struct gf_worker *worker, uint16_t partition);

/* gf_replay_restarted - the next entry of this partition is the first of another run. */
void gf_replay_restarted(struct gf_worker *worker, uint16_t partition);

/* gf_replay_entry - run its commands, in order, each as it ran the first time: with the same words,
 * clock and chance. Their answers go nowhere.
 *
 * Returns    false: it is none, or names a command that there is not (a module that was not
 *            loaded); the partition is not what it was then
 */
bool gf_replay_entry(struct gf_worker *worker, uint16_t partition, struct gf_bytes entry);

/* gf_replay_next_log - the log of another former core follows (loading.h). */
void gf_replay_next_log(struct gf_replay *replay);

/* gf_replay_finish - every core has read its log: run what stands aside and counts, forget the
 * rest. Returns false as gf_replay_entry does, or when the log lacks keys of a partition. */
bool gf_replay_finish(struct gf_worker *worker);

/* gf_replay_conclude - first thing in the log from now on: what stood aside and counts, and how
 * much of what was held. Whoever reads it again has that before what changes the same keys
 * later. */
void gf_replay_conclude(struct gf_worker *worker);
