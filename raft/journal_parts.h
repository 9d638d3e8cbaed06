/* What journal.c, journal_end.c and tail.c share. Private to them. */
#pragma once

#include "core/core.h"
#include "raft/entry_memory.h"
#include "raft/gather.h"
#include "raft/group.h"
#include "raft/journal.h"
#include "raft/replica.h"
#include "raft/wal.h"

/* So much does not wait for its interval: a write of this size uses the disk well. */
#define OPEN_SIZE_MAX (1u << 20)
#define REASON_SIZE 1024

enum journal_state {
    JOURNAL_READING,     /* the log is read and applied            */
    JOURNAL_CAMPAIGNING, /* the groups' new terms are written      */
    JOURNAL_OPEN,        /* it takes entries                       */
    JOURNAL_FAILED,      /* it was not opened, or a write failed   */
    JOURNAL_READ,        /* that was all that was wanted           */
};

/* Groups in the order in which they came; there is room for all. */
struct journal_list {
    struct gf_group **groups; /* owned, what it points to is borrowed */
    uint32_t count;
};

struct gf_journal {
    struct gf_wal_owner wal_owner;
    struct gf_core *core;
    struct gf_journal_owner *owner;
    struct gf_wal *wal; /* owned */
    char *dir;          /* owned: for what is told to the operator */
    enum journal_state state;

    struct gf_group *groups; /* owned */
    uint32_t groups_count;
    struct gf_group **by_id; /* owned; NULL where a group lives elsewhere */
    uint32_t by_id_count;

    struct journal_list open;   /* who has an open entry            */
    struct journal_list flying; /* whose entries are being written  */
    struct gf_group *begun;     /* whose open entry was asked for last, and how long it was then */
    size_t begun_size;
    uint64_t open_size;      /* bytes in open entries, but for what came to `begun` since */
    uint64_t ended_size;     /* bytes of the next batch's entries that the wal has already */
    uint32_t frame_size_max; /* bytes, of the wal */
    struct gf_entry_memory memory;

    uint64_t appended;      /* bytes of entries given to the wal */
    uint64_t submitted;     /* batches given to the wal */
    uint64_t settled;       /* batches committed        */
    uint64_t flying_number; /* the wal's, of the batch that is being written */

    struct gf_replicas *replicas; /* owned; NULL on a single node */
    struct gf_replicas_owner replicas_owner;
    bool is_asked; /* the next batch leaves even without entries */
    bool is_abandoned;

    bool only_read;
    uint32_t interval_ms;
    bool is_due;             /* what is open waits for no interval          */
    struct gf_gather gather; /* without an interval: whom it waits for      */
    struct gf_timer timer;   /* the interval, or how long it waits for them */
    struct gf_op turn_end;

    char reason[REASON_SIZE];
};

static inline struct gf_group *journal_find(const struct gf_journal *journal, uint16_t id)
{
    return id < journal->by_id_count ? journal->by_id[id] : NULL;
}

static inline uint64_t journal_now_ms(const struct gf_journal *journal)
{
    return journal->core->now_ns / 1000000;
}

/* What came to the entry that was asked for last; when it became smaller, the sum wraps. */
static inline void journal_count(struct gf_journal *journal)
{
    if (!journal->begun)
        return;
    journal->open_size += journal->begun->open.size - journal->begun_size;
    journal->begun_size = journal->begun->open.size;
}
