/* Replays the steps of one entry. Private to the replay (replay.h). */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "shards/storage/log/replay.h"

enum gf_replay_result {
    GF_REPLAY_DONE,
    GF_REPLAY_HELD, /* what follows may not count */
    GF_REPLAY_DAMAGED,
};

/* gf_replay_reset - drops the keys of an incomplete rewrite. A whole partition stays as it is. */
void gf_replay_reset(struct gf_worker *worker, uint16_t partition, enum gf_replay_state state);

/* gf_replay_forget - in a cluster: empties the partition, whose log is played again. With `is_cut`,
 * that log begins at a rewrite. */
void gf_replay_forget(struct gf_worker *worker, uint16_t partition, bool is_cut);

/* gf_replay_note_epoch - takes note of an EPOCH, SAFE or VOID step. */
void gf_replay_note_epoch(struct gf_replay *replay, enum gf_entry_result what, uint64_t epoch);

/* gf_replay_steps - runs an entry, skipping the first *steps steps. With GF_REPLAY_HELD, *steps is
 * where it stopped. */
enum gf_replay_result gf_replay_steps(struct gf_worker *worker, uint16_t partition,
                                      struct gf_bytes entry, uint32_t *steps);

/* gf_replay_is_sliced - false at the start of a single node, whose pace, if any, never pauses. */
static inline bool gf_replay_is_sliced(const struct gf_replay *replay)
{
    return replay->pace && replay->pace->pause;
}
