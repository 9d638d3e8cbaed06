/* Epochs make the logs of all cores end at the same moment after a crash, with `--durability
 * async`, without holding a lock while the disk writes.
 *
 * Each core syncs its log by itself. So one log may have a write, while another lacks an earlier
 * write, or a part of the same command. Therefore each write is *tied* to an epoch (record.h). Once
 * all logs have an epoch on disk, a SAFE step says so. A start discards a partition's log from the
 * first epoch that is not safe (replay.h). That loses at most the last tenths of a second.
 *
 *     log of core 0   EPOCH 7  SET a  MSET a..   SAFE 7   EPOCH 8  LMOVE a b ..
 *     log of core 1   EPOCH 7  MSET ..b  INCR c  SAFE 7   EPOCH 8  LMOVE a b   SET b     power off
 *                     '--------- counts --------------'   '--------- does not ---------'
 *
 * A write gets the node's current epoch at some moment between its request and its answer. So no
 * write has an earlier epoch than one that was answered before it. There are no epochs while some
 * core still reads its log; a write then waits for the disk (gf_durable_while_loading).
 *
 * An epoch ends between two changes over several cores, never within one. The first core closes it
 * at its tick; any core does when it has logged some megabytes, which a start has to hold in
 * memory:
 *
 *   REST -> CLOSING    [gf_epochs_close]  something was tied in it; changes over several cores that
 *                                         would begin now wait for the next one, some microseconds
 *   CLOSING -> REST    [epochs_reopened]  one that had begun *lingers*: it has a long command. The
 *                                         epoch goes on until that has run, and others may begin
 *   CLOSING -> WRITING [epochs_look]      those that had begun are in the logs: the next one begins
 *   WRITING -> TELLING [epochs_written]   every disk has it, as far as it was written until then
 *   TELLING -> REST    [epochs_written]   ... and a log says so
 *
 * Source: the epochs of Silo (Tu, Zheng, Kohler, Liskov, Madden: Speedy Transactions in Multicore
 * In-Memory Databases, SOSP 2013).
 */
#pragma once

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "core/assert.h"
#include "core/list.h"
#include "shards/storage/log/fanout.h"

struct gf_server;
struct gf_worker;

enum gf_epochs_step {
    GF_EPOCHS_REST,
    GF_EPOCHS_CLOSING,
    GF_EPOCHS_WRITING,
    GF_EPOCHS_TELLING,
};

/* Of the node. */
struct gf_epochs {
    char apart[GF_CACHE_LINE];   /* every write reads the next fields */
    _Atomic uint64_t current;    /* what is written now is of this one; 0 = there are none       */
    _Atomic uint64_t cut_number; /* of the last cut for a backup (cut.h), also without epochs */
    _Atomic uint64_t cut_ms;     /* ... and its time */
    _Atomic uint64_t tied;       /* the last one with a write */
    _Atomic uint64_t known;      /* every disk has all of it, and of those before                */
    _Atomic uint64_t safe;       /* ... and a log says so; when logs are read: that one has said */
    _Atomic uint64_t seen;       /* the last one that was found in the logs                      */
    _Atomic uint32_t decided;    /* cores whose logs say what counts of the run before           */
    _Atomic uint32_t lingering;  /* changes over several cores that wait for a long command      */
    _Atomic bool closing;        /* who would begin waits for the next one                       */
    _Atomic bool is_due;         /* the current one is to end as soon as the one before is safe */
    _Atomic bool wants_cut;      /* when the current one ends */
    _Atomic enum gf_epochs_step step;
    /* Of the core that has left GF_EPOCHS_REST: */
    struct gf_fanout fanout;
    struct gf_op look;
};

/* A change over several cores, on its way to their logs. Embedded in its owner. */
struct gf_epoch_guest {
    struct gf_link link;
    void (*go)(struct gf_worker *worker, struct gf_epoch_guest *guest);
    uint64_t epoch; /* that it is in */
};

/* Of one core. */
struct gf_epoch_core {
    uint64_t current;        /* for this core: it changes between two commands, not within one */
    uint64_t begin;          /* ... gf_journal_appended when it began                    */
    uint64_t tied;           /* the last one with a write in this core's log */
    uint64_t told;           /* the last one that this core's log calls safe */
    uint64_t untold_begin;   /* gf_journal_appended at the first write of a later one */
    bool decided;            /* it is counted in gf_epochs.decided                       */
    _Atomic uint32_t guests; /* of this core, that are under way: the epoch does not end */
    struct gf_list waiting;  /* gf_epoch_guest.link: for the next one                    */
    struct gf_list answers;  /* gf_settle.link: they wait until `awaited` is safe */
    struct gf_list answers_later; /* ... or a later epoch */
    uint64_t awaited;
    struct gf_timer timer; /* while answers wait */
};

/* gf_epochs_learn - a core has read a log that knows of these two. gf_epochs_start - every core has
 * read all: from now on there are epochs, if they are needed. */
void gf_epochs_learn(struct gf_server *server, uint64_t safe, uint64_t seen);
void gf_epochs_start(struct gf_server *server);

/* gf_epochs_are_on - no change over several cores keeps its locks until the disks have it. */
bool gf_epochs_are_on(const struct gf_worker *worker);

/* gf_epochs_tick - on every core; the first one ends an epoch now and then.
 * gf_epochs_limit - a batch of this core's log is on the disk: an epoch that is large ends. */
void gf_epochs_tick(struct gf_worker *worker);
void gf_epochs_limit(struct gf_worker *worker);

/* gf_epochs_are_long - a start would have to hold too much of this core's log in memory, until it
 * finds the SAFE. So writes wait. */
bool gf_epochs_are_long(const struct gf_worker *worker);

/* gf_epochs_close - somebody waits until the writes so far are safe: their epoch ends early. */
void gf_epochs_close(struct gf_worker *worker);

/* gf_epoch_refresh - before a write, or before several that are atomic: this core takes the node's
 * epoch. gf_epoch_tie - a write is logged. Returns the epoch to log before it; 0: none. */
void gf_epoch_refresh(struct gf_worker *worker);
uint64_t gf_epoch_tie(struct gf_worker *worker);

/* gf_epoch_enter - staged entries are about to be sent to the logs of several cores. false: not
 * now, `go` follows. Until gf_epoch_leave, only one that lingers waits for a lock or a disk.
 * gf_epoch_join - on each of them, before it writes: they are of `epoch`, the guest's. */
bool gf_epoch_enter(struct gf_worker *worker, struct gf_epoch_guest *guest);
/* gf_epoch_try_enter - the same without waiting. Returns the epoch; 0: not now. */
uint64_t gf_epoch_try_enter(struct gf_worker *worker);
void gf_epoch_leave(struct gf_worker *worker);
void gf_epoch_join(struct gf_worker *worker, uint64_t epoch);

/* gf_epochs_begin_lingering - a guest of this core may stay for long. gf_epochs_end_lingering - it
 * has left. gf_epochs_are_held_up - such guests keep an epoch that is due from ending. */
void gf_epochs_begin_lingering(struct gf_worker *worker);
void gf_epochs_end_lingering(struct gf_worker *worker);
bool gf_epochs_are_held_up(const struct gf_worker *worker);

/* gf_epochs_last - of what was written until now, the last one in which something was tied.
 * gf_epochs_are_safe - nothing is lost of it any more, nor of those before. */
uint64_t gf_epochs_last(const struct gf_worker *worker);
bool gf_epochs_are_safe(const struct gf_worker *worker, uint64_t last);

/* gf_epochs_wait - gf_durable_wait for an answer. Where there are epochs, only a strict command's
 * answer waits (modules/strict.h). A start could discard its write along with the rest of its
 * epoch, so it also waits until the epochs so far are safe, and ends them early.
 *
 * gf_epochs_tie_all - the next such wait covers all that any core has written until now. Returns a
 * position for it. */
bool gf_epochs_wait(struct gf_worker *worker, struct gf_settle *settle);
uint64_t gf_epochs_tie_all(struct gf_worker *worker);

/* gf_epochs_need_old_files - a log for older versions cannot say SAFE again when it is written
 * anew, and some core may still depend on what it said in the run before. */
bool gf_epochs_need_old_files(const struct gf_worker *worker);
