/* The log of one group in a cluster: what the core's write-ahead log holds of it, and where.
 *
 *        base              first_kept      commit_index          last_index
 *          v                   v                v                     v
 *   gone   | only on the disk  |          also in memory              |
 *          [ANEW … WRITTEN]                     '--- may be truncated --'
 *
 * There are no snapshots. The owner rewrites its data through the log, and flags the entries in
 * which that begins and ends. Once the end is committed, the base can move to the beginning.
 *
 * Invariants (gf_history_check):
 *   base.index <= commit_index <= last_index
 *   entries that are not both committed and persisted are in memory
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/buf.h"
#include "raft/group.h"
#include "raft/members.h"
#include "raft/record.h"

static inline bool gf_entry_kind_fits(uint8_t kind, uint64_t size)
{
    if (kind == GF_ENTRY_BARRIER)
        return size == 0;
    if (kind == GF_ENTRY_MEMBERS)
        return size > 0 && size <= GF_MEMBERS_SIZE_MAX;
    return (kind & ~(GF_KIND_BEGINS | GF_KIND_ENDS)) == GF_ENTRY_COMMAND && size > 0;
}

/* An entry in memory. */
struct gf_kept {
    uint64_t term;
    uint64_t batch;    /* of the write-ahead log, which makes it durable        */
    uint64_t mark;     /* with GF_KIND_BEGINS: see gf_base                      */
    uint64_t position; /* of the journal, if this node has served it; or 0      */
    uint64_t tick;     /* when it came                                          */
    size_t size;
    uint8_t kind;
    uint8_t references;
    bool owns_block;
    char *data; /* behind this struct, or a block that it owns */
};

/* gf_kept_create - with one reference, and its bytes not set. NULL: there is no memory. */
struct gf_kept *gf_kept_create(uint8_t kind, uint64_t term, size_t size);
/* gf_kept_copy - the same for bytes of this node's own; never NULL. */
struct gf_kept *gf_kept_copy(uint8_t kind, uint64_t term, struct gf_bytes payload);
/* gf_kept_take - the same without a copy: the entry gets the memory of `payload`. */
struct gf_kept *gf_kept_take(uint8_t kind, uint64_t term, struct gf_buf *payload);
/* gf_kept_own - the same for a block of GF_MEMORY_LOG. */
struct gf_kept *gf_kept_own(uint8_t kind, uint64_t term, char *block, size_t size);
void gf_kept_release(struct gf_kept *entry);

static inline struct gf_bytes gf_kept_payload(const struct gf_kept *entry)
{
    return (struct gf_bytes){.data = entry->data, .size = entry->size};
}

/* An entry behind which a replica can begin. */
struct gf_base {
    uint64_t index; /* 0: none; 1: the log is complete, and needs no rewrite */
    uint64_t term;
    uint64_t mark; /* position in the write-ahead log from which on it is needed */
    struct gf_members members;
};

/* Something that holds from an index on. */
struct gf_since {
    uint64_t index;
    uint64_t value;
};

struct gf_group_history {
    uint16_t group;
    bool is_restoring;  /* its records are being read: nothing is written */
    struct gf_wal *wal; /* borrowed; NULL if the records are only checked */
    uint64_t term;
    uint64_t vote;
    uint64_t floor;       /* spread.h; 0: the log was never dropped */
    uint64_t state_batch; /* of the write-ahead log, which makes these three durable */
    uint64_t state_mark;  /* ... and their position                                */

    uint64_t last_index; /* 0: nothing is known yet */
    uint64_t persisted_index;
    uint64_t commit_index;
    uint64_t noted_index; /* the commit index in the write-ahead log */

    uint64_t copy_batch; /* until that is durable, a scan would not find its entries (carry.h) */

    uint64_t first_kept;
    struct gf_kept **kept; /* a ring, by index; owned */
    uint64_t kept_capacity;
    size_t kept_size;   /* bytes */
    size_t *kept_total; /* ... of all groups of the core; borrowed */

    struct gf_buf terms;     /* struct gf_since, ascending */
    struct gf_buf positions; /* the same: those entries are not before this place in the log */

    uint64_t members_index;
    struct gf_members members; /* the latest; they count at once */
    struct gf_members committed_members;
    struct gf_base base;
    struct gf_base next_base; /* of the last complete rewrite */
    uint64_t end_index;       /* of the entry that ends it; or 0 */
    struct gf_base begun;     /* of the last one that has begun */
    uint32_t bases_passed;    /* complete rewrites since the base's own */
    uint64_t begun_size;      /* bytes of the entries that were committed since `begun` */
    uint64_t rewrite_size;    /* ... when the last complete rewrite ended */
    bool lacks_end;           /* of the rewrite that it begins with: it is not committed here */
};

void gf_history_deinit(struct gf_group_history *history);

/* gf_history_restore - the group's next record in the log that is being opened.
 *
 * owner      id of the write-ahead log; it was the only voter before the node joined a cluster
 * Returns    NULL, or what is wrong, as the rest of a sentence about the group
 */
const char *gf_history_restore(struct gf_group_history *history, const struct gf_record *record,
                               uint64_t owner);

void gf_history_set_state(struct gf_group_history *history, uint64_t term, uint64_t vote);

/* gf_history_reset - all entries are void. The log begins at `base`, whose mark is ignored. */
void gf_history_reset(struct gf_group_history *history, const struct gf_base *base);

/* gf_history_append - adds a reference to the entry. Its members, if any, have been checked. */
void gf_history_append(struct gf_group_history *history, struct gf_kept *entry);
/* gf_history_truncate - the entries from `index` on go. */
void gf_history_truncate(struct gf_group_history *history, uint64_t index);

void gf_history_commit(struct gf_group_history *history, uint64_t index);
/* gf_history_note_commit - writes the commit index down, so that a start holds few entries. */
void gf_history_note_commit(struct gf_group_history *history);
/* gf_history_persist - the write-ahead log has written more. Returns whether it concerns this. */
bool gf_history_persist(struct gf_group_history *history);

/* gf_history_trim - entries up to `index` leave memory if they may, until `size` bytes are left. */
void gf_history_trim(struct gf_group_history *history, uint64_t index, size_t size);
/* gf_history_rebase - next_base becomes the base. */
void gf_history_rebase(struct gf_group_history *history);

/* gf_history_find - NULL: it is not in memory. */
static inline struct gf_kept *gf_history_find(const struct gf_group_history *history,
                                              uint64_t index)
{
    if (index < history->first_kept || index > history->last_index)
        return NULL;
    return history->kept[index & (history->kept_capacity - 1)];
}

/* gf_history_term_of - 0: it is not known. */
uint64_t gf_history_term_of(const struct gf_group_history *history, uint64_t index);
/* gf_history_position_of - where a scan for an entry behind the base begins. */
uint64_t gf_history_position_of(const struct gf_group_history *history, uint64_t index);

/* gf_history_is_entry - a scanned record is the entry at `index`, and none that was truncated. */
static inline bool gf_history_is_entry(const struct gf_group_history *history,
                                       const struct gf_record *record, uint64_t index)
{
    return record->type == GF_RECORD_ENTRY && record->index == index &&
           record->term == gf_history_term_of(history, index);
}

void gf_history_check(const struct gf_group_history *history);
