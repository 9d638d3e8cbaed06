/* One replicated log: what was done to one partition, in an order that all its replicas agree on.
 *
 * A group is made of entries, opaque bytes with an index (1, 2, 3 …) and a term. They are written
 * to the write-ahead log of the core, which many groups share (raft/wal.h); the journal says when
 * (raft/journal.h). What is agreed on, the Raft library decides (raft/step.h).
 *
 *      its records are read       a new term is written         it takes entries
 *          RESTORING ----------------> CAMPAIGNING ------------------> LEADING
 *
 *   RESTORING   -> CAMPAIGNING  [gf_group_campaign]  the log was read to its end
 *   CAMPAIGNING -> LEADING      [gf_group_lead]      term and vote are durable, or wait for room
 *
 * This is a single node's group, and the node is its only voter. So whatever is durable is
 * committed, including what a former run wrote, and the node leads without waiting for a timeout.
 * A cluster's group is in replica.h. There the journal uses only the open entry of this one.
 *
 * Invariants (gf_group_check):
 *   commit_index <= persisted_index <= last_index
 *   last_term <= term
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/buf.h"

struct gf_inset;
struct gf_record;
struct gf_wal;
struct raft;

enum gf_group_state {
    GF_GROUP_RESTORING,
    GF_GROUP_CAMPAIGNING,
    GF_GROUP_LEADING,
};

/* What an entry is, as the records of the log say it. */
enum gf_entry_kind {
    GF_ENTRY_COMMAND = 1, /* the owner's: he is given it again when the log is read */
    GF_ENTRY_BARRIER,     /* empty: a new leader's first                            */
    GF_ENTRY_MEMBERS,     /* who has copies from here on (raft/members.h)           */
};

/* In a cluster, the kind of a command may have these flags, too (raft/history.h). */
#define GF_KIND_MASK 0x0fu
#define GF_KIND_BEGINS 0x10u /* a rewrite begins in it   */
#define GF_KIND_ENDS 0x20u   /* the latest one ends in it */

bool gf_record_is_command(const struct gf_record *record);

struct gf_group {
    uint16_t id;
    enum gf_group_state state;
    bool is_open;                 /* the journal's: it is listed as having something to write    */
    uint8_t open_flags;           /* ... in a cluster: of the open entry (history.h)             */
    struct gf_buf open;           /* the entry that collects; empty when there is none           */
    const struct gf_inset *inset; /* of that entry, during gf_group_submit; or NULL */
    uint64_t flying_index;        /* the journal's: of its last entry that is being written */
    struct raft *raft;            /* owned; NULL before it leads                                 */
    uint64_t needed;              /* position of the wal: nothing before it is about this group   */
    uint64_t state_mark;          /* ... of the last hard state that was read                    */
    uint64_t begun_mark;          /* ... and of the one in front of the last beginning           */
    struct gf_wal *wal;           /* borrowed: where its records go                              */
    uint64_t node;                /* who we are                                                  */
    uint64_t term;                /* as the log has it                                           */
    uint64_t vote;                /* who got ours in this term; 0 = nobody                       */
    uint64_t last_index;          /* of the last entry given to the wal                          */
    uint64_t last_term;           /* and its term                                                */
    uint64_t persisted_index;     /* as far as that is durable                                   */
    uint64_t commit_index;        /* as far as it is agreed on; never falls                      */
    uint64_t snapshot_index;      /* the library keeps track of the entries behind this one       */
    bool is_cut;                  /* entries from before its first one were released             */
    uint64_t members_index;       /* of the last entry with members; 0 = there is none           */
    struct gf_buf members;        /* its payload                                                 */
};

/* gf_group_init - a group of which no record was read yet. */
void gf_group_init(struct gf_group *group, uint16_t id, uint64_t node);
/* gf_group_deinit - accepts a zeroed group. What is still open is forgotten. */
void gf_group_deinit(struct gf_group *group);

/* gf_group_restore - the next record of this group in the log that is read. An entry was taken when
 * its index is the last one then; it is passed over while what came before it is not known.
 *
 * Returns    NULL, or what is wrong with it, as the rest of a sentence about the group.
 */
const char *gf_group_restore(struct gf_group *group, const struct gf_record *record);

/* gf_group_note_mark - for the same records: finds out where gf_group_begin was last called. */
void gf_group_note_mark(struct gf_group *group, const struct gf_record *record,
                        const struct gf_wal *wal);

/* gf_group_campaign - write a term that never was, and our vote for ourselves; the first entry,
 * too, when the log is empty. It must be durable before gf_group_lead, unless the group is
 * alone. */
void gf_group_campaign(struct gf_group *group, struct gf_wal *wal);
void gf_group_lead(struct gf_group *group, uint64_t now_ms);

/* gf_group_write_hard_state - its term and its vote, as they are now, go to the wal. */
void gf_group_write_hard_state(struct gf_group *group);

/* gf_group_begin - write down all that the group needs to know to begin here. */
void gf_group_begin(struct gf_group *group);

/* gf_group_submit - the open entry becomes the last one of the log and goes to the wal; the next
 * one begins empty. `inset` is a part of the entry that is not in `open`, or NULL. */
void gf_group_submit(struct gf_group *group, const struct gf_inset *inset, uint64_t now_ms);

/* gf_group_persisted - the entries up to `index` are durable. */
void gf_group_persisted(struct gf_group *group, uint64_t index, uint64_t now_ms);

/* gf_group_check - asserts the invariants. */
void gf_group_check(const struct gf_group *group);
