/* What commands did, written to the logs of the partitions that they changed.
 *
 *   one key, or keys of one partition   the words of the command (entry.h)
 *   ... of several, one by one          DEL, MSET: the command for each key, to its partition's log
 *   keys of several partitions          of each key that is not what it was, to the log of its
 *                                       partition: what was done to it, as a command with that key
 *                                       alone (GF_EXEC_DID); or its value, or that it is gone, as
 *                                       DEL. Each log can be replayed without the others
 *   GF_INEXACT                          the same, whatever its keys: processors differ in libm and
 *                                       in long double
 *   a large value that is stored        in pieces beforehand, where words would not do (draft.h)
 *   whole databases                     FLUSHDB, SWAPDB, to the log of each partition
 *   evicted keys                        DEL
 *
 * A command that changed nothing writes nothing. Expired keys and fields are not logged either,
 * because a replay hides them at the same millisecond. The log only notes now and then that their
 * memory may be freed (expiry.h).
 *
 * Where there are epochs (epoch.h), a partition's first write in each one is logged behind its
 * number.
 *
 * A command over several cores first writes a staged entry for each partition. These are then sent
 * to the cores that own the logs (joint_commit.h).
 */
#pragma once

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "core/buf.h"
#include "core/bytes.h"
#include "shards/base/partitions/events.h"
#include "shards/storage/log/effects.h"
#include "shards/storage/log/entry.h"

struct gf_draft;
struct gf_exec;
struct gf_joint;
struct gf_object;
struct gf_run;
struct gf_tap;
struct gf_worker;

/* What one partition's log is to hold of a command over several cores. */
struct gf_staged_entry {
    struct gf_staged_entry *next;
    uint16_t partition;
    bool swapped; /* SWAPDB is in it */
    struct gf_entry_state state;
    struct gf_buf entry; /* owned */
    size_t kept_size;    /* its first bytes, which an abort does not take back (gf_txn_keep) */
};

/* What a command that may change several keys has changed so far, while it runs or pauses. */
struct gf_record_notes {
    struct gf_record_notes *next; /* of who began before it and has not ended either */
    const struct gf_exec *x;
    struct gf_effects effects; /* owned */
    uint32_t limits;           /* that it obeys: gf_record.limits; set for every command */
};

/* Of one core; all zero: nothing is written. */
struct gf_record {
    bool on;
    uint32_t limits;                 /* how often the options that commands obey were set     */
    struct gf_entry_state *states;   /* of the logs, by partition; owned                      */
    struct gf_staged_entry **staged; /* instead of the logs; or NULL. Of who runs now         */
    struct gf_draft *draft;          /* of the command that is being logged; or NULL          */
    struct gf_event_sink sink;       /* keys that change, while a command may change several  */
    struct gf_buf joints; /* that count (joint_commit.h); owned                           */
    struct gf_record_notes *notes;      /* of such commands that run, or pause; latest first     */
    struct gf_open_joints *open_joints; /* in a cluster; owned */
    _Atomic uint64_t lowest_open;       /* ... their lowest number, or 0; read by all cores */
};

/* gf_record_is_replicated - each partition's log is committed on its own. A write that uses several
 * partitions must be a joint commit, even on one core. */
static inline bool gf_record_is_replicated(const struct gf_record *record)
{
    return record->open_joints != NULL;
}

/* gf_record_start - from now on, everything is written. gf_record_stop - nothing is any more. */
void gf_record_start(struct gf_worker *worker);
void gf_record_stop(struct gf_worker *worker);

/* gf_record_prefetch - a command will soon write to the log of a partition that lives here. */
void gf_record_prefetch(const struct gf_worker *worker, uint16_t partition);

/* gf_record_begin, gf_record_end - around a run of a GF_WRITE command, while `on`.
 *
 * notes      the same for both; the caller's, and not initialised
 */
void gf_record_begin(struct gf_worker *worker, const struct gf_run *run, const struct gf_exec *x,
                     struct gf_record_notes *notes);
void gf_record_end(struct gf_worker *worker, const struct gf_run *run, const struct gf_exec *x,
                   struct gf_record_notes *notes);

/* gf_record_takes_words - if the command ended now, its words would be logged. */
bool gf_record_takes_words(const struct gf_worker *worker, const struct gf_run *run);

/* gf_record_pieces - appends an entry of DRAFT steps to the log of a partition of this core, even
 * while the partition is lent. gf_record_discard - that draft will never be stored. */
void gf_record_pieces(struct gf_worker *worker, uint16_t partition, struct gf_bytes entry);
void gf_record_discard(struct gf_worker *worker, uint16_t partition, uint64_t draft);

/* gf_record_end_draft - gf_record_end of a command that has logged drafts. Frees the list. */
void gf_record_end_draft(struct gf_worker *worker, const struct gf_run *run,
                         const struct gf_exec *x, struct gf_record_notes *notes,
                         struct gf_draft **drafts);

/* gf_record_command - begin a command without keys in the log of a partition that lives here; while
 * `on`. The caller adds the words to the returned entry at once, with gf_entry_add_word. */
struct gf_buf *gf_record_command(struct gf_worker *worker, uint16_t partition,
                                 uint32_t words_count);
/* gf_record_stage_command - the same in a staged entry. */
struct gf_buf *gf_record_stage_command(const struct gf_worker *worker,
                                       struct gf_staged_entry **staged, uint16_t partition,
                                       uint32_t words_count);

/* gf_record_tie - before such commands, if they are a change and no rewrite: a crash keeps them
 * only with all earlier writes (epoch.h). */
void gf_record_tie(struct gf_worker *worker, uint16_t partition);

/* gf_record_edit - the words of a command with one key, which the server itself has run.
 *
 * is_tied    it is a part of a client's write, and goes where gf_record.staged says
 */
void gf_record_edit(struct gf_worker *worker, uint16_t partition, const struct gf_exec *x,
                    bool is_tied);

/* gf_record_evicted - a key goes, because memory is short; while `on`. */
void gf_record_evicted(struct gf_worker *worker, uint32_t db, struct gf_bytes key);

/* gf_record_key - stages what a key holds now, which no command has put there; while `on`. */
void gf_record_key(struct gf_worker *worker, struct gf_staged_entry **staged, uint32_t db,
                   struct gf_bytes key, uint64_t now_ms);

/* gf_record_is_served - a partition that a command has, of any core, takes entries (serving.h). */
bool gf_record_is_served(const struct gf_worker *worker, uint16_t partition);

/* gf_record_caught_up - what had expired of a key by now_ms is removed, and commands with the
 * earlier time then_ms follow. Stages what makes the replay remove the same; while `on`. That is
 * DEL, or for expiring fields `PEXPIREAT key 0 GT`, which no client can get into a log because it
 * never changes anything. */
void gf_record_caught_up(struct gf_worker *worker, struct gf_staged_entry **staged, uint32_t db,
                         struct gf_bytes key, uint64_t now_ms, uint64_t then_ms);

/* gf_record_expired - some of what had expired by until_ms has left memory; while `on`. */
void gf_record_expired(struct gf_worker *worker, uint16_t partition, uint64_t until_ms);

/* gf_record_used - notes of heat.h, about keys of a partition that lives here; while `on`. */
void gf_record_used(struct gf_worker *worker, uint16_t partition, uint32_t db,
                    struct gf_bytes notes);

/* For compact.h, of a partition that lives here: it begins; a value; before some values, and behind
 * them, to compress them; how far it is; its end; and which joints count, before the files go that
 * say so. */
void gf_record_anew(struct gf_worker *worker, uint16_t partition);
void gf_record_object(struct gf_worker *worker, uint16_t partition, uint32_t db,
                      const struct gf_object *object);
/* gf_record_piece - the next piece of a value. Returns the value's object after the last one. */
const struct gf_object *gf_record_piece(struct gf_worker *worker, uint16_t partition, uint32_t db,
                                        struct gf_tap *tap);
size_t gf_record_mark(struct gf_worker *worker, uint16_t partition);
void gf_record_compress(struct gf_worker *worker, uint16_t partition, size_t mark);
void gf_record_walked(struct gf_worker *worker, uint16_t partition,
                      const struct gf_entry_walk *walk);
void gf_record_written(struct gf_worker *worker, uint16_t partition);
void gf_record_joints(struct gf_worker *worker, uint16_t partition);

/* gf_record_safe - the last epoch that is known to be on all disks. gf_record_void - first thing
 * after a start: what came before counts up to the end of `epoch`. To the log of a partition that
 * lives here. */
void gf_record_safe(struct gf_worker *worker, uint16_t partition);
void gf_record_void(struct gf_worker *worker, uint16_t partition, uint64_t epoch);

/* gf_record_staged - append a staged entry to the log of its partition, which lives here; if the
 * joint has a number, as a part of it. gf_record_done - that joint counts. */
void gf_record_staged(struct gf_worker *worker, const struct gf_staged_entry *staged_entry,
                      const struct gf_joint *joint);
void gf_record_done(struct gf_worker *worker, uint16_t partition, uint64_t joint);

/* For open_joints.h: just a JOINT step; just a DONE or FORGET step. */
void gf_record_part(struct gf_worker *worker, const struct gf_staged_entry *staged_entry,
                    const struct gf_joint *joint);
void gf_record_outcome(struct gf_worker *worker, uint16_t partition, enum gf_entry_result what,
                       uint64_t number);

/* gf_staged_entries_include - the list gets an empty entry for this partition, if it has none. */
void gf_staged_entries_include(struct gf_staged_entry **staged, uint16_t partition);
/* gf_staged_entries_salvage - the list gets what an abort leaves of `undone`. */
void gf_staged_entries_salvage(struct gf_staged_entry **staged,
                               const struct gf_staged_entry *undone);
void gf_staged_entries_free(struct gf_staged_entry *staged);
