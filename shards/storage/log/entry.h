/* An entry of a partition's log: the commands that changed it, in the order in which they ran.
 *
 *   a byte      GF_ENTRY_VERSION; then steps, each a byte that says which, and what it needs:
 *
 *   step        what follows        meaning
 *   TIME        8 bytes             now_ms of the commands behind it
 *   DATABASE    number              their database; 0 in the beginning. Those from 65536 on are
 *                                   hidden (hidden.h), since cluster version 3
 *   LIMITS      so many numbers     the options that commands obey from here on, in the later
 *                                   entries of the log as well
 *   STREAMS     three numbers       the last three of those options, which LIMITS sets to 0. Since
 *                                   log format 4 and cluster version 2
 *   SEED        8 bytes             of the next command; 0 where there is none
 *   COMMAND     number of words;    one that ran
 *               each: size, bytes
 *   VALUE       when it expires;    a key that holds this (payload.h) from now on, whatever
 *               key; value          it held before; both: size, bytes
 *   KEY         as VALUE            the same, for who begins to read at ANEW
 *   DRAFT       8 bytes; 1 if the   a piece of the draft with this id (draft.h). Without bytes:
 *               first + 2 if the    that draft will never be stored. Since log format 4 and
 *               last; size, bytes   cluster version 2, like STORE
 *   STORE       8 bytes; when it    a VALUE that is the draft with this id
 *               expires; key
 *   EXPIRED     (TIME, twice)       no later step has seen an earlier time (expiry.h); written so
 *                                   that versions which do not know it pass over it. A SEED in
 *                                   front is gf_destinations_mark: those feeds' fields must stay
 *   JOINT       8 bytes; number of  a command over several cores did this: it counts when each of
 *               partitions, each;   these partitions has its own with the same 8 bytes, or when
 *               size, an entry      DONE says so
 *   DONE        8 bytes             the JOINT with these 8 bytes, before it in this log, counts
 *   ABORT       8 bytes             ... does not count; in a cluster (verdicts.h)
 *   FORGET      8 bytes             of the DONEs so far, only those still matter whose numbers are
 *                                   this one or up to 2^40 above it; in a cluster (open_joints.h).
 *                                   In a spread one: only those behind the FORGET before this one
 *   CLOCK       number              no answer depends on a later time; in a cluster (promise.h)
 *   USED        size, bytes         these keys were used; in a cluster (heat.h)
 *   DIGEST      size, bytes         of some keys, for followers to compare (scrub.h). Since
 *                                   cluster version 3
 *   EPOCH       number              what follows belongs to what other logs, or partitions, have of
 *                                   this epoch (epoch.h), and counts when a log has a SAFE for it
 *   SAFE        number              all disks have all of this epoch, and of those before
 *   VOID        number              what was read again after a crash: of this partition, what
 *                                   came before this counts up to the first EPOCH that is later
 *                                   than that
 *
 *   and while the partition is written anew (compact.h):
 *   ANEW                            what follows, up to WRITTEN, is all there is to know
 *   WALKED      database, cursor    all keys before that have been written; of the others, it does
 *                                   not matter yet what happens to them
 *   WRITTEN                         all keys have been written. A SEED in front of it, which older
 *                                   versions pass over, is the ratio of the core's last round: the
 *                                   bytes of log for a million bytes of data (compact_room.h)
 *   PIECE       1 if the first + 2  a KEY whose value comes in pieces (modules/keyspace/pieces.h).
 *               if the last; then   It counts at the last one. A first piece, or a WALKED, ends
 *               as VALUE            the pieces before it. Since log format 4 and cluster version 2
 *   COMPRESSED  size; size, bytes   so many bytes of KEY, PIECE, TIME and DATABASE, as a block of
 *                                   LZ4; not in logs of version 1 (raft/segment.h)
 *
 * A number is written 7 bits at a time, low ones first; the highest bit of a byte says that another
 * follows. The 8 bytes of the others come low ones first, too.
 *
 * It is entries that are compressed, not frames of the log: only here it is known what are many
 * keys at once, and what is a command whose client waits; and replicas get the same, smaller bytes.
 *
 * So the log holds words, the clock, and chance as the command saw them: whoever runs an entry on
 * the same data gets the same data.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/buf.h"
#include "core/bytes.h"
#include "modules/exec.h"
#include "modules/keyspace/dump.h"

#define GF_ENTRY_VERSION 1u

/* What the commands of an entry have in common, as far as it was written; one for each log. */
struct gf_entry_state {
    uint64_t now_ms;
    uint32_t db;
    uint32_t limits;     /* which version of the options: the writer's count; 0 = none yet */
    uint64_t tied;       /* of the last EPOCH */
    uint64_t told;       /* ... and SAFE      */
    uint64_t expired_ms; /* ... and EXPIRED */
    uint64_t expired_at; /* ... gf_journal_appended then */
};

/* What a command saw besides its words. */
struct gf_entry_seen {
    uint64_t now_ms;
    uint64_t seed; /* 0 = it takes no chances */
    uint32_t db;
};

/* gf_entry_add - begin a command with so many words; gf_entry_add_word follows for each.
 *
 * entry      empty: a new one begins
 */
void gf_entry_add(struct gf_buf *entry, struct gf_entry_state *state,
                  const struct gf_entry_seen *seen, uint32_t words_count);
void gf_entry_add_word(struct gf_buf *entry, struct gf_bytes word);
/* gf_entry_add_words - both in one. */
void gf_entry_add_words(struct gf_buf *entry, struct gf_entry_state *state,
                        const struct gf_entry_seen *seen, const struct gf_bytes *words,
                        uint32_t count);
/* gf_entry_try_add_words - the same, unless the entry would have to grow. */
bool gf_entry_try_add_words(struct gf_buf *entry, struct gf_entry_state *state,
                            const struct gf_entry_seen *seen, const struct gf_bytes *words,
                            uint32_t count);
/* gf_entry_move_word - gf_entry_add_word for a word that is spent: a large one gives its memory
 * back while it is copied. Only its first 4 KiB may be read afterwards. */
void gf_entry_move_word(struct gf_buf *entry, struct gf_bytes word);
/* gf_entry_omit_word - adds a word's size alone. Returns the offset at which its bytes belong. */
size_t gf_entry_omit_word(struct gf_buf *entry, size_t size);
/* gf_entry_add_chain - a word that lies in pieces; sealed. */
void gf_entry_add_chain(struct gf_buf *entry, const struct gf_chain *word);

/* gf_entry_add_limits - before the first command that obeys them. */
void gf_entry_add_limits(struct gf_buf *entry, struct gf_entry_state *state,
                         const struct gf_limits *limits);

/* gf_entry_append - the steps of another whole entry, behind those that are there. */
void gf_entry_append(struct gf_buf *entry, struct gf_entry_state *state, struct gf_bytes other);

/* What a key holds. */
struct gf_entry_value {
    struct gf_bytes key;
    struct gf_bytes bytes; /* read only: modules/keyspace/payload.h */
    uint64_t expire_ms;    /* 0 = never */
    uint64_t draft;        /* the id of a DRAFT, which has no key, or STORE, which has no bytes */
    bool anew;             /* KEY or PIECE, not VALUE */
    bool is_piece;         /* ... and `bytes` are one of modules/keyspace/pieces.h */
    bool is_first;
    bool is_last;
};

/* How far a partition has been written anew. */
struct gf_entry_walk {
    uint32_t db;     /* all of the databases before this one, and of it ... */
    uint64_t cursor; /* ... what a scan returns before this cursor          */
};

/* The part of one partition in a command over several cores. */
struct gf_entry_joint {
    uint64_t number;            /* the same in all its parts   */
    const uint16_t *partitions; /* that have a part            */
    uint32_t partitions_count;
    struct gf_bytes entry; /* what it did here            */
};

void gf_entry_add_joint(struct gf_buf *entry, struct gf_entry_state *state,
                        const struct gf_entry_joint *joint);

/* gf_entry_add_value - a STORE; or begin a VALUE, a KEY or a PIECE: gf_entry_add_chain follows. */
void gf_entry_add_value(struct gf_buf *entry, struct gf_entry_state *state,
                        const struct gf_entry_seen *seen, const struct gf_entry_value *value);

/* gf_entry_add_draft - a DRAFT; `bytes` is sealed. */
void gf_entry_add_draft(struct gf_buf *entry, struct gf_entry_state *state,
                        const struct gf_entry_value *piece, const struct gf_chain *bytes);

void gf_entry_add_expired(struct gf_buf *entry, struct gf_entry_state *state, uint64_t until_ms,
                          uint64_t feeds_mark);

/* gf_entry_add_anew, _walked, _written - see above; cursor: of gf_keyspace_scan. */
void gf_entry_add_anew(struct gf_buf *entry, struct gf_entry_state *state);
void gf_entry_add_walked(struct gf_buf *entry, struct gf_entry_state *state,
                         const struct gf_entry_walk *walk);
void gf_entry_add_written(struct gf_buf *entry, struct gf_entry_state *state, uint64_t ratio_ppm);

/* gf_entry_mark - KEYs or PIECEs follow, and nothing else. gf_entry_compress - all since `mark`
 * becomes a block, if that is smaller by an eighth. What is larger than GF_COMPRESS_SIZE_MAX,
 * because of a large value, stays as it is: others would have to wait for it. */
size_t gf_entry_mark(struct gf_buf *entry, struct gf_entry_state *state);
void gf_entry_compress(struct gf_buf *entry, size_t mark);

/* Reads one entry after another; zeroed in the beginning. */
struct gf_entry_reader {
    struct gf_loader loader;
    struct gf_limits *limits;  /* of this log; changed by LIMITS; the caller's    */
    uint32_t databases;        /* the option, to number hidden ones as in memory; or 0 */
    struct gf_entry_seen seen; /* of the command that was read last               */
    struct gf_bytes command;   /* ... its whole COMMAND step                      */
    struct gf_bytes *words;    /* ... its words: views of the entry; owned        */
    uint32_t words_count;
    uint32_t words_capacity;
    struct gf_entry_joint joint; /* that was read last; of DONE, its number       */
    uint16_t *partitions;        /* ... of the joint; owned                         */
    uint32_t partitions_capacity;
    struct gf_entry_value value; /* that was read last: views, until the next one */
    struct gf_entry_walk walk;   /* that was read last                              */
    uint64_t epoch;              /* ... of EPOCH, SAFE or VOID                      */
    struct gf_buf block;         /* its keys, while a block is read; owned          */
    struct gf_loader outer;      /* ... the entry behind it; end NULL: none is read */
};

enum gf_entry_result {
    GF_ENTRY_RAN,     /* `seen` and `words` are set */
    GF_ENTRY_VALUE,   /* `seen` and `value` are set */
    GF_ENTRY_DRAFT,   /* `value` is set */
    GF_ENTRY_EXPIRED, /* `seen.now_ms` is set, and `seen.seed` to the mark of feeds */
    GF_ENTRY_JOINT,   /* `joint` is set */
    GF_ENTRY_DONE,    /* `joint.number` is set */
    GF_ENTRY_ABORT,   /* the same */
    GF_ENTRY_FORGET,  /* the same */
    GF_ENTRY_EPOCH,   /* `epoch` is set */
    GF_ENTRY_SAFE,    /* the same */
    GF_ENTRY_VOID,    /* the same */
    GF_ENTRY_CLOCK,   /* `epoch` is set to the time */
    GF_ENTRY_USED,    /* `seen` and `value.bytes` are set */
    GF_ENTRY_DIGEST,  /* the same */
    GF_ENTRY_ANEW,
    GF_ENTRY_WALKED,  /* `walk` is set */
    GF_ENTRY_WRITTEN, /* `seen.seed` is set to the ratio, or to 0 */
    GF_ENTRY_END,
    GF_ENTRY_DAMAGED, /* not written by gf_entry_add */
};

/* gf_entry_add_outcome - DONE, ABORT or FORGET. */
void gf_entry_add_outcome(struct gf_buf *entry, struct gf_entry_state *state,
                          enum gf_entry_result what, uint64_t number);

/* gf_entry_add_epoch - EPOCH, SAFE or VOID; or CLOCK, with its time in the place of `epoch`. */
void gf_entry_add_epoch(struct gf_buf *entry, struct gf_entry_state *state,
                        enum gf_entry_result what, uint64_t epoch);

/* gf_entry_read - begin to read an entry. */
void gf_entry_read(struct gf_entry_reader *reader, struct gf_bytes entry, struct gf_limits *limits);
/* gf_entry_next - what it says next. */
enum gf_entry_result gf_entry_next(struct gf_entry_reader *reader);
void gf_entry_reader_deinit(struct gf_entry_reader *reader);

/* gf_entry_add_bytes - `what` is USED or DIGEST. */
void gf_entry_add_bytes(struct gf_buf *entry, struct gf_entry_state *state,
                        const struct gf_entry_seen *seen, enum gf_entry_result what,
                        struct gf_bytes bytes);
