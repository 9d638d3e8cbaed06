/* Builds the values that a log has in pieces: those of a rewrite, and drafts (draft.h). Private to
 * the replay (replay.h).
 *
 * A value is known by its partition and its id. A function returns false when the log is damaged.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_entry_value;
struct gf_value;
struct gf_worker;

#define GF_REWRITE_DRAFT 0u /* the id of the one value that a rewrite has in pieces at a time */

/* gf_replay_piece - adds the piece to its value. Passes over it if the first piece is not there. */
bool gf_replay_piece(struct gf_worker *worker, uint16_t partition,
                     const struct gf_entry_value *piece);

/* gf_replay_draft_step - a DRAFT. */
bool gf_replay_draft_step(struct gf_worker *worker, uint16_t partition,
                          const struct gf_entry_value *piece);

bool gf_replay_has_draft(struct gf_worker *worker, uint16_t partition, uint64_t id);

/* gf_replay_take_draft - gives the value to the caller. False: some of its pieces are missing. */
bool gf_replay_take_draft(struct gf_worker *worker, uint16_t partition, uint64_t id,
                          struct gf_value *ret_value);

/* gf_replay_drop_draft - frees the value, if there is one. gf_replay_drop_drafts - all of them. */
void gf_replay_drop_draft(struct gf_worker *worker, uint16_t partition, uint64_t id);
void gf_replay_drop_drafts(struct gf_worker *worker, uint16_t partition);

/* gf_replay_discard_drafts - the replay has ended, and this core writes the logs now. The drafts
 * that are left will never be stored: frees them, and logs that for all other readers. */
void gf_replay_discard_drafts(struct gf_worker *worker);
void gf_replay_discard_drafts_of(struct gf_worker *worker, uint16_t partition);
