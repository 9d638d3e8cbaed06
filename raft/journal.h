/* The replicated logs of the groups that live on one core, as their owner sees them.
 *
 * A group is the log of one partition: opaque entries in one order. What its owner did is appended
 * to the group's open entry; when the disk is free, all open entries become part of the groups'
 * logs (Raft, raft/group.h) and go to the core's write-ahead log (raft/wal.h) as one batch.
 *
 *     gf_journal_begin(group 3) ─┐
 *     gf_journal_begin(group 9) ─┼─ open entries ──> one batch ──> durable
 *     gf_journal_begin(group 3) ─┘   (flush: when the disk is free, or after `interval_ms`)
 *
 * Whoever must not answer before his write is safe remembers gf_journal_position when he wrote,
 * and waits until gf_journal_settled is no lower.
 *
 * On a single node a batch survives a crash whole or not at all. In a cluster each of its entries
 * has a fate of its own.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/buf.h"
#include "core/bytes.h"

struct gf_core;
struct gf_driver;
struct gf_journal;
struct gf_replicas;
struct gf_replicas_options;

/* Who owns the journal is told of it, on the core. */
struct gf_journal_owner {
    /* While it is opened: an entry of a group, in the order of its log. cut: the first one there
     * is, and others before it were released. */
    void (*apply)(struct gf_journal_owner *owner, uint16_t group, struct gf_bytes entry, bool cut);
    /* Before `apply`: a later run of the server has written this entry than the one before it.
     * NULL: the owner does not care. */
    void (*restarted)(struct gf_journal_owner *owner, uint16_t group);
    /* All entries were applied, and it may be written to; or it cannot be: `reason` tells the
     * operator, and nothing but gf_journal_close may follow, after this call. When it is open:
     * "", or what the operator may want to know of its end. */
    void (*opened)(struct gf_journal_owner *owner, int error, const char *reason);
    /* In a cluster: a batch is about to leave. The owner may still append to it. */
    void (*closing)(struct gf_journal_owner *owner);
    /* gf_journal_settled has grown, or a batch has found no room on the disk. */
    void (*settled)(struct gf_journal_owner *owner);
    /* The disk refused a write. The process must end: it cannot promise anything any more. */
    void (*failed)(struct gf_journal_owner *owner, int error, const char *reason);
};

struct gf_journal_options {
    const char *dir;        /* of this core's log alone */
    uint64_t node;          /* id of this node */
    const uint16_t *groups; /* ids of the groups that live here, ascending; borrowed for the call */
    uint32_t groups_count;
    uint32_t interval_ms; /* how long an open entry may wait; 0 = until the disk is free */
    uint32_t segment_size;
    size_t read_ahead_size; /* bytes at most, while it is opened; 0 = what is fastest */
    uint32_t format;        /* that new segments say they have (raft/segment.h); 0 = the newest */
    bool only_read;         /* nothing in `dir` is changed; when it is open, it can be closed */
    /* NULL on a single node. In a cluster, opening applies nothing (raft/replicas.h). */
    const struct gf_replicas_options *replicas;
};

/* gf_journal_open - read the logs, then lead them. `opened` follows, never inside this call. */
struct gf_journal *gf_journal_open(struct gf_core *core, const struct gf_journal_options *options,
                                   struct gf_journal_owner *owner);

/* gf_journal_cancel - it need not be opened any more: `opened` follows soon, with GF_ECANCELED
 * unless all was read already. Not inside a call to the owner. Fine when it is open. */
void gf_journal_cancel(struct gf_journal *journal);

/* gf_journal_progress - how many bytes of it were read and applied when it was opened, or until
 * now, and how many there are; 0: not known yet. */
void gf_journal_progress(const struct gf_journal *journal, uint64_t *ret_read, uint64_t *ret_total);

/* gf_journal_begin - the open entry of a group: the caller appends to it, or makes what it appended
 * last smaller, before it calls anything else here. In a cluster the entry must not stay empty.
 * What several callers appended until it is written, or ended, is applied as one entry. */
struct gf_buf *gf_journal_begin(struct gf_journal *journal, uint16_t group_id);

/* gf_journal_takes_inset - whether the entry of the last gf_journal_begin, with `rest_size` bytes
 * more, may end with an inset. False for a small inset, for a huge entry, and in a cluster.
 *
 * gf_journal_end_with_inset - ends that entry, with `inset` in front of its byte at `offset`. Both
 * are copied now, into the batch that the entry would have joined anyway. */
bool gf_journal_takes_inset(const struct gf_journal *journal, size_t inset_size, size_t rest_size);
void gf_journal_end_with_inset(struct gf_journal *journal, size_t offset, struct gf_bytes inset);

/* gf_journal_end_if_long - ends a group's open entry in the same way if it is long, and frees its
 * buffer. Does nothing in a cluster. */
void gf_journal_end_if_long(struct gf_journal *journal, uint16_t group_id);

/* gf_journal_prefetch - somebody will soon append to the open entry of a group. */
void gf_journal_prefetch(const struct gf_journal *journal, uint16_t group_id);

/* gf_journal_position - of everything appended until now. */
uint64_t gf_journal_position(const struct gf_journal *journal);

/* gf_journal_settled - all that was appended at this position or before is committed. */
uint64_t gf_journal_settled(const struct gf_journal *journal);

/* gf_journal_flush - open entries wait for no interval: somebody waits for them. */
void gf_journal_flush(struct gf_journal *journal);

/* gf_journal_begin_anew - all that this group needs will be written from now on. Returns where that
 * begins, for gf_journal_release: it has been written, nothing before `mark` is needed any more.
 * gf_journal_trim - the disk gets back what no group needs. In a cluster, the replicas release by
 * themselves when the entry is committed that was open at gf_journal_end_anew. */
uint64_t gf_journal_begin_anew(struct gf_journal *journal, uint16_t group_id);
void gf_journal_end_anew(struct gf_journal *journal, uint16_t group_id);
void gf_journal_release(struct gf_journal *journal, uint16_t group_id, uint64_t mark);
void gf_journal_trim(struct gf_journal *journal);
/* gf_journal_read_index - of the entry that the owner of a single node is given to apply. */
uint64_t gf_journal_read_index(const struct gf_journal *journal, uint16_t id);

/* gf_journal_begun - while it is opened: the group's last mark that has been read; or 0. */
uint64_t gf_journal_begun(const struct gf_journal *journal, uint16_t group_id);
/* gf_journal_before - bytes of the files that go when no group needs what lies before `mark`. */
uint64_t gf_journal_before(const struct gf_journal *journal, uint64_t mark);

/* gf_journal_roll - what is appended from now on lies in another file than what is settled, if the
 * disk has room for one. */
void gf_journal_roll(struct gf_journal *journal);

/* gf_journal_waiting - bytes appended that are not settled yet. gf_journal_appended - bytes of all
 * entries since it was opened. */
uint64_t gf_journal_waiting(const struct gf_journal *journal);
uint64_t gf_journal_appended(const struct gf_journal *journal);

/* gf_journal_room - bytes that the disk is sure to take; SIZE_MAX: it has more than enough. */
size_t gf_journal_room(const struct gf_journal *journal);

/* gf_journal_lacks_files - that is limited only because the system opens no more files. */
bool gf_journal_lacks_files(const struct gf_journal *journal);

/* gf_journal_is_blocked - the disk is so full that it takes no write at all (raft/wal.h).
 * gf_journal_is_stalled - a batch waits for room, and nothing is in flight until the next try. */
bool gf_journal_is_blocked(const struct gf_journal *journal);
bool gf_journal_is_stalled(const struct gf_journal *journal);

/* gf_journal_look_for_room - now and then, while the disk has not enough: there may be more, though
 * nothing is written. May fail, as a write. gf_journal_busy - it does, or writes, or a
 * file that nobody needs is being removed. */
void gf_journal_look_for_room(struct gf_journal *journal);
/* gf_journal_give_room - an old file that waits to be written to again goes, if there is one: the
 * disk has no room for another log. */
void gf_journal_give_room(struct gf_journal *journal);
bool gf_journal_busy(const struct gf_journal *journal);

/* gf_journal_trim_memory - now and then: memory that was hardly used since is given back. */
void gf_journal_trim_memory(struct gf_journal *journal);
/* gf_journal_limit_memory - of the memory of written entries, keep at most `size` bytes for small
 * ones to come, and as much for large ones. */
void gf_journal_limit_memory(struct gf_journal *journal, size_t size);

/* gf_journal_placed - bytes that have their place already, whether the disk is full or not. */
uint64_t gf_journal_placed(const struct gf_journal *journal);

/* gf_journal_size - bytes of its files. gf_journal_past - of those before the one that is written
 * to; gf_journal_left - that one has place for so many more. */
uint64_t gf_journal_size(const struct gf_journal *journal);
uint64_t gf_journal_past(const struct gf_journal *journal);
uint64_t gf_journal_left(const struct gf_journal *journal);

/* gf_journal_leave - it will be closed: what can wait for the next start is not begun any more.
 * gf_journal_close - everything must be settled, or it has failed, and it is not busy; or it is
 * stalled, and what waits is dropped. Not inside a call to the owner. */
void gf_journal_leave(struct gf_journal *journal);
void gf_journal_close(struct gf_journal *journal);

/* gf_journal_exists - false: `dir` has no log, not even an empty one.
 * gf_journal_remove - the files of a log that nobody has open. Both block: at the start only. */
bool gf_journal_exists(struct gf_driver *driver, const char *dir);
int gf_journal_remove(struct gf_driver *driver, const char *dir);

/* ---- in a cluster ---------------------------------------------------------------------------- */

struct gf_replicas *gf_journal_replicas(const struct gf_journal *journal);

/* gf_journal_serve - all groups lead, and have been played: it takes entries from now on.
 * gf_journal_resign - everything is settled: it takes no more. */
void gf_journal_serve(struct gf_journal *journal);
void gf_journal_resign(struct gf_journal *journal);

/* gf_journal_freeze - from now on entries are dropped, and no batch is settled.
 * gf_journal_abandon - after that, and until gf_journal_resign, all batches count as settled.
 * Nobody outside the process may hear of it. */
void gf_journal_freeze(struct gf_journal *journal);
void gf_journal_abandon(struct gf_journal *journal);

/* gf_journal_ask - the position of the next batch, which leaves even if it stays empty. When it is
 * settled, this node was still the leader after this call. */
uint64_t gf_journal_ask(struct gf_journal *journal);

/* gf_journal_allowance - bytes that may be appended now, so that a follower which is behind still
 * catches up (raft/flow.h). INT64_MAX: there is no such follower, as on a single node. */
int64_t gf_journal_allowance(const struct gf_journal *journal);

static inline bool gf_journal_paces_writes(const struct gf_journal *journal)
{
    return gf_journal_allowance(journal) < INT64_MAX;
}

static inline bool gf_journal_outruns_follower(const struct gf_journal *journal)
{
    return gf_journal_allowance(journal) < 0;
}

/* gf_journal_written - batches that this node's own disk has taken; it grows unless that hangs. */
uint64_t gf_journal_written(const struct gf_journal *journal);
