/* The log of one core, and the answers that wait until it is on the disk.
 *
 * Happy path: at the start the log is read (loading.h); until all cores are through, clients are
 * told LOADING. From then on every change is written to the log (record.h).
 * With `--durability async` answers do not wait for that. With `sync` an answer leaves when what it
 * speaks of is on the disk: a write's own change, or the last change of a key that was read.
 *
 *     write ---> runs ---> entry ............... on the disk
 *                  '-----> answer .... waits ........'------> leaves
 *
 * The answer of a strict command (modules/strict.h) waits with `async`, too.
 *
 * So a command runs at once and only once, nothing waits for a write but the answers that know of
 * it, and all answers of one sync leave together.
 *
 * In a cluster, "on the disk" means on the disks of a majority. And every answer waits for the next
 * batch, because only that shows that no other node has taken over (raft/serve.h).
 *
 * Failure: while the disk is full, writes are refused. Any other error of the disk ends the process
 * with one line. Nothing that was promised is lost then: the promise was not made yet.
 *
 * On close: a core ends when all of its log is on the disk. One that still reads it leaves off.
 */
#pragma once

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "core/list.h"
#include "core/timer.h"
#include "raft/journal.h"
#include "shards/storage/log/promise.h"
#include "shards/storage/log/serving.h"

struct gf_command;
struct gf_run;
struct gf_server;
struct gf_worker;

/* Positions at a time that are not on the disk yet: one batch is being written, one collects. */
#define GF_DURABLE_BATCHES 4u

#define GF_DURABLE_TICKS 8u /* of a core, 0.1 s each at least: what was written then may be late */

/* Somebody who may go on when the log is on the disk up to a position. Embedded in its owner. */
struct gf_settle {
    struct gf_link link;
    uint64_t position;
    void (*done)(struct gf_worker *worker, struct gf_settle *settle);
};

/* What was written until a tick. */
struct gf_written {
    uint64_t position;
    uint64_t epoch; /* gf_epochs_last */
    uint64_t when_ns;
};

/* What may be the matter with the disk, as a core's log sees it. A write may end in any core's log:
 * what one of them says counts for all. */
enum gf_disk_state {
    GF_DISK_SCARCE,  /* writes may soon have to wait (compact_room.h): each one is checked */
    GF_DISK_BEHIND,  /* writes wait: for the disk, a rewrite or a follower */
    GF_DISK_FULL,    /* only the reserve is left, or no place for another segment */
    GF_DISK_SHORT,   /* no place for another segment, and hardly any in this one */
    GF_DISK_BLOCKED, /* ... or it takes no write at all                 */
    GF_DISK_STATES
};

/* What a core tells the others about its part of the disk (compact_room.h). Sizes are bytes. */
struct gf_disk_use {
    _Atomic uint64_t used;            /* of its files, by entries */
    _Atomic uint64_t placed;          /* of its files, still empty */
    _Atomic uint64_t needed;          /* room for the rest of its round, or for the next one */
    _Atomic uint64_t claimed;         /* free space that its running round is going to take */
    _Atomic uint64_t reserve;         /* what its data needs in all (compact_reserve.h) */
    _Atomic uint64_t rewriting_ns;    /* when its round was last seen to go on */
    _Atomic uint64_t longest_command; /* since its last round began, if long; set by any core */
};

/* Of one core; journal NULL: nothing is kept. */
struct gf_durable {
    struct gf_journal *journal;   /* owned */
    struct gf_replicas *replicas; /* the journal's, in a cluster; or NULL */
    struct gf_serving *serving;   /* with copies; or NULL; owned */
    struct gf_journal_owner owner;
    bool open;                 /* everything was read (loading.h) */
    bool sync;                 /* answers wait */
    bool disk[GF_DISK_STATES]; /* what this core has said of it */
    uint64_t waiting_max;      /* bytes on their way to it: more, and writes wait */
    uint64_t waiting_alarm;    /* ... more, and memory is looked at; at most waiting_max */
    uint64_t start_size;       /* bytes that the start itself has appended */
    uint64_t segments;         /* their sizes when the disk was last looked at */
    struct gf_written written[GF_DURABLE_TICKS]; /* at the last ticks, oldest first */
    uint64_t settled; /* whoever waited for this position, or an earlier one, was told */
    _Atomic uint64_t settled_shared; /* the same, for other cores */
    struct gf_disk_use use;
    struct gf_list waits[GF_DURABLE_BATCHES]; /* gf_settle.link, by position */
    uint64_t *marks;                   /* by hash of key: position of the last change; owned */
    uint64_t changed;                  /* position of the last change of several keys, or all */
    struct gf_promise promise;         /* in a cluster */
    struct gf_archive_reader *readers; /* of backups (archive.h); or NULL; owned */
    struct gf_cuts *cuts;              /* ... and their cuts (cut.h); or NULL; owned */
    struct gf_log_place *ends;         /* by partition, at gf_archive_note_ends; or NULL; owned */
    uint64_t cut_number;               /* the last one that this core has seen */
    uint32_t early_count;              /* changes that were answered early, and have not ended */
};

/* gf_durable_init - all but the journal. A node of a cluster opens that by itself. */
void gf_durable_init(struct gf_worker *worker);
/* gf_durable_start - read the log, if there is to be one (loading.h). */
void gf_durable_start(struct gf_worker *worker);
/* gf_durable_started - the log was read, and what the start concludes from it was appended. The
 * next start would conclude the same: so no answer waits for that, nor a stop on a full disk. */
void gf_durable_started(struct gf_worker *worker);
/* gf_durable_end - nothing is written any more but what is under way. gf_durable_stop - that is on
 * the disk. */
void gf_durable_end(struct gf_worker *worker);
void gf_durable_stop(struct gf_worker *worker);

/* gf_durable_give_up - one line, and the end: nothing may be promised any more. */
void gf_durable_give_up(const struct gf_worker *worker, const char *reason);

/* gf_durable_is_quiet - at the end: all of this core's log is on the disk; if not, it soon will
 * be. */
bool gf_durable_is_quiet(const struct gf_worker *worker);

/* gf_durable_has_no_place - the disk is full, and what this core has written waits for room. */
bool gf_durable_has_no_place(const struct gf_worker *worker);

/* gf_durable_answers - a command has run; with `sync` only.
 *
 * changed    it has changed something
 * Returns    the position that its answer waits for; 0: none
 */
uint64_t gf_durable_answers(struct gf_worker *worker, const struct gf_run *run, bool changed);

/* gf_durable_while_loading - the same for a write without `sync`, with GF_ATTENTION_LOADING. No
 * epoch orders it before later writes on other cores, so its answer waits for the disk. */
uint64_t gf_durable_while_loading(const struct gf_worker *worker);

/* gf_durable_changed - something was written that no command with keys has changed: of the key with
 * this hash; NULL: of whole databases. */
void gf_durable_changed(struct gf_worker *worker, const uint64_t *hash);

/* gf_durable_watch - something was written: from now on, writes are admitted with care if the disk
 * is full or far behind. */
void gf_durable_watch(struct gf_worker *worker);

/* gf_durable_tick - now and then: how the disk is. gf_durable_look - when that may have changed.
 * gf_durable_hear - what other cores have said of it: before requests, since one over several cores
 * cannot be refused any more when a part of it has run. */
void gf_durable_tick(struct gf_worker *worker);
void gf_durable_look(struct gf_worker *worker);
void gf_durable_hear(struct gf_worker *worker);

/* gf_durable_admits - may a command with these flags run, as far as the disk goes? Asked for while
 * there is GF_ATTENTION_DISK, which this ends when all is well again. */
enum gf_durable_verdict {
    GF_DURABLE_GO,
    GF_DURABLE_LATER, /* the disk is behind, or a cut holds writes       */
    GF_DURABLE_FULL,  /* it is full: what makes room may run longest     */
};
enum gf_durable_verdict gf_durable_admits(struct gf_worker *worker, uint32_t flags);
/* gf_durable_relax - ends that attention if all is well, though no write comes. */
void gf_durable_relax(struct gf_worker *worker);

/* gf_durable_saved - a SAVE or BGSAVE has ended: all that there was is on the disk. */
void gf_durable_saved(struct gf_worker *worker);

/* gf_durable_written - the position of all that this core has written; 0 without a log. */
uint64_t gf_durable_written(const struct gf_worker *worker);

/* gf_durable_changes - the same; but 0 while that is only what the start has written. */
uint64_t gf_durable_changes(const struct gf_worker *worker);

/* gf_durable_certain - the position at which all that this core holds now is certain.
 * gf_durable_seen - the same, for an answer that may speak of any of it; 0 without `sync`. */
uint64_t gf_durable_certain(const struct gf_worker *worker);
uint64_t gf_durable_seen(const struct gf_worker *worker);

/* gf_durable_seen_key - the same for an answer that speaks of the key with this hash only.
 * gf_durable_certain_key - ... and waits without `sync`, too. */
uint64_t gf_durable_seen_key(const struct gf_worker *worker, uint64_t hash);
uint64_t gf_durable_certain_key(const struct gf_worker *worker, uint64_t hash);

/* gf_durable_settled_on - the log of that core is settled at least so far. */
uint64_t gf_durable_settled_on(const struct gf_worker *worker, uint16_t core);

/* gf_durable_wait - `settle` has position and done set. false: it need not wait; done is not
 * called. */
bool gf_durable_wait(struct gf_worker *worker, struct gf_settle *settle);
/* gf_durable_cancel - it waits no more; fine if it did not. */
void gf_durable_cancel(struct gf_settle *settle);
