/* A draft: a large value that a command logs in pieces before it stores the value.
 *
 * Usually the log gets a command's words. It needs the value itself when the words would read
 * another partition (record.h), and prefers it when the words are very large. One entry with the
 * whole value would be a second and third copy of it, on every node. So the command pauses, with
 * its keys locked and nothing changed yet, while the destination's log takes the pieces:
 *
 *     log of b   DRAFT 7   SET c   DRAFT 7   INCR d   DRAFT 7, the last   STORE 7 b
 *     log of a                                                            DEL a
 *                '---------------- change nothing ------------------'     '- RENAME a b, atomic -'
 *
 * Whoever replays the log builds the value aside, and puts it under its key at STORE
 * (replay_pieces.h). If a crash or a new leader comes first, the next writer discards the draft. So
 * does a transaction over nodes that is undone.
 *
 * A reader that begins at a rewrite may have missed the first pieces. It does not need them: the
 * key was locked from the first piece to the STORE, so that rewrite reaches the key afterwards.
 *
 * jobs/draft_send.h makes the pieces, and gets them to the core that owns the log.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/bytes.h"

struct gf_pace;
struct gf_run;
struct gf_staged_entry;
struct gf_value;
struct gf_worker;

/* A draft of which the log has all pieces. Most commands have at most one. */
struct gf_draft {
    struct gf_draft *next; /* of the same command; owned */
    uint64_t id;           /* 0 once it is stored */
    const void *value;     /* gf_draft_address of what it was made of */
    uint16_t partition;
};

/* gf_draft_address - tells one large value from all others. */
const void *gf_draft_address(const struct gf_value *value);

/* gf_draft_is_large - the value, which takes about `memory` bytes, is logged in pieces: by a
 * rewrite (compact_keys.h), or as a draft. */
bool gf_draft_is_large(const struct gf_worker *worker, const struct gf_value *value, size_t memory);

/* gf_draft_words_suffice - the log will take the words of `run`, and no value. */
bool gf_draft_words_suffice(const struct gf_worker *worker, const struct gf_run *run);

/* gf_draft_is_possible - gf_draft_is_large, by an estimate of the value's memory. */
bool gf_draft_is_possible(const struct gf_worker *worker, const struct gf_value *value);

/* gf_draft_fits_whole - without a draft, the log needs copies of the value. Under a cap on the
 * process's memory, this sets room aside for them (core/reserve.h). It may pause. */
bool gf_draft_fits_whole(const struct gf_worker *worker, const struct gf_value *value,
                         struct gf_pace *pace);

/* gf_draft_fits_twice - a node like this one could hold `value` once more. It has to if the value
 * is renamed: the draft is complete before the old key goes. */
bool gf_draft_fits_twice(const struct gf_worker *worker, const struct gf_value *value);

/* gf_draft_discard_all - the entry will never count, so its drafts are discarded; but not
 * those of the steps that it keeps. */
void gf_draft_discard_all(struct gf_worker *worker, const struct gf_staged_entry *undone);

/* gf_draft_must_wait - this core's log has enough pieces for now. */
bool gf_draft_must_wait(struct gf_worker *worker);
